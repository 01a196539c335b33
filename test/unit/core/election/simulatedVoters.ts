import { PeerState, type Notification } from "../../../../protocol/records/election.ts";
import type { ElectionConfig } from "../../../../src/core/election/electionConfig.ts";
import { FastLeaderElection } from "../../../../src/core/election/fastLeaderElection.ts";
import type { Vote } from "../../../../src/core/election/vote.ts";
import type { SeededRandom } from "../../../simulation/random.ts";

/** Returns a majority-quorum configuration of the given servers. Weights default to 1. */
export function majorityOf(
  sids: readonly bigint[],
  version = 0n,
  weights: ReadonlyMap<bigint, number> = new Map(),
): ElectionConfig {
  const votingMembers = new Set(sids);
  return {
    version,
    votingMembers,
    text: `members ${sids.join()} version=${version.toString(16)}`,
    weightOf: (sid) => weights.get(sid) ?? 1,
    containsQuorum: (acks) => sids.filter((sid) => acks.has(sid)).length * 2 > sids.length,
    hasMembersOf: (other) => [...votingMembers].join() === [...other.votingMembers].join(),
  };
}

export interface Voter {
  readonly sid: bigint;
  readonly isParticipant: boolean;
  zxid: bigint;
  epoch: bigint;
  /** True if the voter's tree does not match its log (a digest mismatch). */
  isInDoubt: boolean;
  election: FastLeaderElection;
  decision: Vote | null;
  isUp: boolean;
  /** Time at which a leader or follower without a quorum gives up its role. */
  patienceEndsMs: number;
}

interface Delivery {
  readonly atMs: number;
  readonly from: bigint;
  readonly to: bigint;
  readonly notification: Notification;
}

const patienceMs = 2000;
const checkMs = 100;

/**
 * Runs leader election among simulated servers on a virtual clock, over a network with configurable delay,
 * message loss and partitions.
 */
export class SimulatedVoters {
  readonly voters: Voter[] = [];
  nowMs = 0;
  /** Probability that a message is lost. */
  loss = 0;
  delayMsMax = 20;
  readonly #random: SeededRandom;
  readonly #config: ElectionConfig;
  readonly #cut = new Set<string>();
  #inFlight: Delivery[] = [];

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
      isInDoubt: false,
      election: this.#newElection(sid, zxid, epoch, isParticipant),
      decision: null,
      isUp: false,
      patienceEndsMs: 0,
    };
    this.voters.push(voter);
    return voter;
  }

  /** Starts the voter with only the state that it has on disk. */
  start(voter: Voter): void {
    voter.election = this.#newElection(voter.sid, voter.zxid, voter.epoch, voter.isParticipant);
    voter.isUp = true;
    this.look(voter);
  }

  stop(voter: Voter): void {
    voter.isUp = false;
    voter.decision = null;
    this.#inFlight = this.#inFlight.filter(({ from, to }) => from !== voter.sid && to !== voter.sid);
  }

  look(voter: Voter): void {
    voter.decision = null;
    const standing = {
      sid: voter.sid,
      isParticipant: voter.isParticipant,
      lastLoggedZxid: voter.zxid,
      currentEpoch: voter.epoch,
      isInDoubt: voter.isInDoubt,
    };
    voter.election.look(standing, { committed: this.#config, lastSeen: null }, this.nowMs);
  }

  /** Drops all further messages from `from` to `to`. */
  cut(from: bigint, to: bigint): void {
    this.#cut.add(`${from}>${to}`);
  }

  healAll(): void {
    this.#cut.clear();
  }

  leaders(): Voter[] {
    return this.voters.filter(({ isUp, election }) => isUp && election.state === PeerState.LEADING);
  }

  /** Returns true if all running servers have decided on the same leader. */
  isSettled(): boolean {
    const up = this.voters.filter(({ isUp }) => isUp);
    const [first] = up;
    return up.every(
      ({ decision }) => decision !== null && decision.leader === (first.decision?.leader ?? null),
    );
  }

  /**
   * Runs until `done` returns true or `msMax` of virtual time has elapsed. Returns the final result of
   * `done`.
   */
  run(msMax: number, done: () => boolean = () => false): boolean {
    const endMs = this.nowMs + msMax;
    while (this.nowMs < endMs) {
      if (done()) return true;
      this.#step(Math.min(endMs, this.#nextMs()));
    }
    return done();
  }

  #nextMs(): number {
    const times = [this.nowMs + checkMs, ...this.#inFlight.map(({ atMs }) => atMs)];
    for (const { isUp, election } of this.voters) if (isUp) times.push(election.deadlineMs);
    return Math.max(this.nowMs, Math.min(...times));
  }

  #step(atMs: number): void {
    this.nowMs = atMs;
    const due = this.#inFlight.filter((one) => one.atMs <= atMs).sort((a, b) => a.atMs - b.atMs);
    this.#inFlight = this.#inFlight.filter((one) => one.atMs > atMs);
    for (const { from, to, notification } of due) {
      const target = this.voters.find(({ sid, isUp }) => sid === to && isUp);
      target?.election.heard(from, { ...notification, senderConfig: null }, atMs);
    }
    for (const voter of this.voters) {
      if (voter.isUp) voter.election.tick(atMs);
      if (voter.isUp && voter.decision !== null) this.#checkQuorum(voter);
    }
  }

  /**
   * Models what ZAB does after the election: a server starts a new election if its leader has been
   * unreachable or without a quorum for too long.
   */
  #checkQuorum(voter: Voter): void {
    const leader = voter.decision?.leader ?? 0n;
    const followers = this.voters.filter(
      (one) => one.isUp && one.decision?.leader === leader && this.#reaches(one.sid, leader),
    );
    const leads = followers.some(
      ({ sid, election }) => sid === leader && election.state === PeerState.LEADING,
    );
    const isWell =
      leads &&
      this.#reaches(voter.sid, leader) &&
      this.#config.containsQuorum(new Set(followers.map(({ sid }) => sid)));
    if (isWell) voter.patienceEndsMs = this.nowMs + patienceMs;
    else if (this.nowMs > voter.patienceEndsMs) this.look(voter);
  }

  #reaches(one: bigint, other: bigint): boolean {
    return !this.#cut.has(`${one}>${other}`) && !this.#cut.has(`${other}>${one}`);
  }

  #newElection(sid: bigint, zxid: bigint, epoch: bigint, isParticipant: boolean): FastLeaderElection {
    const standing = { sid, isParticipant, lastLoggedZxid: zxid, currentEpoch: epoch };
    return new FastLeaderElection(
      standing,
      { committed: this.#config, lastSeen: null },
      {
        send: (to, notification) => this.#send(sid, to, notification),
        decided: (_, vote) => {
          const voter = this.voters.find((one) => one.sid === sid);
          if (voter === undefined) return;
          voter.decision = vote;
          voter.patienceEndsMs = this.nowMs + patienceMs;
        },
        adopt: () => {},
        isLooking: () => {},
        standsInDoubt: () => {},
      },
      // Cap the backoff so that tests do not have to wait through long resend intervals.
      { notificationIntervalMsMax: 2000 },
    );
  }

  #send(from: bigint, to: bigint, notification: Notification): void {
    if (this.#cut.has(`${from}>${to}`) || this.#random.chance(this.loss)) return;
    const atMs = this.nowMs + 1 + this.#random.below(this.delayMsMax);
    this.#inFlight.push({ atMs, from, to, notification });
  }
}
