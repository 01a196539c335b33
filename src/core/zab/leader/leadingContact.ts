import type { LeadingContact } from "../../stats/quorumContact.ts";
import { silentTicksMax } from "../../stats/healthReasons.ts";
import type { ConnectedLearner } from "./connectedLearner.ts";

interface LeaderFacts {
  readonly sid: bigint;
  readonly tickTimeMs: number;
  readonly votingMembers: ReadonlySet<bigint>;
  readonly isEstablished: boolean;
  isQuorum(sids: ReadonlySet<bigint>): boolean;
}

/**
 * Returns the leader's connectivity to its followers. Followers respond to a PING every half tick, so an
 * unresponsive follower is detected long before syncLimit forces the leader to step down.
 */
export function leadingContact(
  leader: LeaderFacts,
  learners: Iterable<ConnectedLearner>,
  nowMs: number,
): Omit<LeadingContact, "state" | "forMs"> {
  const { sid, isEstablished, votingMembers } = leader;
  const followers = Array.from(learners)
    .filter(({ isParticipant, phase }) => isParticipant && (phase === "synced" || phase === "serving"))
    .sort((one, other) => other.heardMs - one.heardMs);
  const fromMs = nowMs - silentTicksMax * leader.tickTimeMs;
  const answering = new Set([sid]);
  for (const follower of followers)
    if (!isEstablished || follower.heardMs >= fromMs) answering.add(follower.sid);
  return {
    isEstablished,
    quorumSilentMs: quorumSilentMs(leader, followers, nowMs),
    silent: Array.from(votingMembers).filter((voter) => !answering.has(voter)),
  };
}

/** @param followers Sorted by the time of their last response, most recent first. */
function quorumSilentMs(
  { sid, isQuorum }: LeaderFacts,
  followers: readonly ConnectedLearner[],
  nowMs: number,
): number {
  const sids = new Set([sid]);
  for (const follower of followers) {
    sids.add(follower.sid);
    if (isQuorum(sids)) return nowMs - follower.heardMs;
  }
  // A sole voter is its own quorum, and an oracle can allow one of two voters to continue alone.
  return isQuorum(new Set([sid])) ? 0 : Infinity;
}
