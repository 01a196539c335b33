import type { JSX } from "preact";
import type { Quantiles } from "../../messages/feed.ts";
import { RestartNotice, Table, TimeInput, UnreachableNotice } from "../components.tsx";
import {
  deduplicateElections,
  findLeaderChanges,
  getElectionKey,
  isRejoin,
} from "../ensemble/electionHistory.ts";
import { elections } from "../ensemble/view.tsx";
import { feeds, localFeed, server, type MemberWithFeed } from "../feedClient.ts";
import { formatBytes, formatMs, formatNumber, formatTime, parseTime } from "../format.ts";
import type { MetricsSample } from "../mergeEvents.ts";
import { buildHref, navigate, route } from "../router.ts";
import { useMemberQueries } from "../useQuery.ts";
import { bucketSamples, getBucketIndex, type TimeAxis } from "./samples.ts";
import { TimeChart, type ChartSeries } from "./timeChart.tsx";

const seriesColors = ["--accent", "--good", "--warning", "--bad", "--neutral", "--text", "--vote"];
/** Age after which a sample is stale. Samples normally arrive once per second. */
const staleAfterMs = 3000;

/** A member with its samples bucketed along the axis, and the sample for the selected or current time. */
interface MemberChartData extends MemberWithFeed {
  readonly buckets: readonly (MetricsSample | null)[];
  readonly sample: MetricsSample | null;
}

type MetricSelector = (sample: MetricsSample) => number | undefined;

/**
 * Throughput and latency charts. The route specifies a member or `all`, a range of `5m` or `1h`, and a time:
 * `#/charts/all/1h/2026-01-31T14:03:59Z`.
 */
export function ChartsView(): JSX.Element | null {
  const [memberSegment = "all", range = "5m", ...timeSegments] = route.value.segments;
  const selectedMembers = feeds.value.filter(({ id }) => String(id) === memberSegment);
  const queries = useMemberQueries(
    "figures",
    {},
    Infinity,
    selectedMembers.length > 0 ? selectedMembers : feeds.value,
  );
  if (server.value === null) return null;
  const nowMs = performance.now() + localFeed.clockOffsetMs;
  const selectedTime = parseTime(timeSegments[0] ?? "", nowMs);
  const [stepMs, bucketCount] = range === "1h" ? [10_000, 361] : [1000, 301];
  const endMs = Math.min(nowMs, (selectedTime ?? nowMs) + (stepMs * bucketCount) / 2);
  const axis = { start: (Math.ceil(endMs / stepMs) - bucketCount + 1) * stepMs, stepMs, bucketCount };
  const members = queries.map((member) => toMemberChartData(member, axis, selectedTime));
  const leaderElections = elections.value.filter((election) => !isRejoin(election));
  const visibleElections = findLeaderChanges(deduplicateElections(leaderElections, server.value.id)).filter(
    ({ at }) => at >= axis.start && at <= endMs,
  );
  const navigateTo = (...segments: string[]): void => navigate("charts", segments);
  const onSelect = (timestamp: number): void =>
    navigateTo(memberSegment, range, new Date(timestamp).toISOString());
  const sharedProps = { axis, selectedTime, electionTimes: visibleElections.map(({ at }) => at), onSelect };
  return (
    <div class="page">
      <div class="panel">
        <header>
          <h2>Metrics</h2>
          {feeds.value.length > 1 && (
            <select
              aria-label="Members"
              value={selectedMembers.length > 0 ? memberSegment : "all"}
              onChange={({ currentTarget }) => navigateTo(currentTarget.value, range, ...timeSegments)}
            >
              <option value="all">All members</option>
              {feeds.value.map(({ id }) => (
                <option key={id} value={id}>{`Member ${id}`}</option>
              ))}
            </select>
          )}
          <select
            aria-label="Range"
            value={range === "1h" ? range : "5m"}
            onChange={({ currentTarget }) => navigateTo(memberSegment, currentTarget.value, ...timeSegments)}
          >
            <option value="5m">5 minutes</option>
            <option value="1h">1 hour</option>
          </select>
          <TimeInput
            timestamp={selectedTime}
            onSelect={(segments) => navigateTo(memberSegment, range, ...segments)}
          />
          {selectedTime !== null && (
            <a href={buildHref("transactions", timeSegments)}>Transactions at this time</a>
          )}
        </header>
        <Table
          label="Metrics"
          headers={[feeds.value.length > 1 ? "Member" : "Server", ...metricColumns.map(([header]) => header)]}
          firstNumericColumn={1}
        >
          {members.map((member) => (
            <MetricsRow key={member.id} member={member} selectedTime={selectedTime} />
          ))}
        </Table>
      </div>
      {buildCharts(members).map(([title, formatValue, lines]) => (
        <TimeChart
          key={`${title} ${lines.map((line) => line.title).join()}`}
          {...{ title, formatValue, lines }}
          {...sharedProps}
        />
      ))}
      <div class="panel">
        <footer>
          {visibleElections.length > 0 && (
            <p class="charts-elections">
              Leader elections:
              {visibleElections.map((election) => (
                <a
                  key={getElectionKey(election)}
                  href={buildHref("ensemble", getElectionKey(election).split("/"))}
                >
                  {formatTime(election.at)}
                </a>
              ))}
            </p>
          )}
          <UnreachableNotice members={queries} />
          <RestartNotice since={axis.start} members={queries} />
          <p>
            {server.value.guest !== undefined &&
              "Reads, latency, connections, watches and fsync are measured on this observer only. "}
            {feeds.value.length > 1 && "Each member counts only the requests from its own clients. "}
            In the 1-hour range and for data older than 10 minutes, each point shows the average rate or
            maximum latency over 10 seconds.
          </p>
        </footer>
      </div>
    </div>
  );
}

function toMemberChartData(
  { id, feed }: MemberWithFeed,
  axis: TimeAxis,
  selectedTime: number | null,
): MemberChartData {
  const samples = feed.samples.value;
  const buckets = bucketSamples(samples, axis, localFeed.clockOffsetMs);
  const lastSample = samples.at(-1);
  // Do not present the last sample as current if the member has stopped reporting.
  const currentSample =
    lastSample !== undefined && performance.now() - lastSample.receivedMs < staleAfterMs ? lastSample : null;
  return {
    id,
    feed,
    buckets,
    sample: selectedTime === null ? currentSample : (buckets[getBucketIndex(axis, selectedTime)] ?? null),
  };
}

/**
 * Builds the chart definitions. With one member, related metrics share a chart. With several members, each
 * chart shows one metric with a series per member.
 */
function buildCharts(
  members: readonly MemberChartData[],
): [string, (value: number) => string, ChartSeries[]][] {
  const createSeries = (
    { buckets, sample }: MemberChartData,
    title: string,
    color: string,
    selectMetric: MetricSelector,
  ): ChartSeries => {
    const getValue = (bucket: MetricsSample | null): number | null =>
      bucket === null ? null : (selectMetric(bucket) ?? null);
    return { title, color, values: buckets.map(getValue), value: getValue(sample) };
  };
  const selectReads: MetricSelector = (sample) => sample.readsPerSecond;
  const selectWrites: MetricSelector = (sample) => sample.writesPerSecond;
  const createMemberSeries = (selectMetric: MetricSelector): ChartSeries[] =>
    members.map((member, i) =>
      createSeries(member, `member ${member.id}`, seriesColors[i % seriesColors.length], selectMetric),
    );
  if (members.length !== 1)
    return [
      ["Reads per second", formatNumber, createMemberSeries(selectReads)],
      ["Writes per second", formatNumber, createMemberSeries(selectWrites)],
      ["Request latency (max)", formatMs, createMemberSeries((sample) => sample.latencyMs?.max)],
      ["Fsync latency (max)", formatMs, createMemberSeries((sample) => sample.fsyncMs?.max)],
      ["Connections", formatNumber, createMemberSeries((sample) => sample.connections)],
    ];
  const [onlyMember] = members;
  const createQuantileSeries = (getQuantiles: (sample: MetricsSample) => Quantiles | null): ChartSeries[] => [
    createSeries(onlyMember, "p50", "--accent", (sample) => getQuantiles(sample)?.p50),
    createSeries(onlyMember, "p99", "--warning", (sample) => getQuantiles(sample)?.p99),
    createSeries(onlyMember, "max", "--text-faint", (sample) => getQuantiles(sample)?.max),
  ];
  return [
    [
      "Requests per second",
      formatNumber,
      [
        createSeries(onlyMember, "reads", "--accent", selectReads),
        createSeries(onlyMember, "writes", "--good", selectWrites),
      ],
    ],
    ["Request latency", formatMs, createQuantileSeries(({ latencyMs }) => latencyMs)],
    ["Fsync latency", formatMs, createQuantileSeries(({ fsyncMs }) => fsyncMs)],
    [
      "Connections",
      formatNumber,
      [createSeries(onlyMember, "open", "--accent", (sample) => sample.connections)],
    ],
  ];
}

const metricColumns: readonly (readonly [header: string, format: (sample: MetricsSample) => string])[] = [
  ["Connections", ({ connections }) => formatNumber(connections)],
  ["Sessions", ({ sessions }) => formatNumber(sessions)],
  ["Watches", ({ watches }) => formatNumber(watches)],
  ["Znodes", ({ znodes }) => formatNumber(znodes)],
  ["Data size", ({ dataBytes }) => formatBytes(dataBytes)],
  ["Memory", ({ memoryBytes }) => formatBytes(memoryBytes)],
  ["Outstanding requests", ({ outstanding }) => formatNumber(outstanding)],
  ["As of", ({ at }) => formatTime(at)],
];

/** A table row with a member's metrics at the selected time, or its latest metrics if no time is selected. */
function MetricsRow({
  member,
  selectedTime,
}: {
  member: MemberChartData;
  selectedTime: number | null;
}): JSX.Element {
  const sample = member.sample ?? (selectedTime === null ? member.feed.samples.value.at(-1) : undefined);
  return (
    <tr class={member.sample === null ? "stale" : ""}>
      <th scope="row">{member.id}</th>
      {metricColumns.map(([header, format]) => (
        <td key={header} class="number">
          {sample === undefined ? "–" : format(sample)}
        </td>
      ))}
    </tr>
  );
}
