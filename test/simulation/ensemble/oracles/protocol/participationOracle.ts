import { PeerState, type Notification } from "../../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../../protocol/records/extensions.ts";
import { formatVote, isBetter, isPreVote } from "./electionOracle.ts";
import type { Member } from "./member.ts";

/**
 * Checks that a member that may lack writes stops abstaining as soon as the rules let it vote. The other
 * voters usually elect a leader without it, which hides a member that never votes.
 * See docs/design/ensemble.md#members-that-may-be-missing-writes.
 */
export class ParticipationOracle {
  readonly #member: Member;
  /** The member's vote, while it supports no other candidate. */
  #ownVote: Notification | null = null;
  /** Each voter's latest notification since the member began to abstain. */
  readonly #voteBySid = new Map<bigint, Notification>();
  /** The rounds in which each server's vote may be older than this process. */
  readonly #firstRoundsBySid = new Map<bigint, Set<bigint>>();
  /** The servers that have sent a notification as voters. */
  readonly #knownSids = new Set<bigint>();
  #hasSeenHistory = false;
  #hasSeenOverride = false;

  constructor(member: Member) {
    this.#member = member;
  }

  onSent(recipientSid: bigint, vote: Notification): void {
    const member = this.#member;
    if (isPreVote(vote) || !member.isVoter(recipientSid)) return;
    const isAbstaining = vote.state === PeerState.LOOKING && vote.leader === member.sid && vote.zxid >= 0n;
    // A new configuration can restart the election, which drops even the notification that announced it.
    if (!isAbstaining || vote.config !== this.#ownVote?.config) this.reset();
    if (isAbstaining) this.#ownVote = vote;
  }

  /** Forgets the votes of an election that has ended, or in which the member has voted. */
  reset(): void {
    this.#ownVote = null;
    this.#voteBySid.clear();
  }

  /** Observes a notification, which `deliver` passes to the member. */
  onReceived(sid: bigint, vote: Notification, deliver: () => void): void {
    const member = this.#member;
    if (isPreVote(vote)) return deliver();
    if (!this.#knownSids.has(sid))
      this.#firstRoundsBySid.set(sid, (this.#firstRoundsBySid.get(sid) ?? new Set()).add(vote.electionEpoch));
    if (!member.isVoter(sid)) return deliver();
    this.#knownSids.add(sid);
    this.#hasSeenHistory ||= vote.peerEpoch > 0n;
    this.#hasSeenOverride ||= vote.version === VoteVersion.override;
    // At a first start, or with an override, the member can be in a finalize wait, in which it ignores votes.
    const isAbstaining = this.#ownVote !== null && this.#hasSeenHistory && !this.#hasSeenOverride;
    if (isAbstaining) this.#voteBySid.set(sid, vote);
    deliver();
    if (isAbstaining && vote.state === PeerState.LOOKING) this.#check(vote.electionEpoch);
  }

  #check(round: bigint): void {
    const member = this.#member;
    const ownVote = this.#ownVote;
    const { data, peer } = member.process;
    const dataLoss = data?.dataLoss;
    if (ownVote?.electionEpoch !== round || (dataLoss !== "empty" && dataLoss !== "lostLogs")) return;
    // A member with a digest mismatch supports only some candidates.
    if (data?.isSuspect === true) return;
    // An election restarts after a change of its configuration.
    if (!member.isVoter(member.sid) || ownVote.config !== peer?.config.text) return;
    const votes = new Map(
      [...this.#voteBySid].filter(
        ([sid, vote]) =>
          vote.state === PeerState.LOOKING &&
          vote.electionEpoch === round &&
          vote.config === ownVote.config &&
          member.isVoter(vote.leader) &&
          // A voter with corrupt data or a digest mismatch counts as down.
          (vote.zxid >= 0n || vote.peerEpoch === -1n) &&
          this.#firstRoundsBySid.get(sid)?.has(round) === false,
      ),
    );
    const candidate = [...votes.values()].find((vote) => vote.zxid >= 0n && isBetter(vote, ownVote));
    if (candidate === undefined) return;
    const voters = member.configs.flatMap(({ votingMembers }) => [...votingMembers]);
    const areAllPresent = voters.every((sid) => sid === member.sid || votes.has(sid));
    const otherSids = new Set(voters.filter((sid) => (votes.get(sid)?.peerEpoch ?? 0n) <= 0n));
    const hasEnoughData = member.configs.every((config) => !config.containsQuorum(otherSids));
    if (hasEnoughData || (areAllPresent && dataLoss === "empty"))
      member.report(
        `abstained instead of supporting ${formatVote(candidate)}, although servers ` +
          `${[...votes.keys()].join(", ")} take part`,
      );
  }
}
