import { ErrorCode } from "../../../protocol/errors.ts";
import { Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { DeleteRequest } from "../../../protocol/records/client.ts";
import { assert } from "../assert.ts";
import type { PendingNode } from "./pendingNode.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";
import { StatOffset } from "../znode/statLayout.ts";
import { versionFits } from "./checkVersion.ts";

const specialPaths = new Set(["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"]);

/**
 * Returns the parent of a deletable path, or an error. Does not fully validate the path
 * (spec/client.md#delete). The eager ACL check also uses this function for create.
 */
export function parentOf(path: string | null): string | ErrorCode {
  if (path === null) return ErrorCode.MARSHALLINGERROR;
  const slash = path.lastIndexOf("/");
  if (slash === -1 || path.includes("\0") || specialPaths.has(path)) return ErrorCode.BADARGUMENTS;
  return path.slice(0, slash);
}

/**
 * Prepares a delete (PrepRequestProcessor.pRequest2Txn). Requires DELETE permission on the parent, which is
 * checked before the node is looked up.
 */
export function prepareDelete(
  context: PrepContext,
  request: Submission,
  deletion: DeleteRequest,
): PrepResult {
  if (request.sessionError !== 0) return request.sessionError as ErrorCode;
  const parentPath = parentOf(deletion.path);
  if (typeof parentPath === "number" || deletion.path === null) return parentPath as ErrorCode;
  const parent = context.changes.find(parentPath);
  if (parent === null) return ErrorCode.NONODE;
  if (!context.access.allows(parent.acl, Perms.DELETE, request.authIds)) return ErrorCode.NOAUTH;
  const node = context.changes.find(deletion.path);
  if (node === null) return ErrorCode.NONODE;
  if (!versionFits(deletion.version, node.int(StatOffset.version))) return ErrorCode.BADVERSION;
  if (node.childCount > 0) return ErrorCode.NOTEMPTY;
  addRemoval(context, request.zxid, parent, node);
  return { type: OpCode.delete, record: { path: deletion.path } };
}

/**
 * Prepares a deleteContainer. The server issues this request internally, with `fromClient` set to false, for
 * expired containers and TTL nodes. Members running ZooKeeper 3.9.5 or earlier also accept it from clients
 * and forward it.
 *
 * DIFFERS: a ZooKeeper leader does not check permissions. Zabra requires the client to have DELETE
 * permission, as for delete (spec/client.md#delete-container).
 */
export function prepareDeleteContainer(
  context: PrepContext,
  request: Submission,
  path: string | null,
  fromClient: boolean,
): PrepResult {
  const parentPath = parentOf(path);
  if (typeof parentPath === "number" || path === null) return parentPath as ErrorCode;
  if (fromClient) {
    const parent = context.changes.find(parentPath);
    if (parent !== null && !context.access.allows(parent.acl, Perms.DELETE, request.authIds))
      return ErrorCode.NOAUTH;
  }
  const node = context.changes.find(path);
  if (node === null) return ErrorCode.NONODE;
  if (node.childCount > 0) return ErrorCode.NOTEMPTY;
  if (node.ownerKind(context.settings) === "normal") return ErrorCode.BADVERSION;
  const parent = context.changes.find(parentPath);
  if (parent === null) return ErrorCode.NONODE;
  addRemoval(context, request.zxid, parent, node);
  return { type: OpCode.deleteContainer, record: { path } };
}

/**
 * Records a pending deletion so that later requests see it, and updates the parent's child count and pzxid.
 */
export function addRemoval(context: PrepContext, zxid: bigint, parent: PendingNode, node: PendingNode): void {
  assert(parent.childCount > 0, "a znode is deleted that is no child of its parent");
  context.changes.begin(parent);
  parent.childCount--;
  parent.setLong(StatOffset.pzxid, zxid);
  context.changes.update(parent);
  context.changes.remove(node);
}
