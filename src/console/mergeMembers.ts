import type { Member } from "../core/stats/feedForm.ts";
import { counted, lastingWords, shortMs } from "./timeWords.ts";

/** Servers report once a second. An older report may come from a leader that has since been replaced. */
export const reportMsMax = 2500;

/** A recent report from one member's feed. */
interface Report {
  readonly id: number;
  readonly role: string;
  readonly epoch?: number;
  readonly members: readonly Member[];
}

/**
 * Combines what the reachable members report. Each member is the authority on its own role, and the leader on
 * lag. A member is only `gone` or `unknown` if no report knows better.
 */
export function mergeMembers(members: readonly Member[], reports: readonly Report[]): Member[] {
  const newestEpoch = Math.max(...reports.map(({ epoch = 0 }) => epoch));
  const leader = reports.find(({ role, epoch }) => role === "leader" && epoch === newestEpoch);
  return members.map((member) => {
    const entryIn = (report?: Report): Member | undefined =>
      report?.members.find(({ id }) => id === member.id);
    const self = entryIn(reports.find(({ id }) => id === member.id));
    const atLeader = entryIn(leader);
    if (self !== undefined) return atLeader?.role === self.role ? { ...self, ...atLeader } : self;
    const known = reports.flatMap((report) => entryIn(report) ?? []).filter(({ role }) => role !== "unknown");
    const reachable = known.find(({ role, silentMs }) => role !== "gone" && silentMs === undefined);
    return atLeader ?? reachable ?? known.at(0) ?? member;
  });
}

/** Describes how a merged member keeps up with the leader. */
export function formatLag({ role, epoch = 0, zxid, behindTxns, behindMs, silentMs }: Member): string {
  if (silentMs !== undefined)
    return `no contact${role === "follower" ? " with the leader" : ""} for ${lastingWords(silentMs)}`;
  if (role === "looking" || role === "read-only") return "no leader";
  if (role === "leader" || behindTxns === undefined) return "–";
  // Until the first write of an epoch, only the leader's zxid has that epoch.
  if (behindTxns === 0) return Number(zxid) < epoch * 2 ** 32 ? "in sync (new epoch)" : "in sync";
  const lag = `${counted(behindTxns, "transaction")} behind`;
  return behindMs === undefined ? lag : `${lag} (${shortMs(behindMs)})`;
}
