import type { Signal } from "@preact/signals";
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { SessionRow } from "../../core/stats/feedForm.ts";
import { go, hrefOf } from "../pageRoute.ts";
import { useSight } from "../useSight.ts";
import { server } from "../pageFeed.ts";
import { numberText, shortMs } from "../timeWords.ts";

export interface SessionOrder {
  readonly column: SessionColumn;
  readonly isDescending: boolean;
}

interface SessionTableForm {
  readonly rows: readonly SessionRow[];
  readonly order: Signal<SessionOrder>;
  /** The id of the session that is shown beside the table. */
  readonly chosen: string | undefined;
}

/** A table of thousands of sessions. Only those in sight are in the document. */
export function SessionTable({ rows, order, chosen }: SessionTableForm): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const sight = useSight(place, "tbody tr:not(.gap)", 34);
  const [first, end] = [Math.min(sight.first, rows.length), Math.min(sight.end, rows.length)];
  return (
    <div class="sessions-scroll" ref={place}>
      <table aria-label="Sessions" aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {sessionColumns.map((column) => (
              <HeadCell key={column.title} column={column} order={order} />
            ))}
          </tr>
        </thead>
        <tbody>
          <Gap px={first * sight.rowPx} />
          {rows.slice(first, end).map((row, i) => (
            <tr
              key={row.id}
              aria-rowindex={first + i + 2}
              class={row.id === chosen ? "chosen" : ""}
              onClick={() => go("sessions", [row.id])}
            >
              <td>
                <a class="mono" href={hrefOf("sessions", [row.id])} aria-current={row.id === chosen}>
                  {row.id}
                </a>{" "}
                {row.isOwn && <span class="badge">this page</span>}
              </td>
              {sessionColumns.slice(1).map((column) => (
                <td key={column.title} class={column.number === undefined ? "" : "number"}>
                  {cellText(column, row)}
                </td>
              ))}
            </tr>
          ))}
          <Gap px={(rows.length - end) * sight.rowPx} />
        </tbody>
      </table>
    </div>
  );
}

/** Takes the room of the rows that are not in the document. */
function Gap({ px }: { px: number }): JSX.Element | null {
  if (px <= 0) return null;
  return (
    <tr aria-hidden="true" class="gap">
      <td colSpan={sessionColumns.length} style={{ height: `${px}px` }} />
    </tr>
  );
}

function HeadCell({ column, order }: { column: SessionColumn; order: Signal<SessionOrder> }): JSX.Element {
  const { column: present, isDescending } = order.value;
  const isPresent = present === column;
  return (
    <th
      scope="col"
      class={column.number === undefined ? "" : "number"}
      aria-sort={isPresent ? (isDescending ? "descending" : "ascending") : undefined}
    >
      <button
        type="button"
        class="quiet"
        // Of numbers, the largest are what people look for.
        onClick={() =>
          (order.value = { column, isDescending: isPresent ? !isDescending : column.number !== undefined })
        }
      >
        {column.title}
        {isPresent && <span aria-hidden="true">{isDescending ? "↓" : "↑"}</span>}
      </button>
    </th>
  );
}

/** A column of the sessions, which a reader can sort by. */
export interface SessionColumn {
  readonly title: string;
  /** Undefined where only another member knows it. */
  readonly value: (row: SessionRow) => string | number | undefined;
  /** Writes a value that is a number. */
  readonly number?: (value: number) => string;
}

/** All columns, from the left. */
export const sessionColumns: readonly SessionColumn[] = [
  { title: "Session", value: ({ id }) => id },
  { title: "State", value: stateText },
  { title: "Client", value: ({ address }) => address },
  { title: "Ephemerals", value: (row) => row.ephemerals, number: numberText },
  { title: "Watches", value: (row) => row.watches, number: numberText },
  { title: "Requests", value: (row) => row.received, number: numberText },
  { title: "Latency", value: (row) => row.averageLatencyMs, number: shortMs },
  { title: "Timeout", value: (row) => row.timeoutMs || undefined, number: shortMs },
];

/** Returns what a column says of a session. */
function cellText({ value, number = String }: SessionColumn, row: SessionRow): string {
  const found = value(row) ?? "–";
  return typeof found === "number" ? number(found) : found;
}

/** Returns the rows in the order of a column. Equal ones keep their order. */
export function sorted(
  rows: readonly SessionRow[],
  { value, number }: SessionColumn,
  isDescending: boolean,
): readonly SessionRow[] {
  const sign = isDescending ? -1 : 1;
  const unknown = number === undefined ? "" : -1;
  return rows.toSorted((a, b) => {
    const [left, right] = [value(a) ?? unknown, value(b) ?? unknown];
    return left === right ? 0 : left < right ? -sign : sign;
  });
}

/**
 * Says where a session is. That it is not connected here means little in an ensemble, where its client may be
 * connected to another member.
 */
export function stateText({ state, via }: Pick<SessionRow, "state" | "via">): string {
  if (state !== "away") return state;
  if (server.value?.members.length === 1) return "disconnected";
  return via === undefined ? "not on this member" : `on member ${via}`;
}
