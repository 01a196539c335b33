import type { JSX } from "preact";
import type { Quantiles } from "../../core/stats/feedForm.ts";
import { elections } from "../ensemble/ensembleView.tsx";
import { keyOf, leaderChanges, listedElections } from "../ensemble/pastElections.ts";
import type { Figure } from "../happenings.ts";
import { feeds, type FedMember } from "../leaderFeed.ts";
import { Restarts, Unasked } from "../memberNotes.tsx";
import { MomentField } from "../momentField.tsx";
import { ownFeed, server } from "../pageFeed.ts";
import { go, hrefOf, route } from "../pageRoute.ts";
import { Table } from "../parts.tsx";
import { clockTime, momentOf, numberText, shortMs, sizeWords } from "../timeWords.ts";
import { useAnswers } from "../useAnswer.ts";
import { chartRows, slotOf, type ChartAxis } from "./chartRows.ts";
import { TimeChart, type ChartLine } from "./timeChart.tsx";

const colours = ["--accent", "--good", "--warning", "--bad", "--neutral", "--text", "--vote"];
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
  const marked = leaderChanges(listedElections(elections.value, server.value.id)).filter(
    ({ at }) => at >= axis.start && at <= end,
  );
  const show = (...parts: string[]): void => go("charts", parts);
  const onChoose = (at: number): void => show(who, span, new Date(at).toISOString());
  const common = { axis, moment, elections: marked.map(({ at }) => at), onChoose };
  return (
    <div class="page">
      <div class="panel">
        <header>
          <h2>Metrics</h2>
          {feeds.value.length > 1 && (
            <select
              aria-label="Members"
              value={chosen.length > 0 ? who : "all"}
              onChange={({ currentTarget }) => show(currentTarget.value, span, ...when)}
            >
              <option value="all">All members</option>
              {feeds.value.map(({ id }) => (
                <option key={id} value={id}>{`Member ${id}`}</option>
              ))}
            </select>
          )}
          <select
            aria-label="Range"
            value={span === "1h" ? span : "5m"}
            onChange={({ currentTarget }) => show(who, currentTarget.value, ...when)}
          >
            <option value="5m">5 minutes</option>
            <option value="1h">1 hour</option>
          </select>
          <MomentField at={moment} onChoose={(parts) => show(who, span, ...parts)} />
          {moment !== null && <a href={hrefOf("transactions", when)}>Transactions at this time</a>}
        </header>
        <Table label="Metrics" heads={["Member", ...columns.map(([head]) => head)]} numbersFrom={1}>
          {members.map((member) => (
            <Facts key={member.id} member={member} moment={moment} />
          ))}
        </Table>
      </div>
      {chartsOf(members).map(([title, text, lines]) => (
        <TimeChart
          key={`${title} ${lines.map((line) => line.title).join()}`}
          {...{ title, text, lines }}
          {...common}
        />
      ))}
      <div class="panel">
        <footer>
          {marked.length > 0 && (
            <p class="charts-elections">
              Leader elections:
              {marked.map((each) => (
                <a key={keyOf(each)} href={hrefOf("ensemble", keyOf(each).split("/"))}>
                  {clockTime(each.at)}
                </a>
              ))}
            </p>
          )}
          <Unasked members={asked} />
          <Restarts after={axis.start} members={asked} />
          <p>
            {server.value.guest !== undefined &&
              "Reads, latency, connections, watches and fsync are this observer's. "}
            {feeds.value.length > 1 && "Each member counts its own clients' requests. "}
            In the 1-hour range, and after 10 minutes, a point is the mean rate or worst latency of 10
            seconds.
          </p>
        </footer>
      </div>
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
      ["Reads per second", numberText, each(reads)],
      ["Writes per second", numberText, each(writes)],
      ["Request latency (max)", shortMs, each((figure) => figure.latencyMs?.max)],
      ["Fsync latency (max)", shortMs, each((figure) => figure.fsyncMs?.max)],
      ["Connections", numberText, each((figure) => figure.connections)],
    ];
  const [one] = members;
  const quantiles = (of: (figure: Figure) => Quantiles | null): ChartLine[] => [
    line(one, "p50", "--accent", (figure) => of(figure)?.p50),
    line(one, "p99", "--warning", (figure) => of(figure)?.p99),
    line(one, "max", "--text-faint", (figure) => of(figure)?.max),
  ];
  return [
    [
      "Requests per second",
      numberText,
      [line(one, "reads", "--accent", reads), line(one, "writes", "--good", writes)],
    ],
    ["Request latency", shortMs, quantiles(({ latencyMs }) => latencyMs)],
    ["Fsync latency", shortMs, quantiles(({ fsyncMs }) => fsyncMs)],
    ["Connections", numberText, [line(one, "open", "--accent", (figure) => figure.connections)]],
  ];
}

const columns: readonly (readonly [head: string, format: (figure: Figure) => string])[] = [
  ["Connections", ({ connections }) => numberText(connections)],
  ["Sessions", ({ sessions }) => numberText(sessions)],
  ["Watches", ({ watches }) => numberText(watches)],
  ["Znodes", ({ znodes }) => numberText(znodes)],
  ["Data size", ({ dataBytes }) => sizeWords(dataBytes)],
  ["Memory", ({ memoryBytes }) => sizeWords(memoryBytes)],
  ["Outstanding requests", ({ outstanding }) => numberText(outstanding)],
  ["As of", ({ at }) => clockTime(at)],
];

/** A member's metrics at the selected time, or the last ones that it reported. */
function Facts({ member, moment }: { member: Charted; moment: number | null }): JSX.Element {
  const shown = member.figure ?? (moment === null ? member.feed.figures.value.at(-1) : undefined);
  return (
    <tr class={member.figure === null ? "stale" : ""}>
      <th scope="row">{member.id}</th>
      {columns.map(([head, format]) => (
        <td key={head} class="number">
          {shown === undefined ? "–" : format(shown)}
        </td>
      ))}
    </tr>
  );
}
