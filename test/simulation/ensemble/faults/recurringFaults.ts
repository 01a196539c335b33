import { defaultEnsembleConfig } from "../../../harness/defaultOptions.ts";
import { SeededRandom } from "../../random.ts";
import { AvailabilityClients } from "../clients/availabilityClients.ts";
import type { ClientDeps } from "../clients/clientSession.ts";
import type { Cluster } from "../cluster.ts";
import { LinkOutages } from "../linkOutages.ts";
import { AvailabilityOracle, type AvailabilityLimits } from "../oracles/availabilityOracle.ts";
import type { SettingOverrides } from "../settingSampler.ts";
import { SimulatedCpu, type CpuCosts } from "../simulatedCpu.ts";

export const recurringViolationPrefix = "under recurring faults, ";

/** The seed selects a scenario in turn, so that a few consecutive seeds cover all of them. */
const scenarios = [
  "unevenOutages",
  "outages",
  "combined",
  "combined",
  "leaderPauses",
  "slowCpus",
  "machinePauses",
] as const;

/** The product's limit for a pause that recurs for an hour. */
const maxElections = 3;
/** Enough for an ensemble without a backoff to exceed `maxElections`. */
const minRounds = 7;
/** The thresholds for a long task are reduced to a hundredth, so each operation stands for a hundred. */
const longTaskOperations = 20;
const longTaskKey = "requests/pipeline/writePipeline.ts:minLongTaskChanges";

/** Returns the settings of a run with recurring faults. The timeouts are those of a usual deployment. */
export function getRecurringSettings(seed: number, serverCount: number): SettingOverrides {
  const random = new SeededRandom(seed ^ 0x5e77);
  return {
    variationRate: 0,
    tickTime: 2000,
    "zabra.leaderTimeoutMs": defaultEnsembleConfig.leaderTimeoutMs,
    "zabra.keepConnections": random.chance(0.8),
    "container.checkIntervalMs": 5000,
    observers: serverCount > 3 && random.chance(0.3) ? 1 : 0,
    observerMasterPort: random.chance(0.5),
    [longTaskKey]: longTaskOperations,
    "requests/pipeline/writePipeline.ts:minLongTaskMultiBytes": 1310,
  };
}

/** Returns the think time of the ordinary clients. Only the safety oracles benefit from a higher load. */
export function getRecurringThinkMs(seed: number): number {
  return scenarios[seed % scenarios.length] === "combined" ? 500 : 5000;
}

/**
 * Repeats one fault that ZooKeeper tolerates, and checks that the ensemble stays available. The scenario
 * "combined" overlaps these faults with crashes and long pauses, and only the safety oracles apply to it.
 */
export class RecurringFaults {
  readonly scenario: (typeof scenarios)[number];
  readonly #cluster: Cluster;
  readonly #deps: ClientDeps;
  readonly #random: SeededRandom;
  readonly #outages: LinkOutages;
  readonly #costsBySid = new Map<bigint, CpuCosts>();
  readonly #operationCount: number;
  readonly #pauseMs: number;

  constructor(seed: number, cluster: Cluster, deps: ClientDeps) {
    const scenario = (this.scenario = scenarios[seed % scenarios.length]);
    const random = (this.#random = new SeededRandom(seed ^ 0x7ec0));
    this.#cluster = cluster;
    this.#deps = deps;
    this.#pauseMs = 2200 + random.nextInt(5500);
    const hasSlowCpus = scenario === "slowCpus" || (scenario === "combined" && random.chance(0.6));
    // Without the bundle, the thresholds for a long task have their production values.
    const hasLongTasks = hasSlowCpus && cluster.settings.constants.has(longTaskKey);
    this.#operationCount = hasLongTasks ? longTaskOperations * (5 + random.nextInt(3)) : 4;
    // The largest task must outlast the leader timeout, or the leader would not have to announce it.
    const taskMs = hasLongTasks ? defaultEnsembleConfig.leaderTimeoutMs + 1000 + random.nextInt(1600) : 4;
    for (const sid of cluster.sids) {
      const operationMs = (taskMs / this.#operationCount) * (0.65 + 0.25 * random.next());
      this.#costsBySid.set(sid, { inputMs: operationMs / 50, byteMs: operationMs / 700, operationMs });
    }
    this.#outages = cluster.network.outages = new LinkOutages(cluster.time, (sid) =>
      scenario === "outages" ? 200 + 10 * Number(sid) : 200 + random.nextInt(100),
    );
    const { onProcessCreated } = cluster;
    cluster.onProcessCreated = (process) => {
      const cpu = (process.cpu = new SimulatedCpu(process, cluster.time));
      cpu.costs = this.#costsBySid.get(process.sid) ?? null;
      const { onOperation } = process.disk;
      process.disk.onOperation = (operation) => cpu.waitFor(onOperation?.(operation));
      onProcessCreated?.(process);
    };
  }

  get #limits(): AvailabilityLimits | null {
    const { syncLimit, tickTimeMs } = this.#cluster.settings.peer;
    const syncLimitMs = syncLimit * tickTimeMs;
    switch (this.scenario) {
      // A pre-vote reaches the leader as early as it reaches any other voter, and the leader answers it.
      case "outages":
        return { maxElections: 0, maxDelayMs: syncLimitMs };
      // The leader announces each long task. A write can wait while two of them are prepared and applied.
      case "slowCpus":
        return { maxElections: 0, maxDelayMs: 2 * syncLimitMs };
      case "combined":
        return null;
      default:
        return { maxElections, maxDelayMs: syncLimitMs };
    }
  }

  /** `runUntil` returns false once the run has ended. */
  async run(runUntil: (isDone: () => boolean, timeoutMs: number) => Promise<boolean>): Promise<void> {
    const cluster = this.#cluster;
    const random = this.#random;
    const limits = this.#limits;
    const oracle = new AvailabilityOracle(cluster, this.#deps.history, limits);
    const clients = new AvailabilityClients(this.#deps, random, oracle, {
      operationCount: this.#operationCount,
      // A short session limits the backoff. A large one must outlast the creation of its znodes.
      dyingTimeoutMs: this.scenario === "slowCpus" ? 30_000 : 6000 + random.nextInt(20_000),
    });
    const check = (): boolean => {
      clients.advance();
      oracle.check();
      return false;
    };
    const needsExpiry = (): boolean => limits !== null && clients.expiredHolderCount === 0;
    for (let round = 0; round < minRounds || needsExpiry(); round++) {
      if (round === 5 * minRounds) cluster.reporter.reportViolation("no lock holder has died and expired");
      if (!(await runUntil(check, this.#injectRound() + 1500 + random.nextInt(4000)))) break;
    }
    cluster.reporter.recordCase(`recurring faults: ${this.scenario}`);
    clients.stop();
    this.#costsBySid.clear();
    for (const sid of cluster.sids) {
      const cpu = cluster.getProcess(sid)?.cpu ?? null;
      if (cpu !== null) cpu.costs = null;
    }
  }

  /** Injects the fault once, and returns the time until the next round may start. */
  #injectRound(): number {
    const cluster = this.#cluster;
    const random = this.#random;
    switch (this.scenario) {
      case "leaderPauses":
        return this.#pause(cluster.getLeaderSid(), this.#pauseMs);
      case "machinePauses": {
        // The pauses overlap, but no server loses contact with another one for syncLimit.
        const spreadMs = Math.min(this.#pauseMs, 8000 - this.#pauseMs);
        for (const sid of cluster.sids)
          cluster.schedule(random.nextInt(spreadMs), () => this.#pause(sid, this.#pauseMs));
        return spreadMs + this.#pauseMs;
      }
      case "outages":
      case "unevenOutages":
        return this.#startOutage(1500 + random.nextInt(2700));
      case "slowCpus":
        return 5000;
      case "combined": {
        const pickSid = (): bigint => (random.chance(0.6) ? cluster.getLeaderSid() : cluster.pickRandomSid());
        const faults = [
          () => this.#startOutage(random.nextInt(8000)),
          () => this.#pause(pickSid(), random.nextInt(14_000)),
          () => cluster.isolate([pickSid()], random.nextInt(14_000)),
          () => cluster.killAndRestart(pickSid()),
        ];
        for (const inject of random.shuffle(faults).slice(0, 2))
          cluster.schedule(random.nextInt(5000), inject);
        return 7000;
      }
    }
  }

  #pause(sid: bigint, durationMs: number): number {
    this.#cluster.trace(sid, `paused for ${durationMs} ms`);
    this.#cluster.pause(sid, durationMs);
    return durationMs;
  }

  /** Returns the time by which every connection has resumed. */
  #startOutage(durationMs: number): number {
    this.#cluster.trace(0n, `all links are down for ${durationMs} ms`);
    this.#outages.start(durationMs);
    const recoveryMs = 2 * durationMs + 300;
    // The final phase waits for scheduled steps.
    this.#cluster.schedule(recoveryMs, () => undefined);
    return recoveryMs;
  }
}
