import { formatHex, parseHex } from "../../../protocol/zxidAndHex.ts";
import type { ClientConnection } from "../../core/requests/clients/clientConnection.ts";
import { WatcherMode } from "../../core/requests/watches/watchManager.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { redactValue } from "../../server/admin/responseRedaction.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { findSettingSpec } from "../../server/config/settingsTable.ts";
import {
  describeConnection,
  describeEndCause,
  formatOrigin,
  getLastActivityAt,
  type EndedSession,
  type SessionHistory,
} from "../../server/runtime/sessionHistory.ts";
import type {
  ConfigurationResponse,
  ConsoleMessage,
  Query,
  QueryResponse,
  SessionEvent,
  SessionQuery,
  SessionRow,
  SessionsQuery,
  WatchersQuery,
} from "../messages/feed.ts";
import type { PathAcls } from "./pathAcls.ts";
import type { SessionTimelines } from "./sessionTimelines.ts";
import { getSessionLearnerId } from "./txnTracer.ts";

/** Maximum length of a string in a message. Znode paths can be long. */
const maxStringLength = 100_000;

/** Parses a message from a console. Returns null if the message is malformed. */
export function parseMessage(text: string): ConsoleMessage | null {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof parsed !== "object" || parsed === null) return null;
  const getField = (name: string): unknown => Reflect.get(parsed, name);
  const getString = (name: string): string | null => {
    const value = getField(name);
    return typeof value === "string" && value.length <= maxStringLength ? value : null;
  };
  const [session, password, credentials, digest] = ["session", "password", "login", "digest"].map(getString);
  const credentialFields = {
    ...(credentials === null ? {} : { login: credentials }),
    ...(digest === null ? {} : { digest }),
  };
  if (session !== null && password !== null) return { session, password, ...credentialFields };
  if (getField("visit") === true) return { visit: true, ...credentialFields };
  if (credentials !== null) return { login: credentials };
  const requestId = getField("ask");
  return typeof requestId === "number" ? parseQuery(requestId, getField, getString) : null;
}

function parseQuery(
  requestId: number,
  getField: (name: string) => unknown,
  getString: (name: string) => string | null,
): Query | null {
  const queryType = getField("what");
  const getNonNegativeInteger = (name: string): number | null => {
    const value = getField(name);
    return typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? value : null;
  };
  if (queryType === "configuration" || queryType === "figures") return { ask: requestId, what: queryType };
  if (queryType === "transactions") {
    const [count, timestamp] = [getNonNegativeInteger("count"), getNonNegativeInteger("at")];
    const [cursorField, ...extraCursorFields] = ["until", "after", "at"].filter(
      (name) => getField(name) !== undefined,
    );
    if (count === null || extraCursorFields.length > 0) return null;
    if (cursorField === undefined) return { ask: requestId, what: queryType, count };
    if (cursorField === "at")
      return timestamp === null ? null : { ask: requestId, what: queryType, count, at: timestamp };
    const zxid = getString(cursorField);
    return zxid === null || parseHex(zxid) === null
      ? null
      : { ask: requestId, what: queryType, count, [cursorField]: zxid };
  }
  if (queryType === "sessions") {
    const [offset, count, filter] = [
      getNonNegativeInteger("from"),
      getNonNegativeInteger("count"),
      getString("filter"),
    ];
    if (offset === null || count === null || filter === null) return null;
    return {
      ask: requestId,
      what: queryType,
      from: offset,
      count,
      filter,
      isHere: getField("isHere") === true,
      ...(getField("isEnded") === true ? { isEnded: true } : {}),
    };
  }
  const [id, path] = [getString("id"), getString("path")];
  if (queryType === "session" && id !== null) return { ask: requestId, what: queryType, id };
  if (queryType === "watchers" && path !== null) return { ask: requestId, what: queryType, path };
  return null;
}

const maxRowsPerResponse = 200;
const maxEphemeralPaths = 100;
/**
 * Maximum number of sessions to sort. Larger lists stay in creation order, because sorting them would stall
 * client requests.
 */
const maxSortedSessions = 10_000;
/** Maximum number of session IDs cached for pagination. The console displays no more than this. */
const maxCachedSessions = 10_000;

/** The result of a search across all sessions. */
interface SessionSearchResult {
  readonly core: ZooKeeperServer;
  readonly filter: string;
  readonly isLocalOnly: boolean;
  readonly ids: readonly bigint[];
  readonly matchCount: number;
  readonly total: number;
}

/** The server state and per-console state needed to execute a query. */
export interface QueryContext {
  readonly core: ZooKeeperServer;
  readonly timelines: SessionTimelines;
  readonly history: SessionHistory;
  /** The console's most recent session search. */
  readonly searchCache: { last: SessionSearchResult | null };
  /** The ID of the console's own session. */
  readonly ownSessionId: bigint;
  /** Whether the console is allowed to see other sessions. */
  readonly canSeeSessions: boolean;
  /**
   * Returns true if the console can discover and read the znode. Returns false if the znode does not exist.
   */
  canRead(path: string): boolean;
  /**
   * Returns true if the console may see a path, based on the ACLs in effect when the event on that path
   * occurred.
   */
  canSeePath(path: string, eventAcls: PathAcls | null): boolean;
}

/** Executes a validated session or watcher query. Requires a server that is serving requests. */
export function executeQuery(
  query: SessionsQuery | SessionQuery | WatchersQuery,
  context: QueryContext,
): QueryResponse {
  const { ask: requestId } = query;
  switch (query.what) {
    case "sessions":
      return {
        answer: requestId,
        ...(query.isEnded === true ? listEndedSessions : listSessions)(query, context),
      };
    case "session": {
      const id = parseHex(query.id);
      const result = id === null ? null : getSessionDetails(id, context);
      return result === null
        ? { answer: requestId, error: `session ${query.id} was not found on this server` }
        : { answer: requestId, ...result };
    }
    case "watchers":
      if (!context.canRead(query.path))
        return {
          answer: requestId,
          error: "the znode does not exist, or the console's session does not have read permission",
        };
      return { answer: requestId, path: query.path, ...listWatchers(query.path, context) };
  }
}

function listSessions(
  { from: offset, count, filter, isHere: isLocalOnly = false }: SessionsQuery,
  context: QueryContext,
): { readonly matching: number; readonly total: number; readonly sessions: SessionRow[] } {
  const { core, searchCache } = context;
  const endOffset = offset + Math.min(count, maxRowsPerResponse);
  const { last: cachedResult } = searchCache;
  const isCacheValid =
    cachedResult?.core === core && cachedResult.filter === filter && cachedResult.isLocalOnly === isLocalOnly;
  const result =
    isCacheValid && offset > 0 && endOffset <= maxCachedSessions
      ? cachedResult
      : findSessions(filter, isLocalOnly, context);
  // Cache the result for pagination, so that only the console's first query scans all sessions.
  searchCache.last = { ...result, ids: result.ids.slice(0, maxCachedSessions) };
  const sessions = result.ids.slice(offset, endOffset).filter((id) => isSessionOpen(id, core));
  return {
    matching: result.matchCount,
    total: result.total,
    sessions: sessions.map((id) => toSessionRow(id, context)),
  };
}

function listEndedSessions(
  { from: offset, count, filter }: SessionsQuery,
  { core, history }: QueryContext,
): ReturnType<typeof listSessions> {
  // A session that the leader has expired stays open until its closeSession commits.
  const sessions = history.list().filter(({ id }) => !core.timeouts.has(id));
  const matches = sessions.filter(
    ({ id, connection }) =>
      filter === "" ||
      formatHex(id).includes(filter) ||
      (connection !== null && formatOrigin(connection.origin).includes(filter)),
  );
  return {
    matching: matches.length,
    total: sessions.length,
    sessions: matches.slice(offset, offset + Math.min(count, maxRowsPerResponse)).map(toEndedRow),
  };
}

function toEndedRow(session: EndedSession): SessionRow {
  const { id, at, outcome, memberId, connection } = session;
  return {
    id: formatHex(id),
    state: "ended",
    ...(connection === null
      ? {}
      : { address: formatOrigin(connection.origin), heardAt: connection.lastActivityAt }),
    timeoutMs: connection?.timeoutMs ?? 0,
    ephemerals: 0,
    isOwn: false,
    end: {
      at,
      outcome,
      cause: describeEndCause(session),
      ...(memberId === null ? {} : { member: memberId }),
      ...(connection === null ? {} : { connection: describeConnection(connection) }),
    },
  };
}

function findSessions(
  filter: string,
  isLocalOnly: boolean,
  { core, history }: QueryContext,
): SessionSearchResult {
  const connectionsBySessionId = new Map<bigint, ClientConnection>();
  for (const connection of core.connections)
    if (connection.session !== null) connectionsBySessionId.set(connection.sessionId, connection);
  const allIds = isLocalOnly ? [] : Array.from(core.timeouts.keys());
  for (const id of connectionsBySessionId.keys()) if (isLocalOnly || !core.timeouts.has(id)) allIds.push(id);
  if (allIds.length <= maxSortedSessions) allIds.sort((a, b) => (a < b ? -1 : 1));
  const matchesFilter = (id: bigint): boolean =>
    formatHex(id).includes(filter) ||
    formatClientAddress(connectionsBySessionId.get(id) ?? history.findLastConnection(id))?.includes(
      filter,
    ) === true;
  const ids = filter === "" ? allIds : allIds.filter(matchesFilter);
  return { core, filter, isLocalOnly, ids, matchCount: ids.length, total: allIds.length };
}

function isSessionOpen(sessionId: bigint, { timeouts, sessions }: ZooKeeperServer): boolean {
  return timeouts.has(sessionId) || sessions.get(sessionId) !== undefined;
}

function formatClientAddress(
  connection: Pick<ClientConnection, "origin"> | undefined | null,
): string | undefined {
  return connection === undefined || connection === null
    ? undefined
    : `${connection.origin.remoteAddress}:${connection.origin.remotePort}`;
}

function toSessionRow(id: bigint, { core, ownSessionId, timelines, history }: QueryContext): SessionRow {
  const connection = core.sessions.get(id)?.connection ?? null;
  const ephemerals = core.tree.getEphemeralCount(id);
  const isOwn = id === ownSessionId;
  if (connection === null) {
    const timeoutMs = core.timeouts.get(id) ?? timelines.get(id)?.timeoutMs ?? 0;
    const viaServerId = getSessionLearnerId(id, core);
    const last = viaServerId === null ? history.findLastConnection(id) : undefined;
    return {
      id: formatHex(id),
      state: "away",
      ...(last === undefined ? {} : { address: formatOrigin(last.origin), heardAt: last.lastActivityAt }),
      ...(viaServerId === null ? {} : { via: viaServerId }),
      timeoutMs,
      ephemerals,
      isOwn,
    };
  }
  const { stats, outstandingCount: outstanding, sessionTimeoutMs: timeoutMs, establishedMs } = connection;
  const { clock, watches } = core;
  return {
    id: formatHex(id),
    state: "connected",
    address: formatClientAddress(connection) ?? "",
    timeoutMs,
    connectedAt: establishedMs,
    heardAt: getLastActivityAt(connection, clock),
    received: stats.packetsReceived,
    sent: stats.packetsSent,
    outstanding,
    averageLatencyMs: stats.avgLatencyMs,
    maxLatencyMs: stats.maxLatencyMs,
    ephemerals,
    watches: watches.data.getWatchCount(connection) + watches.child.getWatchCount(connection),
    isOwn,
  };
}

function getSessionDetails(
  id: bigint,
  context: QueryContext,
): {
  readonly session: SessionRow;
  readonly timeline: readonly SessionEvent[];
  readonly notedSince: number;
  readonly ephemeralPaths: string[];
} | null {
  const { core, timelines, history, canRead, canSeePath } = context;
  const timeline = timelines.get(id);
  const isOpen = isSessionOpen(id, core);
  const endedSession = isOpen ? undefined : history.find(id);
  if (!isOpen && timeline === null && endedSession === undefined) return null;
  const row = endedSession === undefined ? toSessionRow(id, context) : toEndedRow(endedSession);
  const { connectedAt } = row;
  const { entries = [], address = null } = timeline ?? {};
  // If the session connected before recording started, synthesize its `connected` event.
  const hasStartEvent = entries.some(
    ({ sessionEvent: { event } }) => event === "created" || event === "connected",
  );
  const startEvents: SessionEvent[] =
    hasStartEvent || connectedAt === undefined ? [] : [{ at: connectedAt, event: "connected" }];
  // If a path is hidden in one event, hide it in all events, because a watch may have been set before the ACL
  // was restricted.
  const hiddenPaths = new Set(
    entries.flatMap(({ sessionEvent: { path }, acls }) =>
      path === undefined || canSeePath(path, acls) ? [] : [path],
    ),
  );
  const visibleEvents = entries.map(({ sessionEvent }) => {
    const { path, ...eventWithoutPath } = sessionEvent;
    return path === undefined || !hiddenPaths.has(path) ? sessionEvent : eventWithoutPath;
  });
  return {
    session: isOpen ? row : { ...(address === null ? {} : { address }), ...row, state: "ended" },
    timeline: [...startEvents, ...visibleEvents],
    notedSince: timelines.startedAt ?? core.clock.wallMs,
    ephemeralPaths: core.tree.getEphemeralBatch(id, maxEphemeralPaths).filter(canRead),
  };
}

type WatcherRow = Extract<QueryResponse, { readonly watchers: unknown }>["watchers"][number];

function listWatchers(
  path: string,
  { core: { watches }, ownSessionId, canSeeSessions }: QueryContext,
): Pick<Extract<QueryResponse, { readonly watchers: unknown }>, "watchers" | "total"> {
  const allWatches = [
    ...watches.data.getWatchers(path).flatMap(([watcher, modes]) => getWatchKinds(watcher, modes, "data")),
    // Persistent watches are in both tables, so take only standard watches from the child table.
    ...watches.child
      .getWatchers(path)
      .flatMap(([watcher, modes]) => getWatchKinds(watcher, modes & WatcherMode.STANDARD, "children")),
  ];
  const visibleWatches = canSeeSessions
    ? allWatches
    : allWatches.filter(([{ sessionId }]) => sessionId === ownSessionId);
  const watchers = visibleWatches.slice(0, maxRowsPerResponse).map(([watcher, watchKind]) => {
    return {
      session: formatHex(watcher.sessionId),
      address: formatClientAddress(watcher) ?? "",
      waitsFor: watchKind,
    };
  });
  return { total: new Set(allWatches.map(([watcher]) => watcher)).size, watchers };
}

function getWatchKinds(
  connection: ClientConnection,
  modes: number,
  standardKind: "data" | "children",
): [ClientConnection, WatcherRow["waitsFor"]][] {
  const kindsByMode = [
    [WatcherMode.STANDARD, standardKind],
    [WatcherMode.PERSISTENT, "all"],
    [WatcherMode.PERSISTENT_RECURSIVE, "below"],
  ] as const;
  return kindsByMode.filter(([mode]) => (modes & mode) !== 0).map(([, watchKind]) => [connection, watchKind]);
}

/** Returns the effective configuration with secrets redacted. */
export function listSettings({ source }: ServerConfig): ConfigurationResponse["settings"] {
  return Array.from(source.effective, ([key, { value, origin }]) => ({
    key,
    value: findSettingSpec(key)?.isSecret === true && value !== "" ? "***" : redactValue(key, value),
    from: origin,
  }));
}
