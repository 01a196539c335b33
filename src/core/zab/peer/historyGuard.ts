import {
  noVote,
  PeerState,
  type HistoryId,
  type Notification,
} from "../../../../protocol/records/election.ts";
import { formatHex, getCounter, getEpoch } from "../../../../protocol/zxidAndHex.ts";
import { formatServerList } from "../../metrics/healthChecks.ts";
import type { EpochKind } from "../../storage/epochFiles.ts";
import { formatHistoryRecord, type HistoryRecord } from "../../storage/historyFile.ts";
import type { ElectionConfig } from "../election/types.ts";
import {
  beginEpoch,
  compareHistories,
  createHistoryId,
  getEndZxid,
  hasForked,
  type HistoryRelation,
} from "../historyIdentity.ts";
import { readTxnTime } from "../packetCodec.ts";
import type { LeaderAdmission } from "../roleInterfaces.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerIo } from "./peerIo.ts";

/** How many znodes are looked up in a leader's snapshot, to learn whether it has the same origin. */
const sampleZnodeCount = 100;
const maxInFlightMs = 1000;

/**
 * Keeps a member from supporting or joining a leader with another history, and maintains the identity of its
 * own. Where the identities prove nothing, it copies the data that a synchronization may discard. An unlisted
 * observer only mirrors its leader, so none of this applies to it.
 */
export class HistoryGuard {
  readonly #data: PeerData;
  readonly #io: Pick<PeerIo, "disk" | "report">;
  /** The identity in each member's latest notification. */
  readonly #historyBySid = new Map<bigint, HistoryId>();
  /** The identity of the current or last leader, which can be this member. */
  #leaderHistory: HistoryId | null = null;
  /** Returns a zxid that this member knows to be committed, or 0. */
  getCommittedZxid = (): bigint => 0n;
  #originCheck: { readonly timeMs: bigint; readonly lastZxid: bigint; readonly isMissing: boolean } | null =
    null;
  #relation: HistoryRelation = "safe";
  /** See `hasForked`. */
  #hasForked = false;
  /** See `#canLackWrites`. */
  #lacksWrites = false;
  /** The leader's last zxid at its election. */
  #leaderZxid = 0n;
  /** The end of the data that a leader's snapshot is replacing, and how its early znodes were created. */
  #replacedData = { lastZxid: 0n, creationByPath: new Map<string, string | null>() };

  constructor(data: PeerData, io: Pick<PeerIo, "disk" | "report">) {
    this.#data = data;
    this.#io = io;
  }

  /** The identity of this member's data, or null if it is unknown. */
  get history(): HistoryId | null {
    return this.#data.historyRecord.history;
  }

  #compare(remote: HistoryId | null): HistoryRelation {
    const { historyRecord, lastZxid, tree, dataLoss, unlistedObserver } = this.#data;
    if (unlistedObserver !== null) return "safe";
    const history = historyRecord.isCommitted ? historyRecord.history : null;
    // A test znode that was deleted again must not keep a new standalone server from joining an ensemble.
    const hasClientData = getEpoch(lastZxid) === 0 ? tree.hasClientData : tree.hasHadClientData;
    // An operator may still recover corrupt files, or mount the logs.
    const hasHiddenData = history !== null && (dataLoss === "corrupt" || dataLoss === "lostLogs");
    return compareHistories(
      {
        history,
        lastZxid,
        committedZxid: this.getCommittedZxid(),
        hasClientData: hasHiddenData || hasClientData,
        lacksOrigin: (timeMs) => !hasHiddenData && this.#lacksOrigin(timeMs),
      },
      remote,
    );
  }

  #lacksOrigin(timeMs: bigint): boolean {
    const { tree, lastZxid } = this.#data;
    // Each vote asks again, and the answer takes a scan of the tree.
    if (this.#originCheck?.timeMs !== timeMs || this.#originCheck.lastZxid !== lastZxid) {
      const hasOrigin = timeMs > 0n && tree.findFirstCreationMs(Number(timeMs)) === Number(timeMs);
      this.#originCheck = { timeMs, lastZxid, isMissing: !hasOrigin && tree.findFirstCreationMs() > 0 };
    }
    return this.#originCheck.isMissing;
  }

  // ---- elections ------------------------------------------------------------------------------------

  /** Records the identity in a member's notification. Returns true if it has just become another history. */
  onNotification(sid: bigint, history: HistoryId | undefined): boolean {
    const hadOtherHistory = this.#hasOtherHistory(sid);
    if (history === undefined) this.#historyBySid.delete(sid);
    else this.#historyBySid.set(sid, history);
    return !hadOtherHistory && this.#hasOtherHistory(sid);
  }

  onConnectionLost(sid: bigint): void {
    this.#historyBySid.delete(sid);
  }

  #hasOtherHistory(sid: bigint): boolean {
    const history = this.#historyBySid.get(sid);
    return history !== undefined && this.#compare(history) === "other";
  }

  /**
   * Removes what a notification from `sid` says in favor of another history. The rest still counts, so that
   * the sender shares this member's rounds, receives its replies, and can vote for it.
   */
  filterNotification(sid: bigint, notification: Notification, localSid: bigint): Notification {
    const filtered = this.#hasOtherHistory(sid) ? { ...notification, config: "" } : notification;
    if (!this.#hasOtherHistory(notification.leader)) return filtered;
    const state = notification.state === PeerState.LOOKING ? PeerState.LOOKING : PeerState.OBSERVING;
    // This is how a server without a candidate votes.
    return { ...filtered, state, leader: localSid, zxid: noVote, peerEpoch: noVote };
  }

  /** Names the members that have another history, with advice for the operator. Null if there are none. */
  get conflict(): string | null {
    const sids = [...this.#historyBySid.keys()].filter((sid) => this.#hasOtherHistory(sid));
    if (sids.length === 0) return null;
    return (
      `this server's data belongs to another history than that of ${formatServerList(sids.toSorted((a, b) => Number(a - b)))}, ` +
      "so it keeps its files and does not join that history. Check dataDir, the mounted volumes and the " +
      "server.N lines. If they are right, decide which data to keep: stop the members that have the other " +
      "data, move version-2 out of their dataDir and dataLogDir, and start them again"
    );
  }

  // ---- roles ----------------------------------------------------------------------------------------

  onElected(leaderZxid: bigint): void {
    this.#leaderZxid = leaderZxid;
  }

  /** Returns the identity under which this member leads `epoch`, which is new if its data has none. */
  chooseHistory(lastLoggedZxid: bigint, epoch: number, random: () => number): HistoryId {
    const { tree, epochs } = this.#data;
    const endZxid = getEndZxid(lastLoggedZxid, epochs.current);
    const history = this.history ?? createHistoryId(endZxid, tree, epoch, random);
    this.#leaderHistory = beginEpoch(history, lastLoggedZxid, epoch, random);
    this.#hasForked = false;
    return this.#leaderHistory;
  }

  /** See `SyncHistory.admitLeader`. */
  admitLeader(history: HistoryId | null, epoch: number): LeaderAdmission {
    this.#relation = this.#compare(history);
    if (this.#relation === "other") return "reject";
    if (this.#data.unlistedObserver !== null) return "sync";
    const inheritedZxid = this.#relation === "shorter" ? history?.baseZxid : undefined;
    const { lastZxid } = this.#data;
    this.#hasForked =
      history !== null &&
      history.id === this.history?.id &&
      hasForked(this.history, history, { lastZxid, committedZxid: this.getCommittedZxid() });
    this.#lacksWrites = this.#hasForked || this.#canLackWrites(inheritedZxid ?? this.#leaderZxid, epoch);
    this.#leaderHistory = history;
    // The same zxid can name different transactions in two histories.
    const isAmbiguous =
      history !== null &&
      history.id !== this.history?.id &&
      (this.history !== null || history.baseZxid === 0n);
    return this.#hasForked || (isAmbiguous && lastZxid > 0n) ? "snapshot" : "sync";
  }

  /** Returns whether the leader of `epoch`, whose data ended at `leaderZxid`, may lack committed writes. */
  #canLackWrites(leaderZxid: bigint, epoch: number): boolean {
    const { tree, lastZxid, committedLog } = this.#data;
    const isMissing = (zxid: bigint): boolean =>
      zxid > leaderZxid && getCounter(zxid) > 0 && getEpoch(zxid) < epoch;
    if (!tree.hasClientData) return false;
    if (isMissing(this.getCommittedZxid())) return true;
    if (this.#relation === "safe" || !isMissing(lastZxid)) return false;
    // ZooKeeper records no commits, but a leader that stops under load has only its last writes in flight.
    const [commonTimeMs, lastTimeMs] = [leaderZxid, lastZxid].map((zxid) => {
      const txn = Array.from(committedLog).find((proposal) => proposal.zxid === zxid);
      return txn === undefined ? Number.NaN : Number(readTxnTime(txn.data));
    });
    return !(lastTimeMs - commonTimeMs <= maxInFlightMs);
  }

  /**
   * Returns the record to store with an epoch, or null if it is unchanged. The leader's identity is adopted
   * with its history. If the member already has it, the record covers the epoch from the start, so that an
   * interrupted synchronization does not lose it.
   */
  prepareRecord(kind: EpochKind, epoch: number): HistoryRecord | null {
    const record = this.#data.historyRecord;
    const history = this.#leaderHistory;
    if (history?.id !== record.history?.id)
      return kind === "current" ? this.#update({ history, epoch, isCommitted: false }) : null;
    // The epochs of a fork are adopted only with its data. Otherwise, that would cost a second write.
    const isAdopted = kind === "current" || !this.#hasForked;
    return this.#update({
      history: isAdopted ? history : record.history,
      epoch: Math.max(epoch, record.epoch),
    });
  }

  /** Called when this member starts serving clients, and when it activates a configuration afterward. */
  onServing({ votingMembers, version }: ElectionConfig, localSid: bigint): void {
    const sharedConfigVersion = [...votingMembers].some((sid) => sid !== localSid) ? version : null;
    if (this.#data.unlistedObserver === null) this.#store({ isCommitted: true, sharedConfigVersion });
  }

  /** Writes the record again after another process has deleted its file. */
  rewriteRecord(): void {
    if (this.#data.unlistedObserver === null) this.#io.disk.writeHistoryRecord(this.#data.historyRecord);
  }

  #update(changes: Partial<HistoryRecord>): HistoryRecord | null {
    const previousText = formatHistoryRecord(this.#data.historyRecord);
    const record = { ...this.#data.historyRecord, ...changes };
    this.#data.historyRecord = record;
    return formatHistoryRecord(record) === previousText ? null : record;
  }

  #store(changes: Partial<HistoryRecord>): void {
    const record = this.#update(changes);
    if (record !== null) this.#io.disk.writeHistoryRecord(record);
  }

  // ---- discarding data ------------------------------------------------------------------------------
  // The disk runs its operations in order, so these precede the operation that the caller starts next.

  /** Called before the transactions after `zxid`, which the tree has applied, are truncated. */
  beforeTruncate(zxid: bigint): void {
    if (this.#relation !== "safe" || this.#lacksWrites || this.#discardsCommits(zxid))
      this.#copyData(this.#data.lastZxid);
  }

  /**
   * Returns whether a synchronization to `zxid` ends before a known commit. The leader's election does
   * not show this if its history has had later epochs.
   */
  #discardsCommits(zxid: bigint): boolean {
    const committedZxid = this.getCommittedZxid();
    return this.#data.tree.hasClientData && getCounter(committedZxid) > 0 && zxid < committedZxid;
  }

  /**
   * Called before a leader's snapshot at `zxid` replaces the tree.
   * @param hasDiverged Whether the tree has a digest mismatch, as it has after a DIFF from another history.
   */
  beforeReceiveSnapshot(zxid: bigint, hasDiverged: boolean): void {
    const { tree, lastZxid, corruption } = this.#data;
    // Only the digests show a fork within one epoch. Those of ZooKeeper can be wrong.
    const hasOtherTxns = hasDiverged && corruption === null && this.#leaderHistory !== null;
    this.#lacksWrites ||= hasOtherTxns || this.#discardsCommits(zxid);
    const isSafe = this.#relation === "safe" && !this.#lacksWrites && !hasDiverged;
    const paths = isSafe ? [] : tree.listEarlyZnodes(sampleZnodeCount);
    const creationByPath = new Map(paths.map((path) => [path, tree.describeCreation(path)]));
    this.#replacedData = { lastZxid, creationByPath };
  }

  /** Called before a leader's snapshot is stored at `zxid`. */
  beforeSaveSnapshot(zxid: bigint): void {
    const { lastZxid, creationByPath } = this.#replacedData;
    const { tree } = this.#data;
    const hasSameOrigin = [...creationByPath].some(
      ([path, creation]) => tree.describeCreation(path) === creation,
    );
    const canLoseWrites = this.#lacksWrites || zxid < lastZxid || !hasSameOrigin;
    if (creationByPath.size > 0 && canLoseWrites) this.#copyData(lastZxid);
    // After a crash, the leader's data must not have this member's former identity.
    if (this.history?.id !== this.#leaderHistory?.id) this.#store({ history: null, isCommitted: false });
  }

  #copyData(lastZxid: bigint): void {
    this.#io.disk.copyCurrentData(lastZxid, (dir) =>
      this.#io.report(
        "warn",
        `this server cannot verify that the leader has all of its transactions, so it has copied its data up to ` +
          `${formatHex(lastZxid)} to ${dir}. This can happen without a loss, as during a migration or an upgrade. ` +
          `Only if clients miss acknowledged writes, zabra restore ${dir} shows the differences and can bring ` +
          "them back. Delete the copy when you no longer need it",
      ),
    );
  }
}
