import type { Writable } from "node:stream";

/**
 * Writes the last frame separately, so that it starts a new TLS record. Earlier frames share records, which
 * is much faster than one record per frame.
 *
 * Some clients, such as kazoo and the C client, read one frame each time select() reports their socket as
 * readable. select() does not see frames that OpenSSL has already decrypted. With this layout, the last
 * record stays unread while any decrypted frame is pending, so select() keeps reporting the socket until
 * every frame has been read.
 *
 * Call `disableWritev` on the stream first. Otherwise Node coalesces buffered writes, which would put the
 * last frame in the same record as later frames.
 *
 * @param bytes Complete frames, each with its length prefix.
 */
export function writeLastFrameApart(socket: Writable, bytes: Uint8Array): void {
  const lengths = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let last = 0;
  for (let next = 0; next < bytes.length; next += 4 + lengths.getInt32(next)) last = next;
  if (last > 0) socket.write(bytes.subarray(0, last));
  socket.write(bytes.subarray(last));
}
