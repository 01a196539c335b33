/*
 * The item format of Curator's DistributedQueue: a 4-byte version, the messages, and a terminating byte 2.
 * Each message consists of the byte 1, a 4-byte length and the payload.
 */

const version = 0x00010001;
const message = 1;
const end = 2;

/** Encodes an item that contains one message. */
export function packItem(bytes: Uint8Array): Uint8Array {
  const item = new Uint8Array(bytes.length + 10);
  const view = new DataView(item.buffer);
  view.setUint32(0, version);
  item[4] = message;
  view.setUint32(5, bytes.length);
  item.set(bytes, 9);
  item[item.length - 1] = end;
  return item;
}

/**
 * Decodes the messages of an item. Data in any other format, such as data written from a shell, is treated as
 * a single message.
 */
export function unpackItem(item: Uint8Array): Uint8Array[] {
  const view = new DataView(item.buffer, item.byteOffset, item.length);
  if (item.length < 5 || view.getUint32(0) !== version) return [item];
  const messages: Uint8Array[] = [];
  let at = 4;
  while (item[at] === message && at + 5 <= item.length) {
    const start = at + 5;
    at = start + view.getUint32(at + 1);
    messages.push(item.subarray(start, at));
  }
  return item[at] === end && at === item.length - 1 ? messages : [item];
}
