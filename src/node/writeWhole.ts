import { writeSync } from "node:fs";

/**
 * A function like Node's `writeSync` that tests can replace. Returns the number of bytes written, which may
 * be less than requested.
 */
export type WriteSome = (fd: number, bytes: Uint8Array, offset: number, length: number, at: number) => number;

/**
 * Writes all of `bytes` at the given file position, or throws. A nearly full disk may cause a short write.
 * The remainder is then retried, which surfaces the error.
 */
export function writeWhole(
  fd: number,
  bytes: Uint8Array,
  position: number,
  write: WriteSome = writeSync,
): void {
  for (let written = 0; written < bytes.length;)
    written += write(fd, bytes, written, bytes.length - written, position + written);
}
