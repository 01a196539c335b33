import { getCounter, getEpoch, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { LargeMap } from "../../../util/largeCollections.ts";
import type { LogMessage } from "../../logMessage.ts";
import { SnapshotError } from "../../storage/errors.ts";
import { readSnapshotStream, type Inflater } from "../../storage/snapshotReader.ts";
import type { SnapshotSink } from "../../storage/types.ts";
import type { Tree } from "../../tree/tree.ts";
import { canBeSessionId } from "../../tree/znode/ephemeralOwner.ts";
import type { SessionTimeouts } from "../sessions/sessionTracker.ts";
import { TreeLoader } from "./treeAndSessionRecovery.ts";

/**
 * The data from a snapshot that an operator is restoring. It is loaded alongside the current state and stored
 * on disk under a new zxid.
 */
export interface RestoredState {
  readonly tree: Tree;
  readonly timeouts: SessionTimeouts;
  /** The loader that populated `tree` and `timeouts`. */
  readonly loader: TreeLoader;
  readonly zxid: bigint;
}

/** The maximum zxid counter, which is never assigned to a transaction (see `WritePipeline.admitWrite`). */
const maxZxidCounter = 0xffffffff;
/**
 * Zxid counter at or above which a restore on a standalone server moves to the next epoch. A standalone
 * server has no elections that would start a new epoch.
 */
const rolloverThreshold = 0xf0000000;
/** Number of ephemeral nodes deleted before yielding to other work. */
const deleteBatchSize = 200;

/**
 * Returns the zxid for a restored state: the last zxid of the epoch. It is higher than the zxid of every
 * transaction in the epoch, including those logged during the restore. No transaction has this zxid, so a
 * restored peer and an unrestored peer never appear to share a history.
 */
export function computeRestoredZxid(lastZxid: bigint, isStandalone: boolean): bigint {
  const shouldRollOver = isStandalone && getCounter(lastZxid) >= rolloverThreshold;
  return makeZxid(getEpoch(lastZxid) + (shouldRollOver ? 1 : 0), maxZxidCounter);
}

export interface RestoreOptions {
  /** An empty tree to load the snapshot into. The current tree is not modified. */
  readonly tree: Tree;
  readonly digestEnabled: boolean;
  readonly maxJuteLength: number;
  /** Expected length of the stream, or 0 if unknown. */
  readonly expectedBytes: number;
  readonly createInflater: () => Inflater;
  /** Yields to other pending work, then resolves. Rejects to abort the restore. */
  readonly yieldToEventLoop: () => Promise<void>;
  /** Returns the zxid for the restored state. Called after the snapshot is loaded and verified. */
  readonly getZxid: () => bigint;
  readonly report: (message: LogMessage) => void;
}

/**
 * Loads and fully verifies a snapshot for a restore. `readChunk` returns successive chunks of the stream,
 * then null. Throws SnapshotError if the snapshot is invalid.
 *
 * A restore ends all sessions. A client that resumed its old session would keep its cached data, because a
 * restored node appears older than the client's copy and no watch would fire.
 * DIFFERS: ZooKeeper keeps the sessions in the snapshot.
 */
export async function loadRestoredState(
  readChunk: () => Promise<Uint8Array | null>,
  options: RestoreOptions,
): Promise<RestoredState> {
  const { tree, digestEnabled, maxJuteLength, expectedBytes, createInflater, yieldToEventLoop, report } =
    options;
  const timeouts = new LargeMap<bigint, number>();
  const loader = new TreeLoader(tree, timeouts, digestEnabled, maxJuteLength, report);
  const sink = new RestoreSink(loader);
  const readChunkAfterYield = async (): Promise<Uint8Array | null> => {
    await yieldToEventLoop();
    return readChunk();
  };
  loader.reset();
  await readSnapshotStream(readChunkAfterYield, maxJuteLength, sink, createInflater, expectedBytes);
  if (sink.nodeCount === 0) throw new SnapshotError("snapshot contains no znodes");
  loader.finishSnapshot(sink.zxid);
  loader.finishReplay();
  const zxid = options.getZxid();
  await deleteEphemerals(tree, zxid, yieldToEventLoop);
  return { tree, timeouts, loader, zxid };
}

async function deleteEphemerals(
  tree: Tree,
  zxid: bigint,
  yieldToEventLoop: () => Promise<void>,
): Promise<void> {
  for (const ownerId of Array.from(tree.getEphemeralOwners()).filter(canBeSessionId))
    while (tree.getEphemeralCount(ownerId) > 0) {
      for (const path of tree.getEphemeralBatch(ownerId, deleteBatchSize)) tree.delete(path, zxid);
      await yieldToEventLoop();
    }
}

/** Forwards a snapshot to the loader, dropping its sessions. */
class RestoreSink implements SnapshotSink {
  readonly #loader: TreeLoader;
  nodeCount = 0;
  /** The zxid recorded with the snapshot's digest, or 0 if the snapshot has no digest. */
  zxid = 0n;

  constructor(loader: TreeLoader) {
    this.#loader = loader;
  }

  reset(): void {
    this.#loader.reset();
  }

  addSession(): void {
    // Ignored, because a restore ends all sessions.
  }

  addAcl(...args: Parameters<SnapshotSink["addAcl"]>): void {
    this.#loader.addAcl(...args);
  }

  addNode(...[node]: Parameters<SnapshotSink["addNode"]>): void {
    this.nodeCount++;
    this.#loader.addNode(node);
  }

  expectNodes(nodeCount: number): void {
    this.#loader.expectNodes(nodeCount);
  }

  setDigest(zxid: bigint, version: number, digest: bigint | null): void {
    this.zxid = zxid;
    this.#loader.setDigest(zxid, version, digest);
  }

  setLastProcessedZxid(): void {
    // Ignored, because the restored state is assigned a new zxid.
  }

  finishSnapshot(): void {
    // Nothing to do, because the caller finishes the load after the entire stream has been read.
  }
}
