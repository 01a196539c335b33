import { noVote, PeerState, type Notification } from "../../../../protocol/records/election.ts";
import type { ElectionState, Vote } from "../../../../src/core/zab/election/types.ts";
import type { Candidate } from "../../../../src/core/zab/election/votes.ts";
import { formatVote, isBetter } from "../oracles/protocol/electionOracle.ts";
import { isAhead } from "../oracles/protocol/member.ts";
import { AbstentionRules } from "./abstentionRules.ts";
import { MemberListRules } from "./memberListRules.ts";
import { getVoterSids, isJointQuorum, type Memberships } from "./membership.ts";
import type { ReceivedVote } from "./receivedVote.ts";
import { check, type TrialContext } from "./trial.ts";

export const electionTimeouts = {
  finalizeWaitMs: 200,
  minNotificationIntervalMs: 200,
  maxNotificationIntervalMs: 3000,
  deferralTimeoutMs: 1000,
};

const noCandidate: Candidate = { leader: noVote, zxid: noVote, peerEpoch: noVote };

/**
 * Checks a member's votes and results against test/scenarios/election/README.md. A member may ignore
 * some votes, so the rules require only that the votes it has received justify each step.
 */
export class ElectionRules {
  nowMs = 0;
  /** The member's latest vote. */
  proposal = noCandidate;
  readonly #context: TrialContext;
  readonly #local: ElectionState;
  readonly #own: Candidate;
  readonly #memberships: Memberships;
  readonly #voterSids: readonly bigint[];
  readonly #abstention: AbstentionRules;
  readonly memberLists: MemberListRules;
  #isLooking = false;
  #round: bigint | null = null;
  /** The LOOKING voters' votes in this election, except those that their senders have withdrawn. */
  #votes: ReceivedVote[] = [];
  /** The votes whose senders have moved on to another round while the member lists differ. */
  readonly #abandonedVotes = new Set<ReceivedVote>();
  /** Every notification from a voter since the last result. */
  #received: ReceivedVote[] = [];
  /** Since when the proposal can have had a quorum. */
  #quorumSinceMs = Infinity;
  /** Since when a member with a digest mismatch has known that it may become a candidate. */
  #eligibleSinceMs = Infinity;
  #isDeferring = false;
  #hasBeenCandidate = false;
  #previousLeader: bigint | null = null;
  #isPreviousLeaderLost = false;

  constructor(context: TrialContext, local: ElectionState, memberships: Memberships) {
    this.#context = context;
    this.#local = local;
    this.#own = { leader: local.sid, zxid: local.lastLoggedZxid, peerEpoch: local.currentEpoch };
    this.#memberships = memberships;
    this.#voterSids = getVoterSids(memberships);
    this.#abstention = new AbstentionRules(local, memberships);
    this.memberLists = new MemberListRules(local, memberships[0]);
  }

  onStart(): void {
    const { sid, isSuspect } = this.#local;
    const [committed] = this.#memberships;
    this.#isLooking = true;
    this.#round = null;
    this.#eligibleSinceMs = Infinity;
    this.#isDeferring =
      isSuspect === true &&
      committed.isVoter(sid) &&
      (committed.voterSids.some((voter) => voter !== sid && committed.hasWeight(voter)) ||
        !isJointQuorum(this.#memberships, [sid]));
    this.#received = this.#received.filter(({ state }) => state === PeerState.LOOKING);
    this.#updateTimers();
  }

  onConnectionLost(sid: bigint): void {
    this.#isPreviousLeaderLost ||= sid === this.#previousLeader;
  }

  /** Observes a notification, which `deliver` passes to the member. */
  onReceived(vote: ReceivedVote, deliver: () => void): void {
    if (vote.sid === this.#previousLeader) this.#isPreviousLeaderLost = false;
    if (!this.#voterSids.includes(vote.sid)) return deliver();
    const round = this.#round;
    this.#abstention.onReceived(vote);
    this.#received.push(vote);
    if (this.#isLooking) this.#recordWithdrawal(vote);
    const isValid = vote.state === PeerState.LOOKING && this.#voterSids.includes(vote.leader);
    if (isValid) this.#votes.push(vote);
    this.#updateTimers();
    deliver();
    if (!this.#isLooking) return;
    if (!this.#canVote())
      check(this.proposal.leader === noVote || this.proposal.leader === this.#local.sid, "did not abstain");
    if (isValid && round !== null && vote.electionEpoch >= round) this.#checkAdoption(vote);
  }

  onSent(recipientSid: bigint, vote: Notification, round: bigint): void {
    // A non-voter gets the previous result, and a vote with an earlier round only requests a reply.
    if (!this.#isLooking || !this.#voterSids.includes(recipientSid) || vote.electionEpoch !== round) return;
    const { leader, zxid, peerEpoch } = vote;
    const candidate = zxid === noVote || leader === noVote ? noCandidate : { leader, zxid, peerEpoch };
    const previous = round === this.#round ? this.proposal : null;
    if (previous !== null && isSameCandidate(previous, candidate)) return;
    this.#context.trace(() => `the member votes for ${formatVote(vote)}`);
    // An abstaining member can carry a vote for its own former data into the next round.
    const isCarried = candidate.leader === this.#local.sid && isSameCandidate(candidate, this.proposal);
    const canCarry = this.#round !== null && this.#abstention.canLackWrites;
    this.#round = round;
    this.proposal = candidate;
    this.#quorumSinceMs = Infinity;
    if (candidate.leader === this.#local.sid && this.#isDeferring) this.#checkSuspectCandidacy();
    if (candidate !== noCandidate && !(isCarried && canCarry)) this.#checkCandidate(candidate);
    if (previous !== null && !this.#abstention.canLackWrites)
      check(isPreferred(candidate, previous), "replaced its vote with a worse vote");
    this.#updateTimers();
  }

  onDecided(vote: Vote, hasAbstained: boolean): void {
    const joinObstacle = this.#findJoinObstacle(vote);
    if (joinObstacle !== null) {
      const obstacle = this.#findElectionObstacle(vote);
      if (obstacle !== null) throw new Error(`chose ${formatVote(vote)}: ${obstacle}, and ${joinObstacle}`);
    }
    this.#context.trace(() => `the member chooses ${formatVote(vote)}`);
    this.#context.recordCase(
      joinObstacle === null ? "leaders joined in trials" : "leaders elected in trials",
    );
    const isAbstention = this.#abstention.canLackWrites && this.proposal.leader !== vote.leader;
    check(hasAbstained === isAbstention, `reported hasAbstained as ${hasAbstained}`);
    this.#isLooking = this.#isPreviousLeaderLost = false;
    this.#previousLeader = vote.leader;
    this.#votes = [];
    this.#received = [];
    this.memberLists.reset();
  }

  // ---- votes ----

  #recordWithdrawal(vote: ReceivedVote): void {
    const { sid, state, leader, electionEpoch } = vote;
    this.memberLists.onReceived(vote, this.nowMs);
    const hasOtherVoters = this.memberLists.hasOtherVoters(this.nowMs);
    const round = this.#round ?? electionEpoch;
    const isWithdrawal =
      state === PeerState.FOLLOWING
        ? leader !== this.proposal.leader
        : hasOtherVoters && electionEpoch >= round && !this.#voterSids.includes(leader);
    if (isWithdrawal) this.#votes = this.#votes.filter((earlier) => earlier.sid !== sid);
    else if (hasOtherVoters && state === PeerState.LOOKING && electionEpoch > round && vote.zxid !== -1n)
      for (const earlier of this.#getRoundVotes())
        if (earlier.sid === sid && isSameCandidate(earlier, this.proposal)) this.#abandonedVotes.add(earlier);
  }

  #checkCandidate(candidate: Candidate): void {
    const { sid, isEarlyCandidate } = this.#local;
    const isVoter = this.#memberships[0].isVoter(sid);
    if (isSameCandidate(candidate, this.#own) && (isVoter || isEarlyCandidate === true)) return;
    check(
      this.#getRoundVotes().some((vote) => vote.zxid >= 0n && isSameCandidate(vote, candidate)),
      "voted for a candidate that no voter has proposed in this round",
    );
    check(!isVoter || !isBehind(candidate, this.#own), "voted for a candidate that is behind it");
    check(this.#canBeAdopted(candidate.leader), "voted for a server with weight 0");
    check(this.#canVote(), "may lack writes, but supported another candidate");
    if (this.#abstention.canLackWrites) this.#context.recordCase("guarded votes in trials");
  }

  /** A member that need not abstain never keeps a proposal that is worse than a current vote. */
  #checkAdoption(vote: ReceivedVote): void {
    if (this.#abstention.canLackWrites || vote.zxid < 0n) return;
    if (!this.#memberships.some((membership) => membership.hasWeight(vote.leader))) return;
    if (this.#isDeferring && (vote.leader === this.#local.sid || isBehind(vote, this.#own))) return;
    check(!isPreferred(vote, this.proposal), "ignored a better vote");
  }

  /** See docs/design/ensemble.md#digest-mismatches. */
  #checkSuspectCandidacy(): void {
    const { finalizeWaitMs, deferralTimeoutMs } = electionTimeouts;
    check(
      this.nowMs - this.#eligibleSinceMs >= (this.#hasBeenCandidate ? finalizeWaitMs : deferralTimeoutMs),
      "has a digest mismatch, but did not defer its candidacy",
    );
    this.#isDeferring = false;
    this.#hasBeenCandidate = true;
    this.#context.recordCase("candidacies despite a digest mismatch in trials");
  }

  #updateTimers(): void {
    if (isJointQuorum(this.#memberships, this.#getSupporterSids(this.proposal)))
      this.#quorumSinceMs = Math.min(this.#quorumSinceMs, this.nowMs);
    if (!this.#isDeferring || this.#eligibleSinceMs !== Infinity) return;
    const { sid, hasOverride } = this.#local;
    const votes = this.#received.filter(({ state }) => state === PeerState.LOOKING);
    const lookingSids = votes.filter(({ zxid }) => zxid !== -1n).map((vote) => vote.sid);
    const isUnhealthy = (voter: bigint): boolean =>
      voter === sid || votes.some((vote) => vote.sid === voter && vote.zxid <= 0n && vote.peerEpoch <= 0n);
    if (!isJointQuorum(this.#memberships, [sid, ...lookingSids])) return;
    if (hasOverride === true || this.#memberships[0].voterSids.every(isUnhealthy))
      this.#eligibleSinceMs = this.nowMs;
  }

  // ---- results ----

  /** Returns why the member may not elect this candidate, or null. */
  #findElectionObstacle(vote: Vote): string | null {
    const supporterSids = this.#getSupporterSids(vote);
    if (!this.#voterSids.includes(this.#local.sid)) return "it is not a voter";
    if (vote.electionEpoch !== this.#round || !isSameCandidate(vote, this.proposal))
      return "that is not its proposal";
    if (!isJointQuorum(this.#memberships, supporterSids)) return "the candidate has no quorum";
    if (!this.#canVote()) return "it must abstain";
    if (this.memberLists.hasConflict(supporterSids, this.nowMs))
      return "voters with another member list could have a second leader";
    if (this.nowMs - this.#quorumSinceMs >= electionTimeouts.finalizeWaitMs) return null;
    const agrees = (sid: bigint): boolean =>
      sid === this.#local.sid ||
      sid === this.#previousLeader ||
      this.#received.findLast((received) => received.sid === sid)?.leader === vote.leader;
    const hasLeaderStopped = this.#isPreviousLeaderLost && vote.leader !== this.#previousLeader;
    const isUnanimous = this.#voterSids.every(agrees) && !this.memberLists.hasOtherVoters(this.nowMs);
    return hasLeaderStopped && isUnanimous ? null : "it has not waited for a better vote";
  }

  /** Returns why the member may not join this leader, or null. */
  #findJoinObstacle(vote: Vote): string | null {
    const { sid, isEarlyCandidate } = this.#local;
    const [committed] = this.#memberships;
    const reports = this.#received.filter(
      ({ state, leader }) => state !== PeerState.LOOKING && leader === vote.leader,
    );
    const isSameRound = vote.electionEpoch === this.#round;
    const leaderReports = this.#received.filter((received) => received.sid === vote.leader);
    if (reports.length === 0) return "no server reports that leader";
    if (isEarlyCandidate === true && isBehind(vote, this.#own)) return "the leader is behind it";
    if (vote.leader !== sid && !reports.some(({ state }) => state === PeerState.LEADING))
      return "the leader has not reported that it leads";
    if (vote.leader === sid && (!isSameRound || this.#isDeferring || this.#abstention.canLackWrites))
      return "it may not lead";
    const followers = reports.filter(({ peerEpoch }) => peerEpoch === vote.peerEpoch);
    const followerSids = followers.map((follower) => follower.sid);
    const leaderLists = leaderReports.map(({ membership }) => membership).filter((list) => list.isVoter(sid));
    if ([committed, ...leaderLists].some((membership) => membership.isQuorum(followerSids))) return null;
    // Within the member's round, reports need only name the same leader.
    const roundSids = reports.filter(({ electionEpoch }) => electionEpoch === this.#round).map(getSid);
    if (!isSameRound || !committed.isQuorum([...roundSids, ...this.#getSupporterSids(vote)]))
      return "the leader has no quorum";
    // The member's own vote completes the quorum, so the rule for an election applies.
    const isProposal = [vote, ...reports].every((report) => isSameCandidate(report, this.proposal));
    const hasConflict = isProposal && this.memberLists.hasConflict(this.#getSupporterSids(vote), this.nowMs);
    return hasConflict ? "voters with another member list could have a second leader" : null;
  }

  // ---- queries ----

  #getRoundVotes(): ReceivedVote[] {
    return this.#votes.filter(({ electionEpoch }) => electionEpoch === this.#round);
  }

  #getRoundReports(): ReceivedVote[] {
    return this.#received.filter(
      ({ state, electionEpoch }) => state !== PeerState.LOOKING && electionEpoch === this.#round,
    );
  }

  #getSupporterSids(candidate: Candidate): bigint[] {
    const sids = this.#getRoundVotes()
      .filter((vote) => isSameCandidate(vote, candidate) && !this.#abandonedVotes.has(vote))
      .map(getSid);
    if (isSameCandidate(candidate, this.proposal)) sids.push(this.#local.sid);
    // A reply that names the candidate supports it too.
    for (const vote of this.#getRoundReports()) if (isSameCandidate(vote, candidate)) sids.push(vote.sid);
    return sids;
  }

  #canVote(): boolean {
    return this.#abstention.canVote(this.#getRoundVotes(), this.#getRoundReports());
  }

  /** With majority quorums, even a server outside the configuration has a weight. */
  #canBeAdopted(sid: bigint): boolean {
    return this.#memberships.some(
      (membership) => membership.config.hierarchy === null || membership.hasWeight(sid),
    );
  }
}

function getSid({ sid }: ReceivedVote): bigint {
  return sid;
}

function isSameCandidate(a: Candidate, b: Candidate): boolean {
  return a.leader === b.leader && a.zxid === b.zxid && a.peerEpoch === b.peerEpoch;
}

function isPreferred(a: Candidate, b: Candidate): boolean {
  return isBetter({ ...a, electionEpoch: 0n }, { ...b, electionEpoch: 0n });
}

function isBehind(a: Candidate, b: Candidate): boolean {
  return isAhead({ epoch: Number(b.peerEpoch), zxid: b.zxid }, { epoch: Number(a.peerEpoch), zxid: a.zxid });
}
