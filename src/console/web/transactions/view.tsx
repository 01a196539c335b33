import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import type { RoleEvent, TxnEvent, TxnType, VoteEvent } from "../../messages/feed.ts";
import { FilterField, RestartNotice, TimeInput, UnreachableNotice } from "../components.tsx";
import { feeds, isStandalone, localFeed, recentEvents } from "../feedClient.ts";
import { formatMs, formatNumber, formatPath, formatTime } from "../format.ts";
import { maxEvents, type ReceivedEvent } from "../mergeEvents.ts";
import { buildHref, navigate, route } from "../router.ts";
import { currentCredentials } from "../session.ts";
import { useQuery } from "../useQuery.ts";
import {
  eventCategories,
  interleaveByTime,
  matchesFilter,
  pageSize,
  parseLogPosition,
  toHistoryRows,
  type EventCategory,
} from "./rows.ts";

/** One row of the event log. */
function EventRow({ event }: { event: ReceivedEvent }): JSX.Element {
  switch (event.kind) {
    case "txn":
      return <TxnRow txn={event} />;
    case "vote":
    case "role":
      return <ElectionRow event={event} />;
    case "counted":
      return renderNoticeRow(event.at, `${formatNumber(event.txns)} transactions not sampled`, true);
    case "gap":
      return renderNoticeRow(
        event.at,
        `The console was disconnected starting at ${formatTime(event.since)}, so some writes may be missing`,
        true,
      );
    case "missed":
      return renderNoticeRow(
        event.at,
        `${formatNumber(event.events)} events were dropped because the console could not keep up`,
      );
  }
}

/**
 * Renders a notice. With `shouldLinkToLog`, the text links to the transaction log, which may contain the
 * omitted transactions.
 */
function renderNoticeRow(timestamp: number, text: string, shouldLinkToLog = false): JSX.Element {
  return (
    <div class="transactions-row transactions-note">
      <time>{formatTime(timestamp)}</time>
      <span class="transactions-what">
        {shouldLinkToLog ? (
          <a href={buildHref("transactions", [new Date(timestamp).toISOString()])}>{text}</a>
        ) : (
          text
        )}
      </span>
    </div>
  );
}

function ElectionRow({ event }: { event: VoteEvent | RoleEvent }): JSX.Element {
  const text = event.kind === "vote" ? describeVote(event) : `member ${event.id} is ${event.role}`;
  return (
    <div class="transactions-row">
      <time>{formatTime(event.at)}</time>
      <span class="transactions-kind vote">{event.kind}</span>
      {event.kind === "vote" ? (
        <code>{event.zxid}</code>
      ) : (
        <a href={buildHref("ensemble", ["election", String(event.id), String(event.at)])}>election</a>
      )}
      <span class="transactions-what">{`${text}, epoch ${event.epoch}`}</span>
    </div>
  );
}

function describeVote({ from, for: candidate, state }: VoteEvent): string {
  if (candidate === null) return `member ${from} has not voted yet`;
  return state === "looking"
    ? `member ${from} votes for member ${candidate}`
    : `member ${from} reports member ${candidate} as leader`;
}

function describeTxn({ type, path, parts, below: ancestorPath, session }: TxnEvent): string {
  if (ancestorPath !== undefined) return `under ${formatPath(ancestorPath)}`;
  if (type === "unknown") return "commit not observed by this server";
  const pathLabels =
    path === undefined ? parts?.map((part) => formatPath(part.path ?? part.type)) : [formatPath(path)];
  return pathLabels?.join(", ") ?? `session ${session}`;
}

const labelByTxnType: Readonly<Partial<Record<TxnType, string>>> = { error: "failed", unknown: "proposed" };

function TxnRow({ txn }: { txn: TxnEvent }): JSX.Element {
  const { at, zxid, type, steps } = txn;
  // Show the commit latency, which excludes slower members that sync the write after the commit.
  const commitStep = steps.find(({ step }) => step === "commit");
  return (
    <div class="transactions-row">
      <time>{formatTime(at)}</time>
      <span class={type === "error" ? "transactions-kind refused" : "transactions-kind"}>
        {labelByTxnType[type] ?? type}
      </span>
      <a href={buildHref("ensemble", [zxid])} title="Replay this write">
        <code>{zxid}</code>
      </a>
      <span class="transactions-what">{describeTxn(txn)}</span>
      <span class="transactions-steps">
        {steps.map(({ step, id, afterMs }) => (
          <span key={`${step} ${id}`} class={`badge ${step}`} title={`after ${formatMs(afterMs)}`}>
            {step}
            {step === "ack" && ` ${id}`}
          </span>
        ))}
        {steps.length === 0 && (
          <span class="faint">
            {txn.isLogged ? "from the transaction log" : "timing is unavailable on an observer"}
          </span>
        )}
        <span class="transactions-time number faint">
          {commitStep === undefined ? "–" : formatMs(commitStep.afterMs)}
        </span>
      </span>
    </div>
  );
}

/** Maximum number of rendered rows. Use a filter to find older rows. */
const maxRows = 200;
/**
 * Maximum write rate at which new rows are announced. A screen reader could not keep up with a higher rate.
 */
const maxAnnouncedWritesPerSecond = 2;

type EventRows = readonly ReceivedEvent[];
type LogPosition = ReturnType<typeof parseLogPosition>;

/**
 * A live log of votes, proposals, acks and commits, preceded by recent history. A route with a zxid or a
 * timestamp shows the transactions up to that point.
 */
export function TransactionsView(): JSX.Element {
  const filter = useSignal("");
  const category = useSignal<EventCategory>("all");
  const pausedRows = useSignal<EventRows | null>(null);
  const { segments } = route.value;
  const position = useMemo(() => parseLogPosition(segments), [segments]);
  // Discard the paused rows on navigation, and after a login, which can reveal more paths.
  useEffect(() => void (pausedRows.value = null), [currentCredentials.value, position]);
  // All members have the same transactions, so any reachable member can serve as a fallback.
  const fallbackFeed = feeds.value.find(({ feed }) => feed.unavailableReason.value === null)?.feed;
  const feed = localFeed.unavailableReason.value === null ? localFeed : fallbackFeed;
  const { response, error } = useQuery("transactions", { count: pageSize, ...position }, Infinity, feed);
  const historyRows = useMemo(() => toHistoryRows(response?.txns ?? []), [response]);
  const allRows = pausedRows.value ?? buildRows(historyRows, position, category.value === "votes");
  const rows = allRows
    .filter((event) => matchesFilter(event, category.value, filter.value.trim()))
    .slice(-maxRows);
  const unsampledCount = allRows.reduce((sum, event) => sum + (event.kind === "counted" ? event.txns : 0), 0);
  return (
    <div class="page full">
      <div class="panel">
        <header>
          <h2>Transactions</h2>
          <FilterField text={filter} hint="path, session or zxid" />
          <select
            aria-label="Event type"
            value={category.value}
            onChange={({ currentTarget }) => (category.value = currentTarget.value as EventCategory)}
          >
            {Object.entries(eventCategories).map(([name, title]) => (
              <option key={name} value={name}>
                {title}
              </option>
            ))}
          </select>
          <TimeInput
            timestamp={position?.at ?? null}
            onSelect={(nextSegments) => navigate("transactions", nextSegments)}
          />
          <PageLinks rows={position === null ? allRows.slice(-maxRows) : historyRows} position={position} />
          {position === null && (
            <button
              type="button"
              aria-pressed={pausedRows.value !== null}
              onClick={() => (pausedRows.value = pausedRows.value ? null : allRows)}
            >
              Pause
            </button>
          )}
        </header>
        <div class="transactions-row column-heads" aria-hidden="true">
          {["Time", "Type", "Zxid", "Details", "Replication and commit latency"].map((header) => (
            <span key={header}>{header}</span>
          ))}
        </div>
        <div
          class="transactions-log"
          role="log"
          aria-label="Transactions"
          aria-live={isWriteRateHigh() || position !== null ? "off" : "polite"}
          tabIndex={0}
        >
          <div>
            {rows.length === 0 && response !== null && (
              <p class="gate">{getEmptyMessage(allRows.length, position)}</p>
            )}
            {rows.map((event) => (
              <EventRow key={getRowKey(event)} event={event} />
            ))}
          </div>
        </div>
        <footer>
          {unsampledCount > 0 && <p>{`${formatNumber(unsampledCount)} transactions were not sampled.`}</p>}
          {error !== null && <p>{`Earlier transactions are unavailable: ${error}.`}</p>}
          {response?.knowsAcls === false && (
            <p>Paths are hidden until this member has connected to a leader.</p>
          )}
          {response?.knowsAcls && !response.hasLog && (position !== null || historyRows.length > 0) && (
            <p>This server has no transaction log, so only a sample of earlier transactions is available.</p>
          )}
          <UnreachableNotice />
          <RestartNotice since={allRows[0]?.at ?? position?.at ?? Infinity} />
        </footer>
      </div>
    </div>
  );
}

function isWriteRateHigh(): boolean {
  const rates = feeds.value.map(({ feed }) => feed.samples.value.at(-1)?.writesPerSecond ?? 0);
  return rates.reduce((sum, rate) => sum + rate, 0) > maxAnnouncedWritesPerSecond;
}

/**
 * Merges historical transactions with all members' role changes, the local member's votes, and live events.
 */
function buildRows(historyRows: EventRows, position: LogPosition, shouldIncludeAllVotes: boolean): EventRows {
  const isPageFull = historyRows.length >= pageSize;
  const startMs = position?.after !== undefined || isPageFull ? (historyRows[0]?.at ?? Infinity) : 0;
  const isLatestPage = position === null || (position.after !== undefined && !isPageFull);
  const endMs = isLatestPage ? Infinity : (position.at ?? historyRows.at(-1)?.at ?? 0);
  const electionEvents = feeds.value.flatMap(({ feed }) =>
    feed.electionEvents.value.filter(
      ({ kind, at }) =>
        (kind === "role" || feed === localFeed) && (at >= startMs || shouldIncludeAllVotes) && at <= endMs,
    ),
  );
  if (position !== null) return interleaveByTime(electionEvents, historyRows);
  const liveEvents = recentEvents.value.filter(({ kind }) => kind !== "vote" && kind !== "role");
  // Use the history only up to the first live transaction, because the live events account for all later
  // transactions, including those not sampled.
  const liveZxids = liveEvents.filter((event) => event.kind === "txn").map(({ zxid }) => zxid);
  const [seenZxids, gap] = [new Set(liveZxids), liveEvents.findLast((event) => event.kind === "gap")];
  const isMissedDuringGap = (event: ReceivedEvent): boolean =>
    event.kind === "txn" &&
    gap !== undefined &&
    event.at > gap.since &&
    event.at < gap.at &&
    !seenZxids.has(event.zxid);
  const firstLiveIndex = historyRows.findIndex(
    (event) => event.kind === "txn" && liveZxids.length > 0 && BigInt(event.zxid) >= BigInt(liveZxids[0]),
  );
  // Once old live events are evicted, drop the history too, because there would be a gap between the history
  // and the remaining live events.
  const historyEndIndex =
    recentEvents.value.length >= maxEvents ? 0 : firstLiveIndex === -1 ? historyRows.length : firstLiveIndex;
  const retainedHistory = historyRows.filter((event, i) => i < historyEndIndex || isMissedDuringGap(event));
  return interleaveByTime(electionEvents, interleaveByTime(retainedHistory, liveEvents));
}

/** Links to the transactions before and after the given rows. */
function PageLinks({ rows, position }: { rows: EventRows; position: LogPosition }): JSX.Element {
  const zxids = rows.flatMap((event) => (event.kind === "txn" ? event.zxid : []));
  const earlierZxid = zxids.length > 0 ? formatHex(BigInt(zxids[0]) - 1n) : (position?.after ?? "0x0");
  const laterZxid = zxids.at(-1) ?? position?.after ?? position?.until ?? "0x0";
  return (
    <>
      <a href={buildHref("transactions", [earlierZxid])}>Earlier</a>
      {position !== null && <a href={buildHref("transactions", ["after", laterZxid])}>Later</a>}
      {position !== null && <a href={buildHref("transactions")}>Now</a>}
      {position?.at !== undefined && (
        <a href={buildHref("charts", ["all", "5m", new Date(position.at).toISOString()])}>
          Charts at this time
        </a>
      )}
    </>
  );
}

function getEmptyMessage(totalRowCount: number, position: LogPosition): string {
  if (totalRowCount > 0) return "No matches on this page. Select “Earlier” to search older transactions.";
  if (position === null) return "No transactions yet. Modify a znode to see its transaction here.";
  return `No ${position.after === undefined ? "earlier" : "later"} transactions in this ${isStandalone.value ? "server" : "member"}'s log.`;
}

const rowKeys = new WeakMap<ReceivedEvent, number>();
let lastRowKey = 0;

/** Returns a stable row key. Transactions are keyed by zxid, because they can be reported more than once. */
function getRowKey(event: ReceivedEvent): string | number {
  if (event.kind === "txn") return event.zxid;
  let key = rowKeys.get(event);
  if (key === undefined) rowKeys.set(event, (key = ++lastRowKey));
  return key;
}
