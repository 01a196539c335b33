import { copyBytes } from "./copyBytes.ts";
import { allocateUninitialized } from "./jute/strings.ts";

/*
 * A large value is received into a buffer of its own, whose bytes never change once they are written. The
 * transaction, the tree and the output of any number of connections then share that buffer. Copies would be
 * expensive, because V8 runs a full garbage collection after every 64 MB of long-lived buffers.
 */

/** Below this size, copying is cheaper than sharing. */
export const minSharedBytes = 32 * 1024;

/** The maximum ratio of a receive buffer's size to the bytes that have arrived. */
const maxReceiveGrowthFactor = 16;

const immutableMarker = Symbol("immutable");
let allocatedBytes = 0;

/** Returns the total size of the immutable buffers that this process has allocated. */
export function getAllocatedImmutableBytes(): number {
  return allocatedBytes;
}

/** Allocates uninitialized memory. The caller must write each byte at most once. */
function allocateImmutable(size: number): Uint8Array {
  allocatedBytes += size;
  return new Uint8Array(Object.assign(allocateUninitialized(size).buffer, { [immutableMarker]: true }));
}

/** Returns whether `bytes` never change, and can be retained without keeping much other memory alive. */
export function canShare({ buffer, length }: Uint8Array): boolean {
  return immutableMarker in buffer && buffer.byteLength - length <= length >> 4;
}

/** Returns `bytes` if they can be shared, and otherwise a copy that can. */
export function shareOrCopy(bytes: Uint8Array): Uint8Array {
  if (canShare(bytes)) return bytes;
  const copy = allocateImmutable(bytes.length);
  copyBytes(bytes, copy, 0);
  return copy;
}

/**
 * Allocates a buffer for a large message of which `receivedBytes` have arrived. A declared size alone cannot
 * make the receiver allocate much memory. The caller must write each byte at most once.
 */
export function allocateReceiveBuffer(declaredBytes: number, receivedBytes: number): Uint8Array {
  // Until the whole message fits, grow only by doubling, because that buffer will be discarded.
  return allocateImmutable(
    declaredBytes <= receivedBytes * maxReceiveGrowthFactor ? declaredBytes : receivedBytes * 2,
  );
}
