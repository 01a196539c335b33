import { setTimeout as sleep } from "node:timers/promises";
import type { Member } from "../../harness/ensemble.ts";
import { WriteLoad } from "./clients.ts";
import { addCleanup, assertEqual, assertTrue, waitUntil } from "./harness.ts";
import { fetchZxid, probeLeader, type LeaderStats, type ProductionEnsemble } from "./productionEnsemble.ts";

const writesPerSecond = 300;
const writeSizeBytes = 4000;
const tableHeaders = [
  "observer",
  "Apache",
  "dropped by leader after",
  "peak leader queue",
  "leader heap before, peak, after",
  "max write latency",
  "writes, failed",
  "snapshots",
  "outcome",
];
const tableRows: string[][] = [];

/** Generates write load on an ensemble and samples its leader five times per second. */
export class LeaderMonitor {
  readonly load: WriteLoad;
  readonly #ensemble: ProductionEnsemble;
  readonly #leader: Member;
  readonly #baseline: LeaderStats;
  readonly #snapshotsBefore: number;
  readonly #epoch: bigint;
  readonly #samplingPromise: Promise<void>;
  #maxQueuedBytes = 0;
  #maxHeapBytes = 0;
  #faultStartMs = 0;
  #droppedAfterMs: number | null = null;
  #isStopped = false;

  private constructor(
    ensemble: ProductionEnsemble,
    leader: Member,
    load: WriteLoad,
    baseline: LeaderStats,
    zxid: bigint,
  ) {
    this.#ensemble = ensemble;
    this.#leader = leader;
    this.load = load;
    this.#baseline = baseline;
    this.#epoch = zxid >> 32n;
    this.#snapshotsBefore = ensemble.countSnapshotsSent();
    load.maxLatencyMs = 0;
    this.#samplingPromise = this.#runSamplingLoop();
    this.#samplingPromise.catch(() => undefined);
    addCleanup(() => (this.#isStopped = true));
  }

  static async start(ensemble: ProductionEnsemble): Promise<LeaderMonitor> {
    const leader = await ensemble.waitForLeader();
    await waitUntil(
      "the previous observer has disconnected",
      async () => (await probeLeader(leader)).observerCount === 0,
    );
    const load = await WriteLoad.start(ensemble.members, writesPerSecond, writeSizeBytes);
    // The leader caches its last 500 transactions. Evict the large transactions that built the tree, so that
    // they do not inflate the heap baseline.
    await load.waitForWrites(550);
    const baseline = await probeLeader(leader, "tidy");
    await load.waitForWrites(20);
    return new LeaderMonitor(ensemble, leader, load, baseline, await fetchZxid(leader.port));
  }

  get snapshotCount(): number {
    return this.#ensemble.countSnapshotsSent() - this.#snapshotsBefore;
  }

  /**
   * Starts timing how long the leader takes to drop the observer. Without this call, the results table omits
   * the drop time.
   */
  markFaultStart(): void {
    this.#faultStartMs = Date.now();
  }

  /** Waits until the leader has dropped the observer. */
  async waitForObserverDrop(timeoutSeconds = 60): Promise<void> {
    await waitUntil(
      "the leader drops the observer",
      async () => (await probeLeader(this.#leader)).observerCount === 0,
      timeoutSeconds,
    );
    if (this.#faultStartMs > 0) this.#droppedAfterMs = Date.now() - this.#faultStartMs;
  }

  /** Records the measurements and asserts that the ensemble was unaffected. */
  async finish(name: string, outcome: string, maxSnapshots: number): Promise<void> {
    const { load } = this;
    await load.waitForWrites(300);
    this.#isStopped = true;
    await this.#samplingPromise;
    await load.stop();
    const finalStats = await probeLeader(this.#leader, "tidy");
    const heapSamples = [this.#baseline.heapBytes, this.#maxHeapBytes, finalStats.heapBytes];
    tableRows.push([
      name,
      this.#ensemble.kind.replace("apache-", ""),
      this.#droppedAfterMs === null ? "" : `${(this.#droppedAfterMs / 1000).toFixed(1)} s`,
      `${(this.#maxQueuedBytes / 1e6).toFixed(1)} MB`,
      `${heapSamples.map((bytes) => Math.round(bytes / 1e6)).join(", ")} MB`,
      `${Math.round(load.maxLatencyMs)} ms`,
      `${load.ackedCount}, ${load.failedCount}`,
      String(this.snapshotCount),
      outcome,
    ]);
    assertEqual((await fetchZxid(this.#leader.port)) >> 32n, this.#epoch, "epoch");
    assertEqual(load.failedCount, 0, "failed writes");
    assertTrue(load.maxLatencyMs < 10_000, `a write took ${Math.round(load.maxLatencyMs)} ms`);
    assertTrue(
      finalStats.heapBytes < this.#baseline.heapBytes + 20e6,
      `the leader's heap did not shrink back: ${heapSamples.join()}`,
    );
    assertTrue(this.snapshotCount <= maxSnapshots, `${this.snapshotCount} snapshots were sent`);
  }

  async #runSamplingLoop(): Promise<void> {
    while (!this.#isStopped) {
      const { queuedBytes, heapBytes } = await probeLeader(this.#leader);
      this.#maxQueuedBytes = Math.max(this.#maxQueuedBytes, queuedBytes);
      this.#maxHeapBytes = Math.max(this.#maxHeapBytes, heapBytes);
      await sleep(200);
    }
  }
}

/** Returns all measurements as a Markdown table, or an empty string if there are none. */
export function formatImpactTable(): string {
  if (tableRows.length === 0) return "";
  const lines = [tableHeaders, tableHeaders.map(() => "---"), ...tableRows].map(
    (cells) => `| ${cells.join(" | ")} |\n`,
  );
  return `\nUp to ${writesPerSecond} writes per second, ${writeSizeBytes} bytes each:\n\n${lines.join("")}\n`;
}
