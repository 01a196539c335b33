import { ExpiryQueue } from "../../sessions/expiryQueue.ts";
import { ClientConnection, type ConnectionOrigin } from "./clientConnection.ts";
import { ConnectionLimits } from "./connectionLimits.ts";
import type { MemoryRoom } from "./memoryRoom.ts";
import type { DeadWatchers } from "../telemetry/deadWatchers.ts";
import type { RequestAccount } from "../telemetry/requestAccount.ts";
import type { RefusalReports } from "../telemetry/refusalReports.ts";
import type { ServerState } from "../serverState.ts";

/** Maximum number of silent connections that one tick closes. */
export const closedAtOnceMax = 500;

/** All open connections: accepts them, closes silent ones, pauses and closes them. */
export class Connections {
  /** Counts forwarded writes that no connection here waits for: it has closed, or is on an observer. */
  orphanedWrites = 0;
  readonly limits: ConnectionLimits;
  /** The time by which each connection has to send something. */
  readonly expiry: ExpiryQueue<ClientConnection>;
  readonly #state: ServerState;
  readonly #memory: MemoryRoom;
  readonly #refusals: RefusalReports;
  readonly #account: RequestAccount;
  readonly #deadWatchers: DeadWatchers;
  readonly #all = new Set<ClientConnection>();
  /** Connections that were silent for too long and are not closed yet. The next one to close is the last. */
  #silent: ClientConnection[] = [];

  constructor(
    state: ServerState,
    memory: MemoryRoom,
    refusals: RefusalReports,
    account: RequestAccount,
    deadWatchers: DeadWatchers,
  ) {
    const { maxClientCnxns, maxCnxns, sessionlessCnxnTimeoutMs } = state.options;
    this.#state = state;
    this.#memory = memory;
    this.#refusals = refusals;
    this.#account = account;
    this.#deadWatchers = deadWatchers;
    this.limits = new ConnectionLimits(maxClientCnxns, maxCnxns);
    this.expiry = new ExpiryQueue(sessionlessCnxnTimeoutMs, state.clock.monotonicMs);
  }

  get size(): number {
    return this.#all.size;
  }

  [Symbol.iterator](): Iterator<ClientConnection> {
    return this.#all.values();
  }

  /** Returns null if the connection is refused. The shell then closes it without writing a byte. */
  accept(origin: ConnectionOrigin): ClientConnection | null {
    const { metrics, stats, clock, options, stopped, waiting } = this.#state;
    const isShut = stopped || !this.#memory.admitsConnection();
    const refusal = isShut ? null : this.limits.admit(origin);
    if (refusal !== null) this.#refusals.report(refusal.subject, refusal.message);
    if (isShut || refusal !== null) {
      metrics.counters.connectionRejected.add(1);
      return null;
    }
    const connection = new ClientConnection(origin, clock.wallMs, waiting);
    connection.acceptedMs = clock.monotonicMs;
    this.#all.add(connection);
    if (!origin.secure) {
      if (isLoopback(origin.remoteAddress)) stats.nonMtlsLocalConnCount++;
      else stats.nonMtlsRemoteConnCount++;
    }
    this.expiry.update(connection, options.sessionlessCnxnTimeoutMs, clock.monotonicMs);
    return connection;
  }

  /** Restarts the timeout of a connection that has sent something. */
  heard(connection: ClientConnection): void {
    this.expiry.update(connection, connection.sessionTimeoutMs, this.#state.clock.monotonicMs);
  }

  /** When `closeSilent` has work again; 0 if it has some left. */
  get nextDueMs(): number {
    return this.#silent.length > 0 ? 0 : this.expiry.nextDueMs;
  }

  /**
   * Closes connections that were silent for too long. There may be thousands, so one call closes only some of
   * them and lets other clients be served in between.
   */
  closeSilent(now: number): void {
    for (let count = 0; count < closedAtOnceMax;) {
      const connection = this.#silent.pop();
      if (connection === undefined) {
        const due = this.expiry.poll(now);
        if (due === null) return;
        this.#silent = [...due].reverse();
        continue;
      }
      // The connection may have sent something or closed since it was found to be silent.
      if (connection.phase === "closed" || connection.expiryMs > now) continue;
      count++;
      if (connection.session === null) this.#state.metrics.counters.sessionlessConnectionsExpired.add(1);
      this.close(connection, "silent for too long");
    }
  }

  pause(connection: ClientConnection): void {
    if (connection.paused) return;
    connection.paused = true;
    this.#state.effects.pause(connection);
  }

  unpause(connection: ClientConnection): void {
    if (!connection.paused || connection.isHeldBack || connection.loginXid !== null) return;
    connection.paused = false;
    if (connection.phase === "open") this.#state.effects.resume(connection);
  }

  /**
   * Writes out what is in the outbox and closes the connection. Its watches are removed; its session stays.
   */
  close(connection: ClientConnection, reason: string): void {
    if (connection.phase === "closed") return;
    this.#state.taps.sessions?.disconnected(connection, reason);
    // A held ConnectResponse or reply would tell the client that its session is alive.
    if (connection.isOutputHeld) connection.out.clear();
    this.#forget(connection);
    this.#state.effects.close(connection, reason);
  }

  /** Forgets a connection that the client has closed or that has broken. */
  gone(connection: ClientConnection): void {
    if (connection.phase === "closed") return;
    this.#state.metrics.counters.connectionDropCount.add(1);
    this.#state.taps.sessions?.disconnected(connection, "the client has left");
    this.#forget(connection);
  }

  #forget(connection: ClientConnection): void {
    connection.phase = "closed";
    this.#all.delete(connection);
    this.limits.release(connection.origin);
    this.expiry.remove(connection);
    this.#deadWatchers.remove(connection);
    const { session } = connection;
    if (session?.connection === connection) {
      session.connection = null;
      this.#state.sessions.detached(session);
    }
    this.dropQueued(connection);
  }

  /** Empties the request queue of a closed connection. */
  dropQueued(connection: ClientConnection): void {
    for (let next = connection.peek(); next !== null; next = connection.peek()) {
      connection.dequeue();
      // A proposal of this server leaves the pipeline when it is applied. A forwarded write is dropped here:
      // the leader's decision comes back as a transaction that no client waits for.
      if (next.isHeld) this.#drop(next.type, next.err !== 0, false, next);
      else if (next.isForwarded) {
        this.orphanedWrites++;
        this.#drop(next.requestType, false, true, next);
      }
    }
  }

  /** Finishes the accounts of a request that gets no reply. */
  #drop(
    type: number,
    isRefused: boolean,
    isWrite: boolean,
    { receivedMs, largeBytes }: { readonly receivedMs: number; readonly largeBytes: number },
  ): void {
    this.#account.finished(largeBytes);
    this.#account.dropped(type, isRefused, receivedMs, isWrite);
  }
}

/**
 * Whether an address is this machine's loopback. IPv6 has eight groups, see `ConnectionView.remoteAddress`.
 */
function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "0:0:0:0:0:0:0:1";
}
