import { readableBytesMax } from "../../readableBytes.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { PacketType, QuorumPacket, RevalidateRequest } from "../../../../protocol/records/quorum.ts";
import { assert } from "../../assert.ts";
import type { AuthId } from "../../auth/authId.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import type { LeaderLink } from "../../server/role.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";
import { readTxn } from "../../writes/txnOp.ts";
import type { ObserverMaster } from "../observers/observerMaster.ts";
import { writePacket, writeRequest } from "../packetWriter.ts";
import type { LearnerHistory, Proposed, RoleOwner } from "../roleOwner.ts";
import { LateCommits } from "./lateCommits.ts";
import { timeOfTxn } from "./configTxn.ts";
import { DigestComparison } from "./digestComparison.ts";
import { LearnerBroadcast, type BroadcastEffects } from "./learnerBroadcast.ts";
import { LeaseRenewals } from "./leaseRenewals.ts";
import { LearnerSync } from "./learnerSync.ts";
import type { LearnerState, SyncingLearner } from "./syncingLearner.ts";

/** The port that a learner connects to: a leader's quorum port or a follower's observerMasterPort. */
export type LearnerPort = "quorum" | "observerMaster";

/** The server to sync from: the leader or an observer master. */
export interface Master {
  readonly sid: bigint;
  readonly port: LearnerPort;
}

/** The connection to the master. */
export interface LearnerNetwork {
  /**
   * Connects to the given port of server `sid`, using `QuorumPeer.addressesOf`. The result is reported
   * through the learner's `connected` or `lost` method.
   */
  dial(sid: bigint, learner: Learner, port: LearnerPort): void;
  /** Requests that `learner.out`, which is nonempty, be flushed before the event-loop iteration ends. */
  flushToLeader(learner: Learner): void;
}

export interface LearnerTimes {
  readonly tickTimeMs: number;
  /** In ticks. */
  readonly initLimit: number;
  readonly syncLimit: number;
  /** Timeout for connecting to the leader (connectToLearnerMasterLimit). Defaults to `discoveryLimit`. */
  readonly connectLimit?: number | undefined;
  /** Read timeout on the leader connection until synchronization begins. Defaults to initLimit. */
  readonly discoveryLimit?: number | undefined;
  /**
   * Maximum delay between connection attempts, in ms (zookeeper.leaderConnectDelayDuringRetryMs). Defaults to
   * 100.
   */
  readonly connectDelayMs?: number | undefined;
}

/**
 * Initial backoff delays between connection attempts, as fractions of the maximum delay. A newly elected
 * leader normally opens its port within this period.
 */
const dialPauses = [0.02, 0.04, 0.08, 0.16, 0.3, 0.6];

/**
 * Maximum number of connection attempts, which take 2 s in total. DIFFERS: ZooKeeper 3.9.6 gives up after the
 * leader refuses connections for 0.4 s (Learner.LeaderConnector), but a Java server on a busy machine can
 * take longer to open its port. If the third server is restarting, that leader has no other follower and
 * would wait for initLimit, during which no clients are served.
 */
const dialsMax = 26;

/**
 * The follower or observer role, from the first connection attempt until the leader is lost. `LearnerSync`
 * handles packets until UPTODATE, and `LearnerBroadcast` handles them afterward.
 */
export class Learner implements LeaderLink, SyncingLearner, BroadcastEffects {
  /** Buffer of outgoing packets for the leader. The I/O layer flushes and clears it. */
  readonly out = new JuteWriter(4096);
  flushing = false;
  /** Serves the observers that sync from this server. Null if this server is not an observer master. */
  observers: ObserverMaster | null = null;
  /** Null until this server starts serving clients. */
  leases: LeaseRenewals | null = null;
  readonly master: Master;
  readonly #history: LearnerHistory;
  readonly #network: LearnerNetwork;
  readonly #owner: RoleOwner;
  readonly #times: LearnerTimes;
  readonly #isParticipant: boolean;
  readonly #nowMs: () => number;
  readonly #sync: LearnerSync;
  readonly #digests: DigestComparison;
  readonly #reader = new JuteReader(new Uint8Array(0));
  readonly #commits = new LateCommits();
  #broadcast: LearnerBroadcast | null = null;
  #server: ZooKeeperServer | null = null;
  #dials = 0;
  #redialMs = Number.POSITIVE_INFINITY;
  #isConnected = false;
  /** True until the first packet after LEADERINFO. */
  #isInDiscovery = true;
  #isHeld = false;
  #isOver = false;
  #heardMs: number;
  /** Time at which the leader's epoch was received. */
  #answeredMs = 0;

  constructor(
    state: LearnerState,
    times: LearnerTimes,
    juteLengthMax: number,
    master: Master,
    history: LearnerHistory,
    network: LearnerNetwork,
    owner: RoleOwner,
    nowMs: () => number,
  ) {
    this.master = master;
    this.#history = history;
    this.#network = network;
    this.#owner = owner;
    this.#times = times;
    this.#isParticipant = state.isParticipant;
    this.#reader.lengthMax = readableBytesMax(juteLengthMax);
    this.#nowMs = nowMs;
    this.#heardMs = nowMs();
    this.#digests = new DigestComparison(owner, history.digestRecovery, nowMs);
    this.#sync = new LearnerSync(state, history, this);
  }

  get server(): ZooKeeperServer | null {
    return this.#server;
  }

  /** Whether the leader has accepted a connection. */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** Whether the leader has started sending a snapshot. */
  get hasBegunSnapshot(): boolean {
    return this.#sync.isReceiving || this.#sync.hasSnapshot;
  }

  /** The epoch sent by the leader, or 0 if it has not been received yet. */
  get epoch(): number {
    return this.#sync.epoch;
  }

  /** See `LearnerSync.proposedConfigVersion`. */
  get proposedConfigVersion(): bigint | null {
    return this.#sync.proposedConfigVersion;
  }

  /** Whether the leader has sent its epoch. */
  get isAnswered(): boolean {
    return this.epoch !== 0;
  }

  /**
   * Whether too many packets are queued. The I/O layer stops reading from the leader until they are
   * processed.
   */
  get isFull(): boolean {
    return !this.#isOver && this.#sync.isFull;
  }

  /** Time since data was last received from the leader, in ms. */
  get silentMs(): number {
    return Math.max(0, this.#nowMs() - this.#heardMs);
  }

  /** See `LearningContact`. */
  get uncommittedMs(): number {
    return this.#commits.waitedMs(this.#broadcast?.oldestZxid ?? null, this.#nowMs());
  }

  // ---- inputs -----------------------------------------------------------------------------------

  /** @param delayMs Time to wait before connecting. */
  begin(delayMs = 0): void {
    if (delayMs === 0) return this.#dial();
    this.#redialMs = this.#nowMs() + delayMs;
    this.#heardMs = this.#redialMs;
  }

  connected(): void {
    if (this.#isOver) return;
    this.#isConnected = true;
    this.heardFromLeader();
    this.#sync.begin();
  }

  packet(packet: QuorumPacket): void {
    if (this.#isOver) return;
    this.heardFromLeader();
    if (this.#broadcast !== null) return this.#broadcast.packet(packet);
    if (!this.isAnswered) this.#answeredMs = this.#nowMs();
    else this.#isInDiscovery = false;
    this.#sync.packet(packet);
  }

  /** Records activity from the leader, even if only part of a packet was received. */
  heardFromLeader(): void {
    this.#heardMs = this.#nowMs();
  }

  /** Called when this server pauses reading from the leader because it is busy, and again when it resumes. */
  held(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.heardFromLeader();
  }

  lost(reason: string): void {
    if (this.#isOver) return;
    if (!this.#isConnected && this.#dials < dialsMax) {
      const { connectDelayMs = 100 } = this.#times;
      const redialMs = this.#nowMs() + (dialPauses.at(this.#dials - 1) ?? 1) * connectDelayMs;
      if (redialMs < this.#silentMs()) {
        this.#redialMs = redialMs;
        return;
      }
    }
    if (this.#broadcast === null && this.#isConnected) this.#sync.lost(reason);
    else this.fail(reason, false);
  }

  /** Called when everything appended up to `zxid` is on disk. */
  logged(zxid: bigint): void {
    if (this.#isOver) return;
    this.#server?.account.logged(zxid);
    this.#broadcast?.logged(zxid);
  }

  tick(): void {
    const now = this.#nowMs();
    if (this.#isOver) return;
    if (now >= this.#redialMs) this.#dial();
    this.leases?.tick();
    if (now < this.#silentMs()) return;
    if (this.#broadcast === null && this.#isConnected) this.#sync.lost("the leader is silent");
    else this.fail("the leader is silent", false);
  }

  get nextDueMs(): number {
    if (this.#isOver) return Infinity;
    return Math.min(this.#redialMs, this.#silentMs(), this.leases?.nextDueMs ?? Infinity);
  }

  /** Ends the role. */
  end(): void {
    this.#isOver = true;
    this.#sync.end();
    this.#broadcast?.end();
  }

  /** Returns the time at which the leader times out. Time spent waiting for the local disk does not count. */
  #silentMs(): number {
    if (this.#isHeld || (this.#sync.isBusy && !this.#sync.isReceiving)) return Number.POSITIVE_INFINITY;
    const { tickTimeMs, initLimit, syncLimit, discoveryLimit = initLimit } = this.#times;
    const { connectLimit = discoveryLimit } = this.#times;
    if (!this.#isConnected) return this.#heardMs + tickTimeMs * connectLimit;
    if (this.#isInDiscovery) return this.#heardMs + tickTimeMs * discoveryLimit;
    return this.#heardMs + tickTimeMs * (this.#broadcast === null ? initLimit : syncLimit);
  }

  #dial(): void {
    this.#dials++;
    this.#redialMs = Number.POSITIVE_INFINITY;
    this.#network.dial(this.master.sid, this, this.master.port);
  }

  fail(reason: string, isDirty = false): void {
    if (this.#isOver) return;
    this.end();
    const uncommitted = this.#broadcast?.uncommitted() ?? [];
    this.#owner.roleOver({ server: this.#server, uncommitted, reason, isDirty });
  }

  // ---- sync and broadcast phases ----------------------------------------------------------------

  inSync(proposed: readonly Proposed[], committedCount: number): void {
    assert(this.#server === null, "a learner began to serve twice");
    const server = this.#owner.established({ kind: "learner", leader: this }, this.#sync.epoch);
    this.#server = server;
    this.leases = new LeaseRenewals(server, (type, zxid, data) => this.#write(type, zxid, data));
    const { followerSyncTime, observerSyncTime } = server.metrics.summaries;
    (this.#isParticipant ? followerSyncTime : observerSyncTime).add(this.#nowMs() - this.#answeredMs);
    server.account.log.follows = true;
    server.account.log.acknowledges = this.#isParticipant;
    if (this.#sync.hasSnapshot) this.#digests.trustTree();
    this.#broadcast = new LearnerBroadcast(this.#isParticipant, this.#sync.lastLoggedZxid, this);
    this.#broadcast.begin(proposed, committedCount);
  }

  see(config: QuorumConfig): void {
    this.#owner.see(config);
  }

  activate(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): boolean {
    return this.#owner.activate(config, designatedLeader, zxid);
  }

  report(level: "warn", message: string): void {
    this.#owner.report(level, message);
  }

  append(proposed: Proposed): void {
    const server = this.#serving;
    this.#digests.proposed();
    const { account } = server;
    account.appended(proposed.zxid, timeOfTxn(proposed.data), proposed.data.length);
    if (this.observers !== null) account.counts.observedProposals++;
    this.#history.append(proposed);
  }

  apply(proposed: Proposed, designatedLeader: bigint | null): void {
    const server = this.#serving;
    this.#reader.resetWithin(proposed.data);
    const txn = readTxn(this.#reader);
    server.learnerWrites?.committed(txn);
    this.#history.committed(proposed);
    this.observers?.committed(proposed, designatedLeader);
    if (this.observers !== null) server.account.counts.observedCommits++;
    if (this.#digests.applied(server, this.master.sid, txn)) return;
    this.#history.needsSnapshot = true;
    const { zxid } = txn.header;
    this.fail(`its tree is not the leader's at ${formatHex(zxid)}: it takes a new snapshot`, true);
  }

  ack(zxid: bigint): void {
    this.#server?.account.acked(null, zxid);
    this.#write(PacketType.ACK, zxid);
  }

  pinged(zxid: bigint, supportsLease: boolean): void {
    this.#commits.look(this.#broadcast?.oldestZxid ?? null, this.#nowMs());
    this.leases?.onPing(zxid, supportsLease);
  }

  onLeaseResponse(response: Uint8Array): void {
    this.leases?.onResponse(response);
  }

  revalidated(sessionId: bigint, isValid: boolean): void {
    this.#serving.revalidations?.onResponse(sessionId, isValid);
  }

  synced(): void {
    this.#serving.learnerWrites?.syncs.answered();
  }

  /** The client-facing server, which always exists once the broadcast phase has started. */
  get #serving(): ZooKeeperServer {
    assert(this.#server !== null, "a learner that serves no clients was given a part of the broadcast");
    return this.#server;
  }

  // ---- packets to the leader --------------------------------------------------------------------

  send(packet: QuorumPacket): void {
    QuorumPacket.write(this.out, packet);
    this.#flush();
  }

  #write(type: PacketType, zxid: bigint, data: Uint8Array | null = null): void {
    writePacket(this.out, type, zxid, data);
    this.#flush();
  }

  #flush(): void {
    if (this.flushing || this.#isOver) return;
    this.flushing = true;
    this.#network.flushToLeader(this);
  }

  request(
    sessionId: bigint,
    cxid: number,
    type: number,
    body: Uint8Array,
    authIds: readonly AuthId[] | null,
  ): void {
    writeRequest(this.out, sessionId, cxid, type, body, authIds);
    this.#flush();
  }

  revalidate(sessionId: bigint, timeoutMs: number): void {
    this.#write(PacketType.REVALIDATE, -1n, RevalidateRequest.encode({ sessionId, timeout: timeoutMs }));
  }
}
