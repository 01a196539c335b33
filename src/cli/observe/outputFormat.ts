import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { formatCount } from "../terminal/progress.ts";
import type { DifferenceDetails } from "./compareVoters.ts";

/** The observer's verification states. Only `ok` indicates that the trees are equal. */
export const observerStates = [
  "ok",
  "unproven",
  "voters-differ",
  "disconnected",
  "waiting",
  "different",
] as const;
type ObserverState = (typeof observerStates)[number];

/** The data reported in the observer's status line and metrics. */
export interface VerificationStatus {
  readonly state: ObserverState;
  /** See `ObserverVerification.compared`. */
  readonly compared: number;
  /**
   * Number of znodes that matched completely, including their ACLs, and number of znodes that could not be
   * fully read.
   */
  readonly aclsCompared: number;
  readonly aclsSkipped: number;
  /** IDs of the voters that disagree with the majority. */
  readonly outliers: readonly number[];
}

export const disconnectedStatus: VerificationStatus = {
  state: "disconnected",
  compared: 0,
  aclsCompared: 0,
  aclsSkipped: 0,
  outliers: [],
};

/**
 * The fields of a status line. `differ` is omitted when the observer cannot confirm that the trees are equal.
 */
type StatusFields = Omit<VerificationStatus, "outliers"> & { readonly differ?: 0 };

/** A line of standard output. Zxids are formatted as `0x…`. */
export type ReportLine =
  | {
      readonly connectString: string;
      readonly console: string;
      readonly id: number;
      readonly leader: number;
      readonly version: string;
      readonly proof: "digests" | "reads";
      /** The file that contains the superuser's credentials. */
      readonly login?: string;
    }
  | ({ readonly zxid: string } & StatusFields)
  | { readonly event: "leader"; readonly leader: number | null }
  | { readonly event: "members"; readonly voters: readonly number[] }
  | { readonly event: "proof"; readonly proof: "reads" }
  | { readonly event: "unproven"; readonly zxid: string }
  | { readonly event: "waiting"; readonly until: string }
  | {
      readonly event: "voters-differ";
      readonly zxid: string;
      /**
       * `groups` lists the voters grouped by identical tree, and `servers` lists the first voter of each
       * group.
       */
      readonly servers: readonly number[];
      readonly groups: readonly (readonly number[])[];
      /** Voters outside the majority. Empty if there is no majority. */
      readonly outliers: readonly number[];
      readonly path?: string;
    }
  | ({ readonly event: "different"; readonly zxid: string } & DifferenceDetails)
  | ({ readonly end: "stopped" } & StatusFields);

/** Formats a line with its timestamp, as text for a terminal and as JSON otherwise. */
export function formatReportLine(line: ReportLine, isTerminal: boolean, timeMs: number): string {
  const time = new Date(timeMs).toISOString();
  if (isTerminal) return `${time} ${describeReportLine(line)}\n`;
  // Omit the timestamp from the leader-lost line, because existing scripts match that line exactly. The
  // `disconnected` status line that follows has a timestamp.
  const isLeaderLost = "event" in line && line.event === "leader" && line.leader === null;
  return `${JSON.stringify(isLeaderLost ? line : { ...line, time })}\n`;
}

function formatStatus({ state, compared, aclsCompared, aclsSkipped, differ }: StatusFields): string {
  const skippedSuffix = aclsSkipped === 0 ? "" : ` (${formatCount(aclsSkipped)} skipped)`;
  const countsText = `${formatCount(compared)} compared, ${formatCount(aclsCompared)} ACLs compared${skippedSuffix}`;
  return `${countsText}${differ === undefined ? "" : ", 0 differ"}${state === "ok" ? "" : `; ${state}`}`;
}

/** Formats the known details of a difference, each preceded by a semicolon. */
export function formatDifferenceDetails({ path, servers = [], outliers = [] }: DifferenceDetails): string {
  return [
    path === undefined ? "" : `; znode ${escapeInvisible(path)}`,
    servers.length === 0 ? "" : `; the observer disagrees with server ${servers.join(", ")}`,
    outliers.length === 0 ? "" : `; the outlier is server ${outliers.join(", ")}`,
  ].join("");
}

function describeReportLine(line: ReportLine): string {
  if ("connectString" in line)
    return (
      `observing ZooKeeper ${line.version} as server ${line.id}; the leader is server ${line.leader}\nverification: by ${line.proof}\nconsole: ${line.console}\nread-only client address: ${line.connectString}` +
      (line.login === undefined ? "" : `\nsuperuser credentials: ${line.login}`)
    );
  if ("end" in line) return `stopped: ${formatStatus(line)}`;
  if ("compared" in line) return `${line.zxid}: ${formatStatus(line)}`;
  switch (line.event) {
    case "leader":
      return line.leader === null
        ? "disconnected from the leader; waiting for a leader"
        : `server ${line.leader} is the leader`;
    case "members":
      return `the voters are now ${line.voters.join(", ")}`;
    case "proof":
      return "the leader does not send digests; comparing znodes with the voters instead";
    case "unproven":
      return (
        `cannot verify the tree: no digest has matched for one minute (as of ${line.zxid}), and the ` +
        "leader has not been idle"
      );
    case "waiting":
      return (
        "the leader offered another full snapshot, but the limit is one per hour; waiting until " +
        `${line.until}`
      );
    case "voters-differ":
      return (
        `the voters differ at ${line.zxid}: ` +
        `${line.groups.map((ids) => ids.join(", ")).join(" vs. ")}${formatDifferenceDetails({ ...line, servers: [] })}`
      );
    case "different":
      return `the trees differ at ${line.zxid}${formatDifferenceDetails(line)}`;
  }
}
