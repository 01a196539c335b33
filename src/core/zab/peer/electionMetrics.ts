import { PeerState } from "../../../../protocol/records/election.ts";
import type { Clock } from "../../clock.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";

/**
 * Measures election time and unavailable time (ZooKeeper's QuorumPeer.run and setZabState). A member is
 * unavailable from startup, or from when it stops leading, following or observing, until it serves clients
 * again.
 */
export class ElectionMetrics {
  /** Duration of the last election in which this server voted. */
  lastElectionMs = 0;
  readonly #metrics: ServerMetrics | undefined;
  readonly #clock: Clock;
  #unavailableSinceMs: number;
  #electionStartMs = 0;

  /** @param metrics If absent, no metrics are recorded. */
  constructor(metrics: ServerMetrics | undefined, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#unavailableSinceMs = clock.monotonicMs;
  }

  onElectionStart(): void {
    this.#electionStartMs = this.#clock.monotonicMs;
    this.#metrics?.counters.lookingCount.add(1);
  }

  /**
   * Records the end of an election. As in ZooKeeper, observers record no election time because they do not
   * vote.
   */
  onElectionEnd(state: PeerState): void {
    if (state === PeerState.OBSERVING) return;
    this.lastElectionMs = this.#clock.monotonicMs - this.#electionStartMs;
    this.#metrics?.summaries.electionTime.add(this.lastElectionMs);
  }

  onServing(isLeader: boolean): void {
    const unavailableMs = this.#clock.monotonicMs - this.#unavailableSinceMs;
    this.#metrics?.summaries.unavailableTime.add(unavailableMs);
    if (isLeader) this.#metrics?.summaries.leaderUnavailableTime.add(unavailableMs);
  }

  /**
   * Called when this server stops leading, following or observing. Starts a new period of unavailability if
   * the server was serving clients. Otherwise, the current period continues.
   */
  onRoleEnd(hasServed: boolean): void {
    if (hasServed) this.#unavailableSinceMs = this.#clock.monotonicMs;
  }
}
