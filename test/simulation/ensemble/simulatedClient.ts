import { Xid } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { GetDataResponse, SetDataResponse } from "../../../protocol/records/client.ts";
import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import { encodeUtf8 } from "../../../src/core/auth/charsets.ts";
import { limitsPath, quotaRoot, statsPath } from "../../../src/core/tree/quota/quotaPaths.ts";
import { openAcl } from "../../support/coreClient.ts";
import { connectFrame, type Received, type Reply } from "../../support/coreFrames.ts";
import type { SeededRandom } from "../random.ts";
import type { Bounds } from "./bounds.ts";
import { ClientFrames, type RequestBody, type RequestType } from "./clientFrames.ts";
import type { ClientHost } from "./clientHost.ts";
import { ClientWire } from "./clientWire.ts";
import { readTypes, writeTypes, type Work } from "./clientWork.ts";
import { dataOf, valueOf } from "./numberData.ts";
import { sharedPath, SharedWatch } from "./sharedWatch.ts";
import type { Operation } from "./swarm.ts";
import type { Scheduled } from "./virtualTime.ts";
import { UserWorkloads, type Sender } from "./workloads/userWorkloads.ts";
import { noWatches, type Request } from "./workloads/workload.ts";

export const sessionTimeoutMs = 8000;
/** After so long without an answer, or less, it goes to another server. */
const patienceMsMax = 4000;
/** Requests that are sent without waiting for an answer. */
const pipelinedMax = 4;
/** Share of the questions that go to workloads. */
const workloadShare = 0.4;
const nodeExists = -110;
const noNode = -101;

/**
 * A client: it creates and deletes nodes, sets and reads a register of its own and one of all, watches that, looks at
 * the others' registers behind a sync, moves from server to server with its session, falls silent now and then, and
 * remembers what it was told. In between it takes part in the workloads of its run.
 */
export class SimulatedClient implements Sender {
  readonly name: string;
  readonly random: SeededRandom;
  sessionId = 0n;
  lastZxid = 0n;
  /** Nodes whose creation was acknowledged, by this client's session or one before, and that were not to be deleted. */
  readonly created = new Set<string>();
  /** Nodes whose deletion was acknowledged. */
  readonly deleted: string[] = [];
  /** Ephemeral nodes whose creation was acknowledged, with their session. */
  readonly ephemerals: { readonly path: string; readonly sessionId: bigint }[] = [];
  /** The register's value that was acknowledged last, and the largest that was ever sent. */
  acked = -1;
  sent = -1;
  ackedCount = 0;
  expiredCount = 0;
  readonly #host: ClientHost;
  /** Between an answer and the next question, at most. */
  readonly #thinkMsMax: number;
  readonly #bounds: Bounds;
  #wire: ClientWire | null = null;
  #frames = new ClientFrames();
  #passwd: Uint8Array = new Uint8Array(16);
  #xid = 0;
  #made = 0;
  #hasQuota = false;
  #hasShared = false;
  readonly #works: Work[] = [];
  readonly #watch = new SharedWatch((text) => this.violated(`${this.name} ${text}`));
  readonly #workloads: UserWorkloads;
  #lookAtMs: number | null = null;
  /** When the newest request was sent that was answered, and in which session. */
  #askedMs = 0;
  #askedSessionId = 0n;
  #patience: Scheduled | null = null;
  #phase: "busy" | "finishing" | "last" | "stopped" = "busy";

  constructor(name: string, host: ClientHost, random: SeededRandom, thinkMsMax: number, bounds: Bounds) {
    this.name = name;
    this.#host = host;
    this.random = random;
    this.#thinkMsMax = thinkMsMax;
    this.#bounds = bounds;
    this.#workloads = new UserWorkloads(this, host.workloads);
  }

  /** How many requests it has sent. */
  get requestCount(): number {
    return this.#xid;
  }

  get register(): string {
    return `/${this.name}-register`;
  }

  begin(): void {
    this.#host.time.after(this.random.below(100), () => this.#connect());
  }

  /** What is under way is finished; after a silence that is a little shorter than its session one last question. */
  finish(): void {
    this.#phase = "finishing";
  }

  get isIdle(): boolean {
    return this.#phase === "stopped";
  }

  /** To be asked at the end: has a change of the shared node been kept from it? */
  checkWatch(mzxid: bigint): void {
    if (this.#wire !== null) this.#watch.check(mzxid);
  }

  /** If it is connected to one of these servers, it asks nothing for so long, and then for what others have written. */
  lookLater(sids: readonly bigint[], ms: number): void {
    if (this.#wire !== null && sids.includes(this.#wire.process.sid))
      this.#lookAtMs = this.#host.time.nowMs + ms;
  }

  // ---- connection -------------------------------------------------------------------------------------------

  #connect(): void {
    const process = this.#host.anyProcess();
    const core = process?.core ?? null;
    if (process === null || core === null || process.pausedUntilMs > this.#host.time.nowMs)
      return this.#connectLater();
    let made = null as ClientConnection | null;
    process.input(() => {
      made = core.accept({ remoteAddress: "10.0.0.1", remotePort: 1, secure: false, authIds: [] });
    });
    if (made === null) return this.#connectLater();
    made.transport = this;
    this.#wire = new ClientWire(process, core, made, this.#host.time, this.random);
    this.#frames = new ClientFrames();
    this.#wait();
    this.#wire.send(
      connectFrame({
        timeOut: sessionTimeoutMs,
        sessionId: this.sessionId,
        passwd: this.#passwd,
        lastZxidSeen: this.lastZxid,
      }),
    );
  }

  #connectLater(): void {
    if (this.#phase === "stopped") return;
    this.#host.time.after(20 + this.random.below(200), () => this.#connect());
  }

  /** The connection is gone, from this end or the other. */
  lost(connection: ClientConnection): void {
    if (connection !== this.#wire?.connection) return;
    this.#patience?.cancel();
    this.#wire = null;
    this.#works.length = 0;
    this.#connectLater();
  }

  #wait(): void {
    this.#patience?.cancel();
    const wire = this.#wire;
    this.#patience = this.#host.time.after(300 + this.random.below(patienceMsMax - 300), () => {
      if (wire !== null && wire === this.#wire) this.#leave(wire);
    });
  }

  #leave(wire: ClientWire): void {
    this.lost(wire.connection);
    wire.end();
  }

  receive(connection: ClientConnection, bytes: Uint8Array): void {
    if (connection !== this.#wire?.connection) return;
    for (const received of this.#frames.decode(bytes))
      if (connection === this.#wire?.connection) this.#take(connection, received);
  }

  #take(connection: ClientConnection, received: Received): void {
    if (received.kind === "connect") this.#connected(connection, received.response);
    else if (received.kind === "reply") this.#answered(received);
    else if (received.path === sharedPath) this.#watch.told();
    else this.#workloads.told(received);
  }

  #connected(
    connection: ClientConnection,
    { sessionId, passwd, timeOut }: { sessionId: bigint; passwd: Uint8Array | null; timeOut: number },
  ): void {
    this.#patience?.cancel();
    if (timeOut === 0) {
      this.#expired();
      return this.lost(connection);
    }
    const isSameSession = sessionId === this.sessionId;
    if (!isSameSession) this.#watch.forget();
    this.sessionId = sessionId;
    this.#passwd = passwd ?? new Uint8Array(16);
    if (this.#watch.isSet) {
      const lists = { ...noWatches, relativeZxid: this.lastZxid, dataWatches: [sharedPath] };
      this.#wire?.send(this.#frames.request(OpCode.setWatches, Xid.SET_WATCHES, lists));
    }
    this.#workloads.connected(isSameSession);
    this.#next();
  }

  /**
   * Told that its session is over: rightly so only if a leader has ended it, which `ClientHost.endedSessions` are held to.
   * A server that has fallen behind may not know one that has only just begun.
   */
  #expired(): void {
    const { time, quietSinceMs, endedSessions } = this.#host;
    const silentMs = time.nowMs - this.#askedMs;
    const isAnswered = this.#askedSessionId === this.sessionId && this.sessionId !== 0n;
    if (isAnswered && !endedSessions.has(this.sessionId))
      this.#host.violated(`${this.name} is told that its session is over, which nobody has ended`);
    // When all is well, what one server has heard is soon known to the leader.
    if (this.sessionId !== 0n && this.#askedMs >= quietSinceMs && silentMs < sessionTimeoutMs * 0.9)
      this.#host.violated(`${this.name} has lost its session ${Math.round(silentMs)} ms after an answer`);
    this.expiredCount++;
    this.sessionId = 0n;
    this.#passwd = new Uint8Array(16);
    this.#watch.forget();
  }

  // ---- questions --------------------------------------------------------------------------------------------

  #next(): void {
    if (this.#works.length > 0 || this.#phase === "stopped") return;
    const wire = this.#wire;
    this.#host.time.plainlyAfter(this.#pauseMs(), () => {
      if (wire === null || wire !== this.#wire || this.#works.length > 0) return;
      if (this.#phase === "last") return this.#read("get", this.register);
      if (this.#phase === "finishing" || (this.#lookAtMs ?? 0) > this.#host.time.nowMs) return this.#next();
      if (this.#lookAtMs !== null) {
        this.#lookAtMs = null;
        return this.#sync();
      }
      if (this.random.chance(this.#host.quietSinceMs === Infinity ? 0.003 : 0.02)) return this.#leave(wire);
      if (this.#bounds.burstMax > 0 && this.acked >= 0 && this.random.chance(0.003)) return this.#askMuch();
      for (let count = 1 + this.#burst(); count > 0; count--) this.#ask();
    });
  }

  /** More than its server lets through at once: anything, or reads that wait behind a write. */
  #askMuch(): void {
    const isReader = this.random.chance(0.5);
    this.#set(this.register, ++this.sent, "set");
    for (let count = this.random.below(this.#bounds.burstMax); count > 0; count--)
      if (isReader) this.#read("get", this.register);
      else this.#ask();
  }

  #burst(): number {
    return this.random.chance(0.2) ? this.random.below(pipelinedMax) : 0;
  }

  #pauseMs(): number {
    if (this.#phase === "finishing") {
      this.#phase = "last";
      return sessionTimeoutMs * 0.75;
    }
    // Silence, too, must not cost a session.
    if (this.random.chance(0.004)) return this.random.below(sessionTimeoutMs * 0.7);
    return this.random.below(this.#thinkMsMax);
  }

  #ask(): void {
    if (this.#bounds.hasQuotas && this.acked >= 0 && this.random.chance(this.#hasQuota ? 0.01 : 0.3))
      return this.#limit();
    if (this.acked < 0 || !this.#hasShared) {
      // These come first.
      this.sent = Math.max(this.sent, 0);
      return this.#create(this.acked < 0 ? this.register : sharedPath, 0);
    }
    if (this.random.chance(workloadShare) && this.#workloads.ask()) return;
    const { operations } = this.#host;
    this.#operations[operations[this.random.below(operations.length)]]();
  }

  readonly #operations: Readonly<Record<Operation, () => void>> = {
    ephemeral: () => this.#create(this.#newPath("e"), 1),
    create: () => this.#create(this.#newPath(), 0),
    delete: () => this.#delete(),
    both: () => this.#both(),
    set: () => this.#set(this.register, ++this.sent, "set"),
    setShared: () => this.#set(sharedPath, this.#xid, "setShared"),
    look: () => this.#read("look", sharedPath),
    get: () => this.#read("get", this.register),
    sync: () => this.#sync(),
  };

  #newPath(kind = ""): string {
    return `${this.#bounds.hasQuotas ? `${this.register}/` : `/${this.name}-`}${kind}${this.#made++}`;
  }

  #create(path: string, flags: number): void {
    this.#send(OpCode.create, { path, data: dataOf(0), acl: openAcl, flags }, "create", {
      path,
      isEphemeral: flags === 1,
    });
  }

  /** What may not be there afterwards is no longer asked for. */
  #delete(): void {
    const [path] = this.created;
    if (path === undefined) return this.#read("get", this.register);
    this.created.delete(path);
    this.#send(OpCode.delete, { path, version: -1 }, "delete", { path });
  }

  #set(path: string, value: number, kind: "set" | "setShared"): void {
    const { dataBytesMax } = this.#bounds;
    const data = dataOf(value, dataBytesMax === 0 ? 0 : this.random.below(dataBytesMax));
    this.#send(OpCode.setData, { path, data, version: -1 }, kind, { path, value });
  }

  /** Two writes in one: both are there, or none. */
  #both(): void {
    const path = this.#newPath();
    const value = ++this.sent;
    const ops = [
      { type: OpCode.setData, record: { path: this.register, data: dataOf(value), version: -1 } },
      { type: OpCode.create, record: { path, data: dataOf(value), acl: openAcl, flags: 0 } },
    ] as const;
    this.#send(OpCode.multi, [...ops], "both", { path, value });
  }

  /** A quota that limits nothing: its counts are what is asked for. Whether there is one may be unknown. */
  #limit(): void {
    const top = `${quotaRoot}${this.register}`;
    const paths = [top, limitsPath(this.register), statsPath(this.register)];
    const data = encodeUtf8("count=-1,bytes=-1");
    const ops = this.#hasQuota
      ? paths.reverse().map((path) => ({ type: OpCode.delete, record: { path, version: -1 } }) as const)
      : paths.map(
          (path) => ({ type: OpCode.create, record: { path, data, acl: openAcl, flags: 0 } }) as const,
        );
    this.#hasQuota = !this.#hasQuota;
    this.#send(OpCode.multi, ops, "limit", {});
  }

  #read(kind: "get" | "look" | "peek", path: string, more: Partial<Work> = {}): void {
    this.#send(OpCode.getData, { path, watch: kind === "look" }, kind, { path, ...more });
  }

  /** What others were told before must be seen behind it. With linearizable reads, it must be seen without. */
  #sync(): void {
    const { clients } = this.#host;
    const other = clients[this.random.below(clients.length)];
    const process = this.#wire?.process;
    if (process !== undefined && this.#host.isDeposed(process))
      this.#host.met("questions to a deposed leader");
    if (process?.hasLinearizableReads === true && !this.#host.isOldLeaderDeposed && this.random.chance(0.5))
      this.#read("peek", other.register, { other, value: other.acked });
    else this.#send(OpCode.sync, { path: "/" }, "sync", { other, value: other.acked });
  }

  send({ type, body }: Request, answered: (reply: Reply) => void): void {
    this.#send(type, body, "workload", { answered });
  }

  logIn(credentials: string): void {
    const body = { type: 0, scheme: "digest", auth: encodeUtf8(credentials) };
    this.#wire?.logIn(this.#frames.request(OpCode.auth, Xid.AUTH, body));
  }

  violated(text: string): void {
    this.#host.violated(text);
  }

  #send<K extends RequestType>(type: K, body: RequestBody<K>, kind: Work["kind"], more: Partial<Work>): void {
    const { time, ledger } = this.#host;
    // Each by name: objects made of others by spreading took a twentieth of a run.
    this.#works.push({
      kind,
      sentMs: more.sentMs ?? time.nowMs,
      floor: more.floor ?? ledger.newestAcked,
      path: more.path ?? "/",
      value: more.value ?? 0,
      isEphemeral: more.isEphemeral ?? false,
      isCertain: !this.#host.isOldLeaderDeposed,
      isBehindSync: more.isBehindSync ?? false,
      other: more.other ?? null,
      answered: more.answered ?? null,
    });
    const xid = ++this.#xid;
    this.#wait();
    this.#wire?.send(this.#frames.request(type, xid, body));
  }

  // ---- answers ----------------------------------------------------------------------------------------------

  #answered(reply: Reply): void {
    const { xid, zxid } = reply;
    if (zxid < this.lastZxid && xid !== Xid.AUTH)
      this.#host.violated(`${this.name} has gone back from ${this.lastZxid} to ${zxid}`);
    if (zxid > 0n) this.lastZxid = zxid;
    if (xid === Xid.SET_WATCHES || xid === Xid.AUTH) return;
    const work = this.#works.shift();
    if (work === undefined || xid !== this.#xid - this.#works.length)
      return this.#host.violated(`${this.name}: an answer to ${xid} out of its turn`);
    this.#patience?.cancel();
    this.#askedMs = work.sentMs;
    this.#askedSessionId = this.sessionId;
    this.#done(work, reply);
    if (this.#works.length > 0) return this.#wait();
    if (work.kind === "sync" && reply.err === 0 && work.isCertain) {
      const path = work.other?.register ?? "/";
      return this.#read("peek", path, { ...work, path, isBehindSync: true });
    }
    if (this.#phase === "last" && work.kind === "get") this.#phase = "stopped";
    this.#next();
  }

  #done(work: Work, reply: Reply): void {
    const { type, err, zxid, body } = reply;
    const { ledger } = this.#host;
    if (err === 0) this.ackedCount++;
    if (err === 0 && writeTypes.has(type)) ledger.wrote(this.name, zxid, work.floor);
    if (work.isCertain && readTypes.has(type) && this.#wire?.process.hasLinearizableReads === true)
      ledger.readFresh(this.name, "with linearizable reads", zxid, work.floor);
    switch (work.kind) {
      case "create":
        return this.#createdNode(work, err);
      case "delete":
        if (err !== 0) return this.#refused(work, err);
        this.deleted.push(work.path);
        return;
      case "both":
        if (err !== 0) return this.#refused(work, err);
        this.acked = work.value;
        this.created.add(work.path);
        return;
      case "set":
        if (err !== 0) return this.#refused(work, err);
        this.acked = work.value;
        return this.#checkVersion((body as SetDataResponse).stat.version);
      case "setShared":
        if (err !== 0) return this.#refused(work, err);
        return ledger.sawShared(this.name, zxid, (body as SetDataResponse).stat.version);
      case "look":
        if (err !== 0) return this.#refused(work, err);
        return this.#sawShared(body as GetDataResponse);
      case "get":
        return this.#readRegister(err, body);
      case "peek":
        return this.#peeked(work, err, zxid, body);
      case "workload":
        return work.answered?.(reply);
      case "sync":
      case "limit":
        return;
    }
  }

  #refused({ kind, path }: Work, err: number): void {
    this.#host.violated(`${this.name}: ${kind} ${path} is refused with ${err}`);
  }

  #createdNode(work: Work, err: number): void {
    // An earlier attempt may have come through without an answer.
    const isOnce = work.path !== this.register && work.path !== sharedPath;
    if (err !== 0 && (err !== nodeExists || isOnce)) return this.#refused(work, err);
    if (work.isEphemeral) this.ephemerals.push({ path: work.path, sessionId: this.sessionId });
    else if (work.path === this.register) this.acked = Math.max(this.acked, 0);
    else if (work.path === sharedPath) this.#hasShared = true;
    else this.created.add(work.path);
  }

  #sawShared({ stat }: GetDataResponse): void {
    this.#host.ledger.sawShared(this.name, stat.mzxid, stat.version);
    this.#watch.looked(stat.mzxid);
  }

  #readRegister(err: number, body: unknown): void {
    if (err === noNode && this.acked < 0) return;
    if (err !== 0)
      return this.#host.violated(
        `${this.name}'s register is read with ${err}; ${this.acked} was acknowledged`,
      );
    const { data, stat } = body as GetDataResponse;
    const value = valueOf(data);
    if (value < this.acked || value > this.sent)
      this.#host.violated(`${this.name} reads ${value}; ${this.acked} was acknowledged, ${this.sent} sent`);
    this.#checkVersion(stat.version);
  }

  /** Each write of the register was sent once. */
  #checkVersion(version: number): void {
    if (version > this.sent)
      this.#host.violated(`${this.name}'s register has version ${version} after ${this.sent} writes`);
  }

  #peeked(work: Work, err: number, zxid: bigint, body: unknown): void {
    const value = err === 0 ? valueOf((body as GetDataResponse).data) : -1;
    const read = `${value} of ${work.other?.name} ${work.isBehindSync ? "behind a sync" : "by a linearizable read"}`;
    if (value < work.value) this.#host.violated(`${this.name} reads ${read}; ${work.value} was acknowledged`);
    if (work.isBehindSync) this.#host.ledger.readFresh(this.name, "behind a sync", zxid, work.floor);
  }
}
