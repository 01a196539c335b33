import { effect, signal } from "@preact/signals";
import type { Stat } from "../../../protocol/records/client.ts";
import type { AclEntry, ZooKeeper } from "../../client/browser/browserClient.ts";
import { limitsPath, statsPath } from "../../core/tree/quota/quotaPaths.ts";
import { StatsTrack } from "../../core/tree/quota/statsTrack.ts";
import { errorText } from "../../core/thrown.ts";
import { isGzip, unpacked, unpackedBytesMax } from "../bulk/gzip.ts";
import { chosenPath } from "../pageRoute.ts";
import { keepReading } from "../followZnode.ts";
import { zk } from "../pageSession.ts";

/** Whether the znode holds gzip, and if so whether the data are what is in it, or why not. */
export type Gzip = "none" | "unpacked" | "damaged" | "too large";

interface Content {
  readonly data: Uint8Array;
  readonly gzip: Gzip;
}

/** What the server has said about the chosen znode. */
export interface ShownZnode {
  readonly path: string;
  readonly isMissing: boolean;
  /** Null if there is no such znode, or if its ACL hides it. */
  readonly stat: Stat | null;
  /** The data, or why they cannot be read. */
  readonly data: Uint8Array | string;
  readonly gzip: Gzip;
  readonly acl: readonly AclEntry[] | string;
  readonly quota: { readonly limits: StatsTrack; readonly used: StatsTrack } | null;
}

/** No watch tells of a new ACL, or of how much of a quota is used. */
const unwatchedMs = 5000;

/**
 * The znode that the address names, as it is now: a watch keeps it right. While another one is being read, it
 * is still the former.
 */
export const shownZnode = signal<ShownZnode | null>(null);

/** Shows what the page has written itself, without waiting for the watch. */
export function showSaved(path: string, content: Content, stat: Stat): void {
  const now = shownZnode.value;
  if (now?.path === path && (now.stat === null || now.stat.mzxid < stat.mzxid))
    shownZnode.value = { ...now, ...content, stat };
}

/** Follows the address while the tree is shown. Returns a function that ends it. */
export function followChosen(): () => void {
  return effect(() => {
    const session = zk.value;
    const path = chosenPath.value;
    // Somebody has logged out, and the next reader may not know these data.
    if (session === null) return void (shownZnode.value = null);
    let isCurrent = true;
    let known: ShownZnode | null = null;
    const reading = keepReading(session, path, async () => {
      known = await readZnode(session, path, known);
      if (isCurrent) shownZnode.value = known;
    });
    const timer = setInterval(() => reading.again(), unwatchedMs);
    return () => {
      isCurrent = false;
      clearInterval(timer);
      reading.end();
    };
  });
}

/**
 * Reads a znode. Data and ACL that `known` has already are not read again because a child has come or gone.
 */
async function readZnode(session: ZooKeeper, path: string, known: ShownZnode | null): Promise<ShownZnode> {
  const quota = readQuota(session, path);
  if (known !== null && known.stat !== null) {
    const stat = await session.exists(path).catch(() => null);
    if (stat?.mzxid === known.stat.mzxid && stat.aversion === known.stat.aversion)
      return { ...known, stat, quota: await quota };
  }
  const [found, acl, stat] = await Promise.all([
    session.get(path).catch(errorText),
    session.getAcl(path).catch(errorText),
    session.exists(path).catch(errorText),
  ]);
  return {
    path,
    isMissing: stat === null,
    stat: typeof stat === "string" ? null : typeof found === "string" ? stat : found.stat,
    ...(typeof found === "string" ? { data: found, gzip: "none" } : await contentOf(found.data)),
    acl: typeof acl === "string" ? acl : acl.acl,
    quota: await quota,
  };
}

/** Unpacks gzip, which Curator writes. */
export async function contentOf(stored: Uint8Array): Promise<Content> {
  const plain = isGzip(stored) ? await unpacked(stored, unpackedBytesMax) : "none";
  return typeof plain === "string" ? { data: stored, gzip: plain } : { data: plain, gzip: "unpacked" };
}

async function readQuota(session: ZooKeeper, path: string): Promise<ShownZnode["quota"]> {
  const [limits, used] = await Promise.all([
    session.get(limitsPath(path)).catch(() => null),
    session.get(statsPath(path)).catch(() => null),
  ]);
  if (limits === null) return null;
  return { limits: StatsTrack.parse(limits.data), used: StatsTrack.parse(used?.data ?? null) };
}
