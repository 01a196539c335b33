import type { FileHandle } from "node:fs/promises";
import type { TxnType } from "../../core/stats/feedForm.ts";
import { endOfRecord, logHeaderBytes, recordHeadBytes } from "../../core/storage/txnLogFormat.ts";
import { delay } from "../../node/realTime.ts";
import { pathUnitsMax } from "./pathAcls.ts";
import { partsMax, txnTypeOf } from "./txnWatch.ts";

/** Bytes of one read, and of one among large records, whose data nobody wants. */
const chunkBytes = 64 * 1024;
const glanceBytes = 4096;
/** The pause after each read leaves thread and disk to the clients. */
const pauseMs = 1;
/** Checksum and length of a record, and the header of its transaction. */
const headBytes = recordHeadBytes + 32;
const withoutPath: ReadonlySet<TxnType> = new Set(["createSession", "closeSession", "error"]);

/** What stands at the begin of a record. */
export interface RecordHead {
  readonly offset: number;
  /** Size of the transaction. */
  readonly bytes: number;
  readonly zxid: bigint;
  /** In ms since 1970, by the leader's clock. */
  readonly at: number;
  readonly session: bigint;
  readonly type: TxnType;
}

/** An operation. Its path is null if it has none, or one that is too long for a console. */
export interface RecordPart {
  readonly type: TxnType;
  readonly path: string | null;
}

/** Goes through a log that may be growing, from head to head. It skips large data, so it checks no sums. */
export class LogWalk {
  readonly #file: FileHandle;
  readonly #name: string;
  readonly #room = Buffer.allocUnsafe(chunkBytes);
  /** The part of the file that is in `#room`. */
  #start = 0;
  #end = 0;
  readBytes = 0;

  constructor(file: FileHandle, name: string) {
    this.#file = file;
    this.#name = name;
  }

  /**
   * Calls `visit` for each whole record from an offset on, until it returns false. Rejects at a record whose
   * length is wrong, unless it is the last thing in the file: that one is being written.
   */
  async each(from: number | undefined, visit: (head: RecordHead) => boolean): Promise<void> {
    let size = glanceBytes;
    for (let offset = from ?? logHeaderBytes; ;) {
      if (!this.#has(offset, headBytes) && !(await this.#load(offset, headBytes, size))) return;
      const head = this.#headAt(offset);
      if (head.bytes === 0) return;
      if (head.bytes < headBytes - recordHeadBytes) throw this.#damage(offset);
      size =
        head.bytes > 4 * glanceBytes ? glanceBytes : Math.min(chunkBytes, Math.max(size, this.readBytes));
      const mark = offset + recordHeadBytes + head.bytes;
      if (!this.#has(mark, 1) && !(await this.#load(mark, 1, size))) return;
      const last = this.#room[mark - this.#start];
      if (last === 0) return;
      if (last !== endOfRecord) throw this.#damage(offset);
      if (!visit(head)) return;
      offset = mark + 1;
    }
  }

  /** Returns the operations of a record: of a multi the first ones. */
  async partsOf({ offset, bytes, type }: RecordHead): Promise<RecordPart[]> {
    const body = offset + headBytes;
    if (type !== "multi") return [{ type, path: await this.#pathAt(body, type) }];
    const parts: RecordPart[] = [];
    const count = Math.min(await this.#intAt(body), partsMax);
    for (let at = body + 4; parts.length < count; at += 8 + (await this.#intAt(at + 4))) {
      if (at < body || at >= offset + recordHeadBytes + bytes) throw this.#damage(offset);
      const each = txnTypeOf(await this.#intAt(at));
      parts.push({ type: each, path: await this.#pathAt(at + 8, each) });
    }
    return parts;
  }

  async #pathAt(offset: number, type: TxnType): Promise<string | null> {
    const length = withoutPath.has(type) ? 0 : await this.#intAt(offset);
    // A unit of a text takes three bytes at most.
    if (length <= 0 || length > 3 * pathUnitsMax) return null;
    const at = await this.#placeOf(offset + 4, length);
    const path = this.#room.toString("utf8", at, at + length);
    return path.length > pathUnitsMax ? null : path;
  }

  async #intAt(offset: number): Promise<number> {
    return this.#room.readInt32BE(await this.#placeOf(offset, 4));
  }

  /** Returns where some bytes of a whole record are in `#room`. */
  async #placeOf(offset: number, length: number): Promise<number> {
    if (!this.#has(offset, length) && !(await this.#load(offset, length, glanceBytes)))
      throw this.#damage(offset);
    return offset - this.#start;
  }

  #headAt(offset: number): RecordHead {
    const room = this.#room;
    const at = offset - this.#start + recordHeadBytes;
    return {
      offset,
      bytes: room.readInt32BE(at - 4),
      session: room.readBigInt64BE(at),
      zxid: room.readBigInt64BE(at + 12),
      at: room.readInt32BE(at + 20) * 2 ** 32 + room.readUInt32BE(at + 24),
      type: txnTypeOf(room.readInt32BE(at + 28)),
    };
  }

  #has(offset: number, length: number): boolean {
    return offset >= this.#start && offset + length <= this.#end;
  }

  /** Reads `size` bytes. Resolves with whether the file has the `needed` ones. */
  async #load(offset: number, needed: number, size: number): Promise<boolean> {
    if (this.readBytes > 0) await delay(pauseMs);
    const { bytesRead } = await this.#file.read(this.#room, 0, size, offset);
    this.readBytes += bytesRead;
    this.#start = offset;
    this.#end = offset + bytesRead;
    return bytesRead >= needed;
  }

  #damage(offset: number): Error {
    return new Error(`${this.#name} has a corrupt record at offset ${offset}; run zabra doctor for details`);
  }
}
