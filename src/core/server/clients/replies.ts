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
 * Sends what is in the outbox of a connection, at the end of the turn. After each reply it updates the
 * statistics, resumes a paused connection and lets in throttled requests.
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

  /** Records a complete reply, which begins at `mark` in the outbox. */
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

  /** Does the same without latency and last request: Apache has one reply that bypasses these statistics. */
  written(connection: ClientConnection, mark: number, xid: number, type: number): void {
    const { stats, metrics, outstanding } = this.#state;
    const bytes = connection.out.length - mark - frameLengthBytes;
    stats.sentRecord(connection.stats, bytes);
    if (type !== OpCode.ping) metrics.counters.responseBytes.add(bytes);
    const hasRoom = outstanding.answered(connection, type === OpCode.ping ? Xid.PING : xid);
    // If the connection has nothing in flight, no further reply would resume it, whatever its count says. The
    // count may stay above 0: see `OutstandingRequests.answered`.
    const mayGoOn = hasRoom || connection.waitingCount === 0;
    if (mayGoOn && connection.paused && !connection.holdsTooMuch) this.#connections.unpause(connection);
    this.wrote(connection);
    this.#queue.requestDone();
  }

  /** Tells the shell, once per turn, that there is something to write, if the session's lease allows it. */
  wrote(connection: ClientConnection): void {
    if (connection.flushing || connection.phase === "closed") return;
    if (!this.#leases.mayFlush(connection)) return;
    connection.flushing = true;
    this.#state.effects.flush(connection);
  }
}
