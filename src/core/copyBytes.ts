import { copyPart } from "../../protocol/bytes.ts";
import { allocateUnwritten, type Bytes } from "../../protocol/jute/strings.ts";

/** Copies any kind of byte array. Avoids `slice`, which returns a view on a Node Buffer. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  // This constructor allocates once and does not zero the memory first. The difference is measurable when
  // loading a million znodes.
  return new Uint8Array(bytes);
}

const blockBytes = 1 << 16;

/** Allocations larger than this get a dedicated block. */
const sharedBytesMax = 4096;

/**
 * A slab allocator for small, short-lived byte ranges. Many allocations share a block, which is freed once
 * none of them is referenced. A separate buffer for each would be many times more expensive to allocate and
 * to collect.
 */
export class Slab {
  /**
   * The block that holds the most recent allocation. The first block is allocated lazily, because many slabs
   * are never used.
   */
  block: Bytes = allocateUnwritten(0);
  /** The underlying buffer of `block`. */
  memory: ArrayBufferLike = this.block.buffer;
  #shared = this.block;
  /** Always a multiple of four. */
  #used = 0;

  /** Copies bytes[start, end) into `block` and returns the offset of the copy. */
  put(bytes: Uint8Array, start: number, end: number): number {
    const size = end - start;
    if (size > sharedBytesMax) {
      this.#use(allocateUnwritten(size));
      this.block.set(bytes.subarray(start, end));
      return 0;
    }
    if (this.#used + size > this.#shared.length) {
      this.#shared = allocateUnwritten(blockBytes);
      this.#used = 0;
    }
    const at = this.#used;
    if (this.block !== this.#shared) this.#use(this.#shared);
    const { block } = this;
    this.#used += (size + 3) & ~3;
    copyPart(bytes, start, end, block, at);
    return at;
  }

  #use(block: Bytes): void {
    this.block = block;
    this.memory = block.buffer;
  }
}

/**
 * A view retains its entire chunk. If the chunk is more than this many times larger than the view, the bytes
 * are copied instead.
 */
const companyMax = 64;

/**
 * Retains bytes that will never be overwritten, such as those read from a socket. Usually returns a view.
 * Making one copy per kilobyte would put enough pressure on off-heap memory that V8 would run a full garbage
 * collection several times a second.
 */
export function holdPart(
  bytes: Uint8Array,
  start: number,
  end: number,
  memory: ArrayBufferLike,
  offset: number,
): Uint8Array {
  const size = end - start;
  if (memory.byteLength > size * companyMax) return keepPart(bytes, start, end);
  return new Uint8Array(memory, offset + start, size);
}

const slab = new Slab();

/** Copies short-lived bytes, such as transactions or data that the tree will copy again. See `Slab`. */
export function keep(bytes: Uint8Array): Uint8Array {
  return keepPart(bytes, 0, bytes.length);
}

/** Like `keep`, but for bytes[start, end). */
export function keepPart(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const at = slab.put(bytes, start, end);
  return new Uint8Array(slab.memory, at, end - start);
}
