import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import { beginReply, endReply } from "../clients/replySender.ts";
import type { CoreContext } from "../coreContext.ts";

/**
 * Handles writes. A leader or standalone server prepares them (`LeaderWriteHandler`), a learner forwards them
 * to its leader (`LearnerWriteHandler`), and a read-only server rejects them (`ReadOnlyWriteHandler`).
 */
export interface WriteHandler {
  /** Handles a client write. `reader` is positioned at the start of the body. */
  write(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    receivedMs: number,
    largeBytes: number,
  ): void;
  /** Submits an internal write. If a connection is given, its client receives the reply. */
  propose(type: number, sessionId: bigint, body: Uint8Array, connection: ClientConnection | null): void;
}

/**
 * Rejects all writes with NOTREADONLY while the server is in read-only mode (ReadOnlyRequestProcessor in
 * ZooKeeper 3.9.6). Nothing is logged, so nothing can end up in the next leader's history (ZOOKEEPER-3526).
 */
export class ReadOnlyWriteHandler implements WriteHandler {
  readonly #server: CoreContext;

  constructor(server: CoreContext) {
    this.#server = server;
  }

  write(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    _receivedMs: number,
    largeBytes: number,
  ): void {
    this.#server.recorder.finishRequest(largeBytes);
    this.#server.recorder.errors.record(connection, type, ErrorCode.NOTREADONLY, reader);
    const mark = beginReply(connection.out, xid, this.#server.lastProcessedZxid, ErrorCode.NOTREADONLY);
    endReply(connection.out, mark);
    this.#server.replies.completeUntimedReply(connection, mark, xid, type);
  }

  /**
   * Does nothing. A read-only server has no internal writes, because it only creates and closes local
   * sessions.
   */
  propose(): void {}
}
