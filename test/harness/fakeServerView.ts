import { ServerMetrics } from "../../src/core/metrics/serverMetrics.ts";
import { BufferStats, ConnectionStats, ServerStats } from "../../src/core/metrics/serverStats.ts";
import type { ConnectionView, ServerConf, ServerView } from "../../src/core/metrics/serverView.ts";
import { TrafficSampler } from "../../src/core/metrics/trafficSampling.ts";

/** The session ID recorded in golden/4lw/standalone. */
export const recordedSessionId = 0x100004f9e930000n;
const expiryTimeMs = Date.UTC(2026, 10, 22, 23, 2, 15);

/**
 * Returns the two connections in golden/4lw/standalone: the four-letter command connection and the session's
 * connection.
 */
export function createRecordedConnections(): ConnectionView[] {
  const commandConnection = createConnectionView(50001, 0, 0n);
  commandConnection.stats.packetsReceived = 1;
  const sessionConnection = createConnectionView(50002, 1, recordedSessionId);
  // Reproduce the recorded connection stats: 61 requests, with latencies of 64 ms (max), 2.6 ms (average) and
  // 1 ms (last).
  sessionConnection.stats.updateForResponse(1, 1n, "CREA", 0, 64);
  for (let i = 0; i < 57; i++) sessionConnection.stats.updateForResponse(2, 2n, "PING", 0, 1);
  sessionConnection.stats.updateForResponse(0x3b, 0x22n, "GETD", 5218486, 5218487);
  sessionConnection.stats.packetsReceived = 61;
  sessionConnection.stats.packetsSent = 63;
  return [commandConnection, sessionConnection];
}

function createConnectionView(remotePort: number, interestOps: number, sessionId: bigint): ConnectionView {
  return {
    remoteAddress: "127.0.0.1",
    remotePort,
    isOnSecurePort: false,
    interestOps,
    outstandingRequests: 0,
    sessionId,
    sessionTimeoutMs: 10000,
    establishedMs: 1795388523995,
    stats: new ConnectionStats(),
  };
}

/** The configuration of the ZooKeeper server that produced the golden files. */
export const recordedConf: ServerConf = {
  clientPort: 2181,
  secureClientPort: -1,
  dataDir: "/srv/data/version-2",
  dataLogDir: "/srv/data/version-2",
  tickTime: 2000,
  maxClientCnxns: 60,
  minSessionTimeout: 4000,
  maxSessionTimeout: 40000,
  clientPortListenBacklog: -1,
  serverId: 0,
  quorum: null,
};

/** Returns a view of a server in the state recorded in golden/4lw/standalone, with `overrides` applied. */
export function createFakeServerView(overrides: Partial<ServerView> = {}): ServerView {
  const metrics = new ServerMetrics(() => 0.5);
  const stats = new ServerStats(metrics);
  stats.packetsReceived = 79;
  stats.packetsSent = 82;
  for (let i = 0; i < 65; i++) stats.updateLatency(i === 0 ? 64 : i === 1 ? 0 : i <= 42 ? 2 : 1, true);
  const connections = createRecordedConnections();
  return {
    mode: "standalone",
    stats,
    metrics,
    lastProcessedZxid: 0x22n,
    uptimeMs: 3628,
    nodeCount: 11,
    outstandingRequests: 0,
    connectionCount: 2,
    proposalStats: null,
    peerState: null,
    observerMasterId: null,
    digestLog: [],
    getConnections: () => connections,
    getConnectionsByExpiry: () => ({
      buckets: [
        { timeMs: expiryTimeMs, dueMs: 5222000, elements: connections.slice(1) },
        { timeMs: expiryTimeMs + 10000, dueMs: 5232000, elements: connections.slice(0, 1) },
      ],
      elementCount: 2,
    }),
    getSessions: () => ({
      local: null,
      global: {
        buckets: [{ timeMs: expiryTimeMs, dueMs: 5232000, elements: [recordedSessionId] }],
        elementCount: 1,
      },
    }),
    withIdentities() {
      return this;
    },
    canSeeNamespaces: true,
    getEphemeralsBySession: () => new Map([[recordedSessionId, ["/rec/s0/eph"]]]),
    getWatches: () => ({
      sessionsByPath: new Map([
        ["/rec/s0/none", [recordedSessionId]],
        ["/rec/s0/a", [recordedSessionId]],
      ]),
      pathsBySession: [{ sessionId: recordedSessionId, paths: ["/rec/s0/none", "/rec/s0/a"] }],
    }),
    getWatchCounts: () => ({ connections: 1, paths: 2, watches: 2 }),
    getConf: () => recordedConf,
    getEnsemble: () => null,
    lastSnapshotZxid: 0n,
    getDataDirSize: () => 67109358,
    getLogDirSize: () => 67109358,
    getGauges: () => [
      {
        ephemeralsCount: 1,
        globalSessions: 1,
        localSessions: 0,
        connectionDropProbability: 0,
        watchCount: 2,
        approximateDataSize: 123,
        openFileDescriptorCount: 61,
        maxFileDescriptorCount: 20000,
        outstandingTlsHandshake: 0,
      },
    ],
    getQuorumGauges: () => null,
    getQuotaGauges: () => [
      { countLimits: new Map(), bytesLimits: new Map(), countUsages: new Map(), bytesUsages: new Map() },
    ],
    getTraffic: () => new TrafficSampler(0).getView(0),
    resetConnectionStats: () => {
      for (const { stats: connectionStats } of connections) connectionStats.reset();
    },
    ...overrides,
  };
}

/** Returns a server view whose leader-specific values match golden/4lw/leader. */
export function createFakeLeaderView(): ServerView {
  const proposalStats = new BufferStats();
  for (const bytes of [36, 157, 48]) proposalStats.add(bytes);
  const leaderGauges = {
    learners: 3,
    syncedFollowers: 2,
    syncedNonVotingFollowers: 0,
    pendingSyncs: 0,
    leaderUptimeMs: 5000,
  };
  return createFakeServerView({
    mode: "leader",
    proposalStats,
    peerState: "leading - broadcast",
    lastProcessedZxid: 0x100000085n,
    nodeCount: 26,
    getQuorumGauges: () => ({ quorumSize: 4, syncedObservers: 1, leader: leaderGauges }),
    digestLog: [{ zxid: 0x100000080n, digest: 62383227094n, digestVersion: 2 }],
  });
}
