import { charsetHint } from "../../core/java/jvmCharset.ts";
import { readdir, stat } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { ReadAhead } from "../../core/storage/readAhead.ts";
import { nodeFileSystem } from "../../shell/disk/nodeFileSystem.ts";
import { hasCode } from "../../core/storage/fileSystem.ts";
import { wallMs } from "../../node/realTime.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { fileError } from "../../shell/textFile.ts";
import type { ConnectionForm } from "../connection/connectionForm.ts";
import { askForSnapshot, isAdminAddress } from "./adminSnapshot.ts";
import { backupTime, clockFault, listBackups, type NamedBackup } from "./backupNames.ts";
import { isReplaced } from "./backupRecord.ts";
import { findTime } from "./findTime.ts";
import { findObserverDirectory } from "./observerDirectory.ts";
import { loadFolder } from "./loadFolder.ts";
import { loadSnapshot, type StoredState } from "./storedState.ts";
import { momentText, type Moment } from "./toolWords.ts";
import { sayProgress } from "./progressLine.ts";

/** Where a state comes from. */
export interface StateSource {
  /** A backup, a folder of backups, a server's dataDir, a snapshot file, or the address of an AdminServer. */
  readonly place: string;
  /** dataLogDir, if it is apart. */
  readonly logs: string | undefined;
  readonly until: Moment | undefined;
  readonly form: ConnectionForm;
}

/** Loads a state. Nothing at its source changes. Rejects with a `ZabraError` if there is none. */
export async function findState(source: StateSource): Promise<StoredState> {
  const state = await load(source);
  if (!state.isExact)
    warn(
      `${source.place} was written while clients wrote, or is damaged: it has some of their last changes and misses others. Its digest does not match; ${charsetHint}`,
    );
  return state;
}

function warn(message: string): void {
  process.stderr.write(`${message}\n`);
}

async function load({ place, logs, until, form }: StateSource): Promise<StoredState> {
  if (isAdminAddress(place)) {
    refuseMoment(place, until);
    refuseLogs(place, logs);
    sayProgress(`${place} writes a snapshot`);
    const { address, pieces, bytes } = await askForSnapshot(place, form);
    const iterator = pieces[Symbol.asyncIterator]();
    const next = async (): Promise<Uint8Array | null> => (await iterator.next()).value ?? null;
    return loadSnapshot(address, next, bytes);
  }
  const info = await stat(place).catch((error: unknown) => {
    throw notThere(place, error);
  });
  if (!info.isDirectory()) {
    refuseMoment(place, until);
    refuseLogs(place, logs);
    return loadFile(place);
  }
  const found = await foldersIn(place, logs, until);
  return loadFolder(found.folders, found.until, warn);
}

/** Refuses logs for a state that is a snapshot alone. */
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

/** Loads a snapshot file of any name. `shown` names it in messages. */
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

/** Folders with data, and up to which moment they are wanted. */
interface FoundFolders {
  readonly folders: StorageFolders;
  readonly until: Moment | undefined;
}

/** Finds the folders with the data: below a dataDir or a backup, or the newest backup that will do. */
async function foldersIn(
  place: string,
  logs: string | undefined,
  until: Moment | undefined,
): Promise<FoundFolders> {
  const snapshots = await dataFolderIn(place);
  // A backup of an AdminServer is a snapshot alone.
  const mayLackLogs = isBackup(place) || findObserverDirectory(place) !== null;
  if (snapshots !== null && logs === undefined && !mayLackLogs && !(await hasLogs(snapshots)))
    warn(
      `${place} has snapshots alone. If it is the dataDir of a server with a dataLogDir, name that with --logs: the last ` +
        "transactions are there",
    );
  if (snapshots !== null) {
    const logFolder = logs === undefined ? snapshots : ((await dataFolderIn(logs)) ?? logs);
    return { folders: { snapshots, logs: logFolder }, until };
  }
  const backups = await listBackups(place);
  const fault = clockFault(backups, wallMs());
  if (until !== undefined && "timeMs" in until) return backupAt(place, backups, until.timeMs, fault);
  const [newest] = backups;
  if (newest === undefined) throw noBackup(`${place} has no data of a server, and no backup`);
  warn(`taking ${newest.folder}${fault === null ? "" : `, which was made last; ${fault}`}`);
  warnOfOthers(newest, backups);
  return { folders: await foldersOf(newest), until };
}

/** Names the newest backup of another history: the user may mean that one. */
function warnOfOthers({ record }: NamedBackup, backups: readonly NamedBackup[]): void {
  if (record === null) return;
  const other = backups.find((each) => each.record !== null && !isReplaced(each.record, record));
  if (other === undefined) return;
  warn(
    `${other.folder} is of another ensemble, or from before this one started again without data; name it if you mean its znodes`,
  );
}

async function foldersOf({ folder }: NamedBackup): Promise<StorageFolders> {
  const found = (await dataFolderIn(folder)) ?? folder;
  return { snapshots: found, logs: found };
}

/**
 * Finds the backup for a time. The logs of a later one lead there. Without such logs, the last backup before
 * that time is the nearest to it.
 *
 * @param fault Why the names of the backups do not tell their times, because a clock was wrong. The first one
 *   with a transaction after that time is then the right one. Null if the names are right.
 */
async function backupAt(
  place: string,
  lastFirst: readonly NamedBackup[],
  timeMs: number,
  fault: string | null,
): Promise<FoundFolders> {
  if (fault !== null) warn(`${fault}; so the times of transactions count`);
  // The name of a backup leaves out the milliseconds, so that of the same second may be later, too.
  const later = lastFirst.filter((each) => each.timeMs >= timeMs).toReversed();
  const sameSecond = lastFirst.filter((each) => each.timeMs < timeMs && timeMs - each.timeMs < 1000);
  for (const backup of fault === null ? [...later, ...sameSecond] : lastFirst.toReversed()) {
    const folders = await foldersOf(backup);
    if (!(await hasLogs(folders.logs))) continue;
    if (fault !== null && !(await findTime(folders, timeMs)).isPassed) continue;
    warn(`taking ${backup.folder}`);
    warnOfOthers(backup, lastFirst);
    return { folders, until: { timeMs } };
  }
  return lastBefore(place, lastFirst, timeMs);
}

async function lastBefore(
  place: string,
  lastFirst: readonly NamedBackup[],
  timeMs: number,
): Promise<FoundFolders> {
  const wanted = momentText({ timeMs });
  const before = lastFirst.find((each) => each.timeMs <= timeMs);
  if (before === undefined) throw noBackup(`${place} has no backup that leads to ${wanted}`);
  warn(`no logs lead to ${wanted}; taking the last backup before, ${before.folder}`);
  return { folders: await foldersOf(before), until: undefined };
}

function noBackup(message: string): ZabraError {
  return new ZabraError(message, "", { code: "FAILED" });
}

function isBackup(place: string): boolean {
  return backupTime(basename(resolve(place))) !== null;
}

/** Whether a folder has transaction logs. */
export async function hasLogs(folder: string): Promise<boolean> {
  return (await readdir(folder)).some((name) => logZxid(name) !== null);
}

/** Returns the folder with snapshots and logs: `version-2` below a dataDir, or the folder itself. */
export async function dataFolderIn(place: string): Promise<string | null> {
  const names = await readdir(place).catch((error: unknown) => {
    throw notThere(place, error);
  });
  if (names.includes("version-2")) return join(place, "version-2");
  return names.some((name) => snapshotZxid(name) !== null || logZxid(name) !== null) ? place : null;
}
