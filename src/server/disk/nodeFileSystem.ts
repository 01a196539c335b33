import { stat as statWithCallback } from "node:fs";
import { lstat, mkdir, readdir } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { isDataFile, parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import { hasErrorCode, type DirectoryEntry, type FileSystem } from "../../core/storage/fileSystem.ts";
import { fsyncDirectory, type WarningHandler } from "../../node/durableWrites.ts";
import { dataDirMode } from "../../node/fileAccess.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { setDataDirAccess, setDataFileAccess, takeOverFile } from "./dataFileAccess.ts";
import { NodeFileHandle, reopenForSyncedWrites } from "./nodeFileHandle.ts";
import { createFileOps } from "./platformFileOps.ts";

interface NamedEntry {
  readonly name: string;
  /** False for a symlink, whatever its target. */
  isFile(): boolean;
  isSymbolicLink(): boolean;
}

/** The Node functions used to list a directory. Tests replace them to inject faults. */
export interface DirectoryOps {
  readdir(directory: string): Promise<readonly NamedEntry[]>;
  stat(path: string): Promise<{ isFile(): boolean; readonly size: number }>;
}

/** Uses less CPU time than the function in `node:fs/promises`. */
const stat = promisify(statWithCallback);
export const nodeDirectoryOps: DirectoryOps = {
  readdir: (directory) => readdir(directory, { withFileTypes: true }),
  stat,
};

/** Limits how many `stat` calls a log write can queue behind in the thread pool. */
const maxConcurrentStats = 64;

/**
 * Returns the files in a directory with their sizes; see `FileSystem.list`. Skips a data file that a
 * concurrent purge deleted, once a second listing confirms the deletion. Rejects if `stat` fails for a data
 * file that is still listed. A log or snapshot that is a symlink, but leads to no file, is listed with size
 * 0, so that it causes an error only when the file is needed.
 */
export async function listDirectory(
  directory: string,
  ops: DirectoryOps = nodeDirectoryOps,
  needsSizes = true,
): Promise<DirectoryEntry[] | null> {
  const namedEntries = await readEntries(directory, ops);
  if (namedEntries === null) return null;
  const entries: DirectoryEntry[] = [];
  const names: string[] = [];
  for (const entry of namedEntries)
    if (needsSizes || !(entry.isFile() || isLinkedHistoryFile(entry))) names.push(entry.name);
    else entries.push({ name: entry.name, size: Number.NaN });
  const linkedNames = new Set(namedEntries.filter(isLinkedHistoryFile).map(({ name }) => name));
  const missingNames: string[] = [];
  for (let start = 0; start < names.length; start += maxConcurrentStats) {
    const batch = names.slice(start, start + maxConcurrentStats);
    const results = await Promise.all(batch.map((name) => statEntry(directory, name, ops)));
    for (const [index, entry] of results.entries()) {
      if (entry === "missing") missingNames.push(batch[index]);
      else if (entry !== null) entries.push(entry);
      else if (linkedNames.has(batch[index])) entries.push({ name: batch[index], size: 0 });
    }
  }
  if (missingNames.length === 0) return entries;
  const currentEntries = new Map((await ops.readdir(directory)).map((entry) => [entry.name, entry]));
  for (const name of missingNames) {
    const currentEntry = currentEntries.get(name);
    if (currentEntry === undefined) continue;
    const entry = await statEntry(directory, name, ops);
    if (entry === "missing" && !isLinkedHistoryFile(currentEntry))
      throw createMissingTargetError(join(directory, name));
    if (entry !== null) entries.push(entry === "missing" ? { name, size: 0 } : entry);
  }
  return entries;
}

function isLinkedHistoryFile(entry: NamedEntry): boolean {
  return entry.isSymbolicLink() && (parseLogName(entry.name) ?? parseSnapshotName(entry.name)) !== null;
}

/** The error's code is not ENOENT, which would be taken for a concurrent purge. */
function createMissingTargetError(path: string): ZabraError {
  return new ZabraError(
    `${path} is listed in its directory but leads to no file`,
    "if it is a symlink, mount or restore its target",
    { code: "MISSING_FOLDER", file: path },
  );
}

function isUnresolvable(error: unknown): boolean {
  return ["ENOENT", "ELOOP", "ENOTDIR"].some((code) => hasErrorCode(error, code));
}

async function explainOpenError(path: string, error: unknown): Promise<unknown> {
  const stats = isUnresolvable(error) ? await lstat(path).catch(() => null) : null;
  return stats?.isSymbolicLink() === true ? createMissingTargetError(path) : error;
}

async function readEntries(directory: string, ops: DirectoryOps): Promise<readonly NamedEntry[] | null> {
  try {
    return await ops.readdir(directory);
  } catch (error) {
    if (hasErrorCode(error, "ENOENT")) return null;
    throw error;
  }
}

/**
 * Returns the name and size of a regular file, or "missing" for a data file that does not exist. Returns null
 * for other entry types, or if `stat` fails for a non-data file.
 */
async function statEntry(
  directory: string,
  name: string,
  ops: DirectoryOps,
): Promise<DirectoryEntry | "missing" | null> {
  const path = join(directory, name);
  try {
    const stats = await ops.stat(path);
    return stats.isFile() ? { name, size: stats.size } : null;
  } catch (error) {
    if (!isDataFile(name)) return null;
    if (isUnresolvable(error)) return "missing";
    throw new Error(`cannot stat ${path}: ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}

const { open, rename, unlink } = createFileOps();

/** The `FileSystem` implementation backed by `node:fs`. */
export const nodeFileSystem: FileSystem = createFileSystem();

/**
 * Returns the real file system. Calls `warn` if a directory cannot be synced or an open has to be retried.
 */
export function createFileSystem(warn?: WarningHandler): FileSystem {
  return {
    open: async (path, mode) => {
      const isLog = parseLogName(basename(path)) !== null;
      const onRetry = (error: unknown): void =>
        warn?.(
          `${getErrorMessage(error)}; retrying the disk operation for up to one minute. Raise the open ` +
            "file limit (ulimit -n)",
        );
      // Opening a directory for reading would succeed, and only the first read would fail.
      if (isLog && mode === "r" && (await stat(path).catch(() => null))?.isDirectory() === true)
        throw createMissingTargetError(path);
      try {
        const fd = await open(path, mode, onRetry).catch(async (error: unknown) => {
          if (mode === "r" || !hasErrorCode(error, "EACCES") || !(await takeOverFile(path))) throw error;
          return open(path, mode, onRetry);
        });
        if (mode === "w" || mode === "wx") await setDataFileAccess(fd, path);
        return new NodeFileHandle(fd, isLog && mode !== "r" ? await reopenForSyncedWrites(fd) : null);
      } catch (error) {
        throw await explainOpenError(path, error);
      }
    },
    list: (directory, needsSizes) => listDirectory(directory, nodeDirectoryOps, needsSizes),
    makeDirectory: (directory) => ensureDirectory(resolve(directory), warn),
    rename,
    remove: removeFile,
    syncDirectory: (directory) => fsyncDirectory(directory, warn),
  };
}

/** Deletes a file. A missing file is not an error, because another process may have purged it. */
async function removeFile(path: string): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    if (!hasErrorCode(error, "ENOENT")) throw error;
  }
}

/**
 * Creates a directory and its missing parents, and syncs the parent of each new directory. Avoids Node's
 * recursive mkdir, which hangs under directories such as /proc that exist but do not allow new entries.
 */
async function ensureDirectory(path: string, warn?: WarningHandler): Promise<void> {
  try {
    await mkdir(path, dataDirMode);
  } catch (error) {
    if (!(await isMissing(path))) return checkIsDirectory(path, error);
    if (hasErrorCode(error, "EEXIST")) throw createDanglingLinkError(path, error);
    const parent = dirname(path);
    if (parent === path || !(await isMissing(parent))) throw error;
    await ensureDirectory(parent, warn);
    return ensureDirectory(path, warn);
  }
  await setDataDirAccess(path);
  await fsyncDirectory(dirname(path), warn);
}

/** Returns the error for a dangling symlink. Creating a directory there would hide the intended target. */
function createDanglingLinkError(path: string, cause: unknown): Error {
  const message = `${path} is a dangling symlink; mount or restore its target`;
  return Object.assign(new Error(message, { cause }), { code: "EEXIST" });
}

async function isMissing(path: string): Promise<boolean> {
  try {
    await stat(path);
    return false;
  } catch (error) {
    return hasErrorCode(error, "ENOENT");
  }
}

/** Rethrows the mkdir error unless the path is a directory, which another process may have just created. */
async function checkIsDirectory(path: string, mkdirError: unknown): Promise<void> {
  const stats = await stat(path).catch(() => null);
  if (stats?.isDirectory() !== true) throw mkdirError;
}
