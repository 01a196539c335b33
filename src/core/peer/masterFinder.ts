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
 * After this many failed attempts in a row the server waits before the next one. A lasting obstacle would
 * otherwise cause many attempts a second, and as many log lines.
 */
const vainCallsMax = 3;

/** The server to learn from, and the time to wait before connecting. */
interface Choice extends Master {
  readonly delayMs: number;
}

/** The parts of a member that a learner gets. */
export interface MasterFinderParts {
  readonly setup: PeerOptions;
  readonly config: StoredConfigs;
  readonly history: PeerHistory;
  readonly ports: PeerPorts;
  readonly clock: Clock;
  readonly owner: RoleOwner;
}

/**
 * Finds the server to learn from, makes the learner, and remembers what became of it. One object serves all
 * terms of a member as a learner.
 */
export class MasterFinder {
  readonly #parts: MasterFinderParts;
  readonly #random: () => number;
  readonly #misfits: EnsembleMismatch;
  readonly #masters: ObserverMasterList;
  readonly #mastering: ObserverMasterRole;
  #learner: Learner | null = null;
  /** The state of the leader at its election. */
  #votedFor: StateSummary = { currentEpoch: -1, lastZxid: 0n };
  #isAhead = false;
  /** The version of the last uncommitted configuration that came in a NEWLEADER; 0 if none did. */
  #proposedConfigVersion = 0n;
  /**
   * Number of connections to a leader, since this server last served clients, that ended before it could
   * serve.
   */
  #vainCalls = 0;
  /** How many of those connections cost the leader a snapshot. */
  #failedSnapshots = 0;

  constructor(parts: MasterFinderParts, random: () => number, misfits: EnsembleMismatch) {
    const { setup, history, config, ports, clock } = parts;
    this.#parts = parts;
    this.#random = random;
    this.#misfits = misfits;
    this.#masters = new ObserverMasterList(random);
    this.#mastering = new ObserverMasterRole(setup, history, config, ports, clock);
  }

  /** Null while this server learns from no other. */
  get learner(): Learner | null {
    return this.#learner;
  }

  /** The server that this one learns from: the leader, or an observer master. Null if it learns from none. */
  get masterSid(): bigint | null {
    return this.#learner?.master.sid ?? null;
  }

  /**
   * Whether this server has logged more than the last leader it connected to. Only true if that leader was
   * not established, and if this server votes in the proposed configuration but not in the committed one.
   */
  get isAhead(): boolean {
    return this.#isAhead;
  }

  /** Called when this server stands for leader. In the next election it supports other servers again. */
  standsNow(): void {
    this.#isAhead = false;
  }

  /** Null while this server does not follow or accepts no observers. */
  get observerMaster(): ObserverMaster | null {
    return this.#mastering.master;
  }

  /**
   * @param vote The vote that has elected the leader.
   * @param hasAbstained Whether this server is empty and did not vote for the leader.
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
    // election, and no write commits until its followers give up. Later attempts allow for a slow leader.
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
   * Returns the delay after failed attempts. It doubles while snapshots keep failing, because each one loads
   * the leader. A new leader waits initLimit for its quorum, so the delay stays well below that.
   */
  #backoffMs(): number {
    if (this.#vainCalls < vainCallsMax) return 0;
    const { tickTimeMs, initLimit } = this.#parts.setup;
    return (tickTimeMs / 2) * Math.min(2 ** Math.max(0, this.#failedSnapshots - vainCallsMax), initLimit);
  }

  /**
   * Chooses the server to learn from, and the time to wait before. It is the leader or, for an observer with
   * observer masters, the next of those (QuorumPeer.findLearnerMaster). With masters the observer waits only
   * after all have been tried.
   *
   * DIFFERS: after all masters have been tried in vain, every second attempt goes to the leader. Followers
   * accept no observers before the leader has its quorum, and a proposed configuration may need this server
   * for that quorum. If this server knows that it is needed, it does not try the masters.
   */
  #findMaster(leaderSid: bigint): Choice {
    const { sid, hasObserverMasters = false, observerReconnectDelayMs = 0 } = this.#parts.setup;
    const { isParticipant, committed, lastSeen } = this.#parts.config;
    if (isParticipant) return { sid: leaderSid, port: "quorum", delayMs: 0 };
    const delayMs = Math.floor(this.#random() * observerReconnectDelayMs);
    const leader: Choice = { sid: leaderSid, port: "quorum", delayMs };
    const callsSinceRound = this.#vainCalls - committed.votingMembers.size;
    // No quorum ever needs a guest.
    const isGuest = this.#parts.history.data.guest !== null;
    const isLeadersTurn = !isGuest && callsSinceRound >= 0 && callsSinceRound % 2 === 0;
    if (!hasObserverMasters || lastSeen.votingMembers.has(sid) || isLeadersTurn) return leader;
    const master = this.#masters.next(committed);
    if (master === null) return leader;
    return { sid: master.sid, port: "observerMaster", delayMs: master.isRound ? delayMs : 0 };
  }

  /** This server serves clients, in any role, so the count of failed attempts starts again. */
  served(): void {
    this.#vainCalls = 0;
    this.#failedSnapshots = 0;
  }

  /** This server follows, and may take observers. */
  follows(server: ZooKeeperServer, epoch: number): void {
    if (this.#learner !== null) this.#mastering.begin(server, epoch, this.#learner);
  }

  /** The learner has ended by itself. */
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

  /** @param epoch The epoch that the leader has sent; 0 if none. */
  #wasAheadOf(epoch: number): boolean {
    const { setup, config, history } = this.#parts;
    const { currentEpoch } = this.#votedFor;
    if (epoch === 0 || currentEpoch < 0 || currentEpoch === epoch) return false;
    const { sid } = setup;
    if (config.committed.votingMembers.has(sid) || !config.lastSeen.votingMembers.has(sid)) return false;
    const { epochs, lastZxid } = history.data;
    return isMoreRecent({ currentEpoch: epochs.current, lastZxid }, this.#votedFor);
  }

  /** Ends the role because the server stops. No election follows. */
  stop(): void {
    this.#mastering.end("the server is stopping");
    if (this.#learner !== null) this.#parts.ports.master.hangUp();
    this.#learner?.end();
    this.#learner = null;
  }
}
