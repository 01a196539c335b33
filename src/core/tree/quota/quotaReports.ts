import type { Clock } from "../../clock.ts";
import { topNamespace } from "../../paths/paths.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";
import type { Report } from "../../report.ts";

/** Minimum interval in ms between quota log messages, so that a retrying client cannot flood the log. */
const reportIntervalMs = 1000;

/** Reports writes that exceed or would exceed a quota, through a metric and log messages. */
export class QuotaReports {
  readonly #metrics: ServerMetrics;
  readonly #log: { report(report: Report): void };
  readonly #clock: Clock;
  #nextMs = -Infinity;
  #omitted = 0;

  constructor(metrics: ServerMetrics, log: { report(report: Report): void }, clock: Clock) {
    this.#metrics = metrics;
    this.#log = log;
    this.#clock = clock;
  }

  /**
   * Reports one quota violation. `hard` is true if the write was rejected and false if it was applied.
   * `prefix` is the path that has the quota.
   */
  exceeded(path: string, prefix: string, message: string, hard: boolean): void {
    const namespace = topNamespace(path);
    if (hard && namespace !== null) this.#metrics.quotaExceededErrorPerNamespace.add(namespace, 1);
    const now = this.#clock.monotonicMs;
    if (now < this.#nextMs) {
      this.#omitted++;
      return;
    }
    this.#log.report({ level: "warn", message, details: { prefix, hard, omitted: this.#omitted } });
    this.#nextMs = now + reportIntervalMs;
    this.#omitted = 0;
  }
}
