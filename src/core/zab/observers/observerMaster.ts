import { counterOf, formatHex } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  InformAndActivate,
  LearnerRequest,
  leaseSupport,
  PacketType,
  packetTypeName,
  RevalidateRequest,
  RevalidateResponse,
  TouchTable,
  type QuorumPacket,
} from "../../../../protocol/records/quorum.ts";
import { assert } from "../../assert.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import { isGeneratedCxid } from "../../server/pipeline/cxids.ts";
import type { ConnectedLearner } from "../leader/connectedLearner.ts";
import { LearnerCatchUp } from "../leader/learnerCatchUp.ts";
import { LearnerConnections, type LearnersNetwork } from "../leader/learnerConnections.ts";
import type { Proposed, RoleOwner, SourceHistory } from "../roleOwner.ts";
import { SessionPlaces } from "./sessionPlaces.ts";
import type { LearnersOptions } from "../leader/learnersOptions.ts";

/** Maximum number of in-flight session revalidations. An observer that exceeds the limit is disconnected. */
export const revalidationsMax = 1_000_000;

export interface ObserverMasterSetup extends LearnersOptions {
  /** The epoch of the leader that this server follows. */
  readonly epoch: number;
}

/** The follower that hosts the observer master. Implementations must not call back synchronously. */
export interface MasteringFollower extends Pick<RoleOwner, "report"> {
  /** The last zxid applied to the follower's tree. */
  lastProcessedZxid(): bigint;
  committedConfig(): QuorumConfig;
  /** Forwards a REQUEST to the leader. The packet's bytes are valid only for the duration of the call. */
  toLeader(packet: QuorumPacket): void;
  /** Called before a sync is forwarded. `answer` is called asynchronously when the leader responds. */
  awaitSync(answer: () => void): void;
  /** Sends a REVALIDATE to the leader. `onResponse` is called asynchronously. */
  revalidate(sessionId: bigint, timeoutMs: number, onResponse: (valid: boolean) => void): void;
  /** Whether the leader supports LEASE. */
  supportsLease(): boolean;
  /** Forwards a LEASE request to the leader. `onResponse` is called asynchronously. */
  requestLease(touchTable: Uint8Array, onResponse: (response: Uint8Array) => void): void;
  /** Reports to the leader that a session is alive. */
  touch(sessionId: bigint, timeoutMs: number): void;
  /** Whether the session is global. */
  isSession(sessionId: bigint): boolean;
  /** Called when the session's client has moved to an observer. Closes its old local connection, if any. */
  movedAway(sessionId: bigint): void;
}

/**
 * Serves observers on behalf of the leader, from UPTODATE until this follower's role ends (ObserverMaster in
 * ZooKeeper 3.9.6, listening on observerMasterPort). It syncs observers from the follower's history, sends
 * them committed transactions, and forwards their clients' requests. The leader treats the observers'
 * sessions as belonging to this follower.
 *
 *     COMMIT from the leader -> committed -> INFORM
 *     REQUEST, REVALIDATE from an observer -> leader -> SYNC, REVALIDATE
 *
 * DIFFERS: ZooKeeper's tree lags behind the commits, so ZooKeeper buffers up to
 * zookeeper.observerMaster.sizeLimit bytes of commits and rejects observers that need older ones. Zabra
 * applies each commit and adds it to the committed log before handling the next packet.
 */
export class ObserverMaster {
  readonly learners: LearnerConnections;
  readonly #setup: ObserverMasterSetup;
  readonly #follower: MasteringFollower;
  readonly #nowMs: () => number;
  readonly #catchUp: LearnerCatchUp;
  /** Number of forwarded REVALIDATE requests awaiting a response. */
  #revalidationCount = 0;
  readonly #places: SessionPlaces<ConnectedLearner>;
  #lastForwarded = 0n;
  #nextPingMs: number;
  #isOver = false;

  constructor(
    setup: ObserverMasterSetup,
    history: SourceHistory,
    network: LearnersNetwork,
    follower: MasteringFollower,
    nowMs: () => number,
  ) {
    this.#setup = setup;
    this.#follower = follower;
    this.#nowMs = nowMs;
    this.#nextPingMs = nowMs() + setup.tickTimeMs / 2;
    this.learners = new LearnerConnections(setup, network, follower, nowMs, {
      take: (learner, packet) => this.#take(learner, packet),
      gone: (learner, phase) => this.#catchUp.gone(learner, phase),
    });
    this.#catchUp = new LearnerCatchUp(setup, history, follower, nowMs, this.learners, {
      epoch: () => setup.epoch,
      lastProcessedZxid: () => follower.lastProcessedZxid(),
      newLeaderConfig: () => follower.committedConfig(),
    });
    this.#places = new SessionPlaces((id) => follower.isSession(id));
  }

  /** Number of observers that are receiving commits. */
  get syncedObservers(): number {
    let count = 0;
    for (const { isForwarding } of this.learners) if (isForwarding) count++;
    return count;
  }

  /** The time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#isOver ? Number.POSITIVE_INFINITY : this.#nextPingMs;
  }

  // ---- inputs -----------------------------------------------------------------------------------

  /**
   * Called when the follower has applied the next transaction. `designatedLeader` is the leader of the new
   * configuration, or null if the transaction is not a reconfig.
   */
  committed({ zxid, data }: Proposed, designatedLeader: bigint | null): void {
    if (zxid <= this.#lastForwarded && this.#lastForwarded !== 0n)
      assert(false, `observers are told of ${formatHex(zxid)} after ${formatHex(this.#lastForwarded)}`);
    this.#lastForwarded = zxid;
    const isReconfig = designatedLeader !== null;
    const told = isReconfig ? InformAndActivate.encode({ designatedLeader, txn: data }) : data;
    const type = isReconfig ? PacketType.INFORMANDACTIVATE : PacketType.INFORM;
    for (const learner of this.learners)
      if (learner.isForwarding) this.learners.send(learner, type, zxid, told);
  }

  /**
   * Called when a client resumes its session on this server, which makes any requests for that session from
   * observers stale.
   */
  onLocalResume(sessionId: bigint): void {
    this.#places.moveTo(sessionId, null);
  }

  tick(): void {
    const now = this.#nowMs();
    if (now < this.#nextPingMs || this.#isOver) return;
    this.#nextPingMs = now + this.#setup.tickTimeMs / 2;
    this.learners.tick();
    const data = this.#follower.supportsLease() ? leaseSupport : null;
    for (const learner of this.learners)
      if (learner.isForwarding) this.learners.send(learner, PacketType.PING, this.#lastForwarded, data);
  }

  /** Called when the follower stops or loses its leader. The observers must find another master. */
  end(reason: string): void {
    this.#isOver = true;
    this.learners.end(reason);
  }

  // ---- packets from observers -------------------------------------------------------------------

  #take(learner: ConnectedLearner, packet: QuorumPacket): void {
    const { type, zxid } = packet;
    switch (learner.phase) {
      case "new":
        return this.#onInfo(learner, packet);
      case "informed":
        if (type !== PacketType.ACKEPOCH) return this.#refuse(learner, type, PacketType.ACKEPOCH);
        learner.peerZxid = zxid;
        learner.become("acked", this.#nowMs());
        return this.#catchUp.begin(learner);
      case "told":
        if (type !== PacketType.ACK) return this.#refuse(learner, type, PacketType.ACK);
        this.#catchUp.synced(learner);
        return this.#catchUp.finish(learner);
      case "serving":
        return this.#onBroadcast(learner, packet);
      default:
        return this.learners.drop(learner, `${packetTypeName(type)} came out of turn`);
    }
  }

  #refuse(learner: ConnectedLearner, type: number, expected: PacketType): void {
    this.learners.drop(learner, `${packetTypeName(type)} instead of ${packetTypeName(expected)}`);
  }

  /** The leader's epoch is already established, so it is sent to the observer immediately. */
  #onInfo(learner: ConnectedLearner, packet: QuorumPacket): void {
    if (packet.type !== PacketType.OBSERVERINFO)
      return this.#refuse(learner, packet.type, PacketType.OBSERVERINFO);
    if (this.learners.introduce(learner, packet, this.#follower.committedConfig()) === null) return;
    this.#catchUp.inform(learner, this.#setup.epoch);
  }

  #onBroadcast(learner: ConnectedLearner, packet: QuorumPacket): void {
    const { type, zxid, data } = packet;
    switch (type) {
      case PacketType.ACK:
        // Ignore the second ACK of NEWLEADER. Observers receive no proposals to acknowledge.
        if (counterOf(zxid) !== 0) this.learners.drop(learner, "an observer acknowledges nothing");
        return;
      case PacketType.PING:
        for (const { sessionId, timeout } of TouchTable.decode(data ?? none))
          this.#follower.touch(sessionId, timeout);
        return;
      case PacketType.LEASE:
        return this.#onLease(learner, data ?? none);
      case PacketType.REVALIDATE:
        return this.#onRevalidate(learner, packet);
      case PacketType.REQUEST:
        return this.#onRequest(learner, packet);
      default:
        this.#follower.report(
          "warn",
          `server ${learner.sid} has sent ${packetTypeName(type)}, which is ignored`,
        );
    }
  }

  #onLease(learner: ConnectedLearner, touchTable: Uint8Array): void {
    if (!this.#follower.supportsLease()) return this.learners.drop(learner, "LEASE was not offered");
    // Reject a malformed table here. If it were forwarded, the leader would disconnect this follower.
    TouchTable.decode(touchTable);
    this.#follower.requestLease(touchTable, (response) =>
      this.learners.send(learner, PacketType.LEASE, -1n, response),
    );
  }

  #onRevalidate(learner: ConnectedLearner, packet: QuorumPacket): void {
    const { sessionId, timeout } = RevalidateRequest.decode(packet.data ?? none);
    if (this.#revalidationCount >= revalidationsMax)
      return this.learners.drop(learner, "too many sessions wait for the leader's word");
    this.#setup.metrics?.counters.revalidateCount.add(1);
    // Record the move before forwarding, so that none of the session's stale writes can follow the
    // REVALIDATE.
    const hasMoved = this.#places.moveTo(sessionId, learner);
    if (hasMoved) this.#follower.movedAway(sessionId);
    this.#revalidationCount++;
    this.#follower.revalidate(sessionId, timeout, (valid) => {
      this.#revalidationCount--;
      this.learners.send(
        learner,
        PacketType.REVALIDATE,
        -1n,
        RevalidateResponse.encode({ sessionId, valid }),
      );
      if (!valid) return;
      this.#follower.touch(sessionId, timeout);
      // The session's upgrade was still in flight when the request arrived.
      if (!hasMoved) this.#follower.movedAway(sessionId);
    });
  }

  #onRequest(learner: ConnectedLearner, packet: QuorumPacket): void {
    const { type, sessionId, cxid } = LearnerRequest.decode(packet.data ?? none);
    if (type === OpCode.createSession) this.#places.createAt(sessionId, learner);
    // DIFFERS: ZooKeeper forwards the stale request, and the leader cannot distinguish it from newer requests
    // by the same client. A sync is still forwarded because it changes nothing and the observer expects a
    // response.
    if (type !== OpCode.sync && !this.#places.maySpeak(sessionId, learner)) {
      const text = `a request of session ${formatHex(sessionId)} came late: it has left server ${learner.sid}`;
      // A ZooKeeper observer would block all later writes until this one is committed, so disconnect it.
      if (!isGeneratedCxid(cxid)) return this.learners.drop(learner, text);
      return this.#follower.report("info", text);
    }
    if (type === OpCode.sync)
      this.#follower.awaitSync(() => this.learners.send(learner, PacketType.SYNC, 0n, null));
    this.#follower.toLeader(packet);
  }
}

const none = new Uint8Array(0);
