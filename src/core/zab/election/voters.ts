import { PeerState } from "../../../../protocol/records/election.ts";
import { Evidence, hasTree, isPreVote, type ReceivedNotification } from "./notifications.ts";
import type { ElectionConfig, ElectionConfigs, ElectionState, Vote } from "./types.ts";
import { isSameVote } from "./votes.ts";

// Everything that a member knows about another member. The facts are grouped by their lifetime, and the name
// in brackets is their owner: the only module that changes them, apart from the resets in `VoterTable`.

/** Reset when this server enters another round. */
class RoundFacts {
  /** [fastLeaderElection] The voter's vote in this round. */
  vote: ReceivedNotification | null = null;
}

/** Reset when an election starts. */
class ElectionFacts {
  /** [fastLeaderElection] The voter's latest vote as a FOLLOWING or LEADING server, from any round. */
  outOfElectionVote: ReceivedNotification | null = null;
  /**
   * [fastLeaderElection] The leader that the voter last voted for, even during or after the finalize wait.
   * It is also reset when an epoch is established.
   */
  latestLeader: bigint | null = null;
  /**
   * [fastLeaderElection] True if the voter has had a reply since the last broadcast. A vote of this round
   * gets only one, because a voter whose member list omits this server responds to every notification.
   */
  hasHadReply = false;
  /**
   * [fastLeaderElection] When the voter first ended a finalize wait with a vote from an earlier round, on its
   * current connection.
   */
  behindSinceMs: number | null = null;
  /** [voters] The voter's latest notification. `leader` is null if it was LOOKING. Only for messages. */
  report: { readonly leader: bigint | null; readonly epoch: bigint } | null = null;
  /** [deferredCandidacy] True once the voter has been LOOKING with a tree. */
  isLooking = false;
  /** [deferredCandidacy] True once the voter has reported a digest mismatch or no data. */
  isUnhealthy = false;
}

/** A voter's latest notification under a different member list. */
export interface MemberListReport {
  readonly config: ElectionConfig;
  readonly hasLeader: boolean;
  /** The server that the voter proposes, or the voter itself if that is unknown. */
  readonly candidate: bigint;
  /** False if the list differs only in other respects, such as the spelling of an address. */
  readonly hasOtherVoters: boolean;
  readonly receivedMs: number;
}

/** Reset when this server stops taking part in elections. They outlast an election that is restarted. */
class LookingFacts {
  /** [memberListGuard] Null if the voter has the same member list, or if its report has expired. */
  report: MemberListReport | null = null;
  /** [memberListGuard] True once the voter has listed other voters, even from an older epoch. */
  hasListedOtherVoters = false;
  /** [memberListGuard] When the server last sent a notification as a voter, or was first proposed. */
  lastHeardMs: number | null = null;
}

/** Reset when the election connection is lost. */
class ConnectionFacts {
  /** [voters] True if the member has sent a pre-vote, and thus does not run ZooKeeper. */
  hasSentPreVote = false;
  /** [voters] True from the loss of the connection until the member's next vote. */
  isLost = false;
}

/** When the first and the last of a voter's uninterrupted pre-votes arrived. */
export interface PreVoteSeries {
  /** Whether the voter was still following when it sent the last one. */
  readonly isFollowing: boolean;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Not reset by rounds, elections or connections. */
class ProcessFacts {
  /** [voters] When the latest notification arrived. */
  lastContactMs = -Infinity;
  /** [voters] False if the latest notification reported corrupt or missing data. */
  hasTree = true;
  /** [staleVotes] The voter's first vote. A new connection may have repeated it. */
  firstVote: Vote | null = null;
  /** [dataLossGuard] The strongest `Evidence` in the voter's votes. */
  evidence: number = Evidence.none;
  /** [dataLossGuard] True if the voter's latest vote had the override. */
  hasOverride = false;
  /** [silentLeaderDetector] The voter's latest pre-votes. */
  preVotes: PreVoteSeries | null = null;
}

class VoterRecord {
  round = new RoundFacts();
  election = new ElectionFacts();
  looking = new LookingFacts();
  connection = new ConnectionFacts();
  readonly process = new ProcessFacts();
}

export type Voter = { readonly [Lifetime in keyof VoterRecord]: Readonly<VoterRecord[Lifetime]> };

const unknownVoter: Voter = new VoterRecord();

/** Holds one record for each member, including this server, whose own vote is counted like any other. */
export class VoterTable {
  readonly #recordBySid = new Map<bigint, VoterRecord>();

  /** The members that have a record. */
  get sids(): Iterable<bigint> {
    return this.#recordBySid.keys();
  }

  has(sid: bigint): boolean {
    return this.#recordBySid.has(sid);
  }

  get(sid: bigint): Voter {
    return this.#recordBySid.get(sid) ?? unknownVoter;
  }

  /**
   * Returns a record for its owners to change. Records are never removed, so `sid` must be in a
   * configuration: any host that reaches the election port can claim any ID.
   */
  update(sid: bigint): Readonly<VoterRecord> {
    const record = this.#recordBySid.get(sid) ?? new VoterRecord();
    this.#recordBySid.set(sid, record);
    return record;
  }

  /** Returns the IDs of the members whose records match. */
  filter(matches: (voter: Voter, sid: bigint) => boolean): bigint[] {
    return Array.from(this.#recordBySid).flatMap(([sid, record]) => (matches(record, sid) ? [sid] : []));
  }

  some(matches: (voter: Voter) => boolean): boolean {
    return this.filter(matches).length > 0;
  }

  /** Returns the servers whose vote, as selected by `getVote`, is the same as `vote`. */
  getSupporters(vote: Vote, getVote: VoteSelector): ReadonlySet<bigint> {
    return new Set(
      this.filter((voter) => {
        const receivedVote = getVote(voter);
        return receivedVote !== null && isSameVote(vote, receivedVote);
      }),
    );
  }

  /** Returns the candidates that the LOOKING servers propose in this round. */
  getProposals(): Vote[] {
    return Array.from(this.#recordBySid.values()).flatMap(({ round: { vote } }) =>
      vote?.state === PeerState.LOOKING ? [vote] : [],
    );
  }

  /** Resets the facts with this lifetime. */
  reset(lifetime: "round" | "election" | "looking"): void {
    for (const record of this.#recordBySid.values())
      Object.assign(record, { [lifetime]: new VoterRecord()[lifetime] });
  }

  /** @param isMember Whether `sid` is in the committed or the proposed configuration. */
  onNotification(sid: bigint, notification: ReceivedNotification, isMember: boolean, nowMs: number): void {
    const record = isMember ? this.update(sid) : this.#recordBySid.get(sid);
    if (record === undefined) return;
    record.connection.isLost &&= isPreVote(notification);
    if (!isMember) return;
    record.connection.hasSentPreVote ||= isPreVote(notification);
    const hasLeader = notification.state !== PeerState.LOOKING && !isPreVote(notification);
    record.election.report = {
      leader: hasLeader ? notification.leader : null,
      epoch: notification.peerEpoch,
    };
    record.process.lastContactMs = nowMs;
    record.process.hasTree = hasTree(notification);
  }

  /** @param isMember Whether `sid` is in the latest configuration. */
  onConnectionLost(sid: bigint, isMember: boolean): void {
    const record = isMember ? this.update(sid) : this.#recordBySid.get(sid);
    if (record === undefined) return;
    record.connection.hasSentPreVote = false;
    record.connection.isLost ||= isMember;
  }
}

export type VoteSelector = (voter: Voter) => Vote | null;
export const getRoundVote: VoteSelector = ({ round }) => round.vote;
export const getOutOfElectionVote: VoteSelector = ({ election }) => election.outOfElectionVote;

/** The inputs of the rules that depart from ZooKeeper's election. */
export interface ElectionView {
  readonly local: ElectionState;
  readonly configs: ElectionConfigs;
  readonly voters: VoterTable;
}
