import { copyToWords, type WordBuffer } from "../../../protocol/copyBytes.ts";
import { shareOrCopy } from "../../../protocol/immutableBytes.ts";
import { allocateUninitialized } from "../../../protocol/jute/strings.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { isPoisonEnabled, poison } from "../../../protocol/poison.ts";
import { assert } from "../../util/assert.ts";
import { Int32Column } from "./columns.ts";

const blockBits = 16;
const blockBytes = 1 << blockBits;
/** Chunks, the fixed-size allocation units of a block, are aligned to 16 bytes. */
const alignmentBits = 4;
const unitsPerBlockBits = blockBits - alignmentBits;
const unitMask = (1 << unitsPerBlockBits) - 1;
/** Maximum number of addressable blocks (32 GiB in total). */
const maxAddressableBlocks = 2 ** (31 - unitsPerBlockBits) - 1;
/**
 * Maximum chunk size, chosen so that three chunks fill a block. Larger values are stored in separate arrays.
 * With a lower limit, deleting those arrays would leave gaps in the heap that are not reused, so memory use
 * would grow.
 */
const maxChunkBytes = 21_840;
const noChunk = -1;

/**
 * Sentinel values for a slot's location. Chunk addresses, measured in 16-byte units from the first block,
 * start at `firstAddress`. A negative location is the index of a value stored in a separate array.
 */
const nullLocation = 0;
const emptyLocation = 1;
const firstAddress = 2;

/** A block of equally sized chunks. */
class SlabBlock implements WordBuffer {
  readonly bytes = new Uint8Array(allocateUninitialized(blockBytes).buffer);
  /**
   * An integer view of the same memory. The first word of a free chunk holds the offset of the next free
   * chunk.
   */
  readonly words = new Int32Array(this.bytes.buffer);
  readonly chunkBytes: number;
  /** Each chunk's share of the block in 16-byte units, including the unusable space at the block's end. */
  readonly unitsPerChunk: number;
  firstFreeOffset = noChunk;
  /** Offset of the first chunk that has never been allocated. */
  unusedOffset = 0;
  liveCount = 0;
  /** Whether the block is being evacuated. If so, no new values are allocated in it. */
  isEvacuating = false;

  constructor(chunkBytes: number) {
    this.chunkBytes = chunkBytes;
    this.unitsPerChunk = Math.floor((1 << unitsPerBlockBits) / this.chunkCount);
  }

  get chunkCount(): number {
    return Math.floor(blockBytes / this.chunkBytes);
  }

  get isFull(): boolean {
    return this.firstFreeOffset === noChunk && this.unusedOffset + this.chunkBytes > blockBytes;
  }

  allocate(): number {
    this.liveCount++;
    const offset = this.firstFreeOffset;
    if (offset === noChunk) {
      this.unusedOffset += this.chunkBytes;
      return this.unusedOffset - this.chunkBytes;
    }
    this.firstFreeOffset = this.words[offset >> 2];
    return offset;
  }

  free(offset: number): void {
    assert(this.liveCount > 0 && offset !== this.firstFreeOffset, "double free of a chunk");
    this.liveCount--;
    if (isPoisonEnabled) poison(this.bytes, offset, offset + this.chunkBytes);
    this.words[offset >> 2] = this.firstFreeOffset;
    this.firstFreeOffset = offset;
  }
}

/**
 * Stores znode data as a column, like those in columns.ts, using a slab allocator. A million separate
 * arrays would use three times as much memory as their contents, and the garbage collector would have to
 * visit each one. Instead, each value is stored in a fixed-size chunk that is a few bytes larger than the
 * value. A block is freed when its last value is removed.
 *
 *     slot -> location (block and offset), length       chunk size -> blocks of that size with free chunks
 */
export class ValueStore {
  readonly #locations = new Int32Column();
  readonly #lengths = new Int32Column();
  readonly #blocks: (SlabBlock | null)[] = [];
  readonly #freeBlockIds: number[] = [];
  /** Blocks with free chunks, by size class. Allocation uses the last block in each list. */
  readonly #partialBlockIdsByClass: number[][] = [];
  readonly #largeValues: (Uint8Array | null)[] = [];
  readonly #freeLargeIndexes: number[] = [];
  readonly #maxBlocks: number;
  /** Sum of `unitsPerChunk` over all allocated chunks. */
  #usedUnits = 0;

  /**
   * @param maxBlocks Maximum number of blocks. Once it is reached, new values are stored in separate arrays.
   */
  constructor(maxBlocks = maxAddressableBlocks) {
    this.#maxBlocks = maxBlocks;
  }

  /**
   * Returns a view of the value, or null. The view is valid until any value changes, so copy it to retain it.
   */
  get(slot: number): Uint8Array | null {
    const location = this.#locations.get(slot);
    if (location === nullLocation) return null;
    if (location === emptyLocation) return emptyBytes;
    if (location < 0) return this.#largeValues[-location - 1];
    const offset = toBlockOffset(location - firstAddress);
    return this.#getBlock(location - firstAddress).bytes.subarray(offset, offset + this.#lengths.get(slot));
  }

  /**
   * Returns the buffer that holds the value at `getOffset`. The buffer and offset are valid until any value
   * changes.
   */
  getBuffer(slot: number): Uint8Array {
    const location = this.#locations.get(slot);
    return location >= firstAddress
      ? this.#getBlock(location - firstAddress).bytes
      : (this.get(slot) ?? emptyBytes);
  }

  getOffset(slot: number): number {
    const location = this.#locations.get(slot);
    return location >= firstAddress ? toBlockOffset(location - firstAddress) : 0;
  }

  /** Returns the value's length in bytes, or 0 if the value is null. */
  getLength(slot: number): number {
    return this.#lengths.get(slot);
  }

  /** Stores a copy of the value. */
  set(slot: number, value: Uint8Array | null): void {
    const length = value?.length ?? 0;
    const location = this.#locations.get(slot);
    const oldLength = this.#lengths.get(slot);
    this.#lengths.set(slot, length);
    if (
      value !== null &&
      location >= firstAddress &&
      canFitInChunk(length) &&
      getSizeClass(oldLength) === getSizeClass(length)
    ) {
      const address = location - firstAddress;
      return copyToWords(value, 0, length, this.#getBlock(address), toBlockOffset(address));
    }
    // Store the new value before freeing the old chunk, because `value` may be a view of that chunk.
    this.#locations.set(slot, value === null ? nullLocation : this.#store(value, 0, length));
    this.#free(location, oldLength);
  }

  /** Copies a range of `bytes` into a slot that has no value yet. */
  load(slot: number, bytes: Uint8Array, offset: number, length: number): void {
    this.#lengths.set(slot, length);
    this.#locations.set(slot, this.#store(bytes, offset, offset + length));
  }

  /** Copies a value into the store and returns its location. */
  #store(bytes: Uint8Array, start: number, end: number): number {
    const length = end - start;
    if (length === 0) return emptyLocation;
    if (length > maxChunkBytes || this.#isFull()) return this.#storeLargeValue(bytes.subarray(start, end));
    const address = this.#allocate(length);
    copyToWords(bytes, start, end, this.#getBlock(address), toBlockOffset(address));
    return firstAddress + address;
  }

  /** Appends a value as a jute buffer. Null is encoded as length -1. */
  write(slot: number, writer: JuteWriter): void {
    const location = this.#locations.get(slot);
    if (location < firstAddress) return writer.writeBuffer(this.get(slot));
    const address = location - firstAddress;
    const length = this.#lengths.get(slot);
    writer.writeInt(length);
    writer.writeWords(this.#getBlock(address).words, toBlockOffset(address) >> 2, length);
  }

  grow(): void {
    this.#locations.grow();
    this.#lengths.grow();
  }

  clear(): void {
    for (const column of [this.#locations, this.#lengths]) column.clear();
    for (const list of [
      this.#blocks,
      this.#freeBlockIds,
      this.#partialBlockIdsByClass,
      this.#largeValues,
      this.#freeLargeIndexes,
    ])
      list.length = 0;
    this.#usedUnits = 0;
  }

  /** Number of blocks in use. */
  get blockCount(): number {
    return this.#blocks.length - this.#freeBlockIds.length;
  }

  /**
   * Marks sparse blocks for evacuation, as long as their values fit in the free chunks of other blocks. The
   * marked blocks are freed once `relocate` has been called for every slot, and values of other sizes can
   * then reuse the memory. Returns the number of marked blocks. Does nothing and returns 0 if fewer than
   * `minBlocks` qualify.
   */
  markSparseBlocks(minBlocks = 1): number {
    // This runs periodically, so do not inspect the blocks of a store that has too little free space.
    if (this.blockCount - (this.#usedUnits >> unitsPerBlockBits) < minBlocks) return 0;
    const sparseBlocks = this.#partialBlockIdsByClass.flatMap((partialBlockIds) =>
      this.#selectSparseBlocks(partialBlockIds),
    );
    if (sparseBlocks.length < minBlocks) return 0;
    for (const block of sparseBlocks) block.isEvacuating = true;
    this.#partialBlockIdsByClass.forEach((partialBlockIds, sizeClass) => {
      this.#partialBlockIdsByClass[sizeClass] = partialBlockIds.filter(
        (blockId) => this.#blocks[blockId]?.isEvacuating === false,
      );
    });
    return sparseBlocks.length;
  }

  /** Returns the least occupied blocks whose values fit into the remaining blocks. */
  #selectSparseBlocks(partialBlockIds: readonly number[]): SlabBlock[] {
    const blocks = partialBlockIds
      .flatMap((blockId) => this.#blocks[blockId] ?? [])
      .filter(({ liveCount }) => liveCount > 0);
    let freeChunkCount = blocks.reduce((sum, { chunkCount, liveCount }) => sum + chunkCount - liveCount, 0);
    return blocks
      .sort((a, b) => a.liveCount - b.liveCount)
      .filter(({ chunkCount }) => (freeChunkCount -= chunkCount) >= 0);
  }

  /** Relocates a slot's value if `markSparseBlocks` marked its block for evacuation. */
  relocate(slot: number): void {
    const location = this.#locations.get(slot);
    if (location < firstAddress) return;
    const block = this.#getBlock(location - firstAddress);
    if (!block.isEvacuating) return;
    const offset = toBlockOffset(location - firstAddress);
    const length = this.#lengths.get(slot);
    this.#locations.set(slot, this.#store(block.bytes, offset, offset + length));
    this.#free(location, length);
  }

  #isFull(): boolean {
    return this.#blocks.length >= this.#maxBlocks;
  }

  #getBlock(address: number): SlabBlock {
    const block = this.#blocks[address >> unitsPerBlockBits];
    assert(block !== null, "value refers to a freed block");
    return block;
  }

  /** Allocates a chunk and returns its address. */
  #allocate(length: number): number {
    const sizeClass = getSizeClass(length);
    const partialBlockIds = (this.#partialBlockIdsByClass[sizeClass] ??= []);
    const blockId = partialBlockIds.at(-1) ?? this.#allocateBlock(sizeClass, partialBlockIds);
    const block = this.#blocks[blockId];
    assert(block !== null, "free list refers to a freed block");
    const offset = block.allocate();
    this.#usedUnits += block.unitsPerChunk;
    if (block.isFull) partialBlockIds.pop();
    return (blockId << unitsPerBlockBits) | (offset >> alignmentBits);
  }

  #allocateBlock(sizeClass: number, partialBlockIds: number[]): number {
    const blockId = this.#freeBlockIds.pop() ?? this.#blocks.push(null) - 1;
    this.#blocks[blockId] = new SlabBlock(getChunkBytes(sizeClass));
    partialBlockIds.push(blockId);
    return blockId;
  }

  #free(location: number, length: number): void {
    if (location < 0) {
      this.#largeValues[-location - 1] = null;
      this.#freeLargeIndexes.push(-location - 1);
    }
    if (location < firstAddress) return;
    const address = location - firstAddress;
    const blockId = address >> unitsPerBlockBits;
    const block = this.#getBlock(address);
    this.#usedUnits -= block.unitsPerChunk;
    if (block.isEvacuating) {
      block.free(toBlockOffset(address));
      if (block.liveCount === 0) this.#releaseBlock(blockId);
      return;
    }
    const partialBlockIds = this.#partialBlockIdsByClass[getSizeClass(length)];
    if (block.isFull) partialBlockIds.push(blockId);
    block.free(toBlockOffset(address));
    // Keep one empty block, so that repeatedly setting and deleting a single value does not allocate a block
    // each time.
    if (block.liveCount > 0 || partialBlockIds.length === 1) return;
    partialBlockIds.splice(partialBlockIds.indexOf(blockId), 1);
    this.#releaseBlock(blockId);
  }

  #releaseBlock(blockId: number): void {
    this.#blocks[blockId] = null;
    this.#freeBlockIds.push(blockId);
  }

  #storeLargeValue(value: Uint8Array): number {
    const index = this.#freeLargeIndexes.pop() ?? this.#largeValues.push(null) - 1;
    this.#largeValues[index] = shareOrCopy(value);
    return -index - 1;
  }
}

const emptyBytes = new Uint8Array(0);

/** Returns the byte offset of an address within its block. */
function toBlockOffset(address: number): number {
  return (address & unitMask) << alignmentBits;
}

/** Up to this size, size classes are 16 bytes apart. Above it, there are eight classes per power of two. */
const maxLinearBytes = 128;
/** Above this size, size classes are defined by how many chunks fit in a block, from 15 down to 3. */
const maxGeometricBytes = 4096;
const maxGeometricClass = 48;
const maxChunksPerLargeBlock = 15;

function canFitInChunk(length: number): boolean {
  return length > 0 && length <= maxChunkBytes;
}

function getSizeClass(length: number): number {
  if (length <= maxLinearBytes) return (length + 15) >> 4;
  if (length > maxGeometricBytes)
    return maxGeometricClass + 1 + maxChunksPerLargeBlock - Math.floor(blockBytes / ((length + 15) & ~15));
  const exponent = 31 - Math.clz32(length - 1);
  return (exponent - 6) * 8 + ((length - 1) >> (exponent - 3)) - 7;
}

function getChunkBytes(sizeClass: number): number {
  if (sizeClass <= 8) return sizeClass << 4;
  if (sizeClass > maxGeometricClass)
    return Math.floor(blockBytes / (maxGeometricClass + 1 + maxChunksPerLargeBlock - sizeClass)) & ~15;
  const exponent = Math.floor((sizeClass - 9) / 8) + 7;
  const mantissa = ((sizeClass - 9) % 8) + 9;
  return mantissa << (exponent - 3);
}
