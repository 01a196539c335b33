import type { ACL } from "../../../protocol/records/client.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";

/** Maximum length of a path sent to a console. Clients can write and watch paths up to a megabyte long. */
export const pathUnitsMax = 1000;

/**
 * The ACLs that determine who may see a path: those of the znode and of all its ancestors. Each must grant
 * read permission, because a client can discover a znode's name only by listing its parent.
 */
export type PathAcls = readonly (readonly ACL[])[];

/**
 * Returns the ACLs of the existing znodes along a path. Clients can watch any string, even one without a
 * slash, so the walk starts at the root and stops at the first missing znode.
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

/** Returns the nearest existing ancestor of a path, or an empty string if that is the root. */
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

/** Looks up path ACLs during request processing. Siblings share one lookup of their ancestors. */
export class PathAclReader {
  readonly #core: () => ZooKeeperServer | null;
  #parent = "";
  #above: PathAcls = [];
  #seen: { readonly core: ZooKeeperServer; readonly zxid: bigint } | null = null;

  /** @param core Returns the server in its current role. */
  constructor(core: () => ZooKeeperServer | null) {
    this.#core = core;
  }

  /** Equivalent to `aclsTo`. `own` is the ACL of a znode that is being deleted. */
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
