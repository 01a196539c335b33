import { connect } from "node:net";
import { frame, int, long, RawClient, text, type RawReply } from "../../../test/support/rawClient.ts";
import { pause } from "../../ensemble/members.ts";
import { orElse } from "../waiting.ts";
import { Code, Op, textAt, type Request } from "./requests.ts";

/** A client disconnects from a server that has not replied within this time. */
const silenceMsMax = 2000;
/** Longer than any matrix row, so a session with this timeout never expires. */
const longTimeoutMs = 3_600_000;
const eventXid = -1;
const pingXid = -2;
const setWatchesXid = -8;
const nodeDeleted = 2;
const nodeChildrenChanged = 4;
const sessionExpired = -112;
/** Connection loss, timeout, session expired, session moved, throttled. */
const uncertainCodes = [-4, -7, sessionExpired, -118, -127];

/** A member's client address. */
export interface Door {
  readonly sid: number;
  readonly host: string;
  readonly port: number;
}

export interface Watch {
  readonly kind: "data" | "children";
  readonly path: string;
  /**
   * Index of the watch event among the frames received by the session, or Infinity until the event arrives.
   */
  firedAt: number;
  /** Number of the connection that delivered the event. */
  firedBy: number;
}

export interface Reply {
  readonly err: number;
  readonly body: Buffer;
  /** ID of the member that the request was sent to. */
  readonly sid: number;
  readonly sentMs: number;
  readonly answeredMs: number;
  /** Index of the reply among the frames received by the session. */
  readonly place: number;
  /** Identifies the connection. It is unique within the session. */
  readonly connection: number;
  readonly watch: Watch | null;
}

export interface SessionOptions {
  /** Server addresses, which the session tries in round-robin order. */
  readonly doors: readonly Door[];
  readonly timeoutMs?: number;
  /** If true, the session keeps waiting for an unresponsive server, like a client with a long timeout. */
  readonly isPatient?: boolean;
  /**
   * If true, the session behaves like kazoo: it resets its xid on each connection, pings after one third of
   * the session timeout, disconnects after two thirds without a reply, and reconnects immediately.
   */
  readonly emulatesLibrary?: boolean;
  /** Called for each violation that the session can detect without a workload's checker. */
  readonly complain: (message: string) => void;
  readonly onWritten: () => void;
}

interface Pending {
  readonly xid: number;
  readonly request: Request;
  readonly sentMs: number;
  readonly resolve: (reply: Reply) => void;
}

/**
 * A session that fails over between members like the Java client: on reconnect, it sends the last zxid it has
 * seen and re-registers its watches. It never retries a request.
 */
export class Session {
  /** True once a server has reported the session as closed or expired. */
  isOver = false;
  readonly #options: SessionOptions;
  readonly #watches = new Set<Watch>();
  readonly #pending: Pending[] = [];
  #link: RawClient | null = null;
  #connecting: Promise<void> | null = null;
  #attempts = 0;
  #sid = 0;
  #id = 0n;
  #password: Buffer = Buffer.alloc(16);
  #lastZxid = 0n;
  #xid = 0;
  #framesCount = 0;
  /** Time at which the last ping was sent. The ping is outstanding while this is later than `#heardMs`. */
  #pingSentMs = 0;
  /**
   * Send time of the last request that received a reply. Client libraries use the reply's arrival time, but
   * that would make a stall in this process look like a server fault.
   */
  #heardMs = 0;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  get isConnected(): boolean {
    return this.#link !== null;
  }

  /** ID of the member that responded to the last ConnectRequest. */
  get sid(): number {
    return this.#sid;
  }

  /** Whether the session is connected and has received a reply within its read timeout. */
  get isResponsive(): boolean {
    return this.#link !== null && performance.now() - this.#heardMs < (this.#timeoutMs * 2) / 3;
  }

  get #timeoutMs(): number {
    return this.#options.timeoutMs ?? longTimeoutMs;
  }

  /** Resolves when a member accepts the session or reports it as expired. */
  async connect(): Promise<void> {
    if (this.#link === null && !this.isOver) await (this.#connecting ??= this.#connect());
  }

  /** Sends a request as soon as the session is connected. Requests are sent in call order. */
  async ask(request: Request): Promise<Reply> {
    if (this.#link === null) await this.connect();
    const link = this.#link;
    const asked = { xid: ++this.#xid, request, sentMs: performance.now() };
    if (link === null) return this.#replyTo(asked, Code.lost);
    link.send(asked.xid, request.type, request.body);
    const reply = new Promise<Reply>((resolve) => this.#pending.push({ ...asked, resolve }));
    if (this.#options.isPatient !== true && (await orElse(reply, silenceMsMax, null)) === null) link.close();
    return reply;
  }

  /** Retries a request until it gets a definite reply. Use only for requests that are safe to apply twice. */
  async insist(request: Request): Promise<Reply> {
    for (;;) {
      const reply = await this.ask(request);
      if (reply.err !== Code.lost) return reply;
      if (this.isOver) throw new Error("a session has expired before its time");
    }
  }

  /**
   * Closes the session. Returns true if a server acknowledges the close, or false if a server reports that
   * the session had already ended.
   */
  async close(): Promise<boolean> {
    while (!this.isOver) {
      const { err } = await this.ask({ type: Op.closeSession, body: Buffer.alloc(0) });
      if (err !== Code.ok) continue;
      this.isOver = true;
      this.hangUp();
      return true;
    }
    return false;
  }

  /** Closes the connection but leaves the session open. The next request goes to the next member. */
  hangUp(): void {
    this.#link?.close();
    this.#link = null;
    for (const pending of this.#pending.splice(0)) pending.resolve(this.#replyTo(pending, Code.lost));
  }

  async #connect(): Promise<void> {
    const { doors, emulatesLibrary = false } = this.#options;
    let backsOff = this.#attempts > 0 && !emulatesLibrary;
    do {
      if (backsOff) await pause(30);
      backsOff = true;
      if (!this.isOver) await this.#knock(doors[this.#attempts++ % doors.length]);
    } while (this.#link === null && !this.isOver);
    this.#connecting = null;
  }

  async #knock({ sid, host, port }: Door): Promise<void> {
    const link = new RawClient(connect({ host, port, noDelay: true }));
    const { emulatesLibrary = false } = this.#options;
    const [timeout, sentMs] = [int(this.#timeoutMs), performance.now()];
    const session = [long(this.#id), int(this.#password.length), this.#password];
    link.socket.write(frame(int(0), long(this.#lastZxid), timeout, ...session, Buffer.of(0)));
    const waitMs = emulatesLibrary ? Math.min(silenceMsMax, (this.#timeoutMs * 2) / 3) : silenceMsMax;
    const answer = await orElse(link.nextFrame(), waitMs, null);
    if (answer !== null) this.#sid = sid;
    if (answer === null || answer.readInt32BE(4) <= 0) {
      this.isOver = answer !== null && this.#id !== 0n;
      return link.close();
    }
    this.#id = answer.readBigInt64BE(8);
    this.#password = Buffer.from(answer.subarray(20, 36));
    this.#link = link;
    this.#heardMs = sentMs;
    if (emulatesLibrary) {
      this.#xid = 0;
      this.#pingSentMs = 0;
      if (this.#options.timeoutMs !== undefined) void this.#keepAlive(link);
    }
    if (this.#watches.size > 0) {
      const lists = [this.#watchedPaths("data"), int(0), this.#watchedPaths("children")];
      link.send(setWatchesXid, Op.setWatches, long(this.#lastZxid), ...lists);
    }
    void this.#listen(link);
  }

  /** Pings until the connection closes or the read timeout elapses, then reconnects. */
  async #keepAlive(link: RawClient): Promise<void> {
    while (this.#link === link && this.isResponsive) {
      const nowMs = performance.now();
      if (this.#pingSentMs <= this.#heardMs && nowMs - this.#heardMs >= this.#timeoutMs / 3) {
        this.#pingSentMs = nowMs;
        link.send(pingXid, Op.ping);
      }
      await pause(this.#timeoutMs / 24);
    }
    if (this.#link === link) this.hangUp();
    await this.connect();
  }

  #watchedPaths(kind: Watch["kind"]): Buffer {
    // List each path only once, as client libraries do. The server sends one event per list entry.
    const paths = new Set([...this.#watches].filter((watch) => watch.kind === kind).map(({ path }) => path));
    return Buffer.concat([int(paths.size), ...[...paths].map((path) => text(path))]);
  }

  async #listen(link: RawClient): Promise<void> {
    for (;;) {
      const reply = await link.next();
      if (this.#link !== link) return;
      if (reply?.err === sessionExpired && this.#options.emulatesLibrary === true) this.isOver = true;
      if (reply === null || uncertainCodes.includes(reply.err)) return this.hangUp();
      this.#framesCount++;
      if (reply.xid === eventXid) this.#takeEvent(reply.body);
      else if (reply.xid === pingXid) this.#heardMs = Math.max(this.#heardMs, this.#pingSentMs);
      else if (reply.xid !== setWatchesXid) this.#takeReply(reply);
    }
  }

  #takeEvent(body: Buffer): void {
    const [type, path] = [body.readInt32BE(0), textAt(body, 8)];
    const kind = type === nodeChildrenChanged ? "children" : "data";
    const fired = [...this.#watches].filter(
      (watch) => watch.path === path && (type === nodeDeleted || watch.kind === kind),
    );
    if (fired.length === 0) this.#options.complain(`server ${this.#sid} sends an unasked event for ${path}`);
    for (const watch of fired) {
      watch.firedAt = this.#framesCount;
      watch.firedBy = this.#attempts;
      this.#watches.delete(watch);
    }
  }

  #takeReply({ xid, zxid, err, body }: RawReply): void {
    const pending = this.#pending.at(0);
    if (pending?.xid !== xid) {
      this.#options.complain(`server ${this.#sid} answers request ${xid} in place of ${pending?.xid}`);
      return this.hangUp();
    }
    this.#pending.shift();
    this.#heardMs = Math.max(this.#heardMs, pending.sentMs);
    if (zxid > this.#lastZxid) this.#lastZxid = zxid;
    const { type, watch: wanted } = pending.request;
    const watch =
      err === Code.ok && wanted !== undefined ? { ...wanted, firedAt: Infinity, firedBy: 0 } : null;
    if (watch !== null) this.#watches.add(watch);
    if (err === Code.ok && (type === Op.create || type === Op.setData)) this.#options.onWritten();
    pending.resolve({ ...this.#replyTo(pending, err), body, watch });
  }

  #replyTo({ sentMs }: { readonly sentMs: number }, err: number): Reply {
    const times = { sentMs, answeredMs: performance.now() };
    const where = { sid: this.#sid, place: this.#framesCount, connection: this.#attempts };
    return { err, body: Buffer.alloc(0), watch: null, ...times, ...where };
  }
}
