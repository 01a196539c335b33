import { allocateUnwritten } from "../../../protocol/jute/strings.ts";
import type { ReadableFile } from "./fileSystem.ts";

const pieceBytes = 1024 * 1024;

/**
 * Reads a file sequentially in chunks, prefetching the next chunk while the caller processes the current one.
 */
export class ReadAhead {
  readonly #file: ReadableFile;
  readonly #fileBytes: number;
  #position = 0;
  #target: Uint8Array;
  #other: Uint8Array;
  #reading: Promise<number> | null = null;

  constructor(file: ReadableFile, fileBytes: number) {
    this.#file = file;
    this.#fileBytes = fileBytes;
    this.#target = allocateUnwritten(Math.min(pieceBytes, fileBytes));
    this.#other = allocateUnwritten(this.#target.length);
  }

  /** Returns the next chunk, or null at the end of the file. The chunk is valid until the next call. */
  async next(): Promise<Uint8Array | null> {
    const read = await (this.#reading ?? this.#read());
    this.#reading = null;
    if (read === 0) return null;
    const piece = this.#target.subarray(0, read);
    this.#position += read;
    [this.#target, this.#other] = [this.#other, this.#target];
    this.#reading = this.#read();
    // The next call reports any read error. Avoid an unhandled rejection in case there is no next call.
    this.#reading.catch(() => undefined);
    return piece;
  }

  #read(): Promise<number> {
    const length = Math.min(this.#target.length, this.#fileBytes - this.#position);
    return length === 0 ? Promise.resolve(0) : this.#file.read(this.#target, length, this.#position);
  }

  /** Resolves when no read is in progress and the file can be closed safely. */
  async end(): Promise<void> {
    await this.#reading?.catch(() => undefined);
  }
}
