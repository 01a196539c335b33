import { useSignal, type Signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { SessionEvent, SessionRow } from "../../messages/feed.ts";
import { FilterField, Icon, UnreachableNotice } from "../components.tsx";
import { feeds, isStandalone, localFeed, type MemberWithFeed } from "../feedClient.ts";
import { formatCount, formatMs, formatNumber, formatPath, formatStaleNotice, formatTime } from "../format.ts";
import { buildHref, buildZnodeHref, navigate, route } from "../router.ts";
import { useMemberQueries } from "../useQuery.ts";
import { useVirtualRows } from "../virtualRows.ts";
import { EndedSessions, EndFacts, mergeEnds } from "./endedSessions.tsx";
import {
  filterSessions,
  maxListedSessions,
  mergeRemoteSessions,
  normalizeSessionFilter,
  SessionLoader,
  type SessionList,
} from "./loader.ts";

interface SortOrder {
  readonly column: SessionColumn;
  readonly isDescending: boolean;
}

interface SessionTableProps {
  readonly rows: readonly SessionRow[];
  readonly order: Signal<SortOrder>;
  /** The ID of the session whose details are displayed next to the table. */
  readonly selectedId: string | undefined;
}

/** A virtualized table for thousands of sessions. Only the visible rows are rendered. */
function SessionTable({ rows, order, selectedId }: SessionTableProps): JSX.Element {
  const containerRef = useRef<HTMLDivElement>(null);
  const virtualRange = useVirtualRows(containerRef, "tbody tr:not(.gap)", 34);
  const [startIndex, endIndex] = [
    Math.min(virtualRange.first, rows.length),
    Math.min(virtualRange.end, rows.length),
  ];
  return (
    <div class="sessions-scroll" ref={containerRef}>
      <table aria-label="Sessions" aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {sessionColumns.map((column) => (
              <SortableHeader key={column.title} column={column} order={order} />
            ))}
          </tr>
        </thead>
        <tbody>
          <SpacerRow heightPx={startIndex * virtualRange.rowPx} />
          {rows.slice(startIndex, endIndex).map((row, i) => (
            <tr
              key={row.id}
              aria-rowindex={startIndex + i + 2}
              class={row.id === selectedId ? "chosen" : ""}
              onClick={() => navigate("sessions", [row.id])}
            >
              <td>
                <a class="mono" href={buildHref("sessions", [row.id])} aria-current={row.id === selectedId}>
                  {row.id}
                </a>{" "}
                {row.isOwn && <span class="badge">this console</span>}
              </td>
              {sessionColumns.slice(1).map((column) => (
                <td key={column.title} class={column.formatValue === undefined ? "" : "number"}>
                  {formatCell(column, row)}
                </td>
              ))}
            </tr>
          ))}
          <SpacerRow heightPx={(rows.length - endIndex) * virtualRange.rowPx} />
        </tbody>
      </table>
    </div>
  );
}

/** Takes up the space of the rows that are not rendered. */
function SpacerRow({ heightPx }: { heightPx: number }): JSX.Element | null {
  if (heightPx <= 0) return null;
  return (
    <tr aria-hidden="true" class="gap">
      <td colSpan={sessionColumns.length} style={{ height: `${heightPx}px` }} />
    </tr>
  );
}

function SortableHeader({ column, order }: { column: SessionColumn; order: Signal<SortOrder> }): JSX.Element {
  const { column: sortColumn, isDescending } = order.value;
  const isSorted = sortColumn === column;
  return (
    <th
      scope="col"
      class={column.formatValue === undefined ? "" : "number"}
      aria-sort={isSorted ? (isDescending ? "descending" : "ascending") : undefined}
    >
      <button
        type="button"
        class="quiet"
        // Numeric columns start in descending order, because the largest values matter most.
        onClick={() =>
          (order.value = {
            column,
            isDescending: isSorted ? !isDescending : column.formatValue !== undefined,
          })
        }
      >
        {column.title}
        {isSorted && <span aria-hidden="true">{isDescending ? "↓" : "↑"}</span>}
      </button>
    </th>
  );
}

/** A sortable column of the session table. */
interface SessionColumn {
  readonly title: string;
  /** Returns the cell value, or undefined if it is known only to another member. */
  readonly getValue: (row: SessionRow) => string | number | undefined;
  /** Formats the value of a numeric column. */
  readonly formatValue?: (value: number) => string;
}

/** All columns, from left to right. */
const sessionColumns: readonly SessionColumn[] = [
  { title: "Session", getValue: ({ id }) => id },
  { title: "State", getValue: formatSessionState },
  { title: "Client", getValue: ({ address }) => address },
  { title: "Ephemerals", getValue: (row) => row.ephemerals, formatValue: formatNumber },
  { title: "Watches", getValue: (row) => row.watches, formatValue: formatNumber },
  { title: "Requests", getValue: (row) => row.received, formatValue: formatNumber },
  { title: "Latency", getValue: (row) => row.averageLatencyMs, formatValue: formatMs },
  { title: "Timeout", getValue: (row) => row.timeoutMs || undefined, formatValue: formatMs },
];

/** Formats one cell of a session's row. */
function formatCell({ getValue, formatValue = String }: SessionColumn, row: SessionRow): string {
  const cellValue = getValue(row) ?? "–";
  return typeof cellValue === "number" ? formatValue(cellValue) : cellValue;
}

/** Returns the rows sorted by a column. The sort is stable. */
function sortSessions(
  rows: readonly SessionRow[],
  { getValue, formatValue }: SessionColumn,
  isDescending: boolean,
): readonly SessionRow[] {
  const sign = isDescending ? -1 : 1;
  const missingValue = formatValue === undefined ? "" : -1;
  return rows.toSorted((a, b) => {
    const [left, right] = [getValue(a) ?? missingValue, getValue(b) ?? missingValue];
    return left === right ? 0 : left < right ? -sign : sign;
  });
}

/**
 * Formats a session's connection state. In an ensemble, an `away` session may be connected to another member.
 */
function formatSessionState({ state, via: viaMemberId }: Pick<SessionRow, "state" | "via">): string {
  if (state !== "away") return state;
  if (isStandalone.value) return "disconnected";
  return viaMemberId === undefined ? "not on this member" : `on member ${viaMemberId}`;
}

const refreshIntervalMs = 1000;

/** Shows one session's details, ephemeral znodes and timeline. */
function SessionPanel({ id }: { id: string }): JSX.Element {
  const queries = useMemberQueries("session", { id }, refreshIntervalMs);
  const localQuery = queries.find(({ feed }) => feed === localFeed);
  const successfulQueries = queries.filter(({ response, error }) => response !== null && error === null);
  // Prefer the member that holds the connection, then the member that last held it.
  const preferredQuery =
    successfulQueries.find(({ response }) => response?.session.state === "connected") ??
    successfulQueries.find(({ response }) => response?.session.address !== undefined) ??
    (localQuery?.error === null ? localQuery : (successfulQueries.at(0) ?? localQuery));
  const { id: sourceMemberId = 0, response = null, updatedAt = 0, error = null } = preferredQuery ?? {};
  const endedRow = mergeEnds(successfulQueries.flatMap((query) => query.response?.session ?? []));
  const session = endedRow ?? response?.session;
  const ephemeralPaths = (localQuery?.response ?? response)?.ephemeralPaths ?? [];
  const omittedCount = (session?.ephemerals ?? 0) - ephemeralPaths.length;
  const events = queries.flatMap(({ id: memberId, response: memberResponse }) =>
    (memberResponse?.timeline ?? []).map((entry) => (queries.length > 1 ? { ...entry, memberId } : entry)),
  );
  const timeline = buildTimeline(events);
  const panelRef = useRef<HTMLElement>(null);
  useLayoutEffect(() => () => restoreRowFocus(panelRef.current, id), []);
  return (
    <aside ref={panelRef} class="panel sessions-panel" aria-label={`Session ${id}`}>
      <header>
        <h2 class="mono">{id}</h2>
        <a href={buildHref("sessions")} aria-label="Close">
          <Icon path="m5 5 10 10M15 5 5 15" />
        </a>
      </header>
      {error !== null && (
        <p class="note warning">{formatStaleNotice(error, response === null ? null : updatedAt)}</p>
      )}
      {response && session && (
        <>
          <dl class="facts">
            <dt>State</dt>
            <dd>
              {formatSessionState(
                preferredQuery !== localQuery && session.state === "connected"
                  ? { state: "away", via: sourceMemberId }
                  : session,
              )}
            </dd>
            <dt>Client</dt>
            <dd>{session.address ?? "unknown"}</dd>
            {endedRow && <EndFacts row={endedRow} />}
            <dt>Timeout</dt>
            <dd>{session.timeoutMs === 0 ? "unknown" : formatMs(session.timeoutMs)}</dd>
            <dt>Ephemerals</dt>
            <dd>
              {session.ephemerals === 0 && "none"}
              {ephemeralPaths.map((path) => (
                <a key={path} class="mono" href={buildZnodeHref(path)}>
                  {formatPath(path)}
                </a>
              ))}
              {omittedCount > 0 &&
                `${ephemeralPaths.length > 0 ? "and " : ""}${formatNumber(omittedCount)} more`}
            </dd>
          </dl>
          <h3>Timeline</h3>
          {session.state === "away" && !isStandalone.value && (
            <p class="faint">Activity on other members may be missing.</p>
          )}
          <ol class="sessions-moments" aria-label="Timeline">
            {timeline.toReversed().map((entry, i) => (
              <TimelineItem key={timeline.length - i} entry={entry} />
            ))}
          </ol>
          {!timeline.some(({ event }) => event === "created") && (
            <p class="faint">
              Events before {formatTime(response.notedSince)} were not recorded, because no console was open.
            </p>
          )}
        </>
      )}
    </aside>
  );
}

/** A session event and, in an ensemble, the member that recorded it. */
type TimelineEntry = SessionEvent & { readonly memberId?: number };

/**
 * Sorts the events by time and keeps a single `closed` or `expired` event. Every member records the end of a
 * session, but only the leader knows whether the session expired.
 */
function buildTimeline(events: readonly TimelineEntry[]): TimelineEntry[] {
  const endEvent =
    events.find(({ event }) => event === "expired") ?? events.find(({ event }) => event === "closed");
  return events
    .filter((entry) => entry === endEvent || (entry.event !== "closed" && entry.event !== "expired"))
    .toSorted((a, b) => a.at - b.at);
}

/** Returns focus to the session's row if the closing panel contains the focused element. */
function restoreRowFocus(panel: HTMLElement | null, id: string): void {
  if (panel?.contains(document.activeElement) !== true) return;
  document
    .querySelector<HTMLElement>(`td a[href="${buildHref("sessions", [id])}"]`)
    ?.focus({ preventScroll: true });
}

/** The label and tone for each kind of session event. */
const timelineLabels: Readonly<Record<SessionEvent["event"], readonly [text: string, tone: string]>> = {
  created: ["session created", ""],
  connected: ["connected", "good"],
  disconnected: ["disconnected", "warning"],
  silent: ["unresponsive", "warning"],
  heard: ["responsive again", "good"],
  moved: ["moved to another member", ""],
  watchSet: ["watch set", "watch"],
  watchFired: ["watch fired", "watch"],
  closed: ["session closed", ""],
  expired: ["expired", "bad"],
};

function TimelineItem({ entry }: { entry: TimelineEntry }): JSX.Element {
  const [text, tone] = timelineLabels[entry.event];
  return (
    <li class={tone}>
      <time>{formatTime(entry.at)}</time>
      <div>
        {text} {entry.path !== undefined && <code>{formatPath(entry.path)}</code>}
        {entry.memberId !== undefined && entry.event !== "closed" && (
          <span class="faint">{` (member ${entry.memberId})`}</span>
        )}
        {entry.why !== undefined && <p class="faint">{entry.why}</p>}
      </div>
    </li>
  );
}

/** Lists the sessions on all members. The route selects the session whose timeline is displayed. */
export function SessionsView(): JSX.Element {
  const filter = useSignal("");
  const order = useSignal({ column: sessionColumns[0], isDescending: false });
  const filterText = normalizeSessionFilter(filter.value);
  const members = useSessionLists(filterText);
  const localMember = members.find(({ feed }) => feed === localFeed);
  const lists = members.map(({ feed, list, error }) => (feed === localFeed || error === null ? list : null));
  const list = useMemo(() => {
    // If the local member is down, the other members still report their sessions.
    const baseList = localMember?.list ?? lists.find((memberList) => memberList !== null) ?? null;
    if (baseList === null) return null;
    const localMatches =
      baseList === localMember?.list ? filterSessions(baseList, filterText) : { rows: [], matching: 0 };
    const remoteRows = lists.map(
      (memberList, i) =>
        [
          members[i].id,
          memberList === null || memberList === localMember?.list
            ? []
            : filterSessions(memberList, filterText).rows,
        ] as const,
    );
    const rows = sortSessions(
      mergeRemoteSessions(localMatches.rows, remoteRows),
      order.value.column,
      order.value.isDescending,
    );
    const matchCount = Math.max(localMatches.matching, rows.length);
    return {
      ...baseList,
      rows: rows.slice(0, maxListedSessions),
      matching: matchCount,
      total: Math.max(matchCount, baseList.total),
    };
  }, [filterText, order.value, ...lists]);
  const selectedId = route.value.segments[0];
  return (
    <div class="page full">
      <div class="panel">
        <header>
          <h2>Sessions</h2>
          <FilterField text={filter} hint="session or address" />
        </header>
        <SessionTable rows={list?.rows ?? []} order={order} selectedId={selectedId} />
        <EndedSessions filter={filterText} />
        <footer>
          <p role="status">{formatFooter(list, localMember?.error ?? null)}</p>
          <UnreachableNotice members={members} />
        </footer>
      </div>
      {selectedId !== undefined && <SessionPanel key={selectedId} id={selectedId} />}
    </div>
  );
}

/** A member's latest session list, and the error if the last refresh failed. */
type MemberSessions = MemberWithFeed & { readonly list: SessionList | null; readonly error: string | null };

/**
 * Loads all sessions from the local member. From each remote member, loads only the sessions connected to
 * that member.
 */
function useSessionLists(filterText: string): readonly MemberSessions[] {
  const loaders = useMemo(
    () =>
      feeds.value.map(({ id, feed }) => {
        const loader = new SessionLoader((params) =>
          feed.query("sessions", { ...params, isHere: feed !== localFeed }),
        );
        return { id, feed, loader };
      }),
    [feeds.value],
  );
  useEffect(() => () => loaders.forEach(({ loader }) => loader.close()), [loaders]);
  const connectedLoaders = loaders.filter(({ feed }) => feed.connectCount.value > 0);
  useEffect(
    () => connectedLoaders.forEach(({ loader }) => loader.load(filterText)),
    [loaders, filterText, connectedLoaders.length],
  );
  return loaders.map(({ id, feed, loader }) => ({
    id,
    feed,
    list: loader.list.value,
    error: loader.error.value,
  }));
}

function formatFooter(list: SessionList | null, error: string | null): string {
  if (error !== null) return formatStaleNotice(error, list?.at ?? null);
  if (list === null) return "Loading…";
  const { matching: matchCount, total } = list;
  const totalText = formatCount(total, "session");
  const countText = matchCount === total ? totalText : `${formatNumber(matchCount)} of ${totalText}`;
  return matchCount > maxListedSessions
    ? `${countText}. Showing the first ${formatNumber(maxListedSessions)}. Use the filter to find other sessions.`
    : countText;
}
