import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { EventType } from "../../../protocol/flags.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { FaultProxy, ParsedRequest, ParsedResponse, ProxyListener } from "./faultProxy.ts";
import {
  pickRandomFault,
  SeededRandom,
  type ClusterSpace,
  type FaultKind,
  type FaultRegistry,
  type FaultTarget,
  type InjectedFault,
  type OpName,
  type TriggeredFault,
} from "./faults.ts";
import type { ConnectionEvent } from "./types.ts";

/** The parts of the test cluster that `ConnectionTracker` depends on. */
export interface ConnectionTrackerDeps {
  readonly seed: string | null;
  readonly faults: FaultRegistry;
  /** Current time of the session clock, in milliseconds. */
  now(): number;
  emit(event: Omit<ConnectionEvent, "atMs">, space: ClusterSpace | null): void;
}

const requestFaultKinds: ReadonlySet<FaultKind> = new Set<FaultKind>([
  "lose-reply",
  "drop-request",
  "reset",
  "silence",
  "delay",
  "error",
]);
/**
 * Operations exempt from random faults. Clients send them automatically, so including them would make chaos
 * mode nondeterministic.
 */
const chaosExemptOps: ReadonlySet<OpName | null> = new Set<OpName | null>(["ping", "connect", "close", null]);

const opByEventType: ReadonlyMap<number, OpName> = new Map<number, OpName>([
  [EventType.NodeCreated, "create"],
  [EventType.NodeDeleted, "delete"],
  [EventType.NodeDataChanged, "set"],
  [EventType.NodeChildrenChanged, "children"],
]);

/**
 * Tracks all client connections on all servers, and their sessions. Each connection reports its activity
 * through the `ProxyListener` methods.
 */
export class ConnectionTracker implements ProxyListener {
  readonly sessions = new Map<bigint, TrackedSession>();
  readonly #deps: ConnectionTrackerDeps;
  readonly #proxies = new Set<FaultProxy>();
  readonly #sessionByProxy = new WeakMap<FaultProxy, TrackedSession>();
  readonly #spaceByProxy = new WeakMap<FaultProxy, ClusterSpace | null>();
  /** Counts the sessions that do not belong to any space. */
  readonly #defaultSpace = { sessionCount: 0 };

  constructor(deps: ConnectionTrackerDeps) {
    this.#deps = deps;
  }

  /** Returns the connections of a server. */
  getByServer(serverId: number): FaultProxy[] {
    return Array.from(this.#proxies).filter((proxy) => proxy.server.id === serverId);
  }

  /**
   * Starts tracking a connection.
   * @param space The space whose port the client connected to, or null for the server's own port.
   */
  add(proxy: FaultProxy, space: ClusterSpace | null): void {
    this.#proxies.add(proxy);
    if (space !== null) this.#spaceByProxy.set(proxy, space);
  }

  #getSpace(proxy: FaultProxy): ClusterSpace | null {
    return this.#spaceByProxy.get(proxy) ?? null;
  }

  /** Closes all connections of a space. */
  disconnectSpace(space: ClusterSpace): void {
    for (const proxy of Array.from(this.#proxies)) if (this.#getSpace(proxy) === space) proxy.disconnect();
  }

  /**
   * Returns the fault that triggers, if any. Faults in the client's space take precedence over server-wide
   * faults.
   */
  #triggerFault(target: FaultTarget, isEligible: (fault: InjectedFault) => boolean): InjectedFault | null {
    return target.space?.faults.trigger(target, isEligible) ?? this.#deps.faults.trigger(target, isEligible);
  }

  // ---- connection events -------------------------------------------------------------------------------

  onRequest(proxy: FaultProxy, { op, paths, sessionId }: ParsedRequest): TriggeredFault | null {
    const session = this.#sessionByProxy.get(proxy);
    const sessionSpace = op === "connect" ? this.sessions.get(sessionId)?.space : undefined;
    if (sessionSpace !== undefined) this.#spaceByProxy.set(proxy, sessionSpace);
    const space = this.#getSpace(proxy);
    const target = { server: proxy.server.id, sessionId: session?.id ?? sessionId, op, paths, space };
    // Always draw a random fault, so that explicitly injected faults do not change the seeded random
    // sequence.
    const random = chaosExemptOps.has(op) ? null : (session?.random ?? null);
    const randomFault = random === null ? null : pickRandomFault(random);
    const fault = this.#triggerFault(
      target,
      (candidate) => requestFaultKinds.has(candidate.do) && !candidate.isConnectionLevel && op !== null,
    );
    if (fault?.do === "silence") proxy.silence(fault);
    if (fault === null && randomFault !== null) this.#deps.faults.emitFaultEvent(randomFault.do, target);
    return fault ?? randomFault;
  }

  onForward(proxy: FaultProxy, { op }: ParsedRequest): void {
    const session = this.#sessionByProxy.get(proxy);
    if (session === undefined) return;
    session.lastActivityMs = this.#deps.now();
    if (op === "close") this.#endSession(session, "closed");
  }

  onResponse(proxy: FaultProxy, { op, watchedPaths }: ParsedRequest, response: ParsedResponse): void {
    if (op === "connect") return this.#attachSession(proxy, response);
    const isWatchSet =
      response.err === ErrorCode.OK || (op === "exists" && response.err === ErrorCode.NONODE);
    if (!isWatchSet) return;
    const session = this.#sessionByProxy.get(proxy);
    for (const path of watchedPaths) this.#emit("watch-set", session, proxy.server.id, { path });
  }

  #attachSession(proxy: FaultProxy, { sessionId, timeoutMs }: ParsedResponse): void {
    const server = proxy.server.id;
    if (sessionId === 0n) return;
    const space = this.#getSpace(proxy);
    let session = this.sessions.get(sessionId);
    if (session === undefined) {
      const { seed } = this.#deps;
      const sessionNumber = ++(space ?? this.#defaultSpace).sessionCount;
      const random = seed === null ? null : new SeededRandom(`${seed}/session ${sessionNumber}`);
      session = new TrackedSession(sessionId, server, timeoutMs, proxy, random);
      this.sessions.set(sessionId, session);
    }
    Object.assign(session, {
      server,
      timeoutMs,
      proxy,
      space,
      address: proxy.address,
      lastActivityMs: this.#deps.now(),
    });
    this.#sessionByProxy.set(proxy, session);
    this.#emit("connected", session, server);
  }

  onSessionOpened(proxy: FaultProxy): void {
    const server = proxy.server.id;
    const sessionId = this.#sessionByProxy.get(proxy)?.id ?? 0n;
    const target = { server, sessionId, space: this.#getSpace(proxy) };
    const fault = this.#triggerFault(target, ({ isConnectionLevel }) => isConnectionLevel);
    if (fault !== null) proxy.silence(fault);
  }

  onWatchEvent(proxy: FaultProxy, type: number, path: string): TriggeredFault | null {
    const server = proxy.server.id;
    const session = this.#sessionByProxy.get(proxy);
    this.#emit("watch-fired", session, server, { path });
    const target = {
      server,
      sessionId: session?.id ?? 0n,
      op: opByEventType.get(type) ?? null,
      paths: [{ path, isSequential: false }],
      space: this.#getSpace(proxy),
    };
    return this.#triggerFault(target, (candidate) => candidate.do === "delay-event");
  }

  onServerClose(proxy: FaultProxy): void {
    this.#proxies.delete(proxy);
  }

  onDisconnect(proxy: FaultProxy): void {
    if (proxy.destroyed) this.#proxies.delete(proxy);
    const session = this.#sessionByProxy.get(proxy);
    if (session?.proxy !== proxy) return;
    session.proxy = null;
    if (this.sessions.has(session.id)) this.#emit("disconnected", session, session.server);
  }

  /** Removes a session and emits its `closed` or `expired` event. Does nothing if already removed. */
  #endSession(session: TrackedSession, type: "closed" | "expired"): void {
    if (this.sessions.delete(session.id)) this.#emit(type, session, session.server);
  }

  onSessionExpired(sessionId: bigint): void {
    const session = this.sessions.get(sessionId);
    if (session !== undefined) this.#endSession(session, "expired");
  }

  #emit(
    type: ConnectionEvent["what"],
    session: TrackedSession | undefined,
    server: number,
    extraFields: { readonly path?: string } = {},
  ): void {
    const sessionField = session === undefined ? {} : { session: formatHex(session.id) };
    this.#deps.emit({ what: type, ...sessionField, server, ...extraFields }, session?.space ?? null);
  }

  // ---- faults ------------------------------------------------------------------------------------------

  /**
   * Applies a new connection-level fault to all matching connections. Together, they count as one trigger
   * toward the fault's `times` limit.
   */
  onFaultAdded(fault: InjectedFault, space: ClusterSpace | null): void {
    if (!fault.isConnectionLevel) return;
    const affectedConnections: [FaultProxy, FaultTarget][] = [];
    for (const proxy of this.#proxies) {
      const session = this.#sessionByProxy.get(proxy);
      if (session === undefined || proxy.isSilenced || (space !== null && session.space !== space)) continue;
      const target = { server: proxy.server.id, sessionId: session.id, space: session.space };
      if (fault.matches(target) && fault.sample()) affectedConnections.push([proxy, target]);
    }
    if (affectedConnections.length > 0) fault.consumeTrigger();
    for (const [proxy, target] of affectedConnections) {
      this.#deps.faults.recordHit(fault, target);
      proxy.silence(fault);
    }
  }

  onFaultCleared(fault: InjectedFault): void {
    for (const proxy of Array.from(this.#proxies)) proxy.onFaultCleared(fault);
  }
}

/** A session as observed through its client's connections. */
export class TrackedSession {
  readonly id: bigint;
  /** The generator for this session's random faults. Null if chaos mode is off. */
  readonly random: SeededRandom | null;
  /** ID of the server that the client last connected to. */
  server: number;
  timeoutMs: number;
  address: string;
  /** Time of the last request, on the session clock. */
  lastActivityMs: number;
  /** Null while the client is not connected. */
  proxy: FaultProxy | null = null;
  space: ClusterSpace | null = null;

  constructor(id: bigint, server: number, timeoutMs: number, proxy: FaultProxy, random: SeededRandom | null) {
    this.id = id;
    this.server = server;
    this.timeoutMs = timeoutMs;
    this.address = proxy.address;
    this.lastActivityMs = 0;
    this.random = random;
  }

  /** Whether a connected client is keeping the session alive. */
  get hasClient(): boolean {
    return this.proxy !== null && !this.proxy.isSilenced;
  }
}
