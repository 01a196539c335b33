export type Outcome = "ok" | "FAIL" | "skip";

export interface ScenarioResult {
  readonly scenario: string;
  readonly outcome: Outcome;
  /** Wall-clock duration, or null if the scenario was skipped. */
  readonly durationMs: number | null;
  /** The reason that the scenario failed or was skipped. */
  readonly reason: string;
}

export interface SuiteResult {
  readonly scenarios: readonly ScenarioResult[];
  /** Why the entire suite was skipped, such as a missing toolchain. Null if the suite ran. */
  readonly skipReason: string | null;
  /** Problems other than failed scenarios, such as an inconsistent exit code or summary count. */
  readonly problems: readonly string[];
  readonly durationMs: number;
}

const scenarioLinePattern = /^(ok|FAIL) (\S+) (\d+)(?: ms)?(?:: ?(.*))?$/;
const skipLinePattern = /^skip (\S+?): ?(.*)$/;

/**
 * Parses a suite's output. The summary line and the exit code must both agree with the scenario lines, so a
 * suite that exits early fails even if every printed scenario passed.
 */
export function parseSuiteOutput(output: string, exitStatus: string, durationMs: number): SuiteResult {
  const lines = output.split("\n").map((line) => line.trimEnd());
  const skipReason = lines.find((line) => line.startsWith("skipped: "))?.slice("skipped: ".length) ?? null;
  const scenarios = lines.map(parseScenarioLine).filter((result) => result !== null);
  if (skipReason !== null && scenarios.length === 0 && exitStatus === "0")
    return { scenarios, skipReason, problems: [], durationMs };
  const passedCount = scenarios.filter(({ outcome }) => outcome === "ok").length;
  const failedCount = scenarios.filter(({ outcome }) => outcome === "FAIL").length;
  const problems: string[] = [];
  const lastLine = lines.findLast((line) => line !== "") ?? "";
  if (lastLine !== `${passedCount} passed, ${failedCount} failed`)
    problems.push(
      `counted ${passedCount} passed and ${failedCount} failed, but the last line is "${lastLine}"`,
    );
  if (passedCount + failedCount === 0) problems.push("the suite ran no scenarios");
  if (exitStatus !== (failedCount > 0 ? "1" : "0")) problems.push(`unexpected exit status ${exitStatus}`);
  return { scenarios, skipReason: null, problems, durationMs };
}

function parseScenarioLine(line: string): ScenarioResult | null {
  const scenarioMatch = scenarioLinePattern.exec(line);
  if (scenarioMatch !== null) {
    const [, outcome, scenario, durationMs, reason] = scenarioMatch;
    return {
      scenario,
      outcome: outcome === "ok" ? "ok" : "FAIL",
      durationMs: Number(durationMs),
      reason: reason ?? "",
    };
  }
  const skipMatch = skipLinePattern.exec(line);
  return skipMatch === null
    ? null
    : { scenario: skipMatch[1], outcome: "skip", durationMs: null, reason: skipMatch[2] };
}

/** Marks the named scenarios as skipped if they failed. */
export function skipExpectedFailures(
  result: SuiteResult,
  scenarioNames: ReadonlySet<string>,
  reason: string,
): SuiteResult {
  const scenarios = result.scenarios.map((entry) =>
    entry.outcome === "FAIL" && scenarioNames.has(entry.scenario)
      ? { ...entry, outcome: "skip" as const, reason }
      : entry,
  );
  return { ...result, scenarios };
}

/** Counts a run's scenarios by outcome. Each entry in `problems` counts as a failure. */
export function countOutcomes(result: SuiteResult): Record<Outcome, number> {
  const counts = { ok: 0, FAIL: result.problems.length, skip: 0 };
  for (const { outcome } of result.scenarios) counts[outcome]++;
  return counts;
}
