import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { monotonicMs } from "../../node/realTime.ts";
import { createEmbeddedLog } from "../../server/log/embeddedLogger.ts";
import type { Log } from "../../server/log/logger.ts";
import { getSystemErrorCode } from "../../server/net/listenErrors.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { FaultControllerPort } from "../consoleFaults/controllerPort.ts";
import { ClockAdvancer } from "./advanceTime.ts";
import { ClusterMember, type MemberDeps } from "./clusterMember.ts";
import { ConnectionTracker, type TrackedSession } from "./connectionTracker.ts";
import { DiskFaults } from "./diskFaults.ts";
import { createExpiryTrackingLog, expireSessions } from "./expireSessions.ts";
import { FaultRegistry, type ClusterSpace, type FaultListener, type InjectedFault } from "./faults.ts";
import { formatValue } from "./formatValue.ts";
import { maxServers } from "./memberConfig.ts";
import type { MemberNetwork } from "./memberNetwork.ts";
import { pollUntil } from "./polling.ts";
import { parseSessionId } from "./sessionIds.ts";
import { omitStopWarnings } from "./stopWarnings.ts";
import type { ClusterOptions, ConnectionEvent, SessionId, SessionInfo } from "./types.ts";
import { realSessionClock, VirtualSessionClock } from "./virtualClocks.ts";

/**
 * Starts the servers. Resolves when they accept writes. Rejects with a ZabraError if an option is invalid.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const { servers = 1 } = options;
  if (!Number.isInteger(servers) || servers < 1 || servers > maxServers)
    throw new ZabraError(
      `invalid number of servers: ${servers}`,
      `expected an integer from 1 to ${maxServers}`,
    );
  const log = await createEmbeddedLog(options.log);
  for (let attempt = 1; ; attempt++) {
    const ports = await allocatePorts(options, servers);
    // A standalone server needs no in-memory network, so skip loading that module.
    const network = servers === 1 ? null : new (await import("./memberNetwork.ts")).MemberNetwork();
    const cluster = new TestCluster(options, ports, network, log);
    try {
      await cluster.healAll();
      return cluster;
    } catch (error) {
      await cluster.stop();
      // Retry if another process took a port after it was found to be free.
      const isPortInUse = getSystemErrorCode(error) === "EADDRINUSE";
      if (options.port !== undefined || !isPortInUse || attempt === maxStartAttempts) throw error;
    }
  }
}

const maxStartAttempts = 5;

/**
 * Returns the client port of each server. An ensemble needs its ports in advance, because they appear in the
 * configuration that clients read. A standalone server picks any free port at startup.
 */
async function allocatePorts(
  { port, host }: ClusterOptions,
  serverCount: number,
): Promise<readonly number[]> {
  if (port !== undefined) return Array.from({ length: serverCount }, (_, index) => port + index);
  if (serverCount === 1) return [0];
  const { findFreePorts } = await import("./memberNetwork.ts");
  return findFreePorts(serverCount, host ?? "127.0.0.1");
}

/** The in-process servers behind a `TestServer`, and the operations on their sessions, faults and clock. */
export class TestCluster {
  /** The members in ID order. IDs start at 1. */
  readonly members: readonly ClusterMember[];
  /** The seed from `ClusterOptions.chaos`. */
  readonly seed: string | number | null;
  readonly faults: FaultRegistry;
  /** The fault controller behind the console's fault injection buttons. Set only by `zabra dev`. */
  faultController: FaultControllerPort | null = null;
  readonly #startTimeMs = monotonicMs();
  readonly #listeners = new Set<(event: ConnectionEvent) => void>();
  readonly #serverCount: number;
  readonly #connectionTracker: ConnectionTracker;
  readonly #diskFaults = new DiskFaults(() => this.faults);
  readonly #virtualClock: VirtualSessionClock | null;
  readonly #clockAdvancer: ClockAdvancer | null;

  /** @param ports Client port of each server, or 0 for any free port. */
  constructor(options: ClusterOptions, ports: readonly number[], network: MemberNetwork | null, log: Log) {
    this.seed = options.chaos ?? null;
    this.#virtualClock = options.clock === "virtual" ? new VirtualSessionClock() : null;
    const clock = this.#virtualClock ?? realSessionClock;
    this.#serverCount = ports.length;
    this.faults = this.createFaultRegistry("/", () => null);
    this.#connectionTracker = new ConnectionTracker({
      seed: this.seed === null ? null : String(this.seed),
      faults: this.faults,
      now: () => clock.now(),
      emit: (event, space) => this.#emit(event, space),
    });
    const deps: MemberDeps = {
      options,
      ports,
      log: createExpiryTrackingLog(
        omitStopWarnings(log, () => this.members.some(({ isStopping }) => isStopping)),
        (id) => this.#connectionTracker.onSessionExpired(id),
      ),
      connections: this.#connectionTracker,
      diskFaults: this.#diskFaults,
      network,
      clock,
      getFaultControllerUrl: () => this.faultController?.url,
      onLeader: (server) => this.#emit({ what: "leader", server }),
      waitUntilServing: (member) => this.#waitUntilServing(member),
    };
    this.members = ports.map((_, index) => new ClusterMember(index + 1, deps));
    this.#clockAdvancer =
      this.#virtualClock === null
        ? null
        : new ClockAdvancer(this.members, this.#connectionTracker, this.#virtualClock);
  }

  get connectString(): string {
    return this.members.map((member) => member.connectString).join(",");
  }

  /** Milliseconds since the test cluster started. Events and fault hits use this timestamp. */
  get elapsedMs(): number {
    return Math.floor(monotonicMs() - this.#startTimeMs);
  }

  /** Creates a fault registry for the clients of one space, or for all clients if `getSpace` returns null. */
  createFaultRegistry(root: string, getSpace: () => ClusterSpace | null): FaultRegistry {
    const listener: FaultListener = {
      emit: (event, space) => this.#emit(event, space),
      onAdded: (fault) => this.#connectionTracker.onFaultAdded(fault, getSpace()),
      onCleared: (fault) => this.#onFaultCleared(fault),
    };
    return new FaultRegistry(String(this.seed ?? ""), this.#serverCount, listener, root);
  }

  #emit(event: Omit<ConnectionEvent, "atMs">, space: ClusterSpace | null = null): number {
    const { elapsedMs: atMs } = this;
    // Use Object.assign, because `{ ...event, atMs }` makes V8 retain a separate hidden class for each event.
    const timestampedEvent = Object.assign({}, event, { atMs });
    for (const listener of this.#listeners) listener(timestampedEvent);
    space?.onEvent(timestampedEvent);
    return atMs;
  }

  /** Calls `listener` for each event. Returns an unsubscribe function. */
  subscribe(listener: (event: ConnectionEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  // ---- sessions ----------------------------------------------------------------------------------------

  // If `space` is given, the following methods see only the sessions in that space.

  /** Lists all sessions, or only the session with the given ID if it has not ended. */
  listSessions(id: SessionId = "all", space: ClusterSpace | null = null): SessionInfo[] {
    return this.#findSessions(id, space)
      .filter((session) => session.proxy !== null || this.#isSessionAlive(session.id))
      .map((session) => this.#getSessionInfo(session));
  }

  /** Whether a disconnected session is still alive. Sessions cannot expire while there is no leader. */
  #isSessionAlive(id: bigint): boolean {
    const leader = this.members.find(({ isLeader }) => isLeader)?.core ?? null;
    if (leader === null || leader.timeouts.has(id)) return true;
    return this.members.some(({ core }) => core?.localSessions?.get(id) !== undefined);
  }

  #getSessionInfo({ id, server, proxy, address, timeoutMs, lastActivityMs }: TrackedSession): SessionInfo {
    const serverCore = this.members[server - 1].core;
    const connection = serverCore?.sessions.get(id)?.connection ?? null;
    const { tree } = serverCore ?? this.members.find(({ core }) => core !== null)?.core ?? { tree: null };
    const nowMs = this.#virtualClock?.now() ?? monotonicMs();
    return {
      id: formatHex(id),
      server,
      connected: proxy !== null,
      address,
      timeoutMs,
      silentMs: Math.floor(nowMs - lastActivityMs),
      watches:
        serverCore === null || connection === null
          ? 0
          : serverCore.watches.data.getWatchCount(connection) +
            serverCore.watches.child.getWatchCount(connection),
      ephemerals: tree?.getEphemerals(id) ?? [],
    };
  }

  /**
   * Expires a session as if it had timed out, or every session for `all`. Resolves when all members have
   * applied the expiration.
   */
  async expire(id: SessionId, space: ClusterSpace | null = null): Promise<void> {
    const ids = this.#requireSessions(id, space).map((session) => session.id);
    if (ids.length === 0) return;
    await expireSessions(this.members, ids);
    for (const sessionId of ids) this.#connectionTracker.onSessionExpired(sessionId);
  }

  /** Closes the connection of a session, or of every session for `all`. The sessions stay alive. */
  async disconnect(id: SessionId, space: ClusterSpace | null = null): Promise<void> {
    for (const { proxy } of this.#requireSessions(id, space)) proxy?.disconnect();
  }

  /** Closes all connections of a space, including those without a session yet, and expires its sessions. */
  async evictSpace(space: ClusterSpace): Promise<void> {
    this.#connectionTracker.disconnectSpace(space);
    await this.expire("all", space);
  }

  #findSessions(id: SessionId, space: ClusterSpace | null): TrackedSession[] {
    const { sessions } = this.#connectionTracker;
    const isInSpace = (session: TrackedSession): boolean => space === null || session.space === space;
    if (id === "all") return [...sessions.values()].filter(isInSpace);
    const matches = parseSessionId(id).flatMap((sessionId) => sessions.get(sessionId) ?? []);
    return matches.filter(isInSpace).slice(0, 1);
  }

  /** Finds sessions by ID. If there is no match, throws a ZabraError that lists the existing sessions. */
  #requireSessions(id: SessionId, space: ClusterSpace | null): TrackedSession[] {
    const matches = this.#findSessions(id, space);
    if (id === "all" || matches.length > 0) return matches;
    const knownIds = this.#findSessions("all", space).map((session) => formatHex(session.id));
    const displayId = typeof id === "string" ? id : formatHex(parseSessionId(id)[0]);
    throw new ZabraError(
      `unknown session ${displayId}${space === null ? "" : " in this space"}`,
      knownIds.length === 0 ? "no sessions are open" : `use "all" or one of ${knownIds.join(", ")}`,
    );
  }

  /** Advances the virtual clock. Resolves when all expirations due in that period have been processed. */
  async advance(duration: number): Promise<void> {
    if (this.#clockAdvancer === null)
      throw new ZabraError(
        "cannot advance time on a server that uses the real clock",
        `start the server with the clock option set to "virtual"`,
      );
    const ms = typeof duration === "string" && duration !== "" ? Number(duration) : duration;
    if (!Number.isFinite(ms) || ms < 0)
      throw new ZabraError(
        `invalid "ms" value: ${formatValue(duration)}`,
        "expected the number of milliseconds to advance, such as 30000",
      );
    await this.#clockAdvancer.advance(Math.floor(ms));
  }

  // ---- servers -----------------------------------------------------------------------------------------

  /** Restarts stopped members, resumes paused members and heals all partitions. */
  async healAll(): Promise<void> {
    for (const member of this.members) {
      member.rejoin();
      member.resume();
    }
    await Promise.all(this.members.map((member) => member.start()));
    // Wait again, because the members that started first did not have a quorum yet.
    await Promise.all(this.members.map((member) => this.#waitUntilServing(member)));
  }

  async #waitUntilServing(member: ClusterMember): Promise<void> {
    const { length: memberCount } = this.members;
    const hasQuorum = (): boolean =>
      this.members.filter(({ isReachable }) => isReachable).length * 2 > memberCount;
    await pollUntil(() => member.isServing || !member.isReachable || !hasQuorum());
  }

  async #onFaultCleared(fault: InjectedFault): Promise<void> {
    this.#connectionTracker.onFaultCleared(fault);
    const stoppedServers = this.#diskFaults.onFaultCleared(fault);
    await Promise.all(stoppedServers.map((server) => this.members[server - 1].start()));
  }

  async stop(): Promise<void> {
    await this.faults.clearAll();
    await Promise.all(this.members.map((member) => member.stop()));
  }
}
