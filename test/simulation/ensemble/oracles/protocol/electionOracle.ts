import { PeerState, type Notification } from "../../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../../protocol/records/extensions.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { formatPosition, isAhead, type Member, type Position } from "./member.ts";

type Vote = Pick<Notification, "leader" | "zxid" | "peerEpoch" | "electionEpoch">;

interface CastVote extends Notification {
  readonly sid: bigint;
}

/** Checks one member's votes and election results against its disk and the votes that it has received. */
export class ElectionOracle {
  /** Whether the member may lack writes and has joined a leader for which it did not vote. */
  hasAbstained = false;
  /** Whether this process has served as a leader or learner, which ends its override. */
  hasServed = false;
  readonly #member: Member;
  /** The distinct votes of the current election, including the member's own. */
  readonly #votes = new Map<string, CastVote>();
  /** The votes that arrived while the member was LOOKING, which it must not ignore. */
  readonly #countedVotes: CastVote[] = [];
  /** The round of each voter's first notification, which may be older than this process. */
  readonly #firstRoundBySid = new Map<bigint, bigint | null>();
  /** The servers that have ever reported a digest mismatch or no data. */
  readonly #unhealthySids = new Set<bigint>();
  #hasSeenHistory = false;
  #hasSeenOverride = false;
  #isLooking = false;
  #ownVote: Vote | null = null;
  #ownVoteSinceMs = 0;
  #previousLeader: bigint | null = null;

  constructor(member: Member) {
    this.#member = member;
  }

  onReceived(sid: bigint, notification: Notification): void {
    const member = this.#member;
    if (isPreVote(notification)) return;
    const { state, zxid, electionEpoch, peerEpoch, version } = notification;
    if (zxid < 0n || (zxid === 0n && peerEpoch <= 0n)) this.#unhealthySids.add(sid);
    if (this.#isCurrentOrNextVoter(sid)) {
      if (!this.#firstRoundBySid.has(sid))
        this.#firstRoundBySid.set(sid, state === PeerState.LOOKING ? electionEpoch : null);
      this.#hasSeenHistory ||= peerEpoch > 0n;
      this.#hasSeenOverride ||= version === VoteVersion.override;
    }
    const isLooking = member.process.peer?.state === PeerState.LOOKING;
    this.#isLooking ||= isLooking;
    if (isLooking || state === PeerState.LOOKING) this.#record(sid, notification, isLooking);
  }

  onSent(recipientSid: bigint, vote: Notification): void {
    const member = this.#member;
    if (isPreVote(vote) || vote.state !== PeerState.LOOKING) return;
    // A vote that a former leader has withheld can leave after an election that needed no other voter.
    if (member.process.peer?.state !== PeerState.LOOKING) return;
    this.#isLooking = true;
    // A non-voter gets the result of the previous election. A negative zxid supports no candidate.
    if (!this.#isCurrentOrNextVoter(recipientSid) || vote.zxid < 0n) return;
    if (this.hasServed && vote.version === VoteVersion.override)
      member.report("voted with the override after it had served clients");
    const previous = this.#ownVote;
    if (!member.isVoter(member.sid)) this.#ownVote = null;
    else if (previous === null || !isSameVote(vote, previous)) {
      // A server repeats its vote with the previous round to request a reply.
      if (previous !== null && vote.electionEpoch === previous.electionEpoch - 1n) return;
      if (previous !== null) this.#checkProgress(previous, vote);
      this.#checkCandidate(vote);
      if (vote.leader !== member.sid && vote.peerEpoch > 0n) this.#checkAbstention(vote);
      this.#ownVote = vote;
      this.#ownVoteSinceMs = member.cluster.time.nowMs;
    }
    this.#record(member.sid, vote, true);
  }

  onElected(vote: Vote): void {
    const member = this.#member;
    // Otherwise, a reconfiguration has designated the leader.
    if (this.#isLooking) this.#checkResult(vote);
    if (vote.leader === member.sid) this.#checkSuspectCandidacy();
    this.hasAbstained = this.#isLooking && this.#canLackWrites() && this.#ownVote?.leader !== vote.leader;
    if (this.hasAbstained) member.recordCase("abstentions");
    this.#previousLeader = vote.leader;
    this.#isLooking = false;
    this.#ownVote = null;
    this.#votes.clear();
    this.#countedVotes.length = 0;
  }

  #record(sid: bigint, notification: Notification, isLooking: boolean): void {
    const { state, leader, zxid, peerEpoch, electionEpoch } = notification;
    const key = `${sid} ${state} ${leader} ${zxid} ${peerEpoch} ${electionEpoch}`;
    if (this.#votes.has(key)) return;
    const vote = { ...notification, sid };
    this.#votes.set(key, vote);
    const isCurrent = this.#ownVote !== null && electionEpoch >= this.#ownVote.electionEpoch;
    const isValid = this.#member.isVoter(sid) && this.#member.isVoter(leader);
    if (isLooking && isCurrent && isValid && state === PeerState.LOOKING) this.#countedVotes.push(vote);
  }

  #isCurrentOrNextVoter(sid: bigint): boolean {
    return this.#member.configs.some(({ votingMembers }) => votingMembers.has(sid));
  }

  #findVoters(predicate: (vote: CastVote) => boolean): Set<bigint> {
    const sids = new Set<bigint>();
    for (const vote of this.#votes.values()) if (predicate(vote)) sids.add(vote.sid);
    return sids;
  }

  #checkProgress(previous: Vote, vote: Vote): void {
    const member = this.#member;
    if (vote.electionEpoch < previous.electionEpoch)
      member.report(`went back from round ${previous.electionEpoch} to round ${vote.electionEpoch}`);
    const isWithdrawal = vote.leader === member.sid && member.isAwareOfDataLoss;
    if (vote.electionEpoch === previous.electionEpoch && isBetter(previous, vote) && !isWithdrawal)
      member.report(
        `replaced its vote for ${formatVote(previous)} with a worse vote for ${formatVote(vote)}`,
      );
  }

  /** A vote describes either the member's own durable history, or a received candidate that is not behind. */
  #checkCandidate(vote: Vote): void {
    const member = this.#member;
    const position = member.readPosition();
    const candidate = toPosition(vote);
    if (vote.leader === member.sid) this.#checkSuspectCandidacy();
    if (isAhead(position, candidate))
      return member.report(`voted for ${formatVote(vote)}, although it has ${formatPosition(position)}`);
    if (vote.leader === member.sid && !isAhead(candidate, position)) return;
    // Without readable files, the transactions that read-only mode has not applied are unknown.
    if (vote.leader === member.sid && member.hasUnreliableFiles) return;
    if (this.#findVoters((cast) => cast.sid !== member.sid && isSameVote(cast, vote)).size === 0)
      member.report(
        `voted for ${formatVote(vote)}, which nobody has proposed in this round; it has ` +
          formatPosition(position),
      );
  }

  /** A member with a digest mismatch is a candidate only once every other voter has reported a problem. */
  #checkSuspectCandidacy(): void {
    const member = this.#member;
    const { data, peer } = member.process;
    if (data === null || data.hasOverride || !member.isVoter(member.sid)) return;
    // A former leader's tree is authoritative, even if its recovery found a mismatch.
    const isRecoveredSuspect = data.isSuspect && this.#previousLeader === null;
    if (!isRecoveredSuspect && peer?.historyView.needsSnapshot !== true) return;
    const healthySid = [...member.configs[0].votingMembers].find(
      (sid) => sid !== member.sid && !this.#unhealthySids.has(sid),
    );
    if (healthySid !== undefined)
      member.report(`has a digest mismatch, but ran for leader although server ${healthySid} may be intact`);
  }

  #canLackWrites(): boolean {
    const member = this.#member;
    const { data } = member.process;
    if (data === null || !this.#hasSeenHistory || !member.isVoter(member.sid)) return false;
    return member.isAwareOfDataLoss || (member.durable.readEpoch("currentEpoch") === 0 && !data.hasOverride);
  }

  /** See docs/design/ensemble.md#members-that-may-be-missing-writes. */
  #checkAbstention({ electionEpoch, leader }: Vote): void {
    const member = this.#member;
    if (!this.#canLackWrites() || this.#hasSeenOverride) return;
    member.recordCase("votes by members that may lack writes");
    const isPresent = (vote: CastVote): boolean =>
      vote.state === PeerState.LOOKING &&
      vote.electionEpoch === electionEpoch &&
      (vote.zxid >= 0n || vote.peerEpoch === -1n) &&
      this.#firstRoundBySid.get(vote.sid) !== electionEpoch;
    const voters = member.configs.flatMap(({ votingMembers }) => [...votingMembers]);
    const presentSids = this.#findVoters(isPresent).add(member.sid);
    const isEmpty = member.process.data?.dataLoss !== "lostLogs";
    if (isEmpty && voters.every((sid) => presentSids.has(sid))) return;
    const sidsWithData = this.#findVoters((vote) => isPresent(vote) && vote.peerEpoch > 0n);
    const otherSids = new Set(voters.filter((sid) => sid === member.sid || !sidsWithData.has(sid)));
    if (member.configs.some((config) => config.containsQuorum(otherSids)))
      member.report(
        `may lack writes, but supported server ${leader} without the data of a quorum's servers ` +
          [...otherSids].join(", "),
      );
  }

  #checkResult(vote: Vote): void {
    const member = this.#member;
    const { leader } = vote;
    const supporters = this.#findVoters((cast) => isSameVote(cast, vote));
    if (leader === member.sid) {
      supporters.add(leader);
      if (vote.zxid < 0n) member.report("was elected without a database");
      this.#checkAbstention(vote);
    }
    if (this.#canJoin(vote, supporters)) return member.recordCase("running leaders joined");
    // Without its own vote, the member would join a leader, for which the followers' reports are not enough.
    const electors = supporters.has(member.sid)
      ? supporters
      : this.#findVoters((cast) => cast.state === PeerState.LOOKING && isSameVote(cast, vote));
    if (!member.isQuorum(electors))
      return member.report(
        `elected ${formatVote(vote)} with only the votes of servers [${[...electors].join(", ")}]`,
      );
    if (!member.isVoter(member.sid) || member.cluster.settings.oracleSid !== null) return;
    this.#checkBestCandidate(vote);
    this.#checkFinalizeWait(vote);
  }

  /** Returns whether the leader has reported that it leads, and a quorum supports or follows it. */
  #canJoin({ leader }: Vote, supporters: ReadonlySet<bigint>): boolean {
    const member = this.#member;
    const { oracleSid, hasStaticGrowth } = member.cluster.settings;
    const reports = [...this.#votes.values()].filter(
      (cast) => cast.state !== PeerState.LOOKING && cast.leader === leader,
    );
    const leaderReport = reports.findLast(({ sid, state }) => sid === leader && state === PeerState.LEADING);
    if (leader === member.sid ? reports.length === 0 : leaderReport === undefined) return false;
    const sids = new Set([...supporters, ...reports.map(({ sid }) => sid)]);
    if (oracleSid !== null || member.configs[0].containsQuorum(sids)) return true;
    // While the member lists differ, a quorum of the leader's list is enough.
    const leaderConfig = leaderReport?.config ?? null;
    return (
      hasStaticGrowth && leaderConfig !== null && QuorumConfig.fromText(leaderConfig).containsQuorum(sids)
    );
  }

  #checkBestCandidate(vote: Vote): void {
    const member = this.#member;
    const better = this.#countedVotes.find(
      (cast) =>
        cast.electionEpoch === vote.electionEpoch &&
        cast.zxid >= 0n &&
        // A member with a digest mismatch does not support itself.
        cast.leader !== member.sid &&
        isBetter(cast, vote),
    );
    if (better !== undefined && !this.#canLackWrites())
      member.report(`elected ${formatVote(vote)}, although it had received ${formatVote(better)}`);
  }

  /** The wait for a better vote may end early only if every voter but the previous leader agrees. */
  #checkFinalizeWait({ leader }: Vote): void {
    const member = this.#member;
    const { time, settings } = member.cluster;
    const waitedMs = time.nowMs - this.#ownVoteSinceMs;
    // Allow for the drift and the resolution of the member's clock.
    if (waitedMs >= (settings.peer.election.finalizeWaitMs ?? 0) * 0.98 - 1) return;
    member.recordCase("elections without a finalize wait");
    const agreeingSids = this.#findVoters((cast) => cast.leader === leader).add(member.sid);
    const voters = member.configs.flatMap(({ votingMembers }) => [...votingMembers]);
    const missingSid = voters.find((sid) => !agreeingSids.has(sid) && sid !== this.#previousLeader);
    if (missingSid !== undefined)
      member.report(
        `elected server ${leader} after ${Math.round(waitedMs)} ms, without server ${missingSid}`,
      );
  }
}

function toPosition({ peerEpoch, zxid }: Vote): Position {
  return { epoch: Number(peerEpoch), zxid };
}

function isSameVote(a: Vote, b: Vote): boolean {
  const isSameCandidate = a.leader === b.leader && a.zxid === b.zxid && a.peerEpoch === b.peerEpoch;
  return isSameCandidate && a.electionEpoch === b.electionEpoch;
}

export function isBetter(a: Vote, b: Vote): boolean {
  if (a.peerEpoch === b.peerEpoch && a.zxid === b.zxid) return a.leader > b.leader;
  return isAhead(toPosition(a), toPosition(b));
}

export function formatVote(vote: Vote): string {
  return `server ${vote.leader} (${formatPosition(toPosition(vote))}, round ${vote.electionEpoch})`;
}

export function isPreVote({ version }: Notification): boolean {
  return version === VoteVersion.preVoteRequest || version === VoteVersion.preVoteReply;
}
