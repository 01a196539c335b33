/* What the command tells the process of a row, and what it hears back. Both travel as JSON. */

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

/** `trees` compares the members. `run` tells that the fault has struck, and that all members came back. */
export const columns = [...workloadNames, "trees", "run"] as const;
export type Column = (typeof columns)[number];

export interface RowOrder {
  readonly fault: string;
  readonly planted?: string;
  /** `zabra`, `apache` or `mixed`. */
  readonly servers: string;
  readonly size: number;
  /** How long the fault lasts at least, once it has struck. */
  readonly seconds: number;
  readonly seed: number;
}

/** A broken promise. */
export interface Finding {
  readonly column: Column;
  readonly message: string;
  /**
   * The member that is at fault, and the table's label for the fault, if Apache ZooKeeper is known to have
   * it.
   */
  readonly blame?: { readonly sid: number; readonly label: string };
  /** What the table shows if Apache is known for this. Such a finding does not fail the command. */
  readonly known?: string;
}

export interface RowResult {
  readonly findings: readonly Finding[];
  /** False if the row has ended before the checkers saw a tree. */
  readonly isJudged: boolean;
  readonly done: Readonly<Record<string, number>>;
  readonly gapMsMax: number;
  /** What shows that the fault has struck. */
  readonly proof: string;
  /** What the harness had to do as supervisor or operator. */
  readonly help: readonly string[];
}
