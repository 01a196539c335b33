import { assert } from "../assert.ts";
import { datasync } from "./awaitDatasync.ts";
import { writeAt, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { listExisting } from "./findFiles.ts";

const textBytesMax = 4096;

/** A file that is written and synced, and has a temporary name. */
export interface ReadyFile {
  /** Gives the file its name, durably. */
  install(): Promise<void>;
  remove(): Promise<void>;
}

/**
 * Replaces the content of a file, completely or not at all. `write` writes and syncs a temporary file. If a
 * step fails, the old file stays and the temporary one is removed. It would take room on a full disk, and
 * Apache reads an unfinished currentEpoch.
 */
export async function replaceFile(
  fileSystem: FileSystem,
  directory: string,
  path: string,
  write: (file: FileHandle) => Promise<void>,
): Promise<void> {
  await (await prepareFile(fileSystem, directory, path, write)).install();
}

/** Does the same with a short text of ASCII. */
export async function replaceText(
  fileSystem: FileSystem,
  directory: string,
  name: string,
  text: string,
): Promise<void> {
  const bytes = Uint8Array.from(text, (letter) => letter.charCodeAt(0));
  await replaceFile(fileSystem, directory, `${directory}/${name}`, async (file) => {
    await writeAt(file, bytes, 0);
    await datasync(file);
  });
}

/** Reads a text that `replaceText` has written. Returns null if the directory does not list the file. */
export async function readText(
  fileSystem: FileSystem,
  directory: string,
  name: string,
): Promise<string | null> {
  if (!(await listExisting(fileSystem, directory)).some((entry) => entry.name === name)) return null;
  const file = await fileSystem.open(`${directory}/${name}`, "r");
  try {
    const bytes = new Uint8Array(textBytesMax);
    return String.fromCharCode(...bytes.subarray(0, await file.read(bytes, textBytesMax, 0)));
  } finally {
    await file.close();
  }
}

/** Like `replaceFile`, in two steps. The old file stays until `install` is called. */
export async function prepareFile(
  fileSystem: FileSystem,
  directory: string,
  path: string,
  write: (file: FileHandle) => Promise<void>,
): Promise<ReadyFile> {
  assert(path.startsWith(directory), "a file is replaced in a folder that is not synced");
  const temporary = `${path}.tmp`;
  // A failed disk may refuse this, too. The next start removes what is left of a snapshot.
  const remove = (): Promise<void> => fileSystem.remove(temporary).catch(() => undefined);
  try {
    const file = await fileSystem.open(temporary, "w");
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
      await fileSystem.rename(temporary, path);
    } catch (error) {
      await remove();
      throw error;
    }
    await fileSystem.syncDirectory(directory);
  };
  return { install, remove };
}
