// Multi-step faults that make a session move, end or upgrade while its requests are in flight.
import type { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import { encodeConnectRequest } from "../../../harness/coreFrames.ts";
import type { ClientSession } from "../clients/clientSession.ts";
import type { SimulatedClient } from "../clients/simulatedClient.ts";
import { ClientTransport } from "../clients/transport.ts";
import type { Cluster } from "../cluster.ts";

/** Time that a client gets to reconnect, or to complete a request, before the next step of a scenario. */
const clientStepMs = 40;

/** Runs one of the scenarios in this file. */
export function raceSessions(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const scenarios = [
    resumeDuringStall,
    delayForwardedRequests,
    delayForwardedRequests,
    stealSessions,
    renegotiateTimeouts,
  ];
  scenarios[cluster.random.nextInt(scenarios.length)](cluster, clients);
}

/**
 * Stalls all disks. Some clients write and then resume their sessions, possibly with another timeout. All
 * clients then read or sync, which must wait for those writes.
 */
function resumeDuringStall(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random, time } = cluster;
  const leaderSid = cluster.getLeaderSid();
  const stallMs = 4 * clientStepMs + random.nextInt(300);
  cluster.disksStalledUntilMs = Math.max(cluster.disksStalledUntilMs, time.nowMs + stallMs);
  for (const client of clients) {
    const { session } = client;
    const isWriter = random.chance(0.6);
    client.idle(stallMs);
    if (isWriter) client.repeat(random.chance(0.5) ? "ephemeral" : "set", 1 + random.nextInt(3));
    cluster.schedule(10, () => {
      if (random.chance(0.3)) session.changeTimeout(random.chance(0.7) ? 2 : 0.5);
      else session.reconnect(0, isWriter && random.chance(0.5) ? null : leaderSid);
    });
    cluster.schedule(2 * clientStepMs, () => client.repeat(isWriter ? "get" : "sync", 1));
  }
  cluster.schedule(stallMs, () => undefined);
}

/**
 * Delays everything that a learner sends to the leader until the sessions of its clients have expired. The
 * delayed writes, upgrades and lease requests arrive while the closes are pending, or after their commit.
 */
function delayForwardedRequests(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random, time } = cluster;
  const { minSessionTimeoutMs, tickTimeMs } = cluster.settings.server;
  const leaderSid = cluster.getLeaderSid();
  const learnerSid = random.shuffle(cluster.getSidsExcept(leaderSid)).at(0);
  if (learnerSid === undefined) return;
  // An expiry is rounded up to the next tick.
  const delayMs = minSessionTimeoutMs * 1.05 + tickTimeMs + clientStepMs;
  for (const client of clients) {
    client.session.replace(minSessionTimeoutMs, learnerSid);
    client.idle(3 * clientStepMs);
    const hasEphemeral = random.chance(0.6);
    if (hasEphemeral) cluster.schedule(clientStepMs, () => client.repeat("ephemeral", 1));
    cluster.schedule(2 * clientStepMs + 1, () => {
      client.repeat("ephemeral", 1);
      client.sendConflictingWrites(0.1);
      // A local session looks expired to the leader, because its upgrade is delayed.
      if (!hasEphemeral) cluster.schedule(5, () => client.session.reconnect(0, leaderSid));
      // A resume would keep the session alive.
      else cluster.schedule(5, () => client.session.pause(delayMs));
    });
  }
  cluster.schedule(2 * clientStepMs, () => {
    cluster.partition([learnerSid], [leaderSid], delayMs);
    if (random.chance(0.5)) return;
    cluster.schedule(minSessionTimeoutMs * 0.9, () => {
      const stallMs = delayMs - minSessionTimeoutMs * 0.9 + clientStepMs;
      cluster.disksStalledUntilMs = Math.max(cluster.disksStalledUntilMs, time.nowMs + stallMs);
    });
  });
  cluster.schedule(3 * clientStepMs + delayMs, () => undefined);
}

/** Resumes new sessions with another timeout while they may still be local, and then upgrades them. */
function renegotiateTimeouts(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random } = cluster;
  for (const client of clients) {
    const { session } = client;
    session.replace(session.timeoutMs, cluster.pickRandomSid());
    client.idle(3 * clientStepMs);
    cluster.schedule(clientStepMs, () => session.changeTimeout(random.chance(0.6) ? 2 : 0.5));
    cluster.schedule(2 * clientStepMs, () => client.repeat("ephemeral", 1));
  }
}

/**
 * Delivers a connection attempt that each client has abandoned, which moves the session away from the
 * connected client. The client then writes or closes its session through its previous server.
 */
function stealSessions(cluster: Cluster, clients: readonly SimulatedClient[]): void {
  const { random } = cluster;
  for (const client of clients) {
    const { session } = client;
    // The previous server would soon disconnect a session with ephemeral znodes, so prefer a new session.
    if (random.chance(0.6)) session.replace(session.timeoutMs, cluster.pickRandomSid());
    client.idle(2 * clientStepMs);
    cluster.schedule(clientStepMs, () => sendAbandonedHandshake(cluster, session));
    cluster.schedule(clientStepMs + random.nextInt(10), () => {
      if (random.chance(0.5)) client.sendConflictingWrites(0.3);
      else if (session.state === "connected" && !session.isPaused) session.close();
    });
  }
}

function sendAbandonedHandshake(cluster: Cluster, session: ClientSession): void {
  const { random, time } = cluster;
  const sid = random.shuffle(cluster.getSidsExcept(session.sid ?? 0n)).at(0);
  if (sid === undefined || session.state !== "connected" || session.isReadOnly) return;
  const process = cluster.getProcess(sid);
  const core = process?.core ?? null;
  if (process === null || core === null || process.pausedUntilMs > time.nowMs) return;
  const origin = { remoteAddress: session.address, remotePort: 1, secure: false, authIds: [] };
  let connection = null as ClientConnection | null;
  process.handleInput(() => (connection = core.accept(origin)));
  if (connection === null) return;
  const transport = new ClientTransport(process, core, connection, time, random);
  const { id, password, timeoutMs } = session;
  transport.send(encodeConnectRequest({ sessionId: id, passwd: password, timeOut: timeoutMs }));
  cluster.schedule(clientStepMs, () => transport.end());
}
