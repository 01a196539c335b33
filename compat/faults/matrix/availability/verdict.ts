import type { Fault } from "../faults/fault.ts";
import { formatSeconds } from "../report.ts";
import { timeoutsSeconds } from "./realClients.ts";
import type { Measurement, RunResult } from "./runs.ts";

interface Metric {
  readonly read: (measurement: Measurement) => number;
  readonly format: (value: number) => string;
  /** How far Zabra may exceed ZooKeeper, in addition to `relativeNoise`. */
  readonly noise: number;
}

/** A fault, with the duration that it has in this run. */
export interface JudgedFault extends Pick<Fault, "maxElections"> {
  readonly name: string;
  readonly durationMs: number;
}

const relativeNoise = 0.1;

/** Disconnects of this session timeout are judged for all faults up to this duration. */
const judgedTimeoutSeconds = 30;
const maxShortFaultMs = 5000;
/** The stalls under which the disconnects of every session timeout are judged. */
const stallPattern =
  /^(bulkLoad|congestedLeader|slowFollowerLink|leaderPause[1-5]s|brieflyPausedLeader|stutteringLeader|recurring\w*Pauses)$/;
/** Zabra disconnects a client if it cannot prove that keeping it is safe. */
const disconnectTolerance = 2;

export function countDisconnects({ disconnectedClients }: Measurement, timeoutSeconds: number): number {
  return disconnectedClients.filter((name) => name.includes(`-${timeoutSeconds}s-`)).length;
}

/** Metrics that only some faults limit. Each function returns whether Zabra exceeds the limit. */
const limits: Readonly<
  Record<string, (fault: JudgedFault, zabra: Measurement, apache: Measurement) => boolean>
> = {
  ...Object.fromEntries(
    timeoutsSeconds.map((seconds) => [
      `disconnects of ${seconds} s sessions`,
      ({ name, durationMs }: JudgedFault, zabra: Measurement, apache: Measurement) =>
        (stallPattern.test(name) || (seconds === judgedTimeoutSeconds && durationMs <= maxShortFaultMs)) &&
        countDisconnects(zabra, seconds) > countDisconnects(apache, seconds) + disconnectTolerance,
    ]),
  ),
  elections: ({ maxElections = Infinity }, zabra, apache) =>
    zabra.electionCount > Math.max(maxElections, apache.electionCount),
};

function countLostSessions(clientPattern: RegExp): Metric {
  return {
    read: ({ lostSessions }) => lostSessions.filter((name) => clientPattern.test(name)).length,
    format: String,
    noise: 1,
  };
}

const metrics: Readonly<Record<string, Metric>> = {
  "lost sessions": countLostSessions(/./),
  // In the total, a gain for one group of clients could hide a loss for another.
  "lost by Curator on the leader": countLostSessions(/^curator-.*-leader$/),
  "lost by Curator on followers": countLostSessions(/^curator-.*-(follower|other)$/),
  "lost by plain Java": countLostSessions(/^java/),
  "lost by kazoo": countLostSessions(/^kazoo-/),
  "write outage": { read: ({ outages }) => outages.writeMs, format: formatSeconds, noise: 1000 },
  "read outage": { read: ({ outages }) => outages.readMs, format: formatSeconds, noise: 1000 },
  "mean client outage": {
    read: ({ outages: { clients } }) => clients.reduce((sum, { ms }) => sum + ms, 0) / clients.length,
    format: formatSeconds,
    noise: 1000,
  },
  // The Java client waits up to 1 s before each connection attempt, and 1 s more after trying all servers.
  "worst client outage": {
    read: ({ outages }) => Math.max(...outages.clients.map(({ ms }) => ms)),
    format: formatSeconds,
    noise: 2000,
  },
  "operator steps": { read: ({ operatorSteps }) => operatorSteps.length, format: String, noise: 0 },
};

interface Exemption {
  readonly faults: RegExp;
  /** The clients whose lost sessions are not compared. */
  readonly sessions?: RegExp;
  /** The metrics that may be twice as high as ZooKeeper's. */
  readonly doubledMetrics?: RegExp;
}

/** The known cases in which Zabra is less available. docs/reliability.md must list each cause. */
const exemptions: readonly Exemption[] = [
  // A ZooKeeper leader resumes sessions without a quorum, while its other connections are in TCP backoff.
  { faults: /^networkOutage[1-3]s$/, doubledMetrics: /^read outage$/ },
  // After a longer outage, that backoff can also double the wait for writes, and end short sessions.
  { faults: /^networkOutage/, sessions: /-(4|6)s-/, doubledMetrics: / outage$/ },
  // The write blocks each member's only thread, so no client can reconnect.
  { faults: /^large.*100m$/, sessions: /^curator-(4|6)s-/, doubledMetrics: / outage$/ },
];

function findExemption(fault: string): Omit<Exemption, "faults"> {
  return exemptions.find(({ faults }) => faults.test(fault)) ?? {};
}

function omitExemptClients(fault: string, measurement: Measurement): Measurement {
  const { sessions } = findExemption(fault);
  return { ...measurement, lostSessions: measurement.lostSessions.filter((name) => !sessions?.test(name)) };
}

export function listExemptions(fault: string): string[] {
  const { sessions, doubledMetrics } = findExemption(fault);
  return [
    sessions && `not compared: sessions of ${sessions}`,
    doubledMetrics && `may be twice as high: ${doubledMetrics}`,
  ].filter((text) => text !== undefined);
}

export const metricNames = [...Object.keys(metrics), ...Object.keys(limits)];

/** Returns the metrics in which Zabra is worse beyond noise, or all metrics if a run did not complete. */
export function listFailedMetrics(fault: JudgedFault, zabra: RunResult, apache: RunResult): string[] {
  if ("error" in zabra) return metricNames;
  if ("error" in apache) return apache.isKnownIssue === true ? [] : metricNames;
  return metricNames.filter((name) => {
    if (name in limits) return limits[name](fault, zabra, apache);
    const { read, noise } = metrics[name];
    const factor = findExemption(fault.name).doubledMetrics?.test(name) === true ? 2 : 1 + relativeNoise;
    return (
      read(omitExemptClients(fault.name, zabra)) >
      read(omitExemptClients(fault.name, apache)) * factor + noise
    );
  });
}

/** Returns the failures that noise cannot explain, which a repetition must not hide. */
export function listDefects(zabra: RunResult, apache: RunResult): string[] {
  const crashes = "error" in zabra && zabra.hasCrashed === true ? ["a Zabra member exited"] : [];
  const rejections = ("error" in apache ? [] : apache.directories)
    .filter(({ apacheFailure }) => apacheFailure === undefined)
    .flatMap(({ sid, rejections }) => rejections.map((text) => `ZooKeeper's data of server ${sid}: ${text}`));
  return [...crashes, ...rejections];
}

export function formatResult(result: RunResult): string {
  if ("error" in result) return `${result.isKnownIssue === true ? "stays down" : "error"}: ${result.error}`;
  const { directories, electionCount, evidence, operatorSteps } = result;
  const values = Object.entries(metrics)
    .filter(([, { read }], i) => i === 0 || read(result) > 0)
    .map(([name, { read, format }]) => `${name} ${format(read(result))}`);
  const acceptedCount = directories.filter(({ rejections }) => rejections.length === 0).length;
  const acceptance =
    directories.length > 0 && `${acceptedCount} of ${directories.length} directories accepted`;
  const disconnects = timeoutsSeconds.map((seconds) => `${countDisconnects(result, seconds)} (${seconds} s)`);
  const counts = [`disconnected ${disconnects.join(", ")}`, `elections ${electionCount}`];
  return [values.join(", "), ...counts, evidence, ...operatorSteps, acceptance].filter(Boolean).join("; ");
}
