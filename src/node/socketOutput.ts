// Writes the output for clients and peers. A stream only ever receives bytes that nothing overwrites, so a
// stream may hold them for as long as it likes.
import { writeSync, writevSync } from "node:fs";
import type { Duplex } from "node:stream";
import type { JuteWriter } from "../../protocol/jute/writer.ts";

/** An output buffer larger than this is released after use. */
const maxRetainedBufferBytes = 256 * 1024;
const minBufferBytes = 512;
/** Below this size, a copy is cheaper than a new output buffer. */
const maxCopiedBytes = 4096;

/** Passes bytes that never change to a stream. */
export type QueueOutput = (socket: Duplex, parts: readonly Uint8Array[]) => void;

/**
 * Sends the contents of `out` and empties it. Returns the number of bytes that bypassed the stream, which its
 * `bytesWritten` omits.
 *
 * @param fd The result of `enableDirectIo`. If it is null, all output goes to `queue`.
 * @param queue Receives whatever the kernel does not accept at once.
 * @param shouldRetainBuffer Whether more output is likely to follow soon.
 */
export function writeOutput(
  socket: Duplex,
  fd: number | null,
  out: JuteWriter,
  queue: QueueOutput,
  shouldRetainBuffer: boolean,
): number {
  const { length, totalBytes } = out;
  const sentBytes =
    fd === null ? 0 : tryWrite(socket, fd, length === totalBytes ? out.view() : out.viewParts());
  let canReuseBuffer = shouldRetainBuffer && out.capacity <= maxRetainedBufferBytes;
  let unsentParts: readonly Uint8Array[] | null;
  if (sentBytes === totalBytes) unsentParts = null;
  else if (length < totalBytes) unsentParts = skipBytes(out.takeParts(), sentBytes);
  else if (length - sentBytes < maxCopiedBytes) unsentParts = [copyForStream(socket, out.view(sentBytes))];
  else {
    unsentParts = [out.view(sentBytes)];
    canReuseBuffer = false;
  }
  if (canReuseBuffer) out.clear();
  else out.replaceBuffer(shouldRetainBuffer ? getNextCapacity(length) : 0);
  if (unsentParts !== null) queue(socket, unsentParts);
  return sentBytes;
}

/** Node's buffer pool is faster, but each entry of a backlog would keep a whole block of it alive. */
function copyForStream(socket: Duplex, bytes: Uint8Array): Uint8Array {
  return socket.writableLength === 0 ? Buffer.from(bytes) : new Uint8Array(bytes);
}

function getNextCapacity(previousLength: number): number {
  return Math.min(Math.max(previousLength, minBufferBytes), maxRetainedBufferBytes);
}

function skipBytes(parts: readonly Uint8Array[], count: number): Uint8Array[] {
  const remainingParts: Uint8Array[] = [];
  for (const part of parts) {
    if (count < part.length) remainingParts.push(count > 0 ? part.subarray(count) : part);
    count -= part.length;
  }
  return remainingParts;
}

/** Writes to the kernel without the stream. Returns the number of bytes that the kernel has copied. */
export function tryWrite(socket: Duplex, fd: number, bytes: Uint8Array | readonly Uint8Array[]): number {
  // A destroyed socket's descriptor may already belong to another file, and queued output must go first.
  if (!socket.writable || socket.writableLength > 0) return 0;
  try {
    return ArrayBuffer.isView(bytes) ? writeSync(fd, bytes, 0, bytes.length) : writevSync(fd, bytes);
  } catch {
    // The stream repeats the write. It waits if the kernel's buffer is full, and reports any other error.
    return 0;
  }
}

/** Writes several arrays with one system call, and without copying them. */
export function writeParts(socket: Duplex, parts: readonly Uint8Array[]): void {
  socket.cork();
  for (const part of parts) socket.write(part);
  socket.uncork();
}
