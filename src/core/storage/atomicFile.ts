import { assert } from "../../util/assert.ts";
import { datasync, writeAt, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { isFileListed } from "./findDataFiles.ts";

const maxTextFileBytes = 4096;

/** A file that has been written and synced under a temporary name. */
export interface StagedFile {
  /** Durably renames the file into place. */
  install(): Promise<void>;
  remove(): Promise<void>;
}

/**
 * Atomically replaces the content of a file. `write` must write and sync the temporary file. If any step
 * fails, the old file is preserved and the temporary file is removed. A leftover temporary file would waste
 * space on a full disk, and ZooKeeper would read an incomplete currentEpoch from it.
 */
export async function replaceFile(
  fileSystem: FileSystem,
  directory: string,
  path: string,
  write: (file: FileHandle) => Promise<void>,
): Promise<void> {
  await (await stageFile(fileSystem, directory, path, write)).install();
}

/** Atomically replaces the content of a file with a short ASCII string. */
export async function replaceTextFile(
  fileSystem: FileSystem,
  directory: string,
  name: string,
  text: string,
): Promise<void> {
  const bytes = Uint8Array.from(text, (char) => char.charCodeAt(0));
  await replaceFile(fileSystem, directory, `${directory}/${name}`, async (file) => {
    await writeAt(file, bytes, 0);
    await datasync(file);
  });
}

/** Reads a file written by `replaceTextFile`. Returns null if the file is not in the directory listing. */
export async function readTextFile(
  fileSystem: FileSystem,
  directory: string,
  name: string,
): Promise<string | null> {
  if (!(await isFileListed(fileSystem, directory, name))) return null;
  return readExistingTextFile(fileSystem, `${directory}/${name}`);
}

/** Like `readTextFile`, but does not list the directory, and rejects if the file is missing. */
export async function readExistingTextFile(fileSystem: FileSystem, path: string): Promise<string> {
  const file = await fileSystem.open(path, "r");
  try {
    const bytes = new Uint8Array(maxTextFileBytes);
    return String.fromCharCode(...bytes.subarray(0, await file.read(bytes, maxTextFileBytes, 0)));
  } finally {
    await file.close();
  }
}

/** Two-step version of `replaceFile`. The old file remains in place until `install` is called. */
export async function stageFile(
  fileSystem: FileSystem,
  directory: string,
  path: string,
  write: (file: FileHandle) => Promise<void>,
): Promise<StagedFile> {
  assert(path.startsWith(directory), "path must be inside the given directory");
  const tempPath = `${path}.tmp`;
  // Cleanup is best effort, because it can also fail on a faulty disk. Leftover temporary snapshots are
  // removed at startup.
  const remove = (): Promise<void> => fileSystem.remove(tempPath).catch(() => undefined);
  try {
    const file = await fileSystem.open(tempPath, "w");
    try {
      await write(file);
    } finally {
      await file.close();
    }
  } catch (error) {
    await remove();
    throw error;
  }
  const install = async (): Promise<void> => {
    try {
      await fileSystem.rename(tempPath, path);
    } catch (error) {
      await remove();
      throw error;
    }
    await fileSystem.syncDirectory(directory);
  };
  return { install, remove };
}
