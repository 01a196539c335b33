import { EnsembleRun } from "./ensembleRun.ts";
import type { RunOptions, RunResult } from "./runOptions.ts";

/** Runs that are tried at most, so that a failure is told soon. */
const runsMax = 120;

/** A run that fails as an earlier one did, with fewer faults, clients and seconds. */
export interface Shrunk {
  readonly options: RunOptions;
  readonly result: RunResult;
}

/** Leaves out whatever the failure does not need: time, unusual settings, clients, then faults one by one. */
export async function shrink(options: RunOptions, result: RunResult): Promise<Shrunk> {
  let best: Shrunk = { options, result };
  let runs = 0;
  const fails = async (smaller: RunOptions): Promise<boolean> => {
    if (++runs > runsMax) return false;
    const tried = await new EnsembleRun({ ...smaller }).run();
    // With less time or fewer clients other faults may come, and more.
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

/** The first violation without its numbers and names, so that shrinking does not drift to another failure. */
export function kindOf({ violations }: RunResult): string {
  return (violations.at(0) ?? "").replace(/^\w+ (\(.*?\) )?|0x\w+|\/\S+|\d+/g, "").slice(0, 60);
}

/**
 * What happened up to the first violation, without what each server said about its sessions and learners; then all
 * violations.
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
