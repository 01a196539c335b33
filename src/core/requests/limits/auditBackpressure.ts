import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { CoreContext } from "../coreContext.ts";
import { isAudited, type AuditTrail } from "../telemetry/auditTrail.ts";

/** Writes are delayed while the unwritten entries, and those of the writes in flight, exceed this size. */
export const maxAuditBacklogBytes = 8 * 1024 * 1024;
/** Once the delayed frames of all connections exceed this size, the server stops reading large queues. */
export const maxDelayedBytes = 8 * 1024 * 1024;
/** Size of the delayed frames that each connection may have, regardless of other connections. */
const reservedBytesPerConnection = 64 * 1024;
/** Approximate memory of a delayed frame, excluding its content. */
const frameOverheadBytes = 200;
/** How often the backlog is checked while writes are delayed. */
const pollIntervalMs = 10;
/**
 * How long a connection may stay paused, as a fraction of its session timeout. Its pings cannot be read then,
 * so the client needs the rest of the timeout to resume its session on a new connection.
 */
const maxPauseRatio = 1 / 2;

/** A connection's delayed write, and the requests that followed it. */
interface DelayedRequests {
  /** Empty from their release until the write is admitted or delayed again. */
  frames: Uint8Array[];
  bytes: number;
  /** When the connection is closed if it is still paused. */
  closeDueMs: number;
}

/**
 * Delays the writes of this server's clients while the audit log is behind. A connection's later requests
 * wait behind its write, except for pings, which keep the session alive. Delayed frames have not entered the
 * pipeline, so they count toward none of its limits and cannot delay other connections.
 *
 * DIFFERS: ZooKeeper writes audit entries on the thread that applies transactions, which blocks while the
 * disk is slow.
 */
export class AuditBackpressure {
  readonly #server: CoreContext;
  readonly #trail: AuditTrail;
  /** A connection keeps its position until one of its writes is admitted, so none starves. */
  readonly #delayedByConnection = new Map<ClientConnection, DelayedRequests>();
  #delayedBytes = 0;
  #nextPollMs = 0;

  constructor(server: CoreContext, trail: AuditTrail) {
    this.#server = server;
    this.#trail = trail;
  }

  get nextDueMs(): number {
    return this.#delayedByConnection.size > 0 ? this.#nextPollMs : Infinity;
  }

  get canRelease(): boolean {
    return this.#delayedBytes > 0 && this.#headroomBytes > 0;
  }

  /** Returns true if the frame was delayed. `reader` is positioned at the header, and is not advanced. */
  tryDelay(connection: ClientConnection, reader: JuteReader): boolean {
    if (connection.phase !== "open" || this.#server.stopped || reader.remaining < 8) return false;
    const start = reader.position;
    reader.readInt();
    const type = reader.readInt();
    reader.position = start;
    const delayed = this.#delayedByConnection.get(connection);
    if (delayed === undefined || delayed.frames.length === 0) {
      if (!isAudited(type)) return false;
      if (this.#headroomBytes > 0) {
        this.#delayedByConnection.delete(connection);
        return false;
      }
    } else if (type === OpCode.ping) return false;
    // Copy the frame, which would otherwise keep a whole block of input alive.
    this.#delay(connection, new Uint8Array(reader.readBytes(reader.remaining)));
    return true;
  }

  get #headroomBytes(): number {
    // A forwarded write that the leader has dropped stays tracked, and must not delay writes forever.
    const inFlightBytes = this.#server.outstanding.inProcess > 0 ? this.#trail.inFlightBytes : 0;
    return maxAuditBacklogBytes - this.#trail.backlogBytes - inFlightBytes;
  }

  #delay(connection: ClientConnection, frame: Uint8Array): void {
    const { connections, sessions, clock } = this.#server;
    const delayed = this.#delayedByConnection.get(connection) ?? {
      frames: [],
      bytes: 0,
      closeDueMs: Infinity,
    };
    this.#delayedByConnection.set(connection, delayed);
    delayed.frames.push(frame);
    delayed.bytes += frame.length + frameOverheadBytes;
    this.#delayedBytes += frame.length + frameOverheadBytes;
    connections.touch(connection);
    if (connection.session !== null) sessions.touch(connection.session, clock.monotonicMs);
    if (delayed.bytes <= reservedBytesPerConnection || this.#delayedBytes <= maxDelayedBytes) return;
    delayed.closeDueMs = clock.monotonicMs + maxPauseRatio * connection.sessionTimeoutMs;
    connections.pause(connection);
  }

  /** Forgets closed connections, and closes those that have been paused for too long. */
  tick(): void {
    const { connections, clock } = this.#server;
    if (clock.monotonicMs < this.nextDueMs) return;
    this.#nextPollMs = clock.monotonicMs + pollIntervalMs;
    for (const [connection, delayed] of this.#delayedByConnection) {
      if (connection.paused && delayed.closeDueMs <= clock.monotonicMs)
        connections.close(connection, "too many requests are waiting for the audit log");
      if (!connection.stale) continue;
      this.#delayedBytes -= delayed.bytes;
      this.#delayedByConnection.delete(connection);
    }
  }

  /** Releases the connections that have waited longest, as far as their frames are likely to fit. */
  releaseBatch(): void {
    const targetBytes = this.#delayedBytes - this.#headroomBytes;
    for (const [connection, delayed] of this.#delayedByConnection) {
      if (this.#delayedBytes <= targetBytes) return;
      this.#release(connection, delayed);
    }
  }

  /** Called when the connections are suspended, so that the next role receives their requests. */
  releaseAll(): void {
    for (const [connection, delayed] of this.#delayedByConnection) this.#release(connection, delayed);
    this.#delayedByConnection.clear();
  }

  /** Returns the frames to the I/O layer, so that they are subject to the same limits as new requests. */
  #release(connection: ClientConnection, delayed: DelayedRequests): void {
    const { connections, effects } = this.#server;
    const { frames } = delayed;
    this.#delayedBytes -= delayed.bytes;
    delayed.frames = [];
    delayed.bytes = 0;
    delayed.closeDueMs = Infinity;
    if (frames.length === 0 || connection.stale) return;
    connections.pause(connection);
    effects.unread(connection, frames);
    if (!connection.isQueueFull) connections.resume(connection);
  }
}
