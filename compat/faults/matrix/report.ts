import { injectedBugs } from "./injectedBugs.ts";
import { columns, type Column, type RowResult, type RowSpec } from "./rowTypes.ts";

const maxDisplayedFindings = 3;

export interface Row {
  readonly spec: RowSpec;
  readonly result: RowResult;
  readonly durationMs: number;
}

/**
 * Returns whether a matrix row passed. A row without an injected bug must have no findings other than known
 * ZooKeeper issues. A row with an injected bug passes only if the bug is detected.
 */
export function hasPassed({ spec, result: { findings } }: Row): boolean {
  const failedColumns = findings
    .filter(({ knownIssue }) => knownIssue === undefined)
    .map(({ column }) => column);
  if (spec.injectedBug === undefined) return failedColumns.length === 0;
  return injectedBugs[spec.injectedBug].failingColumns.every((column) => failedColumns.includes(column));
}

export function formatTitle({ fault, injectedBug, servers }: RowSpec): string {
  return `${injectedBug === undefined ? fault : `injected bug ${injectedBug}`}, ${servers}`;
}

/** Formats a summary line for the row, followed by the first few findings in each column. */
export function formatRow(row: Row): string {
  const { spec, result, durationMs } = row;
  const metrics = `${countOperations(result)} operations, longest write outage ${formatSeconds(result.longestOutageMs)}`;
  const summary = [metrics, result.evidence, ...result.interventions].filter(Boolean).join("; ");
  const lines = [
    `${hasPassed(row) ? "ok" : "FAIL"} ${formatTitle(spec)} (${formatSeconds(durationMs)}): ${summary}`,
  ];
  for (const column of columns) {
    const columnFindings = result.findings.filter((finding) => finding.column === column);
    const unexpectedMessages = columnFindings
      .filter(({ knownIssue }) => knownIssue === undefined)
      .map(({ message }) => message);
    const displayedMessages =
      hasPassed(row) || unexpectedMessages.length === 0
        ? columnFindings.slice(0, 1).map(({ message }) => message.split("\n")[0])
        : [...new Set(unexpectedMessages)].slice(0, maxDisplayedFindings);
    const countSuffix =
      columnFindings.length > displayedMessages.length ? ` (${columnFindings.length} findings)` : "";
    lines.push(...displayedMessages.map((message) => `    ${column}${countSuffix}: ${message}`));
  }
  return lines.join("\n");
}

/** Formats all rows as a Markdown table. */
export function formatTable(rows: readonly Row[]): string {
  const header = ["fault", "servers", ...columns, "operations", "longest write outage", "interventions"];
  const body = rows.map(({ spec, result }) => [
    spec.injectedBug === undefined ? spec.fault : `injected bug: ${spec.injectedBug}`,
    spec.servers,
    ...columns.map((column) => formatVerdict(result, column)),
    String(countOperations(result)),
    result.isVerified ? formatSeconds(result.longestOutageMs) : "-",
    result.interventions.join("; "),
  ]);
  return [header, header.map(() => "---"), ...body].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function formatVerdict({ findings, isVerified }: RowResult, column: Column): string {
  const columnFindings = findings.filter((finding) => finding.column === column);
  if (columnFindings.length === 0) return isVerified ? "ok" : "-";
  if (columnFindings.some(({ knownIssue }) => knownIssue === undefined)) return "**FAIL**";
  return column === "run"
    ? `**${columnFindings[0].knownIssue}**`
    : `**${columnFindings.length} ${columnFindings[0].knownIssue}**`;
}

function countOperations({ completedCounts }: RowResult): number {
  return Object.values(completedCounts).reduce((sum, count) => sum + count, 0);
}

export function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
