import { signal } from "@preact/signals";
import { errorText } from "../../core/thrown.ts";
import type { AskSessions, SessionRow, SessionsAnswer } from "../../core/stats/feedForm.ts";

/** Sessions that the page sorts and shows. With more, a filter finds the others. */
export const sessionsMax = 10_000;
/** What the server gives at a time. */
const pageSize = 200;
const refreshMs = 5000;
/** Whatever was in the way of a reading may be over. */
const retryMs = 1000;
/** A pause of so many ms ends what somebody types. */
const typingMs = 300;
/** The server answers some questions a second. */
const pauseMs = 100;

/** What the server has said last. */
export interface SessionList {
  /** What it was asked for: a part of the id or of the address. Empty for all. */
  readonly filter: string;
  readonly rows: readonly SessionRow[];
  /** When it said so, in ms since 1970. */
  readonly at: number;
  readonly matching: number;
  readonly total: number;
}

/** Asks the server for some sessions. */
type Asker = (question: Omit<AskSessions, "ask" | "what">) => Promise<SessionsAnswer>;

/** Reads the sessions of the server, again and again while a view shows them. */
export class SessionReader {
  /** Null until the server has answered. */
  readonly list = signal<SessionList | null>(null);
  readonly error = signal<string | null>(null);
  readonly #ask: Asker;
  /** The current reading. An earlier one ends when it finds that it was replaced. */
  #run: { readonly filter: string } | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(ask: Asker) {
    this.#ask = ask;
  }

  /** Reads the sessions, those with a part of their id or address if there are more than the page keeps. */
  read(filter: string): void {
    const list = this.list.value;
    const run = { filter: list !== null && knows(list, filter) ? list.filter : filter };
    if (run.filter === this.#run?.filter) return;
    this.close();
    this.#run = run;
    if (list === null) void this.#read(run);
    else this.#timer = setTimeout(() => void this.#read(run), typingMs);
  }

  close(): void {
    this.#run = null;
    clearTimeout(this.#timer);
  }

  async #read(run: { readonly filter: string }): Promise<void> {
    const { filter } = run;
    const wasLost = this.error.value !== null;
    const byId = new Map<string, SessionRow>();
    try {
      for (let from = 0; ; from += pageSize) {
        const { sessions, matching, total } = await this.#ask({ from, count: pageSize, filter });
        if (run !== this.#run) return;
        // Sessions come and go between two answers, which may move one into the next page.
        for (const row of sessions) byId.set(row.id, row);
        const isWhole = sessions.length === 0 || from + pageSize >= Math.min(matching, sessionsMax);
        // The first rows are there at once; later on, a table that shrinks and grows would be of no use.
        if (isWhole || this.list.value === null)
          this.list.value = { filter, rows: [...byId.values()], at: Date.now(), matching, total };
        if (isWhole) break;
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
        // Whoever has left or typed on in the pause needs no further page.
        if (run !== this.#run) return;
      }
      this.error.value = null;
    } catch (error) {
      if (run !== this.#run) return;
      this.error.value = errorText(error);
    }
    // After an outage, clients are still on their way back.
    const pause = this.error.value === null && !wasLost ? refreshMs : retryMs;
    this.#timer = setTimeout(() => void this.#read(run), pause);
  }
}

/** Whether a list has all sessions that match a filter. */
function knows({ filter: asked, matching }: SessionList, filter: string): boolean {
  return filter.includes(asked) && matching <= sessionsMax;
}

/** Returns those of a list that match a filter, and how many the server has. */
export function found(list: SessionList, filter: string): Pick<SessionList, "rows" | "matching"> {
  const rows = list.rows.filter(
    ({ id, address }) => id.includes(filter) || address?.includes(filter) === true,
  );
  return { rows, matching: list.filter !== filter && knows(list, filter) ? rows.length : list.matching };
}

/**
 * Joins the sessions that the page's own member knows with those that are connected to other members. Only
 * the member with the connection knows its address, watches and latency.
 */
export function withOthers(
  own: readonly SessionRow[],
  others: readonly (readonly [member: number, rows: readonly SessionRow[]])[],
): SessionRow[] {
  const byId = new Map(own.map((row) => [row.id, row]));
  for (const [via, rows] of others)
    for (const row of rows) {
      const known = byId.get(row.id);
      // A session that has moved is still connected to its former member for a while.
      if ((known?.connectedAt ?? 0) < (row.connectedAt ?? 0))
        byId.set(row.id, { ...row, state: "away", via });
    }
  return [...byId.values()];
}
