import { PeerState, type Notification } from "../../../../protocol/records/election.ts";
import type { Oracle } from "../quorum/oracle.ts";

/**
 * A server's vote for a leader: a proposal while the server is LOOKING, and the election result afterward.
 */
export interface Vote {
  readonly leader: bigint;
  /** Last zxid of the proposed leader at the time of the proposal. */
  readonly zxid: bigint;
  /** The election round: the voter's logical clock, or the round in which its last election finished. */
  readonly electionEpoch: bigint;
  /**
   * currentEpoch of the proposed leader. Once a server has synchronized, this is the epoch in which it
   * serves.
   */
  readonly peerEpoch: bigint;
  readonly state: PeerState;
  /** Version of the notification. It is 0 for the two unversioned formats and for a server's own votes. */
  readonly version: number;
}

/** The part of an ensemble's configuration that an election needs. */
export interface ElectionConfig {
  /** The zxid of the reconfig that created this configuration, or 0 if it comes from the config file. */
  readonly version: bigint;
  readonly votingMembers: ReadonlySet<bigint>;
  /** The configuration in the text format that notifications carry. */
  readonly text: string;
  /** Returns the weight of a server: 1 with majority quorums, 0 if it must never lead. */
  getWeight(sid: bigint): number;
  containsQuorum(sids: ReadonlySet<bigint>): boolean;
  /** Returns true if both configurations have the same members, regardless of their versions. */
  hasSameMembers(other: ElectionConfig): boolean;
}

/** The committed configuration and the most recently proposed one. */
export interface ElectionConfigs {
  readonly committed: ElectionConfig;
  /**
   * The most recently proposed configuration, or null. It applies only if its version is higher than that of
   * `committed`.
   */
  readonly lastSeen: ElectionConfig | null;
  /**
   * An external arbiter that lets one of two voters form a quorum alone. Null or absent if not configured.
   */
  readonly oracle?: Oracle | null;
}

/**
 * Returns the voters of the committed and last seen configurations. They receive notifications, and their
 * votes count.
 */
export function getVoters({ committed, lastSeen }: ElectionConfigs): ReadonlySet<bigint> {
  if (lastSeen === null) return committed.votingMembers;
  return new Set([...committed.votingMembers, ...lastSeen.votingMembers]);
}

/**
 * Returns true if these servers form a quorum in the committed configuration and in the newer proposed one,
 * if any.
 */
export function isQuorum(
  sids: ReadonlySet<bigint>,
  { committed, lastSeen, oracle = null }: ElectionConfigs,
): boolean {
  const isQuorumIn = (config: ElectionConfig): boolean =>
    config.containsQuorum(sids) || (oracle !== null && oracle.isAuthorized(sids, config.votingMembers));
  if (!isQuorumIn(committed)) return false;
  return lastSeen === null || lastSeen.version <= committed.version || isQuorumIn(lastSeen);
}

/**
 * Callbacks through which an election sends messages and reports its progress. Implementations must not call
 * back into the election.
 */
export interface ElectionListener {
  /**
   * Sends a notification to another server, connecting if necessary. Replaces any message still queued for
   * that server.
   */
  send(sid: bigint, notification: Notification): void;
  /**
   * Reports the result of the election: this server takes the role `state`, and `vote` identifies the leader.
   */
  onDecided(state: PeerState, vote: Vote): void;
  /**
   * Adopts a newer committed configuration received from another server. `shouldRestart` is true if the
   * membership differs. In that case, the election is stopped until `startElection()` is called, and all
   * election connections must be replaced.
   */
  adoptConfig(config: ElectionConfig, shouldRestart: boolean): void;
  /**
   * Reports that a voter is LOOKING after this server has finished its election. A leader with too few
   * followers may step down.
   */
  onVoterLooking(sid: bigint): void;
  /**
   * Reports that this server has become a candidate despite a possibly corrupt tree, because no other server
   * can lead.
   */
  onSuspectCandidacy(): void;
}

/**
 * Why a server may be missing writes that it has acknowledged. Synchronizing with a leader ends this state.
 * - `empty`: the server has never synchronized, or its disk was replaced.
 * - `lostLogs`: the log directory is missing or was replaced.
 * - `noDatabase`: the server has no data, and db.autocreate is false. Its zxid is -1.
 * - `corrupt`: the server has discarded its corrupt data. Its zxid is -1.
 */
export type DataLossReason = "empty" | "lostLogs" | "noDatabase" | "corrupt";

/** The local state with which this server enters an election. */
export interface ElectionState {
  readonly sid: bigint;
  /** True for a voter, false for an observer, which uses the election only to discover the leader. */
  readonly isParticipant: boolean;
  readonly lastLoggedZxid: bigint;
  readonly currentEpoch: bigint;
  readonly dataLoss: DataLossReason | null;
  /**
   * True if this server is a candidate even though it is a voter only in the proposed configuration. This
   * happens if the last leader was missing transactions that this server has logged.
   */
  readonly isEarlyCandidate?: boolean;
  /**
   * True if the tree may not match the log, for example after a digest mismatch. In that case, this server
   * leads only if no voter has a healthy tree.
   */
  readonly isSuspect?: boolean;
  /** True if the operator lets this server lead despite a digest mismatch, without waiting for all voters. */
  readonly hasOverride?: boolean;
}

/** Election timeouts, and whether an election may change the configuration. */
export interface ElectionOptions {
  /**
   * How long to wait for a better proposal after reaching a quorum, in ms (FastLeaderElection.finalizeWait).
   */
  readonly finalizeWaitMs?: number;
  /**
   * Initial idle time after which votes are resent, in ms. It doubles with each resend
   * (fastleader.minNotificationInterval).
   */
  readonly minNotificationIntervalMs: number;
  /** Maximum idle time before votes are resent, in ms (fastleader.maxNotificationInterval). */
  readonly maxNotificationIntervalMs: number;
  /** How long a server with a possibly corrupt tree waits for another candidate, in ms. */
  readonly deferralTimeoutMs?: number;
  /** True if newer configurations from other servers are adopted. */
  readonly reconfigEnabled?: boolean;
}

export const defaultElectionOptions = {
  finalizeWaitMs: 200,
  deferralTimeoutMs: 20_000,
  reconfigEnabled: false,
};
