/**
 * How a member of an ensemble is in touch with the others at one moment. Times are ages in ms. `forMs` tells
 * for how long the member has served no clients.
 */
export type Contact = LookingContact | LeadingContact | LearningContact;

/** There is no leader, as far as this member knows. */
export interface LookingContact {
  readonly state: "looking";
  readonly forMs: number;
  /** Voters that have not been heard since then. */
  readonly silent: readonly bigint[];
  /** Other voters that answer and do not vote, because their data is damaged or missing. */
  readonly withoutData?: readonly bigint[];
  /** What this member waits for if its data is damaged. Null or absent if it is whole. */
  readonly damage?: string | null;
  /** Why this member withholds its vote or its candidacy. Null or absent if it does not. */
  readonly waitReason?: string | null;
}

/** This member is elected. */
export interface LeadingContact {
  readonly state: "leading";
  /** False until a quorum is up to date and clients are served. */
  readonly isEstablished: boolean;
  readonly forMs: number;
  /** Time since a quorum has answered, this member included. Infinity if too few followers are connected. */
  readonly quorumSilentMs: number;
  /** Voters that do not answer or, before the leader is established, are not up to date. */
  readonly silent: readonly bigint[];
}

/** This member learns from a leader, or from an observer master. */
export interface LearningContact {
  readonly state: "following" | "observing";
  /** False until this member is up to date and serves clients. */
  readonly isEstablished: boolean;
  readonly forMs: number;
  readonly masterSid: bigint;
  /** Time since anything has come from the master. */
  readonly masterSilentMs: number;
  /** Time for which the oldest proposal has waited for its commit; 0 if there is none. */
  readonly uncommittedMs: number;
}
