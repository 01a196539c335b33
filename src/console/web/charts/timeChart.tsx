import { signal, useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type uPlot from "uplot";
import { formatMs } from "../format.ts";
import { getTextScale } from "../virtualRows.ts";
import { findIsolatedPoints, type TimeAxis } from "./samples.ts";

/** One series of a chart. Values are null where there is no sample. */
export interface ChartSeries {
  readonly title: string;
  /** The name of a CSS custom property that holds the color. */
  readonly color: string;
  /** One value per bucket of the axis. */
  readonly values: (number | null)[];
  /** The value at the selected or current time. */
  readonly value: number | null;
}

interface TimeChartProps {
  readonly title: string;
  /**
   * The series to plot. Their values may change between renders, but adding or removing a series requires a
   * new chart.
   */
  readonly lines: readonly ChartSeries[];
  /** Formats a value with its unit. */
  readonly formatValue: (value: number) => string;
  readonly axis: TimeAxis;
  /** The selected time, in ms since the epoch. */
  readonly selectedTime: number | null;
  /** Start times of elections, in ms since the epoch. */
  readonly electionTimes: readonly number[];
  readonly onSelect: (timestamp: number) => void;
}

/** The chart library is a fifth of the console's code, so it is downloaded when the first chart is shown. */
const chartLibrary = signal<typeof uPlot | "loading" | "failed">("loading");

function loadChartLibrary(): void {
  import("uplot").then(
    (module) => (chartLibrary.value = module.default),
    () => (chartLibrary.value = "failed"),
  );
}

/** A time series chart. On hover, the legend shows the values under the pointer. Clicking selects a time. */
export function TimeChart(props: TimeChartProps): JSX.Element {
  const { title, lines, formatValue, axis, selectedTime, electionTimes, onSelect } = props;
  const containerRef = useRef<HTMLDivElement>(null);
  const chartRef = useRef<uPlot | null>(null);
  const hoveredBucket = useSignal<number | null>(null);
  const textScale = useSignal(getTextScale());
  const getBucketTime = (bucketIndex: number): number => axis.start + bucketIndex * axis.stepMs;
  const Plot = chartLibrary.value;
  useEffect(loadChartLibrary, []);
  useEffect(() => {
    const { current: container } = containerRef;
    if (container === null || typeof Plot === "string") return undefined;
    const plot = new Plot(
      buildPlotOptions({ lines, formatValue }, (timestamp) => (hoveredBucket.value = timestamp)),
      [[], ...lines.map(() => [])],
      container,
    );
    chartRef.current = plot;
    const observer = new ResizeObserver(([{ contentRect }]) => {
      textScale.value = getTextScale();
      plot.setSize(contentRect);
    });
    observer.observe(container);
    const unsubscribe = onThemeChange(() => plot.redraw(false, true));
    return () => {
      unsubscribe();
      observer.disconnect();
      plot.destroy();
    };
    // Canvas text does not scale with the font size, so recreate the chart when the scale changes.
  }, [Plot, textScale.value]);
  useEffect(() => {
    const times = Array.from(
      { length: axis.bucketCount },
      (_, bucketIndex) => getBucketTime(bucketIndex) / 1000,
    );
    chartRef.current?.setData([times, ...lines.map(({ values }) => values)]);
    chartRef.current?.under.replaceChildren(
      ...electionTimes.map((timestamp) => createMarker("chart-election", timestamp, axis)),
      ...(selectedTime === null ? [] : [createMarker("chart-moment", selectedTime, axis)]),
    );
  }, [Plot, lines, textScale.value]);
  const bucketIndex = hoveredBucket.value;
  const formatLegendValue = (value: number | null = null): string =>
    value === null ? "–" : formatValue(value);
  return (
    <figure class="panel chart">
      <figcaption>
        <h2>{title}</h2>
        <dl>
          {lines.map((line) => (
            <div key={line.title}>
              <dt>
                <i style={{ background: `var(${line.color})` }} />
                {line.title}:
              </dt>
              <dd>{formatLegendValue(bucketIndex === null ? line.value : line.values[bucketIndex])}</dd>
            </div>
          ))}
        </dl>
      </figcaption>
      {Plot === "failed" && <p class="faint">The chart could not be loaded. Reload the page.</p>}
      <div
        ref={containerRef}
        class="chart-place"
        aria-hidden="true"
        onClick={() => bucketIndex !== null && onSelect(getBucketTime(bucketIndex))}
      />
    </figure>
  );
}

/** Creates a vertical line at a point in time. The plot area clips lines outside the axis. */
function createMarker(
  className: string,
  timestamp: number,
  { start, stepMs, bucketCount }: TimeAxis,
): HTMLElement {
  const marker = Object.assign(document.createElement("i"), { className });
  marker.style.left = `${(100 * (timestamp - start)) / ((bucketCount - 1) * stepMs)}%`;
  return marker;
}

const tickFormat = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });

/** Tick increments for the y-axis. Excludes multiples of 2.5, which would be rounded on an integer axis. */
const yIncrements = [0.1, 1, 10, 100, 1e3, 1e4, 1e5, 1e6].flatMap((unit) => [unit, 2 * unit, 5 * unit]);

function buildPlotOptions(
  { lines, formatValue }: Pick<TimeChartProps, "lines" | "formatValue">,
  onHover: (index: number | null) => void,
): uPlot.Options {
  const grid = { stroke: () => resolveColor("--line"), width: 1 };
  const textScale = getTextScale();
  // Lower bound for the y-axis maximum, chosen so that counts get integer ticks.
  const minYAxisMax = formatValue === formatMs ? 1 : 5;
  const axisStyle = {
    stroke: () => resolveColor("--text-faint"),
    font: `${11 * textScale}px ${getComputedStyle(document.body).fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: 600,
    height: 190 * textScale,
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: "charts" }, points: { size: 7 } },
    scales: {
      y: {
        range: (_, __, max) => [
          0,
          yIncrements.find((increment) => increment >= Math.max(max, minYAxisMax)) ?? max,
        ],
      },
    },
    axes: [
      {
        ...axisStyle,
        grid: { show: false },
        size: 28 * textScale,
        space: 80 * textScale,
        incrs: [60, 120, 300, 600, 1200, 1800, 3600],
        values: (_, splits) => splits.map((timestamp) => tickFormat.format(timestamp * 1000)),
      },
      {
        ...axisStyle,
        grid,
        size: 60 * textScale,
        space: 28 * textScale,
        incrs: yIncrements,
        values: (_, splits) => splits.map((value) => formatValue(value)),
      },
    ],
    series: [
      {},
      ...lines.map(({ color }, i) => ({
        stroke: () => resolveColor(color),
        width: 1.5,
        // Draw later series with smaller points, so that overlapping points stay visible.
        points: {
          show: true,
          size: 3 + 1.5 * (lines.length - i),
          width: 0,
          fill: () => resolveColor(color),
          filter: (chart: uPlot, series: number) => findIsolatedPoints(chart.data[series]),
        },
      })),
    ],
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)] },
  };
}

/** A hidden element for resolving colors, because a canvas cannot use CSS custom properties. */
const colorProbe = document.createElement("i");
colorProbe.hidden = true;

/** Resolves a CSS custom property to a color in the current theme. */
function resolveColor(property: string): string {
  if (!colorProbe.isConnected) document.body.append(colorProbe);
  colorProbe.style.color = `var(${property})`;
  return getComputedStyle(colorProbe).color;
}

/** Calls the listener when the user or the system changes the theme. Returns a function that unsubscribes. */
function onThemeChange(listener: () => void): () => void {
  const darkModeQuery = matchMedia("(prefers-color-scheme: dark)");
  darkModeQuery.addEventListener("change", listener);
  const observer = new MutationObserver(listener);
  observer.observe(document.documentElement, { attributeFilter: ["style"] });
  return () => {
    darkModeQuery.removeEventListener("change", listener);
    observer.disconnect();
  };
}
