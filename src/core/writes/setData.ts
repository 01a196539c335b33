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
  // An existing znode always has a valid path, so validate the path only if the znode is not found.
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
  // Reuse the request record for the transaction, replacing the expected version with the new version.
  change.version = version;
  const { slot, hash, content, digest } = node;
  return { type: OpCode.setData, record: change, slot, hash, content, digest };
}
