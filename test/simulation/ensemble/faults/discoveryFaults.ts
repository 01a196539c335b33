// Faults inside the discovery phase, which otherwise ends within milliseconds of an election.
import type { SimulatedClient } from "../clients/simulatedClient.ts";
import type { Cluster } from "../cluster.ts";

const pollIntervalMs = 1;
const maxWaitMs = 1500;

/** Calls `onFound` with the first server that satisfies `predicate`, or with null after `maxWaitMs`. */
function waitForServer(
  cluster: Cluster,
  predicate: (sid: bigint) => boolean,
  onFound: (sid: bigint | null) => void,
  deadlineMs = cluster.time.nowMs + maxWaitMs,
): void {
  const sid = cluster.sids.find(predicate) ?? null;
  if (sid !== null || cluster.time.nowMs >= deadlineMs) return onFound(sid);
  cluster.schedule(pollIntervalMs, () => waitForServer(cluster, predicate, onFound, deadlineMs));
}

function isElected(cluster: Cluster, sid: bigint): boolean {
  return cluster.getProcess(sid)?.peer?.leader?.server === null;
}

/**
 * Forces an election, and then repeatedly interrupts a server that is storing an epoch. The servers end up
 * with different accepted epochs, acknowledge an epoch again, or are offered an older one.
 */
export function interruptDiscovery(cluster: Cluster): void {
  const { random, settings } = cluster;
  const fileName = random.chance(0.8) ? "acceptedEpoch.tmp" : "currentEpoch.tmp";
  const isLeaderTargeted = random.chance(0.5);
  const isStoringEpoch = (sid: bigint): boolean =>
    isElected(cluster, sid) === isLeaderTargeted &&
    cluster.getProcess(sid)?.disk.getFile(settings.storage.dirs.snapshots, fileName) !== undefined;
  const interrupt = (remainingCount: number): void =>
    waitForServer(cluster, isStoringEpoch, (sid) => {
      if (sid === null) return;
      cluster.trace(sid, `interrupted while writing ${fileName}`);
      const process = cluster.getProcess(sid);
      process?.dropConnections();
      // The write takes less than 4 ms. A server that stays away misses the epoch that the others choose.
      const downtimeMs = remainingCount === 0 && random.chance(0.6) ? 1500 : 1;
      if (isLeaderTargeted || random.chance(0.3))
        cluster.schedule(4, () => cluster.killAndRestart(sid, downtimeMs));
      if (remainingCount > 0) cluster.schedule(5, () => interrupt(remainingCount - 1));
    });
  cluster.killAndRestart(cluster.getLeaderSid(), random.chance(0.5) ? 1 : 2000);
  interrupt(random.nextInt(4));
}

/** Lets the leader log transactions that no other server has, kills it, and calls `onKilled`. */
function killLeaderAhead(
  cluster: Cluster,
  clients: readonly SimulatedClient[],
  onKilled: (leaderSid: bigint) => void,
): void {
  const leaderSid = cluster.getLeaderSid();
  for (const { session } of clients) session.reconnect(0, leaderSid);
  cluster.schedule(40, () => {
    cluster.isolate([leaderSid], 20);
    for (const client of clients) client.repeat("set", 2);
  });
  cluster.schedule(59, () => {
    for (const sid of cluster.getSidsExcept(leaderSid)) cluster.getProcess(sid)?.dropConnections();
    cluster.kill(leaderSid);
    onKilled(leaderSid);
  });
}

/**
 * Restarts all servers when a new epoch has begun but has no transaction. In the next election, the former
 * leader has the highest zxid, but an older epoch.
 */
export function crashInEmptyEpoch(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const isEstablished = (sid: bigint): boolean => cluster.getProcess(sid)?.core?.role.kind === "leader";
  killLeaderAhead(cluster, clients, () =>
    waitForServer(cluster, isEstablished, () =>
      cluster.sids.forEach((sid) => cluster.killAndRestart(sid, 50)),
    ),
  );
}

/**
 * Restarts a former leader when the other servers have elected its successor. Their disks are slow, so its
 * ACKEPOCH arrives first and is ahead of the new leader.
 */
export function returnDuringDiscovery(
  cluster: Cluster,
  clients: readonly SimulatedClient[],
  injectFault: (sid: bigint) => void,
): void {
  killLeaderAhead(cluster, clients, (leaderSid) => {
    waitForServer(
      cluster,
      (sid) => isElected(cluster, sid),
      (newLeaderSid) => {
        if (newLeaderSid === null) return cluster.restart(leaderSid);
        const followerSids = cluster.getSidsExcept(leaderSid, newLeaderSid);
        for (const sid of followerSids) cluster.slowDiskSids.add(sid);
        cluster.schedule(500, () => followerSids.forEach((sid) => cluster.slowDiskSids.delete(sid)));
        // A server that returns without its data must not complete the new leader's quorum either.
        if (cluster.random.chance(0.3)) injectFault(leaderSid);
        cluster.schedule(3, () => cluster.restart(leaderSid));
      },
    );
  });
}
