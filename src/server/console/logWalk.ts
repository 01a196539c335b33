import type { FileHandle } from "node:fs/promises";
import type { TxnType } from "../../core/stats/feedForm.ts";
import { endOfRecord, logHeaderBytes, recordHeadBytes } from "../../core/storage/txnLogFormat.ts";
import { delay } from "../../node/realTime.ts";
import { pathUnitsMax } from "./pathAcls.ts";
import { partsMax, txnTypeOf } from "./txnWatch.ts";

/** The normal read size, and the smaller size used between large records, whose data is not needed. */
const chunkBytes = 64 * 1024;
const glanceBytes = 4096;
/** Pause after each read, to leave the thread and the disk available for client requests. */
const pauseMs = 1;
/** Size of a record's checksum and length fields plus the transaction header. */
const headBytes = recordHeadBytes + 32;
const withoutPath: ReadonlySet<TxnType> = new Set(["createSession", "closeSession", "error"]);

/** The header fields at the start of a record. */
export interface RecordHead {
  readonly offset: number;
  /** Size of the transaction. */
  readonly bytes: number;
  readonly zxid: bigint;
  /** In ms since the Unix epoch, according to the leader's clock. */
  readonly at: number;
  readonly session: bigint;
  readonly type: TxnType;
}

/** An operation. `path` is null if the operation has no path or the path is too long for the console. */
export interface RecordPart {
  readonly type: TxnType;
  readonly path: string | null;
}

/**
 * Scans the record headers of a log that may still be growing. Large payloads are skipped, so checksums are
 * not verified.
 */
export class LogWalk {
  readonly #file: FileHandle;
  readonly #name: string;
  readonly #room = Buffer.allocUnsafe(chunkBytes);
  /** The range of the file that is buffered in `#room`. */
  #start = 0;
  #end = 0;
  readBytes = 0;

  constructor(file: FileHandle, name: string) {
    this.#file = file;
    this.#name = name;
  }

  /**
   * Calls `visit` for each complete record, starting at an offset, until `visit` returns false. Rejects if a
   * record has an invalid length, unless it is the last one in the file, which is still being written.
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

  /** Returns the operations of a record. For a multi, returns only the first `partsMax`. */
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
    // A UTF-16 code unit takes at most three bytes in UTF-8.
    if (length <= 0 || length > 3 * pathUnitsMax) return null;
    const at = await this.#placeOf(offset + 4, length);
    const path = this.#room.toString("utf8", at, at + length);
    return path.length > pathUnitsMax ? null : path;
  }

  async #intAt(offset: number): Promise<number> {
    return this.#room.readInt32BE(await this.#placeOf(offset, 4));
  }

  /** Loads a byte range of a complete record if necessary, and returns its offset in `#room`. */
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

  /** Reads up to `size` bytes. Resolves to true if at least `needed` bytes were read. */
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
