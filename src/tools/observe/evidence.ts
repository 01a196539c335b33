import type { ZnodeDifference } from "./readProof.ts";

/** What the observer can vouch for right now. Only `ok` is evidence that the trees are equal. */
export const observerStates = [
  "ok",
  "unproven",
  "voters-differ",
  "disconnected",
  "waiting",
  "different",
] as const;
export type ObserverState = (typeof observerStates)[number];

/** The content of a status line and of the observer's metrics. */
export interface Evidence {
  readonly state: ObserverState;
  /** See `GuestProof.compared`. */
  readonly compared: number;
  /** Znodes that the walk found equal, including their ACLs, and znodes that it could not fully read. */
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
  /** Servers whose tree is not the observer's. */
  readonly servers?: readonly number[];
  /** Servers that disagree with the majority. This may be the observer itself. */
  readonly outliers?: readonly number[];
}

/** Returns the servers outside the largest group. Empty if no group is the largest. */
export function findOutliers(groups: readonly (readonly number[])[]): number[] {
  const [largest, ...others] = groups.toSorted((a, b) => b.length - a.length);
  return others.length > 0 && largest.length > others[0].length ? others.flat() : [];
}

/** Tells who is wrong about a znode. The observer breaks a tie between voters. */
export function describeDifference(
  { path, differing, agreeing }: ZnodeDifference,
  ownId: number,
): DifferenceDetails {
  const isObserverAlone = agreeing.length === 0;
  if (isObserverAlone)
    return { path, servers: differing, ...(differing.length > 1 ? { outliers: [ownId] } : {}) };
  return { path, servers: differing, outliers: differing.length > agreeing.length ? agreeing : differing };
}
