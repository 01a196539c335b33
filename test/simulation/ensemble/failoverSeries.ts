// A connection survives an election only with suitable settings and in a healthy ensemble, which overlapping
// faults rarely leave. Half of the seeds therefore also run a series of separate failovers in a new ensemble.
import { SeededRandom } from "../random.ts";
import type { SettingOverrides } from "./settingSampler.ts";

export const seriesViolationPrefix = "failover series: ";
const seriesLength = 12;
/** A fault is listed several times if it has several variants. */
const seriesFaults = [
  ...Array.from({ length: 4 }, () => "replaceRunningLeader"),
  ...Array.from({ length: 3 }, () => "interruptWrites"),
  ...Array.from({ length: 2 }, () => "abandonConnections"),
];
/** These faults leave the ensemble unhealthy for long, so only the last fault can be one of them. */
const finalFaults = ["divergeDuringWrites", "isolateLearner", "resyncDuringReconfig"];
/** Settings whose other values prevent most connections from being kept, or make the series slow. */
const defaultedSettings = [
  "zabra.keepConnections",
  "tickTime",
  "maxClientCnxns",
  "forceSnapshotSync",
  "staticGrowth",
  "slowDisks",
  "bounds",
];

interface FailoverSeries {
  readonly seed: number;
  readonly servers: number;
  readonly settings: SettingOverrides;
  readonly faultKinds: readonly string[];
}

/** Returns the series that precedes a run, or null if its seed has none. */
export function planFailoverSeries(
  options: { readonly seed: number; readonly settings?: SettingOverrides },
  serverCount: number,
): FailoverSeries | null {
  if (options.seed % 2 === 0) return null;
  const seed = Math.imul(options.seed, 0x9e3779b1) >>> 1;
  const random = new SeededRandom(seed);
  const pick = (names: readonly string[]): string => names[random.nextInt(names.length)];
  const faultKinds = [...Array.from({ length: seriesLength }, () => pick(seriesFaults)), pick(finalFaults)];
  const settings = {
    ...Object.fromEntries(defaultedSettings.map((name) => [name, null])),
    maxSessionTimeoutTicks: 8,
    localSessionsEnabled: random.chance(0.2),
    "readonlymode.enabled": random.chance(0.5),
    "audit.enable": random.chance(0.5),
    ...options.settings,
  };
  const servers = Math.max(3, serverCount);
  return { seed, servers, settings, faultKinds };
}
