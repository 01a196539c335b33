import { randomInt } from "node:crypto";
import { TreeLoader } from "../../core/requests/maintenance/treeAndSessionRecovery.ts";
import { SnapshotError } from "../../core/storage/errors.ts";
import type { SnapshotNode } from "../../core/storage/snapshotFormat.ts";
import { readSnapshotStream, type ChunkSource } from "../../core/storage/snapshotReader.ts";
import { DataTree } from "../../core/tree/dataTree.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { readInt64, StatOffset } from "../../core/tree/znode/statLayout.ts";
import { getLegacyCharsets } from "../../node/jvmCharsets.ts";
import { createGzipInflater } from "../../server/disk/gzip.ts";
import { monitorLoad } from "../../server/runtime/limits/loadMonitor.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { setProgress } from "../terminal/progress.ts";

/** The state of an ensemble at one point in time. */
export interface StoredState {
  readonly tree: Tree;
  /** Timeouts by session ID. */
  readonly sessions: ReadonlyMap<bigint, number>;
  /** The zxid of the last transaction included in the state. */
  readonly zxid: bigint;
  /**
   * The time of the last change according to the leader's clock, in Unix milliseconds, or 0 if there were no
   * writes.
   */
  readonly lastChangeMs: number;
  /**
   * Whether the tree matches its digest. False for a fuzzy snapshot that Apache ZooKeeper took during
   * concurrent writes, which includes only some of those writes.
   */
  readonly isExact: boolean;
}

/** Offset of the timestamp in a transaction header. */
export const txnTimeOffset = 20;

/** Maximum record length. Large enough for records from any server, regardless of its jute.maxbuffer. */
export const maxRecordBytes = 1 << 30;

/** Returns the initial tree of a new server. */
export function createTree(digestEnabled = true): Tree {
  const treeOptions = {
    digestEnabled,
    extendedTypesEnabled: true,
    emulate353TTLNodes: false,
    legacyCharsets: getLegacyCharsets,
  };
  return new DataTree(treeOptions, randomInt(2 ** 32));
}

/** A `TreeLoader` that builds a `StoredState` and tracks the highest zxid in the tree. */
export class StateLoader extends TreeLoader {
  /**
   * The highest zxid of any loaded znode. In a ZooKeeper snapshot, this may be higher than the zxid in the
   * file name.
   */
  newestZxid = 0n;
  #lastChangeZxid = 0n;
  #lastChangeMs = 0;
  readonly #sessions: ReadonlyMap<bigint, number>;
  readonly tree: Tree;

  constructor() {
    const tree = createTree();
    const sessions = new Map<bigint, number>();
    // Pass a no-op mismatch callback: `isDigestValid` still reflects mismatches, and their zxids are not
    // needed here.
    super(tree, sessions, true, maxRecordBytes, () => undefined);
    this.tree = tree;
    this.#sessions = sessions;
    monitorLoad(this, setProgress);
  }

  override reset(): void {
    super.reset();
    this.newestZxid = 0n;
    this.#lastChangeZxid = 0n;
    this.#lastChangeMs = 0;
  }

  override addNode(node: SnapshotNode): void {
    super.addNode(node);
    const { bytes, statOffset } = node;
    const mzxid = readInt64(bytes, statOffset + StatOffset.mzxid);
    const pzxid = readInt64(bytes, statOffset + StatOffset.pzxid);
    this.#recordChange(mzxid, bytes, statOffset + StatOffset.mtime);
    if (mzxid > this.newestZxid) this.newestZxid = mzxid;
    if (pzxid > this.newestZxid) this.newestZxid = pzxid;
  }

  override applyTxn(bytes: Uint8Array, start: number, end: number): void {
    super.applyTxn(bytes, start, end);
    this.#recordChange(this.lastZxid, bytes, start + txnTimeOffset);
  }

  #recordChange(zxid: bigint, bytes: Uint8Array, timeOffset: number): void {
    if (zxid <= this.#lastChangeZxid) return;
    this.#lastChangeZxid = zxid;
    this.#lastChangeMs = Number(readInt64(bytes, timeOffset));
  }

  /** Finishes loading and returns the state. */
  finish(): StoredState {
    this.verifyDeferredDigests();
    this.finishReplay();
    return {
      tree: this.tree,
      sessions: this.#sessions,
      zxid: this.lastZxid,
      lastChangeMs: this.#lastChangeMs,
      isExact: this.isDigestValid,
    };
  }
}

/**
 * Loads and fully verifies a snapshot, which may be compressed. Rejects with a `ZabraError` if the input is
 * corrupt or is not a snapshot.
 *
 * @param name The snapshot's name, for use in messages.
 *
 * @param readChunk Returns the next chunk, or null at the end.
 */
export async function loadSnapshot(
  name: string,
  readChunk: ChunkSource,
  totalBytes: number,
): Promise<StoredState> {
  const loader = new SnapshotLoader();
  loader.reset();
  try {
    await readSnapshotStream(readChunk, maxRecordBytes, loader, createGzipInflater, totalBytes);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw new ZabraError(`${name} is not a valid snapshot: ${error.message}`, "", {
      code: "FAILED",
      cause: error,
    });
  }
  loader.finishSnapshot(loader.endZxid > 0n ? loader.endZxid : loader.newestZxid);
  return loader.finish();
}

/**
 * A `StateLoader` that takes the zxid from the end of the snapshot, because the file name may not contain it.
 */
class SnapshotLoader extends StateLoader {
  endZxid = 0n;

  override setDigest(zxid: bigint, version: number, digest: bigint | null): void {
    this.endZxid = zxid;
    super.setDigest(zxid, version, digest);
  }

  override setLastProcessedZxid(): void {
    // Not needed: the zxid comes from the digest, or from the znodes if the snapshot has no digest.
  }
}
