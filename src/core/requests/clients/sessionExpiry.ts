import type { ClientConnection } from "./clientConnection.ts";
import type { ConnectionManager } from "./connectionManager.ts";
import type { ServerOptions } from "../serverOptions.ts";
import type { ServerState } from "../serverState.ts";
import type { ExpiryBucket } from "../sessions/expiryQueue.ts";
import type { ExpiryListener, Session } from "../sessions/sessionTracker.ts";

/** Maximum number of sessions expired per tick, so that other work is not starved. */
export const maxExpirationsPerTick = 250;
/** Maximum time for which an event-loop stall defers expiry. */
const maxStallDeferralMs = 2000;
/** Time beyond syncLimit, in ticks, for a learner to disconnect its clients after losing its leader. */
const learnerShutdownTicks = 2;

/** A protocol constant: members rely on every later leader to grant at least this much. */
export const maxGraceMs = 9000;
/** The part of the timeout for which a member can answer without a renewal, even if there is no grace. */
const graceReductionRatio = 0.3;

/**
 * Returns how long a session outlives its deadline if a member that may serve it is silent. See
 * docs/design/ensemble.md#grace-period. DIFFERS: a ZooKeeper leader expires the session at its deadline.
 */
export function computeGraceMs(options: Pick<ServerOptions, "maxGraceMs">, loggedTimeoutMs: number): number {
  return Math.max(0, options.maxGraceMs - graceReductionRatio * loggedTimeoutMs);
}

/** A learner's connection to this leader. Its PING responses report which sessions have been active. */
export interface Reporter {
  /** The learner has reported all activity before this time. */
  readonly reportedMs: number;
  /** Asks for a report that covers `untilMs`. `SessionExpiry.onReport` is called if it arrives. */
  requestReport(untilMs: number): void;
}

/** Sessions and connections that time out after `startMs` do not expire before `endMs`. */
interface Deferral {
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Decides when sessions and idle connections expire. The session tracker only knows each session's deadline.
 * Every event that moves or overrides a deadline, other than a client's request, is an input of this class.
 * See docs/design/ensemble.md#sessions.
 */
export class SessionExpiry {
  readonly #state: ServerState;
  readonly #connections: ConnectionManager;
  /**
   * One deferral for each recent stall, and one for the latest silence of the quorum. The virtual clock of a
   * test server is far ahead of their times, so it is not affected.
   */
  #deferrals: Deferral[] = [];
  #quorumDeferral: Deferral | null = null;
  /** The sessions that have timed out but may still have a lease, with their deadlines at that time. */
  readonly #overdueSessions = new Map<Session<ClientConnection>, number>();
  #overdueCheckMs = Infinity;
  /** The learners that can own sessions. */
  readonly #reporterByOwner = new WeakMap<object, Reporter>();
  /** When the leases end that learners have on sessions that they do not own. */
  readonly #otherLeases = new WeakMap<Session, Map<Reporter, number>>();
  #electedMs = -Infinity;

  constructor(state: ServerState, connections: ConnectionManager) {
    this.#state = state;
    this.#connections = connections;
  }

  /** Time at which `tick` must next be called. */
  get nextDueMs(): number {
    const deadlineMs = Math.min(
      this.#state.sessions.nextDueMs,
      this.#overdueCheckMs,
      this.#connections.nextDueMs,
    );
    let dueMs = deadlineMs;
    for (const { startMs, endMs } of this.#deferrals)
      if (deadlineMs > startMs) dueMs = Math.max(dueMs, endMs);
    return dueMs;
  }

  /**
   * Expires what is due.
   * @param listener Null if this server expires no sessions.
   * @param resumingIds The sessions whose clients wait for a commit, and cannot ping until then.
   */
  tick(listener: ExpiryListener<ClientConnection> | null, resumingIds: Iterable<bigint> = []): void {
    const { sessions, clock } = this.#state;
    const nowMs = clock.monotonicMs;
    this.#deferrals = this.#deferrals.filter(({ endMs }) => endMs > nowMs);
    const limitMs = Math.min(nowMs, ...this.#deferrals.map(({ startMs }) => startMs));
    if (listener !== null && Math.min(sessions.nextDueMs, this.#overdueCheckMs) <= limitMs) {
      for (const session of this.#findSessions(resumingIds)) sessions.touch(session, nowMs);
      const count = this.#overdueCheckMs <= limitMs ? this.#expireOverdue(limitMs, listener) : 0;
      const expireSession = listener.expireSession.bind(listener);
      const postpone = (session: Session<ClientConnection>): boolean => this.#postpone(session, limitMs);
      sessions.expireDue(limitMs, { expireSession, postpone }, maxExpirationsPerTick - count);
    }
    this.#connections.closeIdle(limitMs);
  }

  /** Returns the global sessions by deadline, for the `dump` command. Overdue sessions come first. */
  getBuckets(): ExpiryBucket<Session<ClientConnection>>[] {
    const buckets = new Map<number, Set<Session<ClientConnection>>>();
    for (const [session, expiryMs] of this.#overdueSessions)
      if (session.expiryMs === expiryMs)
        buckets.set(expiryMs, (buckets.get(expiryMs) ?? new Set()).add(session));
    return [
      ...Array.from(buckets, ([expiryMs, elements]) => ({ expiryMs, elements })),
      ...this.#state.sessions.getBuckets(),
    ];
  }

  // ---- grace period ---------------------------------------------------------------------------------------

  /** Called before the first request of a learner, which is the `owner` of its sessions. */
  addLearner(owner: object, reporter: Reporter): void {
    this.#reporterByOwner.set(owner, reporter);
  }

  /** Called when a requested report has arrived, after `onActivity` for each of its sessions. */
  onReport(): void {
    this.#overdueCheckMs = Math.min(this.#overdueCheckMs, this.#state.clock.monotonicMs);
  }

  /** Returns the number of expired sessions. */
  #expireOverdue(limitMs: number, listener: ExpiryListener<ClientConnection>): number {
    let count = 0;
    this.#overdueCheckMs = Infinity;
    for (const [session, expiryMs] of this.#overdueSessions) {
      const isIdle = session.expiryMs === expiryMs && !session.closing;
      if (isIdle && this.#postpone(session, limitMs)) continue;
      this.#overdueSessions.delete(session);
      if (!isIdle) continue;
      session.closing = true;
      listener.expireSession(session);
      if (++count < maxExpirationsPerTick) continue;
      this.#overdueCheckMs = limitMs;
      break;
    }
    return count;
  }

  /** Keeps a session that has timed out if a member may still be serving it at `limitMs`. */
  #postpone(session: Session<ClientConnection>, limitMs: number): boolean {
    const graceMs = this.#getGraceMs(session);
    if (graceMs === 0) return false;
    let endMs = session.isInherited ? this.#electedMs + session.initialTimeoutMs + graceMs : -Infinity;
    const awaitReport = (leaseEndMs: number, reporter: Reporter | undefined): void => {
      if (reporter === undefined || leaseEndMs <= limitMs || reporter.reportedMs >= session.expiryMs) return;
      reporter.requestReport(session.expiryMs);
      endMs = Math.max(endMs, leaseEndMs);
    };
    awaitReport(session.expiryMs + graceMs, this.#findReporter(session.owner));
    this.#otherLeases.get(session)?.forEach(awaitReport);
    if (endMs <= limitMs) return false;
    this.#overdueSessions.set(session, session.expiryMs);
    this.#overdueCheckMs = Math.min(this.#overdueCheckMs, endMs);
    return true;
  }

  /** Remembers that a learner has a lease up to the current deadline, although it will not be the owner. */
  #addOtherLease(session: Session<ClientConnection>, learner: object | null): void {
    const reporter = this.#findReporter(learner);
    const graceMs = this.#getGraceMs(session);
    if (reporter === undefined || graceMs === 0) return;
    const leases = this.#otherLeases.get(session) ?? new Map<Reporter, number>();
    for (const [other, endMs] of leases) if (endMs <= this.#state.clock.monotonicMs) leases.delete(other);
    const endMs = Math.max(session.expiryMs + graceMs, leases.get(reporter) ?? -Infinity);
    this.#otherLeases.set(session, leases.set(reporter, endMs));
  }

  /** No learner uses the grace before the first switch to secret passwords. */
  #findReporter(owner: object | null): Reporter | undefined {
    const hasSwitched = (this.#state.options.sessionPasswords.secret?.version ?? 0) > 0;
    return owner !== null && hasSwitched ? this.#reporterByOwner.get(owner) : undefined;
  }

  /** A client can change the logged timeout by sending createSession, and a learner may know either value. */
  #getGraceMs({ id, local, initialTimeoutMs }: Session): number {
    const { options, timeouts } = this.#state;
    return local ? 0 : computeGraceMs(options, Math.min(initialTimeoutMs, timeouts.get(id) ?? Infinity));
  }

  // ---- stalls and silence ---------------------------------------------------------------------------------

  /**
   * Called when the event loop has stalled for `stallMs` between two ticks at `startMs` and `endMs`. Defers
   * new timeouts by twice the stall. A leader needs that time to hear from its learners, because a large
   * transaction that stalls the leader then stalls the learners too. Deferrals do not add up, so sessions
   * still expire under repeated stalls. ZooKeeper reads input and expires sessions on separate threads.
   */
  onStall(startMs: number, endMs: number, stallMs: number): void {
    this.#deferrals.push({ startMs, endMs: endMs + Math.min(2 * stallMs, maxStallDeferralMs) });
  }

  /**
   * Called while a leader has heard no quorum since `startMs`. It misses the followers' clients, and could
   * not commit an expiry anyway. Replaces the previous such deferral, so that repeated ones do not add up.
   * DIFFERS: a ZooKeeper leader proposes the expiry, and commits it when the followers return.
   */
  onQuorumSilent(startMs: number, endMs: number): void {
    this.#deferrals = this.#deferrals.filter((deferral) => deferral !== this.#quorumDeferral);
    this.#quorumDeferral = { startMs, endMs };
    this.#deferrals.push(this.#quorumDeferral);
  }

  /**
   * Called when a learner without leases, such as a ZooKeeper server, has missed a PING. It keeps serving its
   * clients for `remainingMs`, so its sessions that own ephemeral znodes must live that long. DIFFERS: a
   * ZooKeeper leader expires these sessions while their clients are still connected.
   */
  onLearnerSilent(learner: object, remainingMs: number, tickTimeMs: number): void {
    const { sessions, tree, clock } = this.#state;
    for (const session of this.#findSessions(tree.getEphemeralOwners()))
      if (session.owner === learner)
        sessions.extend(session, remainingMs + learnerShutdownTicks * tickTimeMs, clock.monotonicMs);
  }

  // ---- elections ------------------------------------------------------------------------------------------

  /**
   * Called when this server starts leading.
   * @param formerEpochRemainingMs For how long clients can stay connected to a leader that was replaced
   * early, or to its learners. Their timeouts must not start before that.
   */
  onElected(formerEpochRemainingMs: number): void {
    const { sessions, timeouts, tree, options, clock } = this.#state;
    this.#electedMs = clock.monotonicMs;
    for (const session of this.#findSessions(timeouts.keys())) {
      session.isInherited = true;
      // Only members with leases can serve such a session, and they disconnect a lock holder in time.
      const hasLease =
        options.maxGraceMs > 0 &&
        options.sessionPasswords.isProtected(session.id) &&
        tree.getEphemeralCount(session.id) > 0;
      if (formerEpochRemainingMs > 0 && !hasLease)
        sessions.extend(session, formerEpochRemainingMs + session.timeoutMs, clock.monotonicMs);
    }
  }

  /** The client of a kept connection is not cut off with the former leader, so it needs no extension. */
  onConnectionKept(session: Session<ClientConnection>): void {
    this.#state.sessions.restartTimeout(session, this.#state.clock.monotonicMs);
  }

  // ---- sessions on other members --------------------------------------------------------------------------

  /**
   * Called before a session moves to the server on which its client resumes it. The session then expires
   * after its new timeout, unless an earlier connection can have a longer lease. Returns false if it is
   * closing.
   */
  onResume(session: Session<ClientConnection>, timeoutMs: number, hasPendingWrite: boolean): boolean {
    const { sessions, tree, timeouts, role, clock } = this.#state;
    const canHaveLease =
      role.kind === "leader" && (hasPendingWrite || tree.getEphemeralCount(session.id) > 0);
    if (canHaveLease) this.#addOtherLease(session, session.owner);
    session.timeoutMs = timeoutMs;
    const isLive = sessions.touch(session, clock.monotonicMs);
    if (canHaveLease && session.owner !== null) return isLive;
    sessions.restartTimeout(session, clock.monotonicMs);
    // Without an owner, only a former leader has granted leases, which end within the logged timeout.
    if (canHaveLease) sessions.extend(session, timeouts.get(session.id) ?? 0, clock.monotonicMs);
    return isLive;
  }

  /** Handles a session in a learner's PING response. */
  onActivity(learner: object, sessionId: bigint, timeoutMs: number): void {
    const { sessions, clock } = this.#state;
    const session = sessions.get(sessionId);
    if (session === undefined) return;
    // Update the timeout only from the session's owner, because a delayed touch from the client's previous
    // server must not shorten it.
    if (session.owner === null || session.owner === learner) session.timeoutMs = timeoutMs;
    sessions.extend(session, timeoutMs, clock.monotonicMs);
  }

  /** Handles a session in a learner's LEASE request. Returns false if the session is closed or closing. */
  onLease(learner: object, sessionId: bigint, remainingMs: number): boolean {
    const { sessions, clock } = this.#state;
    const session = sessions.get(sessionId);
    if (session === undefined) return false;
    // A connection that was kept through the election has not resumed, and the timeout of a session without
    // an owner may still be shortened.
    session.owner ??= learner;
    const isLive = sessions.extend(session, remainingMs, clock.monotonicMs);
    if (session.owner !== learner) this.#addOtherLease(session, learner);
    return isLive;
  }

  *#findSessions(ids: Iterable<bigint>): Generator<Session<ClientConnection>> {
    for (const id of ids) {
      const session = this.#state.sessions.get(id);
      if (session !== undefined) yield session;
    }
  }
}
