import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { CreateMode, Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeUtf8 } from "../../../../src/core/auth/utf8AndLatin1.ts";
import { getLimitsPath, getStatsPath, quotaRoot } from "../../../../src/core/tree/quota/statsTrack.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import type { Reply } from "../../../harness/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import { isServerOwned } from "../oracles/referenceTree.ts";
import { treeStateErrorCodes } from "../oracles/writeOracle.ts";
import type { Operation } from "../swarm.ts";
import { generateConflictingWrites } from "../workloads/conflictingWrites.ts";
import { encodeNumber, type Workload } from "../workloads/workload.ts";
import { WorkloadRunner, type RequestSender } from "../workloads/workloadRunner.ts";
import { ClientSession, type ClientDeps, type SessionListener } from "./clientSession.ts";
import type { Request, RequestBody, RequestType } from "./codec.ts";
import { libraryProfiles } from "./libraries.ts";

/** The znode that all clients write and watch. */
const sharedPath = "/shared";
/** Maximum number of requests that a client pipelines outside of a burst. */
const maxPipelinedRequests = 4;
const throttledThinkMs = 250;
/** Fraction of requests that come from workloads. */
const workloadFraction = 0.5;
/**
 * Session timeouts that clients request, in ticks. The range extends above and below every sampled syncLimit.
 */
const sessionTimeoutTicks = [1, 2, 3, 4, 6, 8, 16, 16];
/**
 * Candidate probabilities of reconnecting with requests in flight and of closing the session. Each client
 * picks one value from each list.
 */
const abruptReconnectRates = [0, 0.003, 0.003, 0.03];
const sessionCloseRates = [0, 0.001, 0.01];

/** The behavior of the clients in a run. */
export interface SimulatedClientOptions {
  readonly operations: readonly Operation[];
  readonly workloads: readonly Workload[];
  /** Maximum think time between a reply and the next request. */
  readonly maxThinkMs: number;
}

/**
 * A simulated application on top of a client library. It reads and writes its own znodes and one shared
 * znode, takes part in the workloads, moves between servers, and occasionally closes its session. Its
 * `session` validates the replies.
 */
export class SimulatedClient implements RequestSender, SessionListener {
  readonly name: string;
  readonly random: SeededRandom;
  readonly session: ClientSession;
  /** Whether the client sends only a few requests per second. */
  isThrottled = false;
  readonly #deps: ClientDeps;
  readonly #options: SimulatedClientOptions;
  readonly #workloadRunner: WorkloadRunner;
  readonly #abruptReconnectRate: number;
  readonly #sessionCloseRate: number;
  /** Persistent znodes that this client may delete. */
  readonly #createdPaths: string[] = [];
  #nextSequence = 0;
  #hasQuota = false;
  /** Incremented on each disconnect, so that timers from an earlier connection are ignored. */
  #generation = 0;
  #isActionScheduled = false;
  /**
   * Whether a sync has succeeded in this session. Until then, writes from this client's earlier sessions may
   * not be visible.
   */
  #isSynced = false;
  #idleUntilMs = 0;
  /** Number of upcoming connections to abandon right after sending their first requests. */
  #remainingFlaps = 0;
  #phase: "busy" | "finishing" | "finished" = "busy";

  constructor(name: string, deps: ClientDeps, random: SeededRandom, options: SimulatedClientOptions) {
    const pickRandom = <T>(values: readonly T[]): T => values[random.nextInt(values.length)];
    this.name = name;
    this.random = random;
    this.#deps = deps;
    this.#options = options;
    const timeoutMs = pickRandom(sessionTimeoutTicks) * deps.settings.server.tickTimeMs;
    this.session = new ClientSession(name, pickRandom(libraryProfiles), timeoutMs, deps, random, this);
    this.#abruptReconnectRate = pickRandom(abruptReconnectRates);
    this.#sessionCloseRate = pickRandom(sessionCloseRates);
    this.#workloadRunner = new WorkloadRunner(this, options.workloads);
  }

  get isFinished(): boolean {
    return this.#phase === "finished";
  }

  get #registerPath(): string {
    return `/${this.name}-register`;
  }

  /** Makes the client send only pings for `durationMs`, and then a sync. */
  idle(durationMs: number): void {
    this.#idleUntilMs = this.#deps.time.nowMs + durationMs;
  }

  /**
   * Makes the client drop each of its next `count` connections while the first requests are in flight. May
   * close the current session first.
   */
  flap(count: number): void {
    this.#remainingFlaps = count;
    const isActive = this.session.state === "connected" && !this.session.isPaused;
    if (isActive && this.random.chance(0.4)) this.#closeSession();
  }

  /** Pipelines an operation `count` times, unless the client cannot write now. */
  repeat(operation: Operation, count: number): void {
    this.#pipeline(count, this.#operations[operation]);
  }

  /** Pipelines writes that conflict with pending writes, and may then close the session. */
  sendConflictingWrites(closeRate: number): void {
    const { random } = this;
    this.#pipeline(1, () => {
      const { history, settings } = this.#deps;
      const count = 3 + random.nextInt(6);
      for (const request of generateConflictingWrites(random, history.tree, count, settings.server.prep)) {
        if (random.chance(0.05)) this.addCredentials();
        this.send(request, () => undefined);
      }
      if (random.chance(closeRate)) this.#closeSession();
    });
  }

  /** Adds credentials, which must not apply to the writes that are in flight. */
  addCredentials(): void {
    this.#pipeline(1, () => this.session.authenticate(`user${this.random.nextInt(2)}:secret`));
  }

  /** Pipelines requests whose results only the oracles check, unless the client cannot write now. */
  sendAll(requests: readonly Request[]): void {
    this.#pipeline(1, () => requests.forEach((request) => this.send(request, () => undefined)));
  }

  /** Pipelines the next requests of most workloads, unless the client cannot write now. */
  advanceWorkloads(): void {
    this.#pipeline(2 * this.#options.workloads.length, () => this.#workloadRunner.sendNext());
  }

  #pipeline(count: number, send: () => void): void {
    const { session } = this;
    if (session.isPaused || session.isClosing || session.isReadOnly) return;
    for (let i = 0; i < count && session.state === "connected"; i++) send();
  }

  /**
   * Starts the final phase: idles for longer than the session timeout, sending only pings, and then sends one
   * last write.
   */
  finish(): void {
    this.#phase = "finishing";
    this.idle(this.session.timeoutMs * 1.3);
  }

  onConnected(isSameSession: boolean): void {
    if (!isSameSession) this.#isSynced = false;
    if (this.#remainingFlaps === 0 && this.random.chance(this.#abruptReconnectRate * 10))
      this.#remainingFlaps = 1 + this.random.nextInt(5);
    this.#workloadRunner.onConnect(isSameSession);
    // Often act immediately, like an application that retries an operation interrupted by a connection loss.
    this.#scheduleNextAction(this.#remainingFlaps > 0 || this.random.chance(0.5) ? 0 : null);
  }

  onDisconnected(): void {
    this.#generation++;
    this.#isActionScheduled = false;
  }

  #scheduleNextAction(delayMs: number | null = null): void {
    if (this.#isActionScheduled || this.#phase === "finished") return;
    const generation = this.#generation;
    this.#isActionScheduled = true;
    const maxThinkMs = Math.max(this.#options.maxThinkMs, this.isThrottled ? throttledThinkMs : 0);
    this.#deps.time.scheduleSync(delayMs ?? this.random.nextInt(maxThinkMs), () => {
      if (generation !== this.#generation || this.session.state !== "connected") return;
      this.#isActionScheduled = false;
      this.#runNextAction();
      if (this.session.pendingCount === 0 && this.session.state === "connected") this.#scheduleNextAction();
    });
  }

  #runNextAction(): void {
    const { session, random } = this;
    const { time, settings, history } = this.#deps;
    if (session.isClosing) return;
    if (session.isPaused || this.#idleUntilMs > time.nowMs) return this.#scheduleNextAction(100);
    if (session.isReadOnly) return this.#runReadOnlyAction();
    if (!this.#isSynced || (this.#idleUntilMs > 0 && this.#phase === "busy")) return this.#sync();
    for (const path of [this.#registerPath, sharedPath])
      if (history.tree.get(path) === null) return this.#create(path, CreateMode.PERSISTENT);
    if (this.#phase === "finishing") return this.#sendFinalWrite();
    if (random.chance(0.003)) return session.reconnect(0);
    if (random.chance(this.#sessionCloseRate)) return this.#closeSession();
    if (random.chance(0.002)) return this.idle(random.nextInt(session.timeoutMs * 2));
    if (settings.bounds.burstMax > 0 && random.chance(0.003)) return this.#sendBurst();
    if (random.chance(0.015)) return this.sendConflictingWrites(this.#sessionCloseRate * 10);
    const count = random.chance(0.2) ? 1 + random.nextInt(maxPipelinedRequests) : 1;
    for (let i = 0; i < count && session.state === "connected"; i++) this.#sendRandomRequest();
    if (this.#remainingFlaps > 0 || random.chance(this.#abruptReconnectRate)) this.#scheduleAbruptReconnect();
  }

  /** Reconnects while the requests are in flight, often to the same server. */
  #scheduleAbruptReconnect(): void {
    const { session, random } = this;
    const generation = this.#generation;
    this.#remainingFlaps = Math.max(0, this.#remainingFlaps - 1);
    this.#deps.time.schedule(random.chance(0.7) ? random.next() * 4 : random.nextInt(1000), () => {
      if (generation !== this.#generation || session.pendingCount === 0) return;
      this.#deps.recordCase("reconnects with requests in flight");
      session.reconnect(0, random.chance(0.7) ? session.sid : null);
    });
  }

  #closeSession(): void {
    if (this.random.chance(0.5)) this.#operations.ephemeral();
    this.#deps.recordCase("sessions closed by clients");
    this.session.close();
  }

  #runReadOnlyAction(): void {
    // Reconnect occasionally, as client libraries do to look for a read-write server.
    if (this.random.chance(0.1)) return this.session.reconnect(0);
    const operationNames = ["get", "watch", "watch", "set", "sync"] as const;
    this.#operations[operationNames[this.random.nextInt(operationNames.length)]]();
  }

  #sendFinalWrite(): void {
    this.send(
      { type: OpCode.setData, body: { path: this.#registerPath, data: null, version: -1 } },
      (reply) => {
        if (reply?.err === 0) this.#phase = "finished";
      },
    );
  }

  /**
   * Sends a burst that exceeds the server's in-flight limit: either mixed requests or reads queued behind a
   * write.
   */
  #sendBurst(): void {
    const isReadBurst = this.random.chance(0.5);
    this.#operations.set();
    for (let count = this.random.nextInt(this.#deps.settings.bounds.burstMax); count > 0; count--)
      if (isReadBurst) this.#operations.get();
      else this.#sendRandomRequest();
  }

  #sendRandomRequest(): void {
    const { random } = this;
    const { operations } = this.#options;
    if (this.#deps.settings.bounds.hasQuotas && random.chance(this.#hasQuota ? 0.01 : 0.3))
      return this.#toggleQuota();
    if (random.chance(workloadFraction) && this.#workloadRunner.sendNext()) return;
    this.#operations[operations[random.nextInt(operations.length)]]();
  }

  readonly #operations: Readonly<Record<Operation, () => void>> = {
    ephemeral: () => this.#create(this.#generatePath("e"), CreateMode.EPHEMERAL),
    create: () => this.#create(this.#generatePath(), CreateMode.PERSISTENT),
    delete: () =>
      this.#sendAndCheck(OpCode.delete, { path: this.#createdPaths.shift() ?? "/missing", version: -1 }),
    multi: () => this.#sendMulti(),
    set: () => this.#setData(this.#registerPath),
    setShared: () => this.#setData(sharedPath),
    setAcl: () => this.#setAcl(),
    watch: () => this.#watchRandomZnode(),
    get: () =>
      this.#sendAndCheck(OpCode.getData, { path: this.#registerPath, watch: this.random.chance(0.1) }),
    sync: () => this.#sync(),
  };

  /**
   * Watches either the shared znode, which changes often, or a recently changed znode. A recently changed
   * znode rarely changes again, so a lost event is unlikely to be masked by a later event.
   */
  #watchRandomZnode(): void {
    const { random } = this;
    const { events } = this.#deps.history.tree;
    const path = random.chance(0.5) ? sharedPath : (events.at(-1 - random.nextInt(10))?.path ?? sharedPath);
    if (isServerOwned(path)) return this.#operations.get();
    this.#sendAndCheck(random.chance(0.8) ? OpCode.getData : OpCode.exists, { path, watch: true });
  }

  #generatePath(namePrefix = ""): string {
    const prefix = this.#deps.settings.bounds.hasQuotas ? `${this.#registerPath}/` : `/${this.name}-`;
    const path = `${prefix}${namePrefix}${this.#nextSequence++}`;
    if (namePrefix === "") this.#createdPaths.push(path);
    return path;
  }

  #create(path: string, flags: number): void {
    this.#sendAndCheck(OpCode.create, { path, data: encodeNumber(0), acl: openAcl, flags });
  }

  #setData(path: string): void {
    const data = encodeNumber(
      this.#nextSequence++,
      this.random.nextInt(this.#deps.settings.bounds.dataBytesMax),
    );
    this.#sendAndCheck(OpCode.setData, { path, data, version: -1 });
  }

  /** Gives one of this client's znodes an ACL that is probably new to the server, but restricts nothing. */
  #setAcl(): void {
    const { random } = this;
    const path = this.#createdPaths.at(random.nextInt(this.#createdPaths.length * 2)) ?? this.#registerPath;
    const acl = [...openAcl, { perms: Perms.READ, id: { scheme: "ip", id: `10.2.0.${random.nextInt(50)}` } }];
    this.#sendAndCheck(OpCode.setACL, { path, acl, version: -1 });
  }

  #sendMulti(): void {
    const data = encodeNumber(this.#nextSequence++);
    this.#sendAndCheck(OpCode.multi, [
      { type: OpCode.setData, record: { path: this.#registerPath, data, version: -1 } },
      { type: OpCode.create, record: { path: this.#generatePath(), data, acl: openAcl, flags: 0 } },
    ]);
  }

  /** Sets or removes a quota on this client's znodes. The quota counts are checked at the end of the run. */
  #toggleQuota(): void {
    const registerPath = this.#registerPath;
    const paths = [`${quotaRoot}${registerPath}`, getLimitsPath(registerPath), getStatsPath(registerPath)];
    const limits = [
      "count=-1,bytes=-1",
      "count=5,bytes=20",
      "count=-1,bytes=-1=;byteHardLimit=9000;countHardLimit=30",
    ];
    const data = encodeUtf8(limits[this.random.nextInt(limits.length)]);
    const ops = this.#hasQuota
      ? paths.reverse().map((path) => ({ type: OpCode.delete, record: { path, version: -1 } }) as const)
      : paths.map(
          (path) => ({ type: OpCode.create, record: { path, data, acl: openAcl, flags: 0 } }) as const,
        );
    this.#hasQuota = !this.#hasQuota;
    this.#sendAndCheck(OpCode.multi, ops);
  }

  #sync(): void {
    const { process } = this.session;
    if (process !== null && this.#deps.isDeposed(process))
      this.#deps.recordCase("requests to a deposed leader");
    if (this.#phase === "busy") this.#idleUntilMs = 0;
    // With linearizableReads, a plain read must be as fresh as a sync, so sometimes send a read instead.
    if (this.#isSynced && this.#deps.settings.server.linearizableReads && this.random.chance(0.5))
      return this.#operations.get();
    this.send({ type: OpCode.sync, body: { path: "/" } }, (reply) => (this.#isSynced ||= reply?.err === 0));
  }

  #sendAndCheck<K extends RequestType>(type: K, body: RequestBody<K>): void {
    this.send({ type, body }, (reply) => {
      if (
        reply !== null &&
        reply.err !== 0 &&
        !treeStateErrorCodes.has(reply.err) &&
        reply.err !== ErrorCode.NOAUTH
      )
        this.reportViolation(`${this.name}: request type ${type} failed with unexpected error ${reply.err}`);
    });
  }

  send(request: Request, onReply: (reply: Reply | null) => void): void {
    this.session.send(request, (reply) => {
      const isRejected = this.#isRejectedByServerState(reply);
      if (isRejected) this.#deps.recordCase("requests rejected by a limit or by server state");
      onReply(isRejected ? null : reply);
      if (this.session.pendingCount === 0 && this.session.state === "connected") this.#scheduleNextAction();
    });
  }

  /**
   * Returns whether the reply is an expected rejection, such as throttling or a quota error, given the run's
   * settings and faults.
   */
  #isRejectedByServerState({ type, err, body }: Reply): boolean {
    const { settings, hadLowMemory } = this.#deps;
    const { requestThrottle, localSessionsEnabled, localSessionsUpgradingEnabled, prep } = settings.server;
    const results = type === OpCode.multi && err === 0 ? (body as { record?: { err?: number } }[]) : [];
    switch (results.find(({ record }) => (record?.err ?? 0) !== 0)?.record?.err ?? err) {
      case ErrorCode.THROTTLEDOP:
        return requestThrottle.maxRequests > 0 && requestThrottle.throttledOpWaitTimeMs > 0;
      case ErrorCode.NOTREADONLY:
        return this.session.isReadOnly;
      case ErrorCode.QUOTAEXCEEDED:
        return hadLowMemory || (prep.enforceQuota && settings.bounds.hasQuotas);
      case ErrorCode.EPHEMERALONLOCALSESSION:
        return localSessionsEnabled && !localSessionsUpgradingEnabled;
      case ErrorCode.SESSIONEXPIRED:
        return true;
      default:
        return false;
    }
  }

  reportViolation(message: string): void {
    this.#deps.reportViolation(message);
  }
}
