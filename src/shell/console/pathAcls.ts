import type { ACL } from "../../../protocol/records/client.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";

/** Clients may write and watch texts of a megabyte. A console learns of no longer path. */
export const pathUnitsMax = 1000;

/**
 * Who may know a path. Each of these ACLs has to let a reader read: that of the znode, and those above it,
 * because only somebody who can list its parent learns its name.
 */
export type PathAcls = readonly (readonly ACL[])[];

/**
 * Returns the ACLs on the way to a path, as far as there are znodes. Clients may watch any text, also one
 * without a slash. So the search begins at the root, and ends where nothing is.
 */
export function aclsTo(tree: Tree, path: string): PathAcls | null {
  if (path.length > pathUnitsMax) return null;
  const above = aclsAbove(tree, path);
  const node = tree.find(path);
  return node === noNode ? above : joined(above, tree.acl(node));
}

function aclsAbove(tree: Tree, path: string): PathAcls {
  let acls: PathAcls = [tree.acl(tree.find("/"))];
  for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
    const node = tree.find(path.slice(0, end));
    if (node === noNode) break;
    acls = joined(acls, tree.acl(node));
  }
  return acls;
}

/** Returns the nearest znode above a path that is there. Empty if that is the root. */
export function nearestAbove(tree: Tree, path: string): string {
  let found = "";
  for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) {
    if (tree.find(path.slice(0, end)) === noNode) break;
    found = path.slice(0, end);
  }
  return found;
}

function joined(acls: PathAcls, acl: readonly ACL[]): PathAcls {
  return acls.includes(acl) ? acls : [...acls, acl];
}

/** Looks up who may know paths while requests are answered. Siblings are looked up together. */
export class PathAclReader {
  readonly #core: () => ZooKeeperServer | null;
  #parent = "";
  #above: PathAcls = [];
  #seen: { readonly core: ZooKeeperServer; readonly zxid: bigint } | null = null;

  /** @param core The server in its present role. */
  constructor(core: () => ZooKeeperServer | null) {
    this.#core = core;
  }

  /** Does the same as `aclsTo`. `own` is the ACL of a znode that is being deleted. */
  read(path: string, own: readonly ACL[] | null = null): PathAcls | null {
    const core = this.#core();
    if (core === null || path.length > pathUnitsMax) return null;
    const { tree, lastProcessedZxid: zxid } = core;
    const parent = path.slice(0, path.lastIndexOf("/") + 1);
    if (parent !== this.#parent || this.#seen?.core !== core || this.#seen.zxid !== zxid) {
      this.#above = aclsAbove(tree, path);
      this.#parent = parent;
      this.#seen = { core, zxid };
    }
    const node = tree.find(path);
    const acls = node === noNode ? this.#above : joined(this.#above, tree.acl(node));
    return own === null ? acls : joined(acls, own);
  }
}
