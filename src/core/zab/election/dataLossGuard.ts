import { PeerState, type Notification } from "../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../protocol/records/extensions.ts";
import { getVoters, isQuorum, type ElectionConfigs, type ElectionState } from "./types.ts";
import { noVote, type Candidate, type VoteTracker } from "./votes.ts";

/** What a vote shows about the ensemble's past, from the weakest evidence to the strongest. */
const Evidence = { none: 0, standaloneData: 1, unverifiedData: 2, leader: 3 } as const;

/**
 * Decides whether a server that may be missing acknowledged writes (see `DataLossReason`) abstains. The
 * server votes only if it has a database, and every quorum contains a voter that has data and takes part in
 * this round. The best candidate then has every acknowledged write.
 *
 * An empty server may also be new, so it votes on the ensemble's first start, and if all voters take part.
 * Any such server accepts its election by a quorum of voters that have the override.
 * See docs/design/ensemble.md#members-that-may-be-missing-writes.
 *
 * DIFFERS: an empty ZooKeeper server votes unless db.autocreate is false.
 */
export class DataLossGuard {
  /** The strongest evidence in any voter's notification. */
  #evidence: number = Evidence.none;
  /** The round of each voter's first notification, or null if the voter was not LOOKING. */
  readonly #firstRoundBySid = new Map<bigint, bigint | null>();
  /** The notification version that each voter has used last. */
  readonly #versionBySid = new Map<bigint, number>();

  /** Records what a voter's notification reveals about the ensemble. */
  observe(sid: bigint, notification: Notification): void {
    const { zxid, peerEpoch, electionEpoch, state } = notification;
    if (!this.#firstRoundBySid.has(sid))
      this.#firstRoundBySid.set(sid, state === PeerState.LOOKING ? electionEpoch : null);
    this.#versionBySid.set(sid, notification.version);
    this.#evidence = Math.max(this.#evidence, getEvidence(zxid, peerEpoch));
  }

  /**
   * Returns whether the voter's vote in this round may be older than this process. A new connection repeats
   * the sender's last notification, so only a vote in another round shows that the voter takes part.
   */
  canBeOldVote(sid: bigint, round: bigint): boolean {
    return this.#firstRoundBySid.get(sid) === round;
  }

  /** Returns whether this server may be missing writes that the ensemble relies on. */
  isActive({ sid, dataLoss, lastLoggedZxid }: ElectionState, { committed }: ElectionConfigs): boolean {
    if (dataLoss === null) return false;
    if (lastLoggedZxid === -1n) return true;
    return committed.votingMembers.has(sid) && !(dataLoss === "empty" && this.#isFirstStart(lastLoggedZxid));
  }

  shouldAbstain(state: ElectionState, configs: ElectionConfigs, roundVotes: VoteTracker): boolean {
    return state.lastLoggedZxid === -1n || this.getAwaitedVoters(state, configs, roundVotes).length > 0;
  }

  /**
   * Returns the voters whose data would let this server vote. That is this server itself if all other voters
   * take part and its own logs are still needed.
   */
  getAwaitedVoters(state: ElectionState, configs: ElectionConfigs, roundVotes: VoteTracker): bigint[] {
    if (state.lastLoggedZxid === -1n || !this.isActive(state, configs)) return [];
    const canBeNew = state.dataLoss === "empty";
    const isFirstEpoch = canBeNew && state.lastLoggedZxid === 0n && this.#evidence <= Evidence.standaloneData;
    const absentSids: bigint[] = [];
    const unaccountedSids = new Set(getVoters(configs));
    for (const sid of getVoters(configs)) {
      if (sid === state.sid) continue;
      const vote = roundVotes.get(sid);
      if (vote?.state !== PeerState.LOOKING || isWithholdingData(vote)) absentSids.push(sid);
      else if (isFirstEpoch && vote.zxid > 0n) return [];
      else if (this.canBeOldVote(sid, vote.electionEpoch)) absentSids.push(sid);
      else if (vote.peerEpoch > 0n) unaccountedSids.delete(sid);
    }
    const { committed, lastSeen } = configs;
    const hasProposedConfig = lastSeen !== null && lastSeen.version > committed.version;
    const couldLoseWrites =
      committed.containsQuorum(unaccountedSids) ||
      (hasProposedConfig && lastSeen.containsQuorum(unaccountedSids));
    if (!couldLoseWrites || this.#isElectedByOverride(state, configs, roundVotes)) return [];
    return canBeNew || absentSids.length > 0 ? absentSids : [state.sid];
  }

  /** Returns whether a quorum of voters with the override prefers this server's data to their own. */
  #isElectedByOverride(state: ElectionState, configs: ElectionConfigs, roundVotes: VoteTracker): boolean {
    const supporterSids = [...getVoters(configs)].filter((sid) => {
      const vote = roundVotes.get(sid);
      if (this.#versionBySid.get(sid) !== VoteVersion.override || vote?.leader !== state.sid) return false;
      const isForThisData = vote.zxid === state.lastLoggedZxid && vote.peerEpoch === state.currentEpoch;
      return isForThisData && !this.canBeOldVote(sid, vote.electionEpoch);
    });
    return isQuorum(new Set(supporterSids), configs);
  }

  #isFirstStart(lastLoggedZxid: bigint): boolean {
    if (lastLoggedZxid === 0n) return this.#evidence === Evidence.none;
    // Once the ensemble has had a leader, standalone data may be an old snapshot whose logs were lost.
    return getEvidence(lastLoggedZxid, 0n) === Evidence.standaloneData && this.#evidence < Evidence.leader;
  }
}

function getEvidence(zxid: bigint, peerEpoch: bigint): number {
  if (peerEpoch > 0n) return Evidence.leader;
  // The sender has a digest mismatch, or only part of an ensemble's history.
  if (peerEpoch === noVote || zxid >> 32n > 0n) return Evidence.unverifiedData;
  return zxid > 0n ? Evidence.standaloneData : Evidence.none;
}

/**
 * Whether the voter has data that its vote does not show, because of a digest mismatch or corrupt files. An
 * operator may still recover that data. A voter without a database also sends zxid -1, but with epoch -1.
 */
function isWithholdingData({ zxid, peerEpoch }: Candidate): boolean {
  return zxid < 0n && !(zxid === -1n && peerEpoch === -1n);
}
