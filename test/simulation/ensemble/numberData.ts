/** The data of a znode that holds a number, filled up to `bytesMin` with spaces. */
export function dataOf(value: number, bytesMin = 0): Uint8Array {
  return Buffer.from(String(value).padEnd(bytesMin), "latin1");
}

/** The number in such data; -1 if there is none. */
export function valueOf(data: Uint8Array | null): number {
  return data === null ? -1 : Number(Buffer.from(data).toString());
}
