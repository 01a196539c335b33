import { ErrorCode } from "../../../protocol/errors.ts";
import { Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { CheckVersionRequest } from "../../../protocol/records/client.ts";
import { validatePath } from "../paths/paths.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";
import { StatOffset } from "../znode/statLayout.ts";

/**
 * Prepares a check operation, which is valid only inside a multi. The transaction records the next version,
 * as if the node had been modified.
 */
export function prepareCheck(
  context: PrepContext,
  request: Submission,
  check: CheckVersionRequest,
): PrepResult {
  if (request.sessionError !== 0) return request.sessionError as ErrorCode;
  if (check.path === null || !validatePath(check.path)) return ErrorCode.BADARGUMENTS;
  const node = context.changes.find(check.path);
  if (node === null) return ErrorCode.NONODE;
  if (!context.access.allows(node.acl, Perms.READ, request.authIds)) return ErrorCode.NOAUTH;
  const current = node.int(StatOffset.version);
  if (!versionFits(check.version, current)) return ErrorCode.BADVERSION;
  return { type: OpCode.check, record: { path: check.path, version: nextVersion(current) } };
}

/**
 * Increments a version, wrapping at 32 bits. As in ZooKeeper 3.10, -1 is skipped because a client could not
 * make a write conditional on that version.
 */
export function nextVersion(current: number): number {
  return current === -2 ? 0 : (current + 1) | 0;
}

/** Returns whether the expected version matches the current version. -1 matches any version. */
export function versionFits(expected: number, current: number): boolean {
  return expected === -1 || expected === current;
}
