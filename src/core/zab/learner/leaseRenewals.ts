import { PacketType, TouchTable, type Touch } from "../../../../protocol/records/quorum.ts";
import { Fifo } from "../../fifo.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";

/**
 * Renews a learner's session leases (`SessionLeases`). If the master supports LEASE, leases are renewed on
 * demand with no disk I/O. Otherwise, each PING response that contains session touches is followed by a sync,
 * and the sync response confirms that the leader has received the touches.
 */
export class LeaseRenewals {
  readonly #server: ZooKeeperServer;
  readonly #send: (type: PacketType, zxid: bigint, data: Uint8Array) => void;
  /** Response handlers for in-flight LEASE requests, oldest first. */
  readonly #pending = new Fifo<(response: Uint8Array) => void>();

  constructor(server: ZooKeeperServer, send: (type: PacketType, zxid: bigint, data: Uint8Array) => void) {
    this.#server = server;
    this.#send = send;
    server.leases.enable();
  }

  /** Whether the master has announced that it supports LEASE. */
  get isSupported(): boolean {
    return this.#server.leases.canReportTouches;
  }

  get nextDueMs(): number {
    return this.#server.leases.renewalDueMs;
  }

  /** Responds to a PING with the sessions that have been active since the previous PING. */
  onPing(zxid: bigint, supportsLease: boolean): void {
    const { learnerSessions, leases, options } = this.#server;
    const touches = learnerSessions?.takeTouched() ?? [];
    this.#send(PacketType.PING, zxid, TouchTable.encode(touches));
    if (supportsLease && !this.isSupported && options.isGuest !== true) {
      leases.canReportTouches = true;
      // The first request notifies the leader that this server uses leases.
      const sentMs = this.#server.clock.monotonicMs;
      this.request(TouchTable.encode([]), () => leases.onProof(sentMs));
    }
    if (!this.isSupported && touches.length > 0) this.#confirmBySync(touches);
  }

  tick(): void {
    const { leases, clock, learnerWrites } = this.#server;
    const beganMs = clock.monotonicMs;
    if (beganMs < leases.renewalDueMs) return;
    const sessions = leases.beginRenewal();
    if (!this.isSupported) return learnerWrites?.syncs.send(() => leases.endRenewal(beganMs));
    const touchedMs = sessions.map((session) => session.touchedMs);
    // Request only the remainder of each session's timeout, so that a renewal never delays expiration.
    const touches = sessions.map(({ id, timeoutMs }, i) => ({
      sessionId: id,
      timeout: Math.max(0, Math.ceil(touchedMs[i] + timeoutMs - beganMs)),
    }));
    this.request(TouchTable.encode(touches), (response) => {
      for (const { sessionId } of TouchTable.decode(response)) this.#closeRejected(sessionId);
      for (const [i, session] of sessions.entries())
        session.confirmedMs = Math.max(session.confirmedMs, touchedMs[i]);
      leases.endRenewal(beganMs);
    });
  }

  /** Sends a LEASE request for this server or on behalf of one of its observers. */
  request(touchTable: Uint8Array, onResponse: (response: Uint8Array) => void): void {
    this.#pending.push(onResponse);
    this.#send(PacketType.LEASE, -1n, touchTable);
  }

  onResponse(response: Uint8Array): void {
    this.#pending.shift()?.(response);
  }

  #closeRejected(sessionId: bigint): void {
    const connection = this.#server.sessions.get(sessionId)?.connection ?? null;
    if (connection === null || connection.phase === "closing") return;
    this.#server.connections.close(connection, "session is closing");
  }

  #confirmBySync(touches: readonly Touch[]): void {
    const { sessions, leases, clock, learnerWrites } = this.#server;
    const sentMs = clock.monotonicMs;
    const reported = touches.map(({ sessionId }) => sessions.get(sessionId));
    learnerWrites?.syncs.send(() => {
      // The leader silently ignores a touch that arrives after it has decided to expire the session.
      for (const session of reported)
        if (session !== undefined && leases.isSessionSafe(session)) session.confirmedMs = sentMs;
      leases.onProof(sentMs);
    });
  }
}
