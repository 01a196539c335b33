import { closeSync, constants, openSync, readSync } from "node:fs";

const yes = "1".charCodeAt(0);

/**
 * Returns whether the oracle file starts with "1". A missing or unreadable file counts as false. As in
 * ZooKeeper, the file is read on every commit while the server is running without its peer. The read is
 * synchronous, but does not block on a pipe.
 */
export function askOracleFile(path: string): boolean {
  try {
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const first = Buffer.alloc(1);
      return readSync(file, first, 0, 1, null) === 1 && first[0] === yes;
    } finally {
      closeSync(file);
    }
  } catch {
    return false;
  }
}
