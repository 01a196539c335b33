import type { SimulationResult } from "./simulation.ts";

/**
 * The minimum fraction of seeds that must reach each rare case. Line coverage cannot show that a check has
 * stopped seeing the state that it was written for. Each minimum is far below the usual rate, because any
 * change to the server's timing changes what a seed does.
 */
const minCaseRates: Readonly<Record<string, number>> = {
  "final comparisons": 0.88,
  "progress despite persistent faults": 0.6,
  "snapshots checked": 0.9,
  "snapshots with concurrent writes": 0.5,
  "final snapshots": 0.01,
  "crash images checked": 0.95,
  "file faults checked": 0.8,
  "shutdowns after a failure of the log": 0.25,
  "DIFFs compared with the model": 0.4,
  "DIFF batches from the log": 0.02,
  "backlog batches from the log": 0.02,
  "logs purged": 0.08,
  "truncations with a later log": 0.02,
  "sessions closed with ephemeral znodes": 0.5,
  "requests to a deposed leader": 0.005,
  "reconfigurations acknowledged": 0.04,
  "ensembles grown by a rolling restart": 0.03,
  "requests resubmitted after an election": 0.05,
  "requests resubmitted after an election in a failover series": 0.2,
  "syncs during a reconfiguration in a failover series": 0.02,
  "guarded votes in trials": 0.9,
  "candidacies despite a digest mismatch in trials": 0.8,
  "uncommitted reconfigurations ruled out in trials": 0.8,
  "reconfigurations committed in trials": 0.9,
  repairs: 0.06,
  abstentions: 0.08,
  "votes by members that may lack writes": 0.02,
  "epochs advanced by a learner": 0.02,
  "epochs acknowledged again": 0.2,
  "uncounted ACKEPOCHs before a quorum": 0.02,
  "voters ahead of a new leader": 0.04,
  "commits that need two quorums": 0.05,
  "recoveries of unsynced transactions": 0.06,
  "rollbacks of pending znodes": 0.3,
  "closes with pending ephemeral znodes": 0.3,
  "writes over a quota": 0.02,
  "writes of moved sessions": 0.08,
  "clients ahead of their server": 0.1,
  "wrong passwords": 0.04,
  "sessions with a secret password": 0.5,
  "sessions returned to ZooKeeper's password": 0.05,
  "expiry deadlines checked": 0.3,
  "confirmations requested from a deposed leader": 0.02,
  "resumes with a shorter timeout": 0.02,
  "resumes with a longer timeout": 0.04,
  "resumes with a commit barrier": 0.2,
  "upgrades of local sessions": 0.08,
  "writes of closed sessions": 0.005,
  "lease requests for ended sessions": 0.1,
  "resumes through a learner": 0.4,
  "failed writes removed from a log": 0.02,
  "cleanups of refilled znodes": 0.04,
  "cleanups of deleted znodes": 0.04,
  "dead sessions expired under a recurring fault": 0.12,
};

/** Aggregates the results of several runs and measures their total CPU time. */
export class SimulationSummary {
  readonly #initialCpuUsage = process.cpuUsage();
  readonly #faultCounts = new Map<string, number>();
  readonly #caseCounts = new Map<string, number>();
  readonly #seedCountByCase = new Map<string, number>();
  /** Peak size of each queue, as a fraction of its limit. */
  readonly #peakUtilization = new Map<string, number>();
  #runCount = 0;
  #requestCount = 0;
  #ackedRequestCount = 0;
  #epochCount = 0;
  #simulatedMs = 0;

  add(result: SimulationResult): void {
    this.#runCount++;
    this.#requestCount += result.requests;
    this.#ackedRequestCount += result.ackedRequests;
    this.#epochCount += result.epochs;
    this.#simulatedMs += result.simulatedMs;
    addCounts(this.#faultCounts, result.faults);
    addCounts(this.#caseCounts, result.caseCounts);
    addCounts(this.#seedCountByCase, new Map(Array.from(result.caseCounts.keys(), (name) => [name, 1])));
    for (const [name, utilization] of result.peakUtilization)
      this.#peakUtilization.set(name, Math.max(utilization, this.#peakUtilization.get(name) ?? 0));
  }

  /** Returns a message for each case that fewer seeds reached than `minCaseRates` requires. */
  findMissedCases(): string[] {
    return Object.entries(minCaseRates).flatMap(([name, minRate]) => {
      const count = this.#seedCountByCase.get(name) ?? 0;
      const minCount = Math.ceil(minRate * this.#runCount);
      return count >= minCount
        ? []
        : [`${count} seeds reached the case "${name}", but at least ${minCount} must`];
    });
  }

  format(firstSeed: number): string {
    const { user, system } = process.cpuUsage(this.#initialCpuUsage);
    const cpuSeconds = (user + system) / 1e6;
    const simulatedSeconds = this.#simulatedMs / 1000;
    const faultCount = [...this.#faultCounts.values()].reduce((sum, count) => sum + count, 0);
    const utilizations = [...this.#peakUtilization].map(
      ([name, utilization]) => `${name} ${Math.round(utilization * 100)} %`,
    );
    return [
      `faults: ${formatCounts(this.#faultCounts)}`,
      `cases exercised: ${formatCounts(this.#caseCounts)}`,
      `seeds per required case: ${formatCounts(new Map([...this.#seedCountByCase].filter(([name]) => name in minCaseRates)))}`,
      `peak utilization: ${utilizations.join(", ")}`,
      `${this.#runCount} seeds starting at ${firstSeed}: ${this.#ackedRequestCount} requests acknowledged, ` +
        `${this.#epochCount} epochs`,
      `${Math.round(simulatedSeconds)} simulated seconds in ${cpuSeconds.toFixed(1)} s of CPU time ` +
        `(${(simulatedSeconds / cpuSeconds).toFixed(1)}x real time)`,
      `per simulated second: ${(this.#requestCount / simulatedSeconds).toFixed(1)} requests, ` +
        `${(faultCount / simulatedSeconds).toFixed(3)} faults`,
    ].join("\n");
  }
}

function addCounts(totals: Map<string, number>, counts: ReadonlyMap<string, number>): void {
  for (const [name, count] of counts) totals.set(name, (totals.get(name) ?? 0) + count);
}

function formatCounts(counts: ReadonlyMap<string, number>): string {
  return [...counts].map(([name, count]) => `${name} ${count}`).join(", ");
}
