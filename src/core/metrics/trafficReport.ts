import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { ServerView } from "./serverView.ts";
import { LoadCounts, type TrafficView } from "./trafficSampling.ts";

/** Maximum number of entries in each list of a report. */
const maxEntries = 20;

/** Request and byte counts in AdminServer JSON responses. */
export interface LoadJson {
  readonly reads: number;
  readonly writes: number;
  /** Total size of read replies. */
  readonly read_bytes: number;
  /** Total size of write requests. */
  readonly written_bytes: number;
  /** Number of error replies by code, such as `NOAUTH`. */
  readonly errors: Readonly<Record<string, number>>;
}

/**
 * The duration of the reporting period (at most five minutes) and the totals for all requests in that period.
 */
export interface TrafficJson extends LoadJson {
  readonly seconds: number;
}

export interface HotPathsJson extends TrafficJson {
  readonly paths: readonly ({ readonly path: string } & LoadJson)[];
  /** Totals per subtree. Each entry counts the requests for all descendants of its `path`. */
  readonly subtrees: readonly ({ readonly path: string } & LoadJson)[];
  readonly most_errors: HotPathsJson["paths"];
}

export interface TopClientsJson extends TrafficJson {
  readonly addresses: readonly ({ readonly address: string } & LoadJson)[];
  readonly sessions: readonly ({ readonly session: string; readonly address: string | null } & LoadJson)[];
  readonly most_errors: TopClientsJson["addresses"];
}

/**
 * Returns the response body for the hot_paths admin command: up to 20 paths and 20 subtrees that caused the
 * most load in the last few minutes. On a busy server, the counts are estimates.
 *
 *     { "seconds": 280, "reads": 90100, "writes": 420, "read_bytes": 9100000, "written_bytes": 52000,
 *       "paths": [
 *         { "path": "/app/conf", "reads": 81000, "writes": 3, "read_bytes": 8100000, "written_bytes": 9 }],
 *       "subtrees": [
 *         { "path": "/app", "reads": 90000, "writes": 400, "read_bytes": 9000000, "written_bytes": 50000 }] }
 *
 * @param toVisiblePath Returns the path itself if the caller is allowed to see it, or otherwise its nearest
 * visible
 *   ancestor. Requests are attributed to the returned path.
 */
export function getHotPaths(
  view: Pick<ServerView, "getTraffic">,
  toVisiblePath: (path: string) => string = (path) => path,
): HotPathsJson {
  const traffic = view.getTraffic();
  const { paths, subtrees } = traffic.counts;
  const countsByPath = new Map<string, LoadCounts>();
  for (const [path, pathCounts] of paths.getTop(Infinity)) {
    const visiblePath = toVisiblePath(path);
    const mergedCounts = countsByPath.get(visiblePath) ?? new LoadCounts();
    mergedCounts.merge(pathCounts);
    countsByPath.set(visiblePath, mergedCounts);
  }
  // Drop subtrees that the caller may not see. Their requests are already counted in their ancestors.
  const visibleSubtrees = subtrees.getTop(Infinity).filter(([path]) => toVisiblePath(path) === path);
  const toEntry = ([path, pathCounts]: [string, LoadCounts]): { path: string } & LoadJson => ({
    path,
    ...toLoadJson(pathCounts),
  });
  const sortedPaths = Array.from(countsByPath).sort(([, a], [, b]) => b.load - a.load);
  return {
    ...summarizeTraffic(traffic),
    paths: sortedPaths.slice(0, maxEntries).map(toEntry),
    subtrees: visibleSubtrees.slice(0, maxEntries).map(toEntry),
    most_errors: selectMostErrors(sortedPaths).map(toEntry),
  };
}

/**
 * Returns the response body for the top_clients admin command: up to 20 addresses and 20 sessions that caused
 * the most load in the last few minutes. On a busy server, the counts are estimates.
 *
 *     { "seconds": 280, "reads": 90100, "writes": 420, "read_bytes": 9100000, "written_bytes": 52000,
 *       "addresses": [
 *         { "address": "10.0.0.7", "reads": 80000, "writes": 0, "read_bytes": 8000000, "written_bytes": 0 }],
 *       "sessions": [{ "session": "0x100004f9e930000", "address": "10.0.0.7",
 *                      "reads": 80000, "writes": 0, "read_bytes": 8000000, "written_bytes": 0 }] }
 */
export function getTopClients(view: Pick<ServerView, "getTraffic">): TopClientsJson {
  const traffic = view.getTraffic();
  const { addresses, sessions } = traffic.counts;
  const toEntry = ([address, clientCounts]: [string, LoadCounts]): { address: string } & LoadJson => ({
    address,
    ...toLoadJson(clientCounts),
  });
  return {
    ...summarizeTraffic(traffic),
    addresses: addresses.getTop(maxEntries).map(toEntry),
    sessions: sessions.getTop(maxEntries).map(([id, clientCounts]) => ({
      session: formatHex(id),
      address: clientCounts.address,
      ...toLoadJson(clientCounts),
    })),
    most_errors: selectMostErrors(addresses.getTop(Infinity)).map(toEntry),
  };
}

/** A failing application often causes too little load to be in the other lists. */
function selectMostErrors(entries: readonly [string, LoadCounts][]): [string, LoadCounts][] {
  return entries
    .filter(([, { errorCount }]) => errorCount > 0)
    .sort(([, a], [, b]) => b.errorCount - a.errorCount)
    .slice(0, maxEntries);
}

function summarizeTraffic({ durationMs, counts }: TrafficView): TrafficJson {
  return { seconds: Math.round(durationMs / 1000), ...toLoadJson(counts.total) };
}

function toLoadJson({ reads, writes, readBytes, writtenBytes, countByError }: LoadCounts): LoadJson {
  const errors = Object.fromEntries(countByError ?? []);
  return { reads, writes, read_bytes: readBytes, written_bytes: writtenBytes, errors };
}
