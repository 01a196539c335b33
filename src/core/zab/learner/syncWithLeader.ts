import { JuteError } from "../../../../protocol/jute/juteError.ts";
import {
  appendOfferedSecret,
  decodeLeaderInfo,
  type SessionSecret,
  decodeMoveSummary,
  encodeAckEpoch,
  type MoveSummary,
} from "../../../../protocol/records/extensions.ts";
import {
  AckEpoch,
  ActivateInfo,
  InformAndActivate,
  LearnerInfo,
  learnerProtocolVersion,
  PacketType,
  packetTypeName,
  type QuorumPacket,
} from "../../../../protocol/records/quorum.ts";
import { formatHex, getCounter, getEpoch, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import { isNextZxid } from "../../storage/logGapsAndDuplicates.ts";
import { isMoreRecent, type StateSummary } from "../leader/epochAgreement.ts";
import { readConfig, readTxnConfig } from "../packetCodec.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { ProposedTxn, RoleListener, SyncHistory } from "../roleInterfaces.ts";

/** The state of a learner when it connects. */
export interface LearnerState {
  /** See `PasswordSwitch.onOffer`. */
  readonly offeredSecret?: SessionSecret | null;
  readonly sid: bigint;
  readonly isParticipant: boolean;
  /**
   * Whether this server is currently an observer but a voter in the proposed configuration. Defaults to
   * false.
   */
  readonly isPendingVoter?: boolean;
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  readonly lastLoggedZxid: bigint;
  /**
   * Whether this server's tree may be corrupt. If so, the server reports an empty log and accepts only a
   * snapshot.
   */
  readonly needsSnapshot: boolean;
  /** True if this server abstained in the election because it may be missing acknowledged writes. */
  readonly hasAbstained?: boolean;
  /**
   * The leader's epoch and last zxid when it was elected. If the leader was already established, its
   * `currentEpoch` equals the epoch that it sends in LEADERINFO.
   */
  readonly leader: StateSummary;
  /** The version of this server's committed configuration. */
  readonly configVersion: bigint;
  /**
   * The version of an uncommitted configuration that this server saw before its last election, if any. If
   * set, this server already has the preceding committed configuration, because the leader's vote included
   * it.
   */
  readonly proposedConfigVersion?: bigint;
}

/** Callbacks to the learner being synchronized. Implementations must not call back synchronously. */
export interface LearnerSyncListener extends Pick<
  RoleListener,
  "setLastSeenConfig" | "activateConfig" | "retention"
> {
  send(packet: QuorumPacket): void;
  /** Restarts the leader timeout after a local disk operation completes. */
  resetLeaderTimeout(): void;
  /**
   * Called when the learner is in sync. `proposals` have not been logged yet and must be processed like any
   * later proposal. The first `committedCount` of them are already committed.
   */
  onSyncComplete(proposals: readonly ProposedTxn[], committedCount: number, moves?: MoveSummary | null): void;
  /**
   * Closes the connection and returns to leader election. If `isDirty` is true, the in-memory tree differs
   * from the log and snapshots, and must be reloaded before anything else happens.
   */
  fail(reason: string, isDirty: boolean): void;
}

/**
 * Buffers the transactions received from the leader during synchronization that have not been logged yet, in
 * zxid order. Gaps are not allowed.
 *
 * A ZooKeeper leader can also send transactions that the learner already has. These duplicates are ignored:
 * - The leader starts queuing proposals, commits, and INFORMs before it reads the zxid of its snapshot.
 *   Anything it applies in between is in both the snapshot and the queue, so any transaction up to the
 *   snapshot's zxid can be repeated. ZooKeeper 3.4 also queues NEWLEADER before that point, so some
 *   duplicates arrive after NEWLEADER.
 * - After DIFF or TRUNC, ZooKeeper 3.4 or an observer master can send the last committed transaction twice.
 *   An older transaction is never repeated, and would indicate a different history.
 *
 * Every duplicate is committed, because the leader has already applied it. Sources:
 * LearnerHandler.syncFollower and run, Leader.startForwarding, and Follower.processPacket in ZooKeeper 3.9.6;
 * LearnerHandler.run in 3.4.14.
 */
class SyncBuffer {
  #txns: ProposedTxn[] = [];
  /** Number of leading entries in `#txns` that are committed. */
  #committedCount = 0;
  #committedBytes = 0;
  #lastZxid: bigint;
  #committedZxid: bigint;
  /** The oldest zxid that the leader may send again. */
  #minDuplicateZxid: bigint;
  /** The most recently proposed reconfiguration, recorded even if the proposal was a duplicate. */
  #reconfig: { readonly zxid: bigint; readonly config: QuorumConfig } | null = null;

  /** @param lastZxid The last zxid in the learner's log. */
  constructor(lastZxid: bigint) {
    this.#lastZxid = lastZxid;
    this.#committedZxid = lastZxid;
    this.#minDuplicateZxid = lastZxid;
  }

  /** Number of committed transactions still in the buffer. */
  get committedCount(): number {
    return this.#committedCount;
  }

  /** Size of the transactions that were committed since the last `takeCommitted`. */
  get committedBytes(): number {
    return this.#committedBytes;
  }

  /** The version of the most recently proposed configuration, or 0 if there is none. */
  get configVersion(): bigint {
    return this.#reconfig?.config.version ?? 0n;
  }

  /**
   * The zxid of the last committed transaction received from the leader. Initially, the last zxid that the
   * learner retains after any truncation or snapshot.
   */
  get committedZxid(): bigint {
    return this.#committedZxid;
  }

  /** All transactions still in the buffer. */
  get txns(): readonly ProposedTxn[] {
    return this.#txns;
  }

  /** Resets the end of the learner's history to `zxid`, after a truncation or after receiving a snapshot. */
  resetTo(zxid: bigint, isSnapshot: boolean): void {
    this.#lastZxid = zxid;
    this.#committedZxid = zxid;
    this.#minDuplicateZxid = isSnapshot ? 0n : zxid;
  }

  /** Returns whether `zxid` is a duplicate of a transaction that the learner already has. */
  isDuplicate(zxid: bigint): boolean {
    return zxid >= this.#minDuplicateZxid && zxid <= this.#lastZxid;
  }

  /**
   * Adds a proposal unless it is a duplicate. Returns null on success, or the reason for rejecting the
   * proposal.
   */
  addProposal(zxid: bigint, data: Uint8Array): string | null {
    const config = readTxnConfig(data);
    if (config !== null) this.#reconfig = { zxid, config };
    if (this.isDuplicate(zxid)) return null;
    if (!isNextZxid(this.#lastZxid, zxid))
      return `proposal ${formatHex(zxid)} does not follow ${formatHex(this.#lastZxid)}`;
    this.#lastZxid = zxid;
    this.#txns.push({ zxid, data });
    return null;
  }

  /**
   * Commits the oldest uncommitted proposal, ignoring duplicate commits. Returns null on success, or the
   * reason for rejecting the commit.
   */
  commit(zxid: bigint): string | null {
    if (this.isDuplicate(zxid) && zxid <= this.#committedZxid) return null;
    const oldestProposal = this.#txns.at(this.#committedCount);
    if (oldestProposal?.zxid !== zxid)
      return (
        `received COMMIT for ${formatHex(zxid)}, but the oldest pending proposal is ` +
        `${formatHex(oldestProposal?.zxid ?? 0n)}`
      );
    this.#committedZxid = zxid;
    this.#committedCount++;
    this.#committedBytes += estimatePacketBytes(oldestProposal);
    return null;
  }

  /**
   * Returns the configuration proposed at `zxid`, or null if `zxid` is not the most recent reconfiguration.
   */
  getConfig(zxid: bigint): QuorumConfig | null {
    return this.#reconfig?.zxid === zxid ? this.#reconfig.config : null;
  }

  /** Removes and returns the oldest `count` committed transactions. */
  takeCommitted(count = this.#committedCount): readonly ProposedTxn[] {
    const committed = this.#txns.slice(0, count);
    this.#txns = this.#txns.slice(count);
    this.#committedCount -= count;
    this.#committedBytes = 0;
    return committed;
  }
}

type SyncPhase =
  "new" | "awaitingLeaderInfo" | "accepting" | "awaitingSync" | "syncing" | "saving" | "ready" | "finished";

const emptyBytes = new Uint8Array(0);

/**
 * Maximum total size of the packets queued during a disk operation. At this limit, reading from the
 * connection pauses until they are processed.
 */
export const maxQueuedBytes = 1024 * 1024;
/** Size of the committed transactions at which they are applied without waiting for NEWLEADER. */
export const maxCommittedBytes = 4 * 1024 * 1024;
/** Per-packet overhead in bytes, counted in addition to the packet's data. */
const packetOverheadBytes = 100;

/**
 * The learner's side of discovery and synchronization, up to UPTODATE. The learner acknowledges only state
 * that it has persisted. The accepted epoch is persisted before ACKEPOCH. The log truncation or snapshot, the
 * missing transactions, and finally the current epoch are persisted before the ACK of NEWLEADER
 * (ZOOKEEPER-4643, ZOOKEEPER-4785). The same applies to observers.
 *
 * The inputs are `start()`, `handlePacket()`, `onConnectionLost()`, and the completion of each disk
 * operation. While `isBusy` is true, incoming packets are queued. While `isFull` is true, the caller must not
 * read from the connection. Source: Learner.registerWithLeader and syncWithLeader in ZooKeeper 3.9.6;
 * spec/peer.md#discovery, #learner-sync, and #known-defects.
 */
export class LearnerSync {
  readonly #state: LearnerState;
  readonly #history: SyncHistory;
  readonly #listener: LearnerSyncListener;
  #phase: SyncPhase = "new";
  #epoch = 0;
  /** The stored currentEpoch, or 0 if only NEWLEADER may advance it. */
  #currentEpoch: number;
  /** See `LearnerState.needsSnapshot`. Also true if the leader's history has another identity. */
  #needsSnapshot: boolean;
  #isBusy = false;
  #isReceivingSnapshot = false;
  #queuedPackets: QuorumPacket[] = [];
  #queuedBytes = 0;
  readonly #buffer: SyncBuffer;
  #lastLoggedZxid: bigint;
  /** Whether the in-memory tree differs from the state on disk. */
  #isDirty = false;
  /** The zxid of the snapshot received from the leader, or null if none was received. */
  #snapshotZxid: bigint | null = null;
  /** The configuration from NEWLEADER. It is activated on UPTODATE unless it is still uncommitted. */
  #leaderConfig: QuorumConfig | null = null;
  /** The version of this server's committed configuration. */
  #configVersion: bigint;

  constructor(state: LearnerState, history: SyncHistory, listener: LearnerSyncListener) {
    this.#state = state;
    this.#currentEpoch = state.currentEpoch;
    this.#needsSnapshot = state.needsSnapshot;
    this.#configVersion = state.configVersion;
    this.#history = history;
    this.#listener = listener;
    this.#buffer = new SyncBuffer(state.lastLoggedZxid);
    this.#lastLoggedZxid = state.lastLoggedZxid;
  }

  /** Whether a disk operation is in progress. Incoming packets are queued until it completes. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Whether the leader is sending a snapshot. */
  get isReceivingSnapshot(): boolean {
    return this.#isReceivingSnapshot;
  }

  /** The zxid of the last transaction in the log. */
  get lastLoggedZxid(): bigint {
    return this.#lastLoggedZxid;
  }

  /** Whether the leader has sent a snapshot. */
  get hasSnapshot(): boolean {
    return this.#snapshotZxid !== null;
  }

  /** The version of the configuration in NEWLEADER if it is not committed yet; otherwise null. */
  get proposedConfigVersion(): bigint | null {
    const version = this.#leaderConfig?.version ?? 0n;
    // The leader commits an inherited or initial configuration before UPTODATE, without a transaction.
    if (getEpoch(version) !== this.#epoch || getCounter(version) === 0) return null;
    // Treat the version in this server's config file as committed even if it is ahead of the log. This
    // happens if the data directory was wiped but the config file was kept.
    if (version === this.#state.configVersion) return null;
    return version > this.#buffer.committedZxid ? version : null;
  }

  /** Whether the queued packets have reached the size limit. */
  get isFull(): boolean {
    return this.#phase !== "finished" && this.#queuedBytes >= maxQueuedBytes;
  }

  /** The leader's epoch, once it has been received. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Identifies this server to the leader. Called once the connection is established. */
  start(): void {
    const { sid, isParticipant, acceptedEpoch, configVersion } = this.#state;
    this.#phase = "awaitingLeaderInfo";
    const data = LearnerInfo.encode({ sid, protocolVersion: learnerProtocolVersion, configVersion });
    this.#send(
      isParticipant ? PacketType.FOLLOWERINFO : PacketType.OBSERVERINFO,
      makeZxid(acceptedEpoch, 0),
      appendOfferedSecret(data, this.#state.offeredSecret ?? null),
    );
  }

  handlePacket(packet: QuorumPacket): void {
    if (this.#phase === "finished") return;
    if (!this.#isBusy) return this.#processPacket(packet);
    this.#queuedPackets.push(packet);
    this.#queuedBytes += estimatePacketBytes(packet);
  }

  /**
   * Starts queuing incoming packets for the duration of a disk operation. Returns the completion callback,
   * which calls `next` and then processes the queue.
   */
  #beginDiskOperation(next: () => void): () => void {
    assert(!this.#isBusy, "another disk operation is already in progress");
    this.#isBusy = true;
    return () => {
      if (this.#phase === "finished") return;
      assert(this.#isBusy, "disk operation completed, but none was in progress");
      this.#isBusy = false;
      this.#listener.resetLeaderTimeout();
      next();
      this.#drainQueue();
    };
  }

  /** Handles a lost connection. */
  onConnectionLost(reason: string): void {
    if (this.#phase !== "finished") this.#fail(reason);
  }

  /** Aborts synchronization. Later packets and completions of pending disk operations are ignored. */
  stop(): void {
    this.#phase = "finished";
    this.#queuedPackets = [];
  }

  #drainQueue(): void {
    let processedCount = 0;
    while (processedCount < this.#queuedPackets.length && !this.#isBusy && this.#phase !== "finished") {
      const packet = this.#queuedPackets[processedCount++];
      this.#queuedBytes -= estimatePacketBytes(packet);
      this.#processPacket(packet);
    }
    this.#queuedPackets = this.#phase === "finished" ? [] : this.#queuedPackets.slice(processedCount);
  }

  #processPacket(packet: QuorumPacket): void {
    try {
      this.#dispatch(packet);
      if (this.#phase === "syncing" && this.#buffer.committedBytes >= maxCommittedBytes)
        this.#applyCommitted();
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.#fail(`cannot decode ${packetTypeName(packet.type)} from the leader: ${error.message}`);
    }
  }

  #dispatch(packet: QuorumPacket): void {
    // A leader also pings learners that are not in sync yet.
    if (packet.type === PacketType.PING) return;
    switch (this.#phase) {
      case "awaitingLeaderInfo":
        return this.#handleLeaderInfo(packet);
      case "awaitingSync":
        return this.#handleSyncStart(packet);
      case "syncing":
      case "ready":
        return this.#handleSyncPacket(packet);
      default:
        return this.#fail(`unexpected ${packetTypeName(packet.type)} packet`);
    }
  }

  #handleLeaderInfo({ type, zxid, data }: QuorumPacket): void {
    if (type !== PacketType.LEADERINFO)
      return this.#fail(`expected LEADERINFO but received ${packetTypeName(type)}`);
    const { acceptedEpoch, currentEpoch, leader, hasAbstained = false } = this.#state;
    this.#epoch = getEpoch(zxid);
    const { history, secret } = decodeLeaderInfo(data);
    const admission = this.#history.admitLeader?.(history, this.#epoch);
    if (admission === "reject") return this.#fail("the leader's data belongs to another history");
    this.#needsSnapshot ||= admission === "snapshot";
    if (this.#epoch < acceptedEpoch)
      return this.#fail(
        `the leader's epoch ${this.#epoch} is older than the accepted epoch ${acceptedEpoch}`,
      );
    if (this.#isAheadOfLeader())
      return this.#fail("the leader may be missing transactions that this server has logged");
    this.#history.adoptSecret?.(secret);
    if (this.#epoch === acceptedEpoch) return this.#sendAckEpoch(-1);
    this.#phase = "accepting";
    // Exclude a server that abstained from the epoch quorum only if the leader is not established yet. An
    // established leader no longer needs that quorum, so it receives a normal ACKEPOCH, as in ZooKeeper.
    const isExcludedFromQuorum = hasAbstained && leader.currentEpoch !== this.#epoch;
    const done = this.#beginDiskOperation(() => this.#sendAckEpoch(isExcludedFromQuorum ? -1 : currentEpoch));
    this.#history.writeEpoch("accepted", this.#epoch, done);
  }

  /**
   * Returns true if this server's log is ahead of the leader's. Normally the leader performs this check while
   * it establishes its epoch. A server that needs a snapshot reports an empty log, so it must perform the
   * check itself. Otherwise, this server's ACK could establish a leader that discards transactions this
   * server has logged.
   */
  #isAheadOfLeader(): boolean {
    const { isParticipant, isPendingVoter = false } = this.#state;
    const { leader, currentEpoch, lastLoggedZxid: lastZxid } = this.#state;
    const isVoter = isParticipant || isPendingVoter;
    if (!this.#needsSnapshot || !isVoter || leader.currentEpoch === this.#epoch) return false;
    return isMoreRecent({ currentEpoch, lastZxid }, leader);
  }

  /**
   * Sends ACKEPOCH. A `currentEpoch` of -1 excludes this server from the leader's quorum. Pass -1 if the
   * epoch was already accepted, so that this server is not counted twice. Also pass -1 if this server has
   * abstained, because it then cannot confirm that the leader has every committed transaction.
   */
  #sendAckEpoch(currentEpoch: number): void {
    this.#phase = "awaitingSync";
    const moves = this.#listener.retention?.reportMoves(this.#epoch);
    const data =
      moves === undefined ? AckEpoch.encode({ currentEpoch }) : encodeAckEpoch(currentEpoch, moves);
    this.#send(PacketType.ACKEPOCH, this.#needsSnapshot ? 0n : this.#state.lastLoggedZxid, data);
  }

  #handleSyncStart({ type, zxid }: QuorumPacket): void {
    this.#phase = "syncing";
    if (this.#needsSnapshot && type !== PacketType.SNAP)
      return this.#fail(
        `expected SNAP because the local tree may be corrupt, but received ${packetTypeName(type)}`,
      );
    switch (type) {
      case PacketType.DIFF:
        return this.#history.applyDeferredTxns();
      case PacketType.TRUNC:
        return this.#truncate(zxid);
      case PacketType.SNAP:
        return this.#receiveSnapshot(zxid);
      default:
        return this.#fail(`expected DIFF, TRUNC or SNAP but received ${packetTypeName(type)}`);
    }
  }

  #truncate(zxid: bigint): void {
    this.#isDirty = true;
    const done = this.#beginDiskOperation(() => {
      this.#resetTo(zxid, false);
      this.#isDirty = false;
    });
    this.#history.truncate(zxid, (isTruncated, hasKeptTree) => {
      // Loading the files may reveal that logs were lost.
      if (hasKeptTree !== true) this.#currentEpoch = 0;
      if (isTruncated || this.#phase === "finished") return done();
      this.#isDirty = false;
      this.#fail(
        `cannot truncate to ${formatHex(zxid)} because the local files do not cover that zxid; a ` +
          "snapshot is required",
      );
    });
  }

  #receiveSnapshot(zxid: bigint): void {
    this.#isDirty = true;
    this.#isReceivingSnapshot = true;
    const done = this.#beginDiskOperation(() => {
      this.#isReceivingSnapshot = false;
      this.#resetTo(zxid, true);
      this.#snapshotZxid = zxid;
    });
    this.#history.receiveSnapshot(zxid, done);
  }

  #resetTo(zxid: bigint, isSnapshot: boolean): void {
    this.#lastLoggedZxid = zxid;
    this.#buffer.resetTo(zxid, isSnapshot);
  }

  #handleSyncPacket(packet: QuorumPacket): void {
    const { type, zxid, data } = packet;
    switch (type) {
      case PacketType.PROPOSAL:
        return this.#handleProposal(zxid, data ?? emptyBytes);
      case PacketType.COMMIT:
        return this.#commit(zxid);
      case PacketType.COMMITANDACTIVATE:
        return this.#commitAndActivate(zxid, ActivateInfo.decode(data ?? emptyBytes).designatedLeader);
      case PacketType.INFORM:
        this.#handleProposal(zxid, data ?? emptyBytes);
        return this.#commit(zxid);
      case PacketType.INFORMANDACTIVATE: {
        const { designatedLeader, txn } = InformAndActivate.decode(data ?? emptyBytes);
        this.#handleProposal(zxid, txn);
        return this.#commitAndActivate(zxid, designatedLeader);
      }
      case PacketType.NEWLEADER:
        return this.#handleNewLeader(packet);
      case PacketType.UPTODATE:
        return this.#handleUpToDate(data);
      default:
        return this.#fail(`unexpected ${packetTypeName(type)} packet`);
    }
  }

  #handleProposal(zxid: bigint, data: Uint8Array): void {
    if (this.#phase === "finished") return;
    const isDuplicate = this.#buffer.isDuplicate(zxid);
    const rejectionReason = this.#buffer.addProposal(zxid, data);
    if (rejectionReason !== null) return this.#fail(rejectionReason);
    // The leader expects an ACK for every proposal that it sends after NEWLEADER.
    if (isDuplicate && this.#phase === "ready" && this.#state.isParticipant)
      this.#send(PacketType.ACK, zxid, null);
  }

  #commit(zxid: bigint): void {
    if (this.#phase === "finished") return;
    const rejectionReason = this.#buffer.commit(zxid);
    if (rejectionReason !== null) this.#fail(rejectionReason);
  }

  #commitAndActivate(zxid: bigint, designatedLeader: bigint): void {
    const config = this.#buffer.getConfig(zxid);
    this.#commit(zxid);
    if (config !== null && !this.#isFinished()) this.#activateConfig(config, designatedLeader, zxid);
  }

  #activateConfig(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): void {
    if (config.version > this.#configVersion) this.#configVersion = config.version;
    if (this.#listener.activateConfig(config, designatedLeader, zxid))
      this.#fail("the new configuration changes this server's role or leader");
  }

  /**
   * Frees the buffer during a long sync. If the sync then fails, the log ends within the leader's history, as
   * it does after a crash during NEWLEADER, and the next DIFF continues from there.
   */
  #applyCommitted(): void {
    const buffer = this.#buffer;
    // Leave a transaction for `saveSnapshot`, which checks the digest of the last one.
    if (this.hasSnapshot)
      return this.#history.applyToSnapshot(buffer.takeCommitted(buffer.committedCount - 1));
    // The log must not get ahead of the stored configuration, which may be incomplete until NEWLEADER. The
    // vote of a leader that is not established lacks the configuration that it is about to activate.
    const canInheritConfig = this.#configVersion !== 0n && this.#state.leader.currentEpoch !== this.#epoch;
    if (canInheritConfig || buffer.configVersion > this.#configVersion) return;
    const { committedZxid } = buffer;
    const done = this.#beginDiskOperation(() => this.#onBatchLogged(committedZxid));
    this.#history.logAndApply(buffer.takeCommitted(), done);
  }

  /**
   * Advances currentEpoch by the rule of `loadEpochs`, because ZooKeeper cannot start from a log that is in a
   * later epoch.
   */
  #onBatchLogged(zxid: bigint): void {
    this.#lastLoggedZxid = zxid;
    if (this.#currentEpoch === 0 || getEpoch(zxid) <= this.#currentEpoch) return;
    const done = this.#beginDiskOperation(() => (this.#currentEpoch = getEpoch(zxid)));
    this.#history.writeEpoch("current", getEpoch(zxid), done);
  }

  #handleNewLeader({ zxid, data }: QuorumPacket): void {
    if (this.#phase !== "syncing" || zxid !== makeZxid(this.#epoch, 0))
      return this.#fail(`unexpected NEWLEADER packet with zxid 0x${zxid.toString(16)}`);
    this.#phase = "saving";
    // Leaders older than ZooKeeper 3.5 do not send a configuration.
    if (data !== null && data.length > 1) {
      this.#leaderConfig = readConfig(data);
      // ZooKeeper can send a proposed configuration in NEWLEADER. This server may
      // have missed the committed configuration, which it needs before it stores the new history. Return to
      // leader election once, because the leader's vote includes the committed configuration.
      const proposedVersion = this.proposedConfigVersion;
      if (proposedVersion !== null && proposedVersion !== this.#state.proposedConfigVersion)
        return this.#fail(
          `the leader's configuration (version ${proposedVersion.toString(16)}) is not committed yet`,
        );
      this.#listener.setLastSeenConfig(this.#leaderConfig);
    }
    const committedTxns = this.#buffer.takeCommitted();
    const syncedZxid = committedTxns.at(-1)?.zxid ?? this.#lastLoggedZxid;
    const done = (): void => {
      this.#lastLoggedZxid = syncedZxid;
      this.#isDirty = false;
      this.#saveCurrentEpoch();
    };
    if (this.hasSnapshot)
      this.#history.saveSnapshot(syncedZxid, committedTxns, this.#beginDiskOperation(done));
    else if (committedTxns.length > 0)
      this.#history.logAndApply(committedTxns, this.#beginDiskOperation(done));
    else this.#saveCurrentEpoch();
  }

  #saveCurrentEpoch(): void {
    const done = this.#beginDiskOperation(() => {
      this.#phase = "ready";
      this.#ackNewLeader();
    });
    this.#history.writeEpoch("current", this.#epoch, done);
  }

  #handleUpToDate(data: Uint8Array | null): void {
    if (this.#phase !== "ready") return this.#fail("received UPTODATE before NEWLEADER");
    const moves = (this.#listener.retention ?? null) === null ? null : decodeMoveSummary(data);
    // DIFFERS: ZooKeeper also activates an uncommitted configuration and propagates it in its votes.
    if (this.#leaderConfig !== null && this.proposedConfigVersion === null)
      this.#activateConfig(this.#leaderConfig, null, makeZxid(this.#epoch, 0));
    if (this.#isFinished()) return;
    this.#phase = "finished";
    this.#ackNewLeader();
    this.#listener.onSyncComplete(this.#buffer.txns, this.#buffer.committedCount, moves);
  }

  #isFinished(): boolean {
    return this.#phase === "finished";
  }

  #ackNewLeader(): void {
    assert(!this.#isDirty, "cannot acknowledge NEWLEADER before the history is on disk");
    this.#send(PacketType.ACK, makeZxid(this.#epoch, 0), null);
  }

  #send(type: PacketType, zxid: bigint, data: Uint8Array | null): void {
    assert(!this.#isBusy, "packet sent while a disk operation is in progress");
    this.#listener.send({ type, zxid, data, authinfo: null });
  }

  #fail(reason: string): void {
    this.stop();
    this.#listener.fail(reason, this.#isDirty);
  }
}

function estimatePacketBytes({ data }: Pick<QuorumPacket, "data">): number {
  return packetOverheadBytes + (data?.length ?? 0);
}
