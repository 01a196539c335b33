import { PeerState } from "../../../protocol/records/election.ts";
import type { LeaderSearch, Member, MemberRole } from "../../core/stats/feedForm.ts";
import type { OperationsSource } from "../http/operationsSource.ts";

/** Grace period, in ms, before another member is considered unresponsive. */
const graceMs = 1500;

/**
 * Reports which other voters a member can reach during leader election. Returns null if the member has a
 * leader.
 */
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
 * Returns how long a voter has been unresponsive, or null if it is responding. A voter in the LOOKING state
 * resends its vote, backing off to once every `notificationIntervalMsMax`.
 *
 * @param unheardMs How long this server has been in leader election without receiving a vote from that voter.
 */
function silentForMs({ memberLog, config }: OperationsSource, sid: bigint, unheardMs: number): number | null {
  const lostMs = memberLog.lostForMs(sid);
  if (lostMs !== null && lostMs > graceMs) return lostMs;
  const silentMs = memberLog.silentForMs(sid);
  if (unheardMs > graceMs) {
    // Followers communicate only through the leader, which became unresponsive before the election started.
    const role = memberLog.since(0).findLast((entry) => entry.kind === "role" && entry.leader !== null);
    return Math.max(unheardMs, Math.min(silentMs, memberLog.lostForMs(role?.leader ?? sid) ?? 0));
  }
  const repeatMs = config.ensemble?.notificationIntervalMsMax ?? Infinity;
  return silentMs > 2 * repeatMs + graceMs && silentMs !== Infinity ? silentMs : null;
}

/** Returns the status of another member as seen during leader election. */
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
