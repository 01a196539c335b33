// Multi-step faults, each of which produces a history that single faults rarely do.
import type { SimulatedClient } from "../clients/simulatedClient.ts";
import type { Cluster } from "../cluster.ts";

/**
 * Makes the majority elect a new leader without the old leader noticing. The old leader is partitioned,
 * possibly with a follower, or paused. Its clients only ping until the majority has committed writes, and
 * then sync.
 */
export function deposeLeader(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random, sids } = cluster;
  const leader = cluster.leaderSid();
  const minority = [
    leader,
    ...cluster.othersThan(leader).slice(0, random.below(Math.floor(sids.length / 2))),
  ];
  const idleMs = 700 + random.below(1200);
  for (const client of clients) if (minority.includes(client.session.sid ?? 0n)) client.idle(idleMs);
  // Let the in-flight writes complete first.
  cluster.later(50, () => {
    cluster.isolate(minority, idleMs + random.below(4000));
    for (const sid of cluster.othersThan(...minority)) cluster.process(sid)?.dropConnections();
    if (random.chance(0.5)) cluster.pause(leader, idleMs + random.below(600));
  });
}

/**
 * Lets some followers fall behind. The leader is then left with only those followers and sends them the
 * transactions that the absent followers have. All servers crash during that sync, and the two groups restart
 * without the leader. Everything that the first group acknowledged must survive.
 */
export function leapfrog(cluster: Cluster): void {
  const { random } = cluster;
  const leader = cluster.leaderSid();
  const others = cluster.othersThan(leader);
  if (random.chance(0.5)) others.reverse();
  const behindMs = 1000 + random.below(2000);
  const aheadMs = 220 + random.below(500);
  cluster.isolate(others.slice(0, others.length / 2), behindMs);
  cluster.later(behindMs, () => {
    cluster.isolate(others.slice(others.length / 2), aheadMs);
    cluster.killFor(leader, 1);
  });
  cluster.later(behindMs + aheadMs, () => {
    cluster.killFor(leader, 4000);
    for (const sid of others) cluster.killFor(sid, 1);
  });
}

/**
 * Makes a leader log transactions that no other server has. After all servers crash, that server is elected
 * because of those transactions, and crashes again before any follower has synced. The other servers continue
 * without it, so its extra transactions must be truncated when it returns.
 */
export function falseStart(cluster: Cluster): void {
  const { random, network } = cluster;
  const leader = cluster.leaderSid();
  const others = cluster.othersThan(leader);
  const isolatedMs = 100 + random.below(500);
  cluster.isolate([leader], isolatedMs + 1);
  cluster.later(isolatedMs, () => {
    for (const sid of cluster.sids) cluster.kill(sid);
    network.slowMs = 150;
    for (const sid of [leader, ...others.slice(0, others.length / 2)]) cluster.restart(sid);
    cluster.later(300 + random.below(400), () => {
      network.slowMs = 0;
      cluster.kill(leader);
      for (const sid of others) cluster.restart(sid);
      // By then, the other servers have elected a new leader, which has proposed little or nothing.
      cluster.later(200 + random.below(250), () => cluster.restart(leader));
    });
  });
}

/**
 * Lets a minority fall behind so that only a bare majority has the newest writes. `harm` is then applied to
 * one server of that majority, and the rest of the majority is partitioned for a while. The harmed server and
 * the minority must not continue without those writes.
 */
export function bareMajority(cluster: Cluster, harm: (sid: bigint) => void): void {
  const { random, sids } = cluster;
  const leader = cluster.leaderSid();
  const others = cluster.othersThan(leader);
  if (random.chance(0.5)) others.reverse();
  const behind = others.slice(0, (sids.length - 1) >> 1);
  const ahead = cluster.othersThan(...behind);
  const behindMs = 500 + random.below(2500);
  cluster.isolate(behind, behindMs + 1);
  // A new epoch starts a new log file.
  if (random.chance(0.5)) cluster.later(behindMs * random.next(), () => cluster.killFor(leader, 1));
  cluster.later(behindMs, () => {
    const victim = ahead[random.below(ahead.length)];
    const { initLimit, tickTimeMs } = cluster.settings.peer;
    cluster.isolate(
      ahead.filter((sid) => sid !== victim),
      random.below(initLimit * tickTimeMs * 2.5),
    );
    harm(victim);
  });
}
