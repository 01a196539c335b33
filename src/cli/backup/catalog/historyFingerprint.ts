import { getCounter } from "../../../../protocol/zxidAndHex.ts";
import {
  builtinPaths,
  isQuotaStatsPath,
  isServerManaged,
  quotaRoot,
} from "../../../client/subtree/systemPaths.ts";
import { readChildNames } from "../../../client/subtree/znodeSource.ts";
import { readRecordZxid } from "../../../core/storage/logGapDetection.ts";
import { noNode, type NodeRef } from "../../../core/tree/nodeRef.ts";
import type { Tree } from "../../../core/tree/tree.ts";
import { readInt64, StatOffset } from "../../../core/tree/znode/statLayout.ts";
import { getChildPath, getAncestorPaths } from "../../../util/znodePaths.ts";
import { listLogs, scanLog } from "../../storedData/pointInTime.ts";
import { maxRecordBytes, txnTimeOffset, type StoredState } from "../../storedData/snapshotLoader.ts";

/** The stat of one sampled znode. */
export interface ZnodeSample {
  readonly path: string;
  readonly czxid: bigint;
  readonly ctimeMs: number;
  readonly mzxid: bigint;
  readonly mtimeMs: number;
  readonly pzxid: bigint;
  readonly version: number;
  /** The total number of children ever created. */
  readonly childrenCreated: number;
}

/**
 * A summary of a backup's state. It is enough to decide whether a later state descends from that state,
 * without reloading the backup.
 */
export interface Fingerprint {
  /** The state includes every transaction up to this zxid. A fuzzy snapshot also includes some later ones. */
  readonly zxid: bigint;
  readonly root: ZnodeSample;
  /**
   * Samples of the most recently changed znodes, and of persistent top-level znodes, which are rarely
   * deleted.
   */
  readonly marks: readonly ZnodeSample[];
  /** Every znode that changed after this zxid is in `marks`. */
  readonly completeAfter: bigint;
}

/**
 * How strongly a state is known to descend from an earlier state:
 * - `lastWrite`: like `shared`, and the state or its log also contains the earlier state's last change.
 * - `shared`: both states have a persistent znode with the same czxid and ctime.
 * - `none`: there is no evidence, or the states contradict each other.
 */
export type LineageEvidence = "lastWrite" | "shared" | "none";

const maxTopLevelSamples = 180;
const maxOldestSamples = 20;
const maxRecentSamples = 100;

/** Yields the znodes that clients have created, parents first. */
export function* walkClientZnodes(tree: Tree): Generator<[path: string, ref: NodeRef], undefined> {
  const pendingPaths = ["/"];
  for (let path = pendingPaths.pop(); path !== undefined; path = pendingPaths.pop()) {
    const nodeRef = tree.find(path);
    if (nodeRef === noNode || isServerManaged(path) || isQuotaStatsPath(path)) continue;
    if (!builtinPaths.has(path)) yield [path, nodeRef];
    if (tree.getChildCount(nodeRef) > 0)
      for (const child of getChildPaths(tree, path)) pendingPaths.push(child);
  }
}

function getChildPaths(tree: Tree, path: string): string[] {
  return readChildNames(tree, tree.find(path)).map((name) => getChildPath(path, name));
}

/** Returns whether a tree contains no persistent znodes created by clients. */
export function isEmptyTree(tree: Tree): boolean {
  for (const [, nodeRef] of walkClientZnodes(tree)) if (tree.getOwnerKind(nodeRef) !== "normal") return false;
  return true;
}

function readSample(tree: Tree, path: string, nodeRef = tree.find(path)): ZnodeSample {
  const statBlock = tree.getStatBlock(nodeRef);
  const statOffset = tree.getStatOffset(nodeRef);
  return {
    path,
    czxid: statBlock.getLong(statOffset + StatOffset.czxid),
    ctimeMs: Number(statBlock.getLong(statOffset + StatOffset.ctime)),
    mzxid: tree.getMzxid(nodeRef),
    mtimeMs: Number(statBlock.getLong(statOffset + StatOffset.mtime)),
    pzxid: tree.getPzxid(nodeRef),
    version: statBlock.getInt(statOffset + StatOffset.version),
    childrenCreated: statBlock.getInt(statOffset + StatOffset.cversion),
  };
}

function getLastChangeZxid({ mzxid, pzxid }: Pick<ZnodeSample, "mzxid" | "pzxid">): bigint {
  return mzxid > pzxid ? mzxid : pzxid;
}

export function computeFingerprint({ tree }: StoredState, zxid: bigint): Fingerprint {
  const topLevelPaths = getChildPaths(tree, "/").filter(
    (path) => path !== "/zookeeper" && tree.getOwnerKind(tree.find(path)) !== "normal",
  );
  const samplingStride = Math.ceil(topLevelPaths.length / maxTopLevelSamples);
  const paths = new Set(topLevelPaths.toSorted().filter((_, index) => index % samplingStride === 0));
  const znodesOldestFirst = topLevelPaths
    .map((path) => ({ path, czxid: readSample(tree, path).czxid }))
    .toSorted((a, b) => Number(a.czxid - b.czxid));
  for (const { path } of znodesOldestFirst.slice(0, maxOldestSamples)) paths.add(path);
  const recentChanges: { path: string; changeZxid: bigint }[] = [];
  let completeAfter = 0n;
  const trimRecentChanges = (): void => {
    recentChanges.sort((a, b) => Number(b.changeZxid - a.changeZxid));
    completeAfter = recentChanges.splice(maxRecentSamples).at(0)?.changeZxid ?? completeAfter;
  };
  for (const [path, nodeRef] of walkClientZnodes(tree)) {
    const changeZxid = getLastChangeZxid({ mzxid: tree.getMzxid(nodeRef), pzxid: tree.getPzxid(nodeRef) });
    if (changeZxid > completeAfter && recentChanges.push({ path, changeZxid }) > 2 * maxRecentSamples)
      trimRecentChanges();
  }
  trimRecentChanges();
  for (const { path } of recentChanges) paths.add(path);
  return {
    zxid,
    root: readSample(tree, "/"),
    marks: [...paths].map((path) => readSample(tree, path)),
    completeAfter,
  };
}

/**
 * Searches for evidence that `state` descends from the state described by `earlierFingerprint`. A higher zxid
 * proves nothing, because all ensembles use the same zxid sequence. Timestamps are compared only for
 * equality, so a wrong clock does not affect the result.
 *
 * @param logDirectory The directory that contains the transaction logs of `state`, if any.
 */
export async function findLineageEvidence(
  earlierFingerprint: Fingerprint,
  state: StoredState,
  logDirectory: string,
): Promise<LineageEvidence> {
  const { tree } = state;
  const { root, marks: samples, zxid } = earlierFingerprint;
  // Allow a lower zxid if `zxid` marks the start of an epoch. That zxid is not a transaction, so replaying
  // the logs never reaches it.
  if (state.zxid < zxid && getCounter(zxid) !== 0) return "none";
  if (![root, ...samples].every((sample) => isConsistentWithSample(sample, zxid, tree))) return "none";
  if (hasUnsampledChange(earlierFingerprint, tree)) return "none";
  const survivingSamples = samples.filter(
    ({ path, czxid }) => tree.find(path) !== noNode && readSample(tree, path).czxid === czxid,
  );
  const lastWriteSample = samples.toSorted((a, b) => Number(b.mzxid - a.mzxid)).at(0);
  let hasLastWrite = false;
  if (lastWriteSample !== undefined) {
    hasLastWrite = survivingSamples.some(
      ({ path }) => tree.getMzxid(tree.find(path)) === lastWriteSample.mzxid,
    );
    const loggedTimeMs = hasLastWrite ? null : await findTxnTimestamp(logDirectory, lastWriteSample.mzxid);
    if (loggedTimeMs !== null && loggedTimeMs !== lastWriteSample.mtimeMs) return "none";
    hasLastWrite ||= loggedTimeMs !== null;
  }
  // A quota znode outlives the znodes that it limits, so it counts as evidence only if all sampled znodes
  // still exist.
  const isPersistent = ({ path }: ZnodeSample): boolean =>
    tree.getOwnerKind(tree.find(path)) !== "normal" &&
    (!path.startsWith(`${quotaRoot}/`) || survivingSamples.length === samples.length);
  if (!survivingSamples.some(isPersistent)) return "none";
  // A deletion leaves no timestamp, so `lastWrite` cannot be established if the earlier state's last change
  // was a deletion.
  const endsWithWrite = [root, ...samples].every(
    (sample) => getLastChangeZxid(sample) <= (lastWriteSample?.mzxid ?? 0n),
  );
  return hasLastWrite && endsWithWrite ? "lastWrite" : "shared";
}

/**
 * Returns whether the znode's current state can be reached from the sample through transactions after `zxid`.
 */
function isConsistentWithSample(sample: ZnodeSample, zxid: bigint, tree: Tree): boolean {
  if (tree.find(sample.path) === noNode) {
    const ancestor = getAncestorPaths(sample.path).findLast((path) => tree.find(path) !== noNode) ?? "/";
    return tree.getPzxid(tree.find(ancestor)) > zxid;
  }
  const currentSample = readSample(tree, sample.path);
  if (currentSample.czxid !== sample.czxid) return currentSample.czxid > zxid;
  // Counters wrap around at 32 bits.
  const isDataValid =
    currentSample.mzxid === sample.mzxid
      ? currentSample.mtimeMs === sample.mtimeMs
      : currentSample.mzxid > zxid && ((currentSample.version - sample.version) | 0) > 0;
  const areChildrenValid =
    currentSample.pzxid === sample.pzxid ||
    (currentSample.pzxid > zxid && countDeletedChildren(sample, tree) >= 0);
  return currentSample.ctimeMs === sample.ctimeMs && isDataValid && areChildrenValid;
}

/**
 * Counts the children that were both created and deleted since the sample was taken. The result is negative
 * if the znode has more new children than its cversion accounts for.
 */
function countDeletedChildren({ path, pzxid, childrenCreated }: ZnodeSample, tree: Tree): number {
  const addedChildren = getChildPaths(tree, path).filter((child) => readSample(tree, child).czxid > pzxid);
  return ((readSample(tree, path).childrenCreated - childrenCreated) | 0) - addedChildren.length;
}

/**
 * Returns whether a znode that is not in the fingerprint changed between `completeAfter` and `zxid`. The
 * fingerprint lists every change in that range, so such a znode implies a different history.
 */
function hasUnsampledChange({ marks: samples, completeAfter, zxid }: Fingerprint, tree: Tree): boolean {
  const sampledPaths = new Set(samples.map(({ path }) => path));
  const isInRange = (changeZxid: bigint): boolean => changeZxid > completeAfter && changeZxid <= zxid;
  for (const [path, nodeRef] of walkClientZnodes(tree)) {
    const czxid = tree.getStatBlock(nodeRef).getLong(tree.getStatOffset(nodeRef) + StatOffset.czxid);
    if ((isInRange(czxid) || isInRange(tree.getMzxid(nodeRef))) && !sampledPaths.has(path)) return true;
  }
  return false;
}

/** Returns the timestamp of a transaction, or null if the logs do not contain it. */
async function findTxnTimestamp(directory: string, zxid: bigint): Promise<number | null> {
  const log = (await listLogs(directory)).findLast((logFile) => logFile.zxid <= zxid);
  let timeMs: number | null = null;
  if (log !== undefined)
    await scanLog(log.path, maxRecordBytes, (bytes, start, end) => {
      if (end - start >= txnTimeOffset + 8 && readRecordZxid(bytes, start, end) === zxid)
        timeMs ??= Number(readInt64(bytes, start + txnTimeOffset));
    });
  return timeMs;
}
