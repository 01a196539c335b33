import { closeSync, fstatSync, openSync, readSync } from "node:fs";

/**
 * Returns whether a snapshot file ends with the "/" trailer. ZooKeeper writes a snapshot directly under its
 * final name, so the name does not show whether the file is complete.
 */
export function isCompleteSnapshot(path: string): boolean {
  const trailer = Buffer.from([0, 0, 0, 1, 0x2f]);
  const tail = Buffer.alloc(trailer.length);
  const fd = openSync(path, "r");
  readSync(fd, tail, 0, tail.length, Math.max(0, fstatSync(fd).size - tail.length));
  closeSync(fd);
  return tail.equals(trailer);
}
