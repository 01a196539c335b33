import { adler32, SummedMemory } from "../../../protocol/checksums.ts";
import { allocateUnwritten } from "../../../protocol/jute/strings.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import { endOfRecord, logHeaderBytes, recordHeadBytes, writeLogHeader } from "./txnLogFormat.ts";
import type { FileHandle } from "./fileSystem.ts";

/** Enough for 1,000 writes of one kilobyte each. The unused portion consumes no physical memory. */
const summedBytes = 2 * 1024 * 1024;
const plainBytes = 64 * 1024;
/** A buffer larger than this is freed after use. */
const bytesKept = 4 * 1024 * 1024;

/**
 * A batch of log transactions that is written to disk in a single write. Transactions are encoded directly
 * into the block's buffer, after the space reserved for the file header.
 */
export class LogBlock {
  readonly #out: JuteWriter;
  readonly #memory: SummedMemory | null;
  /** The range that is written to disk. It ends after the last complete record. */
  #start = logHeaderBytes;
  #end = logHeaderBytes;
  count = 0;
  firstZxid = 0n;
  lastZxid = 0n;

  /**
   * @param isLasting Whether the block is long-lived and reused. If so, it uses a buffer that supports
   *   in-place checksums, which is too expensive to set up for a short-lived block.
   */
  constructor(isLasting: boolean) {
    const memory = isLasting ? new SummedMemory(summedBytes) : null;
    this.#memory = memory;
    this.#out = new JuteWriter(memory === null ? plainBytes : summedBytes, (size) =>
      memory !== null && size <= summedBytes ? memory.bytes : allocateUnwritten(size),
    );
  }

  get isLasting(): boolean {
    return this.#memory !== null;
  }

  get length(): number {
    return this.#end - this.#start;
  }

  get bytes(): Uint8Array {
    return this.#out.view(this.#start, this.#end);
  }

  /** Returns the writer for the body of the next record. The record is discarded unless `end` is called. */
  begin(): JuteWriter {
    const out = this.#out;
    out.length = this.#end;
    out.claim(recordHeadBytes);
    return out;
  }

  /** Completes the record. Returns the length of its body. */
  end(zxid: bigint): number {
    const out = this.#out;
    const at = this.#end;
    const start = at + recordHeadBytes;
    const size = out.length - start;
    out.patchInt(at, 0);
    out.patchInt(at + 4, this.#sum(start, out.length));
    out.patchInt(at + 8, size);
    out.writeByte(endOfRecord);
    this.#end = out.length;
    if (this.count === 0) this.firstZxid = zxid;
    else assert(zxid > this.lastZxid, "the zxids of a log block do not rise");
    this.count++;
    this.lastZxid = zxid;
    return size;
  }

  #sum(start: number, end: number): number {
    // If the writer has grown into a larger buffer, in-place checksums are not available.
    if (this.#memory !== null && this.#out.capacity === summedBytes) return this.#memory.adler32(start, end);
    return adler32(this.#out.view(start, end), 0, end - start) | 0;
  }

  /**
   * Prepends the file header. Called for the first block of a file, so that the header and the block need
   * only one write.
   */
  beginFile(previousZxid: bigint): void {
    this.#start = 0;
    writeLogHeader(this.bytes, previousZxid);
  }

  clear(): void {
    if (this.#out.capacity > bytesKept) this.#out.detach(plainBytes);
    this.#start = this.#end = logHeaderBytes;
    this.count = 0;
  }
}

/** An in-flight block and the file handle used to write it. A handle performs one operation at a time. */
export class Lane {
  file: FileHandle | null = null;
  /** Empty while `state` is "free". */
  block = new LogBlock(true);
  state: "free" | "writing" | "syncing" | "synced" = "free";
  /** These callbacks are created once, so that the hot path does not allocate. */
  readonly onWritten: (error: Error | null) => void;
  readonly onZeroed: () => void;
  readonly onSynced: (error: Error | null) => void;

  constructor(
    written: (lane: Lane, error: Error | null) => void,
    zeroed: (lane: Lane) => void,
    synced: (lane: Lane, error: Error | null) => void,
  ) {
    this.onWritten = (error) => written(this, error);
    this.onZeroed = () => zeroed(this);
    this.onSynced = (error) => synced(this, error);
  }
}
