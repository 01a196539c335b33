import { signal } from "@preact/signals";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import type { SessionRow, SessionsQuery, SessionsResponse } from "../../messages/feed.ts";

/** Maximum number of sessions that the console sorts and displays. Use a filter to find the rest. */
export const maxListedSessions = 10_000;
/** Maximum number of sessions per response. */
const pageSize = 200;
const refreshIntervalMs = 5000;
/** Delay before a retry. It is short, because the failure may be transient. */
const retryDelayMs = 1000;
/** Debounce delay for the filter input. */
const debounceMs = 300;
/** Delay between pages, because the server rate-limits queries. */
const pageDelayMs = 100;

/** The most recently loaded list of sessions. */
export interface SessionList {
  /** The filter that was sent to the server: a substring of the ID or address. Empty for all sessions. */
  readonly filter: string;
  readonly rows: readonly SessionRow[];
  /** Time of the response, in ms since the epoch. */
  readonly at: number;
  readonly matching: number;
  readonly total: number;
}

/** Queries the server for one page of sessions. */
type SessionPageFetcher = (params: Omit<SessionsQuery, "ask" | "what">) => Promise<SessionsResponse>;

/** Periodically loads a server's sessions while a view displays them. */
export class SessionLoader {
  /** Null until the server has responded. */
  readonly list = signal<SessionList | null>(null);
  readonly error = signal<string | null>(null);
  readonly #fetchPage: SessionPageFetcher;
  /** The load in progress. Replacing this object cancels the previous load. */
  #activeLoad: { readonly filter: string } | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(fetchPage: SessionPageFetcher) {
    this.#fetchPage = fetchPage;
  }

  /**
   * Starts loading sessions. The filter is sent to the server only if the loaded list may be missing matches.
   */
  load(filter: string): void {
    const list = this.list.value;
    const load = { filter: list !== null && hasAllMatches(list, filter) ? list.filter : filter };
    if (load.filter === this.#activeLoad?.filter) return;
    this.close();
    this.#activeLoad = load;
    if (list === null) void this.#fetchPages(load);
    else this.#timer = setTimeout(() => void this.#fetchPages(load), debounceMs);
  }

  close(): void {
    this.#activeLoad = null;
    clearTimeout(this.#timer);
  }

  async #fetchPages(load: { readonly filter: string }): Promise<void> {
    const { filter } = load;
    const hadError = this.error.value !== null;
    const rowsById = new Map<string, SessionRow>();
    try {
      for (let offset = 0; ; offset += pageSize) {
        const {
          sessions,
          matching: matchCount,
          total,
        } = await this.#fetchPage({ from: offset, count: pageSize, filter });
        if (load !== this.#activeLoad) return;
        // Sessions are created and closed between responses, so the same session can appear on two pages.
        for (const row of sessions) rowsById.set(row.id, row);
        const isLastPage =
          sessions.length === 0 || offset + pageSize >= Math.min(matchCount, maxListedSessions);
        // Show the first page immediately on the initial load. On later loads, wait for all pages so that the
        // table does not shrink and grow.
        if (isLastPage || this.list.value === null)
          this.list.value = {
            filter,
            rows: [...rowsById.values()],
            at: Date.now(),
            matching: matchCount,
            total,
          };
        if (isLastPage) break;
        await new Promise((resolve) => setTimeout(resolve, pageDelayMs));
        // Skip the remaining pages if the view was closed or the filter changed during the delay.
        if (load !== this.#activeLoad) return;
      }
      this.error.value = null;
    } catch (error) {
      if (load !== this.#activeLoad) return;
      this.error.value = getErrorMessage(error);
    }
    // Refresh sooner after an outage, because clients are still reconnecting.
    const delayMs = this.error.value === null && !hadError ? refreshIntervalMs : retryDelayMs;
    this.#timer = setTimeout(() => void this.#fetchPages(load), delayMs);
  }
}

/**
 * Converts the user's input to the format in which servers report IDs and addresses. Client libraries print
 * session IDs in decimal, which takes more digits than the 16 of a hexadecimal ID.
 */
export function normalizeSessionFilter(input: string): string {
  const text = input.trim().toLowerCase();
  return /^-?\d{17,20}$/.test(text) ? formatHex(BigInt.asIntN(64, BigInt(text))) : text;
}

/** Returns whether a list contains every session that matches a filter. */
function hasAllMatches({ filter: listFilter, matching: matchCount }: SessionList, filter: string): boolean {
  return filter.includes(listFilter) && matchCount <= maxListedSessions;
}

/** Returns the rows that match a filter, and the number of matches on the server. */
export function filterSessions(list: SessionList, filter: string): Pick<SessionList, "rows" | "matching"> {
  const rows = list.rows.filter(
    ({ id, address }) => id.includes(filter) || address?.includes(filter) === true,
  );
  return {
    rows,
    matching: list.filter !== filter && hasAllMatches(list, filter) ? rows.length : list.matching,
  };
}

/**
 * Merges the local member's sessions with those connected to remote members. Only the member that holds the
 * connection knows its address, watches and latency.
 */
export function mergeRemoteSessions(
  localRows: readonly SessionRow[],
  remoteRows: readonly (readonly [memberId: number, rows: readonly SessionRow[]])[],
): SessionRow[] {
  const rowsById = new Map(localRows.map((row) => [row.id, row]));
  for (const [memberId, rows] of remoteRows)
    for (const row of rows) {
      const existingRow = rowsById.get(row.id);
      // Prefer the newest connection. After a session moves, the previous member may still report the old
      // connection.
      if ((existingRow?.connectedAt ?? 0) < (row.connectedAt ?? 0))
        rowsById.set(row.id, { ...row, state: "away", via: memberId });
    }
  return [...rowsById.values()];
}
