import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { allocateBytes } from "../../../../protocol/jute/strings.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { CreateRequest } from "../../../../protocol/records/client.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { sessionExpiryMessages } from "../../logMessage.ts";
import { DisconnectReason, type ClientConnection } from "../clients/clientConnection.ts";
import { beginReply, endReply } from "../clients/replySender.ts";
import type { CoreContext } from "../coreContext.ts";
import type { ExpiryListener, Session, UpgradeableSessionTracker } from "../sessions/sessionTracker.ts";
import { readMultiOps } from "../writes/prepareMulti.ts";
import { isEphemeral } from "../writes/prepareZnodeOps.ts";
import type { WriteHandler } from "./readOnlyWriteHandler.ts";

/**
 * Handles the requests that behave differently for local sessions. A local session is created and closed on
 * this server only, without a transaction. Creating its first ephemeral node upgrades it to a global session
 * (QuorumZooKeeperServer in ZooKeeper 3.9.6).
 */
export class LocalSessionHandler implements ExpiryListener<ClientConnection> {
  readonly sessions: UpgradeableSessionTracker<ClientConnection>;
  readonly #server: CoreContext;
  readonly #reader = new JuteReader(allocateBytes(0));

  constructor(server: CoreContext, sessions: UpgradeableSessionTracker<ClientConnection>) {
    this.#server = server;
    this.sessions = sessions;
    this.#reader.lengthMax = this.#server.options.maxJuteLength;
  }

  /**
   * Returns whether the request must go to `handleRequest` instead of the write path, in request order. This
   * applies to any createSession from a client, and to the closeSession of a local session. For a
   * closeSession, also marks the connection as closing, which stops further reads.
   */
  shouldHandle(connection: ClientConnection, type: number): boolean {
    if (type === OpCode.createSession) return true;
    if (type !== OpCode.closeSession || connection.session?.local !== true) return false;
    if (!connection.stale) connection.phase = "closing";
    return true;
  }

  handleRequest(connection: ClientConnection, xid: number, type: number, receivedMs: number): void {
    const { metrics, lastProcessedZxid, replies, connections, connectResponder, recorder } = this.#server;
    if (type === OpCode.createSession) {
      recorder.recordReply(connection, xid, metrics.ops.get(type), receivedMs, false);
      return connectResponder.accept(connection);
    }
    this.#server.hooks.onClose(connection.sessionId, xid);
    if (connection.session !== null) this.sessions.remove(connection.session);
    const mark = beginReply(connection.out, xid, lastProcessedZxid, ErrorCode.OK);
    endReply(connection.out, mark);
    replies.completeReply(connection, mark, xid, type, metrics.ops.get(type), receivedMs, false);
    connections.close(connection, DisconnectReason.closedByClient);
  }

  /**
   * Removes a local session that has timed out. It has no ephemeral nodes, so no other server needs to know.
   */
  expireSession(session: Session<ClientConnection>): void {
    this.#server.metrics.counters.staleSessionsExpired.add(1);
    const endDetails = this.#server.hooks.onExpire(session);
    this.#server.effects.report({
      level: "info",
      message: sessionExpiryMessages.local,
      details: { session: formatHex(session.id), timeoutMs: session.timeoutMs, ...endDetails },
    });
    const { connection } = session;
    this.sessions.remove(session);
    if (connection !== null) this.#server.connections.close(connection, DisconnectReason.localSessionExpired);
  }

  /**
   * Prepares a local session for a write. If the write creates an ephemeral node, first upgrades the session
   * to a global session by proposing a createSession through `writes`. Returns EPHEMERALONLOCALSESSION if an
   * upgrade is needed but disabled, and 0 otherwise.
   */
  upgradeIfNeeded(
    writes: WriteHandler,
    connection: ClientConnection,
    type: number,
    body: Uint8Array,
  ): number {
    const { session } = connection;
    if (session?.local !== true || !this.#isEphemeralCreate(type, body)) return ErrorCode.OK;
    const { options, effects, clock } = this.#server;
    if (!options.localSessionsUpgradingEnabled) return ErrorCode.EPHEMERALONLOCALSESSION;
    effects.report({
      level: "info",
      message: "upgrading local session to a global session to create an ephemeral node",
      details: { session: formatHex(session.id) },
    });
    this.sessions.upgrade(session, clock.monotonicMs);
    const requestBody = new JuteWriter(4);
    requestBody.writeInt(session.initialTimeoutMs);
    writes.propose(OpCode.createSession, session.id, requestBody.view(), null);
    return ErrorCode.OK;
  }

  /**
   * Returns whether the request creates an ephemeral node. As in ZooKeeper, only create, create2 and multi
   * are checked. Returns false for a malformed body, which `Prep` rejects later.
   */
  #isEphemeralCreate(type: number, body: Uint8Array): boolean {
    if (type !== OpCode.create && type !== OpCode.create2 && type !== OpCode.multi) return false;
    this.#reader.reset(body, 0, body.length);
    try {
      if (type !== OpCode.multi) return isEphemeral(CreateRequest.read(this.#reader).flags);
      const ops = readMultiOps(this.#reader) ?? [];
      return ops.some(
        (op) => (op.type === OpCode.create || op.type === OpCode.create2) && isEphemeral(op.record.flags),
      );
    } catch (error) {
      if (error instanceof JuteError) return false;
      throw error;
    }
  }
}
