import { Fifo } from "../../fifo.ts";
import type { Proofs } from "../role.ts";
import type { ServerState } from "../serverState.ts";
import type { Proposal } from "./proposal.ts";

/** Default for `ServerOptions.endedSessionsMax`. */
const endedSessionsMax = 100_000;

/** Sentinel for a closed global session. Compares greater than any ticket. */
const closed = Infinity;

interface Validation {
  readonly sessionId: bigint;
  /** False if the session was unknown or closing when the request arrived. */
  readonly wasLive: boolean;
  /** The zxid of the session's last in-flight proposal when the request arrived, or 0 if it had none. */
  readonly zxid: bigint;
  /** The read barrier ticket from `Proofs` to wait for, or 0 if none is needed. */
  readonly ticket: number;
  readonly onResult: (isValid: boolean) => void;
}

/**
 * Decides whether a client may resume its session. Used on a leader or standalone server. Ownership moves to
 * the new server immediately, so writes that arrive later through the previous server are rejected. The
 * result is delayed until:
 *
 * - a quorum has confirmed the leader, because a newer leader may have created or closed the session.
 * - the session's earlier writes are committed, so that the new connection observes all of them.
 * - a closing session's closeSession is committed. Until then, a restart or an election revives the session.
 *
 * DIFFERS: Apache ZooKeeper responds immediately from its session tracker.
 */
export class SessionValidator {
  readonly #server: ServerState;
  /** Null on a standalone server. */
  readonly #proofs: Proofs | null;
  readonly #outstanding: () => Iterable<Proposal>;
  /** In arrival order. */
  readonly #pending = new Fifo<Validation>();
  readonly #awaitingClose = new Map<bigint, Validation[]>();
  /**
   * Ended sessions that the tracker cannot distinguish from other servers' local sessions, oldest first. The
   * value is either the ticket at which an unknown session was reported as expired, or `closed`. A new leader
   * can start with an empty map because an election ends all local sessions and discards all forwarded
   * requests.
   */
  readonly #ended = new Map<bigint, number>();

  constructor(server: ServerState, outstanding: () => Iterable<Proposal>) {
    this.#server = server;
    this.#proofs = server.role.kind === "leader" ? server.role.proofs : null;
    this.#outstanding = outstanding;
  }

  /**
   * Transfers the session to `owner`, which is either this server or a learner's connection. `onResult` is
   * called once, possibly synchronously, unless the role ends first.
   */
  validate(sessionId: bigint, timeoutMs: number, owner: object, onResult: (isValid: boolean) => void): void {
    const { sessions, clock } = this.#server;
    const session = sessions.get(sessionId);
    const isLocal = session?.local === true;
    let wasLive = false;
    // A local session cannot move to another server.
    if (session !== undefined && !session.closing && (!isLocal || owner === this.#server)) {
      session.timeoutMs = timeoutMs;
      wasLive = sessions.touch(session, clock.monotonicMs);
      sessions.setOwner(session, owner);
    }
    let zxid = 0n;
    for (const proposal of this.#outstanding()) if (proposal.clientId === sessionId) zxid = proposal.zxid;
    const ticket = isLocal ? 0 : (this.#proofs?.ask() ?? 0);
    if (session === undefined) this.#remember(sessionId, ticket);
    const validation = { sessionId, wasLive, zxid, ticket, onResult };
    if (this.#isReady(validation)) this.#finish(validation);
    else this.#pending.push(validation);
  }

  /**
   * Called when a client resumes a local session on the server that owns it. As in Apache ZooKeeper, the
   * session may then be upgraded even if another server previously rejected it.
   */
  onLocalResume(sessionId: bigint): void {
    if (!this.isClosed(sessionId)) this.#ended.delete(sessionId);
  }

  /**
   * Returns whether a learner may have sent the session upgrade before the session was reported as expired.
   * `confirmedTicket` is the latest ticket whose PING the learner had answered when it sent the upgrade.
   */
  isLateUpgrade(sessionId: bigint, confirmedTicket: number): boolean {
    return confirmedTicket < (this.#ended.get(sessionId) ?? 0);
  }

  /** Returns whether this leader has closed the session. Only tracked if local sessions are enabled. */
  isClosed(sessionId: bigint): boolean {
    return this.#ended.get(sessionId) === closed;
  }

  /** Completes the validations that are ready. Called after each commit and each completed read barrier. */
  advance(): void {
    for (let next = this.#pending.first(); next !== null; next = this.#pending.first()) {
      if (!this.#isReady(next)) return;
      this.#pending.shift();
      this.#finish(next);
    }
  }

  /** Called when a closeSession has been applied. */
  onSessionClosed(sessionId: bigint): void {
    if (this.#server.localSessions !== null) this.#remember(sessionId, closed);
    const waiting = this.#awaitingClose.get(sessionId);
    if (waiting === undefined) return;
    this.#awaitingClose.delete(sessionId);
    for (const { onResult } of waiting) onResult(false);
  }

  #isReady({ zxid, ticket }: Validation): boolean {
    return zxid <= this.#server.lastProcessedZxid && ticket <= (this.#proofs?.proven ?? 0);
  }

  #finish(validation: Validation): void {
    const { sessionId, wasLive, onResult } = validation;
    const session = this.#server.sessions.get(sessionId);
    if (session === undefined) return onResult(false);
    if (session.local || !session.closing) return onResult(wasLive && !session.closing);
    const waiting = this.#awaitingClose.get(sessionId);
    if (waiting === undefined) this.#awaitingClose.set(sessionId, [validation]);
    else waiting.push(validation);
  }

  #remember(sessionId: bigint, ticket: number): void {
    if (this.#proofs === null || this.isClosed(sessionId)) return;
    this.#ended.set(sessionId, ticket);
    if (this.#ended.size <= (this.#server.options.endedSessionsMax ?? endedSessionsMax)) return;
    // Evict in batches: each new iterator has to skip all entries deleted since the map last grew.
    let count = Math.ceil(this.#ended.size / 8);
    for (const oldest of this.#ended.keys()) {
      this.#ended.delete(oldest);
      if (--count === 0) return;
    }
  }
}
