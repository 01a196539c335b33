import { Xid } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { AnsweredOp } from "../../stats/answeredOps.ts";
import type { RequestAccount } from "../telemetry/requestAccount.ts";
import { frameLengthBytes } from "./replyFrame.ts";
import type { ClientConnection } from "./clientConnection.ts";
import type { Connections } from "./connections.ts";
import type { SessionLeases } from "./sessionLeases.ts";
import type { ThrottledRequests } from "./throttledRequests.ts";
import type { ServerState } from "../serverState.ts";

/**
 * Schedules a connection's output to be flushed at the end of the event-loop iteration. After each reply,
 * updates the statistics, resumes the connection if it was paused, and admits throttled requests.
 */
export class Replies {
  readonly #state: ServerState;
  readonly #connections: Connections;
  readonly #queue: ThrottledRequests;
  readonly #account: RequestAccount;
  readonly #leases: SessionLeases;

  constructor(
    state: ServerState,
    connections: Connections,
    queue: ThrottledRequests,
    account: RequestAccount,
    leases: SessionLeases,
  ) {
    this.#leases = leases;
    this.#account = account;
    this.#state = state;
    this.#connections = connections;
    this.#queue = queue;
  }

  /** Records a completed reply that starts at offset `mark` in the output buffer. */
  sent(
    connection: ClientConnection,
    mark: number,
    xid: number,
    type: number,
    op: AnsweredOp,
    receivedMs: number,
    write: boolean,
  ): void {
    this.#account.answered(connection, xid, op, receivedMs, write);
    this.written(connection, mark, xid, type);
  }

  /**
   * Like `sent`, but does not record the latency or the last operation. One reply in ZooKeeper bypasses these
   * statistics.
   */
  written(connection: ClientConnection, mark: number, xid: number, type: number): void {
    const { stats, metrics, outstanding } = this.#state;
    const bytes = connection.out.length - mark - frameLengthBytes;
    stats.sentRecord(connection.stats, bytes);
    if (type !== OpCode.ping) metrics.counters.responseBytes.add(bytes);
    const hasRoom = outstanding.answered(connection, type === OpCode.ping ? Xid.PING : xid);
    // If the connection has nothing in flight, no later reply would resume it, so resume it regardless of its
    // outstanding count. That count can stay above 0; see `OutstandingRequests.answered`.
    const mayGoOn = hasRoom || connection.waitingCount === 0;
    if (mayGoOn && connection.paused && !connection.holdsTooMuch) this.#connections.unpause(connection);
    this.wrote(connection);
    this.#queue.requestDone();
  }

  /**
   * Notifies the I/O layer that there is output to flush, at most once per event-loop iteration and only if
   * the session lease allows it.
   */
  wrote(connection: ClientConnection): void {
    if (connection.flushing || connection.phase === "closed") return;
    if (!this.#leases.mayFlush(connection)) return;
    connection.flushing = true;
    this.#state.effects.flush(connection);
  }
}
