import { parseArgs } from "node:util";
import { allFaults } from "./faults/allFaults.ts";
import { injectedBugs } from "./injectedBugs.ts";
import type { RowSpec } from "./rowTypes.ts";
import { getErrorMessage } from "./timeouts.ts";

/** The faults and injected bugs that `--slice` selects. By default, these run against Zabra only. */
const smokeTestFaults = ["killedLeader", "pausedLeader", "cutOffLeader", "tornWrites"];
const smokeTestBugs = ["staleRead", "noSync"];

export interface Options {
  readonly specs: readonly RowSpec[];
  /** Number of rows to run concurrently. */
  readonly jobs: number;
  /** Whether to also retain the directories of rows that pass. */
  readonly shouldKeepDirs: boolean;
}

/** Parses the command line. Throws if an option has an invalid value. */
export function parseOptions(): Options {
  const { values } = parseArgs({
    options: {
      servers: { type: "string" },
      faults: { type: "string" },
      bugs: { type: "string" },
      size: { type: "string", default: "3" },
      seconds: { type: "string", default: "2" },
      seed: { type: "string", default: String(Date.now() % 1_000_000) },
      jobs: { type: "string", default: "1" },
      planted: { type: "boolean", default: false },
      slice: { type: "boolean", default: false },
      keep: { type: "boolean", default: false },
    },
  });
  const shouldInjectBugs = values.planted || values.bugs !== undefined;
  const defaultServers = shouldInjectBugs || values.slice ? "zabra" : "zabra,apache";
  const serverKinds = parseNameList("servers", values.servers ?? defaultServers, [
    "zabra",
    "apache",
    "mixed",
  ]);
  const faults = shouldInjectBugs ? [] : parseNameList("faults", values.faults, Object.keys(allFaults));
  const bugs = shouldInjectBugs ? parseNameList("bugs", values.bugs, Object.keys(injectedBugs)) : [];
  const rows = [
    ...(values.slice ? smokeTestFaults : faults).map((fault) => ({ fault })),
    ...(values.slice ? smokeTestBugs : bugs).map((name) => ({
      fault: injectedBugs[name].fault ?? "none",
      injectedBug: name,
    })),
  ];
  const commonFields = {
    size: Number(parseNameList("size", values.size, ["3", "5"])[0]),
    seconds: parseInteger("seconds", values.seconds, 1, 600),
    seed: parseInteger("seed", values.seed, 0, 2 ** 31),
  };
  return {
    specs: rows
      .flatMap((row) => serverKinds.map((servers) => ({ ...row, servers, ...commonFields })))
      .filter(isApplicable),
    jobs: parseInteger("jobs", values.jobs, 1, 64),
    shouldKeepDirs: values.keep,
  };
}

/** Returns the result of `parse`, or prints its error and exits with code 2. */
export function parseOrExit<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    process.stderr.write(`${getErrorMessage(error)}\n`);
    return process.exit(2);
  }
}

function isApplicable({ fault, servers }: RowSpec): boolean {
  return servers === "zabra" || allFaults[fault].shouldReadWithoutSync !== true;
}

/** Returns the names in a comma-separated list, or all known names if no list is given. */
export function parseNameList(
  option: string,
  list: string | undefined,
  validNames: readonly string[],
): readonly string[] {
  const names = list?.split(",") ?? validNames;
  const invalidName = names.find((name) => !validNames.includes(name));
  if (invalidName !== undefined)
    throw new Error(
      `invalid value "${invalidName}" for --${option}: expected one of ${validNames.join(", ")}`,
    );
  return names;
}

export function parseInteger(option: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new Error(`invalid value "${text}" for --${option}: expected an integer from ${min} to ${max}`);
}
