import { copyBytes, copyRange, maxWordwiseCopyBytes } from "../copyBytes.ts";
import { canShare, minSharedBytes } from "../immutableBytes.ts";
import { isPoisonEnabled, poison } from "../poison.ts";
import { isLittleEndian, longScratch, longScratchWords, lowWordIndex, highWordIndex } from "../zxidAndHex.ts";
import { writeCachedString } from "./stringCache.ts";
import { allocateUninitialized, encodeString, type Bytes } from "./strings.ts";

/** Buffer shared by all zero-capacity writers, so that they allocate no memory. */
const emptyBuffer = allocateUninitialized(0);
const emptyView = new DataView(emptyBuffer.buffer, 0, 0);
/** Minimum size of the first buffer that a zero-capacity writer allocates. */
const initialCapacity = 256;

/** A large value that belongs at `offset` in a writer's buffer. */
interface SharedValue {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/**
 * Writes jute primitive types into a growable buffer. `beginFrame` and `endFrame` fill in a length prefix
 * after the content is written, so a frame is written once and never copied. Buffers are not zeroed, but only
 * the bytes below `length` are ever exposed.
 */
export class JuteWriter {
  /** Number of bytes written so far, which is also the position of the next byte. */
  length = 0;
  /**
   * If positive, immutable values of at least this size are referenced instead of copied. `length`,
   * `view` and `chunk` then omit those values, so the owner must use `takeParts`, `copy` or `detach`.
   */
  shareFromBytes = 0;
  /** Total size of the referenced values. */
  sharedBytes = 0;
  #sharedValues: SharedValue[] | null = null;
  #bytes: Bytes;
  /** The underlying ArrayBuffer, cached because it is accessed frequently. */
  #buffer: ArrayBufferLike;
  #view: DataView;
  #capacity: number;
  readonly #allocate: (size: number) => Bytes;

  /** @param allocate Returns a new buffer, which must start at offset 0 of its underlying memory. */
  constructor(capacity = 256, allocate = allocateUninitialized) {
    this.#allocate = allocate;
    this.#bytes = capacity === 0 ? emptyBuffer : allocate(capacity);
    this.#buffer = this.#bytes.buffer;
    this.#view = capacity === 0 ? emptyView : new DataView(this.#buffer);
    this.#capacity = capacity;
  }

  #setBuffer(bytes: Bytes): void {
    this.#bytes = bytes;
    this.#buffer = bytes.buffer;
    this.#view = bytes === emptyBuffer ? emptyView : new DataView(this.#buffer);
    this.#capacity = bytes.length;
  }

  /** Size of the buffer in bytes. */
  get capacity(): number {
    return this.#capacity;
  }

  /**
   * Ensures capacity for `size` more bytes. The buffer at least doubles when it grows, so writing n bytes
   * copies O(n) bytes in total.
   */
  reserve(size: number): void {
    if (this.length + size > this.#capacity) this.#grow(size);
  }

  /** Grows the buffer. Separate from `reserve` so that V8 can inline `reserve` into its many callers. */
  #grow(size: number): void {
    const newBuffer = this.#allocate(Math.max(this.length + size, this.#capacity * 2 || initialCapacity));
    newBuffer.set(this.#bytes.subarray(0, this.length));
    this.#setBuffer(newBuffer);
  }

  /** Discards the written bytes but keeps the buffer. */
  clear(): void {
    if (isPoisonEnabled) poison(this.#bytes, 0, this.length);
    this.length = 0;
    this.sharedBytes = 0;
    this.#sharedValues = null;
  }

  /** Number of bytes written, including referenced values. */
  get totalBytes(): number {
    return this.length + this.sharedBytes;
  }

  /** Removes the written bytes, and returns them as a sequence of arrays that never change. */
  takeParts(): Uint8Array[] {
    const parts = this.#interleave(this.view().slice());
    this.clear();
    return parts;
  }

  /** Like `view`, but includes the referenced values. */
  viewParts(): Uint8Array[] {
    return this.#interleave(this.view());
  }

  #interleave(ownBytes: Uint8Array): Uint8Array[] {
    const parts: Uint8Array[] = [];
    let start = 0;
    for (const { offset, bytes } of this.#sharedValues ?? []) {
      parts.push(ownBytes.subarray(start, offset), bytes);
      start = offset;
    }
    parts.push(ownBytes.subarray(start));
    return parts;
  }

  /** Returns a view of the written bytes. It shares the writer's memory and is valid until the next write. */
  view(start = 0, end = this.length): Uint8Array {
    return new Uint8Array(this.#buffer, start, end - start);
  }

  /** Like `view()`, but slower. Returns a `Buffer`, which Node's sockets accept without conversion. */
  chunk(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  /** Returns a copy of the written bytes, owned by the caller. */
  copy(): Uint8Array {
    const result = allocateUninitialized(this.totalBytes);
    let offset = 0;
    for (const part of this.viewParts()) {
      result.set(part, offset);
      offset += part.length;
    }
    return result;
  }

  /**
   * Transfers ownership of the written bytes to the caller without copying. The writer continues with a new
   * buffer of `capacity` bytes.
   */
  detach(capacity = 256): Uint8Array {
    const result = this.sharedBytes === 0 ? this.chunk() : this.copy();
    this.replaceBuffer(capacity);
    return result;
  }

  /** Continues with an empty buffer of `capacity` bytes. Existing views keep their contents. */
  replaceBuffer(capacity: number): void {
    this.#setBuffer(capacity === 0 ? emptyBuffer : this.#allocate(capacity));
    this.length = 0;
    this.clear();
  }

  /** Reserves `size` bytes for the caller to fill in through `target`. Returns their start offset. */
  claim(size: number): number {
    this.reserve(size);
    const offset = this.length;
    this.length = offset + size;
    return offset;
  }

  /**
   * A `DataView` of the buffer, valid until the buffer grows. For bulk writes of numbers, it is twice as fast
   * as the write methods.
   */
  get target(): DataView {
    return this.#view;
  }

  writeByte(value: number): void {
    this.reserve(1);
    this.#bytes[this.length++] = value;
  }

  writeBoolean(value: boolean): void {
    this.writeByte(value ? 1 : 0);
  }

  writeInt(value: number): void {
    this.reserve(4);
    this.#view.setInt32(this.length, value);
    this.length += 4;
  }

  /** Overwrites the previously written 32-bit integer at `offset`. */
  patchInt(offset: number, value: number): void {
    this.#view.setInt32(offset, value);
  }

  /** Overwrites the previously written 64-bit integer at `offset`. */
  patchLong(offset: number, value: bigint): void {
    this.#view.setBigInt64(offset, value);
  }

  writeLong(value: bigint): void {
    this.reserve(8);
    longScratch[0] = value;
    this.#view.setInt32(this.length, longScratchWords[highWordIndex]);
    this.#view.setInt32(this.length + 4, longScratchWords[lowWordIndex]);
    this.length += 8;
  }

  /** Writes bytes with no length prefix. */
  writeBytes(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    copyBytes(bytes, this.#bytes, this.length);
    this.length += bytes.length;
  }

  /** Writes `length` bytes of `bytes`, starting at `start`. */
  writePart(bytes: Uint8Array, start: number, length: number): void {
    this.reserve(length);
    copyRange(bytes, start, start + length, this.#bytes, this.length);
    this.length += length;
  }

  /**
   * Writes `length` bytes of `words`, starting at word index `startWordIndex`. `words` must span its entire
   * buffer. This is the fastest way to write up to a few hundred bytes.
   */
  writeWords(words: Int32Array, startWordIndex: number, length: number): void {
    if (!isLittleEndian || length > maxWordwiseCopyBytes)
      return this.writePart(new Uint8Array(words.buffer), startWordIndex * 4, length);
    // The last word may overrun by up to three bytes, which the next write overwrites. Pass a literal `true`
    // as the `littleEndian` argument below, because a variable makes this function twice as slow.
    this.reserve(length + 3);
    const view = this.#view;
    const end = this.length + length;
    let offset = this.length;
    let wordIndex = startWordIndex;
    // Copy four words per iteration to amortize the checks that V8 performs on both arrays in every
    // iteration.
    for (; offset + 16 <= end; offset += 16, wordIndex += 4) {
      view.setInt32(offset, words[wordIndex], true);
      view.setInt32(offset + 4, words[wordIndex + 1], true);
      view.setInt32(offset + 8, words[wordIndex + 2], true);
      view.setInt32(offset + 12, words[wordIndex + 3], true);
    }
    for (; offset < end; offset += 4, wordIndex++) view.setInt32(offset, words[wordIndex], true);
    this.length = end;
  }

  writeBuffer(bytes: Uint8Array | null): void {
    if (bytes === null) return this.writeInt(-1);
    this.writeInt(bytes.length);
    if (bytes.length < minSharedBytes) this.writeBytes(bytes);
    else this.writeOrShare(bytes);
  }

  /** Like `writeBytes`, but may reference `bytes`. See `shareFromBytes`. */
  writeOrShare(bytes: Uint8Array): void {
    if (this.shareFromBytes === 0 || bytes.length < this.shareFromBytes || !canShare(bytes))
      return this.writeBytes(bytes);
    (this.#sharedValues ??= []).push({ offset: this.length, bytes });
    this.sharedBytes += bytes.length;
  }

  /**
   * References `range`, which must never change, regardless of `shareFromBytes`. Consecutive ranges of one
   * buffer are merged.
   */
  shareRange(range: Uint8Array): void {
    const values = (this.#sharedValues ??= []);
    const last = values.at(-1);
    const { buffer, byteOffset, length } = range;
    this.sharedBytes += length;
    if (
      last?.offset === this.length &&
      last.bytes.buffer === buffer &&
      last.bytes.byteOffset + last.bytes.length === byteOffset
    ) {
      const bytes = new Uint8Array(buffer, last.bytes.byteOffset, last.bytes.length + length);
      values[values.length - 1] = { offset: this.length, bytes };
    } else values.push({ offset: this.length, bytes: range });
  }

  writeString(text: string | null): void {
    if (text === null) return this.writeInt(-1);
    this.reserve(4 + text.length * 3);
    const offset = this.length + 4;
    const bytesWritten = writeCachedString(this.#bytes, this.#view, text, offset);
    this.#view.setInt32(this.length, bytesWritten);
    this.length += 4 + bytesWritten;
  }

  /** Writes a string with no length prefix. */
  writeText(text: string): void {
    this.reserve(text.length * 3);
    this.length += encodeString(this.#bytes, text, this.length);
  }

  /** Writes the element count of a vector, -1 for null. */
  writeVectorCount(count: number): void {
    this.writeInt(count);
  }

  /** Reserves four bytes for a length prefix and returns the mark to pass to `endFrame`. */
  beginFrame(): number {
    const mark = this.length;
    this.writeInt(0);
    return mark;
  }

  /** Fills in the length prefix reserved by `beginFrame` at `mark`. */
  endFrame(mark: number): void {
    this.#view.setInt32(mark, this.length - mark - 4 + (this.sharedBytes && this.#countShared(mark)));
  }

  /** Returns the total size of the referenced values that follow `mark`. */
  #countShared(mark: number): number {
    const values = this.#sharedValues ?? [];
    let count = 0;
    for (let i = values.length - 1; i >= 0 && values[i].offset > mark; i--) count += values[i].bytes.length;
    return count;
  }

  /** Discards everything after the first `length` bytes. */
  truncate(length: number): void {
    this.length = length;
    const values = this.#sharedValues;
    if (values === null) return;
    this.sharedBytes -= this.#countShared(length);
    while (values.length > 0 && values[values.length - 1].offset > length) values.pop();
  }
}
