import type { LastSeenZxid, WatchRequest } from "../steps.ts";
import { pickTargetPath, pickWatchPath } from "./paths.ts";
import { pick, pickWeighted } from "./pick.ts";
import type { ModelConn, Sequence } from "./sequence.ts";

export function generateAddWatch(sequence: Sequence, conn: ModelConn): WatchRequest {
  const { random } = sequence;
  const path = random.chance(0.9) ? pickWatchPath(sequence) : pickTargetPath(sequence);
  if (path !== null) conn.watchedPaths.push(path);
  return { op: "addWatch", path, mode: random.chance(0.95) ? random.nextInt(2) : pick(random, [-1, 2]) };
}

/** Generates a removeWatches or checkWatches request, usually for an existing watch. */
export function generateRemoveOrCheckWatches(sequence: Sequence, conn: ModelConn): WatchRequest {
  const { random } = sequence;
  const path =
    conn.watchedPaths.length > 0 && random.chance(0.8)
      ? pick(random, conn.watchedPaths)
      : pickTargetPath(sequence);
  const type = random.chance(0.95) ? 1 + random.nextInt(5) : pick(random, [0, 6]);
  return { op: random.chance(0.5) ? "removeWatches" : "checkWatches", path, type };
}

function pickWatchPaths(sequence: Sequence, watchedPaths: readonly string[]): readonly string[] | null {
  const { random } = sequence;
  if (random.chance(0.02)) return null;
  const count = random.nextInt(4);
  return Array.from({ length: count }, () =>
    watchedPaths.length > 0 && random.chance(0.7) ? pick(random, watchedPaths) : pickWatchPath(sequence),
  );
}

/**
 * Generates the setWatches request that a client sends after a reconnect to restore the watches of
 * `previousConn`.
 */
export function generateSetWatches(sequence: Sequence, previousConn: ModelConn): WatchRequest {
  const { random } = sequence;
  const lastSeenZxid = pickWeighted<LastSeenZxid>(random, [
    [80, { conn: previousConn.number }],
    [15, "zero"],
    [5, "ahead"],
  ]);
  const pickPaths = () => pickWatchPaths(sequence, previousConn.watchedPaths);
  const standardWatches = { seen: lastSeenZxid, data: pickPaths(), exist: pickPaths(), child: pickPaths() };
  if (random.chance(0.5)) return { op: "setWatches", ...standardWatches };
  return { op: "setWatches2", ...standardWatches, persistent: pickPaths(), recursive: pickPaths() };
}
