import { counterOf, zxidOf } from "../../../../protocol/longs.ts";
import {
  AckEpoch,
  PacketType,
  packetTypeName,
  type QuorumPacket,
} from "../../../../protocol/records/quorum.ts";
import { assert } from "../../assert.ts";
import type { BroadcastListener } from "../../server/role.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";
import type { BufferStats } from "../../stats/bufferStats.ts";
import type { LeadingContact } from "../../stats/quorumContact.ts";
import type { LeaderGauges } from "../../stats/serverView.ts";
import { EpochAgreement, type AgreementEffects } from "../discovery/epochAgreement.ts";
import type { LeaderHistory, Proposed, RoleOwner } from "../roleOwner.ts";
import { CommitFeed } from "./commitFeed.ts";
import type { ConnectedLearner, LearnerPhase } from "./connectedLearner.ts";
import { LearnerCatchUp, type CatchUpSource } from "./learnerCatchUp.ts";
import { leadingContact } from "./leadingContact.ts";
import { LeaseGrants } from "./leaseGrants.ts";
import { LearnerRequests } from "./learnerRequests.ts";
import { LearnerConnections, type LearnersNetwork } from "./learnerConnections.ts";
import { QuorumPings, type PingingLeader } from "./quorumPings.ts";
import { Reconfigurations, type LeaderConfigs } from "./reconfigurations.ts";
import type { LearnersOptions } from "./learnersOptions.ts";

export interface LeaderSetup extends LearnersOptions {
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  /**
   * The last zxid in both the log and the tree. The two are equal because a server applies all logged
   * transactions before it leads.
   */
  readonly lastZxid: bigint;
  /** The current configurations, which can change while this server is the leader. */
  readonly configs: LeaderConfigs;
  /**
   * Minimum time to wait for a quorum to connect, even if voters have started another election. Defaults to
   * initLimit.
   */
  readonly callsMsMin?: number;
  /** Minimum number of voters in a new configuration. */
  readonly votersMin: number;
}

/** The quorum port listener and the learner connections. */
export interface LeaderNetwork extends LearnersNetwork {
  /** Stops listening on the quorum port. */
  unlisten(): void;
}

/**
 * The leader role, from election until the server steps down. The leader agrees on an epoch with a quorum,
 * starts serving clients, and steps down when it loses the quorum (Leader in ZooKeeper 3.9.6; spec/peer.md,
 * #discovery through #liveness). Learner packets arrive through `learners` and are dispatched to the other
 * components:
 *
 *     learners -> agreement, catchUp (until a learner is in sync) -> feed (proposals, ACKs, commits)
 *                                                                 -> requests (forwarded from clients)
 *                                                                 -> pings (leadership confirmation)
 */
export class Leader {
  readonly learners: LearnerConnections;
  readonly #setup: LeaderSetup;
  readonly #history: LeaderHistory;
  readonly #network: LeaderNetwork;
  readonly #owner: RoleOwner;
  readonly #nowMs: () => number;
  readonly #reconfigurations: Reconfigurations;
  readonly #feed: CommitFeed;
  readonly #pings: QuorumPings;
  readonly #requests: LearnerRequests;
  readonly #catchUp: LearnerCatchUp;
  readonly #agreement: EpochAgreement;
  #server: ZooKeeperServer | null = null;
  /** Null until the quorum is established. */
  #leases: LeaseGrants | null = null;
  #nextPingMs: number;
  #isWholeTick = false;
  #establishedMs = 0;
  #isOver = false;
  #isExhausted = false;

  constructor(
    setup: LeaderSetup,
    history: LeaderHistory,
    network: LeaderNetwork,
    owner: RoleOwner,
    nowMs: () => number,
  ) {
    this.#setup = setup;
    this.#history = history;
    this.#network = network;
    this.#owner = owner;
    this.#nowMs = nowMs;
    this.#nextPingMs = nowMs() + setup.tickTimeMs / 2;
    const server = (): ZooKeeperServer | null => this.#server;
    this.learners = new LearnerConnections(setup, network, owner, nowMs, {
      take: (learner, packet) => this.#take(learner, packet),
      gone: (learner, phase) => this.#gone(learner, phase),
      serves: () => {
        this.#pings.goOn();
        owner.learnerServes();
      },
    });
    const { sid, votersMin, configs } = setup;
    const voters = {
      synced: () => this.#participants(({ phase }) => phase === "serving"),
      ackedZxidOf: (voter: bigint) => this.#ackedZxidOf(voter),
    };
    this.#reconfigurations = new Reconfigurations(sid, votersMin, configs, voters, owner);
    this.#feed = new CommitFeed(setup, this.learners, this.#reconfigurations, server, nowMs);
    this.#pings = new QuorumPings(this.#pingingLeader(), this.learners);
    this.#requests = new LearnerRequests(owner, this.learners, this.#feed, this.#pings, server);
    this.#catchUp = new LearnerCatchUp(setup, history, owner, nowMs, this.learners, this.#catchUpSource());
    this.#agreement = new EpochAgreement(
      setup,
      this.#reconfigurations,
      this.#agreementEffects(),
      setup.initLimit * setup.tickTimeMs,
      nowMs(),
      setup.callsMsMin,
    );
  }

  /** Null until the quorum is established. */
  get server(): ZooKeeperServer | null {
    return this.#server;
  }

  /** Proposal size statistics for srvr and mntr. */
  get proposalStats(): BufferStats {
    return this.#feed.proposalStats;
  }

  /** Learner counts by type, for mntr. */
  get gauges(): LeaderGauges & { readonly syncedObservers: number } {
    return {
      ...this.learners.counts((sid) => this.#reconfigurations.votesNow(sid)),
      pendingSyncs: this.#requests.pendingSyncs,
      leaderUptimeMs: this.#nowMs() - this.#establishedMs,
    };
  }

  /** See `LeadingContact`. */
  contact(): Omit<LeadingContact, "state" | "forMs"> {
    const isQuorum = (sids: ReadonlySet<bigint>): boolean => this.#reconfigurations.isQuorum(sids);
    const { sid, tickTimeMs } = this.#setup;
    const { votingMembers } = this.#reconfigurations.committed;
    const isEstablished = this.#server !== null;
    return leadingContact(
      { sid, tickTimeMs, votingMembers, isEstablished, isQuorum },
      this.learners,
      this.#nowMs(),
    );
  }

  /** The time at which `tick` must next be called. */
  get nextDueMs(): number {
    return Math.min(this.#nextPingMs, this.#agreement.deadlineMs, this.#leases?.nextDueMs ?? Infinity);
  }

  // ---- inputs -----------------------------------------------------------------------------------

  /** Handles a notification from a voter in the LOOKING state. */
  looks(sid: bigint): void {
    this.#agreement.looks(sid, this.#nowMs());
  }

  tick(): void {
    const now = this.#nowMs();
    this.#agreement.tick(now);
    if (!this.#isOver) this.#leases?.tick();
    if (now < this.#nextPingMs || this.#isOver) return;
    this.#nextPingMs = now + this.#setup.tickTimeMs / 2;
    this.learners.tick();
    if (this.#server === null) return this.#pings.pingAll(false);
    if (this.#isExhausted) return this.giveUp("its epoch has no zxid left");
    const inTouch = this.#participants(({ deadlineMs }) => deadlineMs >= now);
    if (this.#isWholeTick && !this.#reconfigurations.isQuorum(inTouch) && !this.#goesOnAlone())
      return this.giveUp("too few followers are in touch", true);
    this.#isWholeTick = !this.#isWholeTick;
    // The oracle may now allow this server to commit proposals that were waiting for its approval.
    if (this.#setup.configs.oracle?.isNeeded === true) this.#server.writePath.decideAnew();
    this.#leases?.protectUnresponsive();
    this.#pings.pingAll(true);
  }

  giveUp(reason: string, hasLostQuorum = false): void {
    if (this.#isOver) return;
    this.end(reason);
    const uncommitted: Proposed[] = [];
    for (const { zxid, data } of this.#server?.writePath.outstanding() ?? [])
      if (data !== null) uncommitted.push({ zxid, data });
    this.#owner.roleOver({ server: this.#server, uncommitted, reason, isDirty: false, hasLostQuorum });
  }

  /** Ends the role without notifying the owner. All learners must return to leader election. */
  end(reason: string): void {
    this.#isOver = true;
    this.#needsOracle(true);
    this.learners.end(reason);
    this.#network.unlisten();
  }

  // ---- oracle -----------------------------------------------------------------------------------

  /**
   * Returns whether the leader can continue without a quorum, which requires that no follower is connected
   * and that the oracle approves.
   */
  #goesOnAlone(): boolean {
    for (const { isParticipant, isForwarding } of this.learners)
      if (isParticipant && isForwarding) return false;
    this.#needsOracle(true);
    if (!this.#reconfigurations.isQuorum(new Set([this.#setup.sid]))) return false;
    this.#owner.report("warn", "nobody follows, and the oracle lets this server go on alone");
    return true;
  }

  #needsOracle(isNeeded: boolean): void {
    const { oracle = null } = this.#setup.configs;
    if (oracle !== null) oracle.isNeeded = isNeeded;
  }

  // ---- learners ---------------------------------------------------------------------------------

  /**
   * Dispatches a packet by the learner's phase. Until the learner is in sync, the epoch agreement controls
   * when it advances.
   */
  #take(learner: ConnectedLearner, packet: QuorumPacket): void {
    const { type, zxid, data } = packet;
    switch (learner.phase) {
      case "new":
        return this.#onInfo(learner, packet);
      case "informed":
        if (type !== PacketType.ACKEPOCH)
          return this.learners.drop(learner, `${packetTypeName(type)} instead of ACKEPOCH`);
        return this.#onAckEpoch(learner, zxid, data ?? none);
      case "told":
        if (type !== PacketType.ACK)
          return this.learners.drop(learner, `${packetTypeName(type)} instead of ACK`);
        return this.#onNewLeaderAck(learner, zxid);
      case "synced":
      case "serving":
        if (type === PacketType.ACK) return this.#feed.acked(learner, zxid);
        if (type === PacketType.LEASE) return this.#leases?.onRequest(learner, data ?? none);
        return this.#requests.take(learner, packet);
      default:
        return this.learners.drop(learner, `${packetTypeName(type)} came out of turn`);
    }
  }

  #onInfo(learner: ConnectedLearner, packet: QuorumPacket): void {
    const ensemble = this.#reconfigurations;
    const acceptedEpoch = this.learners.introduce(learner, packet, ensemble.committed);
    if (acceptedEpoch === null) return;
    const { sid, remote, isParticipant } = learner;
    // With reconfig enabled, an unknown server may simply be about to join, so there is no warning.
    if (!ensemble.isChangeable && !ensemble.isMember(sid))
      this.learners.warnOnce(
        `stranger ${sid}`,
        `server ${sid} at ${remote} is in no line server.N here: it learns, and has no vote. Add server.${sid} to ` +
          "the configuration of all servers, or stop it",
      );
    this.#agreement.calls(sid, acceptedEpoch, isParticipant || ensemble.votesLater(sid));
  }

  #onAckEpoch(learner: ConnectedLearner, lastZxid: bigint, data: Uint8Array): void {
    const { currentEpoch } = AckEpoch.decode(data);
    learner.peerZxid = lastZxid;
    learner.become("acked", this.#nowMs());
    this.#agreement.ackEpoch(learner.sid, { currentEpoch, lastZxid }, this.#nowMs());
  }

  #onNewLeaderAck(learner: ConnectedLearner, zxid: bigint): void {
    // In ZooKeeper 3.6.3 through 3.9.2, followers log proposals before they acknowledge NEWLEADER, so a
    // proposal's ACK can arrive first (ZOOKEEPER-3911, ZOOKEEPER-4685). That ACK is not sent again.
    if (counterOf(zxid) !== 0) return this.#feed.acked(learner, zxid);
    if (!this.#agreement.newLeaderAck(learner.sid, zxid) || learner.isClosed) return;
    this.#catchUp.synced(learner);
    if (this.#agreement.isEstablished) this.#catchUp.finish(learner);
  }

  #gone(learner: ConnectedLearner, phase: LearnerPhase): void {
    this.#catchUp.gone(learner, phase);
    this.#requests.gone(learner);
    if (this.learners.of(learner.sid) === undefined) this.#agreement.left(learner.sid);
  }

  // ---- epoch agreement and serving --------------------------------------------------------------

  #agreementEffects(): AgreementEffects {
    const withLearner = (sid: bigint, run: (learner: ConnectedLearner) => void): void => {
      const learner = this.learners.of(sid);
      if (learner !== undefined) run(learner);
    };
    return {
      writeAcceptedEpoch: (epoch) =>
        this.#history.writeEpoch("accepted", epoch, () => {
          if (this.#isOver) return;
          this.#reconfigurations.nameFirst(epoch);
          this.#agreement.acceptedEpochWritten(this.#nowMs());
        }),
      writeCurrentEpoch: (epoch) =>
        this.#history.writeEpoch("current", epoch, () => {
          if (!this.#isOver) this.#agreement.currentEpochWritten(this.#nowMs());
        }),
      sendLeaderInfo: (sid, epoch) => withLearner(sid, (learner) => this.#catchUp.inform(learner, epoch)),
      synchronise: (sid) => withLearner(sid, (learner) => this.#catchUp.begin(learner)),
      established: (epoch) => this.#established(epoch),
      drop: (sid, reason) => withLearner(sid, (learner) => this.learners.drop(learner, reason)),
      giveUp: (reason) => {
        if (this.#agreement.isDeserted) this.#setup.metrics?.counters.quitLeadingDueToDisloyalVoter.add(1);
        this.giveUp(reason);
      },
    };
  }

  #catchUpSource(): CatchUpSource {
    return {
      epoch: () => this.#agreement.epoch,
      lastProcessedZxid: () => this.#server?.lastProcessedZxid ?? this.#setup.lastZxid,
      // A new leader commits the configuration that it inherited before it sends UPTODATE. DIFFERS: an
      // established ZooKeeper leader also sends its last seen configuration, which may never be committed.
      newLeaderConfig: () =>
        this.#server === null ? this.#reconfigurations.lastSeen : this.#reconfigurations.committed,
      newLeaderSent: (learner) => this.#feed.newLeaderSent(learner),
      forwarding: (learner, reachedZxid) => {
        if (learner.isParticipant) this.#needsOracle(false);
        this.#feed.forwarding(learner, reachedZxid);
      },
      taking: ({ sid }) => {
        if (this.#reconfigurations.votesNow(sid)) this.#agreement.progressed(this.#nowMs());
      },
    };
  }

  #established(epoch: number): void {
    assert(this.#server === null, "the ensemble is established twice");
    const epochZxid = zxidOf(epoch, 0);
    this.#feed.begin(epochZxid);
    this.#establishedMs = this.#nowMs();
    const { sid } = this.#setup;
    const ensemble = this.#reconfigurations;
    const designatedLeader = ensemble.establish(epochZxid);
    const { quorum } = ensemble;
    const learners = this.#broadcastListener();
    this.#history.leads();
    const role = { kind: "leader", sid, quorum, epochZxid, learners, ensemble, proofs: this.#pings } as const;
    const server = this.#owner.established(role, epoch);
    this.#server = server;
    this.#leases = new LeaseGrants(server, this.learners, this.#pings, this.#setup.tickTimeMs);
    if (designatedLeader !== sid) server.writePath.stopCommitting();
    for (const learner of this.learners) if (learner.phase === "synced") this.#catchUp.finish(learner);
  }

  #broadcastListener(): BroadcastListener {
    return {
      reconfiguring: (zxid, configText) => this.#feed.reconfiguring(zxid, configText),
      // Record the transaction in the leader's history before sending it to any learner.
      proposed: (zxid, data) => {
        this.#history.proposed(zxid);
        this.#feed.proposed(zxid, data);
      },
      committed: (zxid, data) => {
        this.#pings.commits(zxid);
        this.#history.decided(zxid);
        this.#feed.committed(zxid, data);
        this.#requests.answerSyncs();
      },
      exhausted: () => {
        this.#isExhausted = true;
        this.#nextPingMs = this.#nowMs();
      },
    };
  }

  // ---- quorums ----------------------------------------------------------------------------------

  #pingingLeader(): PingingLeader {
    return {
      sid: this.#setup.sid,
      lastProposed: () => this.#feed.lastProposed,
      isQuorum: (sids) => this.#server?.isSuperseded === false && this.#reconfigurations.isQuorum(sids),
      proved: () => {
        this.#requests.answerSyncs();
        this.#server?.freshReads?.proved();
        this.#leases?.onProof();
      },
    };
  }

  /** Returns the IDs of this server and of the participants that satisfy `counts`. */
  #participants(counts: (learner: ConnectedLearner) => boolean): ReadonlySet<bigint> {
    const sids = new Set([this.#setup.sid]);
    for (const learner of this.learners) if (learner.isParticipant && counts(learner)) sids.add(learner.sid);
    return sids;
  }

  #ackedZxidOf(sid: bigint): bigint | null {
    if (this.#server !== null) return this.#server.writePath.ackedZxidOf(sid);
    const isThere = this.learners.of(sid) !== undefined && this.#agreement.hasSynchronised(sid);
    return isThere ? zxidOf(this.#agreement.epoch, 0) : null;
  }
}

const none = new Uint8Array(0);
