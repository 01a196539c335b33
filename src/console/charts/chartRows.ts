import { joinFigures, spanOf } from "../../core/stats/joinFigures.ts";
import type { Figure } from "../happenings.ts";

/** The time axis of a chart. Times are in ms since 1970, by the clock of the page's own server. */
export interface ChartAxis {
  /** The end of the first slot. */
  readonly start: number;
  readonly stepMs: number;
  readonly slots: number;
}

/** Clocks that differ by less agree, and figures with less between them follow each other. */
const slackMs = 1500;

/** Returns the slot of a time, which may lie outside of the axis. */
export function slotOf({ start, stepMs }: ChartAxis, at: number): number {
  return Math.ceil((at - start) / stepMs);
}

/**
 * Places the figures of a member in the slots of an axis. A slot of which nothing is known is null, so that
 * no line leads across. If a member's clock differs or is set back, it counts when the page has heard them.
 *
 * @param clockMs What the clock of the axis is ahead of the page's monotonic one.
 */
export function chartRows(figures: readonly Figure[], axis: ChartAxis, clockMs: number): (Figure | null)[] {
  const rows = Array.from({ length: axis.slots }, (): Figure | null => null);
  let before = -Infinity;
  for (const figure of figures) {
    const heard = figure.heardMs + clockMs;
    const end = Math.abs(figure.at - heard) < slackMs ? figure.at : heard;
    const begin = end - spanOf(figure);
    const last = slotOf(axis, end);
    const first = slotOf(axis, begin - before < slackMs ? before : begin) + 1;
    for (let i = Math.max(0, Math.min(first, last)); i <= last && i < axis.slots; i++) {
      const known = rows[i];
      // Of a long rest, only a part lies in this slot.
      rows[i] =
        known === null
          ? { ...figure, forMs: Math.min(spanOf(figure), axis.stepMs) }
          : joinFigures(known, figure);
    }
    before = end;
  }
  return rows;
}

/** Returns the places of values without neighbours, which no line would show. */
export function lonePlaces(values: ArrayLike<number | null | undefined>): number[] {
  const has = (i: number): boolean => (values[i] ?? null) !== null;
  return Array.from({ length: values.length }, (_, i) => i).filter(
    (i) => has(i) && !has(i - 1) && !has(i + 1),
  );
}
