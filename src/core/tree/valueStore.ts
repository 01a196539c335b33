import { copyToWords, type WordMemory } from "../../../protocol/bytes.ts";
import { allocateUnwritten } from "../../../protocol/jute/strings.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import { Int32Column } from "./growingColumns.ts";

const blockBits = 16;
const blockBytes = 1 << blockBits;
/** Cells, the fixed-size slots of a block, are aligned to 16 bytes. */
const unitBits = 4;
const unitsPerBlockBits = blockBits - unitBits;
const unitMask = (1 << unitsPerBlockBits) - 1;
/** Maximum number of addressable blocks (32 GiB in total). */
const blocksNamedMax = 2 ** (31 - unitsPerBlockBits) - 1;
/**
 * Maximum cell size, chosen so that three cells fill a block. Larger values are stored in separate arrays.
 * Using separate arrays at this size would fragment the heap as values are deleted, and the process would
 * grow instead of reusing the gaps.
 */
const cellBytesMax = 21_840;
const noCell = -1;

/**
 * Sentinel values for a slot's location. Cell addresses, measured in 16-byte units from the first block,
 * start at `firstAddress`. A negative location is the index of a value stored in a separate array.
 */
const isNull = 0;
const isEmpty = 1;
const firstAddress = 2;

/** A block of equally sized cells. */
class Block implements WordMemory {
  readonly bytes = new Uint8Array(allocateUnwritten(blockBytes).buffer);
  /**
   * An integer view of the same memory. The first word of a free cell holds the offset of the next free cell.
   */
  readonly words = new Int32Array(this.bytes.buffer);
  readonly cellBytes: number;
  firstFree = noCell;
  /** Offset of the first cell that has never been allocated. */
  unused = 0;
  live = 0;
  /** Whether the block is being evacuated. If so, no new values are allocated in it. */
  isLeaving = false;

  constructor(cellBytes: number) {
    this.cellBytes = cellBytes;
  }

  get cellCount(): number {
    return Math.floor(blockBytes / this.cellBytes);
  }

  get isFull(): boolean {
    return this.firstFree === noCell && this.unused + this.cellBytes > blockBytes;
  }

  take(): number {
    this.live++;
    const at = this.firstFree;
    if (at === noCell) {
      this.unused += this.cellBytes;
      return this.unused - this.cellBytes;
    }
    this.firstFree = this.words[at >> 2];
    return at;
  }

  give(at: number): void {
    assert(this.live > 0 && at !== this.firstFree, "a cell is given back that is free already");
    this.live--;
    this.words[at >> 2] = this.firstFree;
    this.firstFree = at;
  }
}

/**
 * Stores znode data as a column, like those in growingColumns.ts, using a slab allocator. A million separate
 * arrays would use three times as much memory as their contents, and the garbage collector would have to
 * visit each one. Instead, each value is stored in a fixed-size cell that is a few bytes larger than the
 * value. A block is freed when its last value is removed.
 *
 *     slot -> location (block and offset), length       cell size -> blocks of that size with free cells
 */
export class ValueStore {
  readonly #places = new Int32Column();
  readonly #lengths = new Int32Column();
  readonly #blocks: (Block | null)[] = [];
  readonly #freeNumbers: number[] = [];
  /** Blocks with free cells, by size class. Allocation uses the last block in each list. */
  readonly #roomy: number[][] = [];
  readonly #large: (Uint8Array | null)[] = [];
  readonly #freeLarge: number[] = [];
  readonly #blocksMax: number;

  /** Once `blocksMax` blocks are allocated, further values are stored in separate arrays. */
  constructor(blocksMax = blocksNamedMax) {
    this.#blocksMax = blocksMax;
  }

  /**
   * Returns null or a view that is valid until any value changes. Callers must copy the bytes to retain them.
   */
  get(slot: number): Uint8Array | null {
    const place = this.#places.get(slot);
    if (place === isNull) return null;
    if (place === isEmpty) return none;
    if (place < 0) return this.#large[-place - 1];
    const at = offsetOf(place - firstAddress);
    return this.#blockOf(place - firstAddress).bytes.subarray(at, at + this.#lengths.get(slot));
  }

  /**
   * Returns the buffer that contains the value, at offset `startOf`. The buffer and offset are valid until
   * any value changes.
   */
  memoryOf(slot: number): Uint8Array {
    const place = this.#places.get(slot);
    return place >= firstAddress ? this.#blockOf(place - firstAddress).bytes : (this.get(slot) ?? none);
  }

  startOf(slot: number): number {
    const place = this.#places.get(slot);
    return place >= firstAddress ? offsetOf(place - firstAddress) : 0;
  }

  /** Length in bytes; 0 for null. */
  lengthOf(slot: number): number {
    return this.#lengths.get(slot);
  }

  /** Stores a copy of the value. */
  set(slot: number, value: Uint8Array | null): void {
    const length = value?.length ?? 0;
    const place = this.#places.get(slot);
    const oldLength = this.#lengths.get(slot);
    this.#lengths.set(slot, length);
    if (value !== null && place >= firstAddress && isCell(length) && classOf(oldLength) === classOf(length)) {
      const address = place - firstAddress;
      return copyToWords(value, 0, length, this.#blockOf(address), offsetOf(address));
    }
    // Store the new value before freeing the old one, because the new value may be a view of the old one.
    this.#places.set(slot, value === null ? isNull : this.#keep(value, 0, length));
    this.#free(place, oldLength);
  }

  /** Copies a range of `bytes` into a slot that has no value yet. */
  load(slot: number, bytes: Uint8Array, at: number, length: number): void {
    this.#lengths.set(slot, length);
    this.#places.set(slot, this.#keep(bytes, at, at + length));
  }

  /** Copies a value into the store and returns its location. */
  #keep(bytes: Uint8Array, start: number, end: number): number {
    const length = end - start;
    if (length === 0) return isEmpty;
    if (length > cellBytesMax || this.#isFull()) return this.#keepLarge(bytes.subarray(start, end));
    const address = this.#take(length);
    copyToWords(bytes, start, end, this.#blockOf(address), offsetOf(address));
    return firstAddress + address;
  }

  /** Appends a value as a jute buffer; null is -1. */
  write(slot: number, writer: JuteWriter): void {
    const place = this.#places.get(slot);
    if (place < firstAddress) return writer.writeBuffer(this.get(slot));
    const address = place - firstAddress;
    const length = this.#lengths.get(slot);
    writer.writeInt(length);
    writer.writeWords(this.#blockOf(address).words, offsetOf(address) >> 2, length);
  }

  grow(): void {
    this.#places.grow();
    this.#lengths.grow();
  }

  clear(): void {
    for (const column of [this.#places, this.#lengths]) column.clear();
    for (const list of [this.#blocks, this.#freeNumbers, this.#roomy, this.#large, this.#freeLarge])
      list.length = 0;
  }

  /** Number of blocks in use. */
  get blockCount(): number {
    return this.#blocks.length - this.#freeNumbers.length;
  }

  /**
   * Marks sparsely used blocks for evacuation, as many as the free cells in other blocks can absorb. The
   * marked blocks are freed once `move` has been called for every slot. Only then can values of other sizes
   * reuse the memory. Returns the number of marked blocks, or 0 if there would be fewer than `least`.
   */
  thinOut(least = 1): number {
    const chosen = this.#roomy.flatMap((roomy) => this.#sparseOf(roomy));
    if (chosen.length < least) return 0;
    for (const block of chosen) block.isLeaving = true;
    this.#roomy.forEach((roomy, size) => {
      this.#roomy[size] = roomy.filter((number) => this.#blocks[number]?.isLeaving === false);
    });
    return chosen.length;
  }

  /** Returns the least occupied blocks whose values fit into the remaining blocks. */
  #sparseOf(roomy: readonly number[]): Block[] {
    const blocks = roomy.flatMap((number) => this.#blocks[number] ?? []).filter(({ live }) => live > 0);
    let free = blocks.reduce((sum, { cellCount, live }) => sum + cellCount - live, 0);
    return blocks
      .sort((one, other) => one.live - other.live)
      .filter(({ cellCount }) => (free -= cellCount) >= 0);
  }

  /** Relocates a slot's value if `thinOut` marked its block for evacuation. */
  move(slot: number): void {
    const place = this.#places.get(slot);
    if (place < firstAddress) return;
    const block = this.#blockOf(place - firstAddress);
    if (!block.isLeaving) return;
    const at = offsetOf(place - firstAddress);
    const length = this.#lengths.get(slot);
    this.#places.set(slot, this.#keep(block.bytes, at, at + length));
    this.#free(place, length);
  }

  #isFull(): boolean {
    return this.#blocks.length >= this.#blocksMax;
  }

  #blockOf(address: number): Block {
    const block = this.#blocks[address >> unitsPerBlockBits];
    assert(block !== null, "a value lies in a block that was given back");
    return block;
  }

  /** Allocates a cell and returns its address. */
  #take(length: number): number {
    const size = classOf(length);
    const roomy = (this.#roomy[size] ??= []);
    const number = roomy.at(-1) ?? this.#newBlock(size, roomy);
    const block = this.#blocks[number];
    assert(block !== null, "a block with room was given back");
    const at = block.take();
    if (block.isFull) roomy.pop();
    return (number << unitsPerBlockBits) | (at >> unitBits);
  }

  #newBlock(size: number, roomy: number[]): number {
    const number = this.#freeNumbers.pop() ?? this.#blocks.push(null) - 1;
    this.#blocks[number] = new Block(cellBytesOf(size));
    roomy.push(number);
    return number;
  }

  #free(place: number, length: number): void {
    if (place < 0) {
      this.#large[-place - 1] = null;
      this.#freeLarge.push(-place - 1);
    }
    if (place < firstAddress) return;
    const address = place - firstAddress;
    const number = address >> unitsPerBlockBits;
    const block = this.#blockOf(address);
    if (block.isLeaving) {
      block.give(offsetOf(address));
      if (block.live === 0) this.#release(number);
      return;
    }
    const roomy = this.#roomy[classOf(length)];
    if (block.isFull) roomy.push(number);
    block.give(offsetOf(address));
    // Keep one empty block, so that repeatedly setting and deleting a single value does not allocate a block
    // each time.
    if (block.live > 0 || roomy.length === 1) return;
    roomy.splice(roomy.indexOf(number), 1);
    this.#release(number);
  }

  #release(number: number): void {
    this.#blocks[number] = null;
    this.#freeNumbers.push(number);
  }

  #keepLarge(value: Uint8Array): number {
    const index = this.#freeLarge.pop() ?? this.#large.push(null) - 1;
    this.#large[index] = new Uint8Array(value);
    return -index - 1;
  }
}

const none = new Uint8Array(0);

/** Returns the byte offset of an address within its block. */
function offsetOf(address: number): number {
  return (address & unitMask) << unitBits;
}

/** Up to this size, size classes are 16 bytes apart. Above it, there are eight classes per power of two. */
const evenBytesMax = 128;
/** Above this size, each size class corresponds to a number of cells per block, counting down from 15. */
const doublingBytesMax = 4096;
const doublingClassMax = 48;
const cellsMax = 15;

function isCell(length: number): boolean {
  return length > 0 && length <= cellBytesMax;
}

function classOf(length: number): number {
  if (length <= evenBytesMax) return (length + 15) >> 4;
  if (length > doublingBytesMax)
    return doublingClassMax + 1 + cellsMax - Math.floor(blockBytes / ((length + 15) & ~15));
  const octave = 31 - Math.clz32(length - 1);
  return (octave - 6) * 8 + ((length - 1) >> (octave - 3)) - 7;
}

function cellBytesOf(size: number): number {
  if (size <= 8) return size << 4;
  if (size > doublingClassMax) return Math.floor(blockBytes / (doublingClassMax + 1 + cellsMax - size)) & ~15;
  const octave = Math.floor((size - 9) / 8) + 7;
  const eighths = ((size - 9) % 8) + 9;
  return eighths << (octave - 3);
}
