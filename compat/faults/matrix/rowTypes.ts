/* Types that matrix.ts and a row's process exchange as JSON. */

export const workloadNames = [
  "register",
  "counter",
  "sequence",
  "lock",
  "watches",
  "transfers",
  "sessions",
  "replies",
  "leases",
] as const;
export type WorkloadName = (typeof workloadNames)[number];

/**
 * The result columns: one per workload, plus `trees` (the members' trees match) and `run` (the fault took
 * effect and all members recovered).
 */
export const columns = [...workloadNames, "trees", "run"] as const;
export type Column = (typeof columns)[number];

export interface RowSpec {
  readonly fault: string;
  readonly injectedBug?: string;
  /** `zabra`, `apache` or `mixed`. */
  readonly servers: string;
  readonly size: number;
  /** Minimum duration of the fault after it takes effect. */
  readonly seconds: number;
  readonly seed: number;
}

/** A violation of a guarantee. */
export interface Finding {
  readonly column: Column;
  readonly message: string;
  /** The server whose failure aborted the run, if known. */
  readonly failedSid?: number | undefined;
  /**
   * The member that caused the violation, and a label for the results table. Set only for kinds of violation
   * that ZooKeeper is known to exhibit.
   */
  readonly culprit?: { readonly sid: number; readonly label: string };
  /**
   * The label shown in the results table if this is a known ZooKeeper issue. Known issues do not fail the
   * run.
   */
  readonly knownIssue?: string;
}

export interface RowResult {
  readonly findings: readonly Finding[];
  /** Whether the final trees were verified. False if the row ended early. */
  readonly isVerified: boolean;
  readonly completedCounts: Readonly<Record<string, number>>;
  readonly longestOutageMs: number;
  /** Evidence that the fault took effect. */
  readonly evidence: string;
  /** Restarts and data directory wipes that the supervisor performed. */
  readonly interventions: readonly string[];
}

/** A failure of one particular server. */
export class ServerError extends Error {
  readonly sid: number;

  constructor(sid: number, problem: string) {
    super(`server ${sid} ${problem}`);
    this.sid = sid;
  }
}
