import { ZabraError } from "../../core/zabraError.ts";
import { randomInt } from "node:crypto";
import { TreeLoader } from "../../core/server/upkeep/treeLoader.ts";
import { SnapshotError } from "../../core/storage/snapshotError.ts";
import { readSnapshotStream } from "../../core/storage/snapshotReader.ts";
import type { StoredNode } from "../../core/storage/storedNode.ts";
import type { Pieces } from "../../core/storage/unpackSnapshot.ts";
import { DataTree } from "../../core/tree/dataTree.ts";
import { legacyCharsets } from "../../node/jvmCharsets.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { readInt64, StatOffset } from "../../core/znode/statLayout.ts";
import { gzipInflater } from "../../server/disk/gzip.ts";
import { countText, sayProgress } from "./progressLine.ts";

/** The state of an ensemble at one point in time. */
export interface StoredState {
  readonly tree: Tree;
  /** Timeouts by session ID. */
  readonly sessions: ReadonlyMap<bigint, number>;
  /** The zxid of the last transaction included in the state. */
  readonly zxid: bigint;
  /**
   * The time of the last change according to the leader's clock, in ms since 1970. 0 if there were no writes.
   */
  readonly changedMs: number;
  /**
   * Whether the tree matches its digest. False for a fuzzy snapshot that Apache ZooKeeper took during
   * concurrent writes, which includes only some of those writes.
   */
  readonly isExact: boolean;
}

/** Offset of the timestamp in a transaction header. */
export const timeAt = 20;

/** Large enough for records from any server, regardless of its jute.maxbuffer. */
export const recordBytesMax = 1 << 30;

/** Returns the initial tree of a new server. */
export function newTree(digestEnabled = true): Tree {
  const rules = { digestEnabled, extendedTypesEnabled: true, emulate353TTLNodes: false, legacyCharsets };
  return new DataTree(rules, randomInt(2 ** 32));
}

/** Loads a tree and tracks the highest zxid in it. */
export class StateLoader extends TreeLoader {
  /**
   * The highest zxid of any loaded znode. In a ZooKeeper snapshot, this may be higher than the zxid in the
   * file name.
   */
  newestZxid = 0n;
  #changedZxid = 0n;
  #changedMs = 0;
  readonly #sessions: ReadonlyMap<bigint, number>;
  readonly tree: Tree;

  constructor() {
    const tree = newTree();
    const sessions = new Map<bigint, number>();
    // Ignore the details of digest mismatches. They are still counted, and their zxids are not useful here.
    super(tree, sessions, true, recordBytesMax, () => undefined);
    this.tree = tree;
    this.#sessions = sessions;
  }

  override reset(): void {
    super.reset();
    this.newestZxid = 0n;
    this.#changedZxid = 0n;
    this.#changedMs = 0;
  }

  override node(node: StoredNode): void {
    super.node(node);
    const { bytes, statAt } = node;
    const mzxid = readInt64(bytes, statAt + StatOffset.mzxid);
    const pzxid = readInt64(bytes, statAt + StatOffset.pzxid);
    this.#changed(mzxid, bytes, statAt + StatOffset.mtime);
    if (mzxid > this.newestZxid) this.newestZxid = mzxid;
    if (pzxid > this.newestZxid) this.newestZxid = pzxid;
  }

  override txn(bytes: Uint8Array, start: number, end: number): void {
    super.txn(bytes, start, end);
    this.#changed(this.lastZxid, bytes, start + timeAt);
  }

  #changed(zxid: bigint, bytes: Uint8Array, timeIn: number): void {
    if (zxid <= this.#changedZxid) return;
    this.#changedZxid = zxid;
    this.#changedMs = Number(readInt64(bytes, timeIn));
  }

  /** Finishes loading and returns the state. */
  finish(): StoredState {
    this.sumLate();
    this.logsReplayed();
    return {
      tree: this.tree,
      sessions: this.#sessions,
      zxid: this.lastZxid,
      changedMs: this.#changedMs,
      isExact: this.fitsDigest,
    };
  }
}

/**
 * Loads and fully verifies a snapshot, which may be compressed. Rejects with a `ZabraError` if the input is
 * corrupt or is not a snapshot.
 *
 * @param name The snapshot's name, for use in messages.
 *
 * @param next Returns the next chunk, or null at the end.
 */
export async function loadSnapshot(name: string, next: Pieces, bytes: number): Promise<StoredState> {
  const loader = new SnapshotLoader();
  loader.reset();
  const paced: Pieces = () => {
    sayProgress(`${name}: ${countText(loader.tree.nodeCount)} znodes read`);
    return next();
  };
  try {
    await readSnapshotStream(paced, recordBytesMax, loader, gzipInflater, bytes);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw new ZabraError(`${name} is no usable snapshot: ${error.message}`, "", {
      code: "FAILED",
      cause: error,
    });
  }
  loader.snapshotLoaded(loader.endZxid > 0n ? loader.endZxid : loader.newestZxid);
  return loader.finish();
}

/** Also reads the zxid from the end of the snapshot, because the file name may not contain it. */
class SnapshotLoader extends StateLoader {
  endZxid = 0n;

  override digest(zxid: bigint, version: number, digest: bigint | null): void {
    this.endZxid = zxid;
    super.digest(zxid, version, digest);
  }

  override lastProcessedZxid(): void {
    // Not needed: the zxid comes from the digest, or from the znodes if the snapshot has no digest.
  }
}
