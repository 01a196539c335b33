// Decides whether another server's history can contain this server's. See "History identity" in
// src/core/zab/README.md.
//
// DIFFERS: ZooKeeper compares only zxids, so any quorum replaces the data of the remaining members.
import type { EpochEntry, HistoryId } from "../../../protocol/records/election.ts";
import { getCounter, getEpoch, makeZxid } from "../../../protocol/zxidAndHex.ts";
import { readValidEpochs } from "../storage/epochFiles.ts";
import type { FileSystem } from "../storage/fileSystem.ts";
import {
  maxEpochEntries,
  readHistoryRecord,
  writeHistoryRecord,
  type HistoryRecord,
} from "../storage/historyFile.ts";
import type { Tree } from "../tree/tree.ts";

/** What a server knows about its own data. */
export interface LocalHistory {
  /** Null unless the identity is committed. */
  readonly history: HistoryId | null;
  /** The last transaction in the tree. */
  readonly lastZxid: bigint;
  /** A zxid that is known to be committed, or 0. */
  readonly committedZxid: bigint;
  readonly hasClientData: boolean;
  /** Returns whether the server has persistent znodes, but none that was created at this time. */
  lacksOrigin(timeMs: bigint): boolean;
}

/** The part of the tree that a new identity describes. */
type InheritedTree = Pick<Tree, "hasClientData" | "findFirstCreationMs">;

/**
 * - `safe`: the other history is this server's own, or this server has nothing to lose.
 * - `unknown`: the other history may or may not contain this server's.
 * - `shorter`: the other history lacks the last transactions, which may never have been committed.
 * - `other`: the other history is no continuation of this server's.
 */
export type HistoryRelation = "safe" | "unknown" | "shorter" | "other";

export function compareHistories(local: LocalHistory, remote: HistoryId | null): HistoryRelation {
  const { history, lastZxid, hasClientData } = local;
  if (!hasClientData) return "safe";
  if (remote === null) return "unknown";
  if (remote.id === history?.id) return "safe";
  const { baseZxid, firstEpoch } = remote;
  // A continuation whose clients have replaced every persistent znode cannot be told from another history.
  if (history !== null && (baseZxid === 0n || local.lacksOrigin(remote.originTimeMs))) return "other";
  const epoch = getEpoch(lastZxid);
  // The start of an epoch is no transaction, and does not show that the epoch had a quorum.
  if (lastZxid <= baseZxid || getCounter(lastZxid) === 0) return "unknown";
  // ZooKeeper or an earlier release may have followed that history, without learning its identity.
  if (history === null && epoch >= firstEpoch) return "unknown";
  if (history !== null && local.committedZxid > baseZxid && getCounter(local.committedZxid) > 0)
    return "other";
  // An election can drop the end of the last epoch. In epoch 0, a standalone server has committed it.
  return epoch > 0 && epoch === getEpoch(baseZxid) && epoch < firstEpoch ? "shorter" : "other";
}

/**
 * Returns whether a leader with this server's identity has not continued this server's data, as after a
 * quorum was rolled back. That includes a leader whose list of epochs no longer reaches back to the data.
 */
export function hasForked(
  own: HistoryId,
  leader: HistoryId,
  { lastZxid, committedZxid }: Pick<LocalHistory, "lastZxid" | "committedZxid">,
): boolean {
  // Members that were rolled back elect an epoch for a second time, and its zxids name other transactions.
  const isReused = (zxid: bigint): boolean => {
    const [ownId, leaderId] = [own, leader].map((history) => findEpoch(history, zxid)?.id ?? 0n);
    return ownId !== 0n && leaderId !== 0n && ownId !== leaderId;
  };
  const lastCommit = [...listEpochsBefore(own, committedZxid).map(({ endZxid }) => endZxid), committedZxid]
    .filter((zxid) => getCounter(zxid) > 0)
    .at(-1);
  if (isReused(lastZxid)) return true;
  if (lastCommit === undefined || lastCommit <= leader.baseZxid) return false;
  const entry = findEpoch(leader, lastCommit);
  if (entry === undefined || isReused(lastCommit)) return true;
  return entry !== leader.epochs?.at(-1) && entry.endZxid < lastCommit;
}

/** Returns the identity under which a server whose log ends at `lastZxid` leads `epoch`. */
export function beginEpoch(
  history: HistoryId,
  lastZxid: bigint,
  epoch: number,
  random: () => number,
): HistoryId {
  // The list can come from a leader that had more data, and failed before it sent that data.
  const endedEpochs = [
    ...listEpochsBefore(history, lastZxid),
    { id: findEpoch(history, lastZxid)?.id ?? 0n, endZxid: lastZxid },
  ].filter(({ endZxid }) => getCounter(endZxid) > 0);
  const epochs = [...endedEpochs, { id: createRandomId(random), endZxid: makeZxid(epoch, 0) }];
  return { ...history, epochs: epochs.slice(-maxEpochEntries) };
}

function findEpoch({ epochs }: HistoryId, zxid: bigint): EpochEntry | undefined {
  return epochs?.find(({ endZxid }) => getEpoch(endZxid) === getEpoch(zxid));
}

function listEpochsBefore({ epochs }: HistoryId, zxid: bigint): EpochEntry[] {
  return (epochs ?? []).filter(({ endZxid }) => getEpoch(endZxid) < getEpoch(zxid));
}

/**
 * Creates the identity of data that has none.
 * @param endZxid The last logged zxid, or the start of a later epoch that the data has reached.
 */
export function createHistoryId(
  endZxid: bigint,
  tree: InheritedTree,
  firstEpoch: number,
  random: () => number,
): HistoryId {
  // The sessions of a standalone server, such as those of a health check, continue no other server's data.
  const isEmpty = !tree.hasClientData && getEpoch(endZxid) === 0;
  return {
    id: createRandomId(random),
    baseZxid: isEmpty ? 0n : endZxid,
    firstEpoch,
    originTimeMs: BigInt(tree.findFirstCreationMs()),
    epochs: [],
  };
}

function createRandomId(random: () => number): bigint {
  return BigInt(Math.floor(random() * Number.MAX_SAFE_INTEGER));
}

/** Returns where the data of a member ends, for `createHistoryId`. */
export function getEndZxid(lastLoggedZxid: bigint, currentEpoch: number): bigint {
  return getEpoch(lastLoggedZxid) < currentEpoch ? makeZxid(currentEpoch, 0) : lastLoggedZxid;
}

/** Gives a standalone server's data an identity, which it keeps if the server grows into an ensemble. */
export async function identifyStandaloneData(
  fileSystem: FileSystem,
  dir: string,
  { lastZxid, tree }: { readonly lastZxid: bigint; readonly tree: InheritedTree },
  random: () => number,
): Promise<HistoryRecord> {
  const record = await readHistoryRecord(fileSystem, dir);
  const currentEpoch = (await readValidEpochs(fileSystem, dir))?.current ?? 0;
  const epoch = Math.max(currentEpoch, getEpoch(lastZxid));
  const ownHistory = currentEpoch <= record.epoch ? record.history : null;
  if (ownHistory !== null && record.isCommitted && epoch <= record.epoch) return record;
  const history = ownHistory ?? createHistoryId(lastZxid, tree, getEpoch(lastZxid), random);
  const newRecord = { history, epoch, isCommitted: true, sharedConfigVersion: null };
  await writeHistoryRecord(fileSystem, dir, newRecord);
  return newRecord;
}
