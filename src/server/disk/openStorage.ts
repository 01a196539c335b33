import { join } from "node:path";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { Storage, type StorageEvents } from "../../core/storage/storage.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { gzipDeflater, gzipInflater } from "./gzip.ts";
import { slicePace } from "./snapshotPace.ts";
import { waitingFileSystem } from "./nodeFileSystem.ts";
import { timedFileSystem, type OpenLogs } from "./syncTimes.ts";

/**
 * Creates the storage for the two configured directories, with the same layout as ZooKeeper. Does not read or
 * create any files yet.
 *
 * @param onSync Called with the duration of each log sync.
 *
 * @param mayWait Returns whether the main thread may block on a sync.
 *
 * @param logs Tracks the open log files.
 *
 * @param fileSystem The file system that contains the directories. Defaults to the real one.
 */
export function openStorage(
  { disk, limits, tree, ensemble }: ServerConfig,
  events: StorageEvents,
  onSync: (elapsedMs: number) => void,
  mayWait: () => boolean,
  logs?: OpenLogs,
  fileSystem: FileSystem = waitingFileSystem(mayWait, (message) => events.warn(message)),
): Storage {
  return new Storage(
    {
      folders: { snapshots: join(disk.dataDir, "version-2"), logs: join(disk.dataLogDir, "version-2") },
      juteLengthMax: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
      trustEmptySnapshot: disk.snapshotTrustEmpty,
      datadirAutocreate: disk.datadirAutocreate,
      dbAutocreate: disk.dbAutocreate,
      mayBeFilled: ensemble !== null,
      joinsEmpty: disk.joinsEmpty === true,
      preAllocBytes: disk.preAllocSizeBytes,
      forceSync: disk.forceSync,
      txnLogSizeLimitBytes: disk.txnLogSizeLimitBytes,
      snapCount: disk.snapCount,
      snapSizeLimitBytes: disk.snapSizeLimitBytes,
      snapshot: {
        compression: disk.snapshotCompression,
        withDigest: tree.digestEnabled,
        withLastZxid: disk.serializeLastProcessedZxid,
      },
    },
    {
      fileSystem: timedFileSystem(fileSystem, onSync, logs),
      random: Math.random,
      nextSlice: slicePace(),
      deflater: gzipDeflater,
      inflater: gzipInflater,
    },
    events,
  );
}
