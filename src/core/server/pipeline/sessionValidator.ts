import { Fifo } from "../../fifo.ts";
import type { Proofs } from "../role.ts";
import type { ServerState } from "../serverState.ts";
import type { Proposal } from "./proposal.ts";

/** Default for `ServerOptions.endedSessionsMax`. */
const endedSessionsMax = 100_000;

/** Marks a closed global session. It is later than every ticket. */
const closed = Infinity;

interface Validation {
  readonly sessionId: bigint;
  /** False if the session was unknown or closing when the request arrived. */
  readonly wasLive: boolean;
  /** The session's last proposal when the request arrived; 0 if it had none in flight. */
  readonly zxid: bigint;
  /** The ticket of `Proofs` to wait for; 0 if none is needed. */
  readonly ticket: number;
  readonly onResult: (isValid: boolean) => void;
}

/**
 * Decides whether a client may resume its session, on a leader or a standalone server. The new server owns
 * the session immediately, so writes that arrive later through the previous one are rejected. The result is
 * delayed until:
 *
 * - a quorum has confirmed the leader. Its successor may have created or ended the session.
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
   * Sessions that the tracker cannot distinguish from the local sessions of other servers, oldest first. The
   * value is the ticket with which an unknown session was reported as expired, or `closed`. A new leader can
   * start without entries because an election ends all local sessions and discards all forwarded requests.
   */
  readonly #ended = new Map<bigint, number>();

  constructor(server: ServerState, outstanding: () => Iterable<Proposal>) {
    this.#server = server;
    this.#proofs = server.role.kind === "leader" ? server.role.proofs : null;
    this.#outstanding = outstanding;
  }

  /**
   * Transfers the session to `owner`, which is this server or the connection of a learner. `onResult` is
   * called once, possibly during this call, unless the role ends first.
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
   * Called when a client resumes a local session on its own server. As in Apache ZooKeeper, the session may
   * then be upgraded even if another server has rejected it before.
   */
  onLocalResume(sessionId: bigint): void {
    if (!this.isClosed(sessionId)) this.#ended.delete(sessionId);
  }

  /**
   * Whether a learner may have sent the session's upgrade before the session was reported as expired.
   * `confirmedTicket` is the newest ticket whose PING that learner had answered when it sent the upgrade.
   */
  isLateUpgrade(sessionId: bigint, confirmedTicket: number): boolean {
    return confirmedTicket < (this.#ended.get(sessionId) ?? 0);
  }

  /** Whether this leader has closed the session. Only tracked if local sessions are enabled. */
  isClosed(sessionId: bigint): boolean {
    return this.#ended.get(sessionId) === closed;
  }

  /** Finishes the validations that are ready. Called after each commit and each proof. */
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
