import { formatHex } from "../../../protocol/longs.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { hashFiles, measureFiles, readRecord, type BackupRecord } from "./backupRecord.ts";
import { dataFolderIn, loadFolder } from "./loadFolder.ts";
import type { StoredState } from "./storedState.ts";

/** Returns whether any of a backup's files are missing or truncated, without reading them. */
export async function hasLostFiles(folder: string, { bytes }: BackupRecord): Promise<boolean> {
  try {
    return (await measureFiles((await dataFolderIn(folder)) ?? folder)) < bytes;
  } catch {
    return true;
  }
}

/** Returns whether a backup's files are readable and unchanged. */
export async function matchesChecksum(folder: string, { checksum }: BackupRecord): Promise<boolean> {
  try {
    return (await hashFiles((await dataFolderIn(folder)) ?? folder)) === checksum;
  } catch {
    return false;
  }
}

/**
 * Returns an error message if `state`, loaded from all of a backup's files, ends before the recorded zxid.
 */
export function findShortfall(folder: string, state: StoredState): string | null {
  const { zxid } = readRecord(folder);
  if (state.zxid >= zxid) return null;
  return `${folder} is incomplete: it was taken at ${formatHex(zxid)}, but its files only reach ${formatHex(state.zxid)}`;
}

/** Loads a backup. Rejects if it is corrupt or ends before the recorded zxid. */
export async function loadBackup(folder: string): Promise<{ state: StoredState; data: string }> {
  const data = (await dataFolderIn(folder)) ?? folder;
  const state = await loadFolder({ snapshots: data, logs: data }, undefined);
  const shortfall = findShortfall(folder, state);
  if (shortfall !== null) throw new ZabraError(shortfall, "", { code: "FAILED" });
  return { state, data };
}
