import { OpCode } from "../../../protocol/opcodes.ts";
import type { HistoryId } from "../../../protocol/records/election.ts";
import { encodePingData } from "../../../protocol/records/extensions.ts";
import {
  InformAndActivate,
  LearnerRequest,
  PacketType,
  packetTypeName,
  RevalidateResponse,
  TouchTable,
  type QuorumPacket,
} from "../../../protocol/records/quorum.ts";
import { formatHex, getCounter } from "../../../protocol/zxidAndHex.ts";
import { assert } from "../../util/assert.ts";
import { LargeMap } from "../../util/largeCollections.ts";
import { isGeneratedCxid } from "../requests/pipeline/learnerWriteHandler.ts";
import type { ValidationCallback, ValidationRequest } from "../requests/serverRole.ts";
import {
  LearnerConnections,
  type LearnerMasterNetwork,
  type LearnerMasterOptions,
} from "./leader/learnerAdmissionAndTimeouts.ts";
import type { LearnerHandler } from "./leader/learnerHandler.ts";
import { LearnerSyncer } from "./leader/learnerSyncer.ts";
import { decodeValidationRequest } from "./packetCodec.ts";
import type { QuorumConfig } from "./quorum/quorumConfig.ts";
import type { ProposedTxn, RoleListener, SyncSourceHistory } from "./roleInterfaces.ts";

const minPruneThreshold = 1024;

/**
 * Tracks whether each session's client last connected to this observer master or to one of its observers. The
 * leader sees the observer master and its observers as a single server, so it accepts the session's requests
 * from any of them. Without this tracking, a delayed write from the old observer could overwrite a later
 * write sent through another observer. For directly connected learners, the leader's session ownership check
 * prevents this.
 */
export class SessionOwners<Observer extends object> {
  /**
   * The observer that owns each session, or null if the observer master owns it. Sessions that were not
   * created or resumed through this observer master have no entry.
   */
  readonly #ownerBySessionId = new LargeMap<bigint, Observer | null>();
  readonly #isSessionLive: (sessionId: bigint) => boolean;
  #pruneThreshold = minPruneThreshold;

  /** @param isSessionLive Returns whether the session is global and still open. */
  constructor(isSessionLive: (sessionId: bigint) => boolean) {
    this.#isSessionLive = isSessionLive;
  }

  get size(): number {
    return this.#ownerBySessionId.size;
  }

  /** Records the observer that forwarded a createSession, unless the session has already moved. */
  recordCreate(sessionId: bigint, observer: Observer): void {
    if (!this.#ownerBySessionId.has(sessionId)) this.#set(sessionId, observer);
  }

  /**
   * Assigns a resumed session to a new owner. Returns false if the session is not known to be global, because
   * local sessions cannot move.
   */
  moveSession(sessionId: bigint, observer: Observer | null): boolean {
    if (!this.#ownerBySessionId.has(sessionId) && !this.#isSessionLive(sessionId)) return false;
    this.#set(sessionId, observer);
    return true;
  }

  canSubmit(sessionId: bigint, observer: Observer): boolean {
    const owner = this.#ownerBySessionId.get(sessionId);
    return owner === undefined || owner === observer;
  }

  #set(sessionId: bigint, observer: Observer | null): void {
    if (this.#ownerBySessionId.size >= this.#pruneThreshold) this.#prune();
    this.#ownerBySessionId.set(sessionId, observer);
  }

  /** Removes the entries of closed sessions. The next prune runs when the map has doubled in size. */
  #prune(): void {
    for (const sessionId of this.#ownerBySessionId.keys())
      if (!this.#isSessionLive(sessionId)) this.#ownerBySessionId.delete(sessionId);
    this.#pruneThreshold = Math.max(minPruneThreshold, this.#ownerBySessionId.size * 2);
  }
}

/** Maximum number of in-flight session revalidations. An observer that exceeds the limit is disconnected. */
export const maxPendingRevalidations = 1_000_000;

interface ObserverMasterOptions extends LearnerMasterOptions {
  /** The epoch of the leader that this server follows. */
  readonly epoch: number;
  /** The identity that the leader has announced, if any. */
  readonly history?: HistoryId | null;
}

/** The follower that hosts the observer master. Implementations must not call back synchronously. */
export interface ObserverMasterDeps extends Pick<RoleListener, "report"> {
  /** The last zxid applied to the follower's tree. */
  getLastProcessedZxid(): bigint;
  getCommittedConfig(): QuorumConfig;
  /** Forwards a REQUEST to the leader. */
  forwardToLeader(packet: QuorumPacket): void;
  /** Called before a sync is forwarded. `onResponse` is called asynchronously when the leader responds. */
  registerSync(onResponse: () => void): void;
  /** Sends a REVALIDATE to the leader. `onResponse` is called asynchronously. */
  revalidate(request: ValidationRequest, onResponse: ValidationCallback): void;
  /** Whether the leader supports LEASE. */
  supportsLease(): boolean;
  /** Forwards a LEASE request to the leader. `onResponse` is called asynchronously. */
  requestLease(touchTable: Uint8Array, onResponse: (response: Uint8Array) => void): void;
  /** Reports to the leader that a session is alive. */
  touch(sessionId: bigint, timeoutMs: number): void;
  /** Returns whether the session is global and still open. */
  isGlobalSession(sessionId: bigint): boolean;
  /**
   * Called when a session's client has moved to an observer. Closes the client's old connection to this
   * server, if any.
   */
  onSessionMoved(sessionId: bigint): void;
}

/**
 * Serves observers on behalf of the leader, from UPTODATE until this server stops following (ObserverMaster
 * in ZooKeeper 3.9.6, listening on observerMasterPort). It syncs observers from the follower's history, sends
 * them committed transactions, and forwards their clients' requests. The leader treats the observers'
 * sessions as belonging to this follower.
 *
 *     COMMIT from the leader -> onCommitted -> INFORM
 *     REQUEST, REVALIDATE from an observer -> leader -> SYNC, REVALIDATE
 *
 * DIFFERS: ZooKeeper's tree lags behind the commits, so ZooKeeper buffers up to
 * zookeeper.observerMaster.sizeLimit bytes of commits and rejects observers that need older commits. Zabra
 * applies each commit and adds it to the committed log before handling the next packet.
 */
export class ObserverMaster {
  readonly learners: LearnerConnections;
  readonly #options: ObserverMasterOptions;
  readonly #follower: ObserverMasterDeps;
  readonly #nowMs: () => number;
  readonly #syncer: LearnerSyncer;
  /** Number of forwarded REVALIDATE requests awaiting a response. */
  #pendingRevalidationCount = 0;
  readonly #sessionOwners: SessionOwners<LearnerHandler>;
  #lastForwardedZxid = 0n;
  #nextPingMs: number;
  #isStopped = false;

  constructor(
    options: ObserverMasterOptions,
    history: SyncSourceHistory,
    network: LearnerMasterNetwork,
    follower: ObserverMasterDeps,
    nowMs: () => number,
  ) {
    this.#options = options;
    this.#follower = follower;
    this.#nowMs = nowMs;
    this.#nextPingMs = nowMs() + options.tickTimeMs / 2;
    this.learners = new LearnerConnections(options, network, follower, nowMs, {
      onPacket: (learner, packet) => this.#handlePacket(learner, packet),
      onDisconnect: (learner, phase) => this.#syncer.onDisconnect(learner, phase),
    });
    this.#syncer = new LearnerSyncer(options, history, follower, nowMs, this.learners, {
      getEpoch: () => options.epoch,
      getLastProcessedZxid: () => follower.getLastProcessedZxid(),
      getNewLeaderConfig: () => follower.getCommittedConfig(),
    });
    this.#sessionOwners = new SessionOwners((id) => follower.isGlobalSession(id));
  }

  /** Number of observers that are receiving commits. */
  get syncedObservers(): number {
    let count = 0;
    for (const { isForwarding } of this.learners) if (isForwarding) count++;
    return count;
  }

  /** The time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#isStopped ? Number.POSITIVE_INFINITY : this.#nextPingMs;
  }

  // ---- inputs -----------------------------------------------------------------------------------

  /**
   * Called when the follower has applied the next transaction. `designatedLeader` is the leader of the new
   * configuration, or null if the transaction is not a reconfig.
   */
  onCommitted(txn: ProposedTxn, designatedLeader: bigint | null): void {
    const { zxid, data } = txn;
    if (zxid <= this.#lastForwardedZxid && this.#lastForwardedZxid !== 0n)
      assert(
        false,
        `commit ${formatHex(zxid)} was forwarded to observers out of order, after ` +
          `${formatHex(this.#lastForwardedZxid)}`,
      );
    this.#lastForwardedZxid = zxid;
    const isReconfig = designatedLeader !== null;
    const payload = isReconfig ? InformAndActivate.encode({ designatedLeader, txn: data }) : data;
    const type = isReconfig ? PacketType.INFORMANDACTIVATE : PacketType.INFORM;
    for (const learner of this.learners)
      if (learner.backlog !== null) learner.backlog.add(txn, designatedLeader);
      else if (learner.isForwarding) this.learners.send(learner, type, zxid, payload);
  }

  /**
   * Called when a client resumes its session on this server. Later requests from observers for that session
   * are stale.
   */
  onLocalResume(sessionId: bigint): void {
    this.#sessionOwners.moveSession(sessionId, null);
  }

  tick(): void {
    const nowMs = this.#nowMs();
    if (nowMs < this.#nextPingMs || this.#isStopped) return;
    this.#nextPingMs = nowMs + this.#options.tickTimeMs / 2;
    this.learners.tick();
    for (const learner of this.learners) {
      if (!learner.isForwarding) continue;
      const secret = this.#options.getSecret?.(learner) ?? null;
      const data = this.#follower.supportsLease() ? encodePingData({ leaderTimeoutMs: 0, secret }) : null;
      this.learners.send(learner, PacketType.PING, this.#lastForwardedZxid, data);
    }
  }

  /**
   * Called when the follower stops or loses its leader. The observers must then connect to another observer
   * master.
   */
  stop(reason: string): void {
    this.#isStopped = true;
    this.learners.stop(reason);
  }

  // ---- packets from observers -------------------------------------------------------------------

  #handlePacket(learner: LearnerHandler, packet: QuorumPacket): void {
    const { type, zxid } = packet;
    switch (learner.phase) {
      case "new":
        return this.#handleObserverInfo(learner, packet);
      case "informed":
        if (type !== PacketType.ACKEPOCH)
          return this.#rejectUnexpectedPacket(learner, type, PacketType.ACKEPOCH);
        learner.peerZxid = zxid;
        learner.transitionTo("acked", this.#nowMs());
        return this.#syncer.startSync(learner);
      case "told":
        if (type !== PacketType.ACK) return this.#rejectUnexpectedPacket(learner, type, PacketType.ACK);
        this.#syncer.onSynced(learner);
        return this.#syncer.sendUpToDate(learner);
      case "serving":
        return this.#handleBroadcastPacket(learner, packet);
      default:
        return this.learners.disconnect(learner, `unexpected ${packetTypeName(type)} packet`);
    }
  }

  #rejectUnexpectedPacket(learner: LearnerHandler, type: number, expected: PacketType): void {
    this.learners.disconnect(
      learner,
      `expected ${packetTypeName(expected)} but received ${packetTypeName(type)}`,
    );
  }

  /**
   * Handles an observer's first packet. The epoch is already established, so LEADERINFO is sent immediately.
   */
  #handleObserverInfo(learner: LearnerHandler, packet: QuorumPacket): void {
    if (packet.type !== PacketType.OBSERVERINFO)
      return this.#rejectUnexpectedPacket(learner, packet.type, PacketType.OBSERVERINFO);
    if (this.learners.register(learner, packet, this.#follower.getCommittedConfig()) === null) return;
    this.#syncer.sendLeaderInfo(learner, this.#options.epoch, this.#options.history ?? null);
  }

  #handleBroadcastPacket(learner: LearnerHandler, packet: QuorumPacket): void {
    const { type, zxid, data } = packet;
    switch (type) {
      case PacketType.ACK:
        // Observers receive no proposals, so the only valid ACK is their repeated ACK of NEWLEADER.
        if (getCounter(zxid) === 0) return this.learners.handleUpToDateAck(learner);
        return this.learners.disconnect(learner, "unexpected proposal ACK from an observer");
      case PacketType.PING:
        for (const { sessionId, timeout } of TouchTable.decode(data ?? emptyBytes))
          this.#follower.touch(sessionId, timeout);
        return;
      case PacketType.LEASE:
        return this.#handleLease(learner, data ?? emptyBytes);
      case PacketType.REVALIDATE:
        return this.#handleRevalidate(learner, packet);
      case PacketType.REQUEST:
        return this.#handleRequest(learner, packet);
      default:
        this.#follower.report(
          "warn",
          `ignoring unexpected ${packetTypeName(type)} packet from server ${learner.sid}`,
        );
    }
  }

  #handleLease(learner: LearnerHandler, touchTable: Uint8Array): void {
    if (!this.#follower.supportsLease())
      return this.learners.disconnect(
        learner,
        "received a LEASE packet, but the leader does not support leases",
      );
    // Reject a malformed table here. If it were forwarded, the leader would disconnect this follower.
    TouchTable.decode(touchTable);
    this.#follower.requestLease(touchTable, (response) =>
      this.learners.send(learner, PacketType.LEASE, -1n, response),
    );
  }

  #handleRevalidate(learner: LearnerHandler, packet: QuorumPacket): void {
    const request = decodeValidationRequest(packet);
    const { sessionId, timeoutMs } = request;
    if (this.#pendingRevalidationCount >= maxPendingRevalidations)
      return this.learners.disconnect(learner, "too many pending session revalidations");
    this.#options.metrics?.counters.revalidateCount.add(1);
    // Record the new owner before forwarding, so that no stale write for this session reaches the leader
    // after the REVALIDATE.
    const hasMoved = this.#sessionOwners.moveSession(sessionId, learner);
    if (hasMoved) this.#follower.onSessionMoved(sessionId);
    this.#pendingRevalidationCount++;
    this.#follower.revalidate(request, (isValid, barrierZxid) => {
      this.#pendingRevalidationCount--;
      this.learners.send(
        learner,
        PacketType.REVALIDATE,
        barrierZxid,
        RevalidateResponse.encode({ sessionId, valid: isValid }),
      );
      if (!isValid) return;
      this.#follower.touch(sessionId, timeoutMs);
      // If the session was still being upgraded to global when the REVALIDATE arrived, report the move now.
      if (!hasMoved) this.#follower.onSessionMoved(sessionId);
    });
  }

  #handleRequest(learner: LearnerHandler, packet: QuorumPacket): void {
    const { type, sessionId, cxid } = LearnerRequest.decode(packet.data ?? emptyBytes);
    if (type === OpCode.createSession) this.#sessionOwners.recordCreate(sessionId, learner);
    // Drop requests for a session that has moved. DIFFERS: ZooKeeper forwards them, and the leader cannot
    // distinguish them from the client's newer requests. A stale sync is still forwarded, because it changes
    // nothing and the observer expects a response. So is a closeSession, which any connection may send.
    const needsOwner = type !== OpCode.sync && type !== OpCode.closeSession;
    if (needsOwner && !this.#sessionOwners.canSubmit(sessionId, learner)) {
      const message = `stale request for session ${formatHex(sessionId)}, which has moved away from server ${learner.sid}`;
      // Disconnect an Apache ZooKeeper observer, because it would block all later writes while waiting for
      // the dropped write to commit.
      if (!isGeneratedCxid(cxid)) return this.learners.disconnect(learner, message);
      return this.#follower.report("info", message);
    }
    if (type === OpCode.sync)
      this.#follower.registerSync(() => this.learners.send(learner, PacketType.SYNC, 0n, null));
    this.#follower.forwardToLeader(packet);
  }
}

const emptyBytes = new Uint8Array(0);
