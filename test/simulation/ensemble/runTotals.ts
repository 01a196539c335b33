import type { RunResult } from "./runOptions.ts";

/** Aggregates the results of several runs, and the CPU time of all threads since the first run started. */
export class RunTotals {
  readonly #usageBefore = process.cpuUsage();
  readonly #faults = new Map<string, number>();
  readonly #met = new Map<string, number>();
  /** Peak size of each queue, as a fraction of its limit. */
  readonly #highest = new Map<string, number>();
  #runs = 0;
  #requests = 0;
  #acked = 0;
  #epochs = 0;
  #simulatedMs = 0;

  add(result: RunResult): void {
    this.#runs++;
    this.#requests += result.requests;
    this.#acked += result.acked;
    this.#epochs += result.epochs;
    this.#simulatedMs += result.simulatedMs;
    addCounts(this.#faults, result.faults);
    addCounts(this.#met, result.met);
    for (const [what, share] of result.highest)
      this.#highest.set(what, Math.max(share, this.#highest.get(what) ?? 0));
  }

  summary(firstSeed: number): string {
    const { user, system } = process.cpuUsage(this.#usageBefore);
    const processorSeconds = (user + system) / 1e6;
    const seconds = this.#simulatedMs / 1000;
    const faults = [...this.#faults.values()].reduce((sum, times) => sum + times, 0);
    const shares = [...this.#highest].map(([what, share]) => `${what} ${Math.round(share * 100)} %`);
    return [
      `faults: ${listed(this.#faults)}`,
      `cases met: ${listed(this.#met)}`,
      `of its bound: ${shares.join(", ")}`,
      `${this.#runs} seeds from ${firstSeed} on: ${this.#acked} writes and reads acknowledged, ${this.#epochs} epochs`,
      `${Math.round(seconds)} simulated seconds in ${processorSeconds.toFixed(1)} s of processor time: ` +
        `${(seconds / processorSeconds).toFixed(1)} for each`,
      `in a simulated second: ${(this.#requests / seconds).toFixed(1)} requests, ${(faults / seconds).toFixed(3)} faults`,
    ].join("\n");
  }
}

function addCounts(sums: Map<string, number>, counts: ReadonlyMap<string, number>): void {
  for (const [name, times] of counts) sums.set(name, (sums.get(name) ?? 0) + times);
}

function listed(counts: ReadonlyMap<string, number>): string {
  return [...counts].map(([name, times]) => `${name} ${times}`).join(", ");
}
