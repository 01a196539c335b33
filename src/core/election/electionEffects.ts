import type { Notification, PeerState } from "../../../protocol/records/election.ts";
import type { ElectionConfig } from "./electionConfig.ts";
import type { Vote } from "./vote.ts";

/** The side effects that an election can trigger. Implementations must not call back into the election. */
export interface ElectionEffects {
  /**
   * Sends a notification to another server, connecting if necessary. Replaces any message still queued for
   * that server.
   */
  send(sid: bigint, notification: Notification): void;
  /**
   * Reports the result of the election: this server takes the role `state`, and `vote` identifies the leader.
   */
  decided(state: PeerState, vote: Vote): void;
  /**
   * Adopts a newer committed configuration received from another server. `restart` is true if the membership
   * differs. In that case, the election is stopped until `look` is called, and all election connections must
   * be replaced.
   */
  adopt(config: ElectionConfig, restart: boolean): void;
  /**
   * Reports that a voter is LOOKING while this server has a role. A leader with too few followers may step
   * down.
   */
  isLooking(sid: bigint): void;
  /**
   * Reports that this server has become a candidate despite a suspect tree, because no other server can lead.
   */
  standsInDoubt(): void;
}

/**
 * A notification with its sender's parsed configuration, which is null if the sender included none or it
 * cannot be parsed.
 */
export interface Heard extends Notification {
  readonly senderConfig: ElectionConfig | null;
}

/** This server's state as a candidate in an election. */
export interface Standing {
  readonly sid: bigint;
  /** True for a voter. An observer only learns who the leader is. */
  readonly isParticipant: boolean;
  readonly lastLoggedZxid: bigint;
  readonly currentEpoch: bigint;
  /**
   * True if this server is a candidate even though it is a voter only in the proposed configuration. This
   * happens if the last leader was missing transactions that this server has logged.
   */
  readonly standsEarly?: boolean;
  /**
   * True if the tree is suspect because it may not match the log, for example after a digest mismatch. In
   * that case, this server leads only if no voter has a healthy tree.
   */
  readonly isInDoubt?: boolean;
  /**
   * True if the operator accepts the risk of losing writes: this server votes even if it is empty, and may
   * lead despite a digest mismatch without waiting for all voters.
   */
  readonly hasOverride?: boolean;
  /** True if this server has lost its logs, and therefore knows that the ensemble has prior history. */
  readonly hasLostLogs?: boolean;
}

/** Election timeouts, and whether an election may change the configuration. */
export interface ElectionOptions {
  /** How long a quorum must remain unchallenged, in ms (FastLeaderElection.finalizeWait). */
  readonly finalizeWaitMs: number;
  /**
   * Initial idle time after which votes are resent, in ms. It doubles with each resend
   * (fastleader.minNotificationInterval).
   */
  readonly notificationIntervalMsMin: number;
  /** Maximum idle time before votes are resent, in ms (fastleader.maxNotificationInterval). */
  readonly notificationIntervalMsMax: number;
  /** How long a server with a suspect tree waits for another candidate, in ms. */
  readonly doubtPatienceMs: number;
  /** True if newer configurations from other servers are adopted. */
  readonly reconfigEnabled: boolean;
}

export const defaultElectionOptions: ElectionOptions = {
  finalizeWaitMs: 200,
  notificationIntervalMsMin: 200,
  notificationIntervalMsMax: 60_000,
  doubtPatienceMs: 20_000,
  reconfigEnabled: false,
};
