import { open, type FileHandle } from "node:fs/promises";

/**
 * Applies an optional change to a file, and then syncs the file to disk so that it survives a power failure.
 */
export async function syncFile(path: string, modify?: (file: FileHandle) => Promise<void>): Promise<void> {
  const file = await open(path, "r+");
  try {
    await modify?.(file);
    await file.sync();
  } finally {
    await file.close();
  }
}
