export type Outcome = "ok" | "FAIL" | "skip";

export interface ScenarioResult {
  readonly scenario: string;
  readonly outcome: Outcome;
  /** Wall-clock duration, or null if the scenario was skipped. */
  readonly ms: number | null;
  /** The reason that the scenario failed or was skipped. */
  readonly why: string;
}

export interface SuiteResult {
  readonly scenarios: readonly ScenarioResult[];
  /** The reason that the entire suite was skipped, on a machine that lacks its toolchain. */
  readonly skipped: string | null;
  /** Problems other than failed scenarios, such as an inconsistent exit code or summary count. */
  readonly faults: readonly string[];
  readonly ms: number;
}

const scenarioLine = /^(ok|FAIL) (\S+) (\d+)(?: ms)?(?:: ?(.*))?$/;
const skipLine = /^skip (\S+?): ?(.*)$/;

/**
 * Parses a suite's output. The summary count and the exit code must both match the scenario lines, so a suite
 * that exits early fails regardless of what it printed before.
 */
export function parseSuite(output: string, exit: string, ms: number): SuiteResult {
  const lines = output.split("\n").map((line) => line.trimEnd());
  const skipped = lines.find((line) => line.startsWith("skipped: "))?.slice("skipped: ".length) ?? null;
  const scenarios = lines.map(parseScenario).filter((result) => result !== null);
  if (skipped !== null && scenarios.length === 0 && exit === "0")
    return { scenarios, skipped, faults: [], ms };
  const passed = scenarios.filter(({ outcome }) => outcome === "ok").length;
  const failed = scenarios.filter(({ outcome }) => outcome === "FAIL").length;
  const faults: string[] = [];
  const last = lines.findLast((line) => line !== "") ?? "";
  if (last !== `${passed} passed, ${failed} failed`)
    faults.push(`its lines say ${passed} passed, ${failed} failed; its last line says "${last}"`);
  if (passed + failed === 0) faults.push("it ran no scenario");
  if (exit !== (failed > 0 ? "1" : "0")) faults.push(`it ended with ${exit}`);
  return { scenarios, skipped: null, faults, ms };
}

function parseScenario(line: string): ScenarioResult | null {
  const ran = scenarioLine.exec(line);
  if (ran !== null) {
    const [, outcome, scenario, ms, why] = ran;
    return { scenario, outcome: outcome === "ok" ? "ok" : "FAIL", ms: Number(ms), why: why ?? "" };
  }
  const skipped = skipLine.exec(line);
  return skipped === null ? null : { scenario: skipped[1], outcome: "skip", ms: null, why: skipped[2] };
}

/** Marks the named scenarios as skipped if they failed. */
export function excuse(result: SuiteResult, names: ReadonlySet<string>, why: string): SuiteResult {
  const scenarios = result.scenarios.map((each) =>
    each.outcome === "FAIL" && names.has(each.scenario) ? { ...each, outcome: "skip" as const, why } : each,
  );
  return { ...result, scenarios };
}

/** Counts a run's scenarios by outcome. Each entry in `faults` counts as a failure. */
export function countSuite(result: SuiteResult): Record<Outcome, number> {
  const counts = { ok: 0, FAIL: result.faults.length, skip: 0 };
  for (const { outcome } of result.scenarios) counts[outcome]++;
  return counts;
}
