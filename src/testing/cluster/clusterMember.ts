import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { isWildcardHost } from "../../server/config/hostNames.ts";
import type { DiskBackend } from "../../server/disk/serverDisk.ts";
import { emitProcessWarnings } from "../../server/log/embeddedLogger.ts";
import type { Log } from "../../server/log/logger.ts";
import type { AcceptedClient } from "../../server/net/clientSocket.ts";
import { runServer, type Server } from "../../server/server.ts";
import type { ServerInternals, TestHooks } from "../../server/testHooks.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConnectionTracker } from "./connectionTracker.ts";
import type { DiskFaults } from "./diskFaults.ts";
import { FaultProxy } from "./faultProxy.ts";
import type { ClusterSpace } from "./faults.ts";
import { createMemberConfig } from "./memberConfig.ts";
import type { MemberNetwork, PartitionMode } from "./memberNetwork.ts";
import { MemoryDisk } from "./memoryDisk.ts";
import { createSocketPair } from "./memorySocket.ts";
import type { ClusterOptions } from "./types.ts";
import { withUnrefPorts } from "./unrefPorts.ts";
import { MemberClock, type SessionClock } from "./virtualClocks.ts";

/** State shared by all members of a test cluster. */
export interface MemberDeps {
  readonly options: ClusterOptions;
  /** Client port of each member, or 0 for any free port. */
  readonly ports: readonly number[];
  readonly log: Log;
  readonly connections: ConnectionTracker;
  readonly diskFaults: DiskFaults;
  /** Null for a standalone server. */
  readonly network: MemberNetwork | null;
  readonly clock: SessionClock;
  readonly getFaultControllerUrl: () => string | undefined;
  /** Called when a member becomes the leader of the ensemble. */
  onLeader(member: number): void;
  /** Resolves when the member is serving clients, or when it cannot serve because there is no quorum. */
  waitUntilServing(member: ClusterMember): Promise<void>;
}

/** A server in the test cluster. It keeps its data and its port across restarts. */
export class ClusterMember {
  readonly id: number;
  readonly #deps: MemberDeps;
  readonly #disk: MemoryDisk;
  #port: number;
  #server: Server | null = null;
  #internals: ServerInternals | null = null;
  readonly #roleListeners: ((core: ZooKeeperServer) => void)[] = [];
  readonly #httpSockets = new Set<Socket>();
  #clock = new MemberClock();
  #maxFrameBytes = 0;
  #isPaused = false;
  #isIsolated = false;
  /** Whether a requested stop is in progress. */
  isStopping = false;
  /** The start or stop in progress, used to serialize starts and stops. */
  #pendingTransition: Promise<void> = Promise.resolve();

  constructor(id: number, deps: MemberDeps) {
    this.id = id;
    this.#deps = deps;
    this.#disk = new MemoryDisk(deps.diskFaults.createHooks(id));
    this.#port = deps.ports[id - 1];
  }

  /** The address that the server listens on. */
  get host(): string {
    return this.#deps.options.host ?? "127.0.0.1";
  }

  get connectString(): string {
    const { host } = this;
    const connectHost = isWildcardHost(host) ? "127.0.0.1" : host;
    return `${connectHost.includes(":") && !connectHost.startsWith("[") ? `[${connectHost}]` : connectHost}:${this.#port}`;
  }

  /** The active `ZooKeeperServer`, or null while the server is not serving clients. */
  get core(): ZooKeeperServer | null {
    return this.isServing ? (this.#internals?.context.stateMachines.core ?? null) : null;
  }

  /**
   * Whether all other members can reach this server: it is running, and is neither paused nor partitioned.
   */
  get isReachable(): boolean {
    const isPartitioned = this.#isIsolated || this.#deps.network?.hasPartitionedLink(this.id) === true;
    return this.#server !== null && !this.#isPaused && !isPartitioned;
  }

  /** Whether the server is serving clients. */
  get isServing(): boolean {
    const context = this.#internals?.context;
    return (
      context?.lifecycle.isServing === true &&
      !this.#isPaused &&
      context.stateMachines.core?.stopped === false
    );
  }

  /** Whether this server is the leader. Also true for a standalone server. */
  get isLeader(): boolean {
    const roleKind = this.core?.role.kind;
    return roleKind === "alone" || roleKind === "leader";
  }

  /**
   * Calls `listener` with the current `ZooKeeperServer`, and with each new instance (one per role change)
   * before that instance receives input.
   */
  onEachRole(listener: (core: ZooKeeperServer) => void): void {
    this.#roleListeners.push(listener);
    if (this.core !== null) listener(this.core);
  }

  /** Hands a connection to this server's AdminServer, or closes the connection if there is no AdminServer. */
  async acceptHttp(socket: Socket): Promise<void> {
    if (this.#server === null) return void socket.destroy();
    this.#httpSockets.add(socket);
    socket.once("close", () => this.#httpSockets.delete(socket));
    await this.#server.acceptHttp(socket);
  }

  /**
   * Serves a client that connected through a space's port. Closes the connection if the server is not
   * running.
   */
  acceptClient(client: AcceptedClient, space: ClusterSpace): void {
    if (this.#server === null) client.socket.destroy();
    else this.#internals?.acceptClient(this.#attachProxy(client, space));
  }

  /** Inserts a `FaultProxy` between a client and the server. */
  #attachProxy(client: AcceptedClient, space: ClusterSpace | null): AcceptedClient {
    const { connections } = this.#deps;
    const isRunning = (): boolean => this.#internals?.context.lifecycle.isServing === true;
    const server = { id: this.id, maxFrameBytes: this.#maxFrameBytes, isRunning };
    const proxy = new FaultProxy(client, server, connections);
    connections.add(proxy, space);
    if (this.#isPaused) proxy.freeze();
    return { ...client, socket: proxy };
  }

  /**
   * Opens an in-process connection with the `super` identity. It is omitted from `sessions()` and is not
   * affected by faults.
   */
  connectInProcess(): Duplex {
    if (this.#internals === null || !this.isServing)
      throw new ZabraError(
        `server ${this.id} is not serving clients`,
        "start, resume or rejoin the server first",
      );
    const [clientSocket, socket] = createSocketPair(this.id, this.id);
    const authIds = [{ scheme: "super", id: "" }];
    const origin = { remoteAddress: "127.0.0.1", remotePort: 0, secure: false, authIds };
    this.#internals.acceptClient({ socket, secure: false, origin });
    return clientSocket;
  }

  /**
   * Runs `callback` on the `ZooKeeperServer` and schedules a flush, as a client request would. Does nothing
   * if the server is not serving.
   */
  runInCore(callback: (core: ZooKeeperServer) => void): void {
    const { core } = this;
    if (core === null || this.#internals === null) return;
    const { clock, lifecycle, flusher } = this.#internals.context;
    clock.update();
    lifecycle.runGuarded(() => callback(core), undefined);
    flusher.request();
  }

  /**
   * Marks all connections as active at the current time of the session clock, even if the server is paused.
   */
  touchConnections(): void {
    const core = this.#internals?.context.stateMachines.core ?? null;
    if (core === null) return;
    const { connections, options, clock } = core;
    for (const connection of connections) {
      const timeoutMs = connection.sessionTimeoutMs || options.sessionlessCnxnTimeoutMs;
      connections.expiryQueue.update(connection, timeoutMs, clock.monotonicMs);
    }
  }

  // ---- start and stop ----------------------------------------------------------------------------------

  /**
   * Starts the server. Resolves when it is serving clients, or when it is running but cannot reach a quorum.
   */
  start(): Promise<void> {
    return this.#enqueueTransition(async () => {
      const server = this.#server;
      if (server !== null && this.#internals?.context.lifecycle.isServing === false) {
        // The server shut down after a failure, and its port may still be closing.
        this.#closeSilencedConnections();
        await server.closed;
        this.#server = null;
      }
      if (this.#server === null) await this.#startServer();
    }).then(() => this.#deps.waitUntilServing(this));
  }

  stop(): Promise<void> {
    return this.#enqueueTransition(async () => {
      this.resume();
      const server = this.#server;
      if (server === null) return;
      this.#server = null;
      this.#closeSilencedConnections();
      this.isStopping = true;
      await server.stop().finally(() => (this.isStopping = false));
    });
  }

  #enqueueTransition(callback: () => Promise<void>): Promise<void> {
    const result = this.#pendingTransition.then(callback);
    this.#pendingTransition = result.catch(() => undefined);
    return result;
  }

  async #startServer(): Promise<void> {
    const { options, log, ports } = this.#deps;
    const { config, notices } = createMemberConfig(options, this.id, ports.length > 1 ? ports : [this.#port]);
    if (options.log === undefined) emitProcessWarnings(notices);
    else for (const { level, text } of notices) log[level](text);
    this.#clock = new MemberClock();
    const durableDisk = await import("../../server/disk/diskBackend.ts");
    this.#maxFrameBytes = config.limits.juteMaxBufferBytes;
    const server = await withUnrefPorts(() =>
      runServer(config, { log, testHooks: this.#createTestHooks(durableDisk) }),
    );
    this.#server = server;
    this.#port = server.address.port;
    // The server can also shut down by itself, for example after a full-disk fault.
    void server.closed.then(() => {
      if (this.#server === server) this.#server = null;
    });
  }

  /**
   * Closes connections affected by a `silence` fault. They never close on their own, and would block the
   * listener from closing.
   */
  #closeSilencedConnections(): void {
    for (const proxy of this.#deps.connections.getByServer(this.id)) if (proxy.isSilenced) proxy.disconnect();
  }

  #createTestHooks(durableDisk: DiskBackend): TestHooks {
    const disk = this.#disk;
    const { network, clock, onLeader, getFaultControllerUrl } = this.#deps;
    return {
      clock: this.#clock,
      disk: {
        ...durableDisk,
        fileSystem: disk,
        createStorage: (config, events, onSync, logs) =>
          durableDisk.createStorage(config, events, onSync, logs, disk),
        createDeletedFileMonitor: () => null,
        getFreeBytes: () => Promise.resolve(Infinity),
        lockDataDirs: () => Promise.resolve({ release: () => undefined }),
      },
      transport: network?.createTransport(this.id) ?? null,
      isHttpOnDemand: this.#deps.options.console === true,
      getFaultControllerUrl,
      onCreate: (internals) => (this.#internals = internals),
      wrapClient: (client) => this.#attachProxy(client, null),
      configureCore: (serverOptions, realClock, role) => {
        if (role.kind === "leader") onLeader(this.id);
        // Tests rely on exact expiry times.
        return clock.configureCore({ ...serverOptions, maxGraceMs: 0 }, realClock);
      },
      onRoleStart: (core) => {
        for (const listener of this.#roleListeners) listener(core);
      },
    };
  }

  // ---- faults ------------------------------------------------------------------------------------------

  /** Pauses the server as SIGSTOP would, until `resume` is called. */
  pause(): void {
    if (this.#isPaused || this.#server === null) return;
    this.#isPaused = true;
    this.#clock.pause();
    // Disconnect consoles, which would otherwise keep showing the server's last role.
    for (const socket of this.#httpSockets) socket.destroy();
    this.#deps.network?.freeze(this.id);
    for (const proxy of this.#deps.connections.getByServer(this.id)) proxy.freeze();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#clock.resume();
    this.#deps.network?.unfreeze(this.id);
    for (const proxy of this.#deps.connections.getByServer(this.id)) proxy.unfreeze();
  }

  /** Partitions the server from the other members, but not from its clients, until `rejoin` is called. */
  isolate(mode: PartitionMode = "closed"): void {
    this.#isIsolated = true;
    this.#deps.network?.isolate(this.id, mode);
  }

  /** Partitions the server from one other member, until `rejoin` is called on either member. */
  partition(otherId: number, mode: PartitionMode): void {
    this.#deps.network?.partition(this.id, otherId, mode);
  }

  isPartitionedFrom(otherId: number): boolean {
    return this.#deps.network?.isPartitioned(this.id, otherId) === true;
  }

  get state(): "running" | "paused" | "stopped" {
    if (this.#server === null) return "stopped";
    return this.#isPaused ? "paused" : "running";
  }

  rejoin(): void {
    this.#isIsolated = false;
    this.#deps.network?.rejoin(this.id);
  }
}
