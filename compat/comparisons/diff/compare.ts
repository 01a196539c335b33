import type { StepLines } from "./normalize.ts";

/**
 * The first difference between two servers, with each server's transcript lines for that step and connection.
 */
export interface Difference {
  readonly step: number;
  readonly conn: number;
  /** Index of the first line that differs. */
  readonly lineIndex: number;
  readonly lines: readonly [readonly string[], readonly string[]];
}

/** Returns the first difference between two servers' transcripts, or null if the transcripts match. */
export function findFirstDifference(a: readonly StepLines[], b: readonly StepLines[]): Difference | null {
  for (let step = 0; step < Math.max(a.length, b.length); step++) {
    const [left, right] = [a[step] ?? new Map(), b[step] ?? new Map()];
    const connIds = new Set<number>([...left.keys(), ...right.keys()]);
    for (const connId of connIds) {
      const lines = [left.get(connId) ?? [], right.get(connId) ?? []] as const;
      const lineIndex = findMismatchIndex(lines[0], lines[1]);
      if (lineIndex >= 0) return { step, conn: connId, lineIndex, lines };
    }
  }
  return null;
}

function findMismatchIndex(a: readonly string[], b: readonly string[]): number {
  for (let i = 0; i < Math.max(a.length, b.length); i++) if (a[i] !== b[i]) return i;
  return -1;
}
