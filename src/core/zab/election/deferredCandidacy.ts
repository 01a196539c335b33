import { isQuorum, type ElectionConfigs, type ElectionState } from "./types.ts";
import { isBetterCandidate, noVote, type Candidate } from "./votes.ts";

/** The placeholder proposal of a server that is not voting for any candidate yet. */
export const noCandidate: Candidate = { leader: noVote, zxid: noVote, peerEpoch: noVote };

/** Returns the candidate that a notification or vote proposes. */
export function toCandidate({ leader, zxid, peerEpoch }: Candidate): Candidate {
  return { leader, zxid, peerEpoch };
}

/** Returns true if this server is eligible to be elected. */
export function canLead(
  { sid, isEarlyCandidate = false }: ElectionState,
  { committed }: ElectionConfigs,
): boolean {
  return isEarlyCandidate || committed.votingMembers.has(sid);
}

/**
 * Returns true if this server should let other candidates go first because its tree may be corrupt (see
 * `isSuspect`).
 */
export function shouldDeferCandidacy(
  electionState: ElectionState,
  { committed, lastSeen }: ElectionConfigs,
): boolean {
  const { sid, isParticipant, isSuspect = false } = electionState;
  if (!isSuspect || !isParticipant || !committed.votingMembers.has(sid)) return false;
  // Defer if any other voter could lead, even if weighted quorums let this server form a quorum by itself.
  const hasOtherCandidate = [...committed.votingMembers].some(
    (voter) => voter !== sid && committed.getWeight(voter) > 0,
  );
  return hasOtherCandidate || !isQuorum(new Set([sid]), { committed, lastSeen });
}

/** Returns a server's initial proposal, before it has received any votes. An observer's proposal is empty. */
export function getInitialProposal(electionState: ElectionState, configs: ElectionConfigs): Candidate {
  const { sid, isParticipant, lastLoggedZxid, currentEpoch, isEarlyCandidate = false } = electionState;
  const hasLogPosition = isParticipant || isEarlyCandidate;
  return {
    leader: canLead(electionState, configs) ? sid : noVote,
    zxid: hasLogPosition ? lastLoggedZxid : noVote,
    peerEpoch: hasLogPosition ? currentEpoch : noVote,
  };
}

/**
 * Returns true if `next` is a better proposal than `current`. DIFFERS: a server that is not a voter in the
 * committed configuration also supports candidates whose log is behind its own. A ZooKeeper server does not,
 * so if the proposed configuration needs that server's vote, the election never completes. The elected leader
 * later checks whether the transactions that it lacks could have been committed.
 */
export function isPreferred(
  next: Candidate,
  current: Candidate,
  { committed, lastSeen }: ElectionConfigs,
): boolean {
  if (next.leader === noVote) return false;
  const getWeight = (sid: bigint): number => committed.getWeight(sid) || (lastSeen?.getWeight(sid) ?? 0);
  return isBetterCandidate(next, current.leader === noVote ? noCandidate : current, getWeight);
}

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
  readonly #electionState: ElectionState;
  readonly #timeoutMs: number;
  /** The servers that are LOOKING, including this one. */
  readonly #lookingSids: Set<bigint>;
  /** The servers that have reported a digest mismatch or no data, including this server. */
  readonly #unhealthySids: Set<bigint>;
  #deadlineMs = Number.POSITIVE_INFINITY;

  constructor(electionState: ElectionState, timeoutMs: number) {
    this.#electionState = electionState;
    this.#timeoutMs = timeoutMs;
    this.#lookingSids = new Set([electionState.sid]);
    this.#unhealthySids = new Set([electionState.sid]);
  }

  /** Time at which this server becomes a candidate, or Infinity if the timeout is not running. */
  get deadlineMs(): number {
    return this.#deadlineMs;
  }

  /** Records that another voter is also LOOKING. */
  onVoterLooking(sid: bigint, { zxid, peerEpoch }: Candidate): void {
    // A zxid of -1 means that the server has no database, so it does not count toward a quorum.
    if (zxid !== -1n) this.#lookingSids.add(sid);
    // Never remove a server from `#unhealthySids`, because its later votes may carry another candidate's zxid
    // and epoch.
    if (zxid < 0n || (zxid === 0n && peerEpoch === 0n)) this.#unhealthySids.add(sid);
  }

  /**
   * Returns true if this server may follow the candidate. Electing a candidate whose log is behind could lose
   * committed transactions that only this server has.
   */
  canFollow({ leader, peerEpoch, zxid }: Candidate): boolean {
    const { sid, currentEpoch, lastLoggedZxid } = this.#electionState;
    if (leader === sid) return false;
    return peerEpoch > currentEpoch || (peerEpoch === currentEpoch && zxid >= lastLoggedZxid);
  }

  /**
   * Starts or cancels the timeout. Called after each input. The timeout does not start while this server
   * supports a candidate or fewer than a quorum of servers are LOOKING.
   */
  updateDeadline(hasCandidate: boolean, configs: ElectionConfigs, nowMs: number): void {
    if (hasCandidate) this.#deadlineMs = Number.POSITIVE_INFINITY;
    else if (this.#deadlineMs === Number.POSITIVE_INFINITY && this.#canBecomeCandidate(configs))
      this.#deadlineMs = nowMs + this.#timeoutMs;
  }

  #canBecomeCandidate(configs: ElectionConfigs): boolean {
    if (!isQuorum(this.#lookingSids, configs)) return false;
    if (this.#electionState.hasOverride === true) return true;
    return [...configs.committed.votingMembers].every((sid) => this.#unhealthySids.has(sid));
  }
}
