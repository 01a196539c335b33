import { ErrorCode } from "../../../protocol/errors.ts";
import type { PrepContext } from "./prepContext.ts";

/**
 * Checks quotas for a write that adds `bytes` bytes and `count` nodes (ZooKeeperServer.checkQuota). Returns
 * OK, QUOTAEXCEEDED, or MARSHALLINGERROR if ZooKeeper would fail to parse the limits or usage that a client
 * wrote.
 *
 * As in ZooKeeper, usage is read from the applied tree, so two creates in one multi can both succeed when the
 * quota allows only one. Under memory pressure, any write that grows the tree is rejected with QUOTAEXCEEDED,
 * because that is the only error code that tells clients a server is out of capacity.
 */
export function checkQuota(context: PrepContext, path: string, bytes: number, count: number): ErrorCode {
  if (context.memoryShort && (count > 0 || bytes > 0)) return ErrorCode.QUOTAEXCEEDED;
  if (!context.settings.enforceQuota) return ErrorCode.OK;
  const prefix = context.tree.quotaPrefix(path);
  if (prefix === null) return ErrorCode.OK;
  const quota = context.tree.quotaOf(prefix);
  if (quota === null) return ErrorCode.OK;
  const { limits, stats } = quota;
  if (!limits.wellFormed) return ErrorCode.MARSHALLINGERROR;
  const countMatters = count !== 0 && (limits.count > -1n || limits.countHardLimit > -1n);
  const bytesMatter = bytes !== 0 && (limits.bytes > -1n || limits.byteHardLimit > -1n);
  if (!countMatters && !bytesMatter) return ErrorCode.OK;
  if (stats === null) return ErrorCode.OK;
  if (!stats.wellFormed) return ErrorCode.MARSHALLINGERROR;
  // Check the node count first. If that check rejects the write, the byte limit is not checked.
  if (countMatters) {
    const change: QuotaChange = { path, prefix, what: "count", value: stats.count + BigInt(count) };
    if (!within(context, change, limits.countHardLimit, limits.count)) return ErrorCode.QUOTAEXCEEDED;
  }
  if (bytesMatter) {
    const change: QuotaChange = { path, prefix, what: "byte", value: stats.bytes + BigInt(bytes) };
    if (!within(context, change, limits.byteHardLimit, limits.bytes)) return ErrorCode.QUOTAEXCEEDED;
  }
  return ErrorCode.OK;
}

/** The node count or byte usage of the quota on `prefix` if the write to `path` were applied. */
interface QuotaChange {
  readonly path: string;
  readonly prefix: string;
  readonly what: "count" | "byte";
  readonly value: bigint;
}

/** Returns whether the write can proceed. If there is a hard limit, the soft limit is ignored. */
function within(context: PrepContext, change: QuotaChange, hardLimit: bigint, softLimit: bigint): boolean {
  const { path, prefix, what, value } = change;
  const hard = hardLimit > -1n;
  const limit = hard ? hardLimit : softLimit;
  if (value <= limit) return true;
  const message = `quota of ${prefix} exceeded: ${what} would be ${value}, ${hard ? "hard" : "soft"} limit is ${limit}`;
  context.quotas.exceeded(path, prefix, message, hard);
  return !hard;
}
