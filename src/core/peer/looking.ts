import type { Notification, PeerState } from "../../../protocol/records/election.ts";
import type { Clock } from "../clock.ts";
import { assert } from "../assert.ts";
import type { ElectionEffects, Standing } from "../election/electionEffects.ts";
import { FastLeaderElection } from "../election/fastLeaderElection.ts";
import type { Vote } from "../election/vote.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";
import type { CommitPoint } from "./commitPoint.ts";
import { HeardConfigs } from "./heardConfigs.ts";
import type { MasterFinder } from "./masterFinder.ts";
import type { StoredConfigs } from "./storedConfigs.ts";
import type { PeerHistory } from "./peerHistory.ts";
import type { PeerPorts } from "./peerPorts.ts";
import type { PeerOptions } from "./peerOptions.ts";
import { OutgoingVotes } from "./outgoingVotes.ts";
import { ReadOnlyService } from "./readOnly.ts";
import { RepairWait } from "./repairWait.ts";
import type { ElectionTimes } from "./electionTimes.ts";

/** Logged so that the operator, who may know which tree is correct, can intervene. */
const standsInDoubtText =
  "its tree is not what the digests say, and no other member can lead: it stands for leader all the same, and " +
  "the others take its tree. This is harmless after a move from Apache, whose last digest may be wrong. " +
  "Otherwise compare the data with the snapshots that the other members have kept";

const overrideText = "create the file initialize in this server's dataDir and restart the server";

/** Delay before a server logs why it is blocking an election. Most elections finish sooner. */
const explainAfterMs = 1000;

/**
 * Extra wait, in ticks, for a candidate that is a voter only in the proposed configuration. The candidate
 * waits this much longer than a leader waits for its quorum.
 */
const standsEarlyTicks = 2;

/** The peer on whose behalf leader election runs. */
export interface LookingMember {
  /**
   * Whether the peer is currently a leader or a learner. An election starts only after that role has ended.
   */
  readonly hasRole: boolean;
  /**
   * Called when the election ends. This server either becomes the leader or learns from the leader named in
   * the vote.
   */
  elected(state: PeerState, vote: Vote): void;
  /**
   * Adopts a newer committed configuration received from another server. Returns whether the membership
   * changed.
   */
  adopt(config: QuorumConfig): boolean;
  /** Called when another voter is in the LOOKING state while this server is a leader or a learner. */
  voterLooks(sid: bigint): void;
}

/** The peer components that leader election depends on. */
export interface LookingParts {
  readonly setup: PeerOptions;
  readonly config: StoredConfigs;
  readonly history: PeerHistory;
  readonly ports: PeerPorts;
  readonly clock: Clock;
  readonly learning: MasterFinder;
  readonly times: ElectionTimes;
  readonly commitPoint: CommitPoint;
}

/**
 * Manages a peer's LOOKING state: when an election starts, which zxid and epoch the peer proposes, and
 * read-only mode while there is no leader.
 */
export class Looking {
  readonly election: FastLeaderElection;
  readonly repair: RepairWait;
  readonly votes: OutgoingVotes;
  readonly #parts: LookingParts;
  readonly #random: () => number;
  readonly #member: LookingMember;
  readonly #readOnly: ReadOnlyService;
  readonly #heardConfigs = new HeardConfigs();
  /**
   * Set when a configuration change stopped the election. The election restarts after the current input is
   * handled.
   */
  #mustLook = false;
  /** The election result reached during the current input. It is applied after the input is handled. */
  #decision: { readonly state: PeerState; readonly vote: Vote } | null = null;
  #lookMs = Number.POSITIVE_INFINITY;
  /** Earliest time at which `waitReason` is logged. It is logged only once. */
  #explainMs = Number.POSITIVE_INFINITY;

  constructor(parts: LookingParts, random: () => number, member: LookingMember) {
    const { setup, config, history, ports, clock } = parts;
    const { reconfigEnabled, initLimit, tickTimeMs, readOnlyModeEnabled = false } = setup;
    this.#parts = parts;
    this.#random = random;
    this.#member = member;
    this.votes = new OutgoingVotes(tickTimeMs, (sid, vote) => ports.network.notify(sid, vote));
    this.election = new FastLeaderElection(this.#standing(), config.forElection, this.#electionEffects(), {
      ...setup.election,
      reconfigEnabled,
      doubtPatienceMs: initLimit * tickTimeMs,
    });
    this.repair = new RepairWait(history.data, ports, clock);
    this.#readOnly = new ReadOnlyService(readOnlyModeEnabled, tickTimeMs, ports);
  }

  get nextDueMs(): number {
    return Math.min(this.election.deadlineMs, this.#lookMs, this.#readOnly.nextDueMs, this.votes.nextDueMs);
  }

  /**
   * Explains why this server is withholding its vote or candidacy and what an operator can do about it. Null
   * if it is withholding neither.
   */
  get waitReason(): string | null {
    const { awaitedVoters, isReluctant } = this.election;
    if (awaitedVoters.includes(this.#parts.setup.sid))
      return (
        "this server has lost its logs, so it does not vote: too few voters have kept their data. Mount the " +
        `volume of dataLogDir and restart the server. To vote now and accept that writes may be lost, ${overrideText}`
      );
    if (awaitedVoters.length > 0)
      return (
        "this server is empty or has lost data, so it does not vote: acknowledged writes may exist only on " +
        `server ${awaitedVoters.join(" or ")}. Start all voters. To vote now and accept that writes may be ` +
        `lost, ${overrideText}`
      );
    if (!isReluctant) return null;
    return (
      "this server's tree failed verification, so it waits for a voter with a good tree and all of its " +
      `transactions. Start all voters. To let this server lead with its tree, ${overrideText}`
    );
  }

  /** Called when an established role ends. */
  onRoleOver(server: ZooKeeperServer): void {
    this.#readOnly.onRoleOver(server);
  }

  /** Handles a notification from `sid`. The caller must call `act` afterward. */
  heard(sid: bigint, notification: Notification): void {
    const { setup, clock } = this.#parts;
    this.votes.onReceived(clock.monotonicMs);
    // Ignore the sender's configuration unless dynamic reconfiguration is enabled.
    const senderConfig = setup.reconfigEnabled ? this.#heardConfigs.read(notification.config) : null;
    this.election.heard(sid, { ...notification, senderConfig }, clock.monotonicMs);
  }

  /** Runs the timers that are due. The caller must call `act` afterward. */
  tick(): void {
    const now = this.#parts.clock.monotonicMs;
    this.votes.tick(now);
    if (now >= this.#lookMs) this.look();
    this.election.tick(now);
    if (this.#decision === null) this.#readOnly.tick(now, this.#parts.commitPoint.isTreeCommitted);
    if (this.#decision === null && now >= this.#explainMs) this.#explainWait();
  }

  #explainWait(): void {
    const { waitReason } = this;
    if (waitReason === null) return;
    this.#explainMs = Number.POSITIVE_INFINITY;
    this.#parts.ports.report("warn", waitReason);
  }

  /** Applies the election result. This is deferred until the call into the election has returned. */
  act(): void {
    if (this.#mustLook) {
      this.#mustLook = false;
      this.look();
    }
    // A server that knows it has lost data must not tell clients that their znodes do not exist.
    if (!this.#member.hasRole && this.election.awaitedVoters.length > 0) this.#readOnly.end();
    const decision = this.#decision;
    if (decision === null) return;
    this.#decision = null;
    this.#lookMs = this.#explainMs = Number.POSITIVE_INFINITY;
    this.#readOnly.end();
    this.#parts.times.decided(decision.state);
    this.#member.elected(decision.state, decision.vote);
  }

  /** Starts an election, after a random delay if this server is an observer. */
  lookSoon(): void {
    const { setup, config, clock } = this.#parts;
    const delayMs = config.isParticipant ? 0 : Math.floor(this.#random() * setup.observerDelayMs);
    this.#lookMs = clock.monotonicMs + delayMs;
    if (delayMs > 0) return;
    this.look();
    this.act();
  }

  /** Starts an election. The caller must call `act` afterward. */
  look(): void {
    const { setup, config, history, ports, clock, learning, times } = this.#parts;
    assert(!this.#member.hasRole, "a search for a leader began before the last role was over");
    this.#lookMs = this.repair.looks();
    if (this.#lookMs > clock.monotonicMs) return this.election.pause();
    this.#lookMs = Number.POSITIVE_INFINITY;
    ports.report("info", "LOOKING: for a leader");
    times.looks();
    this.#explainMs = clock.monotonicMs + explainAfterMs;
    // Do not serve reads from a tree that has diverged from the rest of the ensemble.
    if (!history.needsSnapshot) this.#readOnly.looking(clock.monotonicMs);
    const standing = this.#standing();
    if (standing.standsEarly === true) {
      // The other peers may not have seen the proposed configuration, in which case they only elect voters
      // from the committed configuration.
      this.#lookMs = clock.monotonicMs + (setup.initLimit + standsEarlyTicks) * setup.tickTimeMs;
      learning.standsNow();
    }
    this.election.look(standing, config.forElection, clock.monotonicMs);
    if (this.election.isReluctant)
      ports.report(
        "warn",
        "its tree is not what the digests say: it votes, does not stand for leader, and takes a new snapshot from the leader",
      );
  }

  #standing(): Standing {
    const { setup, config, history, learning, commitPoint } = this.#parts;
    const { data, needsSnapshot } = history;
    // The lowest possible zxid and epoch signal that this server has no data, so its vote does not count.
    if (data.damage !== null)
      return { sid: setup.sid, isParticipant: config.isParticipant, lastLoggedZxid: -1n, currentEpoch: 0n };
    return {
      sid: setup.sid,
      isParticipant: config.isParticipant,
      lastLoggedZxid: commitPoint.lastLoggedZxid,
      // As in ZooKeeper, a server without a database reports epoch -1.
      currentEpoch: data.lastZxid === -1n ? -1n : BigInt(data.epochs.current),
      isInDoubt: needsSnapshot,
      hasOverride: data.hasOverride,
      hasLostLogs: data.hasLostLogs,
      standsEarly: learning.isAhead && !needsSnapshot,
    };
  }

  #electionEffects(): ElectionEffects {
    const { setup, ports, clock } = this.#parts;
    return {
      send: (sid, notification) => this.votes.send(sid, notification),
      decided: (state, vote) => (this.#decision = { state, vote }),
      adopt: ({ text }, restart) => {
        const config = this.#heardConfigs.read(text);
        if (config !== null && this.#member.adopt(config)) this.#mustLook = restart;
      },
      isLooking: (sid) => this.#member.voterLooks(sid),
      standsInDoubt: () => {
        ports.report("error", standsInDoubtText);
        // A voter that restarts at this point would assume that this tree is valid. Schedule a new election
        // round, which reports the mismatch again.
        this.#lookMs = clock.monotonicMs + setup.initLimit * setup.tickTimeMs;
      },
    };
  }

  /** Called on server shutdown. No further election is started. */
  stop(): void {
    this.#readOnly.end();
    this.#mustLook = false;
    this.#decision = null;
  }
}
