import { again } from "./lostAnswers.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { UnimplementedError } from "./zooKeeperErrors.ts";

/** Deletes the session's ephemeral znodes that a recipe has already released. */
type Cleanup = (zk: ZooKeeper, ephemerals: Promise<readonly string[]>) => Promise<void>;

const cleanupsBySession = new WeakMap<ZooKeeper, Set<Cleanup>>();

/**
 * Runs `cleanup` after each reconnect. Restoring the servers from a backup brings back lock nodes that the
 * session deleted after the backup was taken. If the servers' zxid has already passed the client's, the
 * session survives and would hold those locks forever.
 */
export function cleanUpAfterReconnect(zk: ZooKeeper, cleanup: Cleanup): void {
  const known = cleanupsBySession.get(zk);
  if (known !== undefined) return void known.add(cleanup);
  const cleanups = new Set([cleanup]);
  cleanupsBySession.set(zk, cleanups);
  const stop = sessionOf(zk).onState((state) => {
    if (state !== "connected") return;
    // Let the requests that were queued while disconnected go first.
    const ephemerals = Promise.resolve().then(() => again(zk, () => zk.ephemerals()));
    // ZooKeeper before 3.6 closes the connection on this request, which would cause endless reconnects.
    ephemerals.catch((error: unknown) => error instanceof UnimplementedError && stop());
    // A failed cleanup is retried after the next reconnect.
    for (const each of cleanups) each(zk, ephemerals).catch(() => {});
  });
}
