import { getLimitsPath, limitNodeName } from "../../core/tree/quota/statsTrack.ts";
import { getAncestorPaths, getChildPath, getParentPath } from "../../util/znodePaths.ts";
import type { Change } from "./diff.ts";
import { countPersistentChildren } from "./jsonLinesFormat.ts";
import { quotaRoot } from "./systemPaths.ts";
import { computeSequenceAfterChild, emptyZnode, walkZnodes, type ZnodeSource } from "./znodeSource.ts";

/** Maximum size of one transaction in bytes. By default, servers reject requests larger than 1 MB. */
export const maxTransactionBytes = 700_000;
/**
 * Maximum total amount by which a copy may advance sequence counters. Each step creates and deletes a
 * temporary child, so reaching this limit can take up to a minute.
 */
export const maxSkippedSequences = 1_000_000;

/** The state of a subtree that is to be copied to another path on the same server. */
export interface CopySource {
  readonly from: string;
  readonly to: string;
  /** The znode and all its descendants, with their quotas. */
  readonly tree: ZnodeSource;
  /** The existing quotas for the destination path and its ancestors. */
  readonly existingQuotas: ZnodeSource;
  /**
   * An ancestor of the destination that has a quota. If set, the source's quotas are not copied. They would
   * override the ancestor's quota, because only the nearest quota applies.
   */
  readonly quotaAncestor: string | undefined;
  /**
   * Amount by which to advance the destination parent's sequence counter, to avoid future name collisions.
   */
  readonly skipCount: number;
}

/**
 * Returns the names of the children to read under the quota znode `path` for a copy to `to`, or null to read
 * all children.
 */
export function getQuotaChildNames(to: string, path: string): readonly string[] | null {
  const quotaPath = quotaRoot + to;
  if (`${path}/`.startsWith(`${quotaPath}/`)) return null;
  return [quotaPath.slice(path.length + 1).split("/")[0], limitNodeName];
}

/** Returns the topmost ancestor of a path that has a quota. */
export function findQuotaAncestor(existingQuotas: ZnodeSource, to: string): string | undefined {
  return getAncestorPaths(to).find((ancestor) =>
    existingQuotas.has(getLimitsPath(ancestor === "/" ? "" : ancestor)),
  );
}

/**
 * Returns how far to advance the parent's sequence counter so that future sequential znodes do not collide
 * with `to`.
 */
export function computeSkipCount(to: string, nextSequence: number): number {
  // Creating the copy also consumes a sequence number.
  return Math.max(0, computeSequenceAfterChild(to, nextSequence) - nextSequence - 1);
}

/** Yields the changes that create the copy, in dependency order. */
export function* planCopy({
  from,
  to,
  tree,
  existingQuotas,
  quotaAncestor,
  skipCount,
}: CopySource): Generator<Change, undefined> {
  const parent = getParentPath(to);
  if (skipCount > 0)
    yield { kind: "raise", path: parent, count: skipCount, child: getChildPath(parent, "~") };
  for (const [path, znode] of walkZnodes(tree, from)) {
    const target = to + path.slice(from.length);
    if (znode.kind === "normal") {
      yield { kind: "ephemeral", path };
      continue;
    }
    yield { kind: "create", path: target, znode };
    const count = znode.created - countPersistentChildren(tree, path);
    if (count > 0) yield { kind: "raise", path: target, count, child: `${target}/~` };
  }
  if (quotaAncestor !== undefined || !hasQuota(tree, from)) return;
  for (const ancestor of getAncestorPaths(quotaRoot + to))
    if (!existingQuotas.has(ancestor)) yield { kind: "create", path: ancestor, znode: emptyZnode };
  for (const [path, znode] of walkZnodes(tree, quotaRoot + from)) {
    const target = quotaRoot + to + path.slice(quotaRoot.length + from.length);
    if (!existingQuotas.has(target)) yield { kind: "create", path: target, znode };
    else if (target.endsWith(`/${limitNodeName}`))
      yield { kind: "set", path: target, data: znode.data, version: -1 };
  }
}

/** Returns true if a znode or any of its descendants has a quota. */
export function hasQuota(tree: ZnodeSource, path: string): boolean {
  for (const [quotaPath] of walkZnodes(tree, quotaRoot + path))
    if (quotaPath.endsWith(`/${limitNodeName}`)) return true;
  return false;
}

/** Returns the deletions that turn a copy into a move: the source znodes and their quotas, children first. */
export function planMoveDeletions({ tree, from }: CopySource): Change[] {
  const sourceZnodes = Array.from(walkZnodes(tree, from), ([path, { version }]) => ({ path, version }));
  const quotaZnodes = Array.from(walkZnodes(tree, quotaRoot + from), ([path]) => ({ path, version: -1 }));
  return [...quotaZnodes, ...sourceZnodes]
    .reverse()
    .map(({ path, version }) => ({ kind: "delete", path, version }));
}
