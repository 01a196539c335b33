import type { RecoveryEvents } from "./storageInterfaces.ts";
import { snapshotName, snapshotZxid, isDataFile } from "./fileNames.ts";
import type { FileSystem } from "./fileSystem.ts";
import type { SnapshotFile } from "./findFiles.ts";
import { lookAtSnapshot } from "./snapshotHeader.ts";

/**
 * Renames a loaded snapshot if its file name suffix does not match its compression, which can happen when an
 * HTTP backup is copied into the directory. ZooKeeper relies on the suffix and would skip the file. The
 * caller must sync the directory.
 *
 * @param file The snapshot, with the compression detected from its content.
 *
 * @param others All snapshots in the directory. An existing file with the correct name is not overwritten.
 */
export async function nameByContent(
  fileSystem: FileSystem,
  folder: string,
  { name, zxid, compression }: SnapshotFile,
  others: readonly SnapshotFile[],
  events: RecoveryEvents,
): Promise<void> {
  if (snapshotZxid(name)?.compression === compression) return;
  const right = snapshotName(zxid, compression);
  const how = compression === "none" ? "is not compressed" : `is compressed with ${compression}`;
  if (others.some((other) => other.name === right))
    return events.warn(
      `snapshot ${folder}/${name} ${how}, which its name does not tell: Apache would not read it. It keeps its name, ` +
        `because there is another ${right}`,
    );
  await fileSystem.rename(`${folder}/${name}`, `${folder}/${right}`);
  events.warn(
    `snapshot ${folder}/${name} ${how}: it is named ${right} from here on, so that Apache can read it`,
  );
}

/** Maximum number of files to inspect. An empty database has few files, if any. */
const filesMax = 20;

/**
 * Warns about a snapshot that is not named `snapshot.<zxid>` in a directory with no other data. Like
 * ZooKeeper, the server ignores the file and starts with an empty tree, which is probably not what the
 * operator intended.
 */
export async function warnOfUnnamedSnapshot(
  fileSystem: FileSystem,
  folder: string,
  events: RecoveryEvents,
): Promise<void> {
  const entries = (await fileSystem.list(folder)) ?? [];
  const others = entries.filter(({ name }) => !isDataFile(name) && !name.endsWith(".tmp"));
  for (const { name } of others.slice(0, filesMax)) {
    const file = await fileSystem.open(`${folder}/${name}`, "r");
    let fault: string | null;
    try {
      ({ fault } = await lookAtSnapshot(file));
    } finally {
      await file.close();
    }
    if (fault !== null) continue;
    const reason =
      `${folder}/${name} looks like a snapshot, but is not read because of its name: the server begins with an empty ` +
      "tree";
    events.warn(
      `${reason}. If it is a backup, stop the server, name the file snapshot.<zxid>, and remove the other files in the ` +
        "folder. `zabra snapshot <file>` shows the zxid in its last line",
      { code: "MISSING_DATA", reason },
    );
  }
}
