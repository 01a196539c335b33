import type { JSX } from "preact";
import type { FiguresEvent, Quantiles } from "../../core/stats/feedForm.ts";
import { figures, server } from "../pageFeed.ts";
import { clockTime, numberText, shortMs, sizeWords } from "../timeWords.ts";
import { isPast, TimeChart, type ChartLine } from "./timeChart.tsx";

const throughput: readonly ChartLine[] = [
  { title: "reads", colour: "--accent", value: (figure) => figure.readsPerSecond },
  { title: "writes", colour: "--good", value: (figure) => figure.writesPerSecond },
];

/** Lines for the median, for what one of a hundred takes, and for the slowest. */
function quantileLines(of: (figure: FiguresEvent) => Quantiles | null): readonly ChartLine[] {
  return [
    { title: "half within", colour: "--accent", value: (figure) => of(figure)?.p50 ?? null },
    { title: "99 % within", colour: "--warning", value: (figure) => of(figure)?.p99 ?? null },
    { title: "slowest", colour: "--text-faint", value: (figure) => of(figure)?.max ?? null },
  ];
}

const latency = quantileLines(({ latencyMs }) => latencyMs);
const sync = quantileLines(({ fsyncMs }) => fsyncMs);

/** How much this server does, and how fast, in the last minutes. */
export function ChartsView(): JSX.Element {
  return (
    <div class="page charts">
      <NowFacts />
      <TimeChart title="Requests a second" lines={throughput} text={numberText} scaleMin={4} />
      <TimeChart title="Latency of requests" lines={latency} text={shortMs} scaleMin={1} />
      <TimeChart title="Time until the log is on disk" lines={sync} text={shortMs} scaleMin={1} />
    </div>
  );
}

/** What there is at the moment, or was when the server told it last. */
function NowFacts(): JSX.Element | null {
  const now = figures.value.at(-1);
  const { value: told } = server;
  if (now === undefined || told === null) return null;
  const facts: readonly (readonly [string, string])[] = [
    ...(isPast.value ? [["As of", clockTime(now.at)] as const] : []),
    ["Connections", numberText(now.connections)],
    ["Sessions", numberText(now.sessions)],
    ["Watches", numberText(now.watches)],
    ["Znodes", numberText(now.znodes)],
    ["Data", sizeWords(now.dataBytes)],
    ["Memory", sizeWords(now.memoryBytes)],
    ["Waiting requests", numberText(now.outstanding)],
  ];
  return (
    <div>
      <dl class="charts-facts" aria-label="Now">
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt class="faint">{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {told.guest !== undefined && (
        <p class="charts-note faint">
          Writes and sessions are those of the whole ensemble. Reads, latency, connections, watches and the
          disk are this observer's own.
        </p>
      )}
      {told.guest === undefined && told.members.length > 1 && (
        <p class="charts-note faint">
          Connections, watches and requests are those of member {told.id}. The others have their own.
        </p>
      )}
    </div>
  );
}
