import {
  createInitialSnapshot,
  loadStartupData,
} from "../../../../src/core/requests/maintenance/startupData.ts";
import { DiskStorage, type StorageOptions } from "../../../../src/core/storage/diskStorage.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import type { PeerData } from "../../../../src/core/zab/peer/peerData.ts";
import { PeerDisk } from "../../../../src/core/zab/peer/peerDisk.ts";
import { loadPeerData } from "../../../../src/core/zab/peer/startup.ts";
import type { SeededRandom } from "../../random.ts";
import type { SimulatedDisk } from "../../simulatedDisk.ts";
import { createInitialConfig } from "../cluster.ts";
import { createDeflater, createInflater } from "../syncGzip.ts";
import type { StartupOutcome } from "./startupCheck.ts";

const config = createInitialConfig([1n, 2n, 3n], 0, false);

/** The parts of a running member that use its disk. */
export interface StorageMember {
  readonly storage: DiskStorage;
  readonly peerDisk: PeerDisk;
  readonly data: PeerData;
}

export interface MemberListener {
  onSynced(zxid: bigint): void;
  onSnapshotDue(): void;
  /** Called if the log writer fails. */
  onFatal(error: unknown): void;
  /** Called if any other operation fails. */
  onError(error: unknown): void;
}

const ignore = (): void => undefined;

/** Starts the storage of one of three voters, as `SimulatedProcess` does. */
export async function startMember(
  disk: SimulatedDisk,
  options: StorageOptions,
  listener: MemberListener,
  random: SeededRandom,
): Promise<StorageMember> {
  const { maxJuteLength } = options;
  const dir = options.dirs.snapshots;
  const storage = new DiskStorage(
    options,
    {
      fileSystem: disk,
      random: () => random.next(),
      waitForNextSlice: () => Promise.resolve(2),
      createDeflater,
      createInflater,
    },
    { ...listener, warn: ignore, onProgress: ignore },
  );
  const tree = new DataTree(
    { digestEnabled: false, extendedTypesEnabled: false, emulate353TTLNodes: false },
    7,
  );
  const startupData = await loadStartupData(
    { isMember: true, digestEnabled: false, maxJuteLength, commitLogCount: 0 },
    tree,
    storage,
    { onStart: ignore, onDigestMismatch: ignore },
  );
  // Only the roles keep the committed log consistent with the tree.
  startupData.loader.onTxn = null;
  await storage.purge(3);
  const initialSnapshot = createInitialSnapshot(startupData);
  if (initialSnapshot !== null) await storage.takeSnapshot(initialSnapshot);
  const data = await loadPeerData({ sid: 1n, config, hasOracle: false, dir }, disk, startupData);
  const peerDisk = new PeerDisk({ dir, maxJuteLength, snapshotSizeFactor: 100 }, data, storage, disk, {
    handleInput: (callback) => callback(),
    onError: (error) => listener.onError(error),
    warn: ignore,
    yieldToEventLoop: () => Promise.resolve(),
  });
  return { storage, peerDisk, data };
}

/** Returns the state in the member's memory, with the epoch that the member would vote with. */
export function getOutcome({ storage, data }: StorageMember): StartupOutcome {
  if (data.corruption !== null) return null;
  const { tree, lastZxid, epochs, dataLoss } = data;
  return {
    lastZxid,
    snapshotZxid: storage.lastSnapshotZxid,
    data: tree.getData(tree.find("/")) ?? new Uint8Array(0),
    epochs: { accepted: epochs.accepted, current: dataLoss === null ? Math.max(1, epochs.current) : 0 },
    wrongZxid: null,
  };
}
