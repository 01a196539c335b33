import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { formatStale, numberText, counted } from "../timeWords.ts";
import { feeds, type FedMember } from "../leaderFeed.ts";
import { Unasked } from "../memberNotes.tsx";
import { ownFeed } from "../pageFeed.ts";
import { route } from "../pageRoute.ts";
import { FilterField } from "../parts.tsx";
import { SessionPanel } from "./sessionPanel.tsx";
import { SessionTable, sessionColumns, sorted } from "./sessionTable.tsx";
import { found, SessionReader, sessionsMax, withOthers, type SessionList } from "./sessionList.ts";

/** Who is connected, to any member. The address names the session whose timeline is shown. */
export function SessionsView(): JSX.Element {
  const filter = useSignal("");
  const order = useSignal({ column: sessionColumns[0], isDescending: false });
  const text = filter.value.trim();
  const members = useLists(text);
  const own = members.find(({ feed }) => feed === ownFeed);
  const lists = members.map(({ feed, list, error }) => (feed === ownFeed || error === null ? list : null));
  const list = useMemo(() => {
    // If the page's own member is down, the other members still report their sessions.
    const base = own?.list ?? lists.find((each) => each !== null) ?? null;
    if (base === null) return null;
    const here = base === own?.list ? found(base, text) : { rows: [], matching: 0 };
    const others = lists.map(
      (each, i) =>
        [members[i].id, each === null || each === own?.list ? [] : found(each, text).rows] as const,
    );
    const rows = sorted(withOthers(here.rows, others), order.value.column, order.value.isDescending);
    const matching = Math.max(here.matching, rows.length);
    return {
      ...base,
      rows: rows.slice(0, sessionsMax),
      matching,
      total: Math.max(matching, base.total),
    };
  }, [text, order.value, ...lists]);
  const chosen = route.value.parts[0];
  return (
    <div class="page full">
      <div class="panel">
        <header>
          <h2>Sessions</h2>
          <FilterField text={filter} hint="session or address" />
        </header>
        <SessionTable rows={list?.rows ?? []} order={order} chosen={chosen} />
        <footer>
          <p role="status">{noteOf(list, own?.error ?? null)}</p>
          <Unasked members={members} />
        </footer>
      </div>
      {chosen !== undefined && <SessionPanel key={chosen} id={chosen} />}
    </div>
  );
}

/** What a member has said of its sessions, and why there is nothing newer. */
type Listed = FedMember & { readonly list: SessionList | null; readonly error: string | null };

/** Reads all sessions at the page's own member, and at each other one those that are connected to it. */
function useLists(text: string): readonly Listed[] {
  const readers = useMemo(
    () =>
      feeds.value.map(({ id, feed }) => {
        const reader = new SessionReader((question) =>
          feed.ask("sessions", { ...question, isHere: feed !== ownFeed }),
        );
        return { id, feed, reader };
      }),
    [feeds.value],
  );
  useEffect(() => () => readers.forEach(({ reader }) => reader.close()), [readers]);
  const heard = readers.filter(({ feed }) => feed.meetings.value > 0);
  useEffect(() => heard.forEach(({ reader }) => reader.read(text)), [readers, text, heard.length]);
  return readers.map(({ id, feed, reader }) => ({
    id,
    feed,
    list: reader.list.value,
    error: reader.error.value,
  }));
}

function noteOf(list: SessionList | null, error: string | null): string {
  if (error !== null) return formatStale(error, list?.at ?? null);
  if (list === null) return "Loading…";
  const { matching, total } = list;
  const all = counted(total, "session");
  const found = matching === total ? all : `${numberText(matching)} of ${all}`;
  return matching > sessionsMax
    ? `${found}. Showing the first ${numberText(sessionsMax)}; filter to find others.`
    : found;
}
