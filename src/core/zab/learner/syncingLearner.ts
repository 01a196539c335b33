import type { QuorumPacket } from "../../../../protocol/records/quorum.ts";
import type { StateSummary } from "../discovery/epochAgreement.ts";
import type { Proposed, RoleOwner } from "../roleOwner.ts";

/** The state of a learner when it connects. */
export interface LearnerState {
  readonly sid: bigint;
  readonly isParticipant: boolean;
  /** Whether it observes but has a vote in the proposed configuration; false if absent. */
  readonly votesLater?: boolean;
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  readonly lastLoggedZxid: bigint;
  /** Whether its tree is in doubt. It then reports an empty log and only accepts a snapshot. */
  readonly needsSnapshot: boolean;
  /** Whether it has lost transactions that it may have acknowledged. It then needs a snapshot, too. */
  readonly isDamaged?: boolean;
  /** Whether it is empty and did not vote for this leader, because its disk may have been replaced. */
  readonly hasAbstained?: boolean;
  /**
   * The state of the leader at its election. The leader's epoch becomes its current one when it is
   * established.
   */
  readonly leader: StateSummary;
  /** The version of its committed configuration. */
  readonly configVersion: bigint;
  /**
   * The version of an uncommitted configuration that this server knew of before its last election, if any.
   * The leader's vote in that election carried the configuration that it would replace.
   */
  readonly proposedConfigVersion?: bigint;
}

/** The learner that is brought up to date. These calls must not call back. */
export interface SyncingLearner extends Pick<RoleOwner, "see" | "activate"> {
  send(packet: QuorumPacket): void;
  /** Silence of the leader counts from now on: the disk was busy until now. */
  heardFromLeader(): void;
  /**
   * The learner is in sync. The first `committedCount` of `proposed` are already committed. They are handled
   * like later ones.
   */
  inSync(proposed: readonly Proposed[], committedCount: number): void;
  /**
   * Closes the connection; the server looks for a leader again. `isDirty`: the tree in memory differs from
   * log and snapshots, and must be read again before anything else.
   */
  fail(reason: string, isDirty: boolean): void;
}
