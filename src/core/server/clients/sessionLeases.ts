import type { Session } from "../../sessions/session.ts";
import type { ServerState } from "../serverState.ts";
import type { ClientConnection } from "./clientConnection.ts";
import type { Connections } from "./connections.ts";

// The following are fractions of a session timeout.
/** The age at which a lease is renewed in the background. */
const renewAge = 0.15;
/** The age at which output waits for the renewal. */
const holdAge = 0.3;
/** How long a client trusts a silent connection: two thirds, plus a margin for clock drift and delivery. */
const clientTrust = 1 - holdAge;
/** How long before the end of its lease a connection is closed. */
const closeMargin = 0.1;
/** How long held output waits for a renewal at least, if the client may hold a lock. */
const holderWait = 0.05;
/** The same for a client that cannot know of its ephemeral znodes yet. It has had no lease to renew. */
const newOwnerWait = 0.6;

/** Minimum time between two renewals, so that many sessions share each one. */
const renewalIntervalMs = 5;
/** A connection with more held output than this is not read until the output is released. */
const heldBytesMax = 64 * 1024;

/** A connection whose output is held, or whose client might trust it beyond the end of its lease. */
interface AtRisk {
  readonly session: Session<ClientConnection>;
  /** When output was last released; -Infinity if none has been since the connection became at risk. */
  writtenMs: number;
  /** Since when output has been held; null if it is not. */
  heldSinceMs: number | null;
  isPaused: boolean;
  /** When the connection has to be reviewed again. */
  dueMs: number;
}

/**
 * Makes sure that a client is disconnected before its ephemeral znodes can be deleted, so that a lock never
 * has two holders. A session's lease is the time until which no leader, present or future, can expire it.
 * Output to a session with ephemeral znodes is held while the lease is in need of renewal, and its connection
 * is closed before the lease ends. See docs/design/ensemble.md#session-leases for the timing argument.
 *
 * The role renews the leases: `beginRenewal` at `renewalDueMs`, then `endRenewal`. All times are ms of this
 * server's monotonic clock.
 * DIFFERS: an Apache ZooKeeper server without a quorum keeps serving its sessions until syncLimit has passed.
 */
export class SessionLeases {
  /** Whether a renewal can report touches. If not, a learner reports them only in its replies to PINGs. */
  canReportTouches = false;
  readonly #state: ServerState;
  readonly #connections: Connections;
  readonly #isLearner: boolean;
  readonly #atRisk = new Map<ClientConnection, AtRisk>();
  /** The sessions whose touches the next renewal reports. */
  readonly #toRenew = new Set<Session<ClientConnection>>();
  #isEnabled = false;
  /** No later leader was established before this time. */
  #provenMs: number;
  #needsRenewal = false;
  #isRenewing = false;
  #nextRenewalMs = 0;
  #nextDueMs = Infinity;

  constructor(state: ServerState, connections: Connections) {
    this.#state = state;
    this.#connections = connections;
    this.#isLearner = state.role.kind === "learner";
    this.#provenMs = state.role.kind === "alone" ? Infinity : -Infinity;
    if (state.role.kind === "alone") this.enable();
  }

  /** Called by the role that renews the leases. */
  enable(): void {
    this.#isEnabled = this.#state.options.sessionLeases !== false;
  }

  /** When `tick` is due. */
  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  /** When the role has to call `beginRenewal`. */
  get renewalDueMs(): number {
    return this.#needsRenewal && !this.#isRenewing ? this.#nextRenewalMs : Infinity;
  }

  /** Returns whether the connection's output may be sent now. If not, it is flushed after a renewal. */
  mayFlush(connection: ClientConnection): boolean {
    const { session } = connection;
    if (session === null) return true;
    if (!this.#needsLease(connection, session)) {
      session.mayHoldLock = false;
      if (this.#atRisk.size > 0) this.#forget(connection);
      return true;
    }
    const now = this.#state.clock.monotonicMs;
    const mayFlush = this.#isFresh(connection, session);
    session.mayHoldLock ||= mayFlush;
    let risk = this.#atRisk.get(connection);
    if (risk === undefined) {
      if (mayFlush && this.#outlastsTrust(connection, session, now)) return true;
      risk = { session, writtenMs: -Infinity, heldSinceMs: null, isPaused: false, dueMs: now };
      this.#atRisk.set(connection, risk);
    }
    if (mayFlush) this.#release(connection, risk);
    else this.#hold(connection, risk);
    this.#schedule(connection, risk);
    return mayFlush;
  }

  /** Returns the sessions whose newest touches the renewal has to report. */
  beginRenewal(): readonly Session[] {
    const sessions = [...this.#toRenew];
    this.#toRenew.clear();
    this.#needsRenewal = false;
    this.#isRenewing = true;
    this.#nextRenewalMs = this.#state.clock.monotonicMs + renewalIntervalMs;
    return sessions;
  }

  /** The renewal that began at `beganMs` has succeeded. `Session.confirmedMs` must be up to date. */
  endRenewal(beganMs: number): void {
    this.#isRenewing = false;
    this.onProof(beganMs);
  }

  /** The leader was still leading at `provenMs`. */
  onProof(provenMs: number): void {
    this.#provenMs = Math.max(this.#provenMs, provenMs);
    for (const [connection, risk] of this.#atRisk) this.#review(connection, risk);
  }

  /** Whether a learner knows that the session cannot have expired yet, or has no need to know. */
  isSessionSafe(session: Session<ClientConnection>): boolean {
    const { tree, clock } = this.#state;
    const { connection } = session;
    if (connection === null || tree.ephemeralCountOf(session.id) === 0) return true;
    return clock.monotonicMs < this.#closeMs(connection, session);
  }

  /** Closes the connections whose lease is about to end. */
  tick(): void {
    const { clock, options } = this.#state;
    const now = clock.monotonicMs;
    if (now < this.#nextDueMs) return;
    let nextDueMs = Infinity;
    for (const [connection, risk] of this.#atRisk) {
      if (risk.dueMs <= now) this.#review(connection, risk);
      if (!this.#atRisk.has(connection)) continue;
      if (risk.dueMs > now && connection.out.length <= options.outboundBytesMax) {
        nextDueMs = Math.min(nextDueMs, risk.dueMs);
        continue;
      }
      this.#atRisk.delete(connection);
      this.#connections.close(connection, "session lease was not renewed");
    }
    this.#nextDueMs = Math.max(nextDueMs, now + renewalIntervalMs);
  }

  /** A client that is closing its session has given up its locks. */
  #needsLease(connection: ClientConnection, session: Session<ClientConnection>): boolean {
    const { phase } = connection;
    if (!this.#isEnabled || phase === "closing" || phase === "closed") return false;
    return this.#state.tree.ephemeralCountOf(session.id) > 0;
  }

  // ---- the lease of a connection ------------------------------------------------------------------------

  /**
   * The time of the newest touch that a learner knows its leader has counted. Creating or resuming the
   * session was a touch, and needed a quorum.
   */
  #confirmedMs(connection: ClientConnection, session: Session): number {
    return Math.max(session.confirmedMs, connection.acceptedMs);
  }

  #provenMsOf(connection: ClientConnection, session: Session): number {
    if (!this.#isLearner) return this.#provenMs;
    return Math.max(this.#provenMs, this.#confirmedMs(connection, session));
  }

  /** A new leader uses the logged timeout, which may be shorter than the one that this connection has. */
  #timeoutMs({ sessionTimeoutMs, sessionId }: ClientConnection): number {
    if (this.#provenMs === Infinity) return sessionTimeoutMs;
    return Math.min(sessionTimeoutMs, this.#state.timeouts.get(sessionId) ?? Infinity);
  }

  /** The earliest time at which the present leader or a later one can expire the session. */
  #endMs(connection: ClientConnection, session: Session): number {
    const presentMs = this.#isLearner
      ? this.#confirmedMs(connection, session) + connection.sessionTimeoutMs
      : session.expiryMs;
    return Math.min(presentMs, this.#provenMsOf(connection, session) + this.#timeoutMs(connection));
  }

  #closeMs(connection: ClientConnection, session: Session): number {
    return this.#endMs(connection, session) - closeMargin * this.#timeoutMs(connection);
  }

  /** Whether a client that last hears from this server at `writtenMs` gives up before the lease ends. */
  #outlastsTrust(connection: ClientConnection, session: Session, writtenMs: number): boolean {
    return writtenMs + clientTrust * connection.sessionTimeoutMs <= this.#endMs(connection, session);
  }

  /**
   * Returns whether the lease allows output now, and requests a renewal if the lease is aging. Only this
   * server's own lag holds output back: a client that is silent still gets its watch events.
   */
  #isFresh(connection: ClientConnection, session: Session<ClientConnection>): boolean {
    const now = this.#state.clock.monotonicMs;
    const timeoutMs = this.#timeoutMs(connection);
    const proofAgeMs = now - this.#provenMsOf(connection, session);
    const confirmedMs = this.#confirmedMs(connection, session);
    const touchAgeMs = this.#isLearner && session.touchedMs > confirmedMs ? now - confirmedMs : 0;
    if (proofAgeMs >= renewAge * timeoutMs) this.#needsRenewal = true;
    if (touchAgeMs >= renewAge * timeoutMs && this.canReportTouches) {
      this.#needsRenewal = true;
      this.#toRenew.add(session);
    }
    return Math.max(proofAgeMs, touchAgeMs) < holdAge * timeoutMs && now < this.#closeMs(connection, session);
  }

  // ---- connections at risk ------------------------------------------------------------------------------

  #review(connection: ClientConnection, risk: AtRisk): void {
    const needsLease = this.#needsLease(connection, risk.session);
    const mayFlush = !needsLease || this.#isFresh(connection, risk.session);
    if (mayFlush && risk.heldSinceMs !== null) {
      risk.session.mayHoldLock = needsLease;
      this.#release(connection, risk);
      if (!connection.stale && !connection.flushing) {
        connection.flushing = true;
        this.#state.effects.flush(connection);
      }
    }
    if (needsLease) this.#schedule(connection, risk);
    else this.#atRisk.delete(connection);
  }

  #hold(connection: ClientConnection, risk: AtRisk): void {
    connection.isOutputHeld = true;
    risk.heldSinceMs ??= this.#state.clock.monotonicMs;
    if (connection.out.length <= heldBytesMax) return;
    risk.isPaused = true;
    this.#connections.pause(connection);
  }

  #release(connection: ClientConnection, risk: AtRisk): void {
    risk.writtenMs = this.#state.clock.monotonicMs;
    risk.heldSinceMs = null;
    connection.isOutputHeld = false;
    if (risk.isPaused && !connection.holdsTooMuch) this.#connections.unpause(connection);
    risk.isPaused = false;
  }

  #forget(connection: ClientConnection): void {
    const risk = this.#atRisk.get(connection);
    if (risk === undefined) return;
    this.#release(connection, risk);
    this.#atRisk.delete(connection);
  }

  /** Sets the time of the next review, which is in the past if the connection has to be closed. */
  #schedule(connection: ClientConnection, risk: AtRisk): void {
    const { session, writtenMs, heldSinceMs } = risk;
    const isSafe = this.#outlastsTrust(connection, session, writtenMs);
    if (isSafe && heldSinceMs === null) {
      this.#atRisk.delete(connection);
      return;
    }
    const timeoutMs = this.#timeoutMs(connection);
    let closeMs = this.#closeMs(connection, session);
    const waitMs = (session.mayHoldLock ? holderWait : newOwnerWait) * timeoutMs;
    if (isSafe && heldSinceMs !== null) closeMs = Math.max(closeMs, heldSinceMs + waitMs);
    risk.dueMs = Math.min(closeMs, this.#state.clock.monotonicMs + renewAge * timeoutMs);
    this.#nextDueMs = Math.min(this.#nextDueMs, risk.dueMs);
  }
}
