// Multi-step fault scenarios for states that independent random faults rarely reach.
import type { SimulatedClient } from "../clients/simulatedClient.ts";
import type { Cluster } from "../cluster.ts";
import { generateCleanupRace, generateExpiredZnode } from "../workloads/cleanupRaces.ts";

/**
 * Makes the majority elect a new leader without the old leader noticing. The old leader is partitioned,
 * possibly with a follower, and may also be paused. Clients on the minority side stay idle until the majority
 * has committed writes, and then send a sync.
 */
export function deposeLeader(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random, sids } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const minoritySids = [
    leaderSid,
    ...cluster.getSidsExcept(leaderSid).slice(0, random.nextInt(Math.floor(sids.length / 2))),
  ];
  const idleMs = 700 + random.nextInt(1200);
  for (const client of clients) if (minoritySids.includes(client.session.sid ?? 0n)) client.idle(idleMs);
  // Let the in-flight writes complete first.
  cluster.schedule(50, () => {
    separateFromMajority(cluster, minoritySids, idleMs + random.nextInt(4000));
    if (random.chance(0.5)) cluster.pause(leaderSid, idleMs + random.nextInt(600));
  });
}

/**
 * Crashes all servers while lagging followers are catching up:
 * 1. Half of the followers are partitioned and fall behind.
 * 2. The other half is partitioned instead, and the lagging followers start to sync with the leader.
 * 3. All servers crash during that sync, and the followers restart before the leader.
 * Every transaction that the lagging followers acknowledged must survive.
 */
export function crashDuringCatchUp(cluster: Cluster): void {
  const { random } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const otherSids = cluster.getSidsExcept(leaderSid);
  if (random.chance(0.5)) otherSids.reverse();
  const lagMs = 1000 + random.nextInt(2000);
  const catchUpMs = 220 + random.nextInt(500);
  cluster.isolate(otherSids.slice(0, otherSids.length / 2), lagMs);
  cluster.schedule(lagMs, () => {
    cluster.isolate(otherSids.slice(otherSids.length / 2), catchUpMs);
    cluster.killAndRestart(leaderSid, 1);
  });
  cluster.schedule(lagMs + catchUpMs, () => {
    cluster.killAndRestart(leaderSid, 4000);
    for (const sid of otherSids) cluster.killAndRestart(sid, 1);
  });
}

/**
 * Makes a leader log transactions that no other server has, then crashes all servers. The old leader is
 * reelected because its log is the longest, but crashes again before any follower has synced. The remaining
 * servers elect a new leader, so the extra transactions must be truncated when the old leader rejoins.
 */
export function crashLeaderBeforeSync(cluster: Cluster): void {
  const { random, network } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const otherSids = cluster.getSidsExcept(leaderSid);
  const isolationMs = 100 + random.nextInt(500);
  cluster.isolate([leaderSid], isolationMs + 1);
  cluster.schedule(isolationMs, () => {
    for (const sid of cluster.sids) cluster.kill(sid);
    network.maxExtraDelayMs = 150;
    for (const sid of [leaderSid, ...otherSids.slice(0, otherSids.length / 2)]) cluster.restart(sid);
    cluster.schedule(300 + random.nextInt(400), () => {
      network.maxExtraDelayMs = 0;
      cluster.kill(leaderSid);
      for (const sid of otherSids) cluster.restart(sid);
      // Restart the old leader after a new leader is elected, but before the new leader has proposed many
      // transactions.
      cluster.schedule(200 + random.nextInt(250), () => cluster.restart(leaderSid));
    });
  });
}

/**
 * Lets a minority fall behind so that only a bare majority has the newest writes. Then applies `injectFault`
 * to one up-to-date server and temporarily partitions the other up-to-date servers. The faulty server and the
 * lagging minority must not form a quorum that lacks those writes.
 */
export function injectFaultIntoBareMajority(cluster: Cluster, injectFault: (sid: bigint) => void): void {
  const { random, sids } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const otherSids = cluster.getSidsExcept(leaderSid);
  if (random.chance(0.5)) otherSids.reverse();
  const laggingSids = otherSids.slice(0, (sids.length - 1) >> 1);
  const upToDateSids = cluster.getSidsExcept(...laggingSids);
  const lagMs = 500 + random.nextInt(2500);
  cluster.isolate(laggingSids, lagMs + 1);
  // Sometimes force a new epoch, which starts a new log file.
  if (random.chance(0.5)) cluster.schedule(lagMs * random.next(), () => cluster.killAndRestart(leaderSid, 1));
  cluster.schedule(lagMs, () => {
    const targetSid = upToDateSids[random.nextInt(upToDateSids.length)];
    const { initLimit, tickTimeMs } = cluster.settings.peer;
    cluster.isolate(
      upToDateSids.filter((sid) => sid !== targetSid),
      random.nextInt(initLimit * tickTimeMs * 2.5),
    );
    injectFault(targetSid);
  });
}

/**
 * Like `injectFaultIntoBareMajority`, but the lagging minority is down, and restarts together with the faulty
 * follower. Traffic to the remaining servers is delayed, so they keep their roles, and the restarted servers
 * receive only the old votes that a new election connection repeats.
 */
export function restartUnnoticed(cluster: Cluster, injectFault: (sid: bigint) => void): void {
  const { random, sids } = cluster;
  const [targetSid, ...otherSids] = random.shuffle(cluster.getSidsExcept(cluster.getLeaderSid()));
  if (otherSids.length === 0) return;
  const laggingSids = otherSids.slice(0, (sids.length - 1) >> 1);
  for (const sid of laggingSids) cluster.kill(sid);
  cluster.schedule(100 + random.nextInt(500), () => {
    const restartedSids = [targetSid, ...laggingSids];
    cluster.partition(restartedSids, cluster.getSidsExcept(...restartedSids), 1000 + random.nextInt(3000));
    injectFault(targetSid);
    for (const sid of laggingSids) cluster.schedule(random.nextInt(600), () => cluster.restart(sid));
  });
}

/** Time that a client gets to reconnect, or to complete a request, before the next step of a scenario. */
const clientStepMs = 40;

/**
 * Makes a partitioned leader log so many uncommitted transactions that it is likely to start new logs. It
 * must delete those logs when it rejoins.
 */
export function floodIsolatedLeader(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const floodMs = 150;
  for (const { session } of clients) session.reconnect(0, leaderSid);
  cluster.schedule(clientStepMs, () => {
    cluster.isolate([leaderSid], floodMs);
    for (const client of clients) cluster.schedule(random.nextInt(floodMs), () => client.repeat("set", 35));
  });
  cluster.schedule(clientStepMs + floodMs - 1, () => {
    const { finalizeWaitMs = 200 } = cluster.settings.peer.election;
    const downtimeMs = finalizeWaitMs + 50 + random.nextInt(100);
    for (const sid of cluster.getSidsExcept(leaderSid)) cluster.getProcess(sid)?.dropConnections();
    cluster.kill(leaderSid);
    cluster.schedule(downtimeMs, () => cluster.restart(leaderSid));
    // After its first commit, the new leader would send a snapshot instead of TRUNC.
    for (const { session } of clients) session.pause(downtimeMs + clientStepMs);
  });
}

/**
 * Moves the clients to the leader and a minority of its learners, where they create ephemeral znodes and then
 * send only pings. The majority elects a new leader, which expires their sessions.
 */
export function strandClients(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random, settings } = cluster;
  const minoritySids = [cluster.getLeaderSid()];
  for (const sid of random.shuffle(cluster.getSidsExcept(...minoritySids)))
    if (cluster.isQuorum(new Set(cluster.getSidsExcept(sid, ...minoritySids)))) minoritySids.push(sid);
  const durationMs = settings.peer.syncLimit * settings.peer.tickTimeMs * (1 + random.next());
  for (const client of clients) {
    // Prefer a learner, because only large ensembles have one in the minority.
    const sid = minoritySids[random.chance(0.85) ? minoritySids.length - 1 : 0];
    // Only a short session expires before the old leader steps down.
    if (random.chance(0.5)) client.session.replace(2 * settings.peer.tickTimeMs, sid);
    else client.session.reconnect(0, sid);
    client.idle(durationMs);
    cluster.schedule(clientStepMs, () => client.repeat("ephemeral", 1));
  }
  cluster.schedule(2 * clientStepMs, () => separateFromMajority(cluster, minoritySids, durationMs));
}

/**
 * Makes the clients abandon connections whose close, and possibly their last writes, arrive much later. The
 * writes can also be delayed between a learner and the leader. After the clients have resumed their sessions,
 * the leader often fails once or twice, so that no leader knows which connection is current.
 */
export function abandonConnections(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const learnerSid = random.shuffle(cluster.getSidsExcept(leaderSid)).at(0) ?? leaderSid;
  const failLeader = (): void => cluster.killAndRestart(cluster.getLeaderSid(), 600);
  // Only a long session waits for the whole election.
  for (const { session } of clients)
    if (random.chance(0.8)) session.replace(cluster.settings.server.maxSessionTimeoutMs, learnerSid);
    else session.reconnect(0, learnerSid);
  cluster.schedule(clientStepMs, () => {
    // A learner that misses an election also misses the moves that follow it.
    const isLate = random.chance(0.3);
    const moveMs = isLate ? 350 : 5;
    if (isLate) {
      failLeader();
      cluster.isolate([learnerSid], moveMs + 2 * clientStepMs);
    } else if (random.chance(0.8)) {
      cluster.partition([learnerSid], [leaderSid], 1000);
      if (random.chance(0.7)) cluster.partition([leaderSid], [learnerSid], 1000);
    }
    const failureMs = moveMs + 2 * clientStepMs + random.nextInt(200);
    for (const client of clients) {
      // A write that arrives during the election is ahead of the client's next request.
      const stallMs = random.chance(0.7) ? failureMs : 500 + random.nextInt(2500);
      const stall = (): void => client.session.stallConnection(stallMs);
      const areWritesDelayed = random.chance(0.5);
      if (areWritesDelayed) stall();
      client.repeat("set", 1);
      // A write from the new connection would reveal the move to the learner.
      if (random.chance(0.7)) client.idle(failureMs + 500);
      cluster.schedule(moveMs, () => {
        if (!areWritesDelayed) stall();
        // A connection that outlives the election would claim the session before the abandoned one.
        const otherSid = random.shuffle(cluster.getSidsExcept(learnerSid)).at(0);
        client.session.reconnect(0, random.chance(0.5) ? cluster.getLeaderSid() : otherSid);
        cluster.schedule(clientStepMs, () => client.repeat("get", 1));
      });
    }
    if (random.chance(0.8))
      cluster.schedule(failureMs, () => {
        failLeader();
        const noticingSids = random.chance(0.7) ? cluster.sids : [learnerSid];
        for (const sid of noticingSids) cluster.getProcess(sid)?.dropConnections();
      });
  });
}

/**
 * Interrupts a learner while its clients have requests at every stage between forwarding and commit. Either the
 * learner loses its connection, or the leader fails. The learner can also miss the election, after it alone has
 * logged the last proposals. `injectFault` is applied to the learner just before the interruption.
 */
export function interruptWrites(
  cluster: Cluster,
  clients: readonly SimulatedClient[],
  injectFault?: (sid: bigint) => void,
): void {
  const { random } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const [learnerSid = leaderSid, ...otherSids] = random.shuffle(cluster.getSidsExcept(leaderSid));
  for (const { session } of clients) session.replace(cluster.settings.server.maxSessionTimeoutMs, learnerSid);
  cluster.schedule(clientStepMs, () => {
    const kind = random.nextInt(4);
    if (kind === 3) {
      // Let the requests of the workloads accumulate at a leader that never reads them.
      const pauseMs = 100 + random.nextInt(400);
      cluster.pause(leaderSid, pauseMs + 1);
      for (const client of clients) client.advanceWorkloads();
      return cluster.schedule(pauseMs, () => cluster.killAndRestart(leaderSid, 600));
    }
    if (kind === 0) for (const sid of [leaderSid, ...otherSids]) cluster.slowDiskSids.add(sid);
    if (kind === 1) cluster.partition([leaderSid], otherSids, 100);
    for (const client of clients) {
      if (random.chance(0.3)) client.repeat("sync", 1);
      client.repeat("set", 1 + random.nextInt(3));
      if (random.chance(0.1)) client.addCredentials();
    }
    cluster.schedule(random.next() * (kind === 0 ? 4 : 10), () => {
      injectFault?.(learnerSid);
      cluster.getProcess(learnerSid)?.dropConnections();
      if (kind === 0) cluster.schedule(300, () => cluster.slowDiskSids.clear());
      if (kind === 0 && random.chance(0.5)) return;
      for (const sid of otherSids) cluster.getProcess(sid)?.dropConnections();
      if (kind !== 1) return cluster.killAndRestart(leaderSid, 600);
      cluster.kill(leaderSid);
      cluster.schedule(800, () => cluster.restart(leaderSid));
      cluster.isolate([learnerSid], 300 + random.nextInt(400));
    });
  });
}

/**
 * Replaces a leader that keeps running, while its own clients write, or abandon their connections before or after
 * the election. The leader is paused, or cut off just before the sessions of stalled clients expire.
 */
export function replaceRunningLeader(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random, settings } = cluster;
  const { maxSessionTimeoutMs, tickTimeMs } = settings.server;
  const leaderSid = cluster.getLeaderSid();
  const otherSids = cluster.getSidsExcept(leaderSid);
  const electionMs = (settings.peer.election.finalizeWaitMs ?? 200) + 2 * clientStepMs;
  const elect = (): void => otherSids.forEach((sid) => cluster.getProcess(sid)?.dropConnections());
  for (const { session } of clients) session.replace(maxSessionTimeoutMs, leaderSid);
  if (random.chance(0.2)) {
    const expiredMs = maxSessionTimeoutMs + tickTimeMs;
    cluster.schedule(clientStepMs, () =>
      clients.forEach(({ session }) => session.stallConnection(expiredMs)),
    );
    cluster.schedule(maxSessionTimeoutMs, () =>
      cluster.isolate([leaderSid], tickTimeMs + 2 * clientStepMs + electionMs),
    );
    return cluster.schedule(expiredMs + 2 * clientStepMs, elect);
  }
  const pauseMs = electionMs + 3 * clientStepMs + random.nextInt(100);
  const moveAway = (client: SimulatedClient): void => {
    // The delayed write reaches the former leader before it steps down, or once it serves again.
    client.session.stallConnection(pauseMs + random.nextInt(2 * tickTimeMs));
    client.repeat("set", 1);
    client.idle(pauseMs + 2 * tickTimeMs);
    client.session.reconnect(0, random.shuffle(otherSids).at(0));
    cluster.schedule(clientStepMs, () => client.repeat(random.chance(0.5) ? "get" : "set", 1));
  };
  for (const client of clients) {
    const kind = random.nextInt(4);
    cluster.schedule(clientStepMs, () => {
      if (kind === 0) moveAway(client);
      else if (random.chance(0.5)) client.repeat("ephemeral", 1);
    });
    // Some of these writes reach the followers before the pause.
    if (kind > 0)
      cluster.schedule(3 * clientStepMs + random.nextInt(8) - 4, () =>
        client.repeat("set", 1 + random.nextInt(3)),
      );
    if (kind === 1) cluster.schedule(3 * clientStepMs + electionMs, () => moveAway(client));
  }
  cluster.schedule(3 * clientStepMs, () => {
    cluster.pause(leaderSid, pauseMs);
    cluster.schedule(random.nextInt(10), elect);
  });
}

/** Makes a learner synchronize again while the proposal that `propose` causes has no quorum. */
export function resyncDuring(
  cluster: Cluster,
  clients: readonly SimulatedClient[],
  propose: () => void,
): void {
  const leaderSid = cluster.getLeaderSid();
  const learnerSid = cluster.random.shuffle(cluster.getSidsExcept(leaderSid))[0];
  const durationMs = 2 * clientStepMs;
  cluster.partition(cluster.getSidsExcept(leaderSid, learnerSid), [leaderSid], durationMs);
  propose();
  cluster.getProcess(learnerSid)?.dropConnections();
  // A series waits for the replies to these writes.
  for (const client of clients) client.repeat("set", 1);
}

/** Cuts a learner off until the sessions of its clients have expired. They have ephemeral znodes, and only ping. */
export function isolateLearner(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { tickTimeMs } = cluster.settings.server;
  const learnerSid = cluster.random.shuffle(cluster.getSidsExcept(cluster.getLeaderSid()))[0];
  const timeoutMs = (4 + cluster.random.nextInt(7)) * tickTimeMs;
  const durationMs = timeoutMs + 2 * tickTimeMs;
  for (const client of clients) {
    client.session.replace(timeoutMs, learnerSid);
    client.idle(durationMs);
    cluster.schedule(clientStepMs, () => client.repeat("ephemeral", 1));
  }
  cluster.schedule(2 * clientStepMs, () => {
    cluster.isolate([learnerSid], durationMs);
    cluster.getProcess(learnerSid)?.dropConnections();
  });
}

/**
 * Lets a session expire while the leader waits for a quorum to confirm its resume. The client is paused,
 * because another attempt would restart the timeout. The confirmation arrives before the close is committed.
 */
export function expireDuringResume(cluster: Cluster, client: SimulatedClient): void {
  const { session } = client;
  const { minSessionTimeoutMs, tickTimeMs } = cluster.settings.server;
  const leaderSid = cluster.getLeaderSid();
  // An expiry is rounded up to the next tick.
  const durationMs = minSessionTimeoutMs + tickTimeMs + clientStepMs;
  session.replace(minSessionTimeoutMs, leaderSid);
  // A local session needs no confirmation, so upgrade it.
  cluster.schedule(clientStepMs, () => client.repeat("ephemeral", 1));
  cluster.schedule(2 * clientStepMs, () => {
    cluster.partition(cluster.getSidsExcept(leaderSid), [leaderSid], durationMs);
    session.reconnect(0, leaderSid);
    cluster.schedule(1, () => session.pause(durationMs));
  });
}

/** Slows down all disks, so that the conflicting writes and closes of all clients are pending together. */
export function overlapWrites(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const slowedSids = cluster.sids.filter((sid) => !cluster.slowDiskSids.has(sid));
  const durationMs = 300;
  for (const sid of slowedSids) cluster.slowDiskSids.add(sid);
  for (const client of [...clients, ...clients, ...clients])
    cluster.schedule(cluster.random.nextInt(durationMs), () => client.sendConflictingWrites(0.25));
  cluster.schedule(durationMs, () => slowedSids.forEach((sid) => cluster.slowDiskSids.delete(sid)));
}

/**
 * Stalls all disks until the leader's cleaner has run. The cleaner selects znodes from the committed tree,
 * while writes to these znodes, other conflicting writes and session closes are pending.
 */
export function overlapCleanup(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random, time } = cluster;
  const { containerCheckIntervalMs, prep } = cluster.settings.server;
  const stallMs = containerCheckIntervalMs + 100;
  for (const client of clients) {
    const names = [`${client.name}1`, `${client.name}2`];
    for (const name of names) client.sendAll(generateExpiredZnode(random, name, prep.extendedTypesEnabled));
    cluster.schedule(clientStepMs, () => {
      cluster.disksStalledUntilMs = time.nowMs + stallMs;
      for (const name of names) client.sendAll(generateCleanupRace(random, name));
      client.sendConflictingWrites(0.25);
    });
    // These writes can also follow a pending deletion.
    cluster.schedule(stallMs, () => client.sendAll(generateCleanupRace(random, names[0])));
  }
  cluster.schedule(clientStepMs + stallMs, () => undefined);
}

/** Partitions a minority from the majority. Only the majority notices immediately. */
function separateFromMajority(cluster: Cluster, minoritySids: readonly bigint[], durationMs: number): void {
  cluster.isolate(minoritySids, durationMs);
  for (const sid of cluster.getSidsExcept(...minoritySids)) cluster.getProcess(sid)?.dropConnections();
}
