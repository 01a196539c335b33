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
import { gzipInflater } from "../../shell/disk/gzip.ts";
import { countText, sayProgress } from "./progressLine.ts";

/** All znodes of an ensemble at one moment. */
export interface StoredState {
  readonly tree: Tree;
  /** Timeouts by session ID. */
  readonly sessions: ReadonlyMap<bigint, number>;
  /** The last transaction that it has. */
  readonly zxid: bigint;
  /** When it was changed last, by the clock of its leader, in ms since 1970. 0 if nobody has written. */
  readonly changedMs: number;
  /**
   * Whether the tree is what its digest says. False for a snapshot that a server of Apache has written while
   * clients wrote: it has some of their last changes and misses others.
   */
  readonly isExact: boolean;
}

/** Offset of the time in a transaction's header. */
export const timeAt = 20;

/** Accepts records of any server, whatever its jute.maxbuffer. */
export const recordBytesMax = 1 << 30;

/** Returns the tree of a new server. */
export function newTree(digestEnabled = true): Tree {
  const rules = { digestEnabled, extendedTypesEnabled: true, emulate353TTLNodes: false, legacyCharsets };
  return new DataTree(rules, randomInt(2 ** 32));
}

/** Loads a tree, and keeps the newest zxid in it. */
export class StateLoader extends TreeLoader {
  /** The newest zxid that a loaded znode has. A snapshot of Apache may be newer than its name. */
  newestZxid = 0n;
  #changedZxid = 0n;
  #changedMs = 0;
  readonly #sessions: ReadonlyMap<bigint, number>;
  readonly tree: Tree;

  constructor() {
    const tree = newTree();
    const sessions = new Map<bigint, number>();
    // A digest that does not fit is counted. Its zxids would help nobody here.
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

  /** Ends the loading. */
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
 * Loads a snapshot, plain or compressed, and checks all of it. Rejects with a `ZabraError` if it is none or
 * damaged.
 *
 * @param name Names the snapshot in messages.
 *
 * @param next Returns the pieces, then null.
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

/** Also takes the zxid from the end of the snapshot: a file may have any name. */
class SnapshotLoader extends StateLoader {
  endZxid = 0n;

  override digest(zxid: bigint, version: number, digest: bigint | null): void {
    this.endZxid = zxid;
    super.digest(zxid, version, digest);
  }

  override lastProcessedZxid(): void {
    // It is that of the digest, or the snapshot has none, and its znodes tell.
  }
}
