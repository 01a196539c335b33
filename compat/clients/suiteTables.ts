import { countOutcomes, type ScenarioResult, type SuiteResult } from "./suiteResult.ts";
import type { Suite } from "./suites.ts";

/** A suite and its results, keyed by server. */
export interface SuiteRun {
  readonly suite: Suite;
  readonly results: ReadonlyMap<string, SuiteResult>;
}

/** Returns a Markdown table of durations, with one row per scenario and one column per server. */
export function formatSuiteTable({ suite, results }: SuiteRun): string {
  const servers = [...results.keys()];
  const scenarioNames = [
    ...new Set([...results.values()].flatMap(({ scenarios }) => scenarios.map(({ scenario }) => scenario))),
  ];
  const rows = scenarioNames.map((name) => [
    name,
    ...servers.map((server) =>
      formatCell(results.get(server)?.scenarios.find(({ scenario }) => scenario === name)),
    ),
  ]);
  for (const server of servers) {
    for (const problem of results.get(server)?.problems ?? []) rows.push([`(${server}: ${problem})`]);
  }
  return formatTable([`${suite.name}: ${suite.library}`, ...servers], rows);
}

function formatCell(result: ScenarioResult | undefined): string {
  if (result === undefined) return "";
  if (result.outcome === "ok") return `${result.durationMs} ms`;
  return `${result.outcome === "FAIL" ? "**failed**" : "skipped"}: ${result.reason.replaceAll("|", "\\|")}`;
}

/** Returns a Markdown table with one row per suite. */
export function formatSummaryTable(runs: readonly SuiteRun[], servers: readonly string[]): string {
  const rows = runs.map(({ suite, results }) => [
    suite.name,
    suite.library,
    ...servers.map((server) => formatSummary(results.get(server))),
  ]);
  return formatTable(["suite", "library", ...servers], rows);
}

function formatSummary(result: SuiteResult | undefined): string {
  if (result === undefined) return "";
  if (result.skipReason !== null) return `skipped: ${result.skipReason}`;
  const { ok, FAIL, skip } = countOutcomes(result);
  const skippedSuffix = skip > 0 ? `, ${skip} skipped` : "";
  return `${ok} passed, ${FAIL} failed${skippedSuffix} in ${Math.round(result.durationMs / 1000)} s`;
}

function formatTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const formatRow = (cells: readonly string[]): string =>
    `| ${header.map((_, column) => cells[column] ?? "").join(" | ")} |`;
  return [formatRow(header), `|${header.map(() => "---|").join("")}`, ...rows.map(formatRow)].join("\n");
}
