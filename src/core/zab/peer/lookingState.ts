import { PeerState, type Notification } from "../../../../protocol/records/election.ts";
import { assert } from "../../../util/assert.ts";
import { overrideLimitHint, repairFirstHint } from "../../../util/recoveryAdvice.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import type { Clock } from "../../clock.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import { RepairCooldown } from "../../storage/automaticRepair.ts";
import { FastLeaderElection } from "../election/fastLeaderElection.ts";
import {
  decodeNotification,
  encodeMissingTree,
  type ReceivedNotification,
} from "../election/notifications.ts";
import type { ElectionListener, ElectionState, Vote } from "../election/types.ts";
import { VoteSender } from "../election/voteDelivery.ts";
import type { VoterTable } from "../election/voters.ts";
import { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { ConfigStore } from "./configStore.ts";
import { ElectionMetrics } from "./electionMetrics.ts";
import type { LearnerManager } from "./learnerManager.ts";
import type { PeerOptions } from "./options.ts";
import type { PeerIo } from "./peerIo.ts";
import type { PeerRole } from "./peerRole.ts";
import type { PeerHistory } from "./peerTxnHistory.ts";
import { ReadOnlyService, type CommitTracker } from "./readOnlyMode.ts";

/**
 * Parses the configurations carried by election notifications. Caches the last result because most
 * notifications repeat the same configuration.
 */
class ConfigCache {
  #text = "";
  #config: QuorumConfig | null = null;

  /** Parses a configuration. Returns null if `text` is missing, empty or invalid. */
  parse(text: string | null): QuorumConfig | null {
    if (text === null || text === "") return null;
    if (text === this.#text) return this.#config;
    this.#text = text;
    this.#config = tryParseConfig(text);
    return this.#config;
  }
}

function tryParseConfig(text: string): QuorumConfig | null {
  try {
    return QuorumConfig.fromText(text);
  } catch (error) {
    if (error instanceof ZabraError) return null;
    throw error;
  }
}

/**
 * Logged when a server with a digest mismatch becomes a candidate, so that an operator who knows which tree
 * is correct can intervene.
 */
const suspectCandidacyMessage =
  "its tree is not what the digests say, but no other member can lead, so this server becomes a " +
  "candidate and the other members will copy its tree. The mismatch is harmless after migrating " +
  "from ZooKeeper, whose last digest may be wrong. Otherwise, compare the data with the snapshots that " +
  "the other members have retained";

/** Two empty servers with the override can form a quorum, whose leader then erases the remaining data. */
const overrideHint =
  `${repairFirstHint}. Only if there is still no leader, ` +
  "create a file named initialize in this server's dataDir and restart the server. Do that on one server " +
  `at a time. ${overrideLimitHint}`;

/** Delay before a server logs why it is withholding its vote or candidacy. Most elections finish sooner. */
const waitWarningDelayMs = 1000;

/**
 * Extra ticks, beyond initLimit, before an early candidate (a voter only in the proposed configuration)
 * starts a new election.
 */
const earlyCandidacyTicks = 2;

/** Callbacks from leader election to the peer that owns it. */
export interface LookingStateListener {
  /**
   * Called when the election ends. This server becomes the leader, or a learner of the leader named in
   * `vote`.
   */
  onElected(state: PeerState, vote: Vote): void;
  /**
   * Adopts a newer committed configuration received from another server. Returns whether the membership
   * changed.
   */
  adoptConfig(config: QuorumConfig): boolean;
  /** Called when another voter is in the LOOKING state while this server is a leader or a learner. */
  onVoterLooking(sid: bigint): void;
}

/** The peer components that leader election depends on. */
interface LookingStateDeps {
  readonly options: PeerOptions;
  readonly config: ConfigStore;
  readonly history: PeerHistory;
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly role: PeerRole;
  readonly voters: VoterTable;
  readonly learnerManager: LearnerManager;
  readonly electionMetrics: ElectionMetrics;
  readonly commitTracker: CommitTracker;
}

/**
 * Manages a peer's LOOKING state: when an election starts, which zxid and epoch the peer proposes, and
 * read-only mode while there is no leader.
 */
export class LookingState {
  readonly election: FastLeaderElection;
  readonly repairCooldown: RepairCooldown;
  readonly voteSender: VoteSender;
  readonly #deps: LookingStateDeps;
  readonly #random: () => number;
  readonly #listener: LookingStateListener;
  readonly #readOnlyService: ReadOnlyService;
  /** The zxid of the tree when read-only mode last started. */
  #readOnlyZxid = 0n;
  readonly #configCache = new ConfigCache();
  /** Set when a configuration change has stopped the election. `applyDecision()` then restarts it. */
  #shouldRestartElection = false;
  /** The result of the election, held until `applyDecision()` is called. */
  #decision: { readonly state: PeerState; readonly vote: Vote } | null = null;
  #nextElectionMs = Number.POSITIVE_INFINITY;
  /** Earliest time at which `waitReason` is logged. Infinity once it has been logged. */
  #waitWarningAtMs = Number.POSITIVE_INFINITY;
  /** When to log that a member has another history, unless the election has ended. */
  #conflictWarningAtMs = Number.POSITIVE_INFINITY;

  constructor(deps: LookingStateDeps, random: () => number, listener: LookingStateListener) {
    const { options, config, history, io, clock } = deps;
    const { reconfigEnabled, initLimit, tickTimeMs, readOnlyModeEnabled } = options;
    this.#deps = deps;
    this.#random = random;
    this.#listener = listener;
    this.voteSender = new VoteSender(tickTimeMs, (sid, vote) => {
      const ownHistory = history.guard.history;
      const secretVersion = history.passwordSwitch.announcedVersion;
      io.network.notify(sid, {
        ...vote,
        ...(secretVersion === undefined ? {} : { secretVersion }),
        ...(ownHistory === null ? {} : { history: ownHistory }),
      });
    });
    this.election = new FastLeaderElection(
      deps.voters,
      this.#getElectionState(),
      config.electionConfigs,
      this.#createElectionListener(),
      {
        ...options.election,
        reconfigEnabled,
        deferralTimeoutMs: initLimit * tickTimeMs,
      },
    );
    this.repairCooldown = new RepairCooldown(history.data, (message) => io.report("error", message), clock);
    this.#readOnlyService = new ReadOnlyService(readOnlyModeEnabled, tickTimeMs, io, () => {
      assert(!history.needsSnapshot, "read-only mode must not serve a tree with a digest mismatch");
      history.data.dropSuspendedClients("timeout");
      this.#readOnlyZxid = history.data.lastZxid;
    });
  }

  get nextDueMs(): number {
    return Math.min(
      this.election.deadlineMs,
      this.#nextElectionMs,
      this.#conflictWarningAtMs,
      this.#readOnlyService.nextDueMs,
      this.voteSender.nextDueMs,
    );
  }

  /**
   * The reason this server is withholding its vote or candidacy, with advice for the operator. Null during a
   * normal election.
   */
  get waitReason(): string | null {
    const { awaitedVoters, conflictingVoters, isCandidacyDeferred } = this.election;
    const { conflict } = this.#deps.history.guard;
    if (conflict !== null) return conflict;
    if (conflictingVoters.length > 0)
      return (
        `an election could produce a second leader, because server ${conflictingVoters.join(" and ")} ` +
        "can form a separate quorum under a different member list. Restart this server with those " +
        "server.N entries, or stop it if they omit it. Then add or remove one voter per rolling restart"
      );
    if (awaitedVoters.length === 0 && !isCandidacyDeferred) return null;
    const { reportedLeader } = this;
    if (reportedLeader !== null)
      return (
        `another member reports that server ${reportedLeader} is the leader, but this server has not joined ` +
        "it. If that persists, check that no other server has the same myid, and check the network"
      );
    if (awaitedVoters.includes(this.#deps.options.sid))
      return (
        "this server has lost its logs, so it does not vote: too few voters still have their data. " +
        "If the logs still exist, mount the dataLogDir volume and restart the server. Otherwise, to vote " +
        `now and accept that writes may be lost, ${overrideHint}`
      );
    if (awaitedVoters.length > 0)
      return (
        "this server is empty or has lost data, so it does not vote: acknowledged writes may exist only on " +
        `server ${awaitedVoters.join(" or ")}. Start all voters. To vote now and accept that writes may be ` +
        `lost, ${overrideHint}`
      );
    return (
      "this server's tree failed verification, so it is waiting for a voter that has a healthy tree " +
      "and all of this server's transactions. Start all voters. To let this server lead with its " +
      `current tree, ${overrideHint}`
    );
  }

  /**
   * The leader that a connected voter follows or is, according to its latest vote in this election. A voter
   * also names a server that it only tries to follow, so the report counts only if that server can lead.
   */
  get reportedLeader(): bigint | null {
    const { voters, options, history } = this.#deps;
    for (const sid of voters.sids) {
      const { election, connection } = voters.get(sid);
      if (election.report === null || election.report.leader === null || connection.isLost) continue;
      const { leader, epoch } = election.report;
      if (leader === options.sid) {
        // A vote for this server has this server's epoch. A later epoch belongs to a leader with the same ID.
        if (epoch > BigInt(history.data.epochs.current)) return leader;
        continue;
      }
      const named = voters.get(leader);
      const { report } = named.election;
      if (report === null || (report.leader === leader && !named.connection.isLost)) return leader;
    }
    return null;
  }

  get isReadOnly(): boolean {
    return this.#readOnlyService.isServing;
  }

  /** Called when this server stops serving clients as a leader or learner. */
  onRoleEnd(server: ZooKeeperServer): void {
    this.#readOnlyService.onRoleEnd(server);
  }

  /** Decodes a notification from `sid`, without its support for another history. */
  decode(sid: bigint, received: Notification, isMember: boolean): ReceivedNotification {
    const { history, options, clock } = this.#deps;
    const isNewConflict = isMember && history.guard.onNotification(sid, received.history);
    if (isNewConflict && this.election.state === PeerState.LOOKING)
      this.#conflictWarningAtMs = Math.min(this.#conflictWarningAtMs, clock.monotonicMs + waitWarningDelayMs);
    const notification = history.guard.filterNotification(sid, received, options.sid);
    return decodeNotification(notification, this.#configCache.parse(notification.config));
  }

  /** Handles a vote from `sid`. The caller must call `applyDecision` afterward. */
  handleVote(sid: bigint, vote: ReceivedNotification): void {
    const nowMs = this.#deps.clock.monotonicMs;
    this.voteSender.onNotificationReceived(nowMs);
    this.election.handleNotification(sid, vote, nowMs);
  }

  /** Runs the timers that are due. The caller must call `applyDecision` afterward. */
  tick(): void {
    const nowMs = this.#deps.clock.monotonicMs;
    this.voteSender.tick(nowMs);
    if (nowMs >= this.#nextElectionMs) this.startElection();
    this.election.tick(nowMs);
    if (this.#decision === null) this.#readOnlyService.tick(nowMs, this.#deps.commitTracker.isTreeCommitted);
    if (nowMs >= this.#conflictWarningAtMs) {
      this.#conflictWarningAtMs = Number.POSITIVE_INFINITY;
      if (this.#deps.history.guard.conflict !== null) this.#waitWarningAtMs = nowMs;
    }
    const isDue = nowMs >= this.#waitWarningAtMs && this.#conflictWarningAtMs === Number.POSITIVE_INFINITY;
    if (this.#decision === null && isDue) this.#logWaitReason();
  }

  #logWaitReason(): void {
    const { waitReason } = this;
    // While another member has a leader, keep the one warning for the time when that leader is gone.
    const hasConflict =
      this.election.conflictingVoters.length > 0 || this.#deps.history.guard.conflict !== null;
    const isJoining = this.reportedLeader !== null && !hasConflict;
    if (waitReason === null || isJoining) return;
    this.#waitWarningAtMs = Number.POSITIVE_INFINITY;
    this.#deps.io.report("warn", waitReason);
  }

  /**
   * Applies the election result. This is a separate step so that it does not run inside an election callback.
   */
  applyDecision(): void {
    assert(
      !this.isReadOnly || this.#deps.history.data.lastZxid === this.#readOnlyZxid,
      "a transaction was applied in read-only mode",
    );
    if (this.#shouldRestartElection) {
      this.#shouldRestartElection = false;
      this.startElection();
    }
    // Stop read-only mode if this server may have lost data, because it would report existing znodes as
    // missing.
    if (!this.#deps.role.isActive && this.election.awaitedVoters.length > 0) this.#readOnlyService.stop();
    const decision = this.#decision;
    if (decision === null) return;
    this.#decision = null;
    this.#nextElectionMs = this.#waitWarningAtMs = this.#conflictWarningAtMs = Number.POSITIVE_INFINITY;
    this.#readOnlyService.stop();
    this.#deps.electionMetrics.onElectionEnd(decision.state);
    this.#listener.onElected(decision.state, decision.vote);
  }

  /** Starts an election, after a random delay if this server is an observer. */
  scheduleElection(): void {
    const { options, config, clock } = this.#deps;
    const delayMs = config.isParticipant ? 0 : Math.floor(this.#random() * options.observerDelayMs);
    this.#nextElectionMs = clock.monotonicMs + delayMs;
    if (delayMs > 0) return;
    this.startElection();
    this.applyDecision();
  }

  /** Starts an election. The caller must call `applyDecision` afterward. */
  startElection(): void {
    const { options, config, history, io, clock, learnerManager, electionMetrics } = this.#deps;
    assert(this.#deps.role.name === "looking", "election started before the previous role ended");
    assert(history.isSettled, "election started before the tree and the disk had the same history");
    this.#nextElectionMs = this.repairCooldown.getEarliestElectionMs();
    if (this.#nextElectionMs > clock.monotonicMs) return this.election.pause();
    this.#nextElectionMs = Number.POSITIVE_INFINITY;
    io.report("info", "LOOKING: for a leader");
    electionMetrics.onElectionStart();
    this.#waitWarningAtMs = clock.monotonicMs + waitWarningDelayMs;
    // Do not serve reads from a tree that has diverged from the rest of the ensemble.
    if (!history.needsSnapshot) this.#readOnlyService.onElectionStart(clock.monotonicMs);
    const electionState = this.#getElectionState();
    if (electionState.isEarlyCandidate === true) {
      // Schedule another election in case this candidacy fails. Peers that have not seen the proposed
      // configuration elect only voters from the committed configuration.
      this.#nextElectionMs =
        clock.monotonicMs + (options.initLimit + earlyCandidacyTicks) * options.tickTimeMs;
      learnerManager.onCandidacy();
    }
    this.election.startElection(electionState, config.electionConfigs, clock.monotonicMs);
    if (this.election.isCandidacyDeferred)
      io.report(
        "warn",
        "its tree is not what the digests say: this server votes but is not a candidate, and will " +
          "request a snapshot from the leader",
        "DIGEST_MISMATCH",
      );
  }

  #getElectionState(): ElectionState {
    const { options, config, history, learnerManager } = this.#deps;
    const { data, needsSnapshot } = history;
    const state = { sid: options.sid, isParticipant: config.isParticipant, dataLoss: data.dataLoss };
    const missingTree = encodeMissingTree(state.dataLoss);
    if (missingTree !== null) return { ...state, ...missingTree };
    return {
      ...state,
      lastLoggedZxid: history.lastLoggedZxid,
      currentEpoch: BigInt(data.epochs.current),
      isSuspect: needsSnapshot,
      hasOverride: data.hasOverride,
      isEarlyCandidate: learnerManager.isAhead && !needsSnapshot,
    };
  }

  #createElectionListener(): ElectionListener {
    const { options, io, clock } = this.#deps;
    return {
      send: (sid, notification) => this.voteSender.send(sid, notification),
      onDecided: (state, vote) => (this.#decision = { state, vote }),
      adoptConfig: ({ text }, shouldRestart) => {
        const config = this.#configCache.parse(text);
        if (config !== null && this.#listener.adoptConfig(config))
          this.#shouldRestartElection = shouldRestart;
      },
      onVoterLooking: (sid) => this.#listener.onVoterLooking(sid),
      onSuspectCandidacy: () => {
        io.report("error", suspectCandidacyMessage, "DIGEST_MISMATCH");
        // A voter that restarts now would see this server's vote and assume that this server's tree is valid.
        // Schedule a new election round, in which this server reports its digest mismatch again.
        this.#nextElectionMs = clock.monotonicMs + options.initLimit * options.tickTimeMs;
      },
    };
  }

  /** Called on server shutdown. No further election is started. */
  stop(): void {
    this.#readOnlyService.stop();
    this.#shouldRestartElection = false;
    this.#decision = null;
  }
}
