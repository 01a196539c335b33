import { datasync } from "./awaitDatasync.ts";
import { nameFaults } from "./diskErrors.ts";
import { logZxid, snapshotZxid } from "./fileNames.ts";
import { hasCode, writeAt, type FileSystem } from "./fileSystem.ts";
import { listExisting, parentOf, type StorageFolders } from "./findFiles.ts";
import { ZabraError } from "../zabraError.ts";

const copyPieceBytes = 1 << 20;

/** Returns the name of the directory, next to version-2, in which a repair preserves the original files. */
export function keptFolderName(wallMs: number): string {
  return `before-repair-${new Date(wallMs).toISOString().slice(0, 19).replaceAll(":", "-")}`;
}

/**
 * Replaces corrupt data with a single new snapshot and preserves all previous snapshots and logs. The old
 * files stay in place until the new snapshot is on disk, so a server that starts at any point, including
 * ZooKeeper, finds either the corrupt data or the complete new state. Returns the directories that contain
 * the old files. Throws ZabraError on failure.
 *
 * @param name File name of the new snapshot, which `write` must write durably.
 */
export async function replaceDamaged(
  disk: FileSystem,
  folders: StorageFolders,
  wallMs: number,
  name: string,
  write: () => Promise<unknown>,
): Promise<string[]> {
  const fileSystem = nameFaults(disk, "FAILED_DISK");
  const places = [...new Set([folders.snapshots, folders.logs])];
  const keptOf = (folder: string): string => `${parentOf(folder)}/${keptFolderName(wallMs)}`;
  for (const folder of places) await fileSystem.makeDirectory(keptOf(folder));
  if ((await listExisting(fileSystem, folders.snapshots)).some((entry) => entry.name === name))
    await copy(fileSystem, folders.snapshots, keptOf(folders.snapshots), name);
  await write();
  for (const folder of places) {
    // Move the newest files first, so that an interruption leaves no gap after the new snapshot.
    for (const old of await newestFirst(fileSystem, folder))
      if (old !== name) await move(fileSystem, folder, keptOf(folder), old);
    await fileSystem.syncDirectory(keptOf(folder));
    await fileSystem.syncDirectory(folder);
  }
  return places.map(keptOf);
}

async function newestFirst(fileSystem: FileSystem, folder: string): Promise<string[]> {
  const files = (await listExisting(fileSystem, folder)).flatMap(({ name }) => {
    const zxid = logZxid(name) ?? snapshotZxid(name)?.zxid;
    return zxid === undefined ? [] : [{ name, zxid }];
  });
  return files.sort((one, other) => (one.zxid < other.zxid ? 1 : -1)).map(({ name }) => name);
}

async function move(fileSystem: FileSystem, from: string, to: string, name: string): Promise<void> {
  try {
    await fileSystem.rename(`${from}/${name}`, `${to}/${name}`);
  } catch (error) {
    // version-2 may be on a separate volume, in which case the file must be copied.
    if (!(error instanceof ZabraError && hasCode(error.cause, "EXDEV"))) throw error;
    await copy(fileSystem, from, to, name);
    await fileSystem.remove(`${from}/${name}`);
  }
}

async function copy(fileSystem: FileSystem, from: string, to: string, name: string): Promise<void> {
  const source = await fileSystem.open(`${from}/${name}`, "r");
  try {
    const target = await fileSystem.open(`${to}/${name}`, "w");
    try {
      const piece = new Uint8Array(Math.min(copyPieceBytes, await source.size()));
      for (let at = 0, count = 1; count > 0; at += count) {
        count = await source.read(piece, piece.length, at);
        if (count > 0) await writeAt(target, piece.subarray(0, count), at);
      }
      await datasync(target);
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
  await fileSystem.syncDirectory(to);
}
