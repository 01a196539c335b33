import { PeerState } from "../../../protocol/records/election.ts";
import type { LeaderSearch, Member, MemberRole } from "../../core/stats/feedForm.ts";
import type { OperationsSource } from "../http/operationsSource.ts";

/** Time, in ms, in which the others may answer before they count as silent. */
const graceMs = 1500;

/** Tells how a member is in touch with the other voters while it has no leader. Null while it has one. */
export function searchPicture(source: OperationsSource): LeaderSearch | null {
  const { peer } = source.machines;
  const contact = peer?.contact();
  if (peer === null || contact?.state !== "looking") return null;
  const { config } = peer;
  const own = source.config.ensemble?.sid;
  const silent = Array.from(config.votingMembers).flatMap((sid) => {
    if (sid === own) return [];
    const forMs = silentForMs(source, sid, contact.silent.includes(sid) ? contact.forMs : 0);
    return forMs === null ? [] : [{ sid, id: Number(sid), forMs: Math.round(forMs) }];
  });
  const answering = new Set(config.votingMembers);
  for (const { sid } of silent) answering.delete(sid);
  const withoutData = [...(contact.withoutData ?? [])].filter((sid) => answering.has(sid));
  if (own !== undefined && answering.has(own) && (contact.damage ?? null) !== null) withoutData.push(own);
  for (const sid of withoutData) answering.delete(sid);
  const voters = config.votingMembers.size;
  return {
    forMs: Math.round(contact.forMs),
    voters,
    isQuorum: config.containsQuorum(answering),
    ...(config.hierarchy === null ? { needed: Math.floor(voters / 2) + 1 } : {}),
    ...(withoutData.length === 0 ? {} : { withoutData: withoutData.map(Number).sort((a, b) => a - b) }),
    silent: silent.map(({ id, forMs }) => ({ id, forMs })).sort((a, b) => a.id - b.id),
  };
}

/**
 * Returns for how long a voter has been silent, or null if it answers. One that looks for a leader repeats
 * its vote, in the end once in `notificationIntervalMsMax`.
 *
 * @param unheardMs For how long this server has looked for a leader without a vote of that one.
 */
function silentForMs({ memberLog, config }: OperationsSource, sid: bigint, unheardMs: number): number | null {
  const lostMs = memberLog.lostForMs(sid);
  if (lostMs !== null && lostMs > graceMs) return lostMs;
  const silentMs = memberLog.silentForMs(sid);
  if (unheardMs > graceMs) {
    // Followers reach each other only through the leader, whose silence began before the election.
    const role = memberLog.since(0).findLast((entry) => entry.kind === "role" && entry.leader !== null);
    return Math.max(unheardMs, Math.min(silentMs, memberLog.lostForMs(role?.leader ?? sid) ?? 0));
  }
  const repeatMs = config.ensemble?.notificationIntervalMsMax ?? Infinity;
  return silentMs > 2 * repeatMs + graceMs && silentMs !== Infinity ? silentMs : null;
}

/** What a member without a leader knows of another one. */
export function searchedMember(
  { memberLog }: OperationsSource,
  sid: bigint,
  { silent }: LeaderSearch,
): Pick<Member, "role" | "silentMs"> {
  const silence = silent.find(({ id }) => id === Number(sid));
  if (silence !== undefined) return { role: "gone", silentMs: silence.forMs };
  const entries = memberLog.since(0);
  const begin = entries.findLastIndex(({ kind }) => kind === "role");
  const vote = entries.slice(begin + 1).findLast((entry) => entry.kind === "vote" && entry.from === sid);
  return { role: vote?.kind === "vote" ? stateName(vote.state) : "unknown" };
}

/** Returns the name of a `PeerState`. */
export function stateName(state: number): MemberRole {
  if (state === PeerState.LEADING) return "leader";
  if (state === PeerState.FOLLOWING) return "follower";
  return state === PeerState.OBSERVING ? "observer" : "looking";
}
