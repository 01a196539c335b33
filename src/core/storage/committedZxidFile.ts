import type { FileSystem } from "./fileSystem.ts";
import { replaceText } from "./replaceFile.ts";

/**
 * Name of the file, stored next to the epoch files, that holds a committed zxid in hexadecimal. ZooKeeper
 * ignores it.
 */
const committedZxidFileName = "committedZxid";
const fileBytesMax = 32;

export function writeCommittedZxid(disk: FileSystem, directory: string, zxid: bigint): Promise<void> {
  return replaceText(disk, directory, committedZxidFileName, `0x${zxid.toString(16)}\n`);
}

/** Returns null if the content is invalid. Throws if the file is missing or unreadable. */
export async function readCommittedZxid(disk: FileSystem, directory: string): Promise<bigint | null> {
  const file = await disk.open(`${directory}/${committedZxidFileName}`, "r");
  try {
    const bytes = new Uint8Array(fileBytesMax);
    const text = String.fromCharCode(...bytes.subarray(0, await file.read(bytes, fileBytesMax, 0)));
    return /^0x[\da-f]{1,16}\n$/.test(text) ? BigInt(text) : null;
  } finally {
    await file.close();
  }
}
