// Reads and writes a plain TCP socket without Node's stream layer. With one request in flight per connection,
// that layer costs about as much as handling the request.
import { writeSync, writevSync } from "node:fs";
import type { Duplex } from "node:stream";
import { getFileDescriptor, setReadBuffer } from "./runtimeInternals.ts";

/** Receives `length` bytes at the start of `buffer`. The next read on any socket overwrites them. */
export type ReadListener<Socket> = (this: Socket, length: number, buffer: Uint8Array) => void;

/** The size that Node uses for each read. */
const readBufferBytes = 64 * 1024;
let readBuffer: Uint8Array | undefined;

/**
 * Delivers a socket's further input to `onRead` instead of its "data" listeners, and returns the file
 * descriptor for `writeDirectly`. Returns null, and changes nothing, if the socket has unread input, is not a
 * TCP socket, or the platform does not allow direct I/O. Never pass a TLS socket.
 */
export function enableDirectIo<Socket extends Duplex>(
  socket: Socket,
  onRead: ReadListener<Socket>,
): number | null {
  const fd = getFileDescriptor(socket);
  if (fd === null || socket.readableLength > 0) return null;
  readBuffer ??= Buffer.allocUnsafeSlow(readBufferBytes);
  return setReadBuffer(socket, readBuffer, onRead) ? fd : null;
}

/**
 * Writes bytes to a socket. Whatever the kernel does not accept at once is queued in the stream,
 * without a copy. Returns the number of bytes that bypassed the stream, which its `bytesWritten` omits.
 */
export function writeDirectly(socket: Duplex, fd: number, bytes: Uint8Array): number {
  // A destroyed socket's descriptor may already belong to another file, and queued output must go first.
  const writtenBytes = socket.writable && socket.writableLength === 0 ? tryWrite(fd, bytes) : 0;
  if (writtenBytes !== bytes.length) socket.write(bytes.subarray(writtenBytes));
  return writtenBytes;
}

function tryWrite(fd: number, bytes: Uint8Array): number {
  try {
    return writeSync(fd, bytes, 0, bytes.length);
  } catch {
    // The stream repeats the write. It waits if the kernel's buffer is full, and reports any other error.
    return 0;
  }
}

/** Writes several arrays with one system call, and without copying them. */
export function writeParts(socket: Duplex, parts: readonly Uint8Array[], skippedBytes = 0): void {
  socket.cork();
  for (const part of parts) {
    if (skippedBytes < part.length) socket.write(skippedBytes > 0 ? part.subarray(skippedBytes) : part);
    skippedBytes -= part.length;
  }
  socket.uncork();
}

/**
 * Like `writeDirectly`, but for several arrays, and without queuing the remainder. Returns the number of
 * bytes that the kernel has accepted.
 */
export function tryWriteParts(socket: Duplex, fd: number, parts: readonly Uint8Array[]): number {
  try {
    return socket.writable && socket.writableLength === 0 ? writevSync(fd, parts) : 0;
  } catch {
    return 0;
  }
}
