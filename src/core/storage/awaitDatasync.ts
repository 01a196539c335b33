import type { FileHandle } from "./fileSystem.ts";

/** Resolves when the content and length of the file are on disk. */
export function datasync(file: FileHandle): Promise<void> {
  return new Promise((resolve, reject) => {
    file.datasync((error) => (error === null ? resolve() : reject(error)));
  });
}

/** Starts a sync in the background. The caller can await the result later, even after the sync has failed. */
export function datasyncMeanwhile(file: FileHandle): Promise<void> {
  const safe = datasync(file);
  safe.catch(() => undefined);
  return safe;
}
