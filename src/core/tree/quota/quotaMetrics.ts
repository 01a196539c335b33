import { getTopNamespace } from "../../../util/znodePaths.ts";
import type { Clock } from "../../clock.ts";
import type { LogMessage } from "../../logMessage.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";
import type { QuotaGauges } from "../../metrics/serverView.ts";
import { noNode } from "../nodeRef.ts";
import type { Tree } from "../tree.ts";
import { limitNodeName, StatsTrack, trimQuotaPath } from "./statsTrack.ts";

/** Number of nodes to read between yields. */
const nodesPerStep = 32;

/**
 * Sums the limits and usage of all quotas by top-level namespace, yielding periodically. The final yielded
 * value holds the sums, which wrap like Java longs. Quota znodes that have children are skipped. Empty data
 * counts as -1, and a hard limit takes precedence over a soft limit (QuotaMetricsUtils).
 */
export function* collectQuotaGauges(tree: Tree): Generator<QuotaGauges | undefined> {
  const gauges = {
    countLimits: new Map<string, bigint>(),
    bytesLimits: new Map<string, bigint>(),
    countUsages: new Map<string, bigint>(),
    bytesUsages: new Map<string, bigint>(),
  };
  const { quotaNodePaths } = tree;
  let remainingCount = quotaNodePaths.size;
  for (const path of quotaNodePaths) {
    // Skip quotas created during the scan, which appear at the end of the set.
    if (remainingCount-- === 0) break;
    if (remainingCount % nodesPerStep === 0) yield undefined;
    const slot = tree.find(path);
    if (slot === noNode || tree.getChildCount(slot) > 0) continue;
    const data = tree.getData(slot);
    const namespace = getTopNamespace(trimQuotaPath(path));
    if (data === null || namespace === null) continue;
    if (path.endsWith(`/${limitNodeName}`)) {
      const { count, bytes, countHardLimit, byteHardLimit } = StatsTrack.parse(data);
      addToSum(gauges.countLimits, namespace, countHardLimit > -1n ? countHardLimit : count);
      addToSum(gauges.bytesLimits, namespace, byteHardLimit > -1n ? byteHardLimit : bytes);
    } else {
      const { count, bytes } = StatsTrack.parse(data);
      addToSum(gauges.countUsages, namespace, count);
      addToSum(gauges.bytesUsages, namespace, bytes);
    }
  }
  yield gauges;
}

function addToSum(sums: Map<string, bigint>, namespace: string, value: bigint): void {
  sums.set(namespace, BigInt.asIntN(64, (sums.get(namespace) ?? 0n) + value));
}

/** Minimum interval in ms between quota log messages, so that a retrying client cannot flood the log. */
const minReportIntervalMs = 1000;

/** Reports soft and hard quota violations through a metric and rate-limited log messages. */
export class QuotaReporter {
  readonly #metrics: ServerMetrics;
  readonly #log: { report(report: LogMessage): void };
  readonly #clock: Clock;
  #nextReportMs = -Infinity;
  #suppressedCount = 0;

  constructor(metrics: ServerMetrics, log: { report(report: LogMessage): void }, clock: Clock) {
    this.#metrics = metrics;
    this.#log = log;
    this.#clock = clock;
  }

  /**
   * Reports one quota violation. `isHardLimit` is true if the write was rejected and false if it was applied.
   * `prefix` is the path that has the quota.
   */
  reportViolation(path: string, prefix: string, message: string, isHardLimit: boolean): void {
    const namespace = getTopNamespace(path);
    if (isHardLimit && namespace !== null)
      this.#metrics.sets.quotaExceededErrorPerNamespace.add(namespace, 1);
    const nowMs = this.#clock.monotonicMs;
    if (nowMs < this.#nextReportMs) {
      this.#suppressedCount++;
      return;
    }
    this.#log.report({
      level: "warn",
      message,
      details: { prefix, hard: isHardLimit, omitted: this.#suppressedCount },
    });
    this.#nextReportMs = nowMs + minReportIntervalMs;
    this.#suppressedCount = 0;
  }
}
