import { noVote, PeerState } from "../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../protocol/records/extensions.ts";
import type { ElectionState } from "../../../../src/core/zab/election/types.ts";
import { getVoterSids, isJointQuorum, type Memberships } from "./membership.ts";
import type { ReceivedVote } from "./receivedVote.ts";

/** Decides whether a member may vote. See docs/design/ensemble.md#members-that-may-be-missing-writes. */
export class AbstentionRules {
  readonly #local: ElectionState;
  readonly #memberships: Memberships;
  readonly #firstVoteBySid = new Map<bigint, ReceivedVote>();
  #hasSeenEpoch = false;
  /** Whether a voter has shown, or has withheld, data that a standalone server cannot have written. */
  #hasSeenEnsembleData = false;
  #hasSeenData = false;

  constructor(local: ElectionState, memberships: Memberships) {
    this.#local = local;
    this.#memberships = memberships;
  }

  /** Observes a voter's notification. */
  onReceived(vote: ReceivedVote): void {
    if (!this.#firstVoteBySid.has(vote.sid)) this.#firstVoteBySid.set(vote.sid, vote);
    this.#hasSeenEpoch ||= vote.peerEpoch > 0n;
    this.#hasSeenEnsembleData ||= this.#hasSeenEpoch || vote.zxid === noVote || vote.zxid >= firstEpochZxid;
    this.#hasSeenData ||= this.#hasSeenEnsembleData || vote.zxid > 0n;
  }

  get canLackWrites(): boolean {
    const { sid, dataLoss, lastLoggedZxid } = this.#local;
    if (lastLoggedZxid < 0n) return true;
    if (dataLoss === null || !this.#memberships[0].isVoter(sid)) return false;
    if (dataLoss !== "empty" || lastLoggedZxid >= firstEpochZxid) return true;
    return lastLoggedZxid === 0n ? this.#hasSeenData : this.#hasSeenEpoch;
  }

  /**
   * @param votes The LOOKING voters' votes in the member's round.
   * @param reports The other voters' replies in that round.
   */
  canVote(votes: readonly ReceivedVote[], reports: readonly ReceivedVote[]): boolean {
    const { sid, dataLoss, lastLoggedZxid, currentEpoch } = this.#local;
    if (!this.canLackWrites) return true;
    if (lastLoggedZxid < 0n) return false;
    const isEmpty = dataLoss === "empty";
    const isImport = isEmpty && lastLoggedZxid === 0n && !this.#hasSeenEnsembleData;
    if (isImport && votes.some(({ zxid }) => zxid > 0n)) return true;
    const freshVotes = votes.filter((vote) => !this.#canBeRepeat(vote));
    const findAbsentSids = (isPresent: (vote: ReceivedVote) => boolean): bigint[] =>
      getVoterSids(this.#memberships).filter(
        (voter) => !freshVotes.some((vote) => vote.sid === voter && isPresent(vote)),
      );
    const sidsWithoutData = findAbsentSids(({ peerEpoch }) => peerEpoch > 0n);
    if (!this.#memberships.some((membership) => membership.isQuorum(sidsWithoutData))) return true;
    const absentSids = findAbsentSids(({ zxid, peerEpoch }) => zxid >= 0n || peerEpoch === -1n);
    if (isEmpty && absentSids.every((voter) => voter === sid)) return true;
    const overrideSids = [...freshVotes, ...reports]
      .filter(({ version, leader }) => version === VoteVersion.override && leader === sid)
      .filter(({ zxid, peerEpoch }) => zxid === lastLoggedZxid && peerEpoch === currentEpoch)
      .map((vote) => vote.sid);
    return isJointQuorum(this.#memberships, overrideSids);
  }

  #canBeRepeat({ sid, electionEpoch }: ReceivedVote): boolean {
    const firstVote = this.#firstVoteBySid.get(sid);
    return firstVote?.state === PeerState.LOOKING && firstVote.electionEpoch === electionEpoch;
  }
}

const firstEpochZxid = 1n << 32n;
