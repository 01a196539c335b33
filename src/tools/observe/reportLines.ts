import { visibleText } from "../../core/visibleText.ts";
import { countText } from "../transfer/progressLine.ts";

/** A line of standard output. Zxids are written `0x…`. */
export type ReportLine =
  | {
      readonly connectString: string;
      readonly console: string;
      readonly id: number;
      readonly leader: number;
      readonly version: string;
      readonly proof: "digests" | "reads";
      /** The file with the super user's credentials. */
      readonly login?: string;
    }
  | { readonly zxid: string; readonly compared: number; readonly differ: 0 }
  | { readonly event: "leader"; readonly leader: number | null }
  | { readonly event: "members"; readonly voters: readonly number[] }
  | { readonly event: "proof"; readonly proof: "reads" }
  | { readonly event: "unproven"; readonly zxid: string }
  | { readonly event: "waiting"; readonly until: string }
  | {
      readonly event: "voters-differ";
      readonly zxid: string;
      /** One voter for each tree, and all voters by their tree. */
      readonly servers: readonly number[];
      readonly groups: readonly (readonly number[])[];
    }
  | { readonly event: "different"; readonly zxid: string; readonly path?: string }
  | { readonly end: "stopped"; readonly compared: number; readonly differ: 0 };

/** Returns a line as JSON, or for a terminal as text. */
export function reportText(line: ReportLine, isTerminal: boolean): string {
  return `${isTerminal ? sentenceOf(line) : JSON.stringify(line)}\n`;
}

function sentenceOf(line: ReportLine): string {
  if ("connectString" in line)
    return (
      `observing ZooKeeper ${line.version} as server ${line.id}; server ${line.leader} leads\n` +
      `proof: by ${line.proof}\nconsole: ${line.console}\nclients may read at: ${line.connectString}` +
      (line.login === undefined ? "" : `\nsuper user credentials: in ${line.login}`)
    );
  if ("end" in line) return `stopped: ${countText(line.compared)} compared, ${line.differ} differ`;
  if ("compared" in line) return `${line.zxid}: ${countText(line.compared)} compared, ${line.differ} differ`;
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
      return `the voters differ at ${line.zxid}: ${line.groups.map((ids) => ids.join(", ")).join(" against ")}`;
    case "different":
      return `the trees differ at ${line.zxid} ${visibleText(line.path ?? "")}`.trimEnd();
  }
}
