import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import type { Znode } from "./referenceTree.ts";

/** A deleteContainer that the leader's cleaner has submitted. */
interface Cleanup {
  /** The znode after all earlier proposals. */
  readonly znode: Znode | null;
  readonly err: number;
  /** The last transaction that the leader had applied. */
  readonly appliedZxid: bigint;
  readonly canDeleteUnused: boolean;
}

/** Describes how the result of the cleaner's request is wrong, or returns null if it is right. */
export function findCleanupProblem({ znode, err, appliedZxid, canDeleteUnused }: Cleanup): string | null {
  const expectedErr =
    znode === null ? ErrorCode.NONODE : znode.numChildren > 0 ? ErrorCode.NOTEMPTY : ErrorCode.OK;
  if (err !== expectedErr) return `had result ${err} instead of ${expectedErr}`;
  if (znode === null || err !== ErrorCode.OK) return null;
  if (znode.mzxid > appliedZxid) return "ignored a pending write that renews or replaces the znode";
  const isUnused = znode.kind === "container" && znode.createdChildren === 0;
  return isUnused && !canDeleteUnused ? "deleted a container that never had a child" : null;
}
