import type { Clock } from "../clock.ts";
import { PeerState } from "../../../protocol/records/election.ts";
import type { ServerMetrics } from "../stats/serverMetrics.ts";

/**
 * Measures election time and unavailable time (ZooKeeper's QuorumPeer.run and setZabState). A member is
 * unavailable from startup, or from the end of a role, until it serves clients again.
 */
export class ElectionTimes {
  /** Duration of the last election in which this server voted. */
  lastElectionMs = 0;
  readonly #metrics: ServerMetrics | undefined;
  readonly #clock: Clock;
  #unavailableMs: number;
  #lookingMs = 0;

  /** @param metrics If absent, no metrics are recorded. */
  constructor(metrics: ServerMetrics | undefined, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#unavailableMs = clock.monotonicMs;
  }

  looks(): void {
    this.#lookingMs = this.#clock.monotonicMs;
    this.#metrics?.counters.lookingCount.add(1);
  }

  /**
   * Records the end of an election. As in ZooKeeper, it is not counted for an observer, which does not vote.
   */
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
   * Records the end of a role. If the role never served clients, the current period of unavailability
   * continues.
   */
  ended(hasServed: boolean): void {
    if (hasServed) this.#unavailableMs = this.#clock.monotonicMs;
  }
}
