import { formatHex } from "../../../protocol/longs.ts";
import { Tally } from "./heavyHitters.ts";
import type { ServerView } from "./serverView.ts";
import type { TrafficView } from "./trafficSampling.ts";

/** Maximum number of entries in each list. */
const shownMax = 20;

/** Request and byte counts in AdminServer JSON responses. */
export interface TallyJson {
  readonly reads: number;
  readonly writes: number;
  /** Total size of read replies. */
  readonly read_bytes: number;
  /** Total size of write requests. */
  readonly written_bytes: number;
}

/** The period that the lists cover (at most five minutes) and the totals for all requests in that period. */
export interface TrafficJson extends TallyJson {
  readonly seconds: number;
}

export interface HotPathsJson extends TrafficJson {
  readonly paths: readonly ({ readonly path: string } & TallyJson)[];
  /** Requests for znodes anywhere below `path`. */
  readonly subtrees: readonly ({ readonly path: string } & TallyJson)[];
}

export interface TopClientsJson extends TrafficJson {
  readonly addresses: readonly ({ readonly address: string } & TallyJson)[];
  readonly sessions: readonly ({ readonly session: string; readonly address: string | null } & TallyJson)[];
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
 * @param shown Returns the path itself if the caller is allowed to see it, or otherwise its nearest visible
 *   ancestor. Requests are attributed to the returned path.
 */
export function hotPaths(
  view: Pick<ServerView, "traffic">,
  shown: (path: string) => string = (path) => path,
): HotPathsJson {
  const traffic = view.traffic();
  const { paths, subtrees } = traffic.counts;
  const tallies = new Map<string, Tally>();
  for (const [path, tally] of paths.top(Infinity)) {
    const name = shown(path);
    const sum = tallies.get(name) ?? new Tally();
    sum.merge(tally);
    tallies.set(name, sum);
  }
  // Drop hidden subtrees, whose requests are already included in their ancestors' counts.
  const known = subtrees.top(Infinity).filter(([path]) => shown(path) === path);
  const listed = ([path, tally]: [string, Tally]): { path: string } & TallyJson => ({
    path,
    ...tallied(tally),
  });
  const most = Array.from(tallies).sort(([, a], [, b]) => b.load - a.load);
  return {
    ...summary(traffic),
    paths: most.slice(0, shownMax).map(listed),
    subtrees: known.slice(0, shownMax).map(listed),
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
export function topClients(view: Pick<ServerView, "traffic">): TopClientsJson {
  const traffic = view.traffic();
  const { addresses, sessions } = traffic.counts;
  return {
    ...summary(traffic),
    addresses: addresses.top(shownMax).map(([address, tally]) => ({ address, ...tallied(tally) })),
    sessions: sessions
      .top(shownMax)
      .map(([id, tally]) => ({ session: formatHex(id), address: tally.address, ...tallied(tally) })),
  };
}

function summary({ spanMs, counts }: TrafficView): TrafficJson {
  return { seconds: Math.round(spanMs / 1000), ...tallied(counts.total) };
}

function tallied({ reads, writes, readBytes, writtenBytes }: Tally): TallyJson {
  return { reads, writes, read_bytes: readBytes, written_bytes: writtenBytes };
}
