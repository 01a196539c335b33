import type { Clock } from "../../clock.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";
import type { WatchTables } from "../watches/watchManager.ts";
import { ClientConnection } from "./clientConnection.ts";

/**
 * Removes the watches of closed connections, and records metrics for cleanups that span several event-loop
 * iterations (WatcherCleaner in ZooKeeper's WatchManagerOptimized).
 */
export class WatcherCleaner {
  readonly #watches: WatchTables<ClientConnection>;
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  /** Start time of the cleanup in progress. */
  #startMs = 0;

  constructor(watches: WatchTables<ClientConnection>, metrics: ServerMetrics, clock: Clock) {
    this.#watches = watches;
    this.#metrics = metrics;
    this.#clock = clock;
  }

  /**
   * Removes the watches of a closed connection, either immediately or over subsequent calls to `removeBatch`.
   */
  remove(connection: ClientConnection): void {
    const previousCount = this.#watches.pendingRemovalCount;
    if (previousCount === 0) this.#startMs = this.#clock.monotonicMs;
    this.#watches.removeWatcher(connection);
    const { pendingRemovalCount } = this.#watches;
    if (pendingRemovalCount > previousCount)
      this.#metrics.counters.deadWatchersQueued.add(pendingRemovalCount - previousCount);
  }

  removeBatch(): void {
    const previousCount = this.#watches.pendingRemovalCount;
    this.#watches.removeBatch();
    const { pendingRemovalCount } = this.#watches;
    this.#metrics.counters.deadWatchersCleared.add(previousCount - pendingRemovalCount);
    if (pendingRemovalCount === 0)
      this.#metrics.percentiles.deadWatchersCleanerLatency.add(this.#clock.monotonicMs - this.#startMs);
  }
}
