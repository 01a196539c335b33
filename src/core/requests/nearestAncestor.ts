import { noNode } from "../tree/nodeRef.ts";
import type { Tree } from "../tree/tree.ts";

/**
 * Returns the nearest existing ancestor of a path, or an empty string if only the root exists. Clients can
 * watch any string, even one without a slash. Each lookup hashes a whole path, so this is a binary search.
 */
export function findNearestAncestor(tree: Tree, path: string): string {
  const ancestorLengths = [0];
  for (let index = path.indexOf("/", 1); index > 0; index = path.indexOf("/", index + 1))
    ancestorLengths.push(index);
  let [existing, missing] = [0, ancestorLengths.length];
  // The parent usually exists.
  for (let middle = missing - 1; middle > existing; middle = (existing + missing) >> 1)
    if (tree.find(path.slice(0, ancestorLengths[middle])) === noNode) missing = middle;
    else existing = middle;
  return path.slice(0, ancestorLengths[existing]);
}
