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

/** Maximum number of questions about sessions in flight. An observer that exceeds it is disconnected. */
export const revalidationsMax = 1_000_000;

export interface ObserverMasterSetup extends LearnersOptions {
  /** The epoch of the leader that this server follows. */
  readonly epoch: number;
}

/** The follower that the observer master belongs to. These calls must not call back. */
export interface MasteringFollower extends Pick<RoleOwner, "report"> {
  /** The last zxid that is applied to the follower's tree. */
  lastProcessedZxid(): bigint;
  committedConfig(): QuorumConfig;
  /** Forwards a REQUEST to the leader. Its bytes are valid during the call only. */
  toLeader(packet: QuorumPacket): void;
  /**
   * Called before a sync is passed on. `answer` is called when the leader has answered it, in a later input.
   */
  awaitSync(answer: () => void): void;
  /** Sends a REVALIDATE to the leader. `onResponse` is called in a later input. */
  revalidate(sessionId: bigint, timeoutMs: number, onResponse: (valid: boolean) => void): void;
  /** Whether the leader supports LEASE. */
  supportsLease(): boolean;
  /** Forwards a LEASE request to the leader. `onResponse` is called in a later input. */
  requestLease(touchTable: Uint8Array, onResponse: (response: Uint8Array) => void): void;
  /** Reports to the leader that a session is alive. */
  touch(sessionId: bigint, timeoutMs: number): void;
  /** Whether the session is global. */
  isSession(sessionId: bigint): boolean;
  /** The client of the session now uses an observer. Its old connection here, if any, is closed. */
  movedAway(sessionId: bigint): void;
}

/**
 * A follower that serves observers instead of its leader, from UPTODATE to the end of its role
 * (ObserverMaster of Apache 3.9.6, on observerMasterPort). It brings them up to date from its own history,
 * sends them what is committed, and passes on the requests of their clients. The leader takes their sessions
 * for those of this follower.
 *
 *     COMMIT of the leader -> committed -> INFORM
 *     REQUEST, REVALIDATE of an observer -> leader -> SYNC, REVALIDATE
 *
 * DIFFERS: Apache's tree lags behind the commits, so it keeps up to zookeeper.observerMaster.sizeLimit bytes
 * of them, and refuses observers that need older ones. Here each commit is applied, and in the committed log,
 * before the next packet.
 */
export class ObserverMaster {
  readonly learners: LearnerConnections;
  readonly #setup: ObserverMasterSetup;
  readonly #follower: MasteringFollower;
  readonly #nowMs: () => number;
  readonly #catchUp: LearnerCatchUp;
  /** Number of forwarded REVALIDATE requests that await a response. */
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

  /** Number of observers that get commits. */
  get syncedObservers(): number {
    let count = 0;
    for (const { isForwarding } of this.learners) if (isForwarding) count++;
    return count;
  }

  /** When `tick` is due. */
  get nextDueMs(): number {
    return this.#isOver ? Number.POSITIVE_INFINITY : this.#nextPingMs;
  }

  // ---- inputs -----------------------------------------------------------------------------------

  /**
   * The follower has applied the next transaction. `designatedLeader` is the leader of the configuration in
   * it, or null.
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

  /** A client is resuming its session on this server, so the observers' requests for it are outdated. */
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

  /** The follower stops or has lost its leader. The observers have to find another master. */
  end(reason: string): void {
    this.#isOver = true;
    this.learners.end(reason);
  }

  // ---- what the observers say -------------------------------------------------------------------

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

  /** The leader's epoch is already decided, so the observer gets it at once. */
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
        // The second ACK of NEWLEADER is ignored. An observer gets no proposals to acknowledge.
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
    // A malformed table has to fail here. The leader would disconnect this follower for it.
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
    // Switch before forwarding, so that none of the session's old writes can follow the REVALIDATE.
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
    // DIFFERS: Apache passes the request on. The leader cannot tell it from newer requests of the same
    // client. A sync changes nothing, and the observer counts on its answer.
    if (type !== OpCode.sync && !this.#places.maySpeak(sessionId, learner)) {
      const text = `a request of session ${formatHex(sessionId)} came late: it has left server ${learner.sid}`;
      // An Apache ZooKeeper observer completes no further write until this one is committed.
      if (!isGeneratedCxid(cxid)) return this.learners.drop(learner, text);
      return this.#follower.report("info", text);
    }
    if (type === OpCode.sync)
      this.#follower.awaitSync(() => this.learners.send(learner, PacketType.SYNC, 0n, null));
    this.#follower.toLeader(packet);
  }
}

const none = new Uint8Array(0);
