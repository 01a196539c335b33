import { createHash } from "node:crypto";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatCount, withProgress } from "../terminal/progress.ts";
import { hasMissingFiles, matchesChecksum } from "./catalog/backupJson.ts";
import { loadBackup, type BackupCatalog, type BackupHistory } from "./catalog/catalog.ts";
import { walkClientZnodes } from "./catalog/historyFingerprint.ts";

/** Returns a hash of the path and data of each persistent znode in a backup. */
async function hashZnodes(dir: string): Promise<Set<string>> {
  const { tree } = (await loadBackup(dir)).state;
  const hashes = new Set<string>();
  for (const [path, ref] of walkClientZnodes(tree))
    if (tree.getOwnerKind(ref) !== "normal")
      hashes.add(
        createHash("sha256")
          .update(`${path}\0`)
          .update(tree.getData(ref) ?? "")
          .digest("base64"),
      );
  return hashes;
}

/** Verifies the newest backup and returns its znode hashes. Rejects if the backup is unusable. */
export async function verifyNewestBackup({ backups }: BackupCatalog): Promise<Set<string>> {
  const newestBackup = backups.at(0);
  try {
    if (newestBackup === undefined) throw new Error("no readable backups found");
    const { dir, record } = newestBackup;
    if (record.isEmpty) throw new Error(`${dir} is empty`);
    if (!record.isExact) throw new Error(`${dir} has a digest mismatch`);
    if (await hasMissingFiles(dir, record)) throw new Error(`${dir} is incomplete`);
    if (!(await matchesChecksum(dir, record))) throw new Error(`${dir} is corrupt`);
    return await withProgress("verifying the newest backup", () => hashZnodes(dir));
  } catch (error) {
    throw new ZabraError(
      `the newest backup is unusable, so nothing was deleted: ${getErrorMessage(error)}`,
      "restore the data if necessary, and take a new backup first",
      { code: "FAILED", cause: error },
    );
  }
}

/**
 * Rejects unless `currentZnodeHashes` contains every persistent znode from the newest intact backup of a
 * history.
 */
export async function checkHistoryRestored(
  history: BackupHistory,
  currentZnodeHashes: ReadonlySet<string>,
): Promise<void> {
  for (const { dir, record } of history) {
    if (record.isEmpty || !(await matchesChecksum(dir, record))) continue;
    const znodeHashes = await hashZnodes(dir);
    const missingCount = [...znodeHashes].filter((hash) => !currentZnodeHashes.has(hash)).length;
    if (missingCount === 0) return;
    throw new ZabraError(
      `${dir} may not have been restored, so nothing was deleted: ${formatCount(missingCount)} of its ` +
        `${formatCount(znodeHashes.size)} persistent znodes are missing or different in the newest backup`,
      "restore this backup and take a new backup first. If you are sure that you no longer need its " +
        "data, add --force",
      { code: "FAILED" },
    );
  }
  throw new ZabraError(
    `cannot verify any backup in the same history as ${history[0].dir}, so nothing was deleted`,
    "check the permissions of the backup files. If you are sure that you no longer need the data, add " +
      "--force",
    { code: "FAILED" },
  );
}
