import type { QuorumPacket } from "../../../../protocol/records/quorum.ts";
import type { StateSummary } from "../discovery/epochAgreement.ts";
import type { Proposed, RoleOwner } from "../roleOwner.ts";

/** The state of a learner when it connects. */
export interface LearnerState {
  readonly sid: bigint;
  readonly isParticipant: boolean;
  /** Whether this server is an observer that is a voter in the proposed configuration. Defaults to false. */
  readonly votesLater?: boolean;
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  readonly lastLoggedZxid: bigint;
  /** Whether this server's tree is suspect. If so, it reports an empty log and accepts only a snapshot. */
  readonly needsSnapshot: boolean;
  /** Whether this server lost transactions that it may have acknowledged. If so, it also needs a snapshot. */
  readonly isDamaged?: boolean;
  /**
   * Whether this server has no data and abstained from voting for this leader because its disk may have been
   * replaced.
   */
  readonly hasAbstained?: boolean;
  /**
   * The leader's state when it was elected. The new epoch becomes the leader's currentEpoch once the leader
   * is established.
   */
  readonly leader: StateSummary;
  /** The version of this server's committed configuration. */
  readonly configVersion: bigint;
  /**
   * The version of an uncommitted configuration that this server knew about before its last election, if any.
   * In that election, the leader's vote included the committed configuration that this one would replace.
   */
  readonly proposedConfigVersion?: bigint;
}

/** Callbacks to the learner being synchronized. Implementations must not call back synchronously. */
export interface SyncingLearner extends Pick<RoleOwner, "see" | "activate"> {
  send(packet: QuorumPacket): void;
  /** Restarts the leader timeout after a local disk operation completes. */
  heardFromLeader(): void;
  /**
   * Called when the learner is in sync. The first `committedCount` entries of `proposed` are already
   * committed. The entries are processed in the same way as later proposals.
   */
  inSync(proposed: readonly Proposed[], committedCount: number): void;
  /**
   * Closes the connection and returns to leader election. If `isDirty` is true, the in-memory tree differs
   * from the log and snapshots, and must be reloaded before anything else happens.
   */
  fail(reason: string, isDirty: boolean): void;
}
