import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeUtf8 } from "../../../../src/core/auth/charsets.ts";
import { limitsPath, quotaRoot, statsPath } from "../../../../src/core/tree/quota/quotaPaths.ts";
import { openAcl } from "../../../support/coreClient.ts";
import type { Reply } from "../../../support/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import { dataOf } from "../numberData.ts";
import { isServerOwned } from "../oracles/referenceTree.ts";
import { treeErrors } from "../oracles/writeRules.ts";
import type { Operation } from "../swarm.ts";
import { UserWorkloads, type Sender } from "../workloads/userWorkloads.ts";
import type { Workload } from "../workloads/workload.ts";
import type { Request, RequestBody, RequestType } from "./clientFrames.ts";
import type { ClientHost } from "./clientHost.ts";
import { ClientSession, type SessionListener } from "./clientSession.ts";
import { libraries } from "./libraries.ts";

/** The znode that all clients write and watch. */
const sharedPath = "/shared";
/** Number of requests in a small burst. */
const pipelinedMax = 4;
/** Fraction of requests that come from workloads. */
const workloadShare = 0.5;
/** Session timeouts that clients request, in ticks. They include values above and below every syncLimit. */
const timeoutTicks = [1, 2, 3, 4, 6, 8, 16, 16];
/**
 * Probabilities that an application abandons a connection with requests in flight, and that it closes its
 * session.
 */
const abandonRates = [0, 0.003, 0.003, 0.03];
const closeRates = [0, 0.001, 0.01];

/** The behavior of the clients in a run. */
export interface ClientPlan {
  readonly operations: readonly Operation[];
  readonly workloads: readonly Workload[];
  /** Maximum think time between a reply and the next request. */
  readonly thinkMsMax: number;
}

/**
 * A simulated application on top of a client library. It reads and writes its own znodes and one shared
 * znode, takes part in the workloads, moves between servers, and occasionally closes its session. Its
 * `session` validates the replies.
 */
export class SimulatedClient implements Sender, SessionListener {
  readonly name: string;
  readonly random: SeededRandom;
  readonly session: ClientSession;
  readonly #host: ClientHost;
  readonly #plan: ClientPlan;
  readonly #workloads: UserWorkloads;
  readonly #abandonRate: number;
  readonly #closeRate: number;
  /** Persistent znodes that this client may delete. */
  readonly #created: string[] = [];
  #counter = 0;
  #hasQuota = false;
  /** Incremented on each disconnect, so that timers from an earlier connection are ignored. */
  #generation = 0;
  #isThinking = false;
  /** False until the session has seen everything that earlier sessions of this client have written. */
  #isSynced = false;
  #idleUntilMs = 0;
  /** Number of upcoming connections to abandon right after sending their first requests. */
  #flapCount = 0;
  #phase: "busy" | "finishing" | "finished" = "busy";

  constructor(name: string, host: ClientHost, random: SeededRandom, plan: ClientPlan) {
    const oneOf = <T>(values: readonly T[]): T => values[random.below(values.length)];
    this.name = name;
    this.random = random;
    this.#host = host;
    this.#plan = plan;
    const timeoutMs = oneOf(timeoutTicks) * host.settings.server.tickTimeMs;
    this.session = new ClientSession(name, oneOf(libraries), timeoutMs, host, random, this);
    this.#abandonRate = oneOf(abandonRates);
    this.#closeRate = oneOf(closeRates);
    this.#workloads = new UserWorkloads(this, plan.workloads);
  }

  get isFinished(): boolean {
    return this.#phase === "finished";
  }

  get #register(): string {
    return `/${this.name}-register`;
  }

  /** Sends only pings for `ms`, followed by a sync. */
  idle(ms: number): void {
    this.#idleUntilMs = this.#host.time.nowMs + ms;
  }

  /** Abandons the next `count` connections right after sending on them. May start a new session first. */
  flap(count: number): void {
    this.#flapCount = count;
    const isActive = this.session.state === "connected" && !this.session.isPaused;
    if (isActive && this.random.chance(0.4)) this.#closeSession();
  }

  /** Sends only pings for longer than its session timeout, and then one last write. */
  finish(): void {
    this.#phase = "finishing";
    this.idle(this.session.timeoutMs * 1.3);
  }

  onConnected(isSameSession: boolean): void {
    if (!isSameSession) this.#isSynced = false;
    if (this.#flapCount === 0 && this.random.chance(this.#abandonRate * 10))
      this.#flapCount = 1 + this.random.below(5);
    this.#workloads.connected(isSameSession);
    // Applications immediately retry operations that were interrupted by a connection loss.
    this.#think(this.#flapCount > 0 || this.random.chance(0.5) ? 0 : null);
  }

  onDisconnected(): void {
    this.#generation++;
    this.#isThinking = false;
  }

  #think(ms: number | null = null): void {
    if (this.#isThinking || this.#phase === "finished") return;
    const generation = this.#generation;
    this.#isThinking = true;
    this.#host.time.plainlyAfter(ms ?? this.random.below(this.#plan.thinkMsMax), () => {
      if (generation !== this.#generation || this.session.state !== "connected") return;
      this.#isThinking = false;
      this.#act();
      if (this.session.pendingCount === 0 && this.session.state === "connected") this.#think();
    });
  }

  #act(): void {
    const { session, random } = this;
    const { time, settings, history } = this.#host;
    if (session.isClosing) return;
    if (session.isPaused || this.#idleUntilMs > time.nowMs) return this.#think(100);
    if (session.isReadOnly) return this.#useReadOnlyServer();
    if (!this.#isSynced || (this.#idleUntilMs > 0 && this.#phase === "busy")) return this.#sync();
    for (const path of [this.#register, sharedPath])
      if (history.tree.get(path) === null) return this.#create(path, CreateMode.PERSISTENT);
    if (this.#phase === "finishing") return this.#writeLast();
    if (random.chance(0.003)) return session.reconnect(0);
    if (random.chance(this.#closeRate)) return this.#closeSession();
    if (random.chance(0.002)) return this.idle(random.below(session.timeoutMs * 2));
    if (settings.bounds.burstMax > 0 && random.chance(0.003)) return this.#flood();
    const count = random.chance(0.2) ? 1 + random.below(pipelinedMax) : 1;
    for (let i = 0; i < count && session.state === "connected"; i++) this.#sendAny();
    if (this.#flapCount > 0 || random.chance(this.#abandonRate)) this.#abandonSoon();
  }

  /** Reconnects while the requests are in flight, often to the same server. */
  #abandonSoon(): void {
    const { session, random } = this;
    const generation = this.#generation;
    this.#flapCount = Math.max(0, this.#flapCount - 1);
    this.#host.time.after(random.chance(0.7) ? random.next() * 4 : random.below(1000), () => {
      if (generation !== this.#generation || session.pendingCount === 0) return;
      this.#host.met("reconnects with requests in flight");
      session.reconnect(0, random.chance(0.7) ? session.sid : null);
    });
  }

  #closeSession(): void {
    if (this.random.chance(0.5)) this.#operations.ephemeral();
    this.#host.met("sessions closed by their clients");
    this.session.close();
  }

  #useReadOnlyServer(): void {
    // Client libraries keep searching for a read-write server.
    if (this.random.chance(0.1)) return this.session.reconnect(0);
    const names = ["get", "look", "look", "set", "sync"] as const;
    this.#operations[names[this.random.below(names.length)]]();
  }

  #writeLast(): void {
    this.send({ type: OpCode.setData, body: { path: this.#register, data: null, version: -1 } }, (reply) => {
      if (reply?.err === 0) this.#phase = "finished";
    });
  }

  /**
   * Sends a burst that exceeds the server's in-flight limit: either mixed requests or reads queued behind a
   * write.
   */
  #flood(): void {
    const isReader = this.random.chance(0.5);
    this.#operations.set();
    for (let count = this.random.below(this.#host.settings.bounds.burstMax); count > 0; count--)
      if (isReader) this.#operations.get();
      else this.#sendAny();
  }

  #sendAny(): void {
    const { random } = this;
    const { operations } = this.#plan;
    if (this.#host.settings.bounds.hasQuotas && random.chance(this.#hasQuota ? 0.01 : 0.3))
      return this.#toggleQuota();
    if (random.chance(workloadShare) && this.#workloads.ask()) return;
    this.#operations[operations[random.below(operations.length)]]();
  }

  readonly #operations: Readonly<Record<Operation, () => void>> = {
    ephemeral: () => this.#create(this.#newPath("e"), CreateMode.EPHEMERAL),
    create: () => this.#create(this.#newPath(), CreateMode.PERSISTENT),
    delete: () => this.#request(OpCode.delete, { path: this.#created.shift() ?? "/missing", version: -1 }),
    both: () => this.#setAndCreate(),
    set: () => this.#set(this.#register),
    setShared: () => this.#set(sharedPath),
    look: () => this.#watchAny(),
    get: () => this.#request(OpCode.getData, { path: this.#register, watch: this.random.chance(0.1) }),
    sync: () => this.#sync(),
  };

  /**
   * Watches either the shared znode, which changes often, or a rarely changing znode, where a lost event
   * would leave the change undetected.
   */
  #watchAny(): void {
    const { random } = this;
    const { events } = this.#host.history.tree;
    const path = random.chance(0.5) ? sharedPath : (events.at(-1 - random.below(10))?.path ?? sharedPath);
    if (isServerOwned(path)) return this.#operations.get();
    this.#request(random.chance(0.8) ? OpCode.getData : OpCode.exists, { path, watch: true });
  }

  #newPath(kind = ""): string {
    const prefix = this.#host.settings.bounds.hasQuotas ? `${this.#register}/` : `/${this.name}-`;
    const path = `${prefix}${kind}${this.#counter++}`;
    if (kind === "") this.#created.push(path);
    return path;
  }

  #create(path: string, flags: number): void {
    this.#request(OpCode.create, { path, data: dataOf(0), acl: openAcl, flags });
  }

  #set(path: string): void {
    const data = dataOf(this.#counter++, this.random.below(this.#host.settings.bounds.dataBytesMax));
    this.#request(OpCode.setData, { path, data, version: -1 });
  }

  #setAndCreate(): void {
    const data = dataOf(this.#counter++);
    this.#request(OpCode.multi, [
      { type: OpCode.setData, record: { path: this.#register, data, version: -1 } },
      { type: OpCode.create, record: { path: this.#newPath(), data, acl: openAcl, flags: 0 } },
    ]);
  }

  /** Sets or removes a quota on this client's znodes. The quota counts are checked at the end of the run. */
  #toggleQuota(): void {
    const register = this.#register;
    const paths = [`${quotaRoot}${register}`, limitsPath(register), statsPath(register)];
    const limits = [
      "count=-1,bytes=-1",
      "count=5,bytes=20",
      "count=-1,bytes=-1=;byteHardLimit=9000;countHardLimit=30",
    ];
    const data = encodeUtf8(limits[this.random.below(limits.length)]);
    const ops = this.#hasQuota
      ? paths.reverse().map((path) => ({ type: OpCode.delete, record: { path, version: -1 } }) as const)
      : paths.map(
          (path) => ({ type: OpCode.create, record: { path, data, acl: openAcl, flags: 0 } }) as const,
        );
    this.#hasQuota = !this.#hasQuota;
    this.#request(OpCode.multi, ops);
  }

  #sync(): void {
    const { process } = this.session;
    if (process !== null && this.#host.isDeposed(process)) this.#host.met("requests to a deposed leader");
    if (this.#phase === "busy") this.#idleUntilMs = 0;
    // With linearizable reads, a read must be as fresh as a sync.
    if (this.#isSynced && this.#host.settings.server.linearizableReads && this.random.chance(0.5))
      return this.#operations.get();
    this.send({ type: OpCode.sync, body: { path: "/" } }, (reply) => (this.#isSynced ||= reply?.err === 0));
  }

  #request<K extends RequestType>(type: K, body: RequestBody<K>): void {
    this.send({ type, body }, (reply) => {
      if (reply !== null && reply.err !== 0 && !treeErrors.has(reply.err) && reply.err !== ErrorCode.NOAUTH)
        this.violated(`${this.name}: request ${type} is rejected with ${reply.err}`);
    });
  }

  send(request: Request, onReply: (reply: Reply | null) => void): void {
    this.session.send(request, (reply) => {
      const isRejected = this.#isRejectedByServerState(reply);
      if (isRejected) this.#host.met("requests rejected by a limit or the state of the server");
      onReply(isRejected ? null : reply);
      if (this.session.pendingCount === 0 && this.session.state === "connected") this.#think();
    });
  }

  /** Whether the request failed for a reason that the run's settings or injected faults explain. */
  #isRejectedByServerState({ type, err, body }: Reply): boolean {
    const { settings, wasMemoryShort } = this.#host;
    const { requestThrottle, localSessionsEnabled, localSessionsUpgradingEnabled, prep } = settings.server;
    const results = type === OpCode.multi && err === 0 ? (body as { record?: { err?: number } }[]) : [];
    switch (results.find(({ record }) => (record?.err ?? 0) !== 0)?.record?.err ?? err) {
      case ErrorCode.THROTTLEDOP:
        return requestThrottle.maxRequests > 0 && requestThrottle.throttledOpWaitTimeMs > 0;
      case ErrorCode.NOTREADONLY:
        return this.session.isReadOnly;
      case ErrorCode.QUOTAEXCEEDED:
        return wasMemoryShort || (prep.enforceQuota && settings.bounds.hasQuotas);
      case ErrorCode.EPHEMERALONLOCALSESSION:
        return localSessionsEnabled && !localSessionsUpgradingEnabled;
      case ErrorCode.MARSHALLINGERROR:
        // The previous release may reply with the error of an earlier request that had the same xid.
        return this.#host.lastReleaseExcuse([this.session.sid]) !== null;
      case ErrorCode.SESSIONEXPIRED:
        return true;
      default:
        return false;
    }
  }

  violated(text: string): void {
    this.#host.violated(text);
  }
}
