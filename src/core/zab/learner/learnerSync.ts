import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { counterOf, epochOf, formatHex, zxidOf } from "../../../../protocol/longs.ts";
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
import { assert } from "../../assert.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import { keep } from "../../copyBytes.ts";
import { isMoreRecent } from "../discovery/epochAgreement.ts";
import type { SyncHistory } from "../roleOwner.ts";
import { readConfig } from "./configTxn.ts";
import { ReceivedTxns } from "./receivedTxns.ts";
import type { LearnerState, SyncingLearner } from "./syncingLearner.ts";

type Phase = "new" | "called" | "accepting" | "choosing" | "syncing" | "saving" | "ready" | "over";

const nothing = new Uint8Array(0);

/**
 * Maximum total size of the packets queued during a disk operation. At this limit, reading from the
 * connection pauses until they are processed.
 */
export const waitingBytesMax = 1024 * 1024;
/** Per-packet overhead in bytes, counted in addition to the packet's data. */
const packetBytes = 100;

/**
 * The learner's side of discovery and synchronization, up to UPTODATE. The learner acknowledges only state
 * that it has persisted. The accepted epoch is persisted before ACKEPOCH. The log truncation or snapshot, the
 * missing transactions, and finally the current epoch are persisted before the ACK of NEWLEADER
 * (ZOOKEEPER-4643, ZOOKEEPER-4785). The same applies to observers.
 *
 * The inputs are `begin`, `packet`, `lost`, and the completion of each history update. While `isBusy` is
 * true, incoming packets are queued. While `isFull` is true, the caller must not read from the connection.
 * Source: Learner.registerWithLeader and syncWithLeader in ZooKeeper 3.9.6; spec/peer.md#discovery,
 * #learner-sync, and #known-defects.
 */
export class LearnerSync {
  readonly #state: LearnerState;
  readonly #history: SyncHistory;
  readonly #learner: SyncingLearner;
  #phase: Phase = "new";
  #epoch = 0;
  #isBusy = false;
  #isReceiving = false;
  #waiting: QuorumPacket[] = [];
  #waitingBytes = 0;
  readonly #received: ReceivedTxns;
  #lastLoggedZxid: bigint;
  /** Whether the in-memory tree differs from the state on disk. */
  #isDirty = false;
  /** The zxid of the snapshot received from the leader, or null if none was received. */
  #snapshotZxid: bigint | null = null;
  /** The configuration from NEWLEADER. It is activated on UPTODATE unless it is still uncommitted. */
  #leaderConfig: QuorumConfig | null = null;

  constructor(state: LearnerState, history: SyncHistory, learner: SyncingLearner) {
    this.#state = state;
    this.#history = history;
    this.#learner = learner;
    this.#received = new ReceivedTxns(state.lastLoggedZxid);
    this.#lastLoggedZxid = state.lastLoggedZxid;
  }

  /** Whether a disk operation is in progress. Incoming packets are queued until it completes. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Whether the leader is sending a snapshot. */
  get isReceiving(): boolean {
    return this.#isReceiving;
  }

  /** The zxid of the last transaction in the log and the tree. */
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
    if (epochOf(version) !== this.#epoch || counterOf(version) === 0) return null;
    // A configuration file can outlive the data directory, in which case zxids start over.
    if (version === this.#state.configVersion) return null;
    return version > this.#received.committedZxid ? version : null;
  }

  /** Whether the queued packets have reached the size limit. */
  get isFull(): boolean {
    return this.#phase !== "over" && this.#waitingBytes >= waitingBytesMax;
  }

  /** The leader's epoch, once it has been received. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Identifies this server to the leader. Called once the connection is established. */
  begin(): void {
    const { sid, isParticipant, acceptedEpoch, configVersion } = this.#state;
    this.#phase = "called";
    const data = LearnerInfo.encode({ sid, protocolVersion: learnerProtocolVersion, configVersion });
    this.#send(
      isParticipant ? PacketType.FOLLOWERINFO : PacketType.OBSERVERINFO,
      zxidOf(acceptedEpoch, 0),
      data,
    );
  }

  packet(packet: QuorumPacket): void {
    if (this.#phase === "over") return;
    if (!this.#isBusy) return this.#take(packet);
    const { data } = packet;
    this.#waiting.push({ ...packet, data: data === null ? null : keep(data) });
    this.#waitingBytes += bytesOf(packet);
  }

  /**
   * Returns the `done` callback for the next history update. The callback invokes `next`, and incoming
   * packets are queued until then.
   */
  #onDisk(next: () => void): () => void {
    assert(!this.#isBusy, "the disk was given a step before it had done the last one");
    this.#isBusy = true;
    return () => {
      if (this.#phase === "over") return;
      assert(this.#isBusy, "the disk has done a step that no one asked for");
      this.#isBusy = false;
      this.#learner.heardFromLeader();
      next();
      this.#takeWaiting();
    };
  }

  /** Handles a lost connection. */
  lost(reason: string): void {
    if (this.#phase !== "over") this.#fail(reason);
  }

  /** Ends the role. Later packets and the completion of in-progress updates are ignored. */
  end(): void {
    this.#phase = "over";
    this.#waiting = [];
  }

  #takeWaiting(): void {
    let taken = 0;
    while (taken < this.#waiting.length && !this.#isBusy && this.#phase !== "over") {
      const packet = this.#waiting[taken++];
      this.#waitingBytes -= bytesOf(packet);
      this.#take(packet);
    }
    this.#waiting = this.#phase === "over" ? [] : this.#waiting.slice(taken);
  }

  #take(packet: QuorumPacket): void {
    try {
      this.#takeReadable(packet);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.#fail(`${packetTypeName(packet.type)} of the leader cannot be read: ${error.message}`);
    }
  }

  #takeReadable(packet: QuorumPacket): void {
    // A leader also pings learners that are not in sync yet.
    if (packet.type === PacketType.PING) return;
    switch (this.#phase) {
      case "called":
        return this.#onLeaderInfo(packet);
      case "choosing":
        return this.#onChoice(packet);
      case "syncing":
      case "ready":
        return this.#onSync(packet);
      default:
        return this.#fail(`${packetTypeName(packet.type)} came out of turn`);
    }
  }

  #onLeaderInfo({ type, zxid }: QuorumPacket): void {
    if (type !== PacketType.LEADERINFO) return this.#fail(`${packetTypeName(type)} instead of LEADERINFO`);
    const { acceptedEpoch, currentEpoch, leader, isDamaged = false, hasAbstained = false } = this.#state;
    this.#epoch = epochOf(zxid);
    if (this.#epoch < acceptedEpoch)
      return this.#fail(
        `the leader's epoch ${this.#epoch} is older than ${acceptedEpoch}, which was accepted`,
      );
    if (this.#isAheadOfLeader()) return this.#fail("the leader has not all that this server has logged");
    if (this.#epoch === acceptedEpoch) return this.#ackEpoch(-1);
    this.#phase = "accepting";
    // An established leader does not need a quorum for its epoch, so an empty server responds to it normally,
    // as ZooKeeper does.
    const isExcluded = isDamaged || (hasAbstained && leader.currentEpoch !== this.#epoch);
    const done = this.#onDisk(() => this.#ackEpoch(isExcluded ? -1 : currentEpoch));
    this.#history.writeEpoch("accepted", this.#epoch, done);
  }

  /**
   * Returns whether this server's log is ahead of the leader's. A leader that still needs a quorum for its
   * epoch normally rejects learners that are ahead. A server that needs a snapshot reports an empty log, so
   * it must perform this check itself. Otherwise, its own vote could cause its logged transactions to be
   * truncated.
   */
  #isAheadOfLeader(): boolean {
    const { needsSnapshot, isParticipant, votesLater = false } = this.#state;
    const { leader, currentEpoch, lastLoggedZxid: lastZxid } = this.#state;
    const counts = isParticipant || votesLater;
    if (!needsSnapshot || !counts || leader.currentEpoch === this.#epoch) return false;
    return isMoreRecent({ currentEpoch, lastZxid }, leader);
  }

  /**
   * Sends ACKEPOCH. `currentEpoch` is -1 if the epoch was already accepted, so that this server is not
   * counted twice. It is also -1 if this server's data is corrupt, because a quorum that excludes this server
   * must show that the leader is not missing any transactions.
   */
  #ackEpoch(currentEpoch: number): void {
    this.#phase = "choosing";
    const { needsSnapshot, lastLoggedZxid } = this.#state;
    this.#send(PacketType.ACKEPOCH, needsSnapshot ? 0n : lastLoggedZxid, AckEpoch.encode({ currentEpoch }));
  }

  #onChoice({ type, zxid }: QuorumPacket): void {
    this.#phase = "syncing";
    if (this.#state.needsSnapshot && type !== PacketType.SNAP)
      return this.#fail(`${packetTypeName(type)} where it needs SNAP, since its tree is not to be trusted`);
    switch (type) {
      case PacketType.DIFF:
        return;
      case PacketType.TRUNC:
        return this.#truncate(zxid);
      case PacketType.SNAP:
        return this.#receiveSnapshot(zxid);
      default:
        return this.#fail(`${packetTypeName(type)} instead of DIFF, TRUNC or SNAP`);
    }
  }

  #truncate(zxid: bigint): void {
    this.#isDirty = true;
    const done = this.#onDisk(() => {
      this.#continueFrom(zxid, false);
      this.#isDirty = false;
    });
    this.#history.truncate(zxid, (isCut) => {
      if (isCut || this.#phase === "over") return done();
      this.#isDirty = false;
      this.#fail(`its files do not reach to ${formatHex(zxid)}, where they are to be cut: it needs SNAP`);
    });
  }

  #receiveSnapshot(zxid: bigint): void {
    this.#isDirty = true;
    this.#isReceiving = true;
    const done = this.#onDisk(() => {
      this.#isReceiving = false;
      this.#continueFrom(zxid, true);
      this.#snapshotZxid = zxid;
    });
    this.#history.receiveSnapshot(zxid, done);
  }

  #continueFrom(zxid: bigint, isSnapshot: boolean): void {
    this.#lastLoggedZxid = zxid;
    this.#received.continueFrom(zxid, isSnapshot);
  }

  #onSync(packet: QuorumPacket): void {
    const { type, zxid, data } = packet;
    switch (type) {
      case PacketType.PROPOSAL:
        return this.#propose(zxid, data ?? nothing);
      case PacketType.COMMIT:
        return this.#commit(zxid);
      case PacketType.COMMITANDACTIVATE:
        return this.#commitAndActivate(zxid, ActivateInfo.decode(data ?? nothing).designatedLeader);
      case PacketType.INFORM:
        this.#propose(zxid, data ?? nothing);
        return this.#commit(zxid);
      case PacketType.INFORMANDACTIVATE: {
        const { designatedLeader, txn } = InformAndActivate.decode(data ?? nothing);
        this.#propose(zxid, txn);
        return this.#commitAndActivate(zxid, designatedLeader);
      }
      case PacketType.NEWLEADER:
        return this.#onNewLeader(packet);
      case PacketType.UPTODATE:
        return this.#onUpToDate();
      default:
        return this.#fail(`${packetTypeName(type)} came out of turn`);
    }
  }

  #propose(zxid: bigint, data: Uint8Array): void {
    if (this.#phase === "over") return;
    const isRepeated = this.#received.isRepeated(zxid);
    const refusal = this.#received.propose(zxid, data);
    if (refusal !== null) return this.#fail(refusal);
    // The leader expects an ACK for every proposal that it sends after NEWLEADER.
    if (isRepeated && this.#phase === "ready" && this.#state.isParticipant)
      this.#send(PacketType.ACK, zxid, null);
  }

  #commit(zxid: bigint): void {
    if (this.#phase === "over") return;
    const refusal = this.#received.commit(zxid);
    if (refusal !== null) this.#fail(refusal);
  }

  #commitAndActivate(zxid: bigint, designatedLeader: bigint): void {
    const config = this.#received.configOf(zxid);
    this.#commit(zxid);
    if (config !== null && !this.#isOver()) this.#activate(config, designatedLeader, zxid);
  }

  #activate(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): void {
    if (this.#learner.activate(config, designatedLeader, zxid))
      this.#fail("the new configuration gives it another role or leader");
  }

  #onNewLeader({ zxid, data }: QuorumPacket): void {
    if (this.#phase !== "syncing" || zxid !== zxidOf(this.#epoch, 0))
      return this.#fail(`NEWLEADER of 0x${zxid.toString(16)} came out of turn`);
    this.#phase = "saving";
    // Leaders older than ZooKeeper 3.5 do not send a configuration.
    if (data !== null && data.length > 1) {
      this.#leaderConfig = readConfig(data);
      // ZooKeeper and earlier Zabra releases send a proposed configuration instead of the committed one. This
      // server may have missed the committed configuration and must not store the new history without it. The
      // leader's vote includes the committed configuration, so one more election is enough to obtain it.
      const proposed = this.proposedConfigVersion;
      if (proposed !== null && proposed !== this.#state.proposedConfigVersion)
        return this.#fail(`the leader's configuration ${proposed.toString(16)} is not committed yet`);
      this.#learner.see(this.#leaderConfig);
    }
    const committed = this.#received.takeCommitted();
    const reached = committed.at(-1)?.zxid ?? this.#lastLoggedZxid;
    const done = (): void => {
      this.#lastLoggedZxid = reached;
      this.#isDirty = false;
      this.#saveEpoch();
    };
    if (this.hasSnapshot) this.#history.saveSnapshot(reached, committed, this.#onDisk(done));
    else if (committed.length > 0) this.#history.logAndApply(committed, this.#onDisk(done));
    else this.#saveEpoch();
  }

  #saveEpoch(): void {
    const done = this.#onDisk(() => {
      this.#phase = "ready";
      this.#ack();
    });
    this.#history.writeEpoch("current", this.#epoch, done);
  }

  #onUpToDate(): void {
    if (this.#phase !== "ready") return this.#fail("UPTODATE came before NEWLEADER");
    // DIFFERS: ZooKeeper also activates an uncommitted configuration and propagates it in its votes.
    if (this.#leaderConfig !== null && this.proposedConfigVersion === null)
      this.#activate(this.#leaderConfig, null, zxidOf(this.#epoch, 0));
    if (this.#isOver()) return;
    this.#phase = "over";
    this.#ack();
    this.#learner.inSync(this.#received.all, this.#received.committedCount);
  }

  #isOver(): boolean {
    return this.#phase === "over";
  }

  #ack(): void {
    assert(!this.#isDirty, "a learner acknowledges a history that its disk does not have");
    this.#send(PacketType.ACK, zxidOf(this.#epoch, 0), null);
  }

  #send(type: PacketType, zxid: bigint, data: Uint8Array | null): void {
    assert(!this.#isBusy, "a learner promises what is still on its way to the disk");
    this.#learner.send({ type, zxid, data, authinfo: null });
  }

  #fail(reason: string): void {
    this.end();
    this.#learner.fail(reason, this.#isDirty);
  }
}

function bytesOf({ data }: QuorumPacket): number {
  return packetBytes + (data?.length ?? 0);
}
