import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import type { PrepContext } from "./prepContext.ts";

/**
 * Checks quotas for a write that adds `bytes` bytes and `count` nodes (ZooKeeperServer.checkQuota). Returns
 * OK or QUOTAEXCEEDED. Malformed entries in the quota's limits or stats znode are ignored.
 *
 * As in ZooKeeper, usage is read from the applied tree, so two creates in one multi can both succeed when the
 * quota allows only one. Under memory pressure, any write that grows the tree is rejected with QUOTAEXCEEDED,
 * because that is the only error code that tells clients a server is out of capacity.
 */
export function checkQuota(context: PrepContext, path: string, bytes: number, count: number): ErrorCode {
  if (context.isMemoryLow && (count > 0 || bytes > 0)) return ErrorCode.QUOTAEXCEEDED;
  if (!context.settings.enforceQuota) return ErrorCode.OK;
  const prefix = context.tree.findQuotaPrefix(path);
  if (prefix === null) return ErrorCode.OK;
  const quota = context.tree.getQuota(prefix);
  if (quota === null) return ErrorCode.OK;
  const { limits, stats } = quota;
  const shouldCheckCount = count !== 0 && (limits.count > -1n || limits.countHardLimit > -1n);
  const shouldCheckBytes = bytes !== 0 && (limits.bytes > -1n || limits.byteHardLimit > -1n);
  if (!shouldCheckCount && !shouldCheckBytes) return ErrorCode.OK;
  if (stats === null) return ErrorCode.OK;
  // Check the node count first. If that check rejects the write, the byte limit is not checked.
  if (shouldCheckCount) {
    const usage: ProjectedUsage = { path, prefix, dimension: "count", value: stats.count + BigInt(count) };
    if (!enforceQuotaLimit(context, usage, limits.countHardLimit, limits.count))
      return ErrorCode.QUOTAEXCEEDED;
  }
  if (shouldCheckBytes) {
    const usage: ProjectedUsage = { path, prefix, dimension: "byte", value: stats.bytes + BigInt(bytes) };
    if (!enforceQuotaLimit(context, usage, limits.byteHardLimit, limits.bytes))
      return ErrorCode.QUOTAEXCEEDED;
  }
  return ErrorCode.OK;
}

/** The node count or byte usage that the quota on `prefix` would have after the write to `path`. */
interface ProjectedUsage {
  readonly path: string;
  readonly prefix: string;
  readonly dimension: "count" | "byte";
  readonly value: bigint;
}

/**
 * Reports a quota violation if the usage exceeds the limit. Returns false if a hard limit is exceeded. The
 * soft limit is checked only if there is no hard limit.
 */
function enforceQuotaLimit(
  context: PrepContext,
  usage: ProjectedUsage,
  hardLimit: bigint,
  softLimit: bigint,
): boolean {
  const { path, prefix, dimension, value } = usage;
  const isHardLimit = hardLimit > -1n;
  const limit = isHardLimit ? hardLimit : softLimit;
  if (value <= limit) return true;
  const message =
    `quota exceeded for ${prefix}: ${dimension} usage would be ${value}, but the ` +
    `${isHardLimit ? "hard" : "soft"} limit is ${limit}`;
  context.quotaReporter.reportViolation(path, prefix, message, isHardLimit);
  return !isHardLimit;
}
