import { getParentPath } from "../../../../src/util/znodePaths.ts";
import type { AclEntry, AclSpec, CreateFields, MultiOp, PlainRequest } from "../steps.ts";

/** The generator's model of a znode. */
export interface ModelNode {
  version: number;
  aversion: number;
  /** Number of children created so far, which is also the suffix of the next sequential child. */
  createCount: number;
  childCount: number;
  acl: readonly AclEntry[];
  /** The session that owns the node, if it is ephemeral. */
  readonly owner: number | null;
}

/** The sender of a request: its session and the auth IDs of its connection. */
export interface Caller {
  readonly session: number;
  readonly ids: readonly { readonly scheme: string; readonly id: string }[];
}

export const Perm = { READ: 1, WRITE: 2, CREATE: 4, DELETE: 8, ADMIN: 16 } as const;

export const openAcl: readonly AclEntry[] = [{ perms: 31, scheme: "world", id: "anyone" }];

/**
 * The generator's model of the tree. The model only steers generation toward meaningful requests. It is not a
 * test oracle, so inaccuracies cannot cause false failures.
 */
export class Model {
  readonly nodes = new Map<string, ModelNode>();
  /** Paths of deleted nodes. */
  readonly deletedPaths: string[] = [];

  constructor() {
    for (const path of ["$R", "/zookeeper"]) this.#addNode(path, openAcl, null);
  }

  listPaths(): string[] {
    return [...this.nodes.keys()].filter((path) => path.startsWith("$R"));
  }

  hasQuota(): boolean {
    return [...this.nodes.keys()].some((path) => path.endsWith("/zookeeper_limits"));
  }

  listEphemerals(session: number): string[] {
    return [...this.nodes].filter(([, { owner }]) => owner === session).map(([path]) => path);
  }

  hasPermission(caller: Caller, path: string, perm: number): boolean {
    const node = this.nodes.get(path);
    if (node === undefined || caller.ids.some(({ scheme }) => scheme === "super")) return true;
    return node.acl.some(
      ({ perms, scheme, id }) =>
        (perms & perm) !== 0 &&
        (scheme === "world" ||
          (scheme === "ip" && id?.startsWith("127.") === true) ||
          caller.ids.some((callerId) => callerId.scheme === scheme && callerId.id === id)),
    );
  }

  /** Applies the request to the model if it is expected to succeed. */
  apply(request: PlainRequest | MultiOp, caller: Caller): void {
    switch (request.op) {
      case "create":
      case "create2":
      case "createContainer":
      case "createTTL":
        return this.#create(request, caller);
      case "delete":
        return this.#delete(request.path, request.version, caller);
      case "setData": {
        const node = this.#findNode(request.path, request.version, (candidate) => candidate.version);
        if (node !== null && this.hasPermission(caller, request.path ?? "", Perm.WRITE)) node.version++;
        return;
      }
      case "setACL": {
        const node = this.#findNode(request.path, request.version, (candidate) => candidate.aversion);
        if (node === null || !this.hasPermission(caller, request.path ?? "", Perm.ADMIN)) return;
        const acl = expandAcl(request.acl, caller);
        if (acl.length === 0) return;
        node.acl = acl;
        node.aversion++;
        return;
      }
      case "multi":
        for (const op of request.ops) this.apply(op, caller);
        return;
      default:
        return;
    }
  }

  /** Removes the ephemeral nodes of a session that has ended. */
  endSession(session: number): void {
    for (const path of this.listEphemerals(session)) this.#remove(path);
  }

  #findNode(path: string | null, version: number, getVersion: (node: ModelNode) => number): ModelNode | null {
    const node = this.nodes.get(path ?? "");
    return node !== undefined && (version === -1 || version === getVersion(node)) ? node : null;
  }

  #create({ path, acl, flags }: CreateFields, caller: Caller): void {
    if (path === null || flags < 0 || flags > 6) return;
    const parentPath = getParentPath(path);
    const parent = this.nodes.get(parentPath);
    if (parent === undefined || parent.owner !== null || !this.hasPermission(caller, parentPath, Perm.CREATE))
      return;
    const isSequential = flags === 2 || flags === 3 || flags === 6;
    const fullPath = isSequential ? path + String(parent.createCount).padStart(10, "0") : path;
    const expandedAcl = expandAcl(acl, caller);
    if (this.nodes.has(fullPath) || expandedAcl.length === 0) return;
    parent.createCount++;
    parent.childCount++;
    this.#addNode(fullPath, expandedAcl, flags === 1 || flags === 3 ? caller.session : null);
  }

  #addNode(path: string, acl: readonly AclEntry[], owner: number | null): void {
    this.nodes.set(path, { version: 0, aversion: 0, createCount: 0, childCount: 0, acl, owner });
  }

  #delete(path: string | null, version: number, caller: Caller): void {
    if (this.#findNode(path, version, (candidate) => candidate.version) === null) return;
    if (path !== null && this.hasPermission(caller, getParentPath(path), Perm.DELETE)) this.#remove(path);
  }

  #remove(path: string | null): void {
    const node = this.nodes.get(path ?? "");
    if (path === null || path === "$R" || node === undefined || node.childCount > 0) return;
    this.nodes.delete(path);
    this.deletedPaths.push(path);
    const parent = this.nodes.get(getParentPath(path));
    if (parent !== undefined) parent.childCount--;
  }
}

/** Returns the ACL with `auth` entries replaced by the caller's IDs. */
function expandAcl(acl: AclSpec, caller: Caller): readonly AclEntry[] {
  return (acl ?? []).flatMap((entry) =>
    entry.scheme === "auth"
      ? caller.ids.filter(({ scheme }) => scheme === "digest").map((id) => ({ perms: entry.perms, ...id }))
      : [entry],
  );
}
