import { effect, signal } from "@preact/signals";
import type { Stat } from "../../../../protocol/records/client.ts";
import type { AclEntry, ZooKeeper } from "../../../client/browser/browserClient.ts";
import { getLimitsPath, getStatsPath, StatsTrack } from "../../../core/tree/quota/statsTrack.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { decompress, isGzip, maxDecompressedBytes } from "../bulk/gzip.ts";
import { currentPath } from "../router.ts";
import { onLogout, zk } from "../session.ts";
import { refreshOnChange } from "../znodeWatch.ts";

/** Whether the znode's data is gzip-compressed and, if so, the result of decompressing it. */
export type GzipStatus = "none" | "unpacked" | "damaged" | "too large";

interface ZnodeContent {
  readonly data: Uint8Array;
  readonly gzip: GzipStatus;
}

/** The data and metadata of the current znode. */
export interface ZnodeDetails {
  readonly path: string;
  readonly isMissing: boolean;
  /** Null if the znode does not exist or its ACL denies access. */
  readonly stat: Stat | null;
  /** The data, or an error message if it cannot be read. */
  readonly data: Uint8Array | string;
  readonly gzip: GzipStatus;
  readonly acl: readonly AclEntry[] | string;
  readonly quota: { readonly limits: StatsTrack; readonly usage: StatsTrack } | null;
}

/**
 * Interval for polling the current znode. The watch is not enough, because it does not fire for ACL changes
 * or quota usage.
 */
const pollIntervalMs = 5000;

/**
 * The znode in the current route, kept up to date by a watch. After navigation, the signal holds the previous
 * znode until the new znode has loaded.
 */
export const currentZnode = signal<ZnodeDetails | null>(null);

onLogout(() => (currentZnode.value = null));

/** Displays the console's own write immediately, without waiting for the watch. */
export function applySavedData(path: string, content: ZnodeContent, stat: Stat): void {
  const znode = currentZnode.value;
  if (znode?.path === path && (znode.stat === null || znode.stat.mzxid < stat.mzxid))
    currentZnode.value = { ...znode, ...content, stat };
}

/**
 * Keeps `currentZnode` in sync with the route while the tree view is open. Returns a function that stops
 * watching.
 */
export function watchCurrentZnode(): () => void {
  return effect(() => {
    const session = zk.value;
    const path = currentPath.value;
    if (session === null) return undefined;
    let isActive = true;
    let cachedZnode: ZnodeDetails | null = null;
    const refresher = refreshOnChange(session, path, async () => {
      cachedZnode = await loadZnode(session, path, cachedZnode);
      if (isActive) currentZnode.value = cachedZnode;
    });
    const pollTimer = setInterval(() => refresher.refresh(), pollIntervalMs);
    return () => {
      isActive = false;
      clearInterval(pollTimer);
      refresher.stop();
    };
  });
}

/** Reads a znode. If only its children have changed, the data and ACL from `cachedZnode` are reused. */
async function loadZnode(
  session: ZooKeeper,
  path: string,
  cachedZnode: ZnodeDetails | null,
): Promise<ZnodeDetails> {
  const quotaPromise = readQuota(session, path);
  if (cachedZnode !== null && cachedZnode.stat !== null) {
    const stat = await session.exists(path).catch(() => null);
    if (stat?.mzxid === cachedZnode.stat.mzxid && stat.aversion === cachedZnode.stat.aversion)
      return { ...cachedZnode, stat, quota: await quotaPromise };
  }
  const [dataResult, aclResult, stat] = await Promise.all([
    session.get(path).catch(getErrorMessage),
    session.getAcl(path).catch(getErrorMessage),
    session.exists(path).catch(getErrorMessage),
  ]);
  return {
    path,
    isMissing: stat === null,
    stat: typeof stat === "string" ? null : typeof dataResult === "string" ? stat : dataResult.stat,
    ...(typeof dataResult === "string"
      ? { data: dataResult, gzip: "none" }
      : await decodeContent(dataResult.data)),
    acl: typeof aclResult === "string" ? aclResult : aclResult.acl,
    quota: await quotaPromise,
  };
}

/** Decompresses the data if it is gzip-compressed, for example by Curator's compression option. */
export async function decodeContent(rawData: Uint8Array): Promise<ZnodeContent> {
  const result = isGzip(rawData) ? await decompress(rawData, maxDecompressedBytes) : "none";
  return typeof result === "string" ? { data: rawData, gzip: result } : { data: result, gzip: "unpacked" };
}

async function readQuota(session: ZooKeeper, path: string): Promise<ZnodeDetails["quota"]> {
  const [limits, usage] = await Promise.all([
    session.get(getLimitsPath(path)).catch(() => null),
    session.get(getStatsPath(path)).catch(() => null),
  ]);
  if (limits === null) return null;
  return { limits: StatsTrack.parse(limits.data), usage: StatsTrack.parse(usage?.data ?? null) };
}
