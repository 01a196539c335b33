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
 * Returns the ACLs of the existing znodes along a path. Clients can watch any string, even one without a
 * slash, so the walk starts at the root and stops at the first missing znode. The result cannot be cached by
 * zxid, because a multi can replace an ancestor between two of its operations.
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
  const ancestorAcls = getAncestorAcls(tree, path);
  const node = tree.find(path);
  const acls = node === noNode ? ancestorAcls : appendAcl(ancestorAcls, tree.getAcl(node));
  return deletedAcl === undefined ? acls : appendAcl(acls, deletedAcl);
}

function getAncestorAcls(tree: Tree, path: string): PathAcls {
  let acls: PathAcls = [tree.getAcl(tree.find("/"))];
  for (
    let slashIndex = path.indexOf("/", 1);
    slashIndex > 0;
    slashIndex = path.indexOf("/", slashIndex + 1)
  ) {
    const node = tree.find(path.slice(0, slashIndex));
    if (node === noNode) break;
    acls = appendAcl(acls, tree.getAcl(node));
  }
  return acls;
}

/** Returns the nearest existing ancestor of a path, or an empty string if only the root exists. */
export function findNearestAncestor(tree: Tree, path: string): string {
  let ancestorPath = "";
  for (
    let slashIndex = path.indexOf("/", 1);
    slashIndex > 0;
    slashIndex = path.indexOf("/", slashIndex + 1)
  ) {
    if (tree.find(path.slice(0, slashIndex)) === noNode) break;
    ancestorPath = path.slice(0, slashIndex);
  }
  return ancestorPath;
}

function appendAcl(acls: PathAcls, acl: readonly ACL[]): PathAcls {
  return acls.includes(acl) ? acls : [...acls, acl];
}
