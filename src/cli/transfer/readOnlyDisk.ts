import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import type { DirectoryEntry, FileHandle, FileSystem } from "../../core/storage/fileSystem.ts";

const ignore = async (): Promise<void> => undefined;

/** No-op implementations of the file handle methods that modify a file. */
export const unchanging: Omit<FileHandle, "read" | "size" | "close"> = {
  write: (_bytes, _position, done) => done(null),
  datasync: (done) => done(null),
  isSlow: false,
  truncate: ignore,
};

/**
 * Returns a filtered, read-only view of the local file system that silently discards all writes. Running
 * recovery on it leaves the data unchanged, so a server can use the directories concurrently.
 */
export function readOnlyDisk(shows: (entry: DirectoryEntry) => boolean): FileSystem {
  const created = new Set<string>();
  return {
    async open(path, mode) {
      if (mode === "w" || mode === "wx")
        return { ...unchanging, read: async () => 0, size: async () => 0, close: ignore };
      const file = await nodeFileSystem.open(path, "r");
      return {
        ...unchanging,
        read: (target, length, position) => file.read(target, length, position),
        size: () => file.size(),
        close: () => file.close(),
      };
    },
    list: async (directory) =>
      (await nodeFileSystem.list(directory))?.filter(shows) ?? (created.has(directory) ? [] : null),
    makeDirectory: async (directory) => void created.add(directory),
    rename: ignore,
    remove: ignore,
    syncDirectory: ignore,
  };
}
