import { limitNodeName, limitsPath } from "../tree/quota/quotaPaths.ts";
import { lastingChildren } from "./exportLines.ts";
import { quotaRoot } from "./ownPaths.ts";
import type { Change } from "./treeChanges.ts";
import { emptyZnode, nextAfterChild, parentPath, pathsAbove, walk, type Znodes } from "./znodeWalk.ts";

/** One transaction may have as many bytes. Servers refuse requests of more than 1 MB by default. */
export const transactionBytesMax = 700_000;
/** Sequence numbers that a copy takes, each by a child that comes and goes. It takes up to a minute. */
export const raisesMax = 1_000_000;

/** A znode that is to have a copy at another path of the same server. */
export interface CopySource {
  readonly from: string;
  readonly to: string;
  /** The znode and all below it, with their quotas. */
  readonly tree: Znodes;
  /** The quotas that there are for the new path and those above it. */
  readonly present: Znodes;
  /** A znode above the new path that has a quota. Then the copy gets none: only the nearest one counts. */
  readonly limitedBy: string | undefined;
  /** Sequence numbers that the parent of the new path skips, so that none of them collides with the copy. */
  readonly skipped: number;
}

/** Returns the names below a znode of the quotas that a copy to `to` depends on. Null: all of them. */
export function quotaNamesFor(to: string, path: string): readonly string[] | null {
  const quota = quotaRoot + to;
  if (`${path}/`.startsWith(`${quota}/`)) return null;
  return [quota.slice(path.length + 1).split("/")[0], limitNodeName];
}

/** Returns the first znode above a path that has a quota. */
export function limitAbove(present: Znodes, to: string): string | undefined {
  return pathsAbove(to).find((above) => present.has(limitsPath(above === "/" ? "" : above)));
}

/** Returns how many sequence numbers a parent skips for a copy, if its next one is `next`. */
export function skippedFor(to: string, next: number): number {
  // The copy itself takes a number, too.
  return Math.max(0, nextAfterChild(to, next) - next - 1);
}

/** Yields what makes the copy, in the order in which servers accept it. */
export function* copyChanges({
  from,
  to,
  tree,
  present,
  limitedBy,
  skipped,
}: CopySource): Generator<Change, undefined> {
  const parent = parentPath(to);
  if (skipped > 0)
    yield { kind: "raise", path: parent, count: skipped, child: `${parent === "/" ? "" : parent}/~` };
  for (const [path, znode] of walk(tree, from)) {
    const target = to + path.slice(from.length);
    if (znode.kind === "normal") {
      yield { kind: "ephemeral", path };
      continue;
    }
    yield { kind: "create", path: target, znode };
    const count = znode.created - lastingChildren(tree, path);
    if (count > 0) yield { kind: "raise", path: target, count, child: `${target}/~` };
  }
  if (limitedBy !== undefined || !hasQuota(tree, from)) return;
  for (const above of pathsAbove(quotaRoot + to))
    if (!present.has(above)) yield { kind: "create", path: above, znode: emptyZnode };
  for (const [path, znode] of walk(tree, quotaRoot + from)) {
    const target = quotaRoot + to + path.slice(quotaRoot.length + from.length);
    if (!present.has(target)) yield { kind: "create", path: target, znode };
    else if (target.endsWith(`/${limitNodeName}`))
      yield { kind: "set", path: target, data: znode.data, version: -1 };
  }
}

/** Whether a znode or one below it has a quota. */
export function hasQuota(tree: Znodes, path: string): boolean {
  for (const [each] of walk(tree, quotaRoot + path)) if (each.endsWith(`/${limitNodeName}`)) return true;
  return false;
}

/** Returns the deletions that make a move of a copy: what was copied, and its quotas, children first. */
export function moveDeletions({ tree, from }: CopySource): Change[] {
  const ofZnodes = Array.from(walk(tree, from), ([path, { version }]) => ({ path, version }));
  const ofQuotas = Array.from(walk(tree, quotaRoot + from), ([path]) => ({ path, version: -1 }));
  return [...ofQuotas, ...ofZnodes].reverse().map(({ path, version }) => ({ kind: "delete", path, version }));
}
