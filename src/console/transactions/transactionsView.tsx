import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { formatHex } from "../../../protocol/longs.ts";
import { numberText } from "../timeWords.ts";
import { happeningsMax, type Happening } from "../happenings.ts";
import { feeds } from "../leaderFeed.ts";
import { Restarts, Unasked } from "../memberNotes.tsx";
import { MomentField } from "../momentField.tsx";
import { happenings, ownFeed } from "../pageFeed.ts";
import { go, hrefOf, route } from "../pageRoute.ts";
import { login } from "../pageSession.ts";
import { FilterField } from "../parts.tsx";
import { useAnswer } from "../useAnswer.ts";
import { happeningKinds, matches, type HappeningKind } from "./happeningFilter.ts";
import { HappeningRow } from "./happeningRow.tsx";
import { earlierRows, pageSize, placeOf, woven } from "./logRows.ts";

/** Rows in the document. Older ones can be found by a filter. */
const rowsMax = 200;
/** Above this rate, a screen reader would never end. */
const readableWritesPerSecond = 2;

type Rows = readonly Happening[];
type Place = ReturnType<typeof placeOf>;

/**
 * Votes, proposals, acks and commits as they come, below the last ones before. An address with a zxid or a
 * moment shows the transactions until then.
 */
export function TransactionsView(): JSX.Element {
  const text = useSignal("");
  const kind = useSignal<HappeningKind>("all");
  const held = useSignal<Rows | null>(null);
  const { parts } = route.value;
  const place = useMemo(() => placeOf(parts), [parts]);
  // Another reader may not know all of it.
  useEffect(() => void (held.value = null), [login.value, place]);
  // All members have the same transactions.
  const other = feeds.value.find(({ feed }) => feed.trouble.value === null)?.feed;
  const feed = ownFeed.trouble.value === null ? ownFeed : other;
  const { answer, error } = useAnswer("transactions", { count: pageSize, ...place }, Infinity, feed);
  const earlier = useMemo(() => earlierRows(answer?.txns ?? []), [answer]);
  const all = held.value ?? rowsOf(earlier, place, kind.value === "votes");
  const rows = all.filter((event) => matches(event, kind.value, text.value.trim())).slice(-rowsMax);
  const hidden = all.reduce((sum, event) => sum + (event.kind === "counted" ? event.txns : 0), 0);
  return (
    <div class="page full">
      <div class="panel">
        <header>
          <h2>Transactions</h2>
          <FilterField text={text} hint="path, session or zxid" />
          <select
            aria-label="Event type"
            value={kind.value}
            onChange={({ currentTarget }) => (kind.value = currentTarget.value as HappeningKind)}
          >
            {Object.entries(happeningKinds).map(([name, title]) => (
              <option key={name} value={name}>
                {title}
              </option>
            ))}
          </select>
          <MomentField at={place?.at ?? null} onChoose={(next) => go("transactions", next)} />
          <Steps rows={place === null ? all.slice(-rowsMax) : earlier} place={place} />
          {place === null && (
            <button
              type="button"
              aria-pressed={held.value !== null}
              onClick={() => (held.value = held.value ? null : all)}
            >
              Pause
            </button>
          )}
        </header>
        <div class="transactions-row column-heads" aria-hidden="true">
          {["Time", "Type", "Zxid", "Details", "Replication and commit latency"].map((head) => (
            <span key={head}>{head}</span>
          ))}
        </div>
        <div
          class="transactions-log"
          role="log"
          aria-label="Transactions"
          aria-live={isBusy() || place !== null ? "off" : "polite"}
          tabIndex={0}
        >
          <div>
            {rows.length === 0 && answer !== null && <p class="gate">{emptyText(all.length, place)}</p>}
            {rows.map((event) => (
              <HappeningRow key={keyOf(event)} event={event} />
            ))}
          </div>
        </div>
        <footer>
          {hidden > 0 && <p>{`${numberText(hidden)} transactions were not sampled.`}</p>}
          {error !== null && <p>{`Earlier transactions are unavailable: ${error}.`}</p>}
          {answer?.knowsAcls === false && <p>Paths are hidden until this member has joined a leader.</p>}
          {answer?.knowsAcls && !answer.hasLog && (place !== null || earlier.length > 0) && (
            <p>This server has no transaction log, so earlier transactions are only a sample.</p>
          )}
          <Unasked />
          <Restarts after={all[0]?.at ?? place?.at ?? Infinity} />
        </footer>
      </div>
    </div>
  );
}

function isBusy(): boolean {
  const rates = feeds.value.map(({ feed }) => feed.figures.value.at(-1)?.writesPerSecond ?? 0);
  return rates.reduce((sum, rate) => sum + rate, 0) > readableWritesPerSecond;
}

/** Joins earlier transactions with the roles of all members, the own member's votes, and what happens now. */
function rowsOf(earlier: Rows, place: Place, withAllVotes: boolean): Rows {
  const isFull = earlier.length >= pageSize;
  const from = place?.after !== undefined || isFull ? (earlier[0]?.at ?? Infinity) : 0;
  const isNewest = place === null || (place.after !== undefined && !isFull);
  const until = isNewest ? Infinity : (place.at ?? earlier.at(-1)?.at ?? 0);
  const ballots = feeds.value.flatMap(({ feed }) =>
    feed.ballots.value.filter(
      ({ kind, at }) => (kind === "role" || feed === ownFeed) && (at >= from || withAllVotes) && at <= until,
    ),
  );
  if (place !== null) return woven(ballots, earlier);
  const now = happenings.value.filter(({ kind }) => kind !== "vote" && kind !== "role");
  // From the first one that the page has heard, it has counted those that it does not show.
  const heard = now.filter((event) => event.kind === "txn").map(({ zxid }) => zxid);
  const [seen, gap] = [new Set(heard), now.findLast((event) => event.kind === "gap")];
  const isMissed = (event: Happening): boolean =>
    event.kind === "txn" &&
    gap !== undefined &&
    event.at > gap.since &&
    event.at < gap.at &&
    !seen.has(event.zxid);
  const first = earlier.findIndex(
    (event) => event.kind === "txn" && heard.length > 0 && BigInt(event.zxid) >= BigInt(heard[0]),
  );
  // Once the page forgets what it has heard, older ones would stand above a hole.
  const end = happenings.value.length >= happeningsMax ? 0 : first === -1 ? earlier.length : first;
  const before = earlier.filter((event, i) => i < end || isMissed(event));
  return woven(ballots, woven(before, now));
}

/** Leads to the transactions before and after some rows. */
function Steps({ rows, place }: { rows: Rows; place: Place }): JSX.Element {
  const zxids = rows.flatMap((event) => (event.kind === "txn" ? event.zxid : []));
  const before = zxids.length > 0 ? formatHex(BigInt(zxids[0]) - 1n) : (place?.after ?? "0x0");
  const after = zxids.at(-1) ?? place?.after ?? place?.until ?? "0x0";
  return (
    <>
      <a href={hrefOf("transactions", [before])}>Earlier</a>
      {place !== null && <a href={hrefOf("transactions", ["after", after])}>Later</a>}
      {place !== null && <a href={hrefOf("transactions")}>Now</a>}
      {place?.at !== undefined && (
        <a href={hrefOf("charts", ["all", "5m", new Date(place.at).toISOString()])}>Charts at this time</a>
      )}
    </>
  );
}

function emptyText(total: number, place: Place): string {
  if (total > 0) return "No matches on this page. Select Earlier to search older transactions.";
  if (place === null) return "No transactions yet. Change a znode to see one here.";
  return `No ${place.after === undefined ? "earlier" : "later"} transactions in this member's log.`;
}

const keys = new WeakMap<Happening, number>();
let lastKey = 0;

/** A transaction keeps its row when it is told again. Everything else happens once. */
function keyOf(event: Happening): string | number {
  if (event.kind === "txn") return event.zxid;
  let key = keys.get(event);
  if (key === undefined) keys.set(event, (key = ++lastKey));
  return key;
}
