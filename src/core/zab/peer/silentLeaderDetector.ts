import { notificationVersion, PeerState, type Notification } from "../../../../protocol/records/election.ts";
import type { Clock } from "../../clock.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import type { FastLeaderElection } from "../election/fastLeaderElection.ts";
import type { Learner } from "../learner/learner.ts";
import type { ConfigStore } from "./configStore.ts";
import type { LearnerManager } from "./learnerManager.ts";
import type { PeerOptions } from "./options.ts";
import type { PeerIo } from "./peerIo.ts";

/**
 * Marks a notification as a pre-vote. Apache ZooKeeper and earlier Zabra releases read every version above 1
 * alike, so they see a learner's ordinary vote for its leader.
 */
export const preVoteVersion = 0x1_0000 | notificationVersion;

/** Number of pre-votes that a learner sends per leader timeout while its leader is silent. */
const preVotesPerTimeout = 4;

interface SilentLeaderDetectorDeps {
  readonly options: PeerOptions;
  readonly config: ConfigStore;
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly learnerManager: LearnerManager;
  readonly election: FastLeaderElection;
}

/**
 * Makes a learner leave a silent leader before syncLimit has passed, if a quorum of voters has lost that
 * leader too. See docs/design/ensemble.md#silent-leaders. A wrong decision costs an election, but cannot
 * affect safety. DIFFERS: an Apache ZooKeeper learner always waits for syncLimit.
 */
export class SilentLeaderDetector {
  readonly #deps: SilentLeaderDetectorDeps;
  /** When each voter last showed that it does not hear this server's leader. */
  readonly #lostLeaderMsBySid = new Map<bigint, number>();
  /** The latest period in which the leader sent nothing for half of the timeout. */
  #silence = { startMs: -Infinity, nextPreVoteMs: Infinity, hasTimedOut: false };
  /** Until this time, servers that still wait for a replaced leader may be serving clients. */
  #formerEpochEndMs = -Infinity;

  constructor(deps: SilentLeaderDetectorDeps) {
    this.#deps = deps;
  }

  get nextDueMs(): number {
    const { learner } = this.#deps.learnerManager;
    if (learner === null) return Infinity;
    const { silentSinceMs } = learner;
    if (silentSinceMs === this.#silence.startMs) return this.#silence.nextPreVoteMs;
    return silentSinceMs + this.#getTimeoutMs(learner) / 2;
  }

  tick(): void {
    const { learner } = this.#deps.learnerManager;
    const nowMs = this.#deps.clock.monotonicMs;
    if (learner === null || nowMs < this.nextDueMs) return;
    const startMs = learner.silentSinceMs;
    const timeoutMs = this.#getTimeoutMs(learner);
    // The timeout runs in two halves, so that a server that was itself paused has time to read its input.
    const hasTimedOut = startMs === this.#silence.startMs;
    const nextPreVoteMs = nowMs + timeoutMs / (hasTimedOut ? preVotesPerTimeout : 2);
    this.#silence = { startMs, nextPreVoteMs, hasTimedOut };
    if (!hasTimedOut) return;
    this.#sendPreVotes();
    this.#leaveIfQuorumAgrees(learner);
  }

  /** Handles a vote or a pre-vote from `sid`. */
  handleNotification(sid: bigint, { state, leader, peerEpoch, version }: Notification): void {
    const { config, clock, election, learnerManager } = this.#deps;
    const isPreVote = version === preVoteVersion;
    if (isPreVote) election.sendVote(sid);
    if (isPreVote && election.state === PeerState.LOOKING) this.#recordEarlyElection();
    const { learner } = learnerManager;
    if (learner === null || !config.committed.votingMembers.has(sid)) return;
    const hasSameLeader =
      state !== PeerState.LOOKING && leader === learner.master.sid && peerEpoch <= learner.epoch;
    if (hasSameLeader && !isPreVote) return;
    this.#lostLeaderMsBySid.set(sid, clock.monotonicMs);
    this.#leaveIfQuorumAgrees(learner);
  }

  /**
   * Called when this server starts leading. Clients that are cut off along with a replaced leader stay
   * connected there for syncLimit, so their session timeouts must not start earlier than that.
   */
  extendSessions({ sessions, timeouts, clock }: ZooKeeperServer): void {
    const remainingMs = this.#formerEpochEndMs - this.#deps.clock.monotonicMs;
    if (remainingMs <= 0) return;
    for (const [sessionId, timeoutMs] of timeouts) {
      const session = sessions.get(sessionId);
      if (session !== undefined) sessions.extend(session, remainingMs + timeoutMs, clock.monotonicMs);
    }
  }

  /** Returns the longer of this server's timeout and the leader's, or Infinity if either has none. */
  #getTimeoutMs({ leaderTimeoutMs: announcedMs }: Learner): number {
    const { leaderTimeoutMs } = this.#deps.options;
    return leaderTimeoutMs > 0 && announcedMs > 0 ? Math.max(leaderTimeoutMs, announcedMs) : Infinity;
  }

  #sendPreVotes(): void {
    const { options, config, io, election } = this.#deps;
    const { text, votingMembers } = config.committed;
    const preVote = { ...election.currentVote, state: election.state, version: preVoteVersion, config: text };
    for (const sid of votingMembers)
      if (sid !== options.sid && sid !== preVote.leader) io.network.notify(sid, preVote);
  }

  #leaveIfQuorumAgrees(learner: Learner): void {
    if (!this.#silence.hasTimedOut || learner.silentSinceMs !== this.#silence.startMs) return;
    const { options, config, clock } = this.#deps;
    const { committed } = config;
    const recentMs = clock.monotonicMs - this.#getTimeoutMs(learner) / 2;
    const sids = [...committed.votingMembers].filter(
      (sid) => sid === options.sid || (this.#lostLeaderMsBySid.get(sid) ?? -Infinity) >= recentMs,
    );
    if (!committed.containsQuorum(new Set(sids))) return;
    this.#recordEarlyElection();
    learner.fail(
      `the leader is silent for ${Math.round(learner.idleMs)} ms (zabra.leaderTimeoutMs), and a quorum has ` +
        `lost it (servers ${sids.join(", ")})`,
    );
  }

  #recordEarlyElection(): void {
    const { syncLimit, tickTimeMs, leaderTimeoutMs } = this.#deps.options;
    this.#formerEpochEndMs = this.#deps.clock.monotonicMs + syncLimit * tickTimeMs - leaderTimeoutMs;
  }
}
