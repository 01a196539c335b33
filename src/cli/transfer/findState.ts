import { charsetHint } from "../../core/java/jvmCharset.ts";
import { realpath, stat } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { logZxid } from "../../core/storage/fileNames.ts";
import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { ReadAhead } from "../../core/storage/readAhead.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { hasCode } from "../../core/storage/fileSystem.ts";
import { wallMs } from "../../node/realTime.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../../node/shellWord.ts";
import { fileError } from "../../node/textFile.ts";
import type { ConnectionForm } from "../connection/connectionForm.ts";
import { askForSnapshot, isAdminAddress } from "./adminSnapshot.ts";
import { findShortfall, hasLostFiles, matchesChecksum } from "./backupIntegrity.ts";
import { backupTime } from "./backupNames.ts";
import { readRecord } from "./backupRecord.ts";
import { chooseBackup, findBackupFolders } from "./chooseBackup.ts";
import { findTime } from "./findTime.ts";
import { findObserverDirectory } from "./observerDirectory.ts";
import { dataFolderIn, hasLogs, loadFolder, type LoadEvents } from "./loadFolder.ts";
import { loadSnapshot, type StoredState } from "./storedState.ts";
import { momentText, type Moment } from "./toolWords.ts";
import { sayProgress } from "./progressLine.ts";

/** The source from which to load a state. */
export interface StateSource {
  /** A backup, a directory of backups, a server's dataDir, a snapshot file, or an AdminServer URL. */
  readonly place: string;
  /** The dataLogDir, if it is separate from the dataDir. */
  readonly logs: string | undefined;
  readonly until: Moment | undefined;
  readonly form: ConnectionForm;
}

/**
 * Loads a state without modifying the source. Rejects with a `ZabraError` if the source contains no state.
 *
 * @param doubt See `LoadEvents`. By default, it prints a warning.
 */
export function findState(source: StateSource, doubt = warn): Promise<StoredState> {
  return load(source, { warn, doubt });
}

function checkDigest(place: string, state: StoredState, report: typeof warn): StoredState {
  if (!state.isExact)
    report(
      `${place} was written while clients wrote, or is damaged: it has some of their last changes and misses others. Its digest does not match; ${charsetHint}`,
    );
  return state;
}

function warn(message: string): void {
  process.stderr.write(`${message}\n`);
}

async function load(source: StateSource, events: LoadEvents): Promise<StoredState> {
  const { place, logs, until, form } = source;
  if (isAdminAddress(place)) {
    refuseMoment(place, until);
    refuseLogs(place, logs);
    sayProgress(`${place} writes a snapshot`);
    const { address, pieces, bytes } = await askForSnapshot(place, form);
    const iterator = pieces[Symbol.asyncIterator]();
    const next = async (): Promise<Uint8Array | null> => (await iterator.next()).value ?? null;
    return checkDigest(place, await loadSnapshot(address, next, bytes), warn);
  }
  const info = await stat(place).catch((error: unknown) => {
    throw notThere(place, error);
  });
  if (!info.isDirectory()) {
    refuseMoment(place, until);
    refuseLogs(place, logs);
    return checkDigest(place, await loadFile(place), warn);
  }
  const snapshots = await dataFolderIn(place);
  if (snapshots !== null) return loadDirectory(source, snapshots, events);
  if (logs !== undefined)
    throw new ZabraError(`${place} is not a dataDir, so --logs ${logs} has no effect`, "omit --logs");
  const choice = await chooseBackup(place, until, events);
  const { folder } = choice.backup;
  try {
    return await loadComplete(folder, await findBackupFolders(folder), choice.until, events);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const advice = `To use another backup, pass its path: zabra backup ${shellWord(place)} --list shows them`;
    throw new ZabraError(error.message, advice, error.about);
  }
}

/** Rejects `--logs` for a source that is a single snapshot. */
export function refuseLogs(place: string, logs: string | undefined): void {
  if (logs === undefined) return;
  throw new ZabraError(
    `${place} is one snapshot, so --logs ${logs} has no effect: leave it out, or name a dataDir`,
  );
}

function notThere(place: string, error: unknown): ZabraError {
  const isAddress = hasCode(error, "ENOENT") && /^(\[[\da-f:]+\]|[\w.-]+):\d+$/i.test(place);
  const fault = fileError(`${place} cannot be read`, error);
  return isAddress ? new ZabraError(fault.reason, `for an AdminServer, write http://${place}`) : fault;
}

function refuseMoment(place: string, until: Moment | undefined): void {
  if (until === undefined) return;
  throw new ZabraError(
    `${place} is one snapshot, so it has no state at ${momentText(until)}`,
    "name a folder with logs",
  );
}

/** Loads a snapshot file, regardless of its name. `shown` is the name to use in messages. */
export async function loadFile(path: string, shown = path): Promise<StoredState> {
  const name = basename(path);
  if (logZxid(name) !== null)
    throw new ZabraError(`${path} is a transaction log`, "name its folder, which also has a snapshot");
  const file = await nodeFileSystem.open(path, "r");
  const bytes = await file.size();
  const ahead = new ReadAhead(file, bytes);
  try {
    return await loadSnapshot(shown, () => ahead.next(), bytes);
  } finally {
    await ahead.end();
    await file.close();
  }
}

/**
 * Returns the backup directory that a path refers to, following symlinks. Returns the dataDir if it is not a
 * backup.
 */
async function findDirectory(place: string, snapshots: string): Promise<string> {
  const stripVersion = (path: string): string =>
    basename(resolve(path)) === "version-2" ? dirname(resolve(path)) : path;
  const named = stripVersion(place);
  const candidates = [named, await realpath(named), stripVersion(await realpath(snapshots))];
  return candidates.find((path) => backupTime(basename(resolve(path))) !== null) ?? named;
}

/** Loads a dataDir or a single backup, whose snapshots are in `snapshots`. */
async function loadDirectory(
  { place, logs, until }: StateSource,
  snapshots: string,
  events: LoadEvents,
): Promise<StoredState> {
  const folders = { snapshots, logs: logs === undefined ? snapshots : ((await dataFolderIn(logs)) ?? logs) };
  const directory = await findDirectory(place, snapshots);
  const takenMs = backupTime(basename(resolve(directory)));
  // A backup taken from an AdminServer contains only a snapshot.
  const mayLackLogs =
    logs === undefined
      ? takenMs !== null || readRecord(directory).number > 0 || findObserverDirectory(place) !== null
      : resolve(folders.logs) === resolve(snapshots);
  if (!mayLackLogs && !(await hasLogs(folders.logs)))
    events.doubt(
      `${logs ?? place} has no transaction logs, so the last writes may be missing. If the server has a dataLogDir, ` +
        `name that with --logs; otherwise pass --logs ${shellWord(place)}`,
    );
  const state = await loadComplete(directory, folders, until, events);
  // Backup names have a resolution of one second.
  const endMs = takenMs === null ? wallMs() : takenMs + 1000;
  if (until !== undefined && "timeMs" in until && until.timeMs > endMs)
    if (!(await findTime(folders, until.timeMs)).isPassed)
      events.doubt(`${momentText(until)} is later than the data in ${place}; omit --time to use all of it`);
  return state;
}

/** Loads a directory, and reports a digest mismatch or a backup whose files have changed. */
async function loadComplete(
  directory: string,
  folders: StorageFolders,
  until: Moment | undefined,
  events: LoadEvents,
): Promise<StoredState> {
  const { record, zxid } = readRecord(directory);
  // A dataDir that was copied from a backup still has the record, but the server may have purged files since
  // then.
  const isBackup = backupTime(basename(resolve(directory))) !== null;
  let problem: string | null = null;
  if (isBackup && record !== null && (await hasLostFiles(directory, record)))
    problem = `${directory} is incomplete: it has lost a file, or the end of one, since it was taken`;
  else if (isBackup && record !== null && !(await matchesChecksum(directory, record)))
    problem = `${directory} is corrupt: its files have changed since it was taken`;
  // If no logged transaction is later than the target time, earlier transactions may be in a missing log.
  else if (zxid > 0n && until !== undefined && "timeMs" in until)
    if (!(await findTime(folders, until.timeMs)).isPassed)
      problem = findShortfall(directory, await loadFolder(folders, undefined, events));
  const state = await loadFolder(folders, until, events);
  if (until === undefined) problem = findShortfall(directory, state) ?? problem;
  if (problem !== null) events.doubt(problem);
  // A snapshot without logs may be fuzzy. After replaying the logs, the digest must match.
  return checkDigest(
    directory,
    state,
    (await hasLogs(folders.logs)) ? (message) => events.doubt(message) : warn,
  );
}
