import { createHash } from "node:crypto";
import type { ClientConnection } from "../../../src/core/requests/clients/clientConnection.ts";
import { SeededRandom } from "../random.ts";
import { isInjectedDiskError } from "../simulatedDisk.ts";
import { ClientSession, type ClientDeps } from "./clients/clientSession.ts";
import { OperatorClient } from "./clients/operatorClient.ts";
import { SimulatedClient } from "./clients/simulatedClient.ts";
import { ClientTransport } from "./clients/transport.ts";
import { AccidentExercise } from "./accidentExercise.ts";
import { Cluster, createInitialConfig } from "./cluster.ts";
import { applyConstants, maxZxidCounterKey, syncQueueKey } from "./constants.ts";
import { planFailoverSeries, seriesViolationPrefix } from "./failoverSeries.ts";
import { DataFaultInjector } from "./faults/dataFaults.ts";
import { FaultInjector } from "./faults/faultInjector.ts";
import { ReconfigInjector } from "./faults/membershipChanges.ts";
import {
  getRecurringSettings,
  getRecurringThinkMs,
  RecurringFaults,
  recurringViolationPrefix,
} from "./faults/recurringFaults.ts";
import { growByRollingRestart } from "./faults/staticGrowth.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { BoundsChecker } from "./oracles/bounds.ts";
import { ElectionDeadline } from "./oracles/electionDeadline.ts";
import { FaultModel } from "./oracles/faultModel.ts";
import { History, type Proposal } from "./oracles/history.ts";
import { LivenessCheck } from "./oracles/liveness.ts";
import { ProtocolOracles } from "./oracles/protocol/protocolOracles.ts";
import { ReplyOracle } from "./oracles/replyOracle.ts";
import { toHex } from "./oracles/reporter.ts";
import { checkAgreement, checkNoLeaks, checkStatus } from "./oracles/serverChecks.ts";
import { StorageOracle } from "./oracles/storageOracle.ts";
import type { ProcessDeps, ProcessListener } from "./processInterfaces.ts";
import type { Release } from "./release.ts";
import { SettingSampler, type SettingOverrides } from "./settingSampler.ts";
import { sampleSettings, type Settings } from "./settings.ts";
import { SimulatedNetwork } from "./simulatedNetwork.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import { StorageExercise } from "./storage/storageExercise.ts";
import { Swarm } from "./swarm.ts";
import { runTrials } from "./trials/runTrials.ts";
import { VirtualTime } from "./virtualTime.ts";
import { isWorkloadSupported, workloads, type WorkloadName } from "./workloads/registry.ts";
import type { Workload, WorkloadDeps } from "./workloads/workload.ts";

export interface SimulationOptions {
  readonly seed: number;
  /** Number of servers. Defaults to a value chosen by the seed. */
  readonly servers?: number;
  /** Simulated duration of the fault injection phase. Defaults to a value chosen by the seed. */
  readonly seconds?: number;
  /**
   * Simulates disks that acknowledge a sync before the data is durable. Used to verify that the oracles
   * detect data loss.
   */
  readonly hasLyingDisks?: boolean;
  /** A bug injected into the servers. */
  readonly mutant?: Mutant | null;
  /** Number of clients. */
  readonly clients?: number;
  /** Fault kinds to inject. Defaults to those selected by the seed. */
  readonly faultKinds?: readonly string[];
  /**
   * Workloads to run. Defaults to the mutant's workloads if it specifies any, or else to a subset chosen by
   * the seed.
   */
  readonly workloads?: readonly WorkloadName[];
  /** Overrides for the settings chosen by the seed. */
  readonly settings?: SettingOverrides;
  /**
   * The previous release. If set, the run is mixed-version: servers are upgraded and downgraded between that
   * release and the current code.
   */
  readonly lastRelease?: Release | null;
  /** Zero-based indexes of the faults to skip. Used for shrinking. */
  readonly skippedFaults?: ReadonlySet<number>;
  /** Whether to run the storage exercise first. By default, it runs unless `faultKinds` selects faults. */
  readonly hasStorageExercise?: boolean;
  /** Whether a failover series may run first. By default, it may unless `faultKinds` selects faults. */
  readonly hasFailoverSeries?: boolean;
  /** Injects `faultKinds` in order, each after the recovery from the previous one, and skips the later phases. */
  readonly isSeries?: boolean;
  /**
   * Whether to run only the recurring faults, or to skip them. By default, they follow the run of every fourth
   * seed, unless `faultKinds` selects faults or the run is mixed-version.
   */
  readonly recurringFaults?: "only" | "skip";
  /** Whether `digest` also covers every vote, packet, disk operation and reply, with its time. */
  readonly shouldHashOutput?: boolean;
}

/** The result of a run. `violations` is empty if all guarantees held. */
export interface SimulationResult {
  readonly violations: readonly string[];
  /**
   * The reason the run ended early without failing, if the injected faults exceeded the fault model. Null
   * otherwise.
   */
  readonly exemption: string | null;
  /** The settings that differ from their defaults. */
  readonly settings: ReadonlyMap<string, unknown>;
  /** Simulated duration of the entire run. */
  readonly simulatedMs: number;
  readonly requests: number;
  readonly ackedRequests: number;
  readonly epochs: number;
  readonly faults: ReadonlyMap<string, number>;
  /** How many times each noteworthy case occurred, as counted by `recordCase()`. */
  readonly caseCounts: ReadonlyMap<string, number>;
  /** Peak usage of each bounded resource, as a fraction of its limit. */
  readonly peakUtilization: ReadonlyMap<string, number>;
  /** Total number of faults, including skipped ones. */
  readonly faultCount: number;
  /** Hash of the entire trace. The same seed produces the same hash. */
  readonly digest: string;
  readonly trace: readonly string[];
}

/** Network latency from a server to a client. */
const clientDelayMs = 0.5;

/**
 * Simulates a whole ensemble and its clients in one process, with a virtual clock, network and disks, all
 * driven by one seed. Faults are injected for a while, after which the ensemble must recover. The oracles in
 * `oracles/` check invariants throughout.
 */
export class EnsembleSimulation implements ProcessDeps, ClientDeps, WorkloadDeps {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly settings: Settings;
  readonly sids: readonly bigint[];
  readonly history: History;
  readonly replyOracle: ReplyOracle;
  readonly boundsChecker = new BoundsChecker((message) => this.reportViolation(message));
  faultFreeSinceMs = Infinity;
  readonly #options: SimulationOptions;
  readonly #sampler: SettingSampler;
  readonly #swarm: Swarm;
  readonly #random: SeededRandom;
  readonly #cluster: Cluster;
  readonly #faultModel: FaultModel;
  readonly #storageOracle: StorageOracle;
  readonly #protocolOracles: ProtocolOracles;
  readonly #electionDeadline: ElectionDeadline;
  readonly #dataFaults: DataFaultInjector;
  readonly #faultInjector: FaultInjector;
  readonly #workloads: readonly Workload[];
  readonly #clients: readonly SimulatedClient[];
  readonly #operatorClient: OperatorClient;
  readonly #violations: string[] = [];
  /** Set when the injected faults exceed the fault model, which ends the run early without failing it. */
  #exemption: string | null = null;
  #newestProposedZxid = 0n;
  #faultCount = 0;
  readonly #injectedFaultCounts = new Map<string, number>();
  readonly #caseCounts = new Map<string, number>();
  readonly #traceLines: string[] = [];
  readonly #hash = createHash("sha1");

  constructor(options: SimulationOptions) {
    const { seed, mutant = null, lastRelease = null, hasLyingDisks = false } = options;
    const swarm = (this.#swarm = new Swarm(seed));
    const isRecurring = options.recurringFaults === "only";
    // Fewer than three servers cannot replace a silent leader.
    const serverCount = Math.max(options.servers ?? swarm.serverCount, isRecurring ? 3 : 1);
    const overrides = isRecurring
      ? getRecurringSettings(seed, serverCount)
      : { ...mutant?.settings, ...options.settings };
    const sampler = (this.#sampler = new SettingSampler(seed, overrides));
    const settings = (this.settings = sampleSettings(sampler, serverCount));
    this.#options = options;
    this.#random = new SeededRandom(seed);
    this.sids = Array.from({ length: serverCount }, (_, i) => BigInt(i + 1));
    this.network = new SimulatedNetwork(this.time, this.#forkRandom());
    if (options.shouldHashOutput === true)
      this.network.recordOutput = (label, bytes) => {
        this.#hash.update(`${this.time.nowMs} ${label} ${bytes?.length}\n`).update(bytes ?? "");
      };
    this.history = new History(
      this,
      {
        onWrite: (proposal) => this.#checkOrder(proposal),
        onEphemeralsRemoved: (sessionId, czxids, proposal) =>
          this.#checkEphemeralOwner(sessionId, czxids, proposal),
      },
      settings.server,
    );
    this.replyOracle = new ReplyOracle(this.history, settings.server.requestThrottle.maxRequests > 0);

    const { sids } = this;
    const hasGroups = serverCount === 5 && !settings.hasStaticGrowth && sampler.pickFlag("groups", false);
    const observerCount =
      serverCount < 3 || hasGroups || settings.hasStaticGrowth
        ? 0
        : sampler.pick("observers", 0, 1, (serverCount - 1) >> 1);
    const config = createInitialConfig(sids, observerCount, hasGroups);
    const hasSlowDisks = sampler.pickFlag("slowDisks", false);
    const hasSeparateVolumes = sampler.pickFlag("ownVolumes", false);
    const clusterOptions = {
      sids,
      config,
      settings,
      mutant,
      lastRelease,
      hasLyingDisks,
      hasSlowDisks,
      hasSeparateVolumes,
    };
    const cluster = (this.#cluster = new Cluster(clusterOptions, this, this.#forkRandom()));
    this.#faultModel = new FaultModel(cluster);
    this.#storageOracle = new StorageOracle(cluster, this.history, this.#faultModel);
    this.#protocolOracles = new ProtocolOracles(cluster, this.history, this.#faultModel);
    this.#electionDeadline = new ElectionDeadline(cluster);
    this.#dataFaults = new DataFaultInjector(cluster, this.#faultModel);

    this.#workloads = (options.workloads ?? mutant?.workloads ?? swarm.workloads)
      .filter((name) => isWorkloadSupported(name, settings))
      .map((name) => workloads[name](this));
    const clientOptions = {
      operations: swarm.operations,
      workloads: this.#workloads,
      maxThinkMs: isRecurring ? getRecurringThinkMs(seed) : swarm.maxThinkMs,
    };
    this.#operatorClient = new OperatorClient(this, this.#forkRandom());
    this.#clients = ["a", "b", "c", "d"]
      .slice(0, isRecurring ? 2 : options.clients)
      .map((name) => new SimulatedClient(name, this, this.#forkRandom(), clientOptions));
    const membershipChanges = new ReconfigInjector({
      sids,
      getProcess: (sid) => cluster.getProcess(sid),
      getLeaderSid: () => cluster.getLeaderSid(),
      getNewestZxid: () => this.#newestProposedZxid,
      getStoredConfigs: (sid) => cluster.storedConfigs.get(sid) ?? null,
      sendAsOperator: (request) => cluster.random.chance(0.5) && this.#operatorClient.reconfigure(request),
    });
    this.#faultInjector = new FaultInjector(cluster, this.#clients, this.#dataFaults, membershipChanges);
  }

  /**
   * Returns an independent PRNG for one component, so that components do not affect each other's random
   * sequences.
   */
  #forkRandom(): SeededRandom {
    return new SeededRandom(this.#random.nextInt(2 ** 32));
  }

  get #sessions(): ClientSession[] {
    return [...this.#clients, this.#operatorClient].map(({ session }) => session);
  }

  get #isFinished(): boolean {
    return this.#violations.length > 0 || this.#exemption !== null;
  }

  async run(): Promise<SimulationResult> {
    const startMs = this.time.nowMs;
    if (this.#options.recurringFaults !== "only") await this.#runFailoverSeries();
    await this.#exerciseAccident();
    applyConstants(this.settings.constants);
    const { seed, faultKinds = [], lastRelease = null, recurringFaults } = this.#options;
    const recurring = recurringFaults === "only" ? new RecurringFaults(seed, this.#cluster, this) : null;
    if (faultKinds.length === 0 && recurring === null) runTrials(seed, this);
    if (recurring === null) await this.#exerciseStorage();
    if (!this.settings.hasStaticGrowth)
      for (const sid of this.sids)
        this.#cluster.schedule(this.#random.nextInt(300), () => this.#cluster.restart(sid));
    for (const session of this.#sessions) session.connect(this.#random.nextInt(100));
    if (this.settings.hasStaticGrowth)
      await growByRollingRestart(this.#cluster, (...args) => this.#runUntil(...args));
    if (this.#options.isSeries === true) await this.#injectSeries();
    else {
      if (recurring === null) {
        await this.#injectFaults();
        await this.#checkLiveness();
      } else await this.#injectRecurringFaults(recurring);
      await this.#recover();
      await this.#runFinalPhase();
    }
    applyConstants(new Map());
    const isDefaultRun = recurringFaults === undefined && faultKinds.length === 0 && lastRelease === null;
    if (isDefaultRun && seed % 4 === 0 && !this.#isFinished) await this.#runRecurringEnsemble();
    const sum = (getCount: (session: ClientSession) => number): number =>
      this.#sessions.reduce((total, session) => total + getCount(session), 0);
    return {
      simulatedMs: this.time.nowMs - startMs,
      violations: this.#violations,
      exemption: this.#exemption,
      settings: this.#sampler.nonDefaults,
      requests: sum(({ requestCount }) => requestCount),
      ackedRequests: sum(({ ackedCount }) => ackedCount),
      epochs: this.history.epochCount,
      faults: this.#injectedFaultCounts,
      caseCounts: this.#caseCounts,
      peakUtilization: this.boundsChecker.peakUtilization,
      faultCount: this.#faultCount,
      digest: this.#hash.update(this.#traceLines.join("\n")).digest("hex"),
      trace: this.#traceLines,
    };
  }

  // ---- phases ----

  async #runFailoverSeries(): Promise<void> {
    const { faultKinds = [], hasFailoverSeries = faultKinds.length === 0 } = this.#options;
    const series = hasFailoverSeries ? planFailoverSeries(this.#options, this.sids.length) : null;
    if (series === null) return;
    const options = { ...this.#options, ...series, isSeries: true };
    const { violations, caseCounts, trace, digest } = await new EnsembleSimulation(options).run();
    this.#hash.update(digest);
    for (const [name, count] of caseCounts) this.#caseCounts.set(`${name} in a failover series`, count);
    if (violations.length === 0) return;
    this.#traceLines.push(...trace);
    this.reportViolation(`${seriesViolationPrefix}${violations[0]}`);
  }

  async #injectSeries(): Promise<void> {
    // The faults send requests of their own.
    for (const client of this.#clients) client.isThrottled = true;
    await this.#waitUntilServed();
    for (const faultName of this.#options.faultKinds ?? []) {
      if (this.#isFinished) return;
      this.trace(0n, `fault: ${faultName}`);
      this.#faultInjector.inject(faultName);
      await this.#waitUntilServed();
    }
    this.#checkStatus();
  }

  /** Waits until all servers are serving, and each client has been connected with no unanswered request. */
  async #waitUntilServed(): Promise<void> {
    const sessions = new Set(this.#clients.map(({ session }) => session));
    const isServed = (): boolean => {
      if (!this.#hasConverged()) return false;
      for (const session of sessions)
        if (session.state === "connected" && session.pendingCount === 0) sessions.delete(session);
      return sessions.size === 0;
    };
    // go-zookeeper waits almost seven session timeouts for a server that has failed during the handshake.
    await this.#runUntil(isServed, this.#recoveryTimeoutMs + 7 * this.settings.server.maxSessionTimeoutMs);
    const names = Array.from(sessions, ({ name }) => name).join(", ");
    if (!isServed()) this.reportDataLoss(`clients [${names}] were not served after the fault`);
  }

  async #exerciseAccident(): Promise<void> {
    const { seed, faultKinds = [], recurringFaults } = this.#options;
    if (faultKinds.length > 0 || recurringFaults === "only") return;
    const exercise = new AccidentExercise(seed);
    this.recordCase(`accident: ${exercise.accident}`);
    await exercise
      .run()
      .catch((error: unknown) =>
        this.reportViolation(`after the accident "${exercise.accident}": ${String(error)}`),
      );
  }

  async #exerciseStorage(): Promise<void> {
    const { seed, faultKinds = [], hasStorageExercise = faultKinds.length === 0 } = this.#options;
    if (!hasStorageExercise) return;
    const exercise = new StorageExercise(seed, this.settings.storage, (name) => this.recordCase(name));
    const violation = await exercise.run();
    if (violation === null) return;
    for (const line of exercise.trace) this.trace(0n, line);
    this.reportViolation(violation);
  }

  async #injectFaults(): Promise<void> {
    const {
      seconds = this.#swarm.seconds,
      faultKinds = [],
      skippedFaults,
      lastRelease = null,
    } = this.#options;
    const random = this.#random;
    const deadlineMs = this.time.nowMs + seconds * 1000;
    const { releases, ...faultGroups } = this.#faultInjector.groups;
    const enabledGroups = this.#swarm
      .pickSubset(Object.values(faultGroups))
      .map((group) => this.#swarm.pickSubset(Object.keys(group)));
    await this.#runUntil(() => false, random.chance(0.1) ? random.nextInt(600) : 2000);
    while (this.time.nowMs < deadlineMs && !this.#isFinished) {
      let faultNames =
        faultKinds.length > 0 ? faultKinds : enabledGroups[random.nextInt(enabledGroups.length)];
      if (lastRelease !== null && random.chance(0.25)) faultNames = Object.keys(releases);
      const faultName = faultNames[random.nextInt(faultNames.length)];
      if (skippedFaults?.has(this.#faultCount) !== true) {
        this.#injectedFaultCounts.set(faultName, (this.#injectedFaultCounts.get(faultName) ?? 0) + 1);
        this.trace(0n, `fault: ${faultName}`);
        this.#faultInjector.inject(faultName);
      }
      this.#faultCount++;
      this.time.schedule(random.nextInt(300), () => this.#checkStatus());
      await this.#runUntil(
        () => false,
        random.chance(0.15) ? random.nextInt(50) : 300 + random.nextInt(3700),
      );
    }
    this.trace(0n, "fault injection stopped");
    this.#faultInjector.targeted.disarm();
    applyConstants(new Map([...this.settings.constants].filter(([key]) => key !== maxZxidCounterKey)));
  }

  /** Runs the recurring faults on a new ensemble, and adds the outcome to this run. */
  async #runRecurringEnsemble(): Promise<void> {
    const result = await new EnsembleSimulation({ ...this.#options, recurringFaults: "only" }).run();
    this.#traceLines.push(
      `a new ensemble starts, whose run has the digest ${result.digest}`,
      ...result.trace,
    );
    this.#violations.push(...result.violations);
    this.#exemption = result.exemption;
    // The minimum rates of the other cases apply to the first ensemble.
    for (const [name, count] of result.caseCounts)
      if (name.includes("recurring")) this.#caseCounts.set(name, count);
  }

  async #injectRecurringFaults(faults: RecurringFaults): Promise<void> {
    await this.#runUntil(() => this.#hasConverged(), this.#recoveryTimeoutMs);
    this.trace(0n, `recurring fault: ${faults.scenario}`);
    await faults.run((...args) => this.#runUntil(...args).then(() => !this.#isFinished));
  }

  /** Time that a healthy quorum gets to resume serving. It allows for several failed elections. */
  get #recoveryTimeoutMs(): number {
    const { initLimit, tickTimeMs } = this.settings.peer;
    return 10_000 + 4 * initLimit * tickTimeMs;
  }

  async #waitForTransientFaults(): Promise<void> {
    const isPaused = (sid: bigint): boolean => (this.getProcess(sid)?.pausedUntilMs ?? 0) > this.time.nowMs;
    await this.#runUntil(() => this.#cluster.pendingActionCount === 0 && !this.sids.some(isPaused), 120_000);
  }

  /** Lets only a quorum recover from the faults, and checks that it commits a write. */
  async #checkLiveness(): Promise<void> {
    const check = new LivenessCheck(this.#cluster, this.#faultModel, this.history);
    if (this.#isFinished || !check.isProgressRequired || check.quorumSids.size === this.sids.length) return;
    check.injectFaults();
    await this.#waitForTransientFaults();
    for (const sid of check.quorumSids) this.#cluster.restart(sid);
    for (const client of this.#clients) client.idle(0);
    const { syncLimit, tickTimeMs } = this.settings.peer;
    const startMs = this.time.nowMs;
    await this.#runUntil(
      () => check.hasProgressed(startMs) || !check.isProgressRequired,
      syncLimit * tickTimeMs + this.#recoveryTimeoutMs,
    );
    if (check.hasProgressed(startMs)) this.recordCase("progress despite persistent faults");
    else if (check.isProgressRequired)
      this.reportDataLoss(
        `the healthy quorum of servers ${[...check.quorumSids].join(", ")} made no progress`,
      );
  }

  /** Ends all faults and checks that all servers resume serving. */
  async #recover(): Promise<void> {
    const { syncLimit, tickTimeMs } = this.settings.peer;
    await this.#waitForTransientFaults();
    this.trace(0n, "all faults ended");
    this.#cluster.healAll();
    // Require the ensemble to stay converged for a while, because a member may still detect that its tree has
    // diverged or that a reconfiguration has changed its role.
    const stabilityWindowMs = 1500 + syncLimit * tickTimeMs;
    let convergedSinceMs = Infinity;
    const isStable = (): boolean => {
      convergedSinceMs = this.#hasConverged() ? Math.min(convergedSinceMs, this.time.nowMs) : Infinity;
      const hasWindowEnded = this.time.nowMs >= convergedSinceMs + stabilityWindowMs;
      // A light load is enough during the window, and saves CPU time.
      for (const client of this.#clients)
        client.isThrottled = convergedSinceMs !== Infinity && !hasWindowEnded;
      return hasWindowEnded;
    };
    const timeoutMs = this.#recoveryTimeoutMs + stabilityWindowMs;
    await this.#runUntil(isStable, timeoutMs);
    // A restart can raise the epoch by only one, and the server can be several epochs ahead.
    for (let count = 0; count < 3 && !isStable() && this.#restartOutdatedLeader(); count++)
      await this.#runUntil(isStable, timeoutMs);
    // With a small learner queue, concurrent writes can overflow the queue during every snapshot transfer.
    // With a small sync queue, a slow disk can stay behind those writes. Idle the clients and wait again.
    const hasSlowSync =
      this.settings.constants.has(syncQueueKey) && this.#sampler.nonDefaults.has("slowDisks");
    if (!isStable() && (this.settings.bounds.dataBytesMax > 0 || hasSlowSync)) {
      for (const client of this.#clients) client.idle(timeoutMs);
      await this.#runUntil(isStable, timeoutMs);
    }
    if (!this.#isFinished && !isStable())
      this.reportDataLoss("the ensemble did not recover after fault injection stopped");
  }

  /**
   * A server that crashes twice while it proposes an epoch can end up above the next leader's epoch. As in
   * ZooKeeper, it cannot join that leader. Restarts the leader, and returns whether that was necessary. The
   * manual advises against this in general, but it is safe if the server's data is from an older epoch.
   */
  #restartOutdatedLeader(): boolean {
    const leaderSid = this.sids.find((sid) => this.getProcess(sid)?.core?.role.kind === "leader");
    if (leaderSid === undefined) return false;
    const epoch = this.getProcess(leaderSid)?.data?.epochs.current ?? Infinity;
    const isOutdated = this.sids.some((sid) => {
      const epochs = this.getProcess(sid)?.data?.epochs;
      return epochs !== undefined && epochs.accepted > epoch && epochs.current < epoch;
    });
    if (!isOutdated) return false;
    this.#cluster.kill(leaderSid);
    this.#cluster.restart(leaderSid);
    return true;
  }

  /** Returns true if all servers are serving with the same configuration version. */
  #hasConverged(): boolean {
    const version = this.getProcess(this.sids[0])?.peer?.config.version ?? 0n;
    if (version < this.#faultInjector.requiredConfigVersion || this.#cluster.pendingActionCount > 0)
      return false;
    return this.sids.every((sid) => {
      const { core = null, peer = null } = this.getProcess(sid) ?? {};
      if (core === null || core.role.kind === "readOnly" || peer?.config.version !== version) return false;
      return core.role.kind !== "leader" || peer.config.votingMembers.has(sid);
    });
  }

  /**
   * Runs the fault-free final phase, in which the clients send requests, go idle, write once more and exit.
   * Then checks that nothing has leaked and that all servers have the same data.
   */
  async #runFinalPhase(): Promise<void> {
    const { maxSessionTimeoutMs, sessionlessCnxnTimeoutMs, tickTimeMs } = this.settings.server;
    // If corruption was injected, this phase is not fault-free: the next write can still reveal a diverged
    // tree, which disconnects clients.
    if (!this.#dataFaults.hasInjectedCorruption) this.faultFreeSinceMs = this.time.nowMs;
    await this.#runUntil(() => false, 1500);
    for (const client of this.#clients) client.finish();
    const areClientsFinished = (): boolean => this.#clients.every((client) => client.isFinished);
    await this.#runUntil(areClientsFinished, 20_000 + maxSessionTimeoutMs * 8);
    const unfinishedClient = this.#clients.find((client) => !client.isFinished);
    if (unfinishedClient !== undefined)
      this.reportDataLoss(`client ${unfinishedClient.name} was not served after fault injection stopped`);
    for (const session of this.#sessions) session.stop(this.#random.chance(0.5));
    if (this.faultFreeSinceMs !== Infinity)
      for (const { id } of this.#sessions) this.#protocolOracles.sessions.expectExpiry(id);
    await this.#runUntil(
      () => false,
      maxSessionTimeoutMs +
        Math.max(sessionlessCnxnTimeoutMs * 2, 4000, this.#cluster.settings.server.maxGraceMs + 1000) +
        4 * tickTimeMs,
    );
    if (!this.#isFinished) checkNoLeaks(this.#cluster, this.#workloads);
    if (!this.#isFinished) checkAgreement(this.#cluster, this.history.tree);
    if (!this.#isFinished) this.recordCase("final comparisons");
  }

  async #runUntil(isDone: () => boolean, timeoutMs: number): Promise<void> {
    const deadlineMs = this.time.nowMs + timeoutMs;
    while (this.time.nowMs < deadlineMs && !this.#isFinished && !isDone()) {
      await this.time.runUntil(Math.min(deadlineMs, this.time.nowMs + 100));
      await this.#storageOracle.checkSnapshots();
      this.#electionDeadline.check();
    }
  }

  // ---- server callbacks ----

  readonly processListener: ProcessListener = {
    onStorageCreated: (sid, storage) => {
      const process = this.getProcess(sid);
      if (process === null) return;
      this.#storageOracle.instrument(process, storage);
      this.#protocolOracles.instrumentStorage(sid, storage);
    },
    onServing: (sid, epoch, lastZxid) => {
      this.#protocolOracles.onServing(sid, epoch, lastZxid);
      if (epoch === null) this.history.commit(sid, lastZxid);
      else {
        // An epoch regression is tolerated if more servers have lost data than the fault model allows,
        // because those servers also lost their epoch files.
        if (epoch < this.history.newestEpoch && this.#faultModel.getExemption() !== null)
          this.reportDataLoss(
            `server ${sid} became leader of epoch ${epoch} after epoch ${this.history.newestEpoch} was ` +
              "established",
          );
        this.history.onEstablished(sid, epoch, lastZxid);
        const config = this.getProcess(sid)?.peer?.config;
        if (config !== undefined) this.#dataFaults.onBecomeLeader(sid, config);
      }
      this.#faultModel.onSynchronized(sid);
    },
    onReadOnly: (sid, lastZxid) => {
      if (lastZxid > 0n && !this.history.isCommitted(lastZxid))
        this.reportViolation(`server ${sid} served reads at uncommitted zxid ${toHex(lastZxid)}`);
    },
    onProposed: (leaderSid, zxid, data, request) => {
      if (zxid > this.#newestProposedZxid) this.#newestProposedZxid = zxid;
      const proposedMs = this.time.nowMs;
      this.#protocolOracles.onProposed(leaderSid, data, request);
      this.history.onProposed({
        zxid,
        leaderSid,
        proposedMs,
        data,
        request,
        outcome: null,
        hasReply: false,
      });
    },
    onApplied: (sid, { zxid, data }, previousZxid, isCommitted) => {
      this.history.onApplied(sid, zxid, data);
      if (previousZxid !== null) this.history.checkNoGap(sid, previousZxid, zxid);
      if (!isCommitted) return;
      this.#protocolOracles.onCommit(sid, zxid);
      this.history.commit(sid, zxid);
    },
    onDigestMismatch: (sid, message) => {
      if (!this.#dataFaults.hasInjectedCorruption) this.reportDataLoss(`server ${sid}: ${message}`);
      this.#faultInjector.targeted.onTransientState(sid, "digestMismatch");
    },
    // The leader disconnects the learner on purpose, so client disconnects are expected from here on.
    onSlowLearner: () => void (this.faultFreeSinceMs = Infinity),
    onTransientState: (sid, state) => this.#faultInjector.targeted.onTransientState(sid, state),
  };

  onProcessExit(sid: bigint, error: unknown): void {
    const cluster = this.#cluster;
    const process = cluster.getProcess(sid);
    this.trace(sid, `exited: ${String(error)}`);
    if (isInjectedDiskError(error)) {
      const kill = (): void => void (cluster.getProcess(sid) === process && cluster.kill(sid));
      cluster.schedule(0, () => {
        if (process?.isAlive !== true) return;
        void this.#protocolOracles.closeAfterFailure(sid, error).then(() => cluster.schedule(0, kill));
      });
      // A supervisor sometimes kills the process before it has closed its files.
      cluster.schedule(cluster.random.chance(0.2) ? 0 : 400, kill);
      cluster.schedule(500 + cluster.random.nextInt(3000), () => cluster.restart(sid));
    } else if (!(error instanceof Error && error.name === "ZabraError" && this.#dataFaults.onExit(sid)))
      this.reportDataLoss(`server ${sid}: ${String(error)}`);
  }

  sendToClient(connection: ClientConnection, bytes: Uint8Array | null): void {
    this.network.recordOutput?.(`reply ${connection.sessionId}`, bytes);
    if (bytes !== null) this.#protocolOracles.onOutput(connection, bytes);
    const session = connection.transport;
    if (session instanceof ClientSession)
      this.time.scheduleSync(clientDelayMs, () => session.receive(connection, bytes));
  }

  onClientClose(connection: ClientConnection): void {
    this.sendToClient(connection, null);
  }

  onUnread(connection: ClientConnection, frames: readonly Uint8Array[]): void {
    this.recordCase("requests resubmitted after an election");
    ClientTransport.find(connection)?.unread(frames);
  }

  #checkStatus(): void {
    for (const sid of this.sids) {
      const process = this.getProcess(sid);
      for (const message of process === null ? [] : checkStatus(process))
        this.reportViolation(`server ${sid} ${message}`);
    }
  }

  #checkOrder(proposal: Proposal): void {
    const violation = this.replyOracle.checkOrder(proposal);
    if (violation !== null) this.reportViolation(violation);
  }

  /**
   * Checks that a client has stopped relying on its ephemeral znodes by the time another client can observe
   * their deletion. A client cannot rely on a znode whose creation it has not seen.
   */
  #checkEphemeralOwner(sessionId: bigint, czxids: readonly bigint[], { zxid }: Proposal): void {
    this.recordCase("sessions closed with ephemeral znodes");
    this.time.scheduleSync(clientDelayMs * 1.2, () => {
      const owner = this.#sessions.find((session) => session.id === sessionId && session.isRelyingOnSession);
      if (owner === undefined || !czxids.some((czxid) => owner.hasSeen(czxid))) return;
      const message =
        `${owner.name} (${owner.library.name}, on server ${owner.sid}) still relies on the ephemeral ` +
        `znodes that transaction ${toHex(zxid)} deleted`;
      this.reportViolation(message);
    });
  }

  // ---- for clients, workloads and oracles ----

  get hasClockJumped(): boolean {
    return this.#dataFaults.hasClockJumped;
  }

  get hadLowMemory(): boolean {
    return this.#faultInjector.hadLowMemory;
  }

  getProcess(sid: bigint): SimulatedProcess | null {
    return this.#cluster.getProcess(sid);
  }

  isDeposed({ core }: SimulatedProcess): boolean {
    return core?.role.kind === "leader" && Number(core.role.epochZxid >> 32n) < this.history.newestEpoch;
  }

  trace(sid: bigint, message: string): void {
    this.#traceLines.push(
      `${((this.time.nowMs - 1_000_000) / 1000).toFixed(3)} ${sid === 0n ? "" : `server ${sid}: `}${message}`,
    );
  }

  recordCase(caseName: string): void {
    this.#caseCounts.set(caseName, (this.#caseCounts.get(caseName) ?? 0) + 1);
  }

  reportViolation(problem: string): void {
    if (this.#exemption !== null) return;
    const message = this.#options.recurringFaults === "only" ? recurringViolationPrefix + problem : problem;
    this.trace(0n, `VIOLATION: ${message}`);
    if (this.#violations.length < 20) this.#violations.push(message);
  }

  reportDataLoss(message: string): void {
    if (this.#isFinished) return;
    const exemption = this.#faultModel.getExemption();
    if (exemption === null) return this.reportViolation(message);
    this.trace(0n, `outside the fault model (${exemption}): ${message}`);
    this.recordCase(`outside the fault model: ${exemption}`);
    this.#exemption ??= exemption;
  }
}
