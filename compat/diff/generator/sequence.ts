import { SeededRandom } from "../../../test/simulation/random.ts";
import type { Request, Step } from "../steps.ts";
import { pick } from "./choose.ts";
import { withheldBy, type ExclusionName } from "../exclusions.ts";
import { Model, type Caller } from "./model.ts";

/** The generator's model of a connection. */
export interface ModelConn extends Caller {
  readonly number: number;
  readonly ids: { readonly scheme: string; readonly id: string }[];
  /** Paths on which the connection has set watches, to be restored after a reconnect. */
  readonly watched: string[];
}

export type RequestMaker = (sequence: Sequence, conn: ModelConn) => Request;

/** A sequence under construction: the steps so far and the modeled state after them. */
export class Sequence {
  readonly random: SeededRandom;
  readonly model = new Model();
  readonly steps: Step[] = [];
  /** Open connections. */
  conns: ModelConn[] = [];
  /** Sessions without an open connection, each represented by its last connection. */
  idle: ModelConn[] = [];
  /** Exclusions that caused a request to be omitted. */
  readonly withheld: ExclusionName[] = [];
  /** Whether to create containers using only the flag or only the opcode. */
  readonly oddContainers: boolean;
  #nextConn = 1;

  constructor(seed: number, oddContainers: boolean) {
    this.oddContainers = oddContainers;
    this.random = new SeededRandom(seed);
  }

  freshNumber(): number {
    return this.#nextConn++;
  }

  anyConn(): ModelConn {
    return pick(this.random, this.conns);
  }

  /** Opens a connection with a new session. */
  openNew(timeoutMs: number): ModelConn {
    const number = this.freshNumber();
    this.steps.push({ kind: "open", conn: number, resume: null, timeoutMs });
    return this.joined(number, number);
  }

  joined(number: number, session: number): ModelConn {
    const conn: ModelConn = { number, session, ids: [], watched: [] };
    this.conns.push(conn);
    return conn;
  }

  /** Records that the connection has closed but its session is still alive. */
  parted(conn: ModelConn): void {
    this.conns = this.conns.filter((one) => one !== conn);
    this.idle.push(conn);
  }

  /** Records that the session and its connection have ended. */
  ended(conn: ModelConn): void {
    this.conns = this.conns.filter(({ session }) => session !== conn.session);
    this.idle = this.idle.filter(({ session }) => session !== conn.session);
    this.model.endSession(conn.session);
  }

  /** Sends the requests in a single socket write, omitting or separating those that an exclusion covers. */
  send(conn: ModelConn, requests: readonly Request[], hold = false): void {
    if (requests.length > 1 && this.model.hasQuota()) {
      this.withheld.push("requests below a quota in one write");
      for (const request of requests) this.send(conn, [request], hold);
      return;
    }
    const sent: Request[] = [];
    for (const request of requests) if (this.#maySend(request, sent)) sent.push(request);
    this.steps.push({ kind: "send", conn: conn.number, requests: sent, ...(hold ? { hold } : {}) });
    for (const request of sent) if (request.cut === undefined) this.model.apply(request, conn);
  }

  /** Sends a request that closes the connection, without applying it to the model. */
  sendLast(conn: ModelConn, request: Request): void {
    this.steps.push({ kind: "send", conn: conn.number, requests: [request] });
  }

  #maySend(request: Request, before: readonly Request[]): boolean {
    const reason = withheldBy(request, before);
    if (reason !== null) this.withheld.push(reason);
    return reason === null;
  }
}
