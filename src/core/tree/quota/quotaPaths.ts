/** Names of the quota znodes (ZooKeeper's Quotas class). */
export const quotaRoot = "/zookeeper/quota";
export const limitNodeName = "zookeeper_limits";
export const statNodeName = "zookeeper_stats";

/** Returns the path of the znode that stores the quota limits for `path`. */
export function limitsPath(path: string): string {
  return `${quotaRoot}${path}/${limitNodeName}`;
}

/** Returns the path of the znode that stores the quota usage for `path`. */
export function statsPath(path: string): string {
  return `${quotaRoot}${path}/${statNodeName}`;
}

/** Returns the path that a quota applies to. `quotaPath` must start with `quotaRoot`. */
export function trimQuotaPath(quotaPath: string): string {
  return quotaPath.slice(quotaRoot.length);
}
