// Faults of several steps, each of which brings about a history that single faults rarely do.
import type { SimulatedClient } from "../clients/simulatedClient.ts";
import type { Cluster } from "../cluster.ts";

/**
 * The others elect a new leader while the old one notices nothing. It is partitioned, perhaps with a follower, or paused. Its
 * clients only ping until the others have written, and then sync.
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
  // The writes in flight are answered first.
  cluster.later(50, () => {
    cluster.isolate(minority, idleMs + random.below(4000));
    for (const sid of cluster.othersThan(...minority)) cluster.process(sid)?.dropConnections();
    if (random.chance(0.5)) cluster.pause(leader, idleMs + random.below(600));
  });
}

/**
 * Some followers fall behind. Then the leader has only those, and sends them what the absent ones have. All servers fail in
 * the middle of that, and the two groups meet without the leader. What the first group has acknowledged must be there.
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
 * A leader logs what nobody else has. After all servers have failed, it is elected with that, and fails again before anybody
 * has followed it. The others continue without it, and what it brings back must be truncated.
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
      // By then they have elected another leader, which has proposed little or nothing.
      cluster.later(200 + random.below(250), () => cluster.restart(leader));
    });
  });
}

/**
 * A minority falls behind, so that the newest writes are on a bare majority. Then `harm` hits one server of that majority,
 * and the rest of it is away for a while. The harmed server and the minority must not continue without those writes.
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
  // A new epoch begins a new log.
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
