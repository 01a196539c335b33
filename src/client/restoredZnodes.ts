import { again } from "./lostAnswers.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { UnimplementedError } from "./zooKeeperErrors.ts";

/** Deletes those of a session's ephemeral znodes that a recipe has already released. */
type Cleanup = (zk: ZooKeeper, ephemerals: Promise<readonly string[]>) => Promise<void>;

const cleanupsBySession = new WeakMap<ZooKeeper, Set<Cleanup>>();

/**
 * Runs `cleanup` after each reconnect. Servers that were restored from a backup bring back lock nodes that
 * the session has deleted since. If their zxid has passed the client's by then, the session survives and
 * would keep those locks forever.
 */
export function cleanUpAfterReconnect(zk: ZooKeeper, cleanup: Cleanup): void {
  const known = cleanupsBySession.get(zk);
  if (known !== undefined) return void known.add(cleanup);
  const cleanups = new Set([cleanup]);
  cleanupsBySession.set(zk, cleanups);
  const stop = sessionOf(zk).onState((state) => {
    if (state !== "connected") return;
    // The requests that waited for the connection are sent first.
    const ephemerals = Promise.resolve().then(() => again(zk, () => zk.ephemerals()));
    // ZooKeeper before 3.6 closes the connection at this request, which would cause endless reconnects.
    ephemerals.catch((error: unknown) => error instanceof UnimplementedError && stop());
    // After a failure, the next reconnect tries again.
    for (const each of cleanups) each(zk, ephemerals).catch(() => {});
  });
}
