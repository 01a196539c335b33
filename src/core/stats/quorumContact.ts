/**
 * A member's current connectivity to the rest of the ensemble. Times are durations in ms. `forMs` is how long
 * the member has not been serving clients.
 */
export type Contact = LookingContact | LeadingContact | LearningContact;

/** Connectivity of a member that does not know of a leader. */
export interface LookingContact {
  readonly state: "looking";
  readonly forMs: number;
  /** Voters that have not responded since the member stopped serving clients. */
  readonly silent: readonly bigint[];
  /** Other voters that are reachable but cannot vote because their data is corrupt or missing. */
  readonly withoutData?: readonly bigint[];
  /** What this member is waiting for if its data is corrupt. Null or omitted if its data is intact. */
  readonly damage?: string | null;
  /**
   * The reason this member is withholding its vote or candidacy. Null or omitted if it is withholding
   * neither.
   */
  readonly waitReason?: string | null;
}

/** Connectivity of the elected leader. */
export interface LeadingContact {
  readonly state: "leading";
  /** False until a quorum has synced and the leader is serving clients. */
  readonly isEstablished: boolean;
  readonly forMs: number;
  /**
   * Time since a quorum, including the leader itself, last responded. Infinity if too few followers are
   * connected.
   */
  readonly quorumSilentMs: number;
  /** Voters that are unresponsive or, before the leader is established, have not synced yet. */
  readonly silent: readonly bigint[];
}

/** Connectivity of a learner that is attached to the leader or to an observer master. */
export interface LearningContact {
  readonly state: "following" | "observing";
  /** False until this member has synced and is serving clients. */
  readonly isEstablished: boolean;
  readonly forMs: number;
  readonly masterSid: bigint;
  /** Time since data was last received from the master. */
  readonly masterSilentMs: number;
  /** How long the oldest proposal has been waiting to commit, or 0 if there is none. */
  readonly uncommittedMs: number;
}
