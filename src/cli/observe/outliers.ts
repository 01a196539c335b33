import type { ZnodeDifference } from "./znodeVerifier.ts";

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
  const [largestGroup, ...smallerGroups] = groups.toSorted((a, b) => b.length - a.length);
  return smallerGroups.length > 0 && largestGroup.length > smallerGroups[0].length
    ? smallerGroups.flat()
    : [];
}

/**
 * Determines which servers are the outliers for a differing znode. If the voters are tied, those that
 * disagree with the observer are the outliers.
 */
export function describeDifference(
  { path, differingIds, agreeingIds }: ZnodeDifference,
  observerId: number,
): DifferenceDetails {
  const isObserverOutlier = agreeingIds.length === 0;
  if (isObserverOutlier)
    return { path, servers: differingIds, ...(differingIds.length > 1 ? { outliers: [observerId] } : {}) };
  return {
    path,
    servers: differingIds,
    outliers: differingIds.length > agreeingIds.length ? agreeingIds : differingIds,
  };
}
