import type { ClientConnection } from "../clients/clientConnection.ts";
import type { ConnectionManager } from "../clients/connectionManager.ts";
import type { ServerState } from "../serverState.ts";
import type { ExpiryListener, Session } from "./sessionTracker.ts";

/** Maximum number of sessions expired per tick, so that other work is not starved. */
export const maxExpirationsPerTick = 250;
/** Maximum time for which an event-loop stall defers expiry. */
const maxStallDeferralMs = 2000;
/** Time beyond syncLimit, in ticks, for a learner to disconnect its clients after losing its leader. */
const learnerShutdownTicks = 2;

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

  constructor(state: ServerState, connections: ConnectionManager) {
    this.#state = state;
    this.#connections = connections;
  }

  /** Time at which `tick` must next be called. */
  get nextDueMs(): number {
    const deadlineMs = Math.min(this.#state.sessions.nextDueMs, this.#connections.nextDueMs);
    let dueMs = deadlineMs;
    for (const { startMs, endMs } of this.#deferrals)
      if (deadlineMs > startMs) dueMs = Math.max(dueMs, endMs);
    return dueMs;
  }

  /**
   * Expires what is due.
   * @param listener Null if this server expires no sessions.
   * @param resumingIds The sessions whose clients wait for a commit, and cannot ping until they are connected.
   */
  tick(listener: ExpiryListener<ClientConnection> | null, resumingIds: Iterable<bigint> = []): void {
    const { sessions, clock } = this.#state;
    const nowMs = clock.monotonicMs;
    this.#deferrals = this.#deferrals.filter(({ endMs }) => endMs > nowMs);
    const limitMs = Math.min(nowMs, ...this.#deferrals.map(({ startMs }) => startMs));
    if (listener !== null && sessions.nextDueMs <= limitMs) {
      for (const session of this.#findSessions(resumingIds)) sessions.touch(session, nowMs);
      sessions.expireDue(limitMs, listener, maxExpirationsPerTick);
    }
    this.#connections.closeIdle(limitMs);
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
   * @param formerEpochRemainingMs For how long clients can stay connected to a leader that was replaced early,
   * or to its learners. Their timeouts must not start before that.
   */
  onElected(formerEpochRemainingMs: number): void {
    const { sessions, timeouts, clock } = this.#state;
    if (formerEpochRemainingMs <= 0) return;
    for (const session of this.#findSessions(timeouts.keys()))
      sessions.extend(session, formerEpochRemainingMs + session.timeoutMs, clock.monotonicMs);
  }

  /** Withdraws the extension of the sessions that have not resumed. */
  onFormerEpochEnd(): void {
    const { sessions, timeouts, clock } = this.#state;
    for (const session of this.#findSessions(timeouts.keys()))
      if (session.owner === null) sessions.restartTimeout(session, clock.monotonicMs);
  }

  /** The client of a kept connection is not cut off with the former leader, so it needs no extension. */
  onConnectionKept(session: Session<ClientConnection>): void {
    this.#state.sessions.restartTimeout(session, this.#state.clock.monotonicMs);
  }

  // ---- sessions on other members --------------------------------------------------------------------------

  /**
   * Called before a session moves to the server on which its client resumes it. The session then expires after
   * its new timeout, unless an earlier connection can have a longer lease. Returns false if it is closing.
   */
  onResume(session: Session<ClientConnection>, timeoutMs: number, hasPendingWrite: boolean): boolean {
    const { sessions, tree, timeouts, role, clock } = this.#state;
    session.timeoutMs = timeoutMs;
    const isLive = sessions.touch(session, clock.monotonicMs);
    const canHaveLease =
      role.kind === "leader" && (hasPendingWrite || tree.getEphemeralCount(session.id) > 0);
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
    return sessions.extend(session, remainingMs, clock.monotonicMs);
  }

  *#findSessions(ids: Iterable<bigint>): Generator<Session<ClientConnection>> {
    for (const id of ids) {
      const session = this.#state.sessions.get(id);
      if (session !== undefined) yield session;
    }
  }
}
