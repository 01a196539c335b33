import { parseArgs } from "node:util";
import { allFaults } from "./faults/allFaults.ts";
import { allPlanted } from "./planted.ts";
import type { RowOrder } from "./rowForm.ts";

/** The rows selected by `--slice`, all of which run against Zabra only. */
const sliceFaults = ["killedLeader", "pausedLeader", "cutOffLeader", "tornWrites"];
const sliceBugs = ["staleRead", "noSync"];

export interface Options {
  readonly orders: readonly RowOrder[];
  /** Number of rows to run concurrently. */
  readonly jobs: number;
  /** Whether to also retain the directories of rows that pass. */
  readonly keeps: boolean;
}

/** Parses the command line. Throws if an option has an invalid value. */
export function readOptions(): Options {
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
  const isPlanted = values.planted || values.bugs !== undefined;
  const usualServers = isPlanted || values.slice ? "zabra" : "zabra,apache";
  const kinds = chosen("servers", values.servers ?? usualServers, ["zabra", "apache", "mixed"]);
  const faults = isPlanted ? [] : chosen("faults", values.faults, Object.keys(allFaults));
  const bugs = isPlanted ? chosen("bugs", values.bugs, Object.keys(allPlanted)) : [];
  const rows = [
    ...(values.slice ? sliceFaults : faults).map((fault) => ({ fault })),
    ...(values.slice ? sliceBugs : bugs).map((name) => ({
      fault: allPlanted[name].fault ?? "none",
      planted: name,
    })),
  ];
  const common = {
    size: Number(chosen("size", values.size, ["3", "5"])[0]),
    seconds: whole("seconds", values.seconds, 1, 600),
    seed: whole("seed", values.seed, 0, 2 ** 31),
  };
  return {
    orders: rows
      .flatMap((row) => kinds.map((servers) => ({ ...row, servers, ...common })))
      .filter(isPromised),
    jobs: whole("jobs", values.jobs, 1, 64),
    keeps: values.keep,
  };
}

function isPromised({ fault, servers }: RowOrder): boolean {
  return servers === "zabra" || allFaults[fault].readsWithoutSync !== true;
}

/** Returns the names in a comma-separated list, or all known names if no list is given. */
function chosen(option: string, list: string | undefined, known: readonly string[]): readonly string[] {
  const names = list?.split(",") ?? known;
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`--${option} has "${unknown}"; choose from ${known.join(", ")}`);
  return names;
}

function whole(option: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw new Error(`--${option} is "${text}"; give a whole number from ${least} to ${most}`);
}
