import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { formatHex } from "../../../protocol/longs.ts";
import { logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { recover } from "../../core/storage/recovery.ts";
import type { StartWarning } from "../../core/storage/storageInterfaces.ts";
import { recordZxid } from "../../core/storage/zxidOrder.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { gzipInflater } from "../../server/disk/gzip.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { fileError } from "../../node/textFile.ts";
import { findTime } from "./findTime.ts";
import { momentText, type Moment } from "./toolWords.ts";
import { countText, sayProgress } from "./progressLine.ts";
import { readOnlyDisk } from "./readOnlyDisk.ts";
import { recordBytesMax, StateLoader, type StoredState } from "./storedState.ts";

export interface LoadEvents {
  /** Reports a problem that does not affect the result. */
  warn(message: string): void;
  /** Reports that the result is probably not what the user wants. The message includes the fix. */
  doubt(message: string): void;
}

/** Fails instead of warning, for noninteractive callers. */
const failOnDoubt: LoadEvents = {
  warn: () => undefined,
  doubt(message) {
    throw new ZabraError(message, "", { code: "FAILED" });
  },
};

/** Returns whether a directory contains transaction logs. */
export async function hasLogs(folder: string): Promise<boolean> {
  return (await readdir(folder)).some((name) => logZxid(name) !== null);
}

/**
 * Returns the directory that contains the snapshots and logs: either the `version-2` subdirectory of a
 * dataDir, or the given directory itself.
 */
export async function dataFolderIn(place: string): Promise<string | null> {
  const names = await readdir(place).catch((error: unknown) => {
    throw fileError(`${place} cannot be read`, error);
  });
  if (names.includes("version-2")) return join(place, "version-2");
  return names.some((name) => snapshotZxid(name) !== null || logZxid(name) !== null) ? place : null;
}

/** Thrown to stop the replay at the target point in time. */
class MomentReached extends Error {}

/** Thrown if the loaded snapshot contains transactions after the target. */
class TooNew extends Error {}

/**
 * Loads the state from a server's directories as startup would, optionally up to a point in time, without
 * modifying any files. Rejects with a `ZabraError` if the data is corrupt or does not go back that far.
 */
export async function loadFolder(
  folders: StorageFolders,
  until: Moment | undefined,
  events = failOnDoubt,
): Promise<StoredState> {
  try {
    if (until === undefined) return await loadUntil(folders, null, [], events);
    const zxid = "zxid" in until ? until.zxid : await zxidAt(folders, until.timeMs, events);
    await checkReach(folders, until, zxid);
    // A ZooKeeper snapshot may contain transactions newer than the zxid in its name. If so, retry with an
    // older snapshot.
    for (const tooNew: string[] = []; ;)
      try {
        const state = await loadUntil(folders, zxid, tooNew, events);
        if (state.zxid < zxid)
          throw new ZabraError(
            `${folders.logs} reaches to ${formatHex(state.zxid)}, so the state at ${momentText(until)} is not known`,
            "",
            { code: "FAILED" },
          );
        return state;
      } catch (error) {
        if (!(error instanceof TooNew)) throw error;
      }
  } catch (error) {
    // The errors thrown above already have complete messages.
    if (!(error instanceof ZabraError) || error.code === "FAILED") throw error;
    if (error.code === "NO_DATABASE") throw nothingFound(folders, until);
    const where = until === undefined ? "" : `the state at ${momentText(until)} is out of reach: `;
    throw new ZabraError(`${where}${error.message}`, "", { code: "FAILED", cause: error });
  }
}

/**
 * @param tooNew Names of snapshots to skip. If the loaded snapshot is too new, its name is added and the
 *   promise rejects with `TooNew`.
 */
async function loadUntil(
  folders: StorageFolders,
  until: bigint | null,
  tooNew: string[],
  events: LoadEvents,
): Promise<StoredState> {
  const loader = until === null ? new StateLoader() : new LoaderUntil(until);
  const disk = readOnlyDisk(({ name }) => {
    const zxid = snapshotZxid(name)?.zxid ?? logZxid(name);
    return zxid !== null && (until === null || zxid <= until) && !tooNew.includes(name);
  });
  let snapshot = "";
  loader.onSnapshotLoaded = () => {
    if (until === null || loader.newestZxid <= until) return;
    tooNew.push(snapshot);
    throw new TooNew();
  };
  const recoveryEvents = {
    warn(message: string, about?: StartWarning) {
      if (about?.code === "MISSING_DATA") events.doubt(message);
      else events.warn(message);
    },
    progress(message: string, loading = snapshot) {
      snapshot = loading;
      sayProgress(message);
    },
  };
  const options = {
    juteLengthMax: recordBytesMax,
    trustEmptySnapshot: true,
    datadirAutocreate: false,
    dbAutocreate: false,
  };
  try {
    await recover(disk, folders, options, loader, loader, recoveryEvents, gzipInflater);
  } catch (error) {
    if (!(error instanceof MomentReached)) throw error;
  }
  return loader.finish();
}

function nothingFound({ snapshots, logs }: StorageFolders, until: Moment | undefined): ZabraError {
  const where = logs === snapshots ? snapshots : `${snapshots} and ${logs}`;
  const what = until === undefined ? "no snapshot and no log" : `nothing that leads to ${momentText(until)}`;
  return new ZabraError(`${where}: there is ${what}`, "", { code: "FAILED" });
}

/** Applies transactions up to a zxid, and throws `MomentReached` at the first later one. */
class LoaderUntil extends StateLoader {
  readonly #until: bigint;

  constructor(until: bigint) {
    super();
    this.#until = until;
  }

  override txn(bytes: Uint8Array, start: number, end: number): void {
    if (recordZxid(bytes, start, end) > this.#until) throw new MomentReached();
    super.txn(bytes, start, end);
    if (this.txnCount % 1000 === 0) sayProgress(`${countText(this.txnCount)} transactions replayed`);
  }
}

/** Returns the last zxid at the given time. */
async function zxidAt(folders: StorageFolders, timeMs: number, events: LoadEvents): Promise<bigint> {
  const { zxid, firstMs, doubt } = await findTime(folders, timeMs);
  if (doubt !== null) events.doubt(doubt);
  if (zxid !== null) return zxid;
  const reach = firstMs === Infinity ? "has no logs" : `reaches back to ${new Date(firstMs).toISOString()}`;
  throw new ZabraError(
    `${folders.logs} ${reach}, so the state at ${new Date(timeMs).toISOString()} is not known`,
    "choose an older backup or a later time",
    { code: "FAILED" },
  );
}

/** Rejects a point in time that precedes the oldest snapshot. */
async function checkReach(folders: StorageFolders, until: Moment, zxid: bigint): Promise<void> {
  const entries = (await nodeFileSystem.list(folders.snapshots)) ?? [];
  const zxids = entries.flatMap(({ name }) => snapshotZxid(name)?.zxid ?? []).filter((each) => each >= 0n);
  if (zxids.length === 0 || zxids.some((each) => each <= zxid)) return;
  const oldest = zxids.reduce((one, other) => (one < other ? one : other));
  throw new ZabraError(
    `${folders.snapshots} reaches back to ${formatHex(oldest)}, so the state at ${momentText(until)} ` +
      "is not known",
    "choose an older backup or a later moment",
    { code: "FAILED" },
  );
}
