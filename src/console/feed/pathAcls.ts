import type { ACL } from "../../../protocol/records/client.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";

/** Maximum length of a path sent to a console. Clients can write and watch paths up to a megabyte long. */
export const maxPathLength = 1000;

/**
 * The ACLs that determine who may see a path: those of the znode and of all its ancestors. Each must grant
 * read permission, because a client can discover a znode's name only by listing its parent.
 */
export type PathAcls = readonly (readonly ACL[])[];

/**
 * Returns the ACLs of the existing znodes along a path. The result cannot be cached by zxid, because a multi
 * can replace an ancestor between two of its operations.
 *
 * @param tree Undefined while the server is not serving requests.
 * @param deletedAcl The ACL of a znode that is being deleted.
 */
export function getPathAcls(
  tree: Tree | undefined,
  path: string,
  deletedAcl?: readonly ACL[],
): PathAcls | null {
  if (tree === undefined || path.length > maxPathLength) return null;
  const acls = new Set(deletedAcl === undefined ? [] : [deletedAcl]);
  let node = tree.find(path);
  if (node === noNode) node = tree.find(findNearestAncestor(tree, path));
  for (; node !== noNode; node = tree.getParent(node)) acls.add(tree.getAcl(node));
  return [...acls];
}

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
