import type { ElectionOptions } from "../election/types.ts";
import type { LearnerMasterOptions } from "../leader/learnerAdmissionAndTimeouts.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";

/** Settings for a quorum peer. */
export interface PeerOptions {
  readonly sid: bigint;
  /** True for a participant, false for an observer. An observer never votes. */
  readonly isParticipant: boolean;
  /**
   * The committed configuration. `lastSeenConfig` is a newer proposed configuration, or null if there is
   * none.
   */
  readonly config: QuorumConfig;
  readonly lastSeenConfig: QuorumConfig | null;
  readonly reconfigEnabled: boolean;
  /** Minimum number of voters in a configuration: 2, or 1 with standaloneEnabled=false. */
  readonly minVoters: number;
  readonly tickTimeMs: number;
  /** `initLimit` and `syncLimit` are in ticks. */
  readonly initLimit: number;
  readonly syncLimit: number;
  /** The silence after which a quorum replaces its leader (zabra.leaderTimeoutMs), or 0 for syncLimit. */
  readonly leaderTimeoutMs: number;
  /** See `ServerOptions.maxGraceMs`. */
  readonly maxGraceMs: number;
  /** Connection timeout and retry delay for connecting to the leader. See `LearnerTimeouts`. */
  readonly connectLimit: number;
  readonly connectDelayMs: number;
  readonly election: ElectionOptions;
  /** Whether to always sync learners with a snapshot (zookeeper.forceSnapshotSync). */
  readonly forceSnapshot: boolean;
  readonly maxOutboundBytes: number;
  readonly allocateQueueChunk?: LearnerMasterOptions["allocateQueueChunk"];
  readonly maxConcurrentSyncs: LearnerMasterOptions["maxConcurrentSyncs"];
  readonly metrics?: LearnerMasterOptions["metrics"];
  readonly maxJuteLength: number;
  /**
   * Maximum time, in ms, that an observer waits before starting a new election
   * (zookeeper.observer.election.DelayMs).
   */
  readonly observerDelayMs: number;
  /**
   * Maximum time, in ms, that an observer waits before connecting (zookeeper.observer.reconnectDelayMs).
   */
  readonly observerReconnectDelayMs: number;
  /**
   * Overrides how long a new leader waits for followers to connect (leader.maxTimeToWaitForEpoch). Ignored if
   * negative.
   */
  readonly maxTimeToWaitForEpochMs: number;
  /** Whether followers accept observers and observers sync from followers (observerMasterPort). */
  readonly hasObserverMasters: boolean;
  /**
   * Returns whether this server may form a quorum on its own when the other of two voters has failed
   * (oraclePath). Null or omitted if there is no oracle.
   */
  readonly queryOracle?: (() => boolean) | null;
  /** Whether to serve reads while there is no leader (readonlymode.enabled). */
  readonly readOnlyModeEnabled: boolean;
  /** Whether client connections survive an election where that is provably safe (zabra.keepConnections). */
  readonly keepConnections: boolean;
  /** Whether a leader accepts client connections. */
  readonly leaderServes: boolean;
}

/**
 * Minimum time, in ticks, that a leader waits for followers to connect. This can be short, because followers
 * connect immediately after the election.
 */
const minConnectWaitTicks = 2;

/** Returns the minimum time, in ms, that a leader waits for followers to connect. */
export function getMinConnectWaitMs({ tickTimeMs, maxTimeToWaitForEpochMs }: PeerOptions): number {
  // DIFFERS: if leader.maxTimeToWaitForEpoch is not set, ZooKeeper waits for initLimit, even if the followers
  // have started a new election.
  return maxTimeToWaitForEpochMs < 0 ? minConnectWaitTicks * tickTimeMs : maxTimeToWaitForEpochMs;
}
