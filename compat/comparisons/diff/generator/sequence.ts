import { SeededRandom } from "../../../../test/simulation/random.ts";
import { findExclusion, type ExclusionName } from "../exclusions.ts";
import type { Request, Step } from "../steps.ts";
import { Model, type Caller } from "./model.ts";
import { pick } from "./pick.ts";

/** The generator's model of a connection. */
export interface ModelConn extends Caller {
  readonly number: number;
  readonly ids: { readonly scheme: string; readonly id: string }[];
  /** Paths on which the connection has set watches, to be restored after a reconnect. */
  readonly watchedPaths: string[];
}

export type RequestGenerator = (sequence: Sequence, conn: ModelConn) => Request;

/** A sequence under construction: the steps so far and the modeled state after them. */
export class Sequence {
  readonly random: SeededRandom;
  readonly model = new Model();
  readonly steps: Step[] = [];
  /** Open connections. */
  conns: ModelConn[] = [];
  /** Sessions without an open connection, each represented by its last connection. */
  disconnected: ModelConn[] = [];
  /** Exclusions that caused a request to be omitted. */
  readonly appliedExclusions: ExclusionName[] = [];
  /**
   * Whether to send creates that have the container flag without the createContainer opcode, or vice versa.
   */
  readonly unusualContainers: boolean;
  #nextConnId = 1;

  constructor(seed: number, allowUnusualContainers: boolean) {
    this.unusualContainers = allowUnusualContainers;
    this.random = new SeededRandom(seed);
  }

  allocateConnId(): number {
    return this.#nextConnId++;
  }

  pickConn(): ModelConn {
    return pick(this.random, this.conns);
  }

  /** Opens a connection with a new session. */
  openSession(timeoutMs: number): ModelConn {
    const connId = this.allocateConnId();
    this.steps.push({ kind: "open", conn: connId, resume: null, timeoutMs });
    return this.addConn(connId, connId);
  }

  addConn(connId: number, session: number): ModelConn {
    const conn: ModelConn = { number: connId, session, ids: [], watchedPaths: [] };
    this.conns.push(conn);
    return conn;
  }

  /** Records that the connection has closed but its session is still alive. */
  markDisconnected(conn: ModelConn): void {
    this.conns = this.conns.filter((other) => other !== conn);
    this.disconnected.push(conn);
  }

  /** Records that the session and its connection have ended. */
  endSession(conn: ModelConn): void {
    this.conns = this.conns.filter(({ session }) => session !== conn.session);
    this.disconnected = this.disconnected.filter(({ session }) => session !== conn.session);
    this.model.endSession(conn.session);
  }

  /**
   * Sends the requests in a single socket write. Requests that match an exclusion are omitted or sent
   * separately.
   */
  send(conn: ModelConn, requests: readonly Request[], skipExpiryWait = false): void {
    if (requests.length > 1 && this.model.hasQuota()) {
      this.appliedExclusions.push("requests below a quota in one write");
      for (const request of requests) this.send(conn, [request], skipExpiryWait);
      return;
    }
    const batch: Request[] = [];
    for (const request of requests) if (this.#canSend(request, batch)) batch.push(request);
    this.steps.push({
      kind: "send",
      conn: conn.number,
      requests: batch,
      ...(skipExpiryWait ? { hold: skipExpiryWait } : {}),
    });
    for (const request of batch) if (request.cut === undefined) this.model.apply(request, conn);
  }

  /** Sends a request that closes the connection, without applying it to the model. */
  sendLast(conn: ModelConn, request: Request): void {
    this.steps.push({ kind: "send", conn: conn.number, requests: [request] });
  }

  #canSend(request: Request, precedingRequests: readonly Request[]): boolean {
    const exclusion = findExclusion(request, precedingRequests);
    if (exclusion !== null) this.appliedExclusions.push(exclusion);
    return exclusion === null;
  }
}
