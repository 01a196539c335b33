import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { CreateMode, Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { ZooKeeperError } from "../../client/errors.ts";
import { buildCreateOp, buildDeleteOp, sendBatch } from "../../client/subtree/batchOps.ts";
import type { Change } from "../../client/subtree/diff.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getChildPath, getParentPath } from "../../util/znodePaths.ts";
import { createRequestSender, isSuperUser } from "./readServerTree.ts";

interface NewParent {
  readonly path: string;
  readonly acl: readonly ACL[];
  /** The root of the new subtree. Unlike `path`, it can be created on its own. */
  readonly rootPath: string;
  /** The permissions that the plan needs. */
  perms: number;
}

/** Collects the distinct ACLs of the new znodes under which a plan writes. */
export class NewParentAcls {
  /** The most recent new znode and its new ancestors. A plan creates znodes in depth-first order. */
  readonly #branch: NewParent[] = [];
  readonly #parentsByAcl = new Map<string, NewParent>();

  add(change: Change): void {
    if (change.kind !== "create" && change.kind !== "raise") return;
    const { path } = change;
    const parentPath = change.kind === "create" ? getParentPath(path) : path;
    while (this.#branch.length > 0 && this.#branch.at(-1)?.path !== parentPath) this.#branch.pop();
    const parent = this.#branch.at(-1);
    if (parent !== undefined)
      this.#require(parent, change.kind === "create" ? Perms.CREATE : Perms.CREATE | Perms.DELETE);
    if (change.kind === "create")
      this.#branch.push({ path, acl: change.znode.acl, rootPath: parent?.rootPath ?? path, perms: 0 });
  }

  #require(parent: NewParent, requiredPerms: number): void {
    if ((parent.perms & requiredPerms) === requiredPerms) return;
    parent.perms |= requiredPerms;
    const { acl, perms } = parent;
    if (acl.length === 0 || acl.some((entry) => entry.id.scheme === "world" && (perms & ~entry.perms) === 0))
      return;
    const key = JSON.stringify([acl, perms]);
    if (!this.#parentsByAcl.has(key)) this.#parentsByAcl.set(key, parent);
  }

  /**
   * Throws if one of the ACLs would lock the session out midway. Only the server can evaluate an ACL, so each
   * ACL is tried in a transaction that always fails.
   */
  async check(zk: ZooKeeper): Promise<void> {
    if (this.#parentsByAcl.size === 0 || (await isSuperUser(zk))) return;
    const send = createRequestSender(zk);
    for (const { path, acl, rootPath, perms } of this.#parentsByAcl.values()) {
      const childPath = getChildPath(rootPath, "~");
      const ops: MultiRequestOp[] = [
        {
          type: OpCode.create,
          record: { path: rootPath, data: null, acl: [...acl], flags: CreateMode.PERSISTENT },
        },
        buildCreateOp(childPath, null),
        ...((perms & Perms.DELETE) === 0 ? [] : [buildDeleteOp(childPath)]),
        { type: OpCode.check, record: { path: rootPath, version: 1 } },
      ];
      await sendBatch(send, ops).catch((error: unknown) => {
        if (!(error instanceof ZooKeeperError)) throw error;
        if (error.code !== ErrorCode.NOAUTH || error.path !== childPath) return;
        throw new ZabraError(
          `${path}: the new znode's ACL would not let this session write its children`,
          "authenticate with --auth or --auth-file as a superuser, or as a user whom that ACL admits",
          { code: "FAILED" },
        );
      });
    }
  }
}
