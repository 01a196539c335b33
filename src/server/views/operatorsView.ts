import { resolve } from "node:path";
import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { ClientConnection } from "../../core/server/clients/clientConnection.ts";
import type { BufferStats } from "../../core/stats/bufferStats.ts";
import type { ExpiryBucket } from "../../core/sessions/expiryQueue.ts";
import type { Session } from "../../core/sessions/session.ts";
import type { Steps } from "../../core/steps.ts";
import type { ServerStorage } from "../../core/storage/storage.ts";
import type { WatchManager } from "../../core/watches/watchManager.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { quotaGauges } from "../../core/tree/quota/quotaGauges.ts";
import type {
  ConnectionView,
  EnsembleView,
  EphemeralsView,
  ExpiryView,
  Listed,
  QuorumConf,
  QuorumGauges,
  QuotaGauges,
  ServerConf,
  ServerGauges,
  ServerMode,
  ServerView,
  SessionsView,
  WatchCounts,
  WatchesView,
} from "../../core/stats/serverView.ts";
import { fileDescriptors, unknownDescriptors, type FileDescriptors } from "../limits/fileDescriptors.ts";
import type { ServerAddress } from "../runtime/serverAddress.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import { ensembleView } from "./ensembleView.ts";

/** The data sources that `OperatorsView` reads in addition to the core. */
export interface ViewSources {
  readonly context: ServerContext;
  readonly mode: ServerMode;
  readonly clients: { readonly address: ServerAddress; readonly outstandingTlsHandshakes: number };
  readonly storage: ServerStorage;
  /** When the server was started, on the monotonic clock. */
  readonly startedMs: number;
}

/** The operator-facing view of a server in one role (see serverView.ts). Each value is read on demand. */
export class OperatorsView implements ServerView {
  readonly #core: ZooKeeperServer;
  readonly #sources: ViewSources;
  readonly #asking: ClientConnection | null;

  /** @param asking The requesting connection. It is shown with no interest ops, as in ZooKeeper. */
  constructor(core: ZooKeeperServer, sources: ViewSources, asking: ClientConnection | null = null) {
    this.#core = core;
    this.#sources = sources;
    this.#asking = asking;
  }

  /** Returns a copy of this view for responding to `connection`. */
  askedBy(connection: ClientConnection): OperatorsView {
    return new OperatorsView(this.#core, this.#sources, connection);
  }

  get mode(): ServerMode | null {
    const { context, mode } = this.#sources;
    return context.life.isServing ? mode : null;
  }

  /**
   * Null on a standalone server, and on a read-only server, which reports nothing about its ensemble
   * (ReadOnlyZooKeeperServer).
   */
  get #peer(): QuorumPeer | null {
    const { context, mode } = this.#sources;
    return mode === "read-only" ? null : context.machines.peer;
  }

  get stats(): ServerView["stats"] {
    return this.#core.stats;
  }

  get metrics(): ServerView["metrics"] {
    return this.#core.metrics;
  }

  get lastProcessedZxid(): bigint {
    return this.#core.lastProcessedZxid;
  }

  get uptimeMs(): number {
    return Math.trunc(this.#core.clock.monotonicMs - this.#sources.startedMs);
  }

  get nodeCount(): number {
    return this.#core.tree.nodeCount;
  }

  get outstandingRequests(): number {
    return this.#core.outstanding.inProcess;
  }

  get connectionCount(): number {
    return this.#core.connections.size;
  }

  get proposalStats(): BufferStats | null {
    return this.#peer?.leader?.proposalStats ?? null;
  }

  get peerState(): string | null {
    const peer = this.#peer;
    return peer === null ? null : `${peer.contact().state} - broadcast`;
  }

  get observerMasterId(): number | null {
    const peer = this.#peer;
    return peer?.contact().state === "observing" ? Number(peer.masterSid ?? -1n) : null;
  }

  get digestLog(): ServerView["digestLog"] {
    return this.#core.digestLog.entries;
  }

  *connections(): Iterable<ConnectionView> {
    for (const connection of Array.from(this.#core.connections))
      if (connection.phase !== "closed") yield this.#view(connection);
  }

  #view(connection: ClientConnection): ConnectionView {
    const { origin, stats } = connection;
    return {
      remoteAddress: origin.remoteAddress,
      remotePort: origin.remotePort,
      onSecurePort: origin.onSecurePort === true,
      interestOps: connection === this.#asking ? 0 : 1,
      outstandingRequests: connection.outstandingCount,
      sessionId: connection.sessionId,
      sessionTimeoutMs: connection.sessionTimeoutMs,
      establishedMs: connection.establishedMs,
      stats,
    };
  }

  /** Converts an expiry time from the monotonic clock to wall clock time. */
  #wallMs(monotonicMs: number): number {
    const { clock } = this.#core;
    return Math.trunc(clock.wallMs + (monotonicMs - clock.monotonicMs));
  }

  connectionsByExpiry(): ExpiryView<Pick<ConnectionView, "remoteAddress" | "remotePort" | "sessionId">> {
    const { expiry } = this.#core.connections;
    return this.#byExpiry(expiry.buckets(), expiry.count, (connection) => this.#view(connection));
  }

  sessions(): SessionsView {
    const { sessions, timeouts, learnerSessions, localSessions } = this.#core;
    const idOf = (session: Session): bigint => session.id;
    const local =
      localSessions && this.#byExpiry(localSessions.localBuckets(), localSessions.localCount, idOf);
    if (learnerSessions !== null) return { local, global: { timeoutMsBySession: timeouts } };
    return { local, global: this.#byExpiry(sessions.buckets(), sessions.globalCount, idOf) };
  }

  /** Copies the members of all buckets, so that the view does not change while it is being read. */
  #byExpiry<Queued, T>(
    buckets: readonly ExpiryBucket<Queued>[],
    memberCount: number,
    viewOf: (member: Queued) => T,
  ): ExpiryView<T> {
    const shown = buckets.map(({ expiryMs, elements }) => ({
      timeMs: this.#wallMs(expiryMs),
      dueMs: expiryMs,
      members: listed(Array.from(elements), viewOf),
    }));
    return { buckets: shown, memberCount };
  }

  ephemeralsBySession(): EphemeralsView {
    const { ephemeralsBySession } = this.#core.tree;
    return {
      size: ephemeralsBySession.size,
      keys: () => ephemeralsBySession.keys(),
      get: (sessionId) => {
        const paths = ephemeralsBySession.get(sessionId);
        return paths && inSteps(paths.portions());
      },
    };
  }

  watches(): WatchesView {
    const { data } = this.#core.watches;
    return { sessionsByPath: sessionsByPath(data), pathsBySession: pathsBySession(data) };
  }

  watchCounts(): WatchCounts {
    const { data } = this.#core.watches;
    return { connections: data.watcherCount, paths: data.pathCount, watches: data.watchCount };
  }

  conf(): ServerConf {
    const { address } = this.#sources.clients;
    const { disk, sessions, limits, network, ensemble } = this.#sources.context.config;
    return {
      clientPort: address.port,
      secureClientPort: address.securePort,
      dataDir: resolve(disk.dataDir, "version-2"),
      dataLogDir: resolve(disk.dataLogDir, "version-2"),
      tickTime: sessions.tickTimeMs,
      maxClientCnxns: limits.maxClientCnxns,
      minSessionTimeout: sessions.minSessionTimeoutMs,
      maxSessionTimeout: sessions.maxSessionTimeoutMs,
      clientPortListenBacklog: network.clientPortListenBacklog,
      serverId: Number(ensemble?.sid ?? 0n),
      quorum: this.#quorumConf(),
    };
  }

  /** The part of the `conf` command's output that applies only to ensemble members. */
  #quorumConf(): QuorumConf | null {
    const { context, mode } = this.#sources;
    const { ensemble } = context.config;
    const { peer } = context.machines;
    if (ensemble === null || peer === null) return null;
    const { sid, initLimit, syncLimit } = ensemble;
    const addresses = peer.config.servers.get(sid)?.addresses ?? [];
    return {
      initLimit,
      syncLimit,
      electionAlg: 3,
      electionPorts: addresses.map(({ electionPort }) => electionPort),
      quorumPorts: addresses.map(({ quorumPort }) => quorumPort),
      peerType: peer.isParticipant ? 0 : 1,
      membership: mode === "read-only" ? null : peer.config.text,
    };
  }

  ensemble(): EnsembleView | null {
    const { context, mode, clients } = this.#sources;
    const { network, ensemble } = context.config;
    const host = network.clientAddress?.host ?? "0.0.0.0";
    const clientAddress = network.clientAddress === null ? null : { host, port: clients.address.port };
    return this.#peer && ensembleView(this.#peer, ensemble?.sid ?? -1n, mode, clientAddress, context.clock);
  }

  get lastSnapshotZxid(): bigint | null {
    return this.#sources.storage.lastSnapshotZxid;
  }

  dataDirSize(): number {
    const { snapshots, logs } = this.#sources.storage.sizes();
    return snapshots + (this.#isOneFolder ? logs : 0);
  }

  logDirSize(): number {
    const { snapshots, logs } = this.#sources.storage.sizes();
    return logs + (this.#isOneFolder ? snapshots : 0);
  }

  get #isOneFolder(): boolean {
    const { dataDir, dataLogDir } = this.#sources.context.config.disk;
    return resolve(dataDir) === resolve(dataLogDir);
  }

  *gauges(): Generator<ServerGauges | undefined> {
    let descriptors: FileDescriptors | undefined;
    for (descriptors of fileDescriptors()) if (descriptors === undefined) yield undefined;
    const { tree, sessions, connects, watches } = this.#core;
    yield {
      ephemeralsCount: tree.ephemeralsCount,
      globalSessions: sessions.globalCount,
      localSessions: sessions.localCount,
      connectionDropProbability: connects.throttle.dropChance,
      watchCount: watches.watchCount,
      approximateDataSize: tree.approximateDataSize,
      ...(descriptors ?? unknownDescriptors),
      outstandingTlsHandshake: this.#sources.clients.outstandingTlsHandshakes,
    };
  }

  quorumGauges(): QuorumGauges | null {
    const peer = this.#peer;
    if (peer === null) return null;
    const leader = peer.leader?.gauges ?? null;
    const syncedObservers = leader?.syncedObservers ?? peer.observerMaster?.syncedObservers ?? null;
    return { quorumSize: peer.config.votingMembers.size, syncedObservers, leader };
  }

  quotaGauges(): Steps<QuotaGauges> {
    return quotaGauges(this.#core.tree);
  }

  traffic(): ReturnType<ServerView["traffic"]> {
    return this.#core.traffic.look(this.#core.clock.monotonicMs);
  }

  resetConnectionStats(): void {
    for (const connection of this.#core.connections) connection.stats.reset();
  }
}

function listed<S, T>(source: readonly S[], viewOf: (element: S) => T): Listed<T> {
  return {
    length: source.length,
    *[Symbol.iterator]() {
      for (const element of source) yield viewOf(element);
    },
  };
}

/**
 * Yields the elements of each batch, followed by undefined to mark a point at which the consumer may pause.
 */
function* inSteps<T>(portions: Iterable<readonly T[]>): Generator<T | undefined> {
  for (const portion of portions) {
    yield* portion;
    yield undefined;
  }
}

function* sessionsByPath(
  watches: WatchManager<ClientConnection>,
): Generator<[path: string, sessionIds: bigint[]] | undefined> {
  for (const step of watches.byPath())
    yield step && [step[0] ?? "null", step[1].map(({ sessionId }) => sessionId)];
}

function* pathsBySession(
  watches: WatchManager<ClientConnection>,
): Generator<{ sessionId: bigint; paths: Steps<string> }> {
  for (const [{ sessionId }, paths] of watches.byWatcher()) yield { sessionId, paths: named(paths) };
}

function* named(paths: Steps<string | null>): Generator<string | undefined> {
  for (const path of paths) yield path === null ? "null" : path;
}
