import { hasTree, type ReceivedNotification } from "./notifications.ts";
import { isQuorum, type ElectionState } from "./types.ts";
import type { ElectionView, VoterTable } from "./voters.ts";
import { isBehind, type Candidate } from "./votes.ts";

/**
 * Election rules for a voter whose tree may be corrupt, for example after a digest mismatch. The voter's log
 * is intact, so its vote counts, but as the leader it would replicate its tree to the other servers. The
 * voter therefore supports any server whose log is at least as recent as its own.
 *
 * The voter becomes a candidate only if every other voter has reported a digest mismatch or no data, and no
 * acceptable candidate appears within a timeout. This can happen if ZooKeeper sent an incorrect digest. The
 * voter keeps waiting while any other voter is down or has a healthy tree, unless the operator overrides
 * this.
 */
export class DeferredCandidacy {
  readonly #timeoutMs: number;
  #deadlineMs = Number.POSITIVE_INFINITY;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Time at which this server becomes a candidate, or Infinity if the timeout is not running. */
  get deadlineMs(): number {
    return this.#deadlineMs;
  }

  /**
   * Starts or cancels the timeout. Called after each input. The timeout does not start while this server
   * supports a candidate or fewer than a quorum of servers are LOOKING.
   */
  updateDeadline(hasCandidate: boolean, view: ElectionView, nowMs: number): void {
    if (hasCandidate) this.#deadlineMs = Number.POSITIVE_INFINITY;
    else if (this.#deadlineMs === Number.POSITIVE_INFINITY && canBecomeCandidate(view))
      this.#deadlineMs = nowMs + this.#timeoutMs;
  }
}

/**
 * Returns true if this server should let other candidates go first because its tree may be corrupt (see
 * `isSuspect`).
 */
export function shouldDeferCandidacy({ local, configs: { committed, lastSeen } }: ElectionView): boolean {
  const { sid, isParticipant, isSuspect = false } = local;
  if (!isSuspect || !isParticipant || !committed.votingMembers.has(sid)) return false;
  // Defer if any other voter could lead, even if weighted quorums let this server form a quorum by itself.
  const hasOtherCandidate = [...committed.votingMembers].some(
    (voter) => voter !== sid && committed.getWeight(voter) > 0,
  );
  return hasOtherCandidate || !isQuorum(new Set([sid]), { committed, lastSeen });
}

/** Records the health of a voter that is LOOKING. */
export function recordHealth(voters: VoterTable, sid: bigint, vote: ReceivedNotification): void {
  const { election } = voters.update(sid);
  // A server without a tree does not count toward a quorum.
  election.isLooking ||= hasTree(vote);
  // A voter stays unhealthy, because its later votes may carry another candidate's zxid and epoch.
  election.isUnhealthy ||= vote.data !== "present";
}

/**
 * Returns true if this server may support the candidate while it defers its candidacy. Electing a candidate
 * whose log is behind could lose committed transactions that only this server has.
 */
export function canSupportInstead(candidate: Candidate, local: ElectionState): boolean {
  return candidate.leader !== local.sid && !isBehind(candidate, local);
}

function canBecomeCandidate({ local, configs, voters }: ElectionView): boolean {
  const lookingSids = new Set([local.sid, ...voters.filter(({ election }) => election.isLooking)]);
  if (!isQuorum(lookingSids, configs)) return false;
  if (local.hasOverride === true) return true;
  return [...configs.committed.votingMembers].every(
    (sid) => sid === local.sid || voters.get(sid).election.isUnhealthy,
  );
}
