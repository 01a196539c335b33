import { realpath, stat } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { charsetHint } from "../../core/jvm/strings.ts";
import { parseLogName } from "../../core/storage/fileNames.ts";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import type { StorageDirs } from "../../core/storage/findDataFiles.ts";
import { PrefetchReader } from "../../core/storage/snapshotReader.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { createFileError } from "../../node/textFile.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { ZabraError } from "../../util/zabraError.ts";
import {
  checkCompleteness,
  hasMissingFiles,
  matchesChecksum,
  readRecord,
} from "../backup/catalog/backupJson.ts";
import { chooseBackup } from "../backup/catalog/chooseBackup.ts";
import { findBackupDirs, parseBackupTime } from "../backup/catalog/listBackups.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { findDataDir, findStorageDirs, hasLogs, loadDataDir } from "../storedData/dataDirLoader.ts";
import {
  downloadSnapshot,
  isAdminUrl,
  redactSource,
  rejectMistypedUrl,
  type AdminSnapshot,
} from "../storedData/downloadSnapshot.ts";
import { findObserverDirectory } from "../storedData/observerStaleness.ts";
import {
  findZxidAtTime,
  formatRecoveryTarget,
  type LoadListener,
  type RecoveryTarget,
} from "../storedData/pointInTime.ts";
import { loadSnapshot, type StoredState } from "../storedData/snapshotLoader.ts";
import { printMessage } from "../terminal/progress.ts";

/** Specifies where to load a `StoredState` from, and up to which point in time. */
export interface StateSource {
  /** A backup, a directory of backups, a server's dataDir, a snapshot file, or an AdminServer URL. */
  readonly location: string;
  /** The dataLogDir, if it is separate from the dataDir. */
  readonly logs: string | undefined;
  readonly until: RecoveryTarget | undefined;
  readonly connectionArgs: ConnectionArgs;
}

/**
 * Loads the ensemble state from a source without modifying the source. Rejects with a `ZabraError` if the
 * source contains no data.
 *
 * @param onSuspect Called if the state may be incomplete or not the intended state. By default, prints a
 * warning.
 */
export function loadState(source: StateSource, onSuspect = printMessage): Promise<StoredState> {
  return loadFromSource(source, { onWarning: printMessage, onSuspect });
}

function checkDigest(location: string, state: StoredState, reportProblem: typeof printMessage): StoredState {
  if (!state.isExact)
    reportProblem(
      `${redactSource(location)} does not match its digest: the data is corrupt, or it is a fuzzy snapshot that ` +
        `contains only some of the concurrent writes; ${charsetHint}`,
    );
  return state;
}

function loadDownload({ address, chunks, totalBytes }: AdminSnapshot): Promise<StoredState> {
  const iterator = chunks[Symbol.asyncIterator]();
  const readChunk = async (): Promise<Uint8Array | null> => (await iterator.next()).value ?? null;
  return loadSnapshot(address, readChunk, totalBytes);
}

async function loadFromSource(source: StateSource, listener: LoadListener): Promise<StoredState> {
  const { location, logs, until: target, connectionArgs } = source;
  if (isAdminUrl(location)) {
    rejectRecoveryTarget(location, target);
    rejectLogsOption(location, logs);
    const {
      result: state,
      address,
      warnings,
    } = await downloadSnapshot(location, connectionArgs, loadDownload);
    for (const warning of warnings) listener.onWarning(warning);
    return checkDigest(address, state, printMessage);
  }
  rejectMistypedUrl(location);
  const stats = await stat(location).catch((error: unknown) => {
    throw createReadError(location, error);
  });
  if (!stats.isDirectory()) {
    rejectRecoveryTarget(location, target);
    rejectLogsOption(location, logs);
    return checkDigest(location, await loadSnapshotFile(location), printMessage);
  }
  const snapshotDir = await findDataDir(location);
  if (snapshotDir !== null) return loadDirectory(source, snapshotDir, listener);
  if (logs !== undefined)
    throw new ZabraError(`${location} is not a dataDir, so --logs ${logs} has no effect`, "omit --logs");
  const backupChoice = await chooseBackup(location, target, listener);
  const { dir } = backupChoice.backup;
  try {
    return await loadAndVerifyDirectory(dir, await findBackupDirs(dir), backupChoice.until, listener);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const hint =
      `To use another backup, pass its path; run zabra backup ${quoteShellArg(location)} --list to list the ` +
      "backups";
    throw new ZabraError(error.message, hint, error.details);
  }
}

/** Throws if `--logs` was given. Call this when the source is a single snapshot. */
export function rejectLogsOption(location: string, logs: string | undefined): void {
  if (logs === undefined) return;
  throw new ZabraError(
    `${redactSource(location)} is a single snapshot, so --logs ${logs} has no effect; omit --logs, or specify a dataDir`,
  );
}

function createReadError(location: string, error: unknown): ZabraError {
  const isHostPort = hasErrorCode(error, "ENOENT") && /^(\[[\da-f:]+\]|[\w.-]+):\d+$/i.test(location);
  const readError = createFileError(`cannot read ${location}`, error);
  return isHostPort
    ? new ZabraError(readError.reason, `for an AdminServer, use http://${location}`)
    : readError;
}

function rejectRecoveryTarget(location: string, target: RecoveryTarget | undefined): void {
  if (target === undefined) return;
  throw new ZabraError(
    `${redactSource(location)} is a single snapshot, so it cannot provide the state at ${formatRecoveryTarget(target)}`,
    "specify a directory that contains transaction logs",
  );
}

/** Loads a snapshot file, regardless of its name. `displayName` is the name to use in messages. */
export async function loadSnapshotFile(path: string, displayName = path): Promise<StoredState> {
  const name = basename(path);
  if (parseLogName(name) !== null)
    throw new ZabraError(
      `${path} is a transaction log`,
      "specify the directory that contains both the log and a snapshot",
    );
  const file = await nodeFileSystem.open(path, "r");
  const fileSizeBytes = await file.size();
  const reader = new PrefetchReader(file, fileSizeBytes);
  try {
    return await loadSnapshot(displayName, () => reader.next(), fileSizeBytes);
  } finally {
    await reader.end();
    await file.close();
  }
}

/**
 * Returns the backup directory that `location` refers to, following symlinks, or the dataDir if `location` is
 * not a backup.
 */
async function resolveBackupDir(location: string, snapshotDir: string): Promise<string> {
  const stripVersionDir = (path: string): string =>
    basename(resolve(path)) === "version-2" ? dirname(resolve(path)) : path;
  const baseDir = stripVersionDir(location);
  const candidates = [baseDir, await realpath(baseDir), stripVersionDir(await realpath(snapshotDir))];
  return candidates.find((path) => parseBackupTime(basename(resolve(path))) !== null) ?? baseDir;
}

/** Loads a dataDir or a single backup, whose snapshots are in `snapshotDir`. */
async function loadDirectory(
  { location, logs, until: target }: StateSource,
  snapshotDir: string,
  listener: LoadListener,
): Promise<StoredState> {
  const dirs = await findStorageDirs(snapshotDir, logs);
  const directory = await resolveBackupDir(location, snapshotDir);
  const backupTimeMs = parseBackupTime(basename(resolve(directory)));
  // Logs are optional for a backup, because a backup taken from an AdminServer contains only a snapshot.
  const areLogsOptional =
    logs === undefined
      ? backupTimeMs !== null || readRecord(directory).number > 0 || findObserverDirectory(location) !== null
      : resolve(dirs.logs) === resolve(snapshotDir);
  if (!areLogsOptional && !(await hasLogs(dirs.logs)))
    listener.onSuspect(
      `${logs ?? location} has no transaction logs, so the latest writes may be missing. If the server ` +
        `has a dataLogDir, pass it with --logs; otherwise pass --logs ${quoteShellArg(location)}`,
    );
  return loadAndVerifyDirectory(directory, dirs, target, listener);
}

/** Loads a directory, and reports a digest mismatch or a backup whose files have changed. */
async function loadAndVerifyDirectory(
  directory: string,
  dirs: StorageDirs,
  target: RecoveryTarget | undefined,
  listener: LoadListener,
): Promise<StoredState> {
  const { record, zxid } = readRecord(directory);
  // Verify the files only if this is a backup directory. A dataDir that was seeded from a backup still has
  // backup.json, but the server may have purged files since.
  const isBackup = parseBackupTime(basename(resolve(directory))) !== null;
  let problem: string | null = null;
  if (isBackup && record !== null && (await hasMissingFiles(directory, record)))
    problem = `${directory} is incomplete: a file was deleted or truncated after the backup was taken`;
  else if (isBackup && record !== null && !(await matchesChecksum(directory, record)))
    problem = `${directory} is corrupt: its files were modified after the backup was taken`;
  // Only a later transaction proves that the logs reach the target time. A copy of a directory can be stale,
  // whatever its name or age.
  else if (
    target !== undefined &&
    "timeMs" in target &&
    !(await findZxidAtTime(dirs, target.timeMs)).hasLaterTxn
  )
    problem =
      (zxid > 0n ? checkCompleteness(directory, await loadDataDir(dirs, undefined, listener)) : null) ??
      `${formatRecoveryTarget(target)} is later than the data in ${directory}, so any writes in between ` +
        "would be missing. Take a new backup if the server has later writes. If it has been idle, omit --time";
  const state = await loadDataDir(dirs, target, listener);
  if (target === undefined) problem = checkCompleteness(directory, state) ?? problem;
  if (problem !== null) listener.onSuspect(problem);
  // Without logs, a digest mismatch is only a warning, because the snapshot may be fuzzy. After a log replay,
  // the digest must match.
  return checkDigest(
    directory,
    state,
    (await hasLogs(dirs.logs)) ? (message) => listener.onSuspect(message) : printMessage,
  );
}
