import type { Notification, PeerState } from "../../../protocol/records/election.ts";
import type { ElectionConfig } from "./electionConfig.ts";
import type { Vote } from "./vote.ts";

/** Everything that an election may ask of its surroundings. The calls must not call back. */
export interface ElectionEffects {
  /** Sends to another server, and connects if necessary. Replaces a message that still waits for it. */
  send(sid: bigint, notification: Notification): void;
  /** Reports the end of the election: this server takes the role `state`, and `vote` names the leader. */
  decided(state: PeerState, vote: Vote): void;
  /**
   * Takes over a newer committed configuration that another server has sent. If its members differ, `restart`
   * is true: the election has stopped and waits for `look`, and all election connections must be replaced.
   */
  adopt(config: ElectionConfig, restart: boolean): void;
  /**
   * Reports that a voter is LOOKING while this server has a role. A leader that lacks followers may give up.
   */
  isLooking(sid: bigint): void;
  /** Reports that this server stands for leader with a tree in doubt, because nobody else can lead. */
  standsInDoubt(): void;
}

/**
 * A notification with the configuration of its sender. It is null if the sender has none or if its text
 * cannot be read.
 */
export interface Heard extends Notification {
  readonly senderConfig: ElectionConfig | null;
}

/** This server as a candidate: what it would bring if it were elected. */
export interface Standing {
  readonly sid: bigint;
  /** True for a voter. An observer only learns who leads. */
  readonly isParticipant: boolean;
  readonly lastLoggedZxid: bigint;
  readonly currentEpoch: bigint;
  /**
   * True if this server stands for leader although it votes only in the proposed configuration. It does so if
   * the last leader did not have everything that it has logged.
   */
  readonly standsEarly?: boolean;
  /** True if the tree differs from what the log says. Such a server leads only if no voter's tree is good. */
  readonly isInDoubt?: boolean;
  /**
   * True if the operator accepts the risk of losing writes: this server votes although it is empty, and may
   * lead despite a digest mismatch without waiting for all voters.
   */
  readonly hasOverride?: boolean;
  /** True if this server has lost its logs, and so knows that the ensemble has a history. */
  readonly hasLostLogs?: boolean;
}

/** Times of an election, and whether it may change the configuration. */
export interface ElectionOptions {
  /** Time for which a quorum must stay unchallenged, in ms (FastLeaderElection.finalizeWait). */
  readonly finalizeWaitMs: number;
  /**
   * Silence after which the votes are sent again, in ms. It doubles each time
   * (fastleader.minNotificationInterval).
   */
  readonly notificationIntervalMsMin: number;
  /** Longest silence before the votes are sent again, in ms (fastleader.maxNotificationInterval). */
  readonly notificationIntervalMsMax: number;
  /** Time for which a server with a tree in doubt waits for another candidate, in ms. */
  readonly doubtPatienceMs: number;
  /** True if configurations of other servers are taken over. */
  readonly reconfigEnabled: boolean;
}

export const defaultElectionOptions: ElectionOptions = {
  finalizeWaitMs: 200,
  notificationIntervalMsMin: 200,
  notificationIntervalMsMax: 60_000,
  doubtPatienceMs: 20_000,
  reconfigEnabled: false,
};
