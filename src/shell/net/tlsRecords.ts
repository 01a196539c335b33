import type { Writable } from "node:stream";

/**
 * Writes the last frame separately, so that it begins a TLS record of its own. The frames before it share
 * records, which takes far less time than a record for each.
 *
 * Some clients, such as kazoo and the C client, read one frame each time that select() reports their socket.
 * select() does not know of frames that OpenSSL has already decrypted. Here the last record is still unread
 * while such a frame waits. So select() reports the socket until every frame has been read.
 *
 * Call `disableWritev` on the stream first. Otherwise Node combines buffered writes, which would put a last
 * frame and its successors into one record.
 *
 * @param bytes Whole frames, each preceded by its length.
 */
export function writeLastFrameApart(socket: Writable, bytes: Uint8Array): void {
  const lengths = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let last = 0;
  for (let next = 0; next < bytes.length; next += 4 + lengths.getInt32(next)) last = next;
  if (last > 0) socket.write(bytes.subarray(0, last));
  socket.write(bytes.subarray(last));
}
