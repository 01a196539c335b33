import type { Clock } from "../clock.ts";
import { PeerState } from "../../../protocol/records/election.ts";
import type { ServerMetrics } from "../stats/serverMetrics.ts";

/**
 * Measures elections, and how long clients are not served (QuorumPeer.run and setZabState of Apache). A
 * member is unavailable from its start, or from the end of a role, until it serves clients again.
 */
export class ElectionTimes {
  /** Duration of the last election in which this server voted. */
  lastElectionMs = 0;
  readonly #metrics: ServerMetrics | undefined;
  readonly #clock: Clock;
  #unavailableMs: number;
  #lookingMs = 0;

  /** @param metrics If absent, nothing is counted. */
  constructor(metrics: ServerMetrics | undefined, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#unavailableMs = clock.monotonicMs;
  }

  looks(): void {
    this.#lookingMs = this.#clock.monotonicMs;
    this.#metrics?.counters.lookingCount.add(1);
  }

  /** An election has ended. As in Apache, it does not count for an observer, which only watches it. */
  decided(state: PeerState): void {
    if (state === PeerState.OBSERVING) return;
    this.lastElectionMs = this.#clock.monotonicMs - this.#lookingMs;
    this.#metrics?.summaries.electionTime.add(this.lastElectionMs);
  }

  serves(isLeader: boolean): void {
    const unavailableMs = this.#clock.monotonicMs - this.#unavailableMs;
    this.#metrics?.summaries.unavailableTime.add(unavailableMs);
    if (isLeader) this.#metrics?.summaries.leaderUnavailableTime.add(unavailableMs);
  }

  /**
   * A role is over. It may have ended before clients were served, which prolongs the time without service.
   */
  ended(hasServed: boolean): void {
    if (hasServed) this.#unavailableMs = this.#clock.monotonicMs;
  }
}
