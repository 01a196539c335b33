import { visibleText } from "../../core/visibleText.ts";
import { countText } from "../transfer/progressLine.ts";
import type { DifferenceDetails, Evidence } from "./evidence.ts";

/** `differ` is omitted when the observer cannot confirm that the trees are equal. */
type Status = Omit<Evidence, "outliers"> & { readonly differ?: 0 };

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
  | ({ readonly zxid: string } & Status)
  | { readonly event: "leader"; readonly leader: number | null }
  | { readonly event: "members"; readonly voters: readonly number[] }
  | { readonly event: "proof"; readonly proof: "reads" }
  | { readonly event: "unproven"; readonly zxid: string }
  | { readonly event: "waiting"; readonly until: string }
  | {
      readonly event: "voters-differ";
      readonly zxid: string;
      /** One representative voter per distinct tree, and all voters grouped by tree. */
      readonly servers: readonly number[];
      readonly groups: readonly (readonly number[])[];
      /** Voters outside the majority. Empty if there is no majority. */
      readonly outliers: readonly number[];
      readonly path?: string;
    }
  | ({ readonly event: "different"; readonly zxid: string } & DifferenceDetails)
  | ({ readonly end: "stopped" } & Status);

/** Formats a line with its timestamp, as text for a terminal and as JSON otherwise. */
export function reportText(line: ReportLine, isTerminal: boolean, timeMs: number): string {
  const time = new Date(timeMs).toISOString();
  if (isTerminal) return `${time} ${sentenceOf(line)}\n`;
  // Omit the timestamp, because existing scripts match this line exactly. The `disconnected` status line that
  // follows includes it.
  const isLeaderLost = "event" in line && line.event === "leader" && line.leader === null;
  return `${JSON.stringify(isLeaderLost ? line : { ...line, time })}\n`;
}

function formatStatus({ state, compared, aclsCompared, aclsSkipped, differ }: Status): string {
  const skipped = aclsSkipped === 0 ? "" : ` (${countText(aclsSkipped)} skipped)`;
  const counts = `${countText(compared)} compared, ${countText(aclsCompared)} ACLs compared${skipped}`;
  return `${counts}${differ === undefined ? "" : ", 0 differ"}${state === "ok" ? "" : `; ${state}`}`;
}

/** Formats the known details of a difference, each preceded by a semicolon. */
export function formatDetails({ path, servers = [], outliers = [] }: DifferenceDetails): string {
  return [
    path === undefined ? "" : `; znode ${visibleText(path)}`,
    servers.length === 0 ? "" : `; the observer disagrees with server ${servers.join(", ")}`,
    outliers.length === 0 ? "" : `; the outlier is server ${outliers.join(", ")}`,
  ].join("");
}

function sentenceOf(line: ReportLine): string {
  if ("connectString" in line)
    return (
      `observing ZooKeeper ${line.version} as server ${line.id}; server ${line.leader} leads\n` +
      `proof: by ${line.proof}\nconsole: ${line.console}\nclients may read at: ${line.connectString}` +
      (line.login === undefined ? "" : `\nsuper user credentials: in ${line.login}`)
    );
  if ("end" in line) return `stopped: ${formatStatus(line)}`;
  if ("compared" in line) return `${line.zxid}: ${formatStatus(line)}`;
  switch (line.event) {
    case "leader":
      return line.leader === null
        ? "the leader is gone: waiting for the next"
        : `server ${line.leader} leads`;
    case "members":
      return `the voters are now ${line.voters.join(", ")}`;
    case "proof":
      return "the leader sends no digests, so znodes are compared with a voter";
    case "unproven":
      return `no digest has fitted for a minute, up to ${line.zxid}, and the leader does not rest: nothing is proven`;
    case "waiting":
      return `the leader offers another whole snapshot, and one an hour is the limit: waiting until ${line.until}`;
    case "voters-differ":
      return `the voters differ at ${line.zxid}: ${line.groups.map((ids) => ids.join(", ")).join(" against ")}${formatDetails({ ...line, servers: [] })}`;
    case "different":
      return `the trees differ at ${line.zxid}${formatDetails(line)}`;
  }
}
