import { copyPart } from "../../protocol/bytes.ts";
import { allocateUnwritten, type Bytes } from "../../protocol/jute/strings.ts";

/** Copies any kind of byte array. Not by `slice`, because that of a Node Buffer returns a view. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  // This constructor allocates once and does not clear the memory first. That is measurable when a million
  // znodes are loaded.
  return new Uint8Array(bytes);
}

const blockBytes = 1 << 16;

/** A longer piece gets a block of its own. */
const sharedBytesMax = 4096;

/**
 * Memory for small, short-lived pieces. Many pieces share a block, which is freed after the last of them. An
 * array with memory of its own would cost many times as much to allocate and to collect.
 */
export class Slab {
  /**
   * The block with the most recent piece. Many slabs are never used, so the first piece makes the first one.
   */
  block: Bytes = allocateUnwritten(0);
  /** The memory of that block. */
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
 * A view keeps its whole chunk in memory. If the chunk is more than this many times as long, the bytes are
 * copied instead.
 */
const companyMax = 64;

/**
 * Keeps bytes that nobody will overwrite, such as those read from a socket. It mostly returns a view. One
 * copy for each kilobyte would make V8 collect its whole heap several times a second, because of the memory
 * outside the heap.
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

/**
 * Copies bytes that are needed for a short time only, such as transactions, or data that the tree will copy
 * again. See `Slab`.
 */
export function keep(bytes: Uint8Array): Uint8Array {
  return keepPart(bytes, 0, bytes.length);
}

/** Does the same for bytes[start, end). */
export function keepPart(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const at = slab.put(bytes, start, end);
  return new Uint8Array(slab.memory, at, end - start);
}
