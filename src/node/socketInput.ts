// Reads a TCP or TLS socket without Node's stream layer. With one request in flight per connection, that
// layer costs about as much as handling the request. All sockets read into one buffer, which never leaves
// this file unless the receiver borrows it.
import type { Duplex } from "node:stream";
import { isPoisonEnabled, poison } from "../../protocol/poison.ts";
import { Slab } from "../util/slabAllocator.ts";
import { getFileDescriptor, setReadBuffer } from "./runtimeInternals.ts";

export interface InputReceiver {
  /** Receives bytes[start, end). They are never overwritten, unless `canBorrowInput` has returned true. */
  onInput(bytes: Uint8Array, start: number, end: number): void;
  /**
   * Returns true if `onInput` would neither retain bytes[0, length) nor pass them on, which saves a copy.
   * This holds for a part of a large message, which a splitter copies to the message's own buffer.
   */
  canBorrowInput(bytes: Uint8Array, length: number): boolean;
}

/** The size that Node uses for each read. */
export const readBufferBytes = 64 * 1024;
let readBuffer: Uint8Array | undefined;

/**
 * Holds the copies of the input. A batch of messages gets its own block. Shared blocks are small, because a
 * single retained transaction keeps its whole block alive.
 */
const inputSlab = new Slab(1024, 8 * 1024);

/** Passes buffer[0, length) to the receiver. Afterward, the caller may overwrite the buffer. */
export function deliverInput(receiver: InputReceiver, buffer: Uint8Array, length: number): void {
  if (receiver.canBorrowInput(buffer, length)) receiver.onInput(buffer, 0, length);
  else {
    const start = inputSlab.append(buffer, 0, length);
    receiver.onInput(inputSlab.block, start, start + length);
  }
  if (isPoisonEnabled) poison(buffer, 0, length);
}

const receiverSymbol = Symbol("receiver");

/** Shared by all sockets, because a closure for each would add to the memory of an idle session. */
function onRead(
  this: { readonly [receiverSymbol]: InputReceiver },
  length: number,
  buffer: Uint8Array,
): void {
  deliverInput(this[receiverSymbol], buffer, length);
}

/**
 * Delivers a socket's further input to `receiver` instead of its "data" listeners, and returns the file
 * descriptor for direct writes. Returns null, and changes nothing, if the socket has unread input, is not a
 * network socket, or the platform does not allow direct I/O.
 *
 * A TLS socket delivers its decrypted input in the same way, even for a moment after it was paused. Its
 * output must go through the stream, so the result is null.
 */
export function enableDirectIo(socket: Duplex, receiver: InputReceiver): number | null {
  const fd = getFileDescriptor(socket);
  if (fd === null || socket.readableLength > 0) return null;
  readBuffer ??= Buffer.allocUnsafeSlow(readBufferBytes);
  Object.assign(socket, { [receiverSymbol]: receiver });
  return setReadBuffer(socket, readBuffer, onRead) && !("encrypted" in socket) ? fd : null;
}
