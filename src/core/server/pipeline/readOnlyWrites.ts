import { ErrorCode } from "../../../../protocol/errors.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { beginReply, endReply } from "../clients/replyFrame.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Writes } from "./writes.ts";
import type { ServedClients } from "../clients/servedClients.ts";

/**
 * Rejects all writes with NOTREADONLY while the server is in read-only mode (ReadOnlyRequestProcessor in
 * ZooKeeper 3.9.6). Nothing is logged, so nothing can end up in the next leader's history (ZOOKEEPER-3526).
 */
export class ReadOnlyWrites implements Writes {
  readonly #server: ServedClients;

  constructor(server: ServedClients) {
    this.#server = server;
  }

  write(
    connection: ClientConnection,
    xid: number,
    type: number,
    _reader: JuteReader,
    _receivedMs: number,
    largeBytes: number,
  ): void {
    this.#server.account.finished(largeBytes);
    const mark = beginReply(connection.out, xid, this.#server.lastProcessedZxid, ErrorCode.NOTREADONLY);
    endReply(connection.out, mark);
    this.#server.replies.written(connection, mark, xid, type);
  }

  /**
   * Does nothing. A read-only server has no internal writes, because it only creates and closes local
   * sessions.
   */
  propose(): void {}
}
