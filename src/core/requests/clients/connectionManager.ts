import { isLoopbackAddress } from "../../../util/loopback.ts";
import type { ConnectionLimits, RejectionLog } from "../limits/connectionLimits.ts";
import type { MemoryAdmission } from "../limits/lowMemory.ts";
import type { ServerState } from "../serverState.ts";
import { ExpiryQueue } from "../sessions/expiryQueue.ts";
import type { RequestRecorder } from "../telemetry/requestAndCommitMetrics.ts";
import { ClientConnection, DisconnectReason, type ConnectionOrigin } from "./clientConnection.ts";
import { WatcherCleaner } from "./deadWatcherCleaner.ts";

/** Maximum number of idle connections closed per tick. */
export const maxIdleClosesPerTick = 500;

/** Manages all open connections: accepts, pauses and closes them, and expires idle ones. */
export class ConnectionManager {
  /**
   * Cumulative count of forwarded writes with no local connection waiting for the result, because the client
   * has disconnected or is connected to an observer.
   */
  orphanedWriteCount = 0;
  readonly limits: ConnectionLimits;
  /** Tracks the idle deadline of each connection. */
  readonly expiryQueue: ExpiryQueue<ClientConnection>;
  readonly #state: ServerState;
  readonly #memory: MemoryAdmission;
  readonly #rejectionLog: RejectionLog;
  readonly #recorder: RequestRecorder;
  readonly #watcherCleaner: WatcherCleaner;
  readonly #isLeaseStale: (connection: ClientConnection) => boolean;
  readonly #connections: Set<ClientConnection>;
  /** Connections that have timed out but are not closed yet, in reverse order of closing. */
  #idleConnections: ClientConnection[] = [];

  constructor(
    state: ServerState,
    memory: MemoryAdmission,
    rejectionLog: RejectionLog,
    recorder: RequestRecorder,
    watcherCleaner: WatcherCleaner,
    isLeaseStale: (connection: ClientConnection) => boolean,
  ) {
    const { sessionlessCnxnTimeoutMs } = state.options;
    this.#state = state;
    this.#memory = memory;
    this.#rejectionLog = rejectionLog;
    this.#recorder = recorder;
    this.#watcherCleaner = watcherCleaner;
    this.#isLeaseStale = isLeaseStale;
    this.#connections = state.clients.connections;
    this.limits = state.clients.limits;
    this.expiryQueue = new ExpiryQueue(sessionlessCnxnTimeoutMs, state.clock.monotonicMs);
  }

  get size(): number {
    return this.#connections.size;
  }

  [Symbol.iterator](): Iterator<ClientConnection> {
    return this.#connections.values();
  }

  /**
   * Accepts a connection, or returns null if it is rejected. The I/O layer closes a rejected connection
   * without writing anything.
   */
  accept(origin: ConnectionOrigin): ClientConnection | null {
    const { metrics, stats, clock, options, stopped, pendingRequests } = this.#state;
    const isUnavailable = stopped || !this.#memory.admitConnection();
    const rejection = isUnavailable ? null : this.limits.admit(origin);
    if (rejection !== null) this.#rejectionLog.report(rejection.logKey, rejection.message);
    if (isUnavailable || rejection !== null) {
      metrics.counters.connectionRejected.add(1);
      return null;
    }
    const connection = new ClientConnection(origin, clock.wallMs, pendingRequests);
    connection.acceptedMs = clock.monotonicMs;
    this.#connections.add(connection);
    if (!origin.secure) {
      if (isLoopbackAddress(origin.remoteAddress)) stats.nonMtlsLocalConnCount++;
      else stats.nonMtlsRemoteConnCount++;
    }
    this.expiryQueue.update(connection, options.sessionlessCnxnTimeoutMs, clock.monotonicMs);
    return connection;
  }

  /** Resets a connection's idle timeout. Called when the client sends data. */
  touch(connection: ClientConnection): void {
    this.expiryQueue.update(connection, connection.sessionTimeoutMs, this.#state.clock.monotonicMs);
  }

  /** Time at which `closeIdle` must next be called, or 0 if it still has connections to close. */
  get nextDueMs(): number {
    return this.#idleConnections.length > 0 ? 0 : this.expiryQueue.nextDueMs;
  }

  /**
   * Closes connections that have been idle for too long. There may be thousands, so each call closes a
   * limited batch to let other clients be served in between.
   */
  closeIdle(nowMs: number): void {
    for (let count = 0; count < maxIdleClosesPerTick;) {
      const connection = this.#idleConnections.pop();
      if (connection === undefined) {
        const bucket = this.expiryQueue.poll(nowMs);
        if (bucket === null) return;
        this.#idleConnections = [...bucket].reverse();
        continue;
      }
      // The connection may have sent data or closed since it was found to be idle.
      if (connection.phase === "closed" || connection.expiryMs > this.#state.clock.monotonicMs) continue;
      count++;
      if (connection.session === null) this.#state.metrics.counters.sessionlessConnectionsExpired.add(1);
      this.close(connection, DisconnectReason.idleTimeout);
    }
  }

  pause(connection: ClientConnection): void {
    if (connection.paused) return;
    connection.paused = true;
    this.#state.effects.pause(connection);
  }

  resume(connection: ClientConnection): void {
    if (!connection.paused || connection.isAuthThrottled || connection.pendingGssXid !== null) return;
    if (this.#state.suspension !== null) return;
    connection.paused = false;
    if (connection.phase === "open") this.#state.effects.resume(connection);
  }

  /**
   * Flushes pending output and closes the connection. Its watches are removed, but its session remains open.
   */
  close(connection: ClientConnection, reason: string): void {
    if (connection.phase === "closed") return;
    this.#state.hooks.onDisconnect(connection, reason);
    // Discard output that is waiting for a lease renewal, or whose lease became stale while the output was
    // queued, because sending it would tell the client that its session is alive.
    if (connection.isOutputHeld || (connection.flushing && this.#isLeaseStale(connection)))
      connection.out.clear();
    this.#remove(connection);
    this.#state.effects.close(connection, reason);
  }

  /** Removes a connection that failed or was closed by the client. */
  onDisconnect(connection: ClientConnection): void {
    if (connection.phase === "closed") return;
    this.#state.metrics.counters.connectionDropCount.add(1);
    this.#state.hooks.onDisconnect(connection, DisconnectReason.clientDisconnected);
    this.#remove(connection);
  }

  #remove(connection: ClientConnection): void {
    connection.phase = "closed";
    this.#connections.delete(connection);
    this.limits.release(connection.origin);
    this.expiryQueue.remove(connection);
    this.#watcherCleaner.remove(connection);
    const { session } = connection;
    if (session?.connection === connection) {
      session.connection = null;
      this.#state.sessions.onDetach(session);
    }
    this.dropQueued(connection);
  }

  /** Empties the request queue of a closed connection. */
  dropQueued(connection: ClientConnection): void {
    for (let entry = connection.peek(); entry !== null; entry = connection.peek()) {
      connection.dequeue();
      // Record forwarded writes as dropped now, because no client will be waiting when their transactions
      // arrive. Writes proposed by this server are recorded when they are applied.
      if (entry.isHeld) this.#recordDroppedRequest(entry.type, entry.err !== 0, false, entry);
      else if (entry.isForwarded) {
        this.orphanedWriteCount++;
        this.#recordDroppedRequest(entry.requestType, false, true, entry);
      }
    }
  }

  /** Completes the accounting for a request that is dropped without a reply. */
  #recordDroppedRequest(
    type: number,
    isRejected: boolean,
    isWrite: boolean,
    { receivedMs, largeBytes }: { readonly receivedMs: number; readonly largeBytes: number },
  ): void {
    this.#recorder.finishRequest(largeBytes);
    this.#recorder.recordDrop(type, isRejected, receivedMs, isWrite);
  }
}
