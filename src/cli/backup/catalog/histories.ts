import { createHash } from "node:crypto";
import { formatHex, getCounter } from "../../../../protocol/zxidAndHex.ts";
import {
  builtinPaths,
  isQuotaStatsPath,
  isServerManaged,
  quotaRoot,
} from "../../../client/subtree/systemPaths.ts";
import { readChildNames } from "../../../client/subtree/znodeSource.ts";
import { readRecordZxid } from "../../../core/storage/logGapsAndDuplicates.ts";
import { noNode, type NodeRef } from "../../../core/tree/nodeRef.ts";
import type { Tree } from "../../../core/tree/tree.ts";
import { readInt64, StatOffset } from "../../../core/tree/znode/statLayout.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { getAncestorPaths, getChildPath } from "../../../util/znodePaths.ts";
import { listLogs, scanLog } from "../../storedData/pointInTime.ts";
import { maxRecordBytes, txnTimeOffset, type StoredState } from "../../storedData/snapshotLoader.ts";
import { formatCount, yieldWithProgress } from "../../terminal/progress.ts";
import {
  getTotalFileSize,
  hashFiles,
  type BackupRecord,
  type Fingerprint,
  type RecordedBackup,
  type ZnodeSample,
} from "./backupJson.ts";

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
const znodesPerYield = 10_000;

/** Yields the znodes that clients have created, parents first. */
function* walkClientZnodes(tree: Tree): Generator<[path: string, ref: NodeRef], undefined> {
  const pendingPaths = ["/"];
  for (let path = pendingPaths.pop(); path !== undefined; path = pendingPaths.pop()) {
    const nodeRef = tree.find(path);
    if (nodeRef === noNode || isServerManaged(path) || isQuotaStatsPath(path)) continue;
    if (!builtinPaths.has(path)) yield [path, nodeRef];
    if (tree.getChildCount(nodeRef) > 0)
      for (const child of getChildPaths(tree, path)) pendingPaths.push(child);
  }
}

/** Visits the znodes that clients have created, without blocking the event loop for long. */
export async function visitClientZnodes(
  tree: Tree,
  visit: (path: string, ref: NodeRef) => void,
): Promise<void> {
  let count = 0;
  for (const [path, nodeRef] of walkClientZnodes(tree)) {
    visit(path, nodeRef);
    if (++count % znodesPerYield === 0)
      await yieldWithProgress(`examined ${formatCount(count)} of ${formatCount(tree.nodeCount)} znodes`);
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

async function computeFingerprint({ tree }: StoredState, zxid: bigint): Promise<Fingerprint> {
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
  await visitClientZnodes(tree, (path, nodeRef) => {
    const changeZxid = getLastChangeZxid({ mzxid: tree.getMzxid(nodeRef), pzxid: tree.getPzxid(nodeRef) });
    if (changeZxid > completeAfter && recentChanges.push({ path, changeZxid }) > 2 * maxRecentSamples)
      trimRecentChanges();
  });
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
  if (await hasUnsampledChange(earlierFingerprint, tree)) return "none";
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
async function hasUnsampledChange(
  { marks: samples, completeAfter, zxid }: Fingerprint,
  tree: Tree,
): Promise<boolean> {
  const sampledPaths = new Set(samples.map(({ path }) => path));
  const isInRange = (changeZxid: bigint): boolean => changeZxid > completeAfter && changeZxid <= zxid;
  let isFound = false;
  await visitClientZnodes(tree, (path, nodeRef) => {
    const czxid = tree.getStatBlock(nodeRef).getLong(tree.getStatOffset(nodeRef) + StatOffset.czxid);
    if ((isInRange(czxid) || isInRange(tree.getMzxid(nodeRef))) && !sampledPaths.has(path)) isFound = true;
  });
  return isFound;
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

/**
 * A nonempty list of backups, newest first, in which each backup descends from the next older backup.
 */
export type BackupHistory = readonly RecordedBackup[];

/** Groups backups into histories. The history of the newest backup comes first. */
export function groupHistories(backupsNewestFirst: readonly RecordedBackup[]): BackupHistory[] {
  const historyGroups: { ids: Set<string>; backups: RecordedBackup[] }[] = [];
  for (const backup of backupsNewestFirst) {
    const { history: historyId, continues: continuedIds } = backup.record;
    let historyGroup = historyGroups.find(({ ids }) => ids.has(historyId));
    if (historyGroup === undefined) {
      historyGroup = { ids: new Set([historyId]), backups: [] };
      historyGroups.push(historyGroup);
    }
    historyGroup.backups.push(backup);
    for (const id of continuedIds) historyGroup.ids.add(id);
  }
  return historyGroups.map(({ backups }) => orderByZxid(backups));
}

/**
 * Sorts a history by zxid, because sequence numbers are unreliable for backups copied from another directory.
 * The newest backup stays first because its record links the older backups into one history. Empty backups
 * are not moved, because they may belong to any ensemble.
 */
function orderByZxid([newestBackup, ...olderBackups]: BackupHistory): BackupHistory {
  const nonEmptyBackups = olderBackups
    .filter(({ record }) => !record.isEmpty)
    .toSorted((a, b) => Number(b.record.zxid - a.record.zxid));
  let nextIndex = 0;
  return [
    newestBackup,
    ...olderBackups.map((backup) => (backup.record.isEmpty ? backup : nonEmptyBackups[nextIndex++])),
  ];
}

export function hasData(history: BackupHistory): boolean {
  return history.some(({ record }) => !record.isEmpty);
}

function createHistoryId(seed: readonly (string | number | bigint | undefined)[]): string {
  return createHash("sha256").update(seed.join(" ")).digest("hex").slice(0, 16);
}

/** The input to `createRecord`. */
interface LoadedBackup {
  readonly state: StoredState;
  /** The state is guaranteed to include every transaction up to this zxid. */
  readonly completeZxid: bigint;
  /** The directory that contains the backup's snapshots and logs. */
  readonly dataDir: string;
  readonly number: number;
  /** The backup's directory name, used to make the ID of a new history unique. */
  readonly name: string;
  /**
   * Whether to reject the backup if its source is stale and an identical state has already been backed up.
   */
  readonly shouldRejectStale?: boolean;
}

/** Creates the record for a backup, and determines which existing histories the backup descends from. */
export async function createRecord(
  { state, completeZxid, dataDir, number: sequenceNumber, name, shouldRejectStale = false }: LoadedBackup,
  olderBackups: readonly RecordedBackup[],
): Promise<BackupRecord> {
  const fingerprint = await computeFingerprint(state, completeZxid);
  const isEmpty = isEmptyTree(state.tree);
  // For a snapshot without a digest, only the zxid of the newest znode is known.
  const currentState = { ...state, zxid: completeZxid > state.zxid ? completeZxid : state.zxid };
  let historyId: string | undefined;
  const continuedIds: string[] = [];
  for (const historyGroup of groupHistories(olderBackups)) {
    const [newestBackup] = historyGroup;
    const historyIds = historyGroup.map(({ record }) => record.history);
    const evidence = await findLineageEvidence(newestBackup.record, currentState, dataDir);
    // After a rollback, both branches share old znodes, and new writes gradually erase the differences.
    // Therefore, accept `shared` evidence only for the most recent matching history.
    if (evidence === "lastWrite" || (evidence === "shared" && historyId === undefined)) {
      if (hasData(historyGroup)) historyId ??= newestBackup.record.history;
      continuedIds.push(...historyIds);
    }
    // Always merge a history of empty backups: no data can be lost, and such backups usually precede the
    // first write to the same ensemble.
    if (!hasData(historyGroup)) continuedIds.push(...historyIds);
  }
  // Consecutive empty backups share an ID, which keeps `continuedIds` short.
  if (isEmpty) historyId ??= continuedIds.at(0);
  const existingIds = new Set(olderBackups.map(({ record }) => record.history));
  if (historyId === undefined && shouldRejectStale && !isEmpty && hasData(olderBackups)) {
    // Derive the ID from the state alone, so that a repeated backup of a stale source can be detected.
    // Otherwise, alternating between a stale and an up-to-date source would keep starting new histories and
    // fill the volume.
    historyId = createHistoryId([
      completeZxid,
      ...fingerprint.marks.flatMap(({ mzxid, mtimeMs }) => [mzxid, mtimeMs]),
    ]);
    if (existingIds.has(historyId))
      throw new ZabraError(
        `the data directory is stale: it is still at ${formatHex(completeZxid)}, but existing backups ` +
          "contain later writes; no backup was taken or deleted",
        "start the server that owns the directory, back up another member, or omit --keep and " +
          "--keep-days to back up the data anyway",
        { code: "FAILED" },
      );
  }
  // The ID must be deterministic: if the record for a backup from an earlier release cannot be written, the
  // record is rebuilt on every run.
  historyId ??= createHistoryId([name, sequenceNumber, completeZxid, fingerprint.marks.at(0)?.ctimeMs]);
  return {
    number: sequenceNumber,
    history: historyId,
    continues: [...new Set(continuedIds)].filter((id) => id !== historyId && existingIds.has(id)),
    nodeCount: state.tree.nodeCount,
    isEmpty,
    isExact: state.isExact,
    bytes: await getTotalFileSize(dataDir),
    checksum: await hashFiles(dataDir),
    ...fingerprint,
  };
}
