import { isCount, isOwn, quotaRoot, withQuotas } from "./ownPaths.ts";
import { walk, type Znodes } from "./znodeWalk.ts";
import { lineOf, type ByteCodec } from "./lineForm.ts";

/** Every server has them, and nobody writes to them. */
const plainPaths: ReadonlySet<string> = new Set(["/zookeeper", quotaRoot]);

/**
 * Yields the lines of a znode and all below it, and of their quotas, in an order that depends on the paths
 * alone. Parents come before their children.
 *
 * @param leftOut Called for each ephemeral znode, which has no line.
 */
export function* exportLines(
  tree: Znodes,
  path: string,
  leftOut: (path: string) => void,
  codec: ByteCodec,
): Generator<string, undefined> {
  for (const root of withQuotas(path))
    for (const [each, znode] of walk(tree, root, isOwn)) {
      if (plainPaths.has(each) || isCount(each)) continue;
      if (znode.kind === "normal") leftOut(each);
      else yield lineOf(each, znode, znode.created > 0 ? lastingChildren(tree, each) : 0, codec);
    }
}

/** Returns how many children of a znode belong to no session. */
export function lastingChildren(tree: Znodes, path: string): number {
  const prefix = path === "/" ? "/" : `${path}/`;
  let count = 0;
  for (const name of tree.namesAt(path))
    if (tree.lasts(prefix + name) && !plainPaths.has(prefix + name)) count++;
  return count;
}
