import { PeerState, type Notification } from "../../../../protocol/records/election.ts";
import { getVoters, type ElectionConfigs, type ElectionState } from "./types.ts";
import { noVote, type Candidate, type VoteTracker } from "./votes.ts";

/**
 * Decides when an empty voter, one that has never synchronized with a leader, must abstain. The voter's disk
 * may have been replaced, so it may have acknowledged writes that it no longer has. Once the voter knows that
 * the ensemble has prior history, it votes only if one of the following holds:
 *
 * - Every quorum contains a server that has data and is participating in this round.
 * - All other voters are participating, so waiting cannot produce a better candidate. This does not apply to
 *   a server that has lost only its logs, because the log volume may simply not be mounted.
 *
 * A new connection repeats the sender's last notification, so a voter's first notification may be from an
 * election long past. Only a vote in another round shows that the voter has taken part since this server
 * started.
 *
 * An abstaining voter keeps proposing itself, which tells the other servers that it is up and has no data.
 *
 * DIFFERS: an empty ZooKeeper server votes unless db.autocreate is false.
 */
export class EmptyVoterGuard {
  /** True if any voter's notification shows that the ensemble has had a leader. */
  #hasSeenPriorLeader = false;
  /**
   * Like `#hasSeenPriorLeader`, but set only by a positive epoch, not by the `noVote` sent after a digest
   * mismatch.
   */
  #hasSeenPositiveEpoch = false;
  /** Whether any voter has reported transactions, including transactions written in standalone mode. */
  #hasSeenData = false;
  /** The round of each voter's first notification, or null if the voter was not LOOKING. */
  readonly #firstRoundBySid = new Map<bigint, bigint | null>();

  /** Records what a voter's notification reveals about the ensemble. */
  observe(sid: bigint, notification: Notification): void {
    const { zxid, peerEpoch, electionEpoch, state } = notification;
    if (!this.#firstRoundBySid.has(sid))
      this.#firstRoundBySid.set(sid, state === PeerState.LOOKING ? electionEpoch : null);
    this.#hasSeenPriorLeader ||= indicatesPriorLeader(notification);
    this.#hasSeenPositiveEpoch ||= peerEpoch > 0n;
    this.#hasSeenData ||= zxid > 0n;
  }

  /** Returns whether a vote in this round may be older than this process. */
  canHaveOldVotes(round: bigint): boolean {
    return [...this.#firstRoundBySid.values()].includes(round);
  }

  /**
   * Returns whether the guard applies, that is, whether this server may have lost data that the ensemble
   * relies on.
   */
  isActive(electionState: ElectionState, { committed }: ElectionConfigs): boolean {
    const { sid, currentEpoch, lastLoggedZxid, hasOverride = false } = electionState;
    if (currentEpoch !== 0n || hasOverride || lastLoggedZxid < 0n) return false;
    if (!committed.votingMembers.has(sid)) return false;
    if (electionState.hasLostLogs === true) return true;
    // Data from epoch 0 comes from a standalone server. Treat that data as complete only if the ensemble has
    // never had a leader. Otherwise, it may be an old snapshot whose logs were lost.
    if (lastLoggedZxid > 0n && !hasPositiveEpoch(lastLoggedZxid) && !this.#hasSeenPositiveEpoch) return false;
    return this.#hasSeenPriorLeader || this.#hasSeenData || lastLoggedZxid > 0n;
  }

  /**
   * Returns the voters that this server is waiting for before it votes, or an empty list if it may vote.
   * Returns only this server's own ID if it is waiting only for its own log directory.
   */
  getAwaitedVoters(
    electionState: ElectionState,
    configs: ElectionConfigs,
    roundVotes: VoteTracker,
  ): bigint[] {
    if (!this.isActive(electionState, configs)) return [];
    const { hasLostLogs = false } = electionState;
    const isFirstEpoch = !hasLostLogs && !this.#hasSeenPriorLeader && electionState.lastLoggedZxid === 0n;
    const absentSids: bigint[] = [];
    const unaccountedSids = new Set(getVoters(configs));
    for (const sid of getVoters(configs)) {
      if (sid === electionState.sid) continue;
      const vote = roundVotes.get(sid);
      if (vote?.state !== PeerState.LOOKING || isWithholdingData(vote)) absentSids.push(sid);
      else if (isFirstEpoch && vote.zxid > 0n) return [];
      else if (vote.electionEpoch === this.#firstRoundBySid.get(sid)) absentSids.push(sid);
      else if (vote.peerEpoch > 0n) unaccountedSids.delete(sid);
    }
    const { committed, lastSeen } = configs;
    const hasProposedConfig = lastSeen !== null && lastSeen.version > committed.version;
    const couldLoseWrites =
      committed.containsQuorum(unaccountedSids) ||
      (hasProposedConfig && lastSeen.containsQuorum(unaccountedSids));
    if (!couldLoseWrites) return [];
    return hasLostLogs && absentSids.length === 0 ? [electionState.sid] : absentSids;
  }
}

/** Whether a vote shows that the ensemble has had a leader. A voter with a digest mismatch sends `noVote`. */
function indicatesPriorLeader({ zxid, peerEpoch }: Candidate): boolean {
  return peerEpoch > 0n || peerEpoch === noVote || hasPositiveEpoch(zxid);
}

/**
 * Whether the voter has data that its vote does not show, because of a digest mismatch or corrupt files. An
 * operator may still recover that data. A voter without a database also sends zxid -1, but with epoch -1.
 */
function isWithholdingData({ zxid, peerEpoch }: Candidate): boolean {
  return zxid < 0n && peerEpoch !== -1n;
}

function hasPositiveEpoch(zxid: bigint): boolean {
  return zxid >> 32n > 0n;
}
