import { Xid } from "../../../../protocol/flags.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { OpStats } from "../../metrics/serverMetrics.ts";
import type { RequestThrottleQueue } from "../limits/requestThrottle.ts";
import type { ServerState } from "../serverState.ts";
import type { RequestRecorder } from "../telemetry/requestAndCommitMetrics.ts";
import type { ClientConnection } from "./clientConnection.ts";
import type { ConnectionManager } from "./connectionManager.ts";
import type { SessionLeases } from "./sessionLeases.ts";

/** Size of a frame's length prefix. Size statistics exclude it. */
export const frameLengthBytes = 4;

/** Size of a ReplyHeader, including the frame's length prefix. */
export const replyHeaderBytes = 20;

/**
 * Starts a reply by writing a length placeholder, xid, zxid and err. Returns the offset to pass to `endReply`
 * or `endReplyWithError`.
 */
export function beginReply(out: JuteWriter, xid: number, zxid: bigint, err: number): number {
  const mark = out.beginFrame();
  out.writeInt(xid);
  out.writeLong(zxid);
  out.writeInt(err);
  return mark;
}

export function endReply(out: JuteWriter, mark: number): void {
  out.endFrame(mark);
}

/** Converts a partially written reply into an error reply with no body. */
export function endReplyWithError(out: JuteWriter, mark: number, err: number): void {
  out.truncate(mark + replyHeaderBytes);
  out.patchInt(mark + 16, err);
  out.endFrame(mark);
}

/**
 * Schedules a connection's output to be flushed at the end of the event-loop iteration. After each reply,
 * updates the statistics, resumes the connection if it was paused, and admits throttled requests.
 */
export class ReplySender {
  readonly #state: ServerState;
  readonly #connections: ConnectionManager;
  readonly #throttleQueue: RequestThrottleQueue;
  readonly #recorder: RequestRecorder;
  readonly #leases: SessionLeases;

  constructor(
    state: ServerState,
    connections: ConnectionManager,
    throttleQueue: RequestThrottleQueue,
    recorder: RequestRecorder,
    leases: SessionLeases,
  ) {
    this.#leases = leases;
    this.#recorder = recorder;
    this.#state = state;
    this.#connections = connections;
    this.#throttleQueue = throttleQueue;
  }

  /** Records a completed reply that starts at offset `mark` in the output buffer. */
  completeReply(
    connection: ClientConnection,
    mark: number,
    xid: number,
    type: number,
    op: OpStats,
    receivedMs: number,
    isWrite: boolean,
  ): void {
    this.#recorder.recordReply(connection, xid, op, receivedMs, isWrite);
    this.completeUntimedReply(connection, mark, xid, type);
  }

  /**
   * Like `completeReply`, but does not record the latency or the last operation. Used for replies that
   * ZooKeeper excludes from these statistics.
   */
  completeUntimedReply(connection: ClientConnection, mark: number, xid: number, type: number): void {
    const { stats, metrics, outstanding } = this.#state;
    const bytes = connection.out.target.getInt32(mark);
    stats.recordResponse(connection.stats, bytes);
    if (type !== OpCode.ping) metrics.counters.responseBytes.add(bytes);
    const hasCapacity = outstanding.onReply(connection, type === OpCode.ping ? Xid.PING : xid);
    // Always resume a connection with nothing in flight, because no later reply would resume it.
    // `hasCapacity` is not enough, because the outstanding count can be stuck above 0 (see
    // `OutstandingRequests.onReply`).
    const canResume = hasCapacity || connection.waitingCount === 0;
    if (canResume && connection.paused && !connection.isQueueFull) this.#connections.resume(connection);
    this.scheduleFlush(connection);
    this.#throttleQueue.onRequestDone();
  }

  /**
   * Asks the I/O layer to flush the connection, at most once per event-loop iteration. The flush is postponed
   * while the session's lease needs renewal, and between two roles.
   */
  scheduleFlush(connection: ClientConnection): void {
    if (connection.flushing || connection.phase === "closed") return;
    if (!this.#leases.canFlush(connection)) return this.#state.suspension?.onOutput(connection);
    connection.flushing = true;
    this.#state.effects.flush(connection);
  }
}
