import { getSession, type ZooKeeper } from "../zooKeeper.ts";

/*
 * Tracks the resources that a failed task may have leaked in its session. Recipes register their resources
 * here and unregister them on release. Ephemeral znodes and watches that the application creates directly
 * only increment `session.acquisitions`, because the session is not notified of their removal.
 */

const activeIdsByClient = new WeakMap<ZooKeeper, Set<number>>();
let lastAcquisitionId = 0;

/**
 * Registers a lock, a watch or a pending attempt to acquire either. Returns a function that unregisters it.
 */
export function trackAcquisition(zk: ZooKeeper): () => void {
  const id = ++lastAcquisitionId;
  const ids = (activeIdsByClient.get(zk) ?? new Set<number>()).add(id);
  activeIdsByClient.set(zk, ids);
  return () => void ids.delete(id);
}

/** Sends a recipe's request without incrementing the session's `acquisitions` count. */
export function sendUntracked<T>(zk: ZooKeeper, send: () => T): T {
  const session = getSession(zk);
  const { acquisitions } = session;
  try {
    return send();
  } finally {
    session.acquisitions = acquisitions;
  }
}

/** Returns a predicate that tests whether the session may still hold a resource acquired after this call. */
export function observeAcquisitions(zk: ZooKeeper): () => boolean {
  const session = getSession(zk);
  const [initialCount, startId] = [session.acquisitions, lastAcquisitionId];
  return () =>
    session.acquisitions > initialCount || [...(activeIdsByClient.get(zk) ?? [])].some((id) => id > startId);
}
