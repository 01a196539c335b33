import {
  noVote,
  notificationVersion,
  PeerState,
  type Notification,
} from "../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../protocol/records/extensions.ts";
import { makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { FastLeaderElection } from "../../../../src/core/zab/election/fastLeaderElection.ts";
import { decodeNotification } from "../../../../src/core/zab/election/notifications.ts";
import type { ElectionConfigs, ElectionState } from "../../../../src/core/zab/election/types.ts";
import { VoterTable } from "../../../../src/core/zab/election/voters.ts";
import type { Candidate } from "../../../../src/core/zab/election/votes.ts";
import { formatVote } from "../oracles/protocol/electionOracle.ts";
import { ElectionRules, electionTimeouts } from "./electionRules.ts";
import {
  allSids,
  getVoterSids,
  isJointQuorum,
  Membership,
  pick,
  pickOverlappingVoterSids,
  type Memberships,
} from "./membership.ts";
import type { ReceivedVote } from "./receivedVote.ts";
import { check, type TrialContext } from "./trial.ts";

const stepCount = 32;
/** Allows for reports to expire, for a request for fresh votes, and for the finalize wait. */
const recoveryTimeoutMs = 15_000;

type SentVote = Pick<ReceivedVote, "sid" | "state" | keyof Candidate>;

/** Another server, whose notifications the trial invents. */
interface Sender {
  readonly own: Candidate;
  readonly membership: Membership;
  readonly hasOverride: boolean;
}

/**
 * Drives one member's election with random notifications, timeouts and lost connections. The member starts
 * with random data and configurations. `ElectionRules` checks each of its votes and results.
 * At the end, the other voters cooperate, and the member must make progress.
 */
export class ElectionTrial {
  readonly #context: TrialContext;
  readonly #memberships: Memberships;
  readonly #configs: ElectionConfigs;
  readonly #local: ElectionState;
  readonly #senders: readonly Sender[];
  readonly #election: FastLeaderElection;
  readonly #rules: ElectionRules;
  /** The fractions of notifications that support the member's proposal, and that report a leader. */
  readonly #agreementRate: number;
  readonly #reportRate: number;
  /** The fraction of servers without usable data. */
  readonly #lossRate: number;
  /** The fraction of votes for `#favorite`. */
  readonly #favoriteRate: number;
  readonly #focus: "lists" | "override" | null;
  /** A candidate that other servers support or follow. It may have had other data when it was proposed. */
  #favorite: Candidate;
  #nowMs = 0;

  constructor(context: TrialContext) {
    const { random } = context;
    this.#context = context;
    // Two rules need many coincidences, so some trials provide their preconditions.
    const focus = (this.#focus = pick(random, [
      "lists",
      "lists",
      "override",
      null,
      null,
      null,
      null,
    ] as const));
    const reconfigEnabled = focus === null && random.chance(0.7);
    const [voterSids, otherVoterSids] = focus === "lists" ? pickOverlappingVoterSids(random) : [];
    const committed = new Membership(
      random,
      0n,
      random.chance(0.3) && focus === "lists" ? allSids : voterSids,
    );
    const proposed = reconfigEnabled && random.chance(0.7) ? new Membership(random, makeZxid(1, 2)) : null;
    const hasOtherList = focus === "lists" || (!reconfigEnabled && random.chance(0.3));
    const other = hasOtherList ? new Membership(random, 0n, otherVoterSids) : committed;
    this.#memberships = proposed === null ? [committed] : [committed, proposed];
    this.#configs = { committed: committed.config, lastSeen: proposed?.config ?? null };
    this.#agreementRate = pick(random, [0.1, 0.4, 0.7]);
    this.#reportRate = pick(random, [0, 0, 0.15, 0.6]);
    this.#favoriteRate = focus === "override" ? pick(random, [0.1, 0.9]) : pick(random, [0.1, 0.1, 0.5]);
    this.#lossRate = focus === "lists" ? 0 : pick(random, [0, 0.3, 0.7]);
    const local = (this.#local = this.#createLocalState());
    const overrideRate = focus === "override" ? 0.8 : pick(random, [0, 0, 0.3]);
    this.#senders = allSids
      .filter((sid) => sid !== local.sid && random.chance(0.9))
      .map((sid) => ({
        own: this.#createCandidate(sid),
        membership: other.isVoter(sid) && random.chance(0.6) ? other : committed,
        hasOverride: random.chance(overrideRate),
      }));
    this.#favorite = this.#pickLeader();
    this.#rules = new ElectionRules(context, local, this.#memberships);
    this.#election = new FastLeaderElection(
      new VoterTable(),
      local,
      this.#configs,
      {
        send: (sid, vote) => this.#rules.onSent(sid, vote, this.#election.logicalClock),
        onDecided: (_state, vote) => this.#rules.onDecided(vote, this.#election.hasAbstained),
        adoptConfig: () => undefined,
        onVoterLooking: () => undefined,
        onSuspectCandidacy: () => undefined,
      },
      { ...electionTimeouts, reconfigEnabled },
    );
    context.trace(() => `member: ${Object.entries(local).join("; ")}`);
    context.trace(() => `configurations: ${this.#memberships.join("; ")}; other list: ${String(other)}`);
  }

  run(): void {
    const { random } = this.#context;
    const election = this.#election;
    if (this.#senders.length === 0) return;
    const timeoutRate = pick(random, [0.1, 0.3]);
    this.#startElection();
    for (let step = 0; step < stepCount; step++) {
      this.#advanceTo(Math.min(this.#nowMs + random.nextInt(30), election.deadlineMs));
      if (election.state !== PeerState.LOOKING && random.chance(0.6)) this.#startElection();
      else if (this.#nowMs >= election.deadlineMs || random.chance(timeoutRate)) this.#expireTimeout();
      else if (random.chance(0.05)) this.#loseConnection();
      else this.#deliverRandomVote(pick(random, this.#senders));
    }
    if (election.state !== PeerState.LOOKING) this.#startElection();
    if (this.#local.isSuspect === true && random.chance(0.5)) this.#requireCandidacy();
    else this.#requireResult();
  }

  /** Lets some voters agree on a candidate with the best data. The others remain unresponsive if they can. */
  #requireResult(): void {
    const { random } = this.#context;
    const { sid, dataLoss, lastLoggedZxid } = this.#local;
    const memberships = this.#memberships;
    const voterSids = getVoterSids(memberships);
    const sids = voterSids.filter((voter) => voter !== sid && random.chance(0.75));
    const leader = sids.find((voter) => memberships[0].hasWeight(voter));
    if (leader === undefined) return;
    const absentSids = voterSids.filter((voter) => !sids.includes(voter));
    const canVote =
      dataLoss === null ||
      memberships.every((membership) => !membership.isQuorum(absentSids)) ||
      (dataLoss === "empty" && absentSids.length === 1);
    const canElect =
      canVote &&
      lastLoggedZxid >= 0n &&
      voterSids.includes(sid) &&
      isJointQuorum(memberships, [sid, ...sids]);
    const isEstablished = !canElect || random.chance(0.2);
    if (isEstablished && !memberships[0].isQuorum(sids)) return;
    const getState = (voter: bigint): PeerState => {
      if (!isEstablished) return PeerState.LOOKING;
      return voter === leader ? PeerState.LEADING : PeerState.FOLLOWING;
    };
    const candidate = { leader, peerEpoch: 9n, zxid: makeZxid(9, 1) };
    const blockingSids = this.#rules.memberLists.getBlockingSids(isEstablished ? sids : [sid, ...sids]);
    this.#repeatVotes(
      [...new Set([...sids, ...blockingSids])].map((voter) => ({
        sid: voter,
        state: getState(voter),
        ...candidate,
      })),
      () => this.#election.state !== PeerState.LOOKING,
      "the election did not end, although enough voters agree",
    );
  }

  /** Lets all other voters report a digest mismatch too. */
  #requireCandidacy(): void {
    const { sid } = this.#local;
    if (!this.#memberships[0].isVoter(sid)) return;
    this.#startElection();
    const vote = { state: PeerState.LOOKING, leader: sid, zxid: noVote, peerEpoch: noVote };
    this.#repeatVotes(
      getVoterSids(this.#memberships).flatMap((voter) => (voter === sid ? [] : [{ ...vote, sid: voter }])),
      () => this.#rules.proposal.leader !== noVote,
      "the member did not become a candidate, although no voter has an intact tree",
    );
  }

  /** Delivers the votes in the member's round after each of its timeouts, until `isDone` returns true. */
  #repeatVotes(votes: readonly SentVote[], isDone: () => boolean, failure: string): void {
    const deadlineMs = this.#nowMs + recoveryTimeoutMs;
    while (!isDone()) {
      check(this.#nowMs < deadlineMs && this.#election.deadlineMs !== Infinity, failure);
      for (const vote of votes) this.#deliver(vote, this.#election.logicalClock, this.#memberships[0]);
      this.#expireTimeout();
    }
  }

  #advanceTo(nowMs: number): void {
    this.#nowMs = this.#rules.nowMs = nowMs;
  }

  #startElection(): void {
    if (this.#context.random.chance(0.4)) this.#loseConnection();
    this.#context.trace(() => "election started");
    this.#favorite = this.#pickLeader();
    this.#rules.onStart();
    this.#election.startElection(this.#local, this.#configs, this.#nowMs);
  }

  #expireTimeout(): void {
    const { deadlineMs } = this.#election;
    if (deadlineMs === Infinity) return;
    this.#context.trace(() => `timeout at ${deadlineMs} ms`);
    this.#advanceTo(deadlineMs);
    this.#election.tick(deadlineMs);
  }

  #loseConnection(): void {
    const { random } = this.#context;
    const sid = random.chance(0.7) ? this.#election.currentVote.leader : pick(random, allSids);
    if (sid === this.#local.sid) return;
    this.#context.trace(() => `connection to server ${sid} lost`);
    this.#rules.onConnectionLost(sid);
    this.#election.onConnectionLost(sid, this.#nowMs);
  }

  #deliverRandomVote(sender: Sender): void {
    const round = this.#election.logicalClock + pick(this.#context.random, roundOffsets);
    this.#deliver({ sid: sender.own.leader, ...this.#createVote(sender) }, round, sender.membership);
  }

  #deliver(
    { sid, state, leader, zxid, peerEpoch }: SentVote,
    electionEpoch: bigint,
    membership: Membership,
  ): void {
    const hasOverride = this.#senders.some((sender) => sender.own.leader === sid && sender.hasOverride);
    const version = hasOverride ? VoteVersion.override : notificationVersion;
    const config = membership.config.text;
    const vote = { sid, state, leader, zxid, peerEpoch, electionEpoch, version, config, membership };
    const nowMs = this.#nowMs;
    this.#context.trace(
      () =>
        `${nowMs} ms: server ${sid} in state ${state} names ${formatVote(vote)}` +
        `${membership === this.#memberships[0] ? "" : ", other list"}${hasOverride ? ", override" : ""}`,
    );
    this.#rules.onReceived(vote, () =>
      this.#election.handleNotification(sid, decodeNotification(vote, membership.config), nowMs),
    );
  }

  #createVote({ own, membership }: Sender): Candidate & Pick<Notification, "state"> {
    const { random } = this.#context;
    const { proposal } = this.#rules;
    const local = this.#local;
    if (random.chance(this.#reportRate)) {
      const canFollowProposal = proposal.zxid >= 0n && proposal.leader !== noVote && random.chance(0.3);
      const leader = canFollowProposal ? proposal : this.#favorite;
      const state = leader.leader === own.leader ? PeerState.LEADING : PeerState.FOLLOWING;
      // The leader has established a new epoch since its election.
      return { ...leader, state, peerEpoch: leader.peerEpoch + (random.chance(0.15) ? 1n : 0n) };
    }
    const state = PeerState.LOOKING;
    // A server without a candidate names the recipient.
    if (own.zxid === noVote && this.#memberships[0].isVoter(local.sid))
      return { ...own, leader: local.sid, state };
    if (own.zxid === noVote) return { ...own, leader: noVote, state };
    const listRate = membership === this.#memberships[0] ? 0.8 : 0.1;
    const agreementRate = this.#focus === "lists" ? listRate : this.#agreementRate;
    if (own.zxid >= 0n && proposal.zxid >= 0n && random.chance(agreementRate)) return { ...proposal, state };
    if (own.zxid >= 0n && random.chance(this.#favoriteRate)) return { ...this.#favorite, state };
    return { ...own, state };
  }

  #pickLeader(): Candidate {
    const { random } = this.#context;
    const isLocal = this.#focus === "override" && random.chance(0.5);
    return { leader: isLocal ? this.#local.sid : pick(random, allSids), ...this.#pickPosition() };
  }

  #pickPosition(): Omit<Candidate, "leader"> {
    const { random } = this.#context;
    const epoch = this.#focus === "lists" && random.chance(0.9) ? 2 : 1 + random.nextInt(2);
    return { peerEpoch: BigInt(epoch), zxid: makeZxid(1 + random.nextInt(epoch), 1 + random.nextInt(2)) };
  }

  #createCandidate(sid: bigint): Candidate {
    const { random } = this.#context;
    const position = random.chance(this.#lossRate) ? pick(random, lostPositions) : this.#pickPosition();
    return { leader: sid, ...position };
  }

  #createLocalState(): ElectionState {
    const { random } = this.#context;
    const [committed] = this.#memberships;
    const sid = pick(random, random.chance(0.9) ? getVoterSids(this.#memberships) : allSids);
    const member = { sid, isParticipant: committed.isParticipant(sid) };
    const reasons = this.#focus === "override" ? (["empty", "lostLogs"] as const) : dataLossReasons;
    const dataLoss = this.#focus === "lists" ? null : pick(random, reasons);
    if (dataLoss === "corrupt") return { ...member, dataLoss, lastLoggedZxid: -1n, currentEpoch: 0n };
    if (dataLoss === "noDatabase") return { ...member, dataLoss, lastLoggedZxid: -1n, currentEpoch: -1n };
    const { zxid, peerEpoch } =
      dataLoss === null ? this.#pickPosition() : { zxid: pick(random, zxidsWithoutEpoch), peerEpoch: 0n };
    const isSuspect = random.chance(dataLoss === null && this.#focus === null ? 0.4 : 0.05);
    const isPendingVoter = !committed.isVoter(sid) && getVoterSids(this.#memberships).includes(sid);
    return {
      ...member,
      dataLoss,
      lastLoggedZxid: zxid,
      currentEpoch: peerEpoch,
      isSuspect,
      hasOverride: dataLoss === null && random.chance(0.15),
      isEarlyCandidate: isPendingVoter && !isSuspect && random.chance(0.4),
    };
  }
}

const roundOffsets = [0n, 0n, 0n, 0n, 0n, 0n, 0n, 0n, 0n, 0n, -1n, 1n];
const dataLossReasons = [
  ...([null, null, null, null, null, null] as const),
  ...(["empty", "empty", "empty", "lostLogs", "corrupt", "noDatabase"] as const),
];
/** No data, a standalone server's data, and a part of an ensemble's history. */
const zxidsWithoutEpoch = [0n, 0n, 0n, 5n, makeZxid(1, 1)];
/** What a voter reports if it has no epoch, a digest mismatch, corrupt data, or no database. */
const lostPositions = [
  ...zxidsWithoutEpoch.map((zxid) => ({ zxid, peerEpoch: 0n })),
  { zxid: noVote, peerEpoch: noVote },
  { zxid: noVote, peerEpoch: noVote },
  { zxid: -1n, peerEpoch: 0n },
  { zxid: -1n, peerEpoch: -1n },
];
