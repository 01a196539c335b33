import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { PacketType, TouchTable, type QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import type { ClientConnection } from "../../../../../src/core/requests/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { toHex } from "../reporter.ts";
import type { Member } from "./member.ts";

/** One activity can be reported several times, because a resume touches the session at each of its steps. */
const maxReportsPerActivity = 4;

/**
 * Checks that each kind of session activity takes effect at the step that receives it. The server that
 * expires the session must move its deadline, and any other server must report it in its next PING. A lost
 * touch rarely ends a session, because the next touch hides it. No activity may keep a session alive for
 * more than a tick beyond its timeout.
 */
export class DeadlineOracle {
  readonly #member: Member;
  /**
   * The sessions that this learner's next PING must report, with the timeout of the latest activity. The
   * timeouts of the resumes that completed since then follow it, because they may have replaced it.
   */
  readonly #unreportedTimeouts = new Map<bigint, number[]>();
  /** The timeouts of each session's resumes that this observer master has not answered yet, oldest first. */
  readonly #pendingResumeTimeouts = new Map<bigint, number[]>();
  /** When a PING first reported a session while the connection's ConnectResponse was held. */
  readonly #heldSinceMs = new WeakMap<ClientConnection, number>();
  /** How many PINGs have reported each session since its last activity. */
  readonly #reportCounts = new Map<bigint, number>();

  constructor(member: Member) {
    this.#member = member;
  }

  get #server(): ZooKeeperServer | null {
    const { process } = this.#member;
    return process.core?.stopped === false ? process.core : null;
  }

  /** A new leader gives every committed session its full timeout. */
  onServing(): void {
    const server = this.#server;
    this.#unreportedTimeouts.clear();
    this.#pendingResumeTimeouts.clear();
    this.#reportCounts.clear();
    if (server?.role.kind !== "leader") return;
    for (const [sessionId, timeoutMs] of server.timeouts) {
      if (server.sessions.get(sessionId) === undefined)
        this.#member.report(`does not track session ${toHex(sessionId)} as the new leader`);
      this.#checkDeadline(sessionId, timeoutMs, "an election");
    }
  }

  /** Observes a client's frame, which `deliver` passes to the server. */
  onFrame(connection: ClientConnection, frame: Uint8Array, deliver: () => void): void {
    const { phase } = connection;
    const server = this.#server;
    const previousDeadlineMs = connection.session?.expiryMs ?? 0;
    deliver();
    this.#reportCounts.delete(connection.sessionId);
    if (server === null || server !== this.#server || connection.stale) return;
    const { sessionId, sessionTimeoutMs } = connection;
    if (phase === "new" && server.role.kind === "leader")
      return this.#checkHandshake(sessionId, sessionTimeoutMs);
    const session = server.sessions.get(sessionId);
    // A learner applies the new timeout of a local session only when the resume completes.
    if (phase === "new" && session?.local === true)
      return this.#checkDeadline(sessionId, Math.min(sessionTimeoutMs, session.timeoutMs), "a handshake");
    if (phase !== "open" || frame.length < 8) return;
    const type = new JuteReader(frame, 4).readInt();
    if (type === OpCode.auth || type === OpCode.sasl || session === undefined || session.closing) return;
    // The connection of a moved session can have another timeout than the session.
    if (session.local || server.role.kind === "leader") {
      this.#checkDeadline(sessionId, Math.min(sessionTimeoutMs, session.timeoutMs), "a request");
      this.#checkExtension(sessionId, previousDeadlineMs, sessionTimeoutMs);
    } else if (server.role.kind === "learner") this.#unreportedTimeouts.set(sessionId, [sessionTimeoutMs]);
  }

  /** Observes a packet from a learner, which `deliver` passes to the leader or observer master. */
  onLearnerPacket(handler: LearnerHandler, { type, data }: QuorumPacket, deliver: () => void): void {
    const server = this.#server;
    const hasTouches = type === PacketType.PING || type === PacketType.LEASE;
    if (server === null || data === null || handler.phase !== "serving") return deliver();
    const touches = hasTouches && data.length > 0 ? TouchTable.decode(data) : [];
    const previousDeadlinesMs = touches.map(({ sessionId }) => server.sessions.get(sessionId)?.expiryMs ?? 0);
    const previousTimeoutsMs = touches.map(({ sessionId }) => server.sessions.get(sessionId)?.timeoutMs);
    for (const { sessionId } of touches) this.#reportCounts.delete(sessionId);
    if (type === PacketType.REVALIDATE) this.#reportCounts.delete(new JuteReader(data).readLong());
    deliver();
    if (server !== this.#server || handler.isClosed) return;
    if (server.role.kind !== "leader") {
      if (type === PacketType.REVALIDATE) {
        const reader = new JuteReader(data);
        const sessionId = reader.readLong();
        const earlierTimeoutsMs = this.#pendingResumeTimeouts.get(sessionId) ?? [];
        this.#pendingResumeTimeouts.set(sessionId, [...earlierTimeoutsMs, reader.readInt()]);
      }
      if (type !== PacketType.PING) return;
      for (const { sessionId, timeout } of touches) this.#unreportedTimeouts.set(sessionId, [timeout]);
      if (touches.length > 0) this.#member.recordCase("touches through an observer master");
      return;
    }
    if (type === PacketType.REVALIDATE) {
      const reader = new JuteReader(data);
      const sessionId = reader.readLong();
      // A local session cannot move to another server.
      if (server.sessions.get(sessionId)?.local !== false) return;
      this.#member.recordCase("resumes through a learner");
      return this.#checkHandshake(sessionId, reader.readInt());
    }
    // A delayed touch must not shorten a lease that the leader has granted.
    for (const [index, { sessionId, timeout }] of touches.entries()) {
      const remainingMs = previousDeadlinesMs[index] - server.clock.monotonicMs;
      const activity = type === PacketType.PING ? "a touch" : "a lease renewal";
      this.#checkDeadline(sessionId, Math.max(timeout, remainingMs), activity);
      const ownTimeoutsMs = touches.flatMap((touch) =>
        touch.sessionId === sessionId ? [touch.timeout] : [],
      );
      this.#checkExtension(sessionId, previousDeadlinesMs[index], Math.max(...ownTimeoutsMs));
      const session = server.sessions.get(sessionId);
      if (session === undefined || session.owner === null || session.owner === handler) continue;
      if (session.timeoutMs !== previousTimeoutsMs[index])
        this.#member.report(`took the timeout of session ${toHex(sessionId)} from a server that it has left`);
    }
  }

  /** Observes a packet that this leader or observer master sends to a learner. */
  onSentToLearner(type: number, data: Uint8Array | null): void {
    if (type !== PacketType.REVALIDATE || data === null) return;
    const sessionId = new JuteReader(data).readLong();
    const timeoutMs = this.#pendingResumeTimeouts.get(sessionId)?.shift();
    if (timeoutMs !== undefined) this.#unreportedTimeouts.get(sessionId)?.push(timeoutMs);
  }

  /** Checks a PING that this learner sends. */
  onPingSent(data: Uint8Array | null): void {
    const server = this.#server;
    if (server === null) return;
    const touches = data === null ? [] : TouchTable.decode(data);
    for (const id of new Set(touches.map(({ sessionId }) => sessionId))) {
      if (this.#isWaitingToResume(server, id)) this.#reportCounts.delete(id);
      const count = (this.#reportCounts.get(id) ?? 0) + 1;
      this.#reportCounts.set(id, count);
      if (count > maxReportsPerActivity) this.#member.report(`keeps reporting the idle session ${toHex(id)}`);
    }
    for (const [id, unreportedMs] of this.#unreportedTimeouts) {
      const timeoutsMs = [...unreportedMs, ...(this.#pendingResumeTimeouts.get(id) ?? [])];
      const isReported = touches.some(
        ({ sessionId, timeout }) => sessionId === id && timeoutsMs.includes(timeout),
      );
      if (!isReported && server.timeouts.has(id) && server.sessions.get(id)?.closing !== true)
        this.#member.report(
          `did not report the activity of session ${toHex(id)} with timeout ${timeoutsMs[0]}`,
        );
    }
    this.#unreportedTimeouts.clear();
  }

  /** A client counts as active while its ConnectResponse is held, which must end within its timeout. */
  #isWaitingToResume({ sessions, clock }: ZooKeeperServer, sessionId: bigint): boolean {
    const connection = sessions.get(sessionId)?.connection;
    if (connection?.isResuming !== true || !connection.isOutputHeld) return false;
    const heldSinceMs = this.#heldSinceMs.get(connection) ?? clock.monotonicMs;
    this.#heldSinceMs.set(connection, heldSinceMs);
    return clock.monotonicMs - heldSinceMs < connection.sessionTimeoutMs;
  }

  #checkHandshake(sessionId: bigint, timeoutMs: number): void {
    const session = this.#server?.sessions.get(sessionId);
    if (session?.closing === false && session.timeoutMs !== timeoutMs)
      this.#member.report(
        `gave session ${toHex(sessionId)} the timeout ${session.timeoutMs} instead of ${timeoutMs}`,
      );
    this.#checkDeadline(sessionId, timeoutMs, "a handshake");
  }

  #checkExtension(sessionId: bigint, previousDeadlineMs: number, timeoutMs: number): void {
    const server = this.#server;
    const session = server?.sessions.get(sessionId);
    if (server === null || session === undefined || session.expiryMs <= previousDeadlineMs) return;
    const remainingMs = session.expiryMs - server.clock.monotonicMs;
    if (remainingMs > Math.max(timeoutMs, session.timeoutMs) + server.options.tickTimeMs)
      this.#member.report(
        `extended session ${toHex(sessionId)} with timeout ${timeoutMs} by ${remainingMs} ms`,
      );
  }

  #checkDeadline(sessionId: bigint, minRemainingMs: number, activity: string): void {
    const server = this.#server;
    const session = server?.sessions.get(sessionId);
    if (server === null || session === undefined || session.closing) return;
    const remainingMs = session.expiryMs - server.clock.monotonicMs;
    if (remainingMs < minRemainingMs)
      this.#member.report(
        `would expire session ${toHex(sessionId)} ${remainingMs} ms after ${activity}, instead of at least ` +
          `${minRemainingMs} ms`,
      );
  }
}
