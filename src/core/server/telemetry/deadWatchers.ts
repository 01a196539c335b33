import type { Clock } from "../../clock.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";
import type { WatchTables } from "../../watches/watchTables.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";

/**
 * Removes the watches of closed connections, and counts the connections whose cleanup takes more than one
 * event-loop iteration (WatcherCleaner in ZooKeeper's WatchManagerOptimized).
 */
export class DeadWatchers {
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
   * Removes the watches of a closed connection, either immediately or over subsequent calls to `removeSome`.
   */
  remove(connection: ClientConnection): void {
    const before = this.#watches.leavingCount;
    if (before === 0) this.#startMs = this.#clock.monotonicMs;
    this.#watches.removeWatcher(connection);
    const { leavingCount } = this.#watches;
    if (leavingCount > before) this.#metrics.counters.deadWatchersQueued.add(leavingCount - before);
  }

  removeSome(): void {
    const before = this.#watches.leavingCount;
    this.#watches.removeSome();
    const { leavingCount } = this.#watches;
    this.#metrics.counters.deadWatchersCleared.add(before - leavingCount);
    if (leavingCount === 0)
      this.#metrics.percentiles.deadWatchersCleanerLatency.add(this.#clock.monotonicMs - this.#startMs);
  }
}
