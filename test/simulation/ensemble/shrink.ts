import { EnsembleRun } from "./ensembleRun.ts";
import type { RunOptions, RunResult } from "./runOptions.ts";

/** Maximum number of shrinking attempts, so that a failure is reported quickly. */
const runsMax = 120;

/** A run that reproduces an earlier failure with fewer faults, fewer clients and a shorter duration. */
export interface Shrunk {
  readonly options: RunOptions;
  readonly result: RunResult;
}

/**
 * Minimizes a failing run by reducing its duration, non-default settings and clients, and then removing
 * faults one at a time.
 */
export async function shrink(options: RunOptions, result: RunResult): Promise<Shrunk> {
  let best: Shrunk = { options, result };
  let runs = 0;
  const fails = async (smaller: RunOptions): Promise<boolean> => {
    if (++runs > runsMax) return false;
    const tried = await new EnsembleRun({ ...smaller }).run();
    // A shorter run or fewer clients can produce different faults, and even more of them.
    if (kindOf(tried) !== kindOf(result) || tried.faultCount > best.result.faultCount) return false;
    best = { options: smaller, result: tried };
    return true;
  };
  for (let seconds = Math.floor((options.seconds ?? 30) / 2); seconds >= 2; seconds = Math.floor(seconds / 2))
    if (!(await fails({ ...best.options, seconds }))) break;
  const usual = (names: readonly string[]): RunOptions => ({
    ...best.options,
    settings: { ...best.options.settings, ...Object.fromEntries(names.map((name) => [name, null])) },
  });
  for (let size = best.result.settings.size; size >= 1; size = Math.floor(size / 3)) {
    const names = [...best.result.settings.keys()];
    for (let at = 0; at < names.length; at += size) await fails(usual(names.slice(at, at + size)));
  }
  for (const clients of [1, 2]) if (await fails({ ...best.options, clients })) break;
  for (let number = best.result.faultCount - 1; number >= 0; number--) {
    const without = new Set([...(best.options.without ?? []), number]);
    await fails({ ...best.options, without });
  }
  return best;
}

/**
 * Returns the first violation without its numbers and names, so that shrinking does not drift to a different
 * failure.
 */
export function kindOf({ violations }: RunResult): string {
  return (violations.at(0) ?? "").replace(/^\w+ (\(.*?\) )?|0x\w+|\/\S+|\d+/g, "").slice(0, 60);
}

/**
 * Formats the trace up to the first violation, followed by all violations. Omits the servers' messages about
 * closed client and learner connections.
 */
export function storyOf({ options, result }: Shrunk): string {
  const told = result.trace.filter(
    (line) => !/ (closing the connection|server \d+: server \d+ is gone)/.test(line),
  );
  const endAt = told.findIndex((line) => line.includes(" VIOLATED: ")) + 1;
  const { seconds = 30, clients = 4, without = new Set() } = options;
  return [
    `seed ${options.seed}, ${seconds} seconds, ${clients} clients, without ${without.size} of its faults:`,
    describeSettings(result),
    ...told.slice(Math.max(0, endAt - 80), endAt),
    ...result.violations,
  ].join("\n");
}

export function describeSettings({ settings }: RunResult): string {
  return `unusual settings: ${[...settings].map(([name, value]) => `${name}=${String(value)}`).join(", ") || "none"}`;
}
