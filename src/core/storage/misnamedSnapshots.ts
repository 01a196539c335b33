import { formatSnapshotName, isDataFile, parseSnapshotName } from "./fileNames.ts";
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

/**
 * Warns if an otherwise empty directory contains a snapshot that is not named `snapshot.<zxid>`. Like
 * ZooKeeper, the server ignores the file and starts with an empty tree, which is probably not what the
 * operator intended.
 */
export async function warnIfMisnamedSnapshot(
  fileSystem: FileSystem,
  dir: string,
  listener: RecoveryListener,
): Promise<void> {
  const entries = (await fileSystem.list(dir)) ?? [];
  const candidates = entries.filter(({ name }) => !isDataFile(name) && !name.endsWith(".tmp"));
  for (const { name } of candidates.slice(0, maxInspectedFiles)) {
    const file = await fileSystem.open(`${dir}/${name}`, "r");
    let problem: string | null;
    try {
      ({ problem } = await inspectSnapshot(file));
    } finally {
      await file.close();
    }
    if (problem !== null) continue;
    const reason =
      `${dir}/${name} looks like a snapshot, but is not read because of its name: the server starts ` +
      "with an empty tree";
    listener.warn(
      `${reason}. If it is a backup, stop the server, rename the file to snapshot.<zxid>, and move ` +
        "all other snapshots and all logs, also those in dataLogDir, to another directory. The writes since " +
        "this start are then not served. `zabra snapshot <file>` prints the zxid on its last line",
      { code: "MISSING_DATA", reason },
    );
  }
}
