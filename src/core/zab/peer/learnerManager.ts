import { PeerState } from "../../../../protocol/records/election.ts";
import { getEpoch } from "../../../../protocol/zxidAndHex.ts";
import type { Clock } from "../../clock.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import { isElected, unknownEpoch } from "../election/staleVotes.ts";
import type { Vote } from "../election/types.ts";
import type { VoterTable } from "../election/voters.ts";
import { isMoreRecent, type StateSummary } from "../leader/epochAgreement.ts";
import { Learner, type LearnerMaster } from "../learner/learner.ts";
import { ObserverMaster } from "../observerMaster.ts";
import type { RoleListener } from "../roleInterfaces.ts";
import type { ConfigConflictDetector } from "./configMismatchWarnings.ts";
import type { ConfigStore } from "./configStore.ts";
import { ObserverMasterList, ObserverMasterRole } from "./observerMasterSelection.ts";
import type { PeerOptions } from "./options.ts";
import type { PeerIo } from "./peerIo.ts";
import type { PeerRole } from "./peerRole.ts";
import type { PeerHistory } from "./peerTxnHistory.ts";

/**
 * Number of consecutive failed connection attempts after which the server backs off. Without backoff, a
 * persistent failure would cause many attempts per second, each with its own log line.
 */
const failuresBeforeBackoff = 3;

/** The server to sync from and the delay before connecting to it. */
interface MasterSelection extends LearnerMaster {
  readonly delayMs: number;
}

/** The peer components that a learner depends on. */
export interface LearnerManagerDeps {
  readonly options: PeerOptions;
  readonly config: ConfigStore;
  readonly history: PeerHistory;
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly role: PeerRole;
  readonly voters: VoterTable;
  readonly roleListener: RoleListener;
}

/**
 * Selects the server to sync from, creates the learner, and tracks the outcome of each attempt. A single
 * instance is reused every time the peer becomes a learner.
 */
export class LearnerManager {
  readonly #deps: LearnerManagerDeps;
  readonly #random: () => number;
  readonly #conflictDetector: ConfigConflictDetector;
  readonly #observerMasterList: ObserverMasterList;
  readonly #observerMasterRole: ObserverMasterRole;
  /** The leader's epoch and last zxid at the time it was elected. */
  #electedLeaderState: StateSummary = { currentEpoch: -1, lastZxid: 0n };
  #isAheadOfLeader = false;
  /**
   * Version of the last uncommitted configuration received in a NEWLEADER packet, or 0 if none was received.
   */
  #proposedConfigVersion = 0n;
  /**
   * Number of connections to a leader that ended before this server could serve clients. Reset whenever the
   * server starts serving.
   */
  #failedAttemptCount = 0;
  /** The vote that started the current or last attempt. */
  #vote: Vote | null = null;

  constructor(deps: LearnerManagerDeps, random: () => number, conflictDetector: ConfigConflictDetector) {
    const { options, history, config, io, clock } = deps;
    this.#deps = deps;
    this.#random = random;
    this.#conflictDetector = conflictDetector;
    this.#observerMasterList = new ObserverMasterList(random);
    this.#observerMasterRole = new ObserverMasterRole(options, history, config, io, clock);
  }

  /**
   * True if this server's log is ahead of the log of the last leader that it connected to. Set only if that
   * leader was not yet established and this server is a voter only in the proposed configuration.
   */
  get isAhead(): boolean {
    return this.#isAheadOfLeader;
  }

  /**
   * Clears `isAhead` when this server becomes a candidate, so that the candidacy lasts for only one election.
   */
  onCandidacy(): void {
    this.#isAheadOfLeader = false;
  }

  /** The observer master, or null if this server is not a follower or does not accept observers. */
  get observerMaster(): ObserverMaster | null {
    return this.#observerMasterRole.master;
  }

  /**
   * Starts following or observing the elected leader.
   * @param vote The vote that elected the leader.
   * @param hasAbstained Whether this server may be missing writes and did not vote for the leader.
   */
  start(leaderSid: bigint, vote: Vote, hasAbstained: boolean): void {
    const { options, io, config, history, clock, role, voters, roleListener } = this.#deps;
    const { sid, tickTimeMs, initLimit, syncLimit, connectLimit, connectDelayMs, maxJuteLength } = options;
    const { isParticipant, committed, lastSeen } = config;
    const { epochs } = history.data;
    const master = this.#findMaster(leaderSid);
    const state = isParticipant ? "FOLLOWING" : "OBSERVING";
    const masterSuffix = master.port === "quorum" ? "" : `, syncing from observer master ${master.sid}`;
    io.report("info", `${state}: the leader is server ${leaderSid}${masterSuffix}`);
    // DIFFERS: Apache ZooKeeper always waits for initLimit. A server that can send but not receive may win an
    // election, and then no write commits until its followers time out. The first attempt therefore uses a
    // shorter timeout. Later attempts use initLimit, so that a slow leader can still succeed.
    const discoveryLimit =
      isParticipant && this.#failedAttemptCount === 0 ? Math.min(syncLimit, initLimit) : initLimit;
    const learner = new Learner(
      {
        sid,
        isParticipant,
        isPendingVoter: !isParticipant && lastSeen.votingMembers.has(sid),
        acceptedEpoch: epochs.accepted,
        currentEpoch: epochs.current,
        lastLoggedZxid: history.lastLoggedZxid,
        needsSnapshot: history.needsSnapshot || !history.canTruncate,
        hasAbstained,
        offeredSecret: history.data.sessionPasswords?.secret ?? null,
        // A designated leader has logged at least the reconfiguration.
        leader: {
          currentEpoch: vote.peerEpoch === unknownEpoch ? getEpoch(vote.zxid) : Number(vote.peerEpoch),
          lastZxid: vote.zxid,
        },
        configVersion: committed.version,
        proposedConfigVersion: this.#proposedConfigVersion,
      },
      { tickTimeMs, initLimit, syncLimit, connectLimit, discoveryLimit, connectDelayMs },
      maxJuteLength,
      master,
      history,
      io.master,
      roleListener,
      () => clock.monotonicMs,
    );
    role.becomeLearner(learner);
    this.#isAheadOfLeader = false;
    this.#electedLeaderState = { currentEpoch: Number(vote.peerEpoch), lastZxid: vote.zxid };
    // A new leader may need this server for its quorum, so the first attempt with it has no backoff.
    const isNewLeader = leaderSid !== this.#vote?.leader || vote.electionEpoch !== this.#vote.electionEpoch;
    const shouldBackOff = !isNewLeader && this.#failedAttemptCount >= failuresBeforeBackoff;
    this.#vote = vote;
    const graceMs =
      isParticipant || lastSeen.votingMembers.has(sid)
        ? history.passwordSwitch.getJoinDelayMs(leaderSid, options.maxGraceMs)
        : 0;
    learner.start(Math.max(master.delayMs, shouldBackOff ? tickTimeMs / 2 : 0), isNewLeader, graceMs);
    if (this.#isElectedLeader(leaderSid) && voters.get(leaderSid).connection.isLost) learner.suspectLeader();
  }

  onElectionConnectionLost(sid: bigint): void {
    if (this.#isElectedLeader(sid)) this.#deps.role.learner?.suspectLeader();
  }

  onVote(sid: bigint, { state, electionEpoch }: Vote): void {
    const isLaterRound = this.#vote !== null && electionEpoch > this.#vote.electionEpoch;
    if (state === PeerState.LOOKING && isLaterRound && this.#isElectedLeader(sid))
      this.#deps.role.learner?.suspectLeader();
  }

  #isElectedLeader(sid: bigint): boolean {
    return sid === this.#vote?.leader && isElected(this.#vote);
  }

  /**
   * Selects the server to sync from and the delay before connecting. The server is the leader or, for an
   * observer with observer masters configured, the next observer master (QuorumPeer.findLearnerMaster). In
   * the latter case, the delay applies only after every observer master has been tried.
   *
   * DIFFERS: once all observer masters have failed, every second attempt goes to the leader. Followers do not
   * accept observers until the leader has a quorum, and a proposed configuration may need this server for
   * that quorum. If this server knows that it is needed, it connects directly to the leader.
   */
  #findMaster(leaderSid: bigint): MasterSelection {
    const { sid, hasObserverMasters, observerReconnectDelayMs } = this.#deps.options;
    const { isParticipant, committed, lastSeen } = this.#deps.config;
    if (isParticipant) return { sid: leaderSid, port: "quorum", delayMs: 0 };
    const delayMs = Math.floor(this.#random() * observerReconnectDelayMs);
    const leader: MasterSelection = { sid: leaderSid, port: "quorum", delayMs };
    const attemptsSinceWrap = this.#failedAttemptCount - committed.votingMembers.size;
    // An observer that is not listed in the ensemble's configuration is never needed for a quorum.
    const isUnlistedObserver = this.#deps.history.data.unlistedObserver !== null;
    const shouldTryLeader = !isUnlistedObserver && attemptsSinceWrap >= 0 && attemptsSinceWrap % 2 === 0;
    if (!hasObserverMasters || lastSeen.votingMembers.has(sid) || shouldTryLeader) return leader;
    const master = this.#observerMasterList.next(committed);
    if (master === null) return leader;
    return { sid: master.sid, port: "observerMaster", delayMs: master.hasWrapped ? delayMs : 0 };
  }

  /** Resets the failure counter. Called when this server starts serving clients in any role. */
  resetBackoff(): void {
    this.#failedAttemptCount = 0;
  }

  /** Called when this server is established as a follower and can start accepting observers. */
  onFollowing(server: ZooKeeperServer, epoch: number): void {
    const { learner } = this.#deps.role;
    if (learner !== null) this.#observerMasterRole.start(server, epoch, learner);
  }

  /** Cleans up after the learner fails or loses its connection. */
  onLearnerEnd(learner: Learner, reason: string): void {
    const { config, io } = this.#deps;
    const isEstablished = learner.server !== null;
    if (!isEstablished) this.#failedAttemptCount++;
    this.#proposedConfigVersion = learner.proposedConfigVersion ?? this.#proposedConfigVersion;
    this.#isAheadOfLeader = !isEstablished && this.#wasAheadOfLeader(learner.epoch);
    if (learner.isConnected)
      this.#conflictDetector.onLeaderDisconnect(
        learner.master.sid,
        config.committed,
        learner.hasReceivedEpoch,
      );
    this.#observerMasterRole.stop(reason);
    io.master.disconnect();
  }

  /** @param epoch The epoch sent by the leader, or 0 if none was received. */
  #wasAheadOfLeader(epoch: number): boolean {
    const { options, config, history } = this.#deps;
    const { currentEpoch } = this.#electedLeaderState;
    if (epoch === 0 || currentEpoch < 0 || currentEpoch === epoch) return false;
    const { sid } = options;
    if (config.committed.votingMembers.has(sid) || !config.lastSeen.votingMembers.has(sid)) return false;
    return isMoreRecent(
      { currentEpoch: history.data.epochs.current, lastZxid: history.lastLoggedZxid },
      this.#electedLeaderState,
    );
  }

  /** Stops following or observing on server shutdown. No further election is started. */
  stop(learner: Learner): void {
    this.#observerMasterRole.stop("the server is stopping");
    this.#deps.io.master.disconnect();
    learner.stop();
  }
}
