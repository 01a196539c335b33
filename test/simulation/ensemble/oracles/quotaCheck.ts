import { limitNodeName, quotaRoot, statsPath } from "../../../../src/core/tree/quota/quotaPaths.ts";
import type { Tree } from "../../../../src/core/tree/tree.ts";
import { allPaths } from "../../../support/treeDump.ts";

/**
 * Returns the quotas whose counts do not match their subtrees. Counts are not covered by digests or
 * transactions: each server maintains its own across snapshots and synchronizations.
 */
export function wrongCounts(tree: Tree): string[] {
  const paths = allPaths(tree);
  const lengthOf = (path: string): number => tree.data(tree.find(path))?.length ?? 0;
  return paths.flatMap((limits) => {
    if (!limits.startsWith(quotaRoot) || !limits.endsWith(`/${limitNodeName}`)) return [];
    const top = limits.slice(quotaRoot.length, -limitNodeName.length - 1);
    const below = paths.filter((path) => path === top || path.startsWith(`${top}/`));
    const right = `count=${below.length},bytes=${below.reduce((sum, path) => sum + lengthOf(path), 0)}`;
    const counted = Buffer.from(tree.data(tree.find(statsPath(top))) ?? []).toString();
    return counted === right ? [] : [`${top} is counted as ${counted}, and has ${right}`];
  });
}
