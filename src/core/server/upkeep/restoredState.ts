import { counterOf, epochOf, zxidOf } from "../../../../protocol/longs.ts";
import type { Report } from "../../report.ts";
import type { SessionTimeouts } from "../../sessions/sessionTimeouts.ts";
import type { SnapshotSink } from "../../storage/storageInterfaces.ts";
import { SnapshotError } from "../../storage/snapshotError.ts";
import { readSnapshotStream } from "../../storage/snapshotReader.ts";
import type { Inflater } from "../../storage/unpackSnapshot.ts";
import type { Tree } from "../../tree/tree.ts";
import { mayBeSession } from "../../znode/ephemeralOwner.ts";
import { TreeLoader } from "./treeLoader.ts";

/**
 * The state that an operator is restoring. It is loaded alongside the current state and stored on disk under
 * its own zxid.
 */
export interface RestoredState {
  readonly tree: Tree;
  readonly timeouts: SessionTimeouts;
  /** The loader that populated `tree` and `timeouts`. */
  readonly loader: TreeLoader;
  readonly zxid: bigint;
}

/** The highest counter value in an epoch. No transaction ever uses it (`WritePath.isExhausted`). */
const lastCounter = 0xffffffff;
/**
 * A standalone server has no epochs. Once its counter reaches this value, a restored state uses the next
 * epoch.
 */
const lateCounter = 0xf0000000;
/** Number of ephemeral nodes deleted before yielding to other work. */
const deletionsAtOnce = 200;

/**
 * Returns the zxid for a state that replaces the current state. It is higher than every transaction in the
 * epoch, including those logged during the restore, and lower than the next epoch. No transaction has this
 * zxid, so a peer that restarts with the restored state is never assumed to share a history with a peer that
 * lacks it.
 */
export function restoredZxid(lastZxid: bigint, isStandalone: boolean): bigint {
  const isLate = isStandalone && counterOf(lastZxid) >= lateCounter;
  return zxidOf(epochOf(lastZxid) + (isLate ? 1 : 0), lastCounter);
}

export interface RestoreOptions {
  /** An empty tree to load the snapshot into. The current tree is not modified. */
  readonly tree: Tree;
  readonly digestEnabled: boolean;
  readonly juteLengthMax: number;
  /** Expected length of the stream, or 0 if unknown. */
  readonly bytes: number;
  readonly inflater: () => Inflater;
  /** Yields to other pending work, then resolves. Rejects to abort the restore. */
  readonly nextSlice: () => Promise<void>;
  /** Returns the zxid for the restored state. Called after the snapshot is loaded and verified. */
  readonly zxid: () => bigint;
  readonly report: (report: Report) => void;
}

/**
 * Loads and fully verifies a snapshot for a restore. `next` returns successive chunks of the stream, then
 * null. Throws SnapshotError if the snapshot is invalid.
 *
 * A restore ends all sessions. A client that resumed its old session would keep its cached data, because a
 * restored node appears older than the client's copy and no watch would fire.
 * DIFFERS: ZooKeeper keeps the sessions in the snapshot.
 */
export async function loadRestoredState(
  next: () => Promise<Uint8Array | null>,
  options: RestoreOptions,
): Promise<RestoredState> {
  const { tree, digestEnabled, juteLengthMax, bytes, inflater, nextSlice, report } = options;
  const timeouts = new Map<bigint, number>();
  const loader = new TreeLoader(tree, timeouts, digestEnabled, juteLengthMax, report);
  const sink = new RestoreSink(loader);
  const paced = async (): Promise<Uint8Array | null> => {
    await nextSlice();
    return next();
  };
  loader.reset();
  await readSnapshotStream(paced, juteLengthMax, sink, inflater, bytes);
  if (sink.nodeCount === 0) throw new SnapshotError("it has no znodes");
  loader.snapshotLoaded(sink.zxid);
  loader.logsReplayed();
  const zxid = options.zxid();
  await deleteEphemerals(tree, zxid, nextSlice);
  return { tree, timeouts, loader, zxid };
}

async function deleteEphemerals(tree: Tree, zxid: bigint, nextSlice: () => Promise<void>): Promise<void> {
  for (const owner of Array.from(tree.ephemeralOwners()).filter(mayBeSession))
    while (tree.ephemeralCountOf(owner) > 0) {
      for (const path of tree.someEphemeralsOf(owner, deletionsAtOnce)) tree.delete(path, zxid);
      await nextSlice();
    }
}

/** Forwards a snapshot to the loader, dropping its sessions. */
class RestoreSink implements SnapshotSink {
  readonly #loader: TreeLoader;
  nodeCount = 0;
  /** The zxid that the snapshot's digest belongs to; 0 if it has none. */
  zxid = 0n;

  constructor(loader: TreeLoader) {
    this.#loader = loader;
  }

  reset(): void {
    this.#loader.reset();
  }

  session(): void {
    // Ignored, because a restore ends all sessions.
  }

  acl(...parameters: Parameters<SnapshotSink["acl"]>): void {
    this.#loader.acl(...parameters);
  }

  node(...[node]: Parameters<SnapshotSink["node"]>): void {
    this.nodeCount++;
    this.#loader.node(node);
  }

  expect(nodes: number): void {
    this.#loader.expect(nodes);
  }

  digest(zxid: bigint, version: number, digest: bigint | null): void {
    this.zxid = zxid;
    this.#loader.digest(zxid, version, digest);
  }

  lastProcessedZxid(): void {
    // Ignored, because the restored state is assigned a new zxid.
  }

  snapshotLoaded(): void {
    // Ignored, because the caller finishes the load after the entire stream has been read.
  }
}
