import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { isDataFile } from "../../core/storage/fileNames.ts";
import { hasCode, type DirectoryEntry } from "../../core/storage/fileSystem.ts";
import { errorText } from "../../core/thrown.ts";

/** The Node functions used to list a directory. Tests replace them to inject faults. */
export interface FolderCalls {
  readdir(directory: string): Promise<string[]>;
  stat(path: string): Promise<{ isFile(): boolean; readonly size: number }>;
}

const nodeCalls: FolderCalls = { readdir, stat };

/**
 * Returns the files in a directory with their sizes; see `FileSystem.list`. A concurrent purge may delete a
 * data file. A file counts as deleted only if `stat` does not find it and it is also absent from a second
 * listing. Otherwise, for example for a symlink to an unmounted disk, rejects with the path and the reason.
 */
export async function listFolder(
  directory: string,
  calls: FolderCalls = nodeCalls,
): Promise<DirectoryEntry[] | null> {
  const names = await namesIn(directory, calls);
  if (names === null) return null;
  const entries: DirectoryEntry[] = [];
  const unseen: string[] = [];
  for (const name of names) {
    const entry = await look(directory, name, calls);
    if (entry === "unseen") unseen.push(name);
    else if (entry !== null) entries.push(entry);
  }
  if (unseen.length === 0) return entries;
  const namesNow = new Set(await calls.readdir(directory));
  for (const name of unseen) {
    if (!namesNow.has(name)) continue;
    const entry = await look(directory, name, calls);
    if (entry === "unseen")
      throw new Error(
        `${join(directory, name)} is listed in its folder but does not exist (ENOENT); if it is a link, mount or restore what ` +
          "it leads to",
      );
    if (entry !== null) entries.push(entry);
  }
  return entries;
}

async function namesIn(directory: string, calls: FolderCalls): Promise<string[] | null> {
  try {
    return await calls.readdir(directory);
  } catch (error) {
    if (hasCode(error, "ENOENT")) return null;
    throw error;
  }
}

/**
 * Returns null if the entry is not a regular file, or if `stat` fails for an entry that is not a data file.
 */
async function look(
  directory: string,
  name: string,
  calls: FolderCalls,
): Promise<DirectoryEntry | "unseen" | null> {
  const path = join(directory, name);
  try {
    const info = await calls.stat(path);
    return info.isFile() ? { name, size: info.size } : null;
  } catch (error) {
    if (!isDataFile(name)) return null;
    if (hasCode(error, "ENOENT")) return "unseen";
    throw new Error(`${path} cannot be looked at: ${errorText(error)}`, {
      cause: error,
    });
  }
}
