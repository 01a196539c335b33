import { allPlanted } from "./planted.ts";
import { columns, type Column, type RowOrder, type RowResult } from "./rowForm.ts";

const findingsShownMax = 3;

export interface Row {
  readonly order: RowOrder;
  readonly result: RowResult;
  readonly tookMs: number;
}

/**
 * A row passes if it has no findings other than known ZooKeeper issues. A row with an injected bug passes
 * only if the bug is detected.
 */
export function hasPassed({ order, result: { findings } }: Row): boolean {
  const red = findings.filter(({ known }) => known === undefined).map(({ column }) => column);
  if (order.planted === undefined) return red.length === 0;
  return allPlanted[order.planted].turnsRed.every((column) => red.includes(column));
}

export function titleOf({ fault, planted, servers }: RowOrder): string {
  return `${planted === undefined ? fault : `planted ${planted}`}, ${servers}`;
}

/** Formats a summary line for the row, followed by the first few findings in each column. */
export function linesOf(row: Row): string {
  const { order, result, tookMs } = row;
  const figures = `${operationsOf(result)} operations, no write for ${secondsOf(result.gapMsMax)}`;
  const facts = [figures, result.proof, ...result.help].filter(Boolean).join("; ");
  const lines = [`${hasPassed(row) ? "ok" : "FAIL"} ${titleOf(order)} (${secondsOf(tookMs)}): ${facts}`];
  for (const column of columns) {
    const found = result.findings.filter((finding) => finding.column === column);
    const faults = found.filter(({ known }) => known === undefined).map(({ message }) => message);
    const shown =
      hasPassed(row) || faults.length === 0
        ? found.slice(0, 1).map(({ message }) => message.split("\n")[0])
        : [...new Set(faults)].slice(0, findingsShownMax);
    const more = found.length > shown.length ? ` (${found.length} findings)` : "";
    lines.push(...shown.map((message) => `    ${column}${more}: ${message}`));
  }
  return lines.join("\n");
}

/** Formats all rows as a Markdown table. */
export function tableOf(rows: readonly Row[]): string {
  const head = ["fault", "servers", ...columns, "operations", "longest without a write", "help"];
  const body = rows.map(({ order, result }) => [
    order.planted === undefined ? order.fault : `planted: ${order.planted}`,
    order.servers,
    ...columns.map((column) => verdictOf(result, column)),
    String(operationsOf(result)),
    result.isJudged ? secondsOf(result.gapMsMax) : "-",
    result.help.join("; "),
  ]);
  return [head, head.map(() => "---"), ...body].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function verdictOf({ findings, isJudged }: RowResult, column: Column): string {
  const found = findings.filter((finding) => finding.column === column);
  if (found.length === 0) return isJudged ? "ok" : "-";
  if (found.some(({ known }) => known === undefined)) return "**FAIL**";
  return column === "run" ? `**${found[0].known}**` : `**${found.length} ${found[0].known}**`;
}

function operationsOf({ done }: RowResult): number {
  return Object.values(done).reduce((sum, count) => sum + count, 0);
}

function secondsOf(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
