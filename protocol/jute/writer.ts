import { copyAll, copyPart, wordsBytesMax } from "../bytes.ts";
import { isLittleEndian, longCell, longHalves, lowerHalf, upperHalf } from "../longs.ts";
import { writeText } from "./textCache.ts";
import { allocateUnwritten, encodeString, type Bytes } from "./strings.ts";

/** The block of all writers without room, so that they take no memory of their own. */
const noBlock = allocateUnwritten(0);
const noView = new DataView(noBlock.buffer, 0, 0);
/** The first block of such a writer is at least this large. */
const firstCapacity = 256;

/**
 * Writes jute's primitive types into one growing block. `beginFrame` and `endFrame` fill in a length that is
 * known only afterwards. So a frame is written once and never copied. Blocks are not cleared, but only bytes
 * below `length` are ever shown.
 */
export class JuteWriter {
  /** Number of bytes written so far, which is also the position of the next byte. */
  length = 0;
  #bytes: Bytes;
  /** Memory of the block, kept here because it is needed often. */
  #buffer: ArrayBufferLike;
  #view: DataView;
  #capacity: number;
  readonly #allocate: (size: number) => Bytes;

  /** @param allocate Returns a new block, which must begin where its memory does. */
  constructor(capacity = 256, allocate = allocateUnwritten) {
    this.#allocate = allocate;
    this.#bytes = capacity === 0 ? noBlock : allocate(capacity);
    this.#buffer = this.#bytes.buffer;
    this.#view = capacity === 0 ? noView : new DataView(this.#buffer);
    this.#capacity = capacity;
  }

  #useBlock(bytes: Bytes): void {
    this.#bytes = bytes;
    this.#buffer = bytes.buffer;
    this.#view = bytes === noBlock ? noView : new DataView(this.#buffer);
    this.#capacity = bytes.length;
  }

  /** Size of the block in bytes. */
  get capacity(): number {
    return this.#capacity;
  }

  /**
   * Makes room for `size` more bytes. The block at least doubles, so that n bytes cost O(n) copies in all.
   */
  reserve(size: number): void {
    if (this.length + size > this.#capacity) this.#grow(size);
  }

  /** Keeps `reserve` small, so that V8 inlines it into the many functions that call it. */
  #grow(size: number): void {
    const grown = this.#allocate(Math.max(this.length + size, this.#capacity * 2 || firstCapacity));
    grown.set(this.#bytes.subarray(0, this.length));
    this.#useBlock(grown);
  }

  /** Forgets what was written, but keeps the block. */
  clear(): void {
    this.length = 0;
  }

  /** Returns a view of what was written. It shares the writer's memory and is valid until the next write. */
  view(start = 0, end = this.length): Uint8Array {
    return new Uint8Array(this.#buffer, start, end - start);
  }

  /**
   * Returns the same as `view`, as the type that Node's sockets accept unchanged. It takes longer to make.
   */
  chunk(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  /** Returns a copy of what was written, which the caller owns. */
  copy(): Uint8Array {
    const out = allocateUnwritten(this.length);
    out.set(this.#bytes.subarray(0, this.length));
    return out;
  }

  /**
   * Hands the block over to the caller, trimmed to what was written. The writer starts a new one of
   * `capacity` bytes.
   */
  detach(capacity = 256): Uint8Array {
    const out = this.#bytes.subarray(0, this.length);
    this.#useBlock(capacity === 0 ? noBlock : this.#allocate(capacity));
    this.length = 0;
    return out;
  }

  /** Reserves `size` bytes, which the caller fills in through `target`. Returns where they begin. */
  claim(size: number): number {
    this.reserve(size);
    const at = this.length;
    this.length = at + size;
    return at;
  }

  /** The block, valid until the writer needs more room. Writing many numbers here takes half the time. */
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

  /** Overwrites four bytes that are already written. */
  patchInt(at: number, value: number): void {
    this.#view.setInt32(at, value);
  }

  /** Overwrites eight bytes that are already written. */
  patchLong(at: number, value: bigint): void {
    this.#view.setBigInt64(at, value);
  }

  writeLong(value: bigint): void {
    this.reserve(8);
    longCell[0] = value;
    this.#view.setInt32(this.length, longHalves[upperHalf]);
    this.#view.setInt32(this.length + 4, longHalves[lowerHalf]);
    this.length += 8;
  }

  /** Writes bytes without a length in front. */
  writeBytes(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    copyAll(bytes, this.#bytes, this.length);
    this.length += bytes.length;
  }

  /** Writes `length` bytes of `bytes` from `start` on. */
  writePart(bytes: Uint8Array, start: number, length: number): void {
    this.reserve(length);
    copyPart(bytes, start, start + length, this.#bytes, this.length);
    this.length += length;
  }

  /**
   * Writes `length` bytes of `words`, from the word `from` on. `words` must cover its whole buffer. This is
   * the fastest way for up to some hundred bytes.
   */
  writeWords(words: Int32Array, from: number, length: number): void {
    if (!isLittleEndian || length > wordsBytesMax)
      return this.writePart(new Uint8Array(words.buffer), from * 4, length);
    // Up to three extra bytes are copied, which the next write covers. With a variable for `true`, this
    // function takes twice as long.
    this.reserve(length + 3);
    const view = this.#view;
    const end = this.length + length;
    let at = this.length;
    let word = from;
    // Four words a round: V8 checks the memory of both arrays again in each round.
    for (; at + 16 <= end; at += 16, word += 4) {
      view.setInt32(at, words[word], true);
      view.setInt32(at + 4, words[word + 1], true);
      view.setInt32(at + 8, words[word + 2], true);
      view.setInt32(at + 12, words[word + 3], true);
    }
    for (; at < end; at += 4, word++) view.setInt32(at, words[word], true);
    this.length = end;
  }

  writeBuffer(bytes: Uint8Array | null): void {
    if (bytes === null) return this.writeInt(-1);
    this.writeInt(bytes.length);
    this.writeBytes(bytes);
  }

  writeString(text: string | null): void {
    if (text === null) return this.writeInt(-1);
    this.reserve(4 + text.length * 3);
    const at = this.length + 4;
    const written = writeText(this.#bytes, this.#view, text, at);
    this.#view.setInt32(this.length, written);
    this.length += 4 + written;
  }

  /** Writes text without a length in front. */
  writeText(text: string): void {
    this.reserve(text.length * 3);
    this.length += encodeString(this.#bytes, text, this.length);
  }

  /** Writes the element count of a vector, -1 for null. */
  writeVectorCount(count: number): void {
    this.writeInt(count);
  }

  /** Reserves four bytes for a length; returns the mark for `endFrame`. */
  beginFrame(): number {
    const mark = this.length;
    this.writeInt(0);
    return mark;
  }

  /** Fills in the length of everything written since the mark. */
  endFrame(mark: number): void {
    this.#view.setInt32(mark, this.length - mark - 4);
  }

  /** Takes back everything after the first `length` bytes. */
  truncate(length: number): void {
    this.length = length;
  }
}
