import { createHash } from "node:crypto";
import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import { SeededRandom } from "../random.ts";
import type { ClientHost } from "./clients/clientHost.ts";
import { ClientSession } from "./clients/clientSession.ts";
import { OperatorClient } from "./clients/operatorClient.ts";
import { SimulatedClient } from "./clients/simulatedClient.ts";
import { Cluster, firstConfig } from "./cluster.ts";
import { applyConstants, counterMaxKey } from "./constants.ts";
import { Draws } from "./draws.ts";
import { DataFaults } from "./faults/dataFaults.ts";
import { Faults } from "./faults/faults.ts";
import { MembershipChanges } from "./faults/membershipChanges.ts";
import { BoundsCheck } from "./oracles/bounds.ts";
import { checkAgreement, checkNothingLeft } from "./oracles/endChecks.ts";
import { FaultModel } from "./oracles/faultModel.ts";
import { History, type Proposal } from "./oracles/history.ts";
import { ReplyOracle } from "./oracles/replyOracle.ts";
import { checkStatus } from "./oracles/statusChecks.ts";
import { hex } from "./oracles/verdicts.ts";
import type { ProcessHost, ProcessObserver } from "./processHost.ts";
import type { RunOptions, RunResult } from "./runOptions.ts";
import { drawSettings, type Settings } from "./settings.ts";
import { SimulatedNetwork } from "./simulatedNetwork.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import { Swarm } from "./swarm.ts";
import { VirtualTime } from "./virtualTime.ts";
import type { Workload, WorkloadHost } from "./workloads/workload.ts";
import { fitsSettings, workloads } from "./workloads/workloads.ts";

/** Network latency from a server to a client. */
const clientDelayMs = 0.5;
/**
 * How long after a server's upgrade a violation may still be attributed to a known bug in the previous
 * release.
 */
const lastReleaseMs = 30_000;

/**
 * Simulates a whole ensemble and its clients in one process, with a virtual clock, network and disks, all
 * driven by one seed. Faults are injected for a while, after which the ensemble must recover. The oracles in
 * `oracles/` check invariants throughout.
 */
export class EnsembleRun implements ProcessHost, ClientHost, WorkloadHost {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly settings: Settings;
  readonly sids: readonly bigint[];
  readonly history: History;
  readonly replies: ReplyOracle;
  readonly boundsCheck = new BoundsCheck((text, sid) =>
    this.violatedUnless(this.lastReleaseExcuse([sid]), text),
  );
  quietSinceMs = Infinity;
  readonly #options: RunOptions;
  readonly #draws: Draws;
  readonly #swarm: Swarm;
  readonly #random: SeededRandom;
  readonly #cluster: Cluster;
  readonly #model: FaultModel;
  readonly #dataFaults: DataFaults;
  readonly #faults: Faults;
  readonly #workloads: readonly Workload[];
  readonly #clients: readonly SimulatedClient[];
  readonly #operator: OperatorClient;
  readonly #violations: string[] = [];
  /** The reason the run ended outside the fault model, or null if it has not. */
  #excuse: string | null = null;
  #mayHaveHole = false;
  #newestProposedZxid = 0n;
  #faultCount = 0;
  readonly #injected = new Map<string, number>();
  readonly #met = new Map<string, number>();
  readonly #trace: string[] = [];

  constructor(options: RunOptions) {
    const { seed, mutant = null, lastRelease = null, lyingDisks = false } = options;
    const swarm = (this.#swarm = new Swarm(seed));
    const draws = (this.#draws = new Draws(seed, { ...mutant?.settings, ...options.settings }));
    const serverCount = options.servers ?? swarm.serverCount;
    const settings = (this.settings = drawSettings(draws, serverCount));
    this.#options = options;
    this.#random = new SeededRandom(seed);
    this.sids = Array.from({ length: serverCount }, (_, i) => BigInt(i + 1));
    this.network = new SimulatedNetwork(this.time, this.#fork());
    this.history = new History(
      this,
      {
        onWrite: (proposal) => this.#checkOrder(proposal),
        onEphemeralsRemoved: (sessionId, proposal) => this.#checkHolder(sessionId, proposal),
      },
      !settings.server.prep.skipAcl,
    );
    this.replies = new ReplyOracle(this.history);

    const { sids } = this;
    const hasGroups = serverCount === 5 && draws.flag("groups", false);
    const observerCount =
      serverCount < 3 || hasGroups ? 0 : draws.pick("observers", 0, 1, (serverCount - 1) >> 1);
    const config = firstConfig(sids, observerCount, hasGroups);
    const slowDisks = draws.flag("slowDisks", false);
    const hasOwnVolumes = draws.flag("ownVolumes", false);
    const clusterOptions = {
      sids,
      config,
      settings,
      mutant,
      lastRelease,
      lyingDisks,
      slowDisks,
      hasOwnVolumes,
    };
    const cluster = (this.#cluster = new Cluster(clusterOptions, this, this.#fork()));
    this.#model = new FaultModel(cluster);
    this.#dataFaults = new DataFaults(cluster, this.#model);

    this.#workloads = (options.workloads ?? mutant?.workloads ?? swarm.workloads)
      .filter((name) => fitsSettings(name, settings))
      .map((name) => workloads[name](this));
    const plan = { operations: swarm.operations, workloads: this.#workloads, thinkMsMax: swarm.thinkMsMax };
    this.#operator = new OperatorClient(this, this.#fork());
    this.#clients = ["a", "b", "c", "d"]
      .slice(0, options.clients)
      .map((name) => new SimulatedClient(name, this, this.#fork(), plan));
    const changes = new MembershipChanges({
      sids,
      process: (sid) => cluster.process(sid),
      leaderSid: () => cluster.leaderSid(),
      newestZxid: () => this.#newestProposedZxid,
      storedConfigs: (sid) => cluster.storedConfigs.get(sid) ?? null,
      sendAsOperator: (request) => cluster.random.chance(0.5) && this.#operator.reconfigure(request),
    });
    this.#faults = new Faults(cluster, this.#clients, this.#dataFaults, changes);
  }

  /**
   * Returns a separate generator for one component, so that its draws do not affect those of other
   * components.
   */
  #fork(): SeededRandom {
    return new SeededRandom(this.#random.below(2 ** 32));
  }

  get #sessions(): ClientSession[] {
    return [...this.#clients, this.#operator].map(({ session }) => session);
  }

  get #isOver(): boolean {
    return this.#violations.length > 0 || this.#excuse !== null;
  }

  async run(): Promise<RunResult> {
    const beginMs = this.time.nowMs;
    applyConstants(this.settings.constants);
    for (const sid of this.sids)
      this.#cluster.later(this.#random.below(300), () => this.#cluster.restart(sid));
    for (const session of this.#sessions) session.connect(this.#random.below(100));
    await this.#injectFaults();
    await this.#recover();
    await this.#finish();
    applyConstants(new Map());
    const sum = (count: (session: ClientSession) => number): number =>
      this.#sessions.reduce((total, session) => total + count(session), 0);
    return {
      simulatedMs: this.time.nowMs - beginMs,
      violations: this.#violations,
      excuse: this.#excuse,
      settings: this.#draws.unusual,
      requests: sum(({ requestCount }) => requestCount),
      acked: sum(({ ackedCount }) => ackedCount),
      epochs: this.history.epochCount,
      faults: this.#injected,
      met: this.#met,
      highest: this.boundsCheck.highest,
      faultCount: this.#faultCount,
      digest: createHash("sha1").update(this.#trace.join("\n")).digest("hex"),
      trace: this.#trace,
    };
  }

  // ---- phases -----------------------------------------------------------------------------------------------

  async #injectFaults(): Promise<void> {
    const { seconds = this.#swarm.seconds, kinds = [], without, lastRelease = null } = this.#options;
    const random = this.#random;
    const endMs = this.time.nowMs + seconds * 1000;
    const { releases, ...usual } = this.#faults.groups;
    const kept = this.#swarm
      .keepSome(Object.values(usual))
      .map((group) => this.#swarm.keepSome(Object.keys(group)));
    await this.#until(() => false, random.chance(0.1) ? random.below(600) : 2000);
    while (this.time.nowMs < endMs && !this.#isOver) {
      let names = kinds.length > 0 ? kinds : kept[random.below(kept.length)];
      if (lastRelease !== null && random.chance(0.25)) names = Object.keys(releases);
      const name = names[random.below(names.length)];
      if (without?.has(this.#faultCount) !== true) {
        this.#injected.set(name, (this.#injected.get(name) ?? 0) + 1);
        this.trace(0n, `fault: ${name}`);
        this.#faults.inject(name);
      }
      this.#faultCount++;
      this.time.after(random.below(300), () => this.#checkStatus());
      await this.#until(() => false, random.chance(0.15) ? random.below(50) : 300 + random.below(3700));
    }
  }

  /**
   * Stops injecting faults. Every server must resume serving within a deadline derived from the ensemble's
   * limits.
   */
  async #recover(): Promise<void> {
    const cluster = this.#cluster;
    const { initLimit, syncLimit, tickTimeMs } = this.settings.peer;
    this.trace(0n, "the faults are over");
    this.#faults.aimed.disarm();
    applyConstants(new Map([...this.settings.constants].filter(([key]) => key !== counterMaxKey)));
    const isPaused = (sid: bigint): boolean => (this.process(sid)?.pausedUntilMs ?? 0) > this.time.nowMs;
    await this.#until(() => cluster.pendingCount === 0 && !this.sids.some(isPaused), 120_000);
    this.network.healAll();
    for (const sid of this.sids) cluster.restart(sid);
    // A member may still discover that its tree has diverged or that a reconfiguration changed its role.
    const stableMs = 1500 + syncLimit * tickTimeMs;
    let settledSinceMs = Infinity;
    const isStable = (): boolean => {
      settledSinceMs = this.#isSettled() ? Math.min(settledSinceMs, this.time.nowMs) : Infinity;
      return this.time.nowMs >= settledSinceMs + stableMs;
    };
    const limitMs = 10_000 + 4 * initLimit * tickTimeMs + stableMs;
    await this.#until(isStable, limitMs);
    // With a small learner queue, writes during a snapshot transfer may overflow the queue on every attempt.
    if (!isStable() && this.settings.bounds.dataBytesMax > 0) {
      for (const client of this.#clients) client.idle(limitMs);
      await this.#until(isStable, limitMs);
    }
    if (!this.#isOver && !isStable()) this.lostData("the ensemble does not recover after the faults");
  }

  /** Returns true if all servers are serving with the same configuration version. */
  #isSettled(): boolean {
    const version = this.process(this.sids[0])?.peer?.config.version ?? 0n;
    if (version < this.#faults.dueVersion || this.#cluster.pendingCount > 0) return false;
    return this.sids.every((sid) => {
      const { core = null, peer = null } = this.process(sid) ?? {};
      if (core === null || core.role.kind === "readOnly" || peer?.config.version !== version) return false;
      return core.role.kind !== "leader" || peer.config.votingMembers.has(sid);
    });
  }

  /**
   * Lets the clients work, idle and write once more without faults. The clients then exit, and must leave no
   * state behind.
   */
  async #finish(): Promise<void> {
    const { maxSessionTimeoutMs, sessionlessCnxnTimeoutMs, tickTimeMs } = this.settings.server;
    // A diverged tree is detected by the next write at the latest, and that server then disconnects its
    // clients.
    if (!this.#dataFaults.hasCorrupted) this.quietSinceMs = this.time.nowMs;
    await this.#until(() => false, 1500);
    for (const client of this.#clients) client.finish();
    const isFinished = (): boolean => this.#clients.every((client) => client.isFinished);
    await this.#until(isFinished, 20_000 + maxSessionTimeoutMs * 8);
    const unserved = this.#clients.find((client) => !client.isFinished);
    if (unserved !== undefined) this.lostData(`client ${unserved.name} is not served after the faults`);
    for (const session of this.#sessions) session.stop(this.#random.chance(0.5));
    await this.#until(
      () => false,
      maxSessionTimeoutMs + Math.max(sessionlessCnxnTimeoutMs * 2, 4000) + 4 * tickTimeMs,
    );
    if (!this.#isOver) checkNothingLeft(this.#cluster, this.#workloads);
    if (!this.#isOver) checkAgreement(this.#cluster, this.history.tree);
  }

  async #until(isDone: () => boolean, msMax: number): Promise<void> {
    const endMs = this.time.nowMs + msMax;
    while (this.time.nowMs < endMs && !this.#isOver && !isDone())
      await this.time.runUntil(Math.min(endMs, this.time.nowMs + 100));
  }

  // ---- server callbacks
  // -------------------------------------------------------------------------------------

  readonly observer: ProcessObserver = {
    onServing: (sid, epoch, lastZxid) => {
      if (epoch === null) this.history.commit(sid, lastZxid);
      else {
        // Servers that have lost their data have also forgotten their latest epoch.
        if (epoch < this.history.newestEpoch && this.#model.excuse() !== null)
          this.lostData(`server ${sid} leads epoch ${epoch} after epoch ${this.history.newestEpoch}`);
        this.history.onEstablished(sid, epoch, lastZxid);
        const config = this.process(sid)?.peer?.config;
        if (config !== undefined) this.#dataFaults.onLeading(sid, config);
      }
      this.#noteHiddenHole(sid);
      this.#model.onSynchronized(sid);
    },
    onReadOnly: (sid, lastZxid) => {
      if (lastZxid > 0n && !this.history.isCommitted(lastZxid))
        this.violatedUnless(
          this.lastReleaseExcuse([sid]),
          `server ${sid} serves reads at the uncommitted ${hex(lastZxid)}`,
        );
    },
    onProposed: (leaderSid, zxid, data, request) => {
      if (zxid > this.#newestProposedZxid) this.#newestProposedZxid = zxid;
      const proposedMs = this.time.nowMs;
      this.history.onProposed({
        zxid,
        leaderSid,
        proposedMs,
        data,
        request,
        outcome: null,
        isAnswered: false,
      });
    },
    onApplied: (sid, { zxid, data }, previousZxid, isCommitted) => {
      this.history.onApplied(sid, zxid, data);
      // Only digests can reveal a gap before a log written by the previous release.
      const mayHaveHoles = this.#dataFaults.hasCorrupted && (this.#options.lastRelease ?? null) !== null;
      if (previousZxid !== null && !mayHaveHoles) this.history.checkSuccession(sid, previousZxid, zxid);
      if (isCommitted) this.history.commit(sid, zxid);
    },
    onDigestMismatch: (sid, message) => {
      if (!this.#dataFaults.hasCorrupted) this.lostData(`server ${sid}: ${message}`);
      this.#faults.aimed.onRareState(sid, "digestMismatch");
    },
    onRareState: (sid, state) => this.#faults.aimed.onRareState(sid, state),
  };

  ended(sid: bigint, error: unknown): void {
    const cluster = this.#cluster;
    const process = cluster.process(sid);
    this.trace(sid, `exits: ${String(error)}`);
    if (error instanceof Error && /simulated/.test(error.message)) {
      cluster.later(0, () => cluster.process(sid) === process && cluster.kill(sid));
      cluster.later(500 + cluster.random.below(3000), () => cluster.restart(sid));
    } else if (!(error instanceof Error && error.name === "ZabraError" && this.#dataFaults.onExit(sid)))
      this.lostData(`server ${sid}: ${String(error)}`);
  }

  toClient(connection: ClientConnection, bytes: Uint8Array | null): void {
    const session = connection.transport;
    if (session instanceof ClientSession)
      this.time.plainlyAfter(clientDelayMs, () => session.receive(connection, bytes));
  }

  clientClosed(connection: ClientConnection): void {
    this.toClient(connection, null);
  }

  /**
   * Records that a gap may go undetected. The previous release serves despite a gap in its corrupt logs, and
   * without digests nothing reveals a gap before the logs that it wrote.
   */
  #noteHiddenHole(sid: bigint): void {
    if ((this.#options.lastRelease ?? null) === null || !this.#dataFaults.hasCorrupted) return;
    const isUnchecked = this.#cluster.releases.wasOld(sid, 0) || !this.settings.server.prep.digestEnabled;
    this.#mayHaveHole ||= isUnchecked && this.#model.sidsWithoutData.includes(sid);
  }

  #checkStatus(): void {
    for (const sid of this.sids) {
      const process = this.process(sid);
      for (const text of process === null ? [] : checkStatus(process)) this.violated(`server ${sid} ${text}`);
    }
  }

  #checkOrder(proposal: Proposal): void {
    const wrong = this.replies.checkOrder(proposal);
    if (wrong !== null) this.violatedUnless(this.lastReleaseExcuse(this.sids), wrong);
  }

  /**
   * Checks that a client has stopped relying on its ephemeral znodes by the time another client can observe
   * their deletion.
   */
  #checkHolder(sessionId: bigint, { zxid, leaderSid }: Proposal): void {
    this.met("sessions that end with ephemeral znodes");
    this.time.plainlyAfter(clientDelayMs * 1.2, () => {
      const holder = this.#sessions.find((session) => session.id === sessionId && session.reliesOnSession);
      if (holder === undefined) return;
      const text = `${holder.name} (${holder.library.name}, on server ${holder.sid}) still relies on the ephemeral znodes that ${hex(zxid)} removes`;
      this.violatedUnless(this.lastReleaseExcuse([holder.sid, leaderSid]), text);
    });
  }

  // ---- for clients, workloads and oracles -------------------------------------------------------------------

  get hasClockJumped(): boolean {
    return this.#dataFaults.hasClockJumped;
  }

  get wasMemoryShort(): boolean {
    return this.#faults.wasMemoryShort;
  }

  process(sid: bigint): SimulatedProcess | null {
    return this.#cluster.process(sid);
  }

  isDeposed({ core }: SimulatedProcess): boolean {
    return core?.role.kind === "leader" && Number(core.role.epochZxid >> 32n) < this.history.newestEpoch;
  }

  lastReleaseExcuse(sids: readonly (bigint | null)[]): string | null {
    const wasOld = sids.some((sid) => sid !== null && this.#cluster.releases.wasOld(sid, lastReleaseMs));
    return wasOld ? "a known fault of the last release" : null;
  }

  trace(sid: bigint, text: string): void {
    // Exceeding the learner queue limit intentionally disconnects the learner and its clients.
    if (text.includes("is too slow")) this.quietSinceMs = Infinity;
    this.#trace.push(
      `${((this.time.nowMs - 1_000_000) / 1000).toFixed(3)} ${sid === 0n ? "" : `server ${sid}: `}${text}`,
    );
  }

  met(what: string): void {
    this.#met.set(what, (this.#met.get(what) ?? 0) + 1);
  }

  violated(text: string): void {
    if (this.#excuse !== null) return;
    if (this.#mayHaveHole && this.#violations.length === 0) {
      this.#excuse = "corrupt logs of the last release";
      return this.violatedUnless(this.#excuse, text);
    }
    this.trace(0n, `VIOLATED: ${text}`);
    if (this.#violations.length < 20) this.#violations.push(text);
  }

  violatedUnless(excuse: string | null, text: string): void {
    if (excuse === null) return this.violated(text);
    this.trace(0n, `outside the fault model (${excuse}): ${text}`);
    this.met(`outside the fault model: ${excuse}`);
  }

  lostData(text: string, isKnownInLastRelease = false): void {
    if (this.#isOver) return;
    // The previous release lets a server that has lost data vote or lead.
    const suspects = isKnownInLastRelease ? this.sids : this.#model.sidsWithoutData;
    const excuse = this.#model.excuse() ?? this.lastReleaseExcuse(suspects);
    this.violatedUnless(excuse, text);
    this.#excuse ??= excuse;
  }
}
