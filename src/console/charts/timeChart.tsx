import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { textScale } from "../textScale.ts";
import { shortMs } from "../timeWords.ts";
import { lonePlaces, type ChartAxis } from "./chartRows.ts";

/** A line of a chart. Values are null where nothing was measured. */
export interface ChartLine {
  readonly title: string;
  /** A colour of the design, by the name of its property. */
  readonly colour: string;
  /** One for each slot of the axis. */
  readonly values: (number | null)[];
  /** That of the chosen moment, or of the present. */
  readonly value: number | null;
}

interface TimeChartForm {
  readonly title: string;
  /** Their values may change. Other lines need another chart. */
  readonly lines: readonly ChartLine[];
  /** Writes a value with its unit. */
  readonly text: (value: number) => string;
  readonly axis: ChartAxis;
  /** The chosen moment, in ms since 1970. */
  readonly moment: number | null;
  /** When elections began, in ms since 1970. */
  readonly elections: readonly number[];
  readonly onChoose: (at: number) => void;
}

/** Lines over time. The legend shows the values at the pointer, if there is one. A click chooses a moment. */
export function TimeChart(props: TimeChartForm): JSX.Element {
  const { title, lines, text, axis, moment, elections, onChoose } = props;
  const place = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot | null>(null);
  const pointed = useSignal<number | null>(null);
  const scale = useSignal(textScale());
  const timeOf = (slot: number): number => axis.start + slot * axis.stepMs;
  useEffect(() => {
    const { current } = place;
    if (current === null) return undefined;
    const drawn = new uPlot(
      optionsOf({ lines, text }, (at) => (pointed.value = at)),
      [[], ...lines.map(() => [])],
      current,
    );
    chart.current = drawn;
    const observer = new ResizeObserver(([{ contentRect }]) => {
      scale.value = textScale();
      drawn.setSize(contentRect);
    });
    observer.observe(current);
    const forget = whenColoursChange(() => drawn.redraw(false, true));
    return () => {
      forget();
      observer.disconnect();
      drawn.destroy();
    };
    // A canvas keeps the size of its text.
  }, [scale.value]);
  useEffect(() => {
    const times = Array.from({ length: axis.slots }, (_, slot) => timeOf(slot) / 1000);
    chart.current?.setData([times, ...lines.map(({ values }) => values)]);
    chart.current?.under.replaceChildren(
      ...elections.map((at) => createMarker("chart-election", at, axis)),
      ...(moment === null ? [] : [createMarker("chart-moment", moment, axis)]),
    );
  }, [lines, scale.value]);
  const slot = pointed.value;
  const format = (value: number | null = null): string => (value === null ? "–" : text(value));
  return (
    <figure class="panel chart">
      <figcaption>
        <h2>{title}</h2>
        <dl>
          {lines.map((line) => (
            <div key={line.title}>
              <dt>
                <i style={{ background: `var(${line.colour})` }} />
                {line.title}:
              </dt>
              <dd>{format(slot === null ? line.value : line.values[slot])}</dd>
            </div>
          ))}
        </dl>
      </figcaption>
      <div
        ref={place}
        class="chart-place"
        aria-hidden="true"
        onClick={() => slot !== null && onChoose(timeOf(slot))}
      />
    </figure>
  );
}

/** Creates a vertical line at a point in time. The plot area clips lines outside the axis. */
function createMarker(className: string, at: number, { start, stepMs, slots }: ChartAxis): HTMLElement {
  const marker = Object.assign(document.createElement("i"), { className });
  marker.style.left = `${(100 * (at - start)) / ((slots - 1) * stepMs)}%`;
  return marker;
}

const hourAndMinute = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });

/** Without multiples of 2.5, which would be rounded on an axis of counts. */
const yIncrements = [0.1, 1, 10, 100, 1e3, 1e4, 1e5, 1e6].flatMap((unit) => [unit, 2 * unit, 5 * unit]);

function optionsOf(
  { lines, text }: Pick<TimeChartForm, "lines" | "text">,
  onPoint: (index: number | null) => void,
): uPlot.Options {
  const grid = { stroke: () => resolvedColour("--line"), width: 1 };
  const scale = textScale();
  // Where the scale ends if all values are smaller. Counts have whole numbers on it.
  const scaleMin = text === shortMs ? 1 : 5;
  const axis = {
    stroke: () => resolvedColour("--text-faint"),
    font: `${11 * scale}px ${getComputedStyle(document.body).fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: 600,
    height: 190 * scale,
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: "charts" }, points: { size: 7 } },
    scales: {
      y: { range: (_, __, max) => [0, yIncrements.find((top) => top >= Math.max(max, scaleMin)) ?? max] },
    },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 28 * scale,
        space: 80 * scale,
        incrs: [60, 120, 300, 600, 1200, 1800, 3600],
        values: (_, splits) => splits.map((at) => hourAndMinute.format(at * 1000)),
      },
      {
        ...axis,
        grid,
        size: 60 * scale,
        space: 28 * scale,
        incrs: yIncrements,
        values: (_, splits) => splits.map((value) => text(value)),
      },
    ],
    series: [
      {},
      ...lines.map(({ colour }, i) => ({
        stroke: () => resolvedColour(colour),
        width: 1.5,
        // Equal values lie on each other, so the upper points are smaller.
        points: {
          show: true,
          size: 3 + 1.5 * (lines.length - i),
          width: 0,
          fill: () => resolvedColour(colour),
          filter: (chart: uPlot, series: number) => lonePlaces(chart.data[series]),
        },
      })),
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  };
}

/** A canvas knows no custom properties. This element has a colour of the design, and tells what it is. */
const probe = document.createElement("i");
probe.hidden = true;

/** Returns a colour of the design for a canvas, in the present theme. */
function resolvedColour(property: string): string {
  if (!probe.isConnected) document.body.append(probe);
  probe.style.color = `var(${property})`;
  return getComputedStyle(probe).color;
}

/** Calls a function after the reader or the system has changed the theme. Returns what ends that. */
function whenColoursChange(changed: () => void): () => void {
  const system = matchMedia("(prefers-color-scheme: dark)");
  system.addEventListener("change", changed);
  const observer = new MutationObserver(changed);
  observer.observe(document.documentElement, { attributeFilter: ["style"] });
  return () => {
    system.removeEventListener("change", changed);
    observer.disconnect();
  };
}
