import { formatHex, parseHex } from "../../../protocol/longs.ts";
import type {
  Answer,
  AskSession,
  AskSessions,
  AskWatchers,
  ConfigurationAnswer,
  SessionMoment,
  SessionRow,
} from "../../core/stats/feedForm.ts";
import type { ClientConnection } from "../../core/server/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { WatcherMode } from "../../core/watches/watcher.ts";
import { shownValue } from "../admin/secrets.ts";
import { findKey } from "../config/findKey.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import type { PathAcls } from "./pathAcls.ts";
import { heardMs, type SessionBook } from "./sessionBook.ts";
import { learnerOf } from "./txnWatch.ts";

const rowsMax = 200;
const ephemeralsMax = 100;
/**
 * Above this count, sessions are listed in creation order because sorting them would stall client requests.
 */
const sortedMax = 10_000;
/**
 * Maximum number of search results cached for subsequent queries. The console does not display more than
 * this.
 */
const keptMax = 10_000;

/** The result of a search across all sessions. */
export interface FoundSessions {
  readonly core: ZooKeeperServer;
  readonly filter: string;
  readonly isHere: boolean;
  readonly ids: readonly bigint[];
  readonly matching: number;
  readonly total: number;
}

/** The server state and the requesting page's context needed to respond to a query. */
export interface AnswerSource {
  readonly core: ZooKeeperServer;
  readonly book: SessionBook;
  /** The page's most recent session search. */
  readonly search: { last: FoundSessions | null };
  /** The ID of the page's own session. */
  readonly ownId: bigint;
  /** Whether the page is allowed to see other sessions. */
  readonly seesSessions: boolean;
  /** Returns true if the page can discover and read the znode. Returns false if the znode does not exist. */
  mayRead(path: string): boolean;
  /**
   * Returns true if the page may see a path, based on the ACLs in effect when the event on that path
   * occurred.
   */
  knew(path: string, then: PathAcls | null): boolean;
}

/** Responds to an already validated query that requires the server to have a role. */
export function answerTo(question: AskSessions | AskSession | AskWatchers, source: AnswerSource): Answer {
  const { ask: answer } = question;
  switch (question.what) {
    case "sessions":
      return { answer, ...listSessions(question, source) };
    case "session": {
      const id = parseHex(question.id);
      const found = id === null ? null : oneSession(id, source);
      return found === null
        ? { answer, error: `session ${question.id} was not found on this server` }
        : { answer, ...found };
    }
    case "watchers":
      if (!source.mayRead(question.path))
        return {
          answer,
          error: "this znode does not exist, or the console's session may not read it",
        };
      return { answer, path: question.path, ...watchersOf(question.path, source) };
  }
}

function listSessions(
  { from, count, filter, isHere = false }: AskSessions,
  source: AnswerSource,
): { readonly matching: number; readonly total: number; readonly sessions: SessionRow[] } {
  const { core, search } = source;
  const end = from + Math.min(count, rowsMax);
  const { last } = search;
  const isSame = last?.core === core && last.filter === filter && last.isHere === isHere;
  const found = isSame && from > 0 && end <= keptMax ? last : findSessions(filter, isHere, core);
  // Cache the result for pagination, so that only the page's first query scans all sessions.
  search.last = { ...found, ids: found.ids.slice(0, keptMax) };
  const sessions = found.ids.slice(from, end).filter((id) => isOpen(id, core));
  return { matching: found.matching, total: found.total, sessions: sessions.map((id) => rowOf(id, source)) };
}

function findSessions(filter: string, isHere: boolean, core: ZooKeeperServer): FoundSessions {
  const connections = new Map<bigint, ClientConnection>();
  for (const connection of core.connections)
    if (connection.session !== null) connections.set(connection.sessionId, connection);
  const all = Array.from(new Set([...(isHere ? [] : core.timeouts.keys()), ...connections.keys()]));
  if (all.length <= sortedMax) all.sort((a, b) => (a < b ? -1 : 1));
  const matches = (id: bigint): boolean =>
    formatHex(id).includes(filter) || addressOf(connections.get(id))?.includes(filter) === true;
  const ids = filter === "" ? all : all.filter(matches);
  return { core, filter, isHere, ids, matching: ids.length, total: all.length };
}

function isOpen(id: bigint, { timeouts, sessions }: ZooKeeperServer): boolean {
  return timeouts.has(id) || sessions.get(id) !== undefined;
}

function addressOf(connection: ClientConnection | undefined | null): string | undefined {
  return connection === undefined || connection === null
    ? undefined
    : `${connection.origin.remoteAddress}:${connection.origin.remotePort}`;
}

function rowOf(id: bigint, { core, ownId, book }: AnswerSource): SessionRow {
  const connection = core.sessions.get(id)?.connection ?? null;
  const ephemerals = core.tree.ephemeralCountOf(id);
  const isOwn = id === ownId;
  if (connection === null) {
    const timeoutMs = core.timeouts.get(id) ?? book.get(id)?.timeoutMs ?? 0;
    const via = learnerOf(id, core);
    return {
      id: formatHex(id),
      state: "away",
      ...(via === null ? {} : { via }),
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
    address: addressOf(connection) ?? "",
    timeoutMs,
    connectedAt: establishedMs,
    heardAt: clock.wallMs - Math.max(0, clock.monotonicMs - heardMs(connection, clock)),
    received: stats.packetsReceived,
    sent: stats.packetsSent,
    outstanding,
    averageLatencyMs: stats.avgLatencyMs,
    maxLatencyMs: stats.maxLatencyMs,
    ephemerals,
    watches: watches.data.countOf(connection) + watches.child.countOf(connection),
    isOwn,
  };
}

function oneSession(
  id: bigint,
  source: AnswerSource,
): {
  readonly session: SessionRow;
  readonly timeline: readonly SessionMoment[];
  readonly notedSince: number;
  readonly ephemeralPaths: string[];
} | null {
  const { core, book, mayRead, knew } = source;
  const page = book.get(id);
  const isThere = isOpen(id, core);
  if (!isThere && page === null) return null;
  const row = rowOf(id, source);
  const { connectedAt } = row;
  const { moments = [], address = null } = page ?? {};
  // Events from before the console started recording are only partially known.
  const isBegun = moments.some(({ moment: { event } }) => event === "created" || event === "connected");
  const begin: SessionMoment[] =
    isBegun || connectedAt === undefined ? [] : [{ at: connectedAt, event: "connected" }];
  // A session may have watched a path before an ACL was set that hides its name.
  const kept = new Set(
    moments.flatMap(({ moment: { path }, acls }) => (path === undefined || knew(path, acls) ? [] : [path])),
  );
  const shown = moments.map(({ moment }) => {
    const { path, ...rest } = moment;
    return path === undefined || !kept.has(path) ? moment : rest;
  });
  return {
    session: isThere ? row : { ...row, state: "ended", ...(address === null ? {} : { address }) },
    timeline: [...begin, ...shown],
    notedSince: book.since ?? core.clock.wallMs,
    ephemeralPaths: core.tree.someEphemeralsOf(id, ephemeralsMax).filter(mayRead),
  };
}

type WatcherRow = Extract<Answer, { readonly watchers: unknown }>["watchers"][number];

function watchersOf(
  path: string,
  { core: { watches }, ownId, seesSessions }: AnswerSource,
): Pick<Extract<Answer, { readonly watchers: unknown }>, "watchers" | "total"> {
  const all = [
    ...watches.data.watchersOf(path).flatMap(([watcher, modes]) => kindsOf(watcher, modes, "data")),
    // Persistent watches are in both tables.
    ...watches.child
      .watchersOf(path)
      .flatMap(([watcher, modes]) => kindsOf(watcher, modes & WatcherMode.STANDARD, "children")),
  ];
  const shown = seesSessions ? all : all.filter(([{ sessionId }]) => sessionId === ownId);
  const watchers = shown.slice(0, rowsMax).map(([watcher, waitsFor]) => {
    return { session: formatHex(watcher.sessionId), address: addressOf(watcher) ?? "", waitsFor };
  });
  return { total: new Set(all.map(([watcher]) => watcher)).size, watchers };
}

function kindsOf(
  connection: ClientConnection,
  modes: number,
  standard: "data" | "children",
): [ClientConnection, WatcherRow["waitsFor"]][] {
  const kinds = [
    [WatcherMode.STANDARD, standard],
    [WatcherMode.PERSISTENT, "all"],
    [WatcherMode.PERSISTENT_RECURSIVE, "below"],
  ] as const;
  return kinds.filter(([mode]) => (modes & mode) !== 0).map(([, waitsFor]) => [connection, waitsFor]);
}

/** Returns the effective configuration with secrets redacted. */
export function settingsOf({ source }: ServerConfig): ConfigurationAnswer["settings"] {
  return Array.from(source.effective, ([key, { value, origin }]) => ({
    key,
    value: findKey(key)?.secret === true && value !== "" ? "***" : shownValue(key, value),
    from: origin,
  }));
}
