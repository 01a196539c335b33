import { JuteReader } from "../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import type { ACL, Stat } from "../../../protocol/records/client.ts";
import { noNode, type NodeRef } from "../tree/nodeRef.ts";
import type { Tree } from "../tree/tree.ts";
import { ttlMsAt, type OwnerKind } from "../znode/ephemeralOwner.ts";
import { StatOffset } from "../znode/statLayout.ts";

/** A znode as it is stored. */
export interface Znode {
  /** A view of the tree's memory, valid until its next change. */
  readonly data: Uint8Array | null;
  readonly acl: readonly ACL[];
  /** `void` is a plain one, and `normal` belongs to a session. */
  readonly kind: OwnerKind;
  /** The session that owns it, or 0. */
  readonly session: bigint;
  /** Of a TTL node, in ms. */
  readonly ttlMs: number;
  readonly version: number;
  /** Number of changes of the ACL. */
  readonly aversion: number;
  /** Number of children that it ever had, which is the next sequence number. */
  readonly created: number;
}

/** Znodes by their paths: the tree of a server, or what a client has read of one. */
export interface Znodes {
  has(path: string): boolean;
  at(path: string): Znode | undefined;
  /** Whether there is such a znode, and it belongs to no session. */
  lasts(path: string): boolean;
  /** Returns the names of the children in any order, in an array that the caller may change. */
  namesAt(path: string): string[];
}

/** Returns a view of a tree, which shows its later changes, too. */
export function znodesOf(tree: Tree): Znodes {
  return {
    has: (path) => tree.find(path) !== noNode,
    at(path) {
      const ref = tree.find(path);
      return ref === noNode ? undefined : znodeAt(tree, ref);
    },
    lasts(path) {
      const ref = tree.find(path);
      return ref !== noNode && tree.ownerKind(ref) !== "normal";
    },
    namesAt(path) {
      const ref = tree.find(path);
      return ref === noNode || tree.childCount(ref) === 0 ? [] : childrenOf(tree, ref);
    },
  };
}

/** A plain znode without data, which is open to everybody. */
export const emptyZnode: Znode = {
  data: null,
  acl: [],
  kind: "void",
  session: 0n,
  ttlMs: 0,
  version: 0,
  aversion: 0,
  created: 0,
};

/**
 * Returns the number of children that a znode ever had, which is the next sequence number. Clients see that
 * of created and deleted ones, which wraps around 32 bits after 2^30 children.
 */
export function createdOf({ cversion, numChildren }: Stat): number {
  return (cversion + numChildren) >>> 1;
}

const namesBytesMax = 2 ** 31 - 1;

/** Returns the path of the parent, which is "/" for the root itself, too. */
export function parentPath(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

/** Returns the paths above a znode, from the root on. */
export function pathsAbove(path: string): string[] {
  const found: string[] = [];
  for (let above = path; above !== "/";) found.unshift((above = parentPath(above)));
  return found;
}

/** Numbers that a name may be ahead. Ten digits can also be an id or a time, and each number costs. */
const aheadMax = 2000;

/**
 * Returns the least next sequence number of a parent that gets this child, or 0 for a child without a number.
 * Once the parent reaches the number of a child that is there, no sequential child can be created any more.
 *
 * @param next The next sequence number that the parent has.
 */
export function nextAfterChild(child: string, next: number): number {
  const digits = /\d{10}$/.exec(child)?.[0];
  if (digits === undefined) return 0;
  const after = Number(digits) + 1;
  return after - next > aheadMax ? 0 : after;
}

/**
 * Visits a znode and all below it, parents before their children. `isLeftOut` names paths that are left out
 * with all below them. The tree must not change before the last one.
 */
export function* walk(
  znodes: Znodes,
  root: string,
  isLeftOut: (path: string) => boolean = () => false,
): Generator<[path: string, znode: Znode]> {
  const waiting = [root];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    const znode = znodes.at(path);
    if (znode === undefined || isLeftOut(path)) continue;
    yield [path, znode];
    const prefix = path === "/" ? "/" : `${path}/`;
    for (const name of znodes.namesAt(path).sort().reverse()) waiting.push(prefix + name);
  }
}

/** As `walk`, in the tree of a server. */
export function znodesFrom(
  tree: Tree,
  root: string,
  isLeftOut?: (path: string) => boolean,
): Generator<[path: string, znode: Znode]> {
  return walk(znodesOf(tree), root, isLeftOut);
}

/** Returns the znode as it is stored. */
export function znodeAt(tree: Tree, ref: NodeRef): Znode {
  const stats = tree.statBlock(ref);
  const at = tree.statAt(ref);
  const kind = tree.ownerKind(ref);
  const ownerAt = at + StatOffset.ephemeralOwner;
  return {
    data: tree.data(ref),
    acl: tree.acl(ref),
    kind,
    session: kind === "normal" ? stats.long(ownerAt) : 0n,
    ttlMs: kind === "ttl" ? ttlMsAt(stats, ownerAt) : 0,
    version: stats.int(at + StatOffset.version),
    aversion: stats.int(at + StatOffset.aversion),
    created: stats.int(at + StatOffset.cversion),
  };
}

/** Returns the names of the children, in no order that anybody should rely on. */
export function childrenOf(tree: Tree, ref: NodeRef): string[] {
  const writer = new JuteWriter();
  tree.writeChildren(ref, writer);
  const reader = new JuteReader(writer.view(), 0, writer.length, namesBytesMax);
  return Array.from({ length: reader.readVectorCount(4) }, () => reader.readString() ?? "");
}

/** Whether an ACL has an x in place of a password's hash, as servers show it to who may not change it. */
export function isHiddenAcl(acl: readonly ACL[]): boolean {
  return acl.some(({ id }) => id.scheme === "digest" && id.id?.endsWith(":x") === true);
}

/** Tells whether two lists grant the same. */
export function isSameAcl(one: readonly ACL[], other: readonly ACL[]): boolean {
  if (one === other) return true;
  return (
    one.length === other.length &&
    one.every(({ perms, id }, i) => {
      const { perms: otherPerms, id: otherId } = other[i];
      return perms === otherPerms && id.scheme === otherId.scheme && id.id === otherId.id;
    })
  );
}
