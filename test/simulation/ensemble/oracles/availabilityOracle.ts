import type { Cluster } from "../cluster.ts";
import type { History } from "./history.ts";
import { getGraceMs } from "./protocol/leaseBounds.ts";
import { toHex } from "./reporter.ts";

/** What an ensemble must achieve under one recurring fault. */
export interface AvailabilityLimits {
  readonly maxElections: number;
  /** The longest time for which the fault can delay a write, without an election. */
  readonly maxDelayMs: number;
}

/**
 * Checks an ensemble under a fault that ZooKeeper tolerates: elections are rare, writes commit, and dead
 * sessions expire. See docs/design/ensemble.md#false-alarms.
 */
export class AvailabilityOracle {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #limits: AvailabilityLimits | null;
  readonly #firstEpochCount: number;
  #electionCount = 0;
  #lastElectionMs = 0;
  #writeStartMs = Infinity;
  #deadSession: { readonly id: bigint; readonly timeoutMs: number; readonly sinceMs: number } | null = null;

  /** @param limits Null if the faults exceed what ZooKeeper tolerates, which disables the checks. */
  constructor(cluster: Cluster, history: History, limits: AvailabilityLimits | null) {
    this.#cluster = cluster;
    this.#history = history;
    this.#limits = limits;
    this.#firstEpochCount = history.epochCount;
  }

  /** Called for the first attempt of a write. Its client retries after each disconnect. */
  onWriteStarted(): void {
    this.#writeStartMs = this.#cluster.time.nowMs;
  }

  onWriteCommitted(): void {
    this.#writeStartMs = Infinity;
  }

  onClientDied(id: bigint, timeoutMs: number): void {
    this.#deadSession = { id, timeoutMs, sinceMs: this.#cluster.time.nowMs };
  }

  /** Called if the session of the running client with the longest possible timeout has expired. */
  onLiveSessionExpired(): void {
    if (this.#limits !== null) this.#cluster.reporter.reportViolation("a running client lost its session");
  }

  /** Call periodically. */
  check(): void {
    if (this.#limits === null) return;
    const { maxElections, maxDelayMs } = this.#limits;
    const { time, reporter, settings } = this.#cluster;
    const { tickTimeMs, syncLimit } = settings.peer;
    const electionCount = this.#history.epochCount - this.#firstEpochCount;
    if (electionCount > this.#electionCount) this.#lastElectionMs = time.nowMs;
    this.#electionCount = electionCount;
    if (electionCount > maxElections)
      reporter.reportViolation(
        `the number of elections is ${electionCount}, but the limit is ${maxElections}`,
      );
    // An election restarts the waits. The number of elections is limited, so the total is too.
    const getWaitMs = (sinceMs: number): number =>
      Math.round(time.nowMs - Math.max(sinceMs, this.#lastElectionMs));
    // A client can lose its connection, and wait at a paused server before it tries another.
    if (getWaitMs(this.#writeStartMs) > syncLimit * tickTimeMs + 2 * maxDelayMs)
      reporter.reportViolation(`a write has not committed for ${getWaitMs(this.#writeStartMs)} ms`);
    if (this.#deadSession === null || !this.#history.liveSessions.has(this.#deadSession.id)) return;
    const { id, timeoutMs, sinceMs } = this.#deadSession;
    // The fault can delay both the last touch and the close. A new leader can wait for syncLimit first,
    // or for the grace.
    const extensionMs =
      electionCount > 0 ? Math.max(syncLimit * tickTimeMs, getGraceMs(settings, timeoutMs)) : 0;
    if (getWaitMs(sinceMs) > extensionMs + 1.05 * timeoutMs + 2 * tickTimeMs + 2 * maxDelayMs)
      reporter.reportViolation(
        `the dead session ${toHex(id)} with timeout ${timeoutMs} is alive after ${getWaitMs(sinceMs)} ms`,
      );
  }
}
