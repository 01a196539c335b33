import type { JSX } from "preact";
import type { SessionEnd, SessionRow } from "../../messages/feed.ts";
import { isStandalone } from "../feedClient.ts";
import { formatTime } from "../format.ts";
import { buildHref } from "../router.ts";
import { useMemberQueries } from "../useQuery.ts";

const maxListedSessions = 50;
const refreshIntervalMs = 3000;

type EndedRow = SessionRow & { readonly end: SessionEnd };

/**
 * Combines the members' reports about one session. The member that saw the client last knows the most, but
 * the leader may have to supply the outcome and that member's ID.
 */
export function mergeEnds(rows: readonly SessionRow[]): EndedRow | undefined {
  const endedRows = rows.filter((row): row is EndedRow => row.end !== undefined);
  const member = endedRows.find(({ end }) => end.member !== undefined)?.end.member;
  const outcome = endedRows.find(({ end }) => end.outcome !== "unknown")?.end.outcome ?? "unknown";
  const getRank = ({ heardAt, end }: EndedRow): number => heardAt ?? (end.member === undefined ? 0 : 1);
  const row = endedRows.toSorted((a, b) => getRank(b) - getRank(a)).at(0);
  return row && { ...row, end: { ...row.end, outcome, ...(member === undefined ? {} : { member }) } };
}

const labelByOutcome: Readonly<Record<SessionEnd["outcome"], string>> = {
  expired: "expired",
  closed: "closed",
  unknown: "ended",
};

/** The entries of a description list that explain how a session ended. */
export function EndFacts({ row: { end, heardAt } }: { row: EndedRow }): JSX.Element {
  const facts = {
    Ended: `${formatTime(end.at)} (${labelByOutcome[end.outcome]})`,
    Cause: end.cause,
    "Last member": isStandalone.value ? undefined : end.member,
    "Last activity": heardAt === undefined ? undefined : formatTime(heardAt),
    Connection: end.connection,
  };
  return (
    <>
      {Object.entries(facts).flatMap(([name, value]) =>
        value === undefined ? [] : [<dt key={name}>{name}</dt>, <dd key={`${name} value`}>{value}</dd>],
      )}
    </>
  );
}

/** Lists the most recently ended sessions whose ID or address contains `filter`. */
export function EndedSessions({ filter }: { filter: string }): JSX.Element | null {
  const params = { from: 0, count: maxListedSessions, filter, isEnded: true };
  const rowsById = new Map<string, SessionRow[]>();
  for (const { response } of useMemberQueries("sessions", params, refreshIntervalMs))
    for (const row of response?.sessions ?? []) rowsById.set(row.id, [...(rowsById.get(row.id) ?? []), row]);
  const rows = [...rowsById.values()]
    .flatMap((reports) => mergeEnds(reports) ?? [])
    .sort((a, b) => b.end.at - a.end.at)
    .slice(0, maxListedSessions);
  if (rows.length === 0) return null;
  return (
    <section class="sessions-ended" aria-label="Recently ended">
      <h3>Recently ended</h3>
      <ul>
        {rows.map(({ id, address, end }) => (
          <li key={id}>
            <time>{formatTime(end.at)}</time>{" "}
            <a class="mono" href={buildHref("sessions", [id])}>
              {id}
            </a>{" "}
            {address} {labelByOutcome[end.outcome]}
            {end.outcome !== "closed" && <span class="faint">: {end.cause}</span>}
          </li>
        ))}
      </ul>
    </section>
  );
}
