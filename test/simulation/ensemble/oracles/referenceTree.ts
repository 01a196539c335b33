import { EventType, Perms } from "../../../../protocol/flags.ts";
import type { ACL } from "../../../../protocol/records/client.ts";

/** An immutable version of a znode. Every change to the znode creates a new version. */
export interface Znode {
  readonly kind: "persistent" | "ephemeral" | "container" | "ttl";
  readonly data: Uint8Array | null;
  readonly acl: readonly ACL[];
  readonly owner: bigint;
  readonly czxid: bigint;
  readonly mzxid: bigint;
  readonly pzxid: bigint;
  readonly version: number;
  readonly aversion: number;
  readonly numChildren: number;
  /** Number of children ever created, which is the next sequence number. */
  readonly createdChildren: number;
}

/** A change that triggers watches. */
export interface TreeEvent {
  readonly zxid: bigint;
  readonly type: EventType;
  readonly path: string;
  /** False if some clients are not allowed to read the znode. Those clients receive no event. */
  readonly isPublic: boolean;
}

interface ZnodeVersion {
  readonly zxid: bigint;
  readonly znode: Znode | null;
}

const openAcl: readonly ACL[] = [{ perms: Perms.ALL, id: { scheme: "world", id: "anyone" } }];

/**
 * Reference model of the tree at every zxid, built from the committed requests. It shares no code with the
 * server's tree. The oracles compare replies and events against it.
 */
export class ReferenceTree {
  /** All events, in commit order. */
  readonly events: TreeEvent[] = [];
  readonly #versions = new Map<string, ZnodeVersion[]>();
  /** The path and zxid of every recorded znode version, oldest first. */
  readonly #changes: { readonly path: string; readonly zxid: bigint }[] = [];
  readonly #ephemerals = new Map<bigint, Set<string>>();

  constructor() {
    for (const path of ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"])
      this.#put(path, 0n, createZnode("persistent", null, openAcl, 0n, 0n));
  }

  /**
   * Returns the znode as of transaction `zxid` (default: the latest), or null if it did not exist at that
   * point.
   */
  get(path: string, zxid: bigint | null = null): Znode | null {
    const versions = this.#versions.get(path) ?? [];
    for (let i = versions.length - 1; i >= 0; i--)
      if (zxid === null || versions[i].zxid <= zxid) return versions[i].znode;
    return null;
  }

  /** Returns the paths that exist as of transaction `zxid` (default: the latest). */
  listPaths(zxid: bigint | null = null): string[] {
    return [...this.#versions.keys()].filter((path) => this.get(path, zxid) !== null);
  }

  /** Returns an independent tree that starts with the znodes as of transaction `zxid`. */
  copy(zxid: bigint): ReferenceTree {
    const tree = new ReferenceTree();
    for (const path of this.#versions.keys()) {
      const znode = this.get(path, zxid);
      if (znode !== null) tree.#add(path, zxid, znode);
    }
    return tree;
  }

  /** Returns every path that has ever existed. */
  listKnownPaths(): Iterable<string> {
    return this.#versions.keys();
  }

  /** Returns the paths that the transactions after `afterZxid` and up to `untilZxid` have changed. */
  listChangedPaths(afterZxid: bigint, untilZxid: bigint): Set<string> {
    const paths = new Set<string>();
    for (let i = this.#changes.length - 1; i >= 0 && this.#changes[i].zxid > afterZxid; i--)
      if (this.#changes[i].zxid <= untilZxid) paths.add(this.#changes[i].path);
    return paths;
  }

  /** Returns the paths of the session's ephemeral znodes as of transaction `zxid` (default: the latest). */
  getEphemerals(sessionId: bigint, zxid: bigint | null = null): string[] {
    return [...(this.#ephemerals.get(sessionId) ?? [])].filter(
      (path) => this.get(path, zxid)?.owner === sessionId,
    );
  }

  /** Returns whether the znode has ever had an ACL that denies read access to some clients. */
  hasBeenPrivate(path: string): boolean {
    return (this.#versions.get(path) ?? []).some(
      ({ znode }) => znode !== null && !isGrantedToWorld(znode, Perms.READ),
    );
  }

  /** Returns the index of the first event after `zxid`. */
  findFirstEventAfter(zxid: bigint): number {
    let index = this.events.length;
    while (index > 0 && this.events[index - 1].zxid > zxid) index--;
    return index;
  }

  create(path: string, zxid: bigint, znode: Znode): void {
    this.#add(path, zxid, znode);
    this.#emit(zxid, EventType.NodeCreated, path, znode);
    this.#updateParent(path, zxid, 1);
  }

  delete(path: string, zxid: bigint): void {
    const znode = this.get(path);
    if (znode === null) return;
    this.#put(path, zxid, null);
    this.#emit(zxid, EventType.NodeDeleted, path, znode);
    this.#updateParent(path, zxid, -1);
  }

  setData(path: string, zxid: bigint, data: Uint8Array | null): void {
    const znode = this.get(path);
    if (znode === null) return;
    this.#put(path, zxid, { ...znode, data, mzxid: zxid, version: znode.version + 1 });
    this.#emit(zxid, EventType.NodeDataChanged, path, znode);
  }

  setAcl(path: string, zxid: bigint, acl: readonly ACL[]): void {
    const znode = this.get(path);
    if (znode !== null) this.#put(path, zxid, { ...znode, acl, aversion: znode.aversion + 1 });
  }

  /**
   * Undoes the changes made by transaction `zxid`, which must be the newest. Used when an operation in a
   * multi fails.
   */
  rollback(zxid: bigint): void {
    this.events.length = this.findFirstEventAfter(zxid - 1n);
    for (let change = this.#changes.at(-1); change?.zxid === zxid; change = this.#changes.at(-1)) {
      this.#versions.get(change.path)?.pop();
      this.#changes.pop();
    }
  }

  #add(path: string, zxid: bigint, znode: Znode): void {
    this.#put(path, zxid, znode);
    if (znode.kind === "ephemeral")
      this.#ephemerals.set(znode.owner, (this.#ephemerals.get(znode.owner) ?? new Set<string>()).add(path));
  }

  #updateParent(path: string, zxid: bigint, childDelta: 1 | -1): void {
    const parentPath = getParentPath(path);
    const parent = this.get(parentPath);
    if (parent === null) return;
    const createdChildren = parent.createdChildren + (childDelta > 0 ? 1 : 0);
    this.#put(parentPath, zxid, {
      ...parent,
      pzxid: zxid,
      numChildren: parent.numChildren + childDelta,
      createdChildren,
    });
    this.#emit(zxid, EventType.NodeChildrenChanged, parentPath, parent);
  }

  #put(path: string, zxid: bigint, znode: Znode | null): void {
    const versions = this.#versions.get(path) ?? [];
    this.#versions.set(path, versions);
    versions.push({ zxid, znode });
    this.#changes.push({ path, zxid });
  }

  #emit(zxid: bigint, type: EventType, path: string, znode: Znode): void {
    this.events.push({ zxid, type, path, isPublic: isGrantedToWorld(znode, Perms.READ) });
  }
}

export function createZnode(
  kind: Znode["kind"],
  data: Uint8Array | null,
  acl: readonly ACL[],
  owner: bigint,
  zxid: bigint,
): Znode {
  const counters = { version: 0, aversion: 0, numChildren: 0, createdChildren: 0 };
  return { kind, data, acl, owner, czxid: zxid, mzxid: zxid, pzxid: zxid, ...counters };
}

/** Duplicates the function in src/util/znodePaths.ts, so that the oracle cannot inherit a server bug. */
export function getParentPath(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}

/** Returns whether the ACL grants any of these permissions to everyone. */
export function isGrantedToWorld({ acl }: Znode, perms: number): boolean {
  return acl.some((entry) => entry.id.scheme === "world" && (entry.perms & perms) !== 0);
}

/**
 * Returns whether servers modify the znode without a transaction, in which case the reference tree does not
 * know its data or stat.
 */
export function isServerOwned(path: string): boolean {
  return path === "/" || path === "" || path.startsWith("/zookeeper");
}
