import { PeerState } from "../../../../protocol/records/election.ts";
import type { ElectionState } from "../../../../src/core/zab/election/types.ts";
import type { Membership } from "./membership.ts";
import type { ReceivedVote } from "./receivedVote.ts";

const reportLifetimeMs = 5000;

/** Finds quorums under another member list. See docs/design/ensemble.md#differing-member-lists. */
export class MemberListRules {
  readonly #local: ElectionState;
  readonly #membership: Membership;
  readonly #latestBySid = new Map<bigint, { readonly vote: ReceivedVote; readonly receivedMs: number }>();

  constructor(local: ElectionState, membership: Membership) {
    this.#local = local;
    this.#membership = membership;
  }

  reset(): void {
    this.#latestBySid.clear();
  }

  /** Observes a voter's notification during an election. */
  onReceived(vote: ReceivedVote, receivedMs: number): void {
    this.#latestBySid.set(vote.sid, { vote, receivedMs });
  }

  /** Returns whether a voter currently lists other voters. */
  hasOtherVoters(nowMs: number): boolean {
    const formatVoters = ({ voterSids }: Membership): string => voterSids.toSorted(compareSids).join();
    return this.#getReports(nowMs).some(
      ({ membership }) => formatVoters(membership) !== formatVoters(this.#membership),
    );
  }

  /** Returns whether other voters have a leader, or could elect one, without any of `supporterSids`. */
  hasConflict(supporterSids: readonly bigint[], nowMs: number): boolean {
    const reports = this.#getReports(nowMs);
    return reports.some(({ sid, state, leader, membership }) => {
      // A voter that does not list the member replies with the result of its previous election.
      const candidate = membership.isVoter(this.#local.sid) ? leader : sid;
      const sids =
        state === PeerState.LOOKING ? [...reports.map((vote) => vote.sid), candidate] : membership.voterSids;
      return membership.isQuorum(sids.filter((voter) => !supporterSids.includes(voter)));
    });
  }

  /** Returns the voters whose reports of a leader can hold up the election until they vote again. */
  getBlockingSids(supporterSids: readonly bigint[]): bigint[] {
    return this.#getReports(Infinity).flatMap(({ sid, membership }) =>
      membership.isQuorum(membership.voterSids.filter((voter) => !supporterSids.includes(voter))) ? sid : [],
    );
  }

  #getReports(nowMs: number): ReceivedVote[] {
    return [...this.#latestBySid.values()].flatMap(({ vote, receivedMs }) => {
      const isFresh = vote.state !== PeerState.LOOKING || nowMs - receivedMs < reportLifetimeMs;
      const isCurrent = isFresh && vote.peerEpoch >= this.#local.currentEpoch;
      return isCurrent && vote.config !== this.#membership.config.text ? [vote] : [];
    });
  }
}

function compareSids(a: bigint, b: bigint): number {
  return Number(a - b);
}
