/** Encodes a number as znode data, padded with spaces to `bytesMin` bytes. */
export function dataOf(value: number, bytesMin = 0): Uint8Array {
  return Buffer.from(String(value).padEnd(bytesMin), "latin1");
}

/** Decodes the number from znode data. Returns -1 if the data is null. */
export function valueOf(data: Uint8Array | null): number {
  return data === null ? -1 : Number(Buffer.from(data).toString());
}
