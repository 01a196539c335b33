import type { ZooKeeperServer } from "../../../../src/core/server/zooKeeperServer.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";

/**
 * Reads the status that an operator can query in any server state. Returns the values that contradict each
 * other.
 */
export function checkStatus({ peer, core }: SimulatedProcess): string[] {
  if (peer === null) return [];
  const contact = peer.contact();
  const pairs: Record<string, readonly [unknown, unknown]> = {
    "its role": [contact.state === "leading", peer.leader !== null],
    "its last zxid": [peer.lastZxid <= (core?.lastProcessedZxid ?? peer.lastZxid), true],
    "its observers": [
      (peer.observerMaster?.syncedObservers ?? 0) <= [...(peer.observerMaster?.learners ?? [])].length,
      true,
    ],
    ...(core === null ? {} : serverPairs(core)),
  };
  return Object.entries(pairs).flatMap(([what, [one, other]]) =>
    one === other ? [] : [`reports ${what} as ${String(one)} and as ${String(other)}`],
  );
}

function serverPairs({
  sessions,
  connections,
  watches,
  held,
}: ZooKeeperServer): Record<string, readonly [unknown, unknown]> {
  const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
  const byPath = [...watches.data.byPath()].flatMap((entry) => (entry === undefined ? [] : [entry]));
  const watchers = [...watches.data.byWatcher()].map(([watcher]) => watcher).filter(({ stale }) => !stale);
  const queuedCount = sum(sessions.buckets().map(({ elements }) => elements.size));
  return {
    "its connections": [held[0], connections.limits.count],
    "its sessions that can expire": [
      queuedCount <= Math.max(sessions.count, sessions.localCount + sessions.globalCount),
      true,
    ],
    "its data watches": [
      sum(byPath.map(([path]) => watches.data.watchersOf(path).filter(([{ stale }]) => !stale).length)),
      sum(watchers.map((watcher) => watches.data.countOf(watcher))),
    ],
  };
}
