import { copyRange } from "../../protocol/copyBytes.ts";
import { minSharedBytes, shareOrCopy } from "../../protocol/immutableBytes.ts";
import { allocateUninitialized, type Bytes } from "../../protocol/jute/strings.ts";

/** Copies a Uint8Array or Buffer. Avoids `slice`, which returns a view rather than a copy for a Buffer. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  // Unlike allocating and then calling `set`, this constructor does not zero the memory first. The difference
  // is measurable when loading a million znodes.
  return new Uint8Array(bytes);
}

const blockSizeBytes = 1 << 16;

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

  /** @param maxSharedBytes Allocations larger than this get a dedicated block. */
  constructor(maxSharedBytes = 4096) {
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
      this.#sharedBlock = allocateUninitialized(blockSizeBytes);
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
 * Returns bytes[start, end) in a form that is safe to retain. The source must never be overwritten. That
 * holds for client input, which `ClientSocket` copies to a slab, but not for the sockets' shared read buffer.
 * Usually returns a view, because copying every range would allocate enough off-heap memory to trigger
 * several full garbage collections per second.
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

/** Like `copyToSlab`, but for bytes[start, end). */
export function copyRangeToSlab(bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start >= minSharedBytes) return shareOrCopy(bytes.subarray(start, end));
  const offset = defaultSlab.append(bytes, start, end);
  return new Uint8Array(defaultSlab.buffer, offset, end - start);
}
