import { copyRange } from "../../protocol/copyBytes.ts";
import { minSharedBytes, shareOrCopy } from "../../protocol/immutableBytes.ts";
import { allocateUninitialized, type Bytes } from "../../protocol/jute/strings.ts";

/**
 * A slab allocator for small, short-lived byte ranges. Many allocations share a block, which is freed once
 * none of them is referenced. Separate buffers would be many times more expensive to allocate and to collect.
 */
export class Slab {
  /**
   * The block that holds the most recent allocation. The first block is allocated lazily, because many slabs
   * are never used.
   */
  block: Bytes = allocateUninitialized(0);
  /** The underlying buffer of `block`. */
  buffer: ArrayBufferLike = this.block.buffer;
  #sharedBlock = this.block;
  /** Number of bytes used in the shared block. Always a multiple of four. */
  #usedBytes = 0;
  readonly #maxSharedBytes: number;
  readonly #blockBytes: number;

  /**
   * @param maxSharedBytes Allocations larger than this get a dedicated block.
   * @param blockBytes The size of a shared block.
   */
  constructor(maxSharedBytes = 4096, blockBytes = 64 * 1024) {
    this.#blockBytes = blockBytes;
    this.#maxSharedBytes = maxSharedBytes;
  }

  /** Copies bytes[start, end) into `block` and returns the offset of the copy. */
  append(bytes: Uint8Array, start: number, end: number): number {
    const sizeBytes = end - start;
    if (sizeBytes > this.#maxSharedBytes) {
      this.#setBlock(allocateUninitialized(sizeBytes));
      this.block.set(bytes.subarray(start, end));
      return 0;
    }
    if (this.#usedBytes + sizeBytes > this.#sharedBlock.length) {
      this.#sharedBlock = allocateUninitialized(this.#blockBytes);
      this.#usedBytes = 0;
    }
    const offset = this.#usedBytes;
    if (this.block !== this.#sharedBlock) this.#setBlock(this.#sharedBlock);
    const { block } = this;
    this.#usedBytes += (sizeBytes + 3) & ~3;
    copyRange(bytes, start, end, block, offset);
    return offset;
  }

  #setBlock(block: Bytes): void {
    this.block = block;
    this.buffer = block.buffer;
  }
}

/**
 * Maximum ratio of buffer size to view size. A view keeps its entire buffer alive, so a range is copied
 * instead if its buffer is more than this many times as large.
 */
const maxRetentionRatio = 64;

/**
 * Returns bytes[start, end) in a form that keeps little other memory alive. The source must never be
 * overwritten, which holds for all input from sockets. Usually returns a view, because copying every range
 * would allocate enough off-heap memory to trigger several full garbage collections per second.
 */
export function retainRange(
  bytes: Uint8Array,
  start: number,
  end: number,
  buffer: ArrayBufferLike,
  offset: number,
): Uint8Array {
  const sizeBytes = end - start;
  if (buffer.byteLength > sizeBytes * maxRetentionRatio) return copyRangeToSlab(bytes, start, end);
  return new Uint8Array(buffer, offset + start, sizeBytes);
}

const defaultSlab = new Slab();

/**
 * Copies bytes into the shared `Slab`. Use this for short-lived data, such as transactions or data that the
 * tree will copy again. Large immutable data is returned without a copy.
 */
export function copyToSlab(bytes: Uint8Array): Uint8Array {
  return copyRangeToSlab(bytes, 0, bytes.length);
}

function copyRangeToSlab(bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start >= minSharedBytes) return shareOrCopy(bytes.subarray(start, end));
  const offset = defaultSlab.append(bytes, start, end);
  return new Uint8Array(defaultSlab.buffer, offset, end - start);
}
