import type { ACL } from "../../../protocol/records/client.ts";
import type { ClientConnection } from "../../core/requests/clients/clientConnection.ts";
import type { SessionListener } from "../../core/requests/telemetry/hooks.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { wallMs } from "../../node/realTime.ts";
import { getLastActivityAt, type SessionHistory } from "../../server/runtime/sessionHistory.ts";
import type { SessionEvent } from "../messages/feed.ts";
import { getPathAcls, type PathAcls } from "./pathAcls.ts";

/** Maximum number of session timelines, and of entries per timeline. The oldest are evicted first. */
const maxTimelines = 2000;
const maxTimelineEntries = 100;

/** A timeline entry and the ACLs that determine who may see its path. */
export interface TimelineEntry {
  readonly sessionEvent: SessionEvent;
  /** Null if the path is hidden from everyone. */
  readonly acls: PathAcls | null;
}

/** The timeline and metadata of one session. */
export interface SessionTimeline {
  readonly entries: TimelineEntry[];
  timeoutMs: number;
  address: string | null;
  hasEnded: boolean;
  isIdle: boolean;
}

/** Records session events on this server from the time a console is opened. */
export class SessionTimelines implements SessionListener {
  readonly #timelines = new Map<bigint, SessionTimeline>();
  #startedAt: number | null = null;
  readonly #getCore: () => ZooKeeperServer | null;
  readonly #history: SessionHistory;

  /**
   * @param getCore Returns the active `ZooKeeperServer`, or null while the server is not serving requests.
   */
  constructor(getCore: () => ZooKeeperServer | null, history: SessionHistory) {
    this.#history = history;
    this.#getCore = getCore;
  }

  /** When recording started, in ms since the Unix epoch. Null while not recording. */
  get startedAt(): number | null {
    return this.#startedAt;
  }

  /** Starts recording when a console opens. */
  start(): void {
    this.#startedAt ??= wallMs();
  }

  /** Discards all timelines. Called once no console has been open for `timelineRetentionMs`. */
  clear(): void {
    this.#timelines.clear();
    this.#startedAt = null;
  }

  get(sessionId: bigint): SessionTimeline | null {
    return this.#timelines.get(sessionId) ?? null;
  }

  onConnect(connection: ClientConnection): void {
    const { sessionId, establishedMs, stats } = connection;
    const eventType = stats.lastOp === "SESS" ? "created" : "connected";
    this.#addEvent(sessionId, { at: establishedMs, event: eventType }, connection);
  }

  onDisconnect(connection: ClientConnection, reason: string): void {
    if (connection.session !== null)
      this.#addEvent(connection.sessionId, { at: wallMs(), event: "disconnected", why: reason }, connection);
  }

  onExpire(sessionId: bigint): void {
    const reason = "no heartbeat within the session timeout";
    this.#addEvent(sessionId, { at: wallMs(), event: "expired", why: reason });
  }

  onClose(sessionId: bigint): void {
    if (this.#history.find(sessionId)?.outcome !== "expired") {
      const connection = this.#getCore()?.sessions.get(sessionId)?.connection ?? null;
      this.#addEvent(sessionId, { at: wallMs(), event: "closed" }, connection);
    } else if (this.#getCore()?.leaderWrites === null) this.onExpire(sessionId);
    const timeline = this.#timelines.get(sessionId);
    if (timeline !== undefined) timeline.hasEnded = true;
  }

  onWatchSet(connection: ClientConnection, path: string | null): void {
    if (path !== null) this.#addWatch(connection, "watchSet", path, getPathAcls(this.#getCore()?.tree, path));
  }

  onWatchFired(connection: ClientConnection, path: string, acl: readonly ACL[]): void {
    this.#addWatch(connection, "watchFired", path, getPathAcls(this.#getCore()?.tree, path, acl));
  }

  #addWatch(
    connection: ClientConnection,
    eventType: "watchSet" | "watchFired",
    path: string,
    acls: PathAcls | null,
  ): void {
    // Omit a path that no console may see, to save memory: a path can be up to `jute.maxbuffer` bytes long.
    const sessionEvent = { at: wallMs(), event: eventType, ...(acls === null ? {} : { path }) };
    this.#addEvent(connection.sessionId, sessionEvent, connection, acls);
  }

  /**
   * Marks a session as idle once it has been inactive for half of its timeout. A healthy client sends a
   * packet at least three times per timeout.
   */
  checkIdleSessions({ sessions, clock }: ZooKeeperServer): void {
    for (const [sessionId, timeline] of this.#timelines) {
      const connection = sessions.get(sessionId)?.connection ?? null;
      if (connection === null) continue;
      const isIdle = clock.wallMs - getLastActivityAt(connection, clock) > connection.sessionTimeoutMs / 2;
      if (isIdle === timeline.isIdle) continue;
      timeline.isIdle = isIdle;
      this.#addEvent(sessionId, { at: wallMs(), event: isIdle ? "silent" : "heard" }, connection);
    }
  }

  #addEvent(
    sessionId: bigint,
    sessionEvent: SessionEvent,
    connection: ClientConnection | null = null,
    acls: PathAcls | null = null,
  ): void {
    let timeline = this.#timelines.get(sessionId);
    if (timeline === undefined) {
      timeline = { entries: [], timeoutMs: 0, address: null, hasEnded: false, isIdle: false };
      this.#timelines.set(sessionId, timeline);
      const [oldestSessionId] = this.#timelines.keys();
      if (this.#timelines.size > maxTimelines) this.#timelines.delete(oldestSessionId);
    }
    if (connection !== null) {
      const { remoteAddress, remotePort } = connection.origin;
      timeline.timeoutMs = connection.sessionTimeoutMs;
      timeline.address = `${remoteAddress}:${remotePort}`;
    }
    timeline.entries.push({ sessionEvent, acls });
    if (timeline.entries.length > maxTimelineEntries) timeline.entries.shift();
  }
}
