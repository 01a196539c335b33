import type { JSX } from "preact";
import type { Quantiles } from "../../core/stats/feedForm.ts";
import type { Figure } from "../happenings.ts";
import { feeds, type FedMember } from "../leaderFeed.ts";
import { Restarts, Unasked } from "../memberNotes.tsx";
import { MomentField } from "../momentField.tsx";
import { ownFeed, server } from "../pageFeed.ts";
import { go, hrefOf, route } from "../pageRoute.ts";
import { clockTime, momentOf, numberText, shortMs, sizeWords } from "../timeWords.ts";
import { useAnswers } from "../useAnswer.ts";
import { chartRows, slotOf, type ChartAxis } from "./chartRows.ts";
import { TimeChart, type ChartLine } from "./timeChart.tsx";

const colours = ["--accent", "--good", "--warning", "--vote", "--bad", "--neutral", "--text"];
/** Figures come once a second. */
const oldMs = 3000;

/** A member with its figures: on the axis, and those of the chosen moment or of the present. */
interface Charted extends FedMember {
  readonly rows: readonly (Figure | null)[];
  readonly figure: Figure | null;
}

type Value = (figure: Figure) => number | undefined;

/**
 * How much the members do, and how fast. The address names a member or `all`, `5m` or `1h`, and a moment:
 * `#/charts/all/1h/2026-01-31T14:03:59Z`.
 */
export function ChartsView(): JSX.Element | null {
  const [who = "all", span = "5m", ...when] = route.value.parts;
  const chosen = feeds.value.filter(({ id }) => String(id) === who);
  const asked = useAnswers("figures", {}, Infinity, chosen.length > 0 ? chosen : feeds.value);
  if (server.value === null) return null;
  const now = performance.now() + ownFeed.clockMs;
  const moment = momentOf(when[0] ?? "", now);
  const [stepMs, slots] = span === "1h" ? [10_000, 361] : [1000, 301];
  const end = Math.min(now, (moment ?? now) + (stepMs * slots) / 2);
  const axis = { start: (Math.ceil(end / stepMs) - slots + 1) * stepMs, stepMs, slots };
  const members = asked.map((member) => charted(member, axis, moment));
  const common = { axis, moment, onChoose: (at: number) => show(who, span, new Date(at).toISOString()) };
  return (
    <div class="page charts">
      <div class="charts-head">
        <Choices who={chosen.length > 0 ? who : "all"} span={span} moment={moment} />
        <Unasked members={asked} />
        <Restarts after={axis.start} members={asked} />
        {moment !== null && now - moment > 3_600_000 && (
          <p class="note">A server keeps its figures for an hour.</p>
        )}
        {members.map((member) => (
          <Facts key={member.id} member={member} moment={moment} />
        ))}
        <p class="faint">
          {server.value.guest !== undefined &&
            "Reads, latency, connections, watches and the disk are this observer's own. "}
          {feeds.value.length > 1 && "Each member counts the requests of its own clients. "}
          For the hour, and after ten minutes, a point has the mean rate and the worst times of ten seconds.
        </p>
      </div>
      {chartsOf(members).map(([title, text, lines]) => (
        <TimeChart
          key={`${title} ${lines.map((line) => line.title).join()}`}
          {...{ title, text, lines }}
          {...common}
        />
      ))}
    </div>
  );
}

function show(...parts: string[]): void {
  go("charts", parts);
}

interface ChoicesForm {
  readonly who: string;
  readonly span: string;
  readonly moment: number | null;
}

function Choices({ who, span, moment }: ChoicesForm): JSX.Element {
  const when = route.value.parts.slice(2);
  return (
    <div class="tools">
      {feeds.value.length > 1 && (
        <select
          aria-label="Members"
          value={who}
          onChange={({ currentTarget }) => show(currentTarget.value, span, ...when)}
        >
          <option value="all">all members</option>
          {feeds.value.map(({ id }) => (
            <option key={id} value={id}>{`member ${id}`}</option>
          ))}
        </select>
      )}
      <select
        aria-label="Time"
        value={span === "1h" ? span : "5m"}
        onChange={({ currentTarget }) => show(who, currentTarget.value, ...when)}
      >
        <option value="5m">5 minutes</option>
        <option value="1h">1 hour</option>
      </select>
      <MomentField at={moment} onChoose={(parts) => show(who, span, ...parts)} />
      {moment !== null && <a href={hrefOf("transactions", when)}>Transactions until then</a>}
    </div>
  );
}

function charted({ id, feed }: FedMember, axis: ChartAxis, moment: number | null): Charted {
  const figures = feed.figures.value;
  const rows = chartRows(figures, axis, ownFeed.clockMs);
  const last = figures.at(-1);
  // What was measured last is not how things are while nothing more comes.
  const present = last !== undefined && performance.now() - last.heardMs < oldMs ? last : null;
  return { id, feed, rows, figure: moment === null ? present : (rows[slotOf(axis, moment)] ?? null) };
}

/** One member has several lines in a chart. Several members have one each. */
function chartsOf(members: readonly Charted[]): [string, (value: number) => string, ChartLine[]][] {
  const line = ({ rows, figure }: Charted, title: string, colour: string, value: Value): ChartLine => {
    const of = (row: Figure | null): number | null => (row === null ? null : (value(row) ?? null));
    return { title, colour, values: rows.map(of), value: of(figure) };
  };
  const reads: Value = (figure) => figure.readsPerSecond;
  const writes: Value = (figure) => figure.writesPerSecond;
  const each = (value: Value): ChartLine[] =>
    members.map((member, i) => line(member, `member ${member.id}`, colours[i % colours.length], value));
  if (members.length !== 1)
    return [
      ["Reads a second", numberText, each(reads)],
      ["Writes a second", numberText, each(writes)],
      ["Latency of requests, the slowest", shortMs, each((figure) => figure.latencyMs?.max)],
      ["Time until the log is on disk, the slowest", shortMs, each((figure) => figure.fsyncMs?.max)],
      ["Connections", numberText, each((figure) => figure.connections)],
    ];
  const [one] = members;
  const quantiles = (of: (figure: Figure) => Quantiles | null): ChartLine[] => [
    line(one, "half within", "--accent", (figure) => of(figure)?.p50),
    line(one, "99 % within", "--warning", (figure) => of(figure)?.p99),
    line(one, "slowest", "--text-faint", (figure) => of(figure)?.max),
  ];
  return [
    [
      "Requests a second",
      numberText,
      [line(one, "reads", "--accent", reads), line(one, "writes", "--good", writes)],
    ],
    ["Latency of requests", shortMs, quantiles(({ latencyMs }) => latencyMs)],
    ["Time until the log is on disk", shortMs, quantiles(({ fsyncMs }) => fsyncMs)],
    ["Connections", numberText, [line(one, "open", "--accent", (figure) => figure.connections)]],
  ];
}

/** What a member has at the moment, or had when it told it last. */
function Facts({
  member,
  moment,
}: {
  readonly member: Charted;
  readonly moment: number | null;
}): JSX.Element | null {
  const shown = member.figure ?? (moment === null ? member.feed.figures.value.at(-1) : undefined);
  const isAlone = feeds.value.length === 1;
  const name = isAlone ? "The server" : `Member ${member.id}`;
  if (shown === undefined)
    return moment === null ? null : <p>{name}: no figures of this moment are known.</p>;
  const facts: readonly (readonly [string, string])[] = [
    ...(isAlone ? [] : [["Member", String(member.id)] as const]),
    ["Connections", numberText(shown.connections)],
    ["Sessions", numberText(shown.sessions)],
    ["Watches", numberText(shown.watches)],
    ["Znodes", numberText(shown.znodes)],
    ["Data", sizeWords(shown.dataBytes)],
    ["Memory", sizeWords(shown.memoryBytes)],
    ["Waiting requests", numberText(shown.outstanding)],
    ...(moment !== null || member.figure === null ? [["As of", clockTime(moment ?? shown.at)] as const] : []),
  ];
  return (
    <dl class="charts-facts" aria-label={isAlone ? "Now" : name}>
      {facts.map(([title, value]) => (
        <div key={title}>
          <dt class="faint">{title}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
