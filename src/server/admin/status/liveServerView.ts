import { resolve } from "node:path";
import type { AuthId } from "../../../core/auth/authId.ts";
import { sortInJavaMapOrder } from "../../../core/jvm/iterationOrder.ts";
import type { BufferStats } from "../../../core/metrics/serverStats.ts";
import type {
  ConnectionView,
  EnsembleView,
  EphemeralsView,
  ExpiryView,
  ObserverView,
  QuorumConf,
  QuorumGauges,
  QuotaGauges,
  ServerConf,
  ServerGauges,
  ServerMode,
  ServerView,
  SessionsView,
  SizedIterable,
  WatchCounts,
  WatchesView,
} from "../../../core/metrics/serverView.ts";
import type { ClientConnection } from "../../../core/requests/clients/clientConnection.ts";
import type { ExpiryBucket } from "../../../core/requests/sessions/expiryQueue.ts";
import type { Session } from "../../../core/requests/sessions/sessionTracker.ts";
import type { WatchManager } from "../../../core/requests/watches/watchManager.ts";
import type { ZooKeeperServer } from "../../../core/requests/zooKeeperServer.ts";
import type { ServerStorage } from "../../../core/storage/diskStorage.ts";
import { collectQuotaGauges } from "../../../core/tree/quota/quotaMetrics.ts";
import type { LearnerConnections } from "../../../core/zab/leader/learnerAdmissionAndTimeouts.ts";
import type { LearnerHandler } from "../../../core/zab/leader/learnerHandler.ts";
import type { QuorumPeer } from "../../../core/zab/peer/quorumPeer.ts";
import type { ClientAddress, QuorumServer } from "../../../core/zab/quorum/quorumServer.ts";
import type { Steps } from "../../../util/yieldPoints.ts";
import type { ServerContext } from "../../runtime/context.ts";
import {
  countFileDescriptors,
  unknownDescriptorCounts,
  type FileDescriptorCounts,
} from "../../runtime/limits/fileDescriptors.ts";
import type { ServerAddress } from "../../runtime/serverAddress.ts";
import type { ServerClock } from "../../runtime/time/clock.ts";
import { DataAccess } from "./dataAccess.ts";

/** Returns the operator-facing view of the ensemble, as currently seen by member `sid`. */
function createEnsembleView(
  peer: QuorumPeer,
  sid: bigint,
  mode: ServerMode,
  clientAddress: ClientAddress | null,
  clock: ServerClock,
): EnsembleView {
  const { servers, votingMembers } = peer.config;
  const findServer = (serverId: bigint | null): QuorumServer | null =>
    serverId === null ? null : (servers.get(serverId) ?? null);
  const learners = getLearners(peer, mode);
  return {
    sid,
    leader: findServer(mode === "leader" ? sid : peer.masterSid),
    self: findServer(sid),
    clientAddress,
    voters: sortInJavaMapOrder(votingMembers, "HashMap").flatMap((voter) => findServer(voter) ?? []),
    observers:
      learners === null ? null : getObservers(learners).map((learner) => toObserverView(learner, clock)),
    resetObserverStats: () => {
      if (learners !== null) for (const { stats } of getObservers(learners)) stats.reset();
    },
  };
}

function getLearners({ leader, observerMaster }: QuorumPeer, mode: ServerMode): LearnerConnections | null {
  if (mode === "leader") return leader?.learners ?? null;
  return mode === "follower" ? (observerMaster?.learners ?? null) : null;
}

function getObservers(learners: LearnerConnections): LearnerHandler[] {
  return Array.from(learners).filter(({ isForwarding, isParticipant }) => isForwarding && !isParticipant);
}

export function toObserverView(learner: LearnerHandler, clock: ServerClock): ObserverView {
  const { remoteAddress, sid, isFlushing, out: outputBuffer, backlog, stats } = learner;
  return {
    remoteAddress,
    sid,
    establishedMs: Math.trunc(clock.wallMs + stats.connectedMs - clock.monotonicMs),
    queuedPackets: isFlushing ? stats.unflushedPackets : 0,
    queuedBytes: outputBuffer.totalBytes + (backlog?.cachedBytes ?? 0),
    packetsReceived: stats.packetsReceived,
    packetsSent: stats.packetsSent,
    requests: stats.requests,
    lastZxid: stats.lastZxid,
  };
}

/** The data sources that `LiveServerView` reads in addition to the `ZooKeeperServer`. */
interface ServerViewDeps {
  readonly context: ServerContext;
  readonly mode: ServerMode;
  readonly clients: { readonly address: ServerAddress; readonly outstandingTlsHandshakes: number };
  readonly disk: { readonly storage: ServerStorage; getSizes: ServerStorage["getSizes"] };
  /** When the server was started, on the monotonic clock. */
  readonly startTimeMs: number;
}

/** A `ServerView` backed by a running `ZooKeeperServer`. Each value is read on demand. */
export class LiveServerView implements ServerView {
  readonly #core: ZooKeeperServer;
  readonly #deps: ServerViewDeps;
  readonly #requester: ClientConnection | null;
  readonly #access: DataAccess;

  /** @param requester The connection that sent the command. As in ZooKeeper, its `interestOps` is 0. */
  constructor(
    core: ZooKeeperServer,
    deps: ServerViewDeps,
    requester: ClientConnection | null = null,
    ids: readonly AuthId[] = requester?.authIds ?? [],
  ) {
    this.#core = core;
    this.#deps = deps;
    this.#requester = requester;
    this.#access = new DataAccess(core, deps.context.config, ids);
  }

  /** Returns a copy of this view in which `connection` is the connection that sent the command. */
  withRequester(connection: ClientConnection): LiveServerView {
    return new LiveServerView(this.#core, this.#deps, connection);
  }

  withIdentities(ids: readonly AuthId[]): LiveServerView {
    return new LiveServerView(this.#core, this.#deps, this.#requester, ids);
  }

  get canSeeNamespaces(): boolean {
    return this.#access.canListRoot;
  }

  get mode(): ServerMode | null {
    const { context, mode } = this.#deps;
    return context.lifecycle.isServing ? mode : null;
  }

  /**
   * The quorum peer. Null on a standalone server, and on a read-only server, which reports nothing about its
   * ensemble (ReadOnlyZooKeeperServer).
   */
  get #peer(): QuorumPeer | null {
    const { context, mode } = this.#deps;
    return mode === "read-only" ? null : context.stateMachines.peer;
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
    return Math.trunc(this.#core.clock.monotonicMs - this.#deps.startTimeMs);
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
    return peer === null ? null : `${peer.getConnectivity().state} - broadcast`;
  }

  get observerMasterId(): number | null {
    const peer = this.#peer;
    return peer?.getConnectivity().state === "observing" ? Number(peer.masterSid ?? -1n) : null;
  }

  get digestLog(): ServerView["digestLog"] {
    return this.#core.digestLog.entries;
  }

  *getConnections(): Iterable<ConnectionView> {
    for (const connection of Array.from(this.#core.connections))
      if (connection.phase !== "closed") yield this.#toConnectionView(connection);
  }

  #toConnectionView(connection: ClientConnection): ConnectionView {
    const { origin, stats } = connection;
    return {
      remoteAddress: origin.remoteAddress,
      remotePort: origin.remotePort,
      isOnSecurePort: origin.onSecurePort === true,
      interestOps: connection === this.#requester ? 0 : 1,
      outstandingRequests: connection.outstandingCount,
      sessionId: connection.sessionId,
      sessionTimeoutMs: connection.sessionTimeoutMs,
      establishedMs: connection.establishedMs,
      stats,
    };
  }

  /** Converts an expiry time from the monotonic clock to wall clock time. */
  #toWallMs(monotonicMs: number): number {
    const { clock } = this.#core;
    return Math.trunc(clock.wallMs + (monotonicMs - clock.monotonicMs));
  }

  getConnectionsByExpiry(): ExpiryView<Pick<ConnectionView, "remoteAddress" | "remotePort" | "sessionId">> {
    const { expiryQueue } = this.#core.connections;
    return this.#toExpiryView(expiryQueue.getBuckets(), expiryQueue.count, (connection) =>
      this.#toConnectionView(connection),
    );
  }

  getSessions(): SessionsView {
    const { sessions, timeouts, learnerSessions, localSessions } = this.#core;
    const getId = (session: Session): bigint => session.id;
    const local =
      localSessions && this.#toExpiryView(localSessions.getLocalBuckets(), localSessions.localCount, getId);
    if (learnerSessions !== null) return { local, global: { timeoutMsBySession: timeouts } };
    return { local, global: this.#toExpiryView(this.#core.expiry.getBuckets(), sessions.globalCount, getId) };
  }

  /** Copies the elements of all buckets, so that the view does not change while it is being read. */
  #toExpiryView<Source, T>(
    buckets: readonly ExpiryBucket<Source>[],
    elementCount: number,
    toView: (element: Source) => T,
  ): ExpiryView<T> {
    const bucketViews = buckets.map(({ expiryMs, elements }) => ({
      timeMs: this.#toWallMs(expiryMs),
      dueMs: expiryMs,
      elements: mapLazily(Array.from(elements), toView),
    }));
    return { buckets: bucketViews, elementCount };
  }

  getEphemeralsBySession(): EphemeralsView {
    const { ephemeralsBySession } = this.#core.tree;
    let hasOmittedPaths = false;
    const onOmit = (): void => void (hasOmittedPaths = true);
    return {
      get hasOmittedPaths() {
        return hasOmittedPaths;
      },
      size: ephemeralsBySession.size,
      keys: () => ephemeralsBySession.keys(),
      get: (sessionId) => {
        const paths = ephemeralsBySession.get(sessionId);
        return paths && filterPaths(flattenWithPauses(paths.iterateBatches()), this.#access, onOmit);
      },
    };
  }

  getWatches(): WatchesView {
    const { data: dataWatches } = this.#core.watches;
    return {
      sessionsByPath: iterateSessionsByPath(dataWatches, this.#access),
      pathsBySession: iteratePathsBySession(dataWatches, this.#access),
    };
  }

  getWatchCounts(): WatchCounts {
    const { data: dataWatches } = this.#core.watches;
    return {
      connections: dataWatches.watcherCount,
      paths: dataWatches.pathCount,
      watches: dataWatches.watchCount,
    };
  }

  getConf(): ServerConf {
    const { address } = this.#deps.clients;
    const { disk, sessions, limits, network, ensemble } = this.#deps.context.config;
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
      quorum: this.#getQuorumConf(),
    };
  }

  /** Returns the part of the `conf` command's output that applies only to ensemble members. */
  #getQuorumConf(): QuorumConf | null {
    const { context, mode } = this.#deps;
    const { ensemble } = context.config;
    const { peer } = context.stateMachines;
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

  getEnsemble(): EnsembleView | null {
    const { context, mode, clients } = this.#deps;
    const { network, ensemble } = context.config;
    const host = network.clientAddress?.host ?? "0.0.0.0";
    const clientAddress = network.clientAddress === null ? null : { host, port: clients.address.port };
    return (
      this.#peer && createEnsembleView(this.#peer, ensemble?.sid ?? -1n, mode, clientAddress, context.clock)
    );
  }

  get lastSnapshotZxid(): bigint | null {
    return this.#deps.disk.storage.lastSnapshotZxid;
  }

  getDataDirSize(): number {
    const { snapshots, logs } = this.#deps.disk.getSizes();
    return snapshots + (this.#isSharedDirectory ? logs : 0);
  }

  getLogDirSize(): number {
    const { snapshots, logs } = this.#deps.disk.getSizes();
    return logs + (this.#isSharedDirectory ? snapshots : 0);
  }

  get #isSharedDirectory(): boolean {
    const { dataDir, dataLogDir } = this.#deps.context.config.disk;
    return resolve(dataDir) === resolve(dataLogDir);
  }

  *getGauges(): Generator<ServerGauges | undefined> {
    let descriptors: FileDescriptorCounts | undefined;
    for (descriptors of countFileDescriptors()) if (descriptors === undefined) yield undefined;
    const { tree, sessions, connectHandler, watches } = this.#core;
    yield {
      ephemeralsCount: tree.ephemeralsCount,
      globalSessions: sessions.globalCount,
      localSessions: sessions.localCount,
      connectionDropProbability: connectHandler.throttle.dropChance,
      watchCount: watches.watchCount,
      approximateDataSize: tree.approximateDataSize,
      ...(descriptors ?? unknownDescriptorCounts),
      outstandingTlsHandshake: this.#deps.clients.outstandingTlsHandshakes,
    };
  }

  getQuorumGauges(): QuorumGauges | null {
    const peer = this.#peer;
    if (peer === null) return null;
    const leaderGauges = peer.leader?.gauges ?? null;
    const syncedObservers = leaderGauges?.syncedObservers ?? peer.observerMaster?.syncedObservers ?? null;
    return { quorumSize: peer.config.votingMembers.size, syncedObservers, leader: leaderGauges };
  }

  getQuotaGauges(): Steps<QuotaGauges> {
    return collectQuotaGauges(this.#core.tree);
  }

  getTraffic(): ReturnType<ServerView["getTraffic"]> {
    return this.#core.traffic.getView(this.#core.clock.monotonicMs);
  }

  resetConnectionStats(): void {
    for (const connection of this.#core.connections) connection.stats.reset();
  }
}

function mapLazily<S, T>(source: readonly S[], toView: (element: S) => T): SizedIterable<T> {
  return {
    length: source.length,
    *[Symbol.iterator]() {
      for (const element of source) yield toView(element);
    },
  };
}

/**
 * Yields the elements of each batch, followed by undefined to mark a point at which the consumer may pause.
 */
function* flattenWithPauses<T>(batches: Iterable<readonly T[]>): Generator<T | undefined> {
  for (const batch of batches) {
    yield* batch;
    yield undefined;
  }
}

function* iterateSessionsByPath(
  watches: WatchManager<ClientConnection>,
  access: DataAccess,
): Generator<[path: string, sessionIds: bigint[]] | undefined> {
  for (const entry of watches.iterateByPath())
    if (entry === undefined || access.canSeePath(entry[0] ?? "null"))
      yield entry && [entry[0] ?? "null", entry[1].map(({ sessionId }) => sessionId)];
}

function* iteratePathsBySession(
  watches: WatchManager<ClientConnection>,
  access: DataAccess,
): Generator<{ sessionId: bigint; paths: Steps<string> }> {
  for (const [{ sessionId }, paths] of watches.iterateByWatcher())
    yield { sessionId, paths: filterPaths(paths, access) };
}

function* filterPaths(
  paths: Steps<string | null>,
  access: DataAccess,
  onOmit?: () => void,
): Generator<string | undefined> {
  for (const step of paths) {
    const path = step === null ? "null" : step;
    if (path === undefined || access.canSeePath(path)) yield path;
    else onOmit?.();
  }
}
