import type { Clock } from "../clock.ts";
import { PeerState, type Notification } from "../../../protocol/records/election.ts";
import type { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { assert } from "../assert.ts";
import type { Vote } from "../election/vote.ts";
import { Oracle } from "../quorum/oracle.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { ServerAddress } from "../quorum/quorumServer.ts";
import type { LeaderRole, LearnerRole } from "../server/role.ts";
import type { RestoredState } from "../server/upkeep/restoredState.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";
import type { Contact } from "../stats/quorumContact.ts";
import type { PreparedState } from "../storage/storage.ts";
import type { Learner } from "../zab/learner/learner.ts";
import { Leader } from "../zab/leader/leader.ts";
import type { ConnectedLearner } from "../zab/leader/connectedLearner.ts";
import type { ObserverMaster } from "../zab/observers/observerMaster.ts";
import type { RoleEnd, RoleOwner } from "../zab/roleOwner.ts";
import { CommitPoint } from "./commitPoint.ts";
import { ConfigChanges } from "./configChanges.ts";
import { MasterFinder } from "./masterFinder.ts";
import { Looking, type LookingMember } from "./looking.ts";
import { EnsembleMismatch } from "./ensembleMismatch.ts";
import { StoredConfigs } from "./storedConfigs.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerPorts } from "./peerPorts.ts";
import { PeerHistory } from "./peerHistory.ts";
import { callsMsMin, type PeerOptions } from "./peerOptions.ts";
import { LeaderSearch } from "./leaderSearch.ts";
import { Restoring } from "./restoring.ts";
import { ElectionTimes } from "./electionTimes.ts";

/**
 * A member of an ensemble (QuorumPeer in ZooKeeper 3.9.6). It runs a leader election, acts as a leader or
 * learner, and starts a new election when that role ends. Each role serves clients through its own
 * `ZooKeeperServer`; all roles share one tree.
 *
 *     looking -> leading | learning -> established -> roleOver (disk idle, tree = log) -> looking
 */
export class QuorumPeer implements RoleOwner, LookingMember {
  readonly #setup: PeerOptions;
  readonly #ports: PeerPorts;
  readonly #clock: Clock;
  readonly #looking: Looking;
  readonly #config: StoredConfigs;
  readonly #history: PeerHistory;
  #leader: Leader | null = null;
  readonly #learning: MasterFinder;
  readonly #changes: ConfigChanges;
  readonly #search = new LeaderSearch();
  readonly times: ElectionTimes;
  /** A read-only view of the history for the I/O layer. */
  readonly dataState: Readonly<Pick<PeerHistory, "servedConfigVersion" | "needsSnapshot">>;
  readonly #restoring: Restoring;
  readonly #commitPoint: CommitPoint;
  /**
   * True while ending a role with the disk idle and all transactions applied. In that case the next election
   * starts immediately.
   */
  #isAtRest = false;
  #isStopped = false;

  constructor(setup: PeerOptions, data: PeerData, ports: PeerPorts, clock: Clock, random: () => number) {
    this.#setup = setup;
    this.#ports = ports;
    this.#clock = clock;
    this.times = new ElectionTimes(setup.metrics, clock);
    const { sid, config, lastSeenConfig, isParticipant, reconfigEnabled } = setup;
    const misfits = new EnsembleMismatch(sid, (message) => ports.report("warn", message));
    const { askOracle = null } = setup;
    const oracle = askOracle === null ? null : new Oracle(askOracle);
    this.#config = new StoredConfigs(
      sid,
      config,
      lastSeenConfig,
      isParticipant,
      reconfigEnabled,
      ports.configFiles,
      oracle,
    );
    this.#history = new PeerHistory(data, this.#config, ports, clock);
    this.dataState = this.#history;
    this.#restoring = new Restoring(setup, ports, clock);
    const parts = { setup, config: this.#config, history: this.#history, ports, clock, owner: this };
    this.#learning = new MasterFinder(parts, random, misfits);
    this.#commitPoint = new CommitPoint(setup.readOnlyModeEnabled === true, data, ports.disk);
    this.#looking = new Looking(
      { ...parts, learning: this.#learning, times: this.times, commitPoint: this.#commitPoint },
      random,
      this,
    );
    const { election } = this.#looking;
    this.#changes = new ConfigChanges(this.#config, this.#history, ports, election, misfits);
  }

  /** The latest committed configuration known to this server. */
  get config(): QuorumConfig {
    return this.#config.committed;
  }

  /** True for a voter or a non-voting follower, false for an observer. */
  get isParticipant(): boolean {
    return this.#config.isParticipant;
  }

  /**
   * Returns a server's addresses from the committed or the proposed configuration, or null if it is in
   * neither.
   */
  addressesOf(sid: bigint): readonly ServerAddress[] | null {
    const { committed, lastSeen } = this.#config;
    return (committed.servers.get(sid) ?? lastSeen.servers.get(sid))?.addresses ?? null;
  }

  /** Returns a server's addresses from the proposed configuration. */
  proposedAddressesOf(sid: bigint): readonly ServerAddress[] {
    return this.#config.lastSeen.servers.get(sid)?.addresses ?? [];
  }

  /** The state for display: `leading`, `following`, `observing` or `looking`. */
  get state(): PeerState {
    return this.#looking.election.state;
  }

  /** The leader role, or null if this server is not the leader. */
  get leader(): Leader | null {
    return this.#leader;
  }

  /** The observer master, or null if this server is not a follower or does not accept observers. */
  get observerMaster(): ObserverMaster | null {
    return this.#learning.observerMaster;
  }

  /** The epoch of the leader that this peer last synced its history with. */
  get currentEpoch(): number {
    return this.#history.data.epochs.current;
  }

  /** The zxid of the last transaction that this peer applied. Also valid between roles. */
  get lastZxid(): bigint {
    return this.#history.data.lastZxid;
  }

  /** Number of times this peer has repaired corrupt data, counted across restarts. */
  get repairCount(): number {
    return this.#history.data.repairsMs.length;
  }

  /** ID of the learner master (the leader or an observer master), or null if this server is not a learner. */
  get masterSid(): bigint | null {
    return this.#learning.masterSid;
  }

  /** Returns the current state of this server's connectivity to the rest of the ensemble. */
  contact(): Contact {
    const { leader, masterSid } = this;
    const { learner } = this.#learning;
    const { sid, tickTimeMs } = this.#setup;
    const forMs = this.#search.forMs(this.#clock.monotonicMs);
    if (leader !== null) return { state: "leading", forMs, ...leader.contact() };
    if (learner !== null && masterSid !== null)
      return {
        state: this.isParticipant ? "following" : "observing",
        isEstablished: learner.server !== null,
        forMs,
        masterSid,
        masterSilentMs: learner.silentMs,
        uncommittedMs: learner.uncommittedMs,
      };
    const others = Array.from(this.#config.committed.votingMembers).filter((voter) => voter !== sid);
    const silent = this.#search.silent(others, tickTimeMs);
    const withoutData = others.filter(
      (voter) => this.#search.withoutData.has(voter) && !silent.includes(voter),
    );
    const { repair, waitReason } = this.#looking;
    return { state: "looking", forMs, silent, withoutData, damage: repair.text, waitReason };
  }

  /** The vote for the current leader, as known to this server. */
  get currentVote(): Vote {
    return this.#looking.election.currentVote;
  }

  get nextDueMs(): number {
    return Math.min(
      this.#looking.nextDueMs,
      this.#commitPoint.nextDueMs,
      this.#leader?.nextDueMs ?? Number.POSITIVE_INFINITY,
      this.#learning.learner?.nextDueMs ?? Number.POSITIVE_INFINITY,
      this.#learning.observerMaster?.nextDueMs ?? Number.POSITIVE_INFINITY,
    );
  }

  // ---- inputs -----------------------------------------------------------------------------------------

  begin(): void {
    this.#search.begin(this.#clock.monotonicMs);
    this.#history.writeConfigNode();
    this.#commitPoint.load();
    this.#looking.look();
    this.#act();
  }

  /** Handles an election notification from `sid`. */
  heard(sid: bigint, notification: Notification): void {
    if (this.addressesOf(sid) !== null)
      this.#search.heard(sid, this.#clock.monotonicMs, notification.zxid !== -1n);
    this.#looking.heard(sid, notification);
    this.#act();
  }

  /** Handles a new learner connection. Returns null if this server is not currently accepting learners. */
  accept(remote: string): ConnectedLearner | null {
    return (this.leader ?? this.observerMaster)?.learners.accept(remote) ?? null;
  }

  /** Called when the learner port cannot be opened. A server that needs the port gives up its role. */
  portFailed(reason: string): void {
    this.#leader?.giveUp(reason);
    this.#learning.learner?.fail(reason);
  }

  learnerPacket(handler: ConnectedLearner, packet: QuorumPacket): void {
    (this.leader ?? this.observerMaster)?.learners.packet(handler, packet);
  }

  learnerLost(handler: ConnectedLearner, reason: string): void {
    (this.leader ?? this.observerMaster)?.learners.lost(handler, reason);
  }

  leaderConnected(learner: Learner): void {
    if (learner === this.#learning.learner) learner.connected();
  }

  leaderPacket(learner: Learner, packet: QuorumPacket): void {
    if (learner === this.#learning.learner) learner.packet(packet);
  }

  leaderLost(learner: Learner, reason: string): void {
    if (learner === this.#learning.learner) learner.lost(reason);
  }

  /** Called when all transactions up to `zxid` are on disk. */
  logged(zxid: bigint): void {
    this.#leader?.server?.logged(zxid);
    this.#learning.learner?.logged(zxid);
    this.#history.logged(zxid);
  }

  tick(): void {
    if (this.#isStopped) return;
    this.#looking.tick();
    this.#commitPoint.tick(this.#clock.monotonicMs);
    this.#leader?.tick();
    this.#learning.learner?.tick();
    this.#learning.observerMaster?.tick();
    this.#restoring.awaitMembers(this.#leader);
    this.#act();
  }

  /**
   * Replaces the data of the entire ensemble with a restored state. Only an established leader can do this;
   * on any other server the method returns false and does nothing.
   *
   * The leader stops accepting writes and installs the state, on disk first. It then steps down and becomes a
   * candidate in the next election. Its zxid is higher than that of every other peer, so they elect it and
   * receive the state as a snapshot. The other peers start the election as soon as the leader steps down and
   * decide after 200 ms, so no slow operation may run between stepping down and the election.
   *
   * `ended` is called with true once the peers that were reachable at the start serve the restored state. It
   * is called with false if this server synced from another leader instead, which discards the restored
   * state.
   */
  restore(state: RestoredState, prepared: PreparedState, ended: (isRestored: boolean) => void): boolean {
    const { leader } = this;
    if (leader === null || leader.server === null || this.#isStopped || this.#restoring.isUnderWay)
      return false;
    this.#restoring.begin(state.zxid, leader, ended);
    leader.server.writePath.close();
    this.#history.whenAllLogged(() => {
      if (this.#isStopped) return;
      this.#history.restore(state, prepared, () => {
        // If the role has already ended, its cleanup is waiting for the disk and will continue with the
        // restored state.
        this.#isAtRest = true;
        this.leader?.giveUp("a restored state has taken the place of its data");
        this.#isAtRest = false;
      });
    });
    return true;
  }

  /** Ends the role immediately on server shutdown. */
  stop(): void {
    this.#restoring.end(this.#restoring.isSafe);
    this.#isStopped = true;
    this.#looking.stop();
    this.#commitPoint.onRoleOver();
    this.#leader?.end("the server is stopping");
    this.#leader = null;
    this.#learning.stop();
  }

  // ---- election callbacks -----------------------------------------------------------------------------

  /** Applies the election result after an input is handled. */
  #act(): void {
    if (!this.#isStopped) this.#looking.act();
  }

  get hasRole(): boolean {
    return this.#leader !== null || this.#learning.learner !== null;
  }

  voterLooks(sid: bigint): void {
    this.#leader?.looks(sid);
  }

  adopt(config: QuorumConfig): boolean {
    return this.#changes.adopt(config);
  }

  elected(state: PeerState, { leader }: Vote): void {
    assert(!this.hasRole, "a role began before the last one was over");
    this.#commitPoint.applyDeferred();
    if (state === PeerState.LEADING) this.#lead();
    else this.#learning.begin(leader, this.currentVote, this.#looking.election.hasAbstained);
  }

  #lead(): void {
    const { epochs, lastZxid, committedLog } = this.#history.data;
    this.report("info", `LEADING: server ${this.#setup.sid} was elected`);
    // Open the port first, because followers give up after a few refused connections.
    this.#ports.learners.listen("quorum");
    this.#leader = new Leader(
      {
        ...this.#setup,
        acceptedEpoch: epochs.accepted,
        currentEpoch: epochs.current,
        lastZxid,
        committedLog,
        configs: this.#config,
        forceSnapshot: this.#setup.forceSnapshot || this.#config.mayReuseZxids,
        callsMsMin: callsMsMin(this.#setup),
      },
      this.#history,
      this.#ports.learners,
      this,
      () => this.#clock.monotonicMs,
    );
  }

  // ---- role callbacks ---------------------------------------------------------------------------------

  established(role: LeaderRole | LearnerRole, epoch: number): ZooKeeperServer {
    assert(epoch === this.#history.data.epochs.current, "clients were let in before the epoch was on disk");
    const follower = this.isParticipant ? "follower" : "observer";
    const mode = role.kind === "leader" ? "leader" : follower;
    this.#learning.served();
    this.#search.served();
    this.#history.data.hasOverride = false;
    this.#restoring.established(this.#history.isRestored);
    this.#restoring.awaitMembers(this.#leader);
    this.#looking.election.established(BigInt(epoch));
    this.report("info", `${mode} in epoch ${epoch}`);
    this.times.serves(mode === "leader");
    const server = this.#ports.door.openDoor(role, mode);
    this.#commitPoint.onEstablished(server, this.#clock.monotonicMs);
    if (mode === "follower") this.#learning.follows(server, epoch);
    return server;
  }

  learnerServes(): void {
    this.#restoring.awaitMembers(this.#leader);
  }

  report(level: "info" | "warn" | "error", message: string): void {
    this.#ports.report(level, message);
  }

  /**
   * Handles the end of a role. The next election waits until the disk is idle. As it would after a restart,
   * the server enters the election with every transaction it has logged.
   */
  roleOver({ server, uncommitted, reason, isDirty, hasLostQuorum }: RoleEnd): void {
    if (hasLostQuorum === true) this.#looking.votes.withhold(this.#clock.monotonicMs);
    this.#leader = null;
    this.#learning.ended(reason);
    this.report("warn", `the role is over: ${reason}`);
    if (this.#restoring.isSafe) this.#restoring.end(true);
    this.#search.begin(this.#clock.monotonicMs);
    this.times.ended(server !== null);
    if (isDirty) this.#history.servedConfigVersion = null;
    else if (server !== null) this.#history.servedConfigVersion = this.config.version;
    this.#commitPoint.onRoleOver();
    server?.endRole();
    if (server !== null) this.#looking.onRoleOver(server);
    if (server !== null) this.#ports.door.closeDoor();
    if (this.#isStopped) return;
    if (this.#isAtRest) return this.#next();
    this.#history.whenAllLogged(() =>
      this.#ports.disk.whenIdle(() => {
        if (this.#isStopped) return;
        if (isDirty) return this.#history.reload(() => this.#next());
        this.#commitPoint.defer(uncommitted);
        this.#next();
      }),
    );
  }

  /** Starts the role assigned by a reconfiguration or, if there is none, an election. */
  #next(): void {
    const appointed = this.#changes.takeAppointed();
    const { needsSnapshot, data } = this.#history;
    const isUnfit = data.damage !== null || (needsSnapshot && appointed?.leader === this.#setup.sid);
    if (appointed === null || isUnfit) return this.#looking.lookSoon();
    const { leader, zxid } = appointed;
    this.#looking.election.appoint(leader, zxid, this.isParticipant);
    this.elected(leader === this.#setup.sid ? PeerState.LEADING : PeerState.FOLLOWING, this.currentVote);
  }

  // ---- configurations ---------------------------------------------------------------------------------

  see(config: QuorumConfig): void {
    this.#changes.see(config);
  }

  activate(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): boolean {
    assert(
      this.hasRole || !this.#config.isChangeable,
      "a configuration was committed by a role that is over",
    );
    return this.#changes.activate(config, designatedLeader, zxid);
  }
}
