import type { ZnodeDifference } from "./readProof.ts";

/** The observer's verification states. Only `ok` indicates that the trees are equal. */
export const observerStates = [
  "ok",
  "unproven",
  "voters-differ",
  "disconnected",
  "waiting",
  "different",
] as const;
export type ObserverState = (typeof observerStates)[number];

/** The data reported in the observer's status line and metrics. */
export interface Evidence {
  readonly state: ObserverState;
  /** See `GuestProof.compared`. */
  readonly compared: number;
  /**
   * Number of znodes that the tree walk found equal, including their ACLs, and number that it could not fully
   * read.
   */
  readonly aclsCompared: number;
  readonly aclsSkipped: number;
  /** Voters that disagree with the others. */
  readonly outliers: readonly number[];
}

export const noEvidence: Evidence = {
  state: "disconnected",
  compared: 0,
  aclsCompared: 0,
  aclsSkipped: 0,
  outliers: [],
};

/** Where the observer's tree differs from the ensemble's. A field is missing if it is unknown. */
export interface DifferenceDetails {
  readonly path?: string;
  /** Servers whose tree differs from the observer's. */
  readonly servers?: readonly number[];
  /** Servers that disagree with the majority. This may be the observer itself. */
  readonly outliers?: readonly number[];
}

/** Returns the servers outside the largest group, or an empty list if there is a tie for the largest. */
export function findOutliers(groups: readonly (readonly number[])[]): number[] {
  const [largest, ...others] = groups.toSorted((a, b) => b.length - a.length);
  return others.length > 0 && largest.length > others[0].length ? others.flat() : [];
}

/**
 * Determines which servers are the outliers for a differing znode. The observer breaks a tie between voters.
 */
export function describeDifference(
  { path, differing, agreeing }: ZnodeDifference,
  ownId: number,
): DifferenceDetails {
  const isObserverAlone = agreeing.length === 0;
  if (isObserverAlone)
    return { path, servers: differing, ...(differing.length > 1 ? { outliers: [ownId] } : {}) };
  return { path, servers: differing, outliers: differing.length > agreeing.length ? agreeing : differing };
}
