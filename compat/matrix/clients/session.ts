import { connect } from "node:net";
import { frame, int, long, RawClient, text, type RawReply } from "../../../test/support/rawClient.ts";
import { pause } from "../../ensemble/members.ts";
import { orElse } from "../waiting.ts";
import { Code, Op, textAt, type Request } from "./requests.ts";

/** A client leaves a server that owes an answer for this long. */
const silenceMsMax = 2000;
/** No row lasts this long, so a session with this timeout never expires. */
const longTimeoutMs = 3_600_000;
const eventXid = -1;
const setWatchesXid = -8;
const nodeDeleted = 2;
const nodeChildrenChanged = 4;
/** Connection loss, timeout, session expired, session moved, throttled. */
const uncertainCodes = [-4, -7, -112, -118, -127];

/** Where clients reach a member. */
export interface Door {
  readonly sid: number;
  readonly host: string;
  readonly port: number;
}

export interface Watch {
  readonly kind: "data" | "children";
  readonly path: string;
  /** The place of its event among the frames of the session; Infinity until the event comes. */
  firedAt: number;
  /** The number of the connection that has brought the event. */
  firedBy: number;
}

export interface Reply {
  readonly err: number;
  readonly body: Buffer;
  /** The member that was asked. */
  readonly sid: number;
  readonly sentMs: number;
  readonly answeredMs: number;
  /** The place of the reply among the frames of the session. */
  readonly place: number;
  /** A number that differs for each connection of the session. */
  readonly connection: number;
  readonly watch: Watch | null;
}

export interface SessionOptions {
  /** The session tries them in turn. */
  readonly doors: readonly Door[];
  readonly timeoutMs?: number;
  /** The session waits for a silent server, as a client with a long timeout does. */
  readonly isPatient?: boolean;
  /** Hears of each broken promise that needs no workload to see it. */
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
 * A session that moves from member to member as the Java client does: it names the last zxid that it has
 * seen, and sets its watches again. It never repeats a request.
 */
export class Session {
  /** A server has said that the session is closed or has expired. */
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

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  get isConnected(): boolean {
    return this.#link !== null;
  }

  /** Sends a request as soon as a member serves the session. Requests leave in the order of the calls. */
  async ask(request: Request): Promise<Reply> {
    if (this.#link === null) await (this.#connecting ??= this.#connect());
    const link = this.#link;
    const asked = { xid: ++this.#xid, request, sentMs: performance.now() };
    if (link === null) return this.#replyTo(asked, Code.lost);
    link.send(asked.xid, request.type, request.body);
    const reply = new Promise<Reply>((resolve) => this.#pending.push({ ...asked, resolve }));
    if (this.#options.isPatient !== true && (await orElse(reply, silenceMsMax, null)) === null) link.close();
    return reply;
  }

  /** Asks until there is an answer. Only for requests that may take effect twice. */
  async insist(request: Request): Promise<Reply> {
    for (;;) {
      const reply = await this.ask(request);
      if (reply.err !== Code.lost) return reply;
      if (this.isOver) throw new Error("a session has expired before its time");
    }
  }

  /** Returns true if a server acknowledges the end, and false if a server says that it was over before. */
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

  /** Ends the connection and leaves the session open. The next request goes to the next member. */
  hangUp(): void {
    this.#link?.close();
    this.#link = null;
    for (const pending of this.#pending.splice(0)) pending.resolve(this.#replyTo(pending, Code.lost));
  }

  async #connect(): Promise<void> {
    const { doors } = this.#options;
    do {
      if (this.#attempts > 0) await pause(30);
      if (!this.isOver) await this.#knock(doors[this.#attempts++ % doors.length]);
    } while (this.#link === null && !this.isOver);
    this.#connecting = null;
  }

  async #knock({ sid, host, port }: Door): Promise<void> {
    const link = new RawClient(connect({ host, port, noDelay: true }));
    const timeout = int(this.#options.timeoutMs ?? longTimeoutMs);
    const session = [long(this.#id), int(this.#password.length), this.#password];
    link.socket.write(frame(int(0), long(this.#lastZxid), timeout, ...session, Buffer.of(0)));
    const answer = await orElse(link.nextFrame(), silenceMsMax, null);
    if (answer === null || answer.readInt32BE(4) <= 0) {
      this.isOver = answer !== null && this.#id !== 0n;
      return link.close();
    }
    this.#id = answer.readBigInt64BE(8);
    this.#password = Buffer.from(answer.subarray(20, 36));
    this.#link = link;
    this.#sid = sid;
    if (this.#watches.size > 0) {
      const lists = [this.#watchedPaths("data"), int(0), this.#watchedPaths("children")];
      link.send(setWatchesXid, Op.setWatches, long(this.#lastZxid), ...lists);
    }
    void this.#listen(link);
  }

  #watchedPaths(kind: Watch["kind"]): Buffer {
    const paths = [...this.#watches].filter((watch) => watch.kind === kind).map(({ path }) => text(path));
    return Buffer.concat([int(paths.length), ...paths]);
  }

  async #listen(link: RawClient): Promise<void> {
    for (;;) {
      const reply = await link.next();
      if (this.#link !== link) return;
      if (reply === null || uncertainCodes.includes(reply.err)) return this.hangUp();
      this.#framesCount++;
      if (reply.xid === eventXid) this.#takeEvent(reply.body);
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
