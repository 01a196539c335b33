import { PeerState, type Notification } from "../../../../../protocol/records/election.ts";
import { FastLeaderElection } from "../../../../../src/core/zab/election/fastLeaderElection.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import type { ElectionConfig, Vote } from "../../../../../src/core/zab/election/types.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import type { SeededRandom } from "../../../../simulation/random.ts";

/** Returns a majority-quorum configuration of the given servers. Weights default to 1. */
export function createMajorityConfig(
  sids: readonly bigint[],
  version = 0n,
  weights: ReadonlyMap<bigint, number> = new Map(),
): ElectionConfig {
  const votingMembers = new Set(sids);
  return {
    version,
    votingMembers,
    text: `members ${sids.join()} version=${version.toString(16)}`,
    getWeight: (sid) => weights.get(sid) ?? 1,
    containsQuorum: (acks) => sids.filter((sid) => acks.has(sid)).length * 2 > sids.length,
    hasSameMembers: (other) => [...votingMembers].join() === [...other.votingMembers].join(),
  };
}

export interface Voter {
  readonly sid: bigint;
  readonly isParticipant: boolean;
  zxid: bigint;
  epoch: bigint;
  /** True if the voter's tree does not match its log (a digest mismatch). */
  isSuspect: boolean;
  election: FastLeaderElection;
  decision: Vote | null;
  isUp: boolean;
  /** Time at which this server starts a new election if its leader still has no quorum. */
  quorumDeadlineMs: number;
}

interface Delivery {
  readonly atMs: number;
  readonly from: bigint;
  readonly to: bigint;
  readonly notification: Notification;
}

const quorumTimeoutMs = 2000;
const checkIntervalMs = 100;

/**
 * Runs leader election among simulated servers on a virtual clock, over a network with configurable delay,
 * message loss and partitions.
 */
export class SimulatedEnsemble {
  readonly voters: Voter[] = [];
  nowMs = 0;
  /** Probability that a message is lost. */
  lossProbability = 0;
  maxDelayMs = 20;
  readonly #random: SeededRandom;
  readonly #config: ElectionConfig;
  readonly #droppedLinks = new Set<string>();
  #pendingDeliveries: Delivery[] = [];

  constructor(random: SeededRandom, config: ElectionConfig) {
    this.#random = random;
    this.#config = config;
  }

  add(sid: bigint, zxid: bigint, epoch: bigint, isParticipant = true): Voter {
    const voter: Voter = {
      sid,
      isParticipant,
      zxid,
      epoch,
      isSuspect: false,
      election: this.#createElection(sid, zxid, epoch, isParticipant),
      decision: null,
      isUp: false,
      quorumDeadlineMs: 0,
    };
    this.voters.push(voter);
    return voter;
  }

  /** Starts the voter from its persisted state, discarding any earlier election state. */
  start(voter: Voter): void {
    voter.election = this.#createElection(voter.sid, voter.zxid, voter.epoch, voter.isParticipant);
    voter.isUp = true;
    this.startElection(voter);
  }

  stop(voter: Voter): void {
    voter.isUp = false;
    voter.decision = null;
    this.#pendingDeliveries = this.#pendingDeliveries.filter(
      ({ from, to }) => from !== voter.sid && to !== voter.sid,
    );
  }

  startElection(voter: Voter): void {
    voter.decision = null;
    const electionState = {
      sid: voter.sid,
      isParticipant: voter.isParticipant,
      lastLoggedZxid: voter.zxid,
      currentEpoch: voter.epoch,
      isSuspect: voter.isSuspect,
      dataLoss: voter.epoch === 0n ? "empty" : null,
    } as const;
    voter.election.startElection(electionState, { committed: this.#config, lastSeen: null }, this.nowMs);
  }

  /** Drops all further messages from `from` to `to`. */
  dropLink(from: bigint, to: bigint): void {
    this.#droppedLinks.add(`${from}>${to}`);
  }

  healAll(): void {
    this.#droppedLinks.clear();
  }

  getLeaders(): Voter[] {
    return this.voters.filter(({ isUp, election }) => isUp && election.state === PeerState.LEADING);
  }

  /** Returns true if all running servers have decided on the same leader. */
  isSettled(): boolean {
    const runningVoters = this.voters.filter(({ isUp }) => isUp);
    const [firstVoter] = runningVoters;
    return runningVoters.every(
      ({ decision }) => decision !== null && decision.leader === (firstVoter.decision?.leader ?? null),
    );
  }

  /**
   * Runs until `isDone` returns true or `timeoutMs` of virtual time has elapsed. Returns the final result of
   * `isDone`.
   */
  run(timeoutMs: number, isDone: () => boolean = () => false): boolean {
    const endMs = this.nowMs + timeoutMs;
    while (this.nowMs < endMs) {
      if (isDone()) return true;
      this.#step(Math.min(endMs, this.#getNextEventMs()));
    }
    return isDone();
  }

  #getNextEventMs(): number {
    const eventTimesMs = [this.nowMs + checkIntervalMs, ...this.#pendingDeliveries.map(({ atMs }) => atMs)];
    for (const { isUp, election } of this.voters) if (isUp) eventTimesMs.push(election.deadlineMs);
    return Math.max(this.nowMs, Math.min(...eventTimesMs));
  }

  #step(atMs: number): void {
    this.nowMs = atMs;
    const dueDeliveries = this.#pendingDeliveries
      .filter((delivery) => delivery.atMs <= atMs)
      .sort((a, b) => a.atMs - b.atMs);
    this.#pendingDeliveries = this.#pendingDeliveries.filter((delivery) => delivery.atMs > atMs);
    for (const { from, to, notification } of dueDeliveries) {
      const target = this.voters.find(({ sid, isUp }) => sid === to && isUp);
      target?.election.handleNotification(from, decodeNotification(notification, null), atMs);
    }
    for (const voter of this.voters) {
      if (voter.isUp) voter.election.tick(atMs);
      if (voter.isUp && voter.decision !== null) this.#checkQuorum(voter);
    }
  }

  /**
   * Simulates ZAB's failure detection: a server starts a new election if its leader has been unreachable or
   * without a quorum for `quorumTimeoutMs`.
   */
  #checkQuorum(voter: Voter): void {
    const leader = voter.decision?.leader ?? 0n;
    const followers = this.voters.filter(
      (peer) => peer.isUp && peer.decision?.leader === leader && this.#canReach(peer.sid, leader),
    );
    const isLeaderActive = followers.some(
      ({ sid, election }) => sid === leader && election.state === PeerState.LEADING,
    );
    const hasQuorum =
      isLeaderActive &&
      this.#canReach(voter.sid, leader) &&
      this.#config.containsQuorum(new Set(followers.map(({ sid }) => sid)));
    if (hasQuorum) voter.quorumDeadlineMs = this.nowMs + quorumTimeoutMs;
    else if (this.nowMs > voter.quorumDeadlineMs) this.startElection(voter);
  }

  #canReach(a: bigint, b: bigint): boolean {
    return !this.#droppedLinks.has(`${a}>${b}`) && !this.#droppedLinks.has(`${b}>${a}`);
  }

  #createElection(sid: bigint, zxid: bigint, epoch: bigint, isParticipant: boolean): FastLeaderElection {
    const electionState = { sid, isParticipant, lastLoggedZxid: zxid, currentEpoch: epoch, dataLoss: null };
    return new FastLeaderElection(
      new VoterTable(),
      electionState,
      { committed: this.#config, lastSeen: null },
      {
        send: (to, notification) => this.#send(sid, to, notification),
        onDecided: (_, vote) => {
          const voter = this.voters.find((peer) => peer.sid === sid);
          if (voter === undefined) return;
          voter.decision = vote;
          voter.quorumDeadlineMs = this.nowMs + quorumTimeoutMs;
        },
        adoptConfig: () => {},
        onVoterLooking: () => {},
        onSuspectCandidacy: () => {},
      },
      // Cap the backoff so that tests do not have to wait through long resend intervals.
      { ...defaultEnsembleConfig, maxNotificationIntervalMs: 2000 },
    );
  }

  #send(from: bigint, to: bigint, notification: Notification): void {
    if (this.#droppedLinks.has(`${from}>${to}`) || this.#random.chance(this.lossProbability)) return;
    const atMs = this.nowMs + 1 + this.#random.nextInt(this.maxDelayMs);
    this.#pendingDeliveries.push({ atMs, from, to, notification });
  }
}
