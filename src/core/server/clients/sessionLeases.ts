import type { Session } from "../../sessions/session.ts";
import type { ServerState } from "../serverState.ts";
import type { ClientConnection } from "./clientConnection.ts";
import type { Connections } from "./connections.ts";

// The following values are fractions of the session timeout.
/** The age at which a lease is renewed in the background. */
const renewAge = 0.15;
/** The age at which output is held until the lease is renewed. */
const holdAge = 0.3;
/**
 * How long a client trusts a connection without receiving data: two thirds, plus a margin for clock drift and
 * network delay.
 */
const clientTrust = 1 - holdAge;
/** Safety margin: a connection is closed this long before its lease expires. */
const closeMargin = 0.1;
/** Minimum time that held output waits for a renewal if the client may hold a lock. */
const holderWait = 0.05;
/**
 * The same minimum for a client that cannot know about its ephemeral znodes yet, and so has had no lease to
 * renew.
 */
const newOwnerWait = 0.6;

/** Minimum time between renewals, so that each renewal covers many sessions. */
const renewalIntervalMs = 5;
/** If a connection has more held output than this, reading from it is paused until the output is released. */
const heldBytesMax = 64 * 1024;

/** A connection whose output is held, or whose client might still trust it after its lease expires. */
interface AtRisk {
  readonly session: Session<ClientConnection>;
  /**
   * Time at which output was last released, or -Infinity if none has been released since the connection
   * became at risk.
   */
  writtenMs: number;
  /** Time at which output started being held, or null if it is not held. */
  heldSinceMs: number | null;
  isPaused: boolean;
  /** Time at which the connection must be checked again. */
  dueMs: number;
}

/**
 * Ensures that a client is disconnected before its ephemeral znodes can be deleted, so that a lock never has
 * two holders. A session's lease is the period during which no current or future leader can expire the
 * session. Output to a session with ephemeral znodes is held while its lease needs renewal, and its
 * connection is closed before the lease expires. See docs/design/ensemble.md#session-leases for the timing
 * argument.
 *
 * The current role renews the leases by calling `beginRenewal` at `renewalDueMs` and then `endRenewal`. All
 * times are in ms on this server's monotonic clock.
 * DIFFERS: an Apache ZooKeeper server without a quorum keeps serving its sessions until syncLimit has passed.
 */
export class SessionLeases {
  /**
   * Whether a renewal can report session touches. If not, a learner reports them only in its replies to
   * PINGs.
   */
  canReportTouches = false;
  readonly #state: ServerState;
  readonly #connections: Connections;
  readonly #isLearner: boolean;
  readonly #atRisk = new Map<ClientConnection, AtRisk>();
  /** Sessions whose touches will be reported in the next renewal. */
  readonly #toRenew = new Set<Session<ClientConnection>>();
  #isEnabled = false;
  /** No newer leader had been established as of this time. */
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

  /** Time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  /** Time at which the role must call `beginRenewal`. */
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

  /** Starts a renewal. Returns the sessions whose latest touches it must report. */
  beginRenewal(): readonly Session[] {
    const sessions = [...this.#toRenew];
    this.#toRenew.clear();
    this.#needsRenewal = false;
    this.#isRenewing = true;
    this.#nextRenewalMs = this.#state.clock.monotonicMs + renewalIntervalMs;
    return sessions;
  }

  /**
   * Records that the renewal started at `beganMs` succeeded. `Session.confirmedMs` must already be up to
   * date.
   */
  endRenewal(beganMs: number): void {
    this.#isRenewing = false;
    this.onProof(beganMs);
  }

  /** Records that the current leader was still the leader at `provenMs`. */
  onProof(provenMs: number): void {
    this.#provenMs = Math.max(this.#provenMs, provenMs);
    for (const [connection, risk] of this.#atRisk) this.#review(connection, risk);
  }

  /**
   * Returns whether a learner knows that the session cannot have expired yet. Always true for a session that
   * does not need a lease.
   */
  isSessionSafe(session: Session<ClientConnection>): boolean {
    const { tree, clock } = this.#state;
    const { connection } = session;
    if (connection === null || tree.ephemeralCountOf(session.id) === 0) return true;
    return clock.monotonicMs < this.#closeMs(connection, session);
  }

  /** Closes connections whose lease is about to expire. */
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

  // ---- lease calculations -------------------------------------------------------------------------------

  /**
   * Returns the time of the latest touch that a learner knows the leader has recorded. Creating or resuming
   * the session counts as a touch and required a quorum.
   */
  #confirmedMs(connection: ClientConnection, session: Session): number {
    return Math.max(session.confirmedMs, connection.acceptedMs);
  }

  #provenMsOf(connection: ClientConnection, session: Session): number {
    if (!this.#isLearner) return this.#provenMs;
    return Math.max(this.#provenMs, this.#confirmedMs(connection, session));
  }

  /** A new leader uses the logged timeout, which may be shorter than this connection's timeout. */
  #timeoutMs({ sessionTimeoutMs, sessionId }: ClientConnection): number {
    if (this.#provenMs === Infinity) return sessionTimeoutMs;
    return Math.min(sessionTimeoutMs, this.#state.timeouts.get(sessionId) ?? Infinity);
  }

  /** Returns the earliest time at which the current leader or a future leader can expire the session. */
  #endMs(connection: ClientConnection, session: Session): number {
    const presentMs = this.#isLearner
      ? this.#confirmedMs(connection, session) + connection.sessionTimeoutMs
      : session.expiryMs;
    return Math.min(presentMs, this.#provenMsOf(connection, session) + this.#timeoutMs(connection));
  }

  #closeMs(connection: ClientConnection, session: Session): number {
    return this.#endMs(connection, session) - closeMargin * this.#timeoutMs(connection);
  }

  /** Returns whether a client that last receives data at `writtenMs` times out before the lease expires. */
  #outlastsTrust(connection: ClientConnection, session: Session, writtenMs: number): boolean {
    return writtenMs + clientTrust * connection.sessionTimeoutMs <= this.#endMs(connection, session);
  }

  /**
   * Returns whether the lease currently allows output, and requests a renewal if the lease is aging. Output
   * is held only when this server is lagging: an idle client still receives its watch events.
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

  /** Schedules the next check. The scheduled time is in the past if the connection must be closed. */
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
