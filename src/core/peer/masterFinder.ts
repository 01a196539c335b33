import type { Clock } from "../clock.ts";
import type { Vote } from "../election/vote.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";
import { isMoreRecent, type StateSummary } from "../zab/discovery/epochAgreement.ts";
import { Learner, type Master } from "../zab/learner/learner.ts";
import type { RoleOwner } from "../zab/roleOwner.ts";
import type { ObserverMaster } from "../zab/observers/observerMaster.ts";
import { ObserverMasterList } from "./observerMasterList.ts";
import { ObserverMasterRole } from "./observerMasterRole.ts";
import type { EnsembleMismatch } from "./ensembleMismatch.ts";
import type { StoredConfigs } from "./storedConfigs.ts";
import type { PeerHistory } from "./peerHistory.ts";
import type { PeerPorts } from "./peerPorts.ts";
import type { PeerOptions } from "./peerOptions.ts";

/**
 * Number of consecutive failed connection attempts after which the server backs off. Without backoff, a
 * persistent failure would cause many attempts per second, each with its own log line.
 */
const vainCallsMax = 3;

/** The server to sync from and the delay before connecting to it. */
interface Choice extends Master {
  readonly delayMs: number;
}

/** The peer components that a learner depends on. */
export interface MasterFinderParts {
  readonly setup: PeerOptions;
  readonly config: StoredConfigs;
  readonly history: PeerHistory;
  readonly ports: PeerPorts;
  readonly clock: Clock;
  readonly owner: RoleOwner;
}

/**
 * Selects the server to sync from, creates the learner, and tracks the outcome of each attempt. A single
 * instance is reused every time the peer becomes a learner.
 */
export class MasterFinder {
  readonly #parts: MasterFinderParts;
  readonly #random: () => number;
  readonly #misfits: EnsembleMismatch;
  readonly #masters: ObserverMasterList;
  readonly #mastering: ObserverMasterRole;
  #learner: Learner | null = null;
  /** The leader's epoch and last zxid at the time it was elected. */
  #votedFor: StateSummary = { currentEpoch: -1, lastZxid: 0n };
  #isAhead = false;
  /**
   * Version of the last uncommitted configuration received in a NEWLEADER packet, or 0 if none was received.
   */
  #proposedConfigVersion = 0n;
  /**
   * Number of connections to a leader that ended before this server could serve clients. Reset whenever the
   * server starts serving.
   */
  #vainCalls = 0;
  /** Number of those failed connections on which the leader started sending a snapshot. */
  #failedSnapshots = 0;

  constructor(parts: MasterFinderParts, random: () => number, misfits: EnsembleMismatch) {
    const { setup, history, config, ports, clock } = parts;
    this.#parts = parts;
    this.#random = random;
    this.#misfits = misfits;
    this.#masters = new ObserverMasterList(random);
    this.#mastering = new ObserverMasterRole(setup, history, config, ports, clock);
  }

  /** The current learner, or null if this server is not following or observing. */
  get learner(): Learner | null {
    return this.#learner;
  }

  /** ID of the learner master (the leader or an observer master), or null if this server is not a learner. */
  get masterSid(): bigint | null {
    return this.#learner?.master.sid ?? null;
  }

  /**
   * Whether this server's log is ahead of the last leader it connected to. Only true if that leader was not
   * established and this server is a voter in the proposed configuration but not in the committed
   * configuration.
   */
  get isAhead(): boolean {
    return this.#isAhead;
  }

  /**
   * Called when this server becomes a candidate. In the following election it votes for other servers again.
   */
  standsNow(): void {
    this.#isAhead = false;
  }

  /** The observer master, or null if this server is not a follower or does not accept observers. */
  get observerMaster(): ObserverMaster | null {
    return this.#mastering.master;
  }

  /**
   * Starts following or observing the elected leader.
   * @param vote The vote that elected the leader.
   * @param hasAbstained Whether this server has no data and did not vote for the leader.
   */
  begin(leaderSid: bigint, vote: Vote, hasAbstained: boolean): void {
    const { setup, ports, config, history, clock, owner } = this.#parts;
    const { sid, tickTimeMs, initLimit, syncLimit, connectLimit, connectDelayMs, juteLengthMax } = setup;
    const { isParticipant, committed, lastSeen } = config;
    const { epochs, lastZxid } = history.data;
    const master = this.#findMaster(leaderSid);
    const role = isParticipant ? "FOLLOWING" : "OBSERVING";
    const via = master.port === "quorum" ? "" : `, its master server ${master.sid}`;
    ports.report("info", `${role}: the leader is server ${leaderSid}${via}`);
    // DIFFERS: Apache ZooKeeper always waits for initLimit. A server that can send but not receive may win an
    // election, and no write commits until its followers time out. Only the first attempt uses the shorter
    // timeout, so that a slow leader can still succeed.
    const discoveryLimit =
      isParticipant && this.#vainCalls === 0 ? Math.min(syncLimit, initLimit) : initLimit;
    const learner = new Learner(
      {
        sid,
        isParticipant,
        votesLater: !isParticipant && lastSeen.votingMembers.has(sid),
        acceptedEpoch: epochs.accepted,
        currentEpoch: epochs.current,
        lastLoggedZxid: lastZxid,
        needsSnapshot: history.needsSnapshot || !history.canBeCut,
        isDamaged: history.data.damage !== null,
        hasAbstained,
        leader: { currentEpoch: Number(vote.peerEpoch), lastZxid: vote.zxid },
        configVersion: committed.version,
        proposedConfigVersion: this.#proposedConfigVersion,
      },
      { tickTimeMs, initLimit, syncLimit, connectLimit, discoveryLimit, connectDelayMs },
      juteLengthMax,
      master,
      history,
      ports.master,
      owner,
      () => clock.monotonicMs,
    );
    this.#learner = learner;
    this.#isAhead = false;
    this.#votedFor = { currentEpoch: Number(vote.peerEpoch), lastZxid: vote.zxid };
    const { delayMs } = master;
    learner.begin(Math.max(delayMs, this.#backoffMs()));
  }

  /**
   * Returns the backoff delay after failed attempts. The delay doubles while snapshot transfers keep failing,
   * because each transfer puts load on the leader. It stays well below initLimit, which is how long a new
   * leader waits for its quorum.
   */
  #backoffMs(): number {
    if (this.#vainCalls < vainCallsMax) return 0;
    const { tickTimeMs, initLimit } = this.#parts.setup;
    return (tickTimeMs / 2) * Math.min(2 ** Math.max(0, this.#failedSnapshots - vainCallsMax), initLimit);
  }

  /**
   * Selects the server to sync from and the delay before connecting. This is the leader or, for an observer
   * with observer masters configured, the next observer master (QuorumPeer.findLearnerMaster). In that case
   * the observer waits only after it has tried every master.
   *
   * DIFFERS: after every master has failed, every second attempt goes to the leader. Followers do not accept
   * observers until the leader has a quorum, and a proposed configuration may need this server for that
   * quorum. If this server knows that it is needed, it skips the masters.
   */
  #findMaster(leaderSid: bigint): Choice {
    const { sid, hasObserverMasters = false, observerReconnectDelayMs = 0 } = this.#parts.setup;
    const { isParticipant, committed, lastSeen } = this.#parts.config;
    if (isParticipant) return { sid: leaderSid, port: "quorum", delayMs: 0 };
    const delayMs = Math.floor(this.#random() * observerReconnectDelayMs);
    const leader: Choice = { sid: leaderSid, port: "quorum", delayMs };
    const callsSinceRound = this.#vainCalls - committed.votingMembers.size;
    // An unlisted observer is never needed for a quorum.
    const isGuest = this.#parts.history.data.guest !== null;
    const isLeadersTurn = !isGuest && callsSinceRound >= 0 && callsSinceRound % 2 === 0;
    if (!hasObserverMasters || lastSeen.votingMembers.has(sid) || isLeadersTurn) return leader;
    const master = this.#masters.next(committed);
    if (master === null) return leader;
    return { sid: master.sid, port: "observerMaster", delayMs: master.isRound ? delayMs : 0 };
  }

  /** Resets the failure counters. Called when this server starts serving clients in any role. */
  served(): void {
    this.#vainCalls = 0;
    this.#failedSnapshots = 0;
  }

  /** Called when this server is established as a follower and can start accepting observers. */
  follows(server: ZooKeeperServer, epoch: number): void {
    if (this.#learner !== null) this.#mastering.begin(server, epoch, this.#learner);
  }

  /** Cleans up after the learner terminates on its own. */
  ended(reason: string): void {
    const learner = this.#learner;
    if (learner === null) return;
    const { config, ports } = this.#parts;
    const isEstablished = learner.server !== null;
    if (!isEstablished) this.#vainCalls++;
    if (!isEstablished && learner.hasBegunSnapshot) this.#failedSnapshots++;
    this.#proposedConfigVersion = learner.proposedConfigVersion ?? this.#proposedConfigVersion;
    this.#isAhead = !isEstablished && this.#wasAheadOf(learner.epoch);
    if (learner.isConnected) this.#misfits.leftBy(learner.master.sid, config.committed, learner.isAnswered);
    this.#learner = null;
    this.#mastering.end(reason);
    ports.master.hangUp();
  }

  /** @param epoch The epoch sent by the leader, or 0 if none was received. */
  #wasAheadOf(epoch: number): boolean {
    const { setup, config, history } = this.#parts;
    const { currentEpoch } = this.#votedFor;
    if (epoch === 0 || currentEpoch < 0 || currentEpoch === epoch) return false;
    const { sid } = setup;
    if (config.committed.votingMembers.has(sid) || !config.lastSeen.votingMembers.has(sid)) return false;
    const { epochs, lastZxid } = history.data;
    return isMoreRecent({ currentEpoch: epochs.current, lastZxid }, this.#votedFor);
  }

  /** Ends the role on server shutdown. No further election is started. */
  stop(): void {
    this.#mastering.end("the server is stopping");
    if (this.#learner !== null) this.#parts.ports.master.hangUp();
    this.#learner?.end();
    this.#learner = null;
  }
}
