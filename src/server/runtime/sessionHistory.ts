import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { Clock } from "../../core/clock.ts";
import type { LogMessage } from "../../core/logMessage.ts";
import { formatSeconds } from "../../core/metrics/healthChecks.ts";
import {
  DisconnectReason,
  type ClientConnection,
  type ConnectionOrigin,
} from "../../core/requests/clients/clientConnection.ts";
import type { Session } from "../../core/requests/sessions/sessionTracker.ts";
import type { SessionEndListener } from "../../core/requests/telemetry/hooks.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { LargeMap } from "../../util/largeCollections.ts";
import { LogTokenBucket } from "../../util/logRateLimiter.ts";
import type { Log } from "../log/logger.ts";
import type { Stall } from "./pauseMonitor.ts";
import { formatHostPort } from "./serverAddress.ts";

/** Maximum number of disconnected sessions whose last connection is retained. */
const maxDisconnectedSessions = 100_000;
/** Maximum number of expired sessions that are retained, and of sessions that ended in another way. */
const maxEndedSessions = 5000;
/** Input that is answered this soon after a stall counts as having arrived during the stall. */
const backlogMs = 250;

/** A session's last connection to this server. Times are in ms since the Unix epoch. */
export interface LastConnection {
  readonly origin: ConnectionOrigin;
  readonly timeoutMs: number;
  /**
   * When this server last answered a request or a ping, or else when the client connected. Input that waited
   * for a paused server is dated at the start of the pause.
   */
  readonly lastActivityAt: number;
  /** When the connection closed or, if it was still open, when the session ended. */
  readonly endedAt: number;
  /** Null if the connection was still open when the session ended. */
  readonly disconnectReason: string | null;
  /** Whether the client had asked to close the session. */
  readonly isClosing: boolean;
  /** How long this server was paused after `lastActivityAt`, or 0 if not long enough to lose the client. */
  readonly serverPauseMs: number;
}

/** What this server knows about the end of a session. */
export interface EndedSession {
  readonly id: bigint;
  /** In ms since the Unix epoch. */
  readonly at: number;
  /** `unknown` means that the session ended while this server was not serving. */
  readonly outcome: "expired" | "closed" | "unknown";
  /** The ID of the session's last member, if this server knows it. */
  readonly memberId: number | null;
  /** How long the leader had not heard from that member, if that may explain the expiry. */
  readonly memberSilenceMs?: number;
  /** Whether `connection` is known to be the session's last connection to any member. */
  readonly isLastMember: boolean;
  readonly connection: LastConnection | null;
}

/**
 * Logs when and why sessions end, and retains the most recent ones for the console. Only the leader knows why
 * a session expired, and only its last member knows its client, so both log an expiry. Those lines are never
 * omitted. A client can cause any number of the other lines, so they are rate-limited.
 */
export class SessionHistory implements SessionEndListener {
  readonly #log: Log;
  /** Null on a standalone server. */
  readonly #serverId: number | null;
  readonly #getCore: () => ZooKeeperServer | null;
  readonly #getRecentStalls: () => readonly Stall[];
  readonly #disconnected = new LargeMap<bigint, LastConnection>();
  readonly #expired = new LargeMap<bigint, EndedSession>();
  readonly #otherwiseEnded = new LargeMap<bigint, EndedSession>();
  readonly #bucketByMessage = new Map<string, LogTokenBucket>();

  constructor(
    log: Log,
    sid: bigint | null,
    getCore: () => ZooKeeperServer | null,
    getRecentStalls: () => readonly Stall[],
  ) {
    this.#log = log;
    this.#serverId = sid === null ? null : Number(sid);
    this.#getCore = getCore;
    this.#getRecentStalls = getRecentStalls;
  }

  /** Returns the last connection of a session that is still open, but no longer connected to this server. */
  findLastConnection(sessionId: bigint): LastConnection | undefined {
    return this.#disconnected.get(sessionId);
  }

  find(sessionId: bigint): EndedSession | undefined {
    return this.#expired.get(sessionId) ?? this.#otherwiseEnded.get(sessionId);
  }

  /** Returns the retained sessions, the most recent first. */
  list(): EndedSession[] {
    return [...this.#expired, ...this.#otherwiseEnded]
      .map(([, session]) => session)
      .reverse()
      .sort((a, b) => b.at - a.at);
  }

  /** Returns whether a closeSession that is being applied is an expiry, rather than a client's request. */
  isExpiry(sessionId: bigint, cxid: number): boolean {
    const core = this.#getCore();
    // The leader of every release, and of Apache ZooKeeper, expires a session with cxid 0.
    if (cxid !== 0 || core === null) return false;
    if (core.leaderWrites !== null) return this.#expired.has(sessionId);
    return this.#getLastConnection(core, sessionId)?.isClosing !== true;
  }

  onConnect({ sessionId }: ClientConnection): void {
    this.#disconnected.delete(sessionId);
    // An election can undo an expiry that was not committed.
    this.#expired.delete(sessionId);
  }

  onDisconnect(connection: ClientConnection, reason: string): void {
    const { sessionId, origin } = connection;
    const core = this.#getCore();
    if (core === null) return;
    if (reason === DisconnectReason.sessionRejected)
      return this.#logLimited(core, "session resumption rejected", () => ({
        session: formatHex(connection.requestedSessionId),
        address: formatOrigin(origin),
        // The session ID is set only if the password was correct.
        cause: sessionId === 0n ? "the session password is wrong" : "the session has ended",
      }));
    if (connection.session === null || this.find(sessionId) !== undefined) return;
    const isOpen = reason === DisconnectReason.sessionClosed;
    const lastConnection = this.#captureConnection(connection, isOpen ? null : reason, core.clock);
    addBounded(this.#disconnected, sessionId, lastConnection, maxDisconnectedSessions);
    if (!lastConnection.isClosing && !isOpen)
      this.#logLimited(core, "session disconnected", () => ({
        session: formatHex(sessionId),
        ...toConnectionFields(lastConnection),
      }));
  }

  onExpire({ id, owner, timeoutMs }: Session<ClientConnection>): LogMessage["details"] {
    const core = this.#getCore();
    if (core === null) return {};
    const learnerId = getLearnerId(owner);
    const connection = learnerId === null ? this.#getLastConnection(core, id) : null;
    const memberId = learnerId ?? (owner === null ? null : this.#serverId);
    const memberSilenceMs =
      owner !== null && "lastReceivedMs" in owner ? core.clock.monotonicMs - Number(owner.lastReceivedMs) : 0;
    const silence = memberSilenceMs > timeoutMs / 2 ? { memberSilenceMs } : {};
    return toEndFields(this.#recordEnd(core, { id, outcome: "expired", memberId, connection, ...silence }));
  }

  onClose(id: bigint, cxid: number): void {
    const core = this.#getCore();
    if (core === null) return;
    const connection = this.#getLastConnection(core, id);
    if (this.isExpiry(id, cxid)) {
      if (core.leaderWrites !== null) return;
      const memberId = connection?.disconnectReason === null ? this.#serverId : null;
      const session = this.#recordEnd(core, { id, outcome: "expired", memberId, connection });
      if (connection !== null) this.#log.info(toEndFields(session), "last connection of an expired session");
    } else if (connection?.isClosing === true) {
      const session = this.#recordEnd(core, { id, outcome: "closed", memberId: this.#serverId, connection });
      this.#logLimited(core, "session closed", () => toEndFields(session));
    } else this.#disconnected.delete(id);
  }

  /**
   * Reports the sessions that ended while this server was not serving: its local sessions, and those whose
   * closeSession arrived in the sync with the leader.
   */
  onRoleStart(core: ZooKeeperServer): void {
    for (const [id, connection] of Array.from(this.#disconnected)) {
      if (core.timeouts.has(id)) continue;
      const session = this.#recordEnd(core, { id, outcome: "unknown", memberId: null, connection });
      this.#logLimited(core, "session ended", () => toEndFields(session));
    }
  }

  #getLastConnection({ sessions, clock }: ZooKeeperServer, sessionId: bigint): LastConnection | null {
    const connection = sessions.get(sessionId)?.connection ?? null;
    if (connection !== null) return this.#captureConnection(connection, null, clock);
    return this.#disconnected.get(sessionId) ?? null;
  }

  #captureConnection(
    connection: ClientConnection,
    disconnectReason: string | null,
    clock: Clock,
  ): LastConnection {
    const timeoutMs = connection.sessionTimeoutMs;
    const answeredAt = getLastActivityAt(connection, clock);
    const idleMs = clock.wallMs - answeredAt;
    // A client pings after a third of its timeout, and gives up after two thirds.
    const stall = this.#getRecentStalls().find(
      ({ ageMs, durationMs }) =>
        durationMs > timeoutMs / 3 &&
        idleMs >= ageMs - backlogMs &&
        idleMs <= ageMs + durationMs + timeoutMs / 2,
    );
    return {
      origin: connection.origin,
      timeoutMs,
      lastActivityAt: Math.min(answeredAt, stall ? clock.wallMs - stall.ageMs - stall.durationMs : Infinity),
      endedAt: clock.wallMs,
      disconnectReason,
      isClosing: connection.phase === "closing",
      serverPauseMs: stall?.durationMs ?? 0,
    };
  }

  #recordEnd({ clock }: ZooKeeperServer, fields: Omit<EndedSession, "at" | "isLastMember">): EndedSession {
    const session = { ...fields, at: clock.wallMs, isLastMember: fields.memberId === this.#serverId };
    const { id, outcome } = session;
    this.#disconnected.delete(id);
    this.#expired.delete(id);
    addBounded(outcome === "expired" ? this.#expired : this.#otherwiseEnded, id, session, maxEndedSessions);
    return session;
  }

  #logLimited({ clock }: ZooKeeperServer, message: string, getFields: () => object): void {
    const bucket = this.#bucketByMessage.get(message) ?? new LogTokenBucket();
    this.#bucketByMessage.set(message, bucket);
    const omitted = bucket.tryAcquire(clock.monotonicMs);
    if (omitted !== null) this.#log.info({ ...getFields(), ...(omitted === 0 ? {} : { omitted }) }, message);
  }
}

/** Returns the server ID of a session's owner, or null if the owner is this server or unknown. */
export function getLearnerId(owner: object | null): number | null {
  return owner !== null && "sid" in owner && typeof owner.sid === "bigint" ? Number(owner.sid) : null;
}

/** Returns when a client connected or last got a response, whichever is later, in ms since the Unix epoch. */
export function getLastActivityAt({ stats, acceptedMs }: ClientConnection, clock: Clock): number {
  return clock.wallMs - Math.max(0, clock.monotonicMs - Math.max(stats.lastActivityMs, acceptedMs));
}

function addBounded<Value extends object>(
  map: LargeMap<bigint, Value>,
  id: bigint,
  value: Value,
  maxSize: number,
): void {
  map.set(id, value);
  // Evict in batches, because a new iterator must skip every entry deleted since the last rehash.
  if (map.size <= maxSize * 1.1) return;
  for (const oldestId of map.keys()) if (map.delete(oldestId) && map.size === maxSize) return;
}

export function formatOrigin({ remoteAddress, remotePort }: ConnectionOrigin): string {
  return formatHostPort(remoteAddress, remotePort);
}

/** Describes the state of a connection, such as "open" or "closed by the client". */
export function describeConnection({ disconnectReason }: LastConnection): string {
  if (disconnectReason === null) return "open";
  return disconnectReason === DisconnectReason.clientDisconnected
    ? "closed by the client"
    : `closed by the server (${disconnectReason})`;
}

/** Explains why a session ended, as far as this server can tell. */
export function describeEndCause(session: EndedSession): string {
  const { at, outcome, memberId, memberSilenceMs, connection } = session;
  if (outcome === "closed") return "the client closed the session";
  if (connection !== null && connection.serverPauseMs > 0)
    return (
      `this server was paused for ${formatSeconds(connection.serverPauseMs)} after the client's last activity` +
      (connection.serverPauseMs < connection.timeoutMs
        ? "; that is less than the session timeout, so check the client too"
        : "")
    );
  if (outcome === "unknown") return "the session ended while this server was not serving clients";
  if (connection === null)
    return (
      "no activity of the client reached the leader for the session timeout; search the " +
      `${memberId === null ? "logs of the other members" : `log of member ${memberId}`} for its last connection` +
      (memberSilenceMs === undefined
        ? ""
        : `. The leader lost contact with that member about ${formatSeconds(memberSilenceMs)} ago`)
    );
  const { disconnectReason, endedAt, lastActivityAt, timeoutMs } = connection;
  const idleMs = endedAt - lastActivityAt;
  if (at - endedAt > 2 * timeoutMs)
    return (
      "this server learned of the expiry long after this connection ended, so the client may have used " +
      "another member since"
    );
  if (disconnectReason === DisconnectReason.clientDisconnected)
    return (
      "the client dropped its connection without closing the session, as when its process exits" +
      (session.isLastMember ? "" : " or it moves to another member")
    );
  // A healthy client sends a packet at least three times per timeout.
  if (idleMs > timeoutMs / 2)
    return (
      `the connection was open, but idle for ${formatSeconds(idleMs)}, as when the client is ` +
      "paused or the network drops its packets"
    );
  return disconnectReason === null
    ? "the client was active, but the leader did not learn that in time"
    : "this server closed the connection, and the client did not return to it";
}

function toConnectionFields(connection: LastConnection): Record<string, string> {
  return {
    address: formatOrigin(connection.origin),
    connection: describeConnection(connection),
    lastActivity: new Date(connection.lastActivityAt).toISOString(),
    ...(connection.serverPauseMs === 0 ? {} : { serverPause: formatSeconds(connection.serverPauseMs) }),
  };
}

function toEndFields(session: EndedSession): NonNullable<LogMessage["details"]> {
  const { id, memberId, connection } = session;
  return {
    session: formatHex(id),
    ...(memberId === null ? {} : { member: memberId }),
    ...(connection === null ? {} : toConnectionFields(connection)),
    cause: describeEndCause(session),
  };
}
