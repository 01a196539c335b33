import { ZabraError } from "../../util/zabraError.ts";
import {
  finalSnapshotPrefix,
  formatSnapshotName,
  isDataFile,
  parseSnapshotName,
  unusedFilePrefix,
} from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import type { SnapshotFile } from "./findDataFiles.ts";
import { inspectSnapshot } from "./snapshotFormat.ts";
import type { RecoveryListener } from "./types.ts";

/**
 * Renames a loaded snapshot if its file name suffix does not match its compression, which can happen when an
 * HTTP backup is copied into the directory. ZooKeeper relies on the suffix and would skip the file. The
 * caller must sync the directory.
 *
 * @param file The snapshot, with the compression detected from its content.
 *
 * @param snapshots All snapshots in the directory. An existing file with the correct name is not overwritten.
 */
export async function fixSnapshotSuffix(
  fileSystem: FileSystem,
  dir: string,
  { name, zxid, compression }: SnapshotFile,
  snapshots: readonly SnapshotFile[],
  listener: RecoveryListener,
): Promise<void> {
  if (parseSnapshotName(name)?.compression === compression) return;
  const correctName = formatSnapshotName(zxid, compression);
  const compressionDescription =
    compression === "none" ? "is not compressed" : `is compressed with ${compression}`;
  if (snapshots.some((snapshot) => snapshot.name === correctName))
    return listener.warn(
      `snapshot ${dir}/${name} ${compressionDescription}, which does not match its suffix, so ZooKeeper ` +
        `cannot read it; not renaming it because ${correctName} already exists`,
    );
  await fileSystem.rename(`${dir}/${name}`, `${dir}/${correctName}`);
  listener.warn(
    `snapshot ${dir}/${name} ${compressionDescription}: it is named ${correctName} now so that ZooKeeper can read it`,
  );
}

/**
 * Maximum number of files to inspect for a misnamed snapshot. A directory without a database normally has
 * only a few files.
 */
const maxInspectedFiles = 20;

/** Returns the path of a snapshot in an otherwise empty directory that is not named `snapshot.<zxid>`. */
export async function findMisnamedSnapshot(fileSystem: FileSystem, dir: string): Promise<string | null> {
  const entries = (await fileSystem.list(dir)) ?? [];
  // The server's own extra snapshots remain if an operator resets it by deleting log.* and snapshot.*.
  const candidates = entries.filter(
    ({ name }) =>
      !isDataFile(name) &&
      !name.endsWith(".tmp") &&
      !name.startsWith(finalSnapshotPrefix) &&
      !name.startsWith(unusedFilePrefix),
  );
  for (const { name } of candidates.slice(0, maxInspectedFiles)) {
    const file = await fileSystem.open(`${dir}/${name}`, "r");
    try {
      if ((await inspectSnapshot(file)).problem === null) return `${dir}/${name}`;
    } finally {
      await file.close();
    }
  }
  return null;
}

/**
 * Returns whether a misnamed snapshot keeps a member from creating a database, so that it must sync from a
 * leader. Throws for a standalone server.
 *
 * DIFFERS: ZooKeeper ignores the file, and serves an empty tree.
 */
export async function checkMisnamedSnapshot(
  fileSystem: FileSystem,
  dir: string,
  canSyncFromLeader: boolean,
  listener: RecoveryListener,
): Promise<boolean> {
  const path = await findMisnamedSnapshot(fileSystem, dir);
  if (path === null) return false;
  const reason = `${path} looks like a snapshot, but is not read because of its name, and there is no other data`;
  const advice =
    "to serve it, rename the file to snapshot.<zxid> while the server is stopped. `zabra snapshot <file>` " +
    "prints the zxid on its last line. To start with an empty tree, move the file to another directory";
  if (!canSyncFromLeader) throw new ZabraError(reason, advice, { code: "MISSING_FOLDER" });
  listener.warn(`${reason}, so this server does not vote until it has synced with a leader; ${advice}`, {
    code: "MISSING_DATA",
    reason,
  });
  return true;
}
