import { ErrorCode } from "../../../protocol/errors.ts";
import { Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { SetDataRequest } from "../../../protocol/records/client.ts";
import { validatePath } from "../paths/paths.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";
import { StatOffset } from "../znode/statLayout.ts";
import { checkQuota } from "./checkQuota.ts";
import { nextVersion, versionFits } from "./checkVersion.ts";

/** Prepares a setData. The quota is checked before the version (spec/client.md#set-data). */
export function prepareSetData(
  context: PrepContext,
  request: Submission,
  change: SetDataRequest,
): PrepResult {
  if (request.sessionError !== 0) return request.sessionError as ErrorCode;
  if (change.path === null || change.path === "") return ErrorCode.BADARGUMENTS;
  const node = context.changes.find(change.path);
  // The path of an existing znode is valid, so the path is only checked if there is none.
  if (node === null) return validatePath(change.path) ? ErrorCode.NONODE : ErrorCode.BADARGUMENTS;
  if (!context.access.allows(node.acl, Perms.WRITE, request.authIds)) return ErrorCode.NOAUTH;
  const growth = (change.data?.length ?? 0) - node.dataLength;
  const overQuota = checkQuota(context, change.path, growth, 0);
  if (overQuota !== ErrorCode.OK) return overQuota;
  const current = node.int(StatOffset.version);
  if (!versionFits(change.version, current)) return ErrorCode.BADVERSION;

  const version = nextVersion(current);
  context.changes.begin(node);
  context.changes.setData(node, change.data);
  node.setInt(StatOffset.version, version);
  node.setLong(StatOffset.mtime, request.time);
  node.setLong(StatOffset.mzxid, request.zxid);
  context.changes.update(node);
  // The transaction reuses the record of the request. The new version replaces the expected one.
  change.version = version;
  const { slot, hash, content, digest } = node;
  return { type: OpCode.setData, record: change, slot, hash, content, digest };
}
