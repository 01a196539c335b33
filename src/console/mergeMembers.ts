import type { Member } from "../core/stats/feedForm.ts";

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
    if (self !== undefined) return { ...self, ...atLeader, role: self.role };
    const known = reports.flatMap((report) => entryIn(report) ?? []).filter(({ role }) => role !== "unknown");
    const reachable = known.find(({ role, silentMs }) => role !== "gone" && silentMs === undefined);
    return atLeader ?? reachable ?? known.at(0) ?? member;
  });
}
