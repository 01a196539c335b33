import { ErrorCode } from "../../../protocol/errors.ts";
import { Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { SetACLRequest } from "../../../protocol/records/client.ts";
import { validatePath } from "../paths/paths.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";
import { StatOffset } from "../znode/statLayout.ts";
import { nextVersion, versionFits } from "./checkVersion.ts";

/** Prepares a setACL. The ACL is validated before the node is looked up (spec/client.md#set-acl). */
export function prepareSetAcl(context: PrepContext, request: Submission, change: SetACLRequest): PrepResult {
  if (request.sessionError !== 0) return request.sessionError as ErrorCode;
  if (change.path === null || !validatePath(change.path)) return ErrorCode.BADARGUMENTS;
  const acl = context.access.fixAcl(change.acl, request.authIds);
  if (typeof acl === "number") return acl as ErrorCode;
  const node = context.changes.find(change.path);
  if (node === null) return ErrorCode.NONODE;
  if (!context.access.allows(node.acl, Perms.ADMIN, request.authIds)) return ErrorCode.NOAUTH;
  const current = node.int(StatOffset.aversion);
  if (!versionFits(change.version, current)) return ErrorCode.BADVERSION;

  const version = nextVersion(current);
  context.changes.begin(node);
  // DIFFERS: the new ACL applies to the very next request. ZooKeeper 3.9 may check requests against the old
  // ACL until this transaction is applied.
  node.acl = acl;
  node.setInt(StatOffset.aversion, version);
  context.changes.update(node);
  return { type: OpCode.setACL, record: { path: change.path, acl: [...acl], version } };
}
