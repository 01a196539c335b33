import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { AuthPacket, SASLToken } from "../../../../protocol/records/client.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { isWithinAuthIdLimits, mergeAuthIds, type AuthId } from "../../auth/authId.ts";
import type { GssAction, GssResult } from "../../auth/sasl/gssapi.ts";
import type { SaslDecision } from "../../auth/sasl/negotiation.ts";
import { DisconnectReason, type ClientConnection } from "../clients/clientConnection.ts";
import { beginReply, endReply, frameLengthBytes } from "../clients/replySender.ts";
import type { CoreContext } from "../coreContext.ts";

/**
 * Handles auth and sasl requests, which are answered immediately with zxid 0, out of order with other
 * requests. Also rejects unauthenticated connections if authentication is enforced (spec/client.md#auth,
 * #sasl and #enforced-auth).
 */
export class AuthHandler {
  readonly #server: CoreContext;

  constructor(server: CoreContext) {
    this.#server = server;
  }

  handleAuth(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const packet = tryRead(() => AuthPacket.read(reader));
    if (packet === null) return this.#server.connections.close(connection, "malformed auth packet");
    const { remoteAddress } = connection.origin;
    if (!this.#hasMemoryForIdentity(connection, packet.auth?.length ?? 0))
      return this.#server.connections.close(connection, "low memory");
    const result = this.#server.options.access.authenticate(packet.scheme, packet.auth, {
      remoteAddress,
      authIds: connection.authIds,
      acls: this.#server.tree,
    });
    if (result.ok && result.legacyCharset !== undefined)
      this.#server.rejectionLog.report(
        "legacy charset",
        `digest credentials match an ACL or superDigest only when decoded as ${result.legacyCharset}. ` +
          `If ZooKeeper ran with that charset, add -Dfile.encoding=${result.legacyCharset} to ` +
          "SERVER_JVMFLAGS",
      );
    if (result.metric !== undefined) this.#server.metrics.counters[result.metric].add(1);
    if (result.ok && result.isWrongSuperPassword === true) this.#onWrongSuperPassword(connection);
    if (result.ok && this.#addIdentities(connection, result.addedIds))
      return this.#reply(connection, xid, OpCode.auth, ErrorCode.OK);
    this.#logFailure(
      connection,
      "authentication failed for scheme " +
        `${packet.scheme?.slice(0, 100) ?? "null"}${this.#getSchemeHint(packet.scheme)}`,
    );
    if (result.ok || result.isSilent !== true)
      this.#reply(connection, xid, OpCode.auth, ErrorCode.AUTHFAILED);
    this.#server.connections.close(connection, DisconnectReason.authFailed);
  }

  handleSasl(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const packet = tryRead(() => SASLToken.read(reader));
    if (packet === null) return this.#server.connections.close(connection, "malformed SASL packet");
    const { sasl } = this.#server.options;
    connection.kerberos ??= sasl.beginKerberos();
    if (connection.kerberos !== null && packet.token !== null)
      return this.#advanceKerberos(connection, xid, connection.kerberos.handleToken(packet.token));
    const decision = sasl.handleToken(connection.sasl, packet.token);
    connection.sasl = decision.state;
    this.#sendSaslResponse(connection, xid, decision);
  }

  /**
   * Handles the result of a GSSAPI call for Kerberos authentication. As in ZooKeeper, later requests on the
   * connection wait for this result.
   */
  onGssResult(connection: ClientConnection, result: GssResult): void {
    const { kerberos, pendingGssXid: xid } = connection;
    if (kerberos === null || xid === null || connection.phase !== "open") return;
    connection.pendingGssXid = null;
    this.#advanceKerberos(connection, xid, kerberos.handleResult(result));
    // If the connection's queue is full, leave it paused. It resumes when the queue drains.
    if (!connection.isQueueFull) this.#server.connections.resume(connection);
  }

  #advanceKerberos(connection: ClientConnection, xid: number, action: GssAction): void {
    if (action.kind !== "call")
      return this.#sendSaslResponse(connection, xid, this.#server.options.sasl.handleKerberosAction(action));
    connection.pendingGssXid = xid;
    this.#server.connections.pause(connection);
    this.#server.effects.callGssapi(connection, action.step);
  }

  #sendSaslResponse(connection: ClientConnection, xid: number, decision: SaslDecision): void {
    if (!this.#addIdentities(connection, decision.addedIds))
      return this.#server.connections.close(connection, "too many identities");
    if (decision.reason !== null) this.#logFailure(connection, `SASL: ${decision.reason}`);
    if (!decision.isSilent) {
      this.#server.recorder.errors.record(connection, OpCode.sasl, decision.err, null);
      const mark = beginReply(connection.out, xid, 0n, decision.err);
      connection.out.writeBuffer(decision.token);
      this.#finishReply(connection, mark);
    }
    if (decision.shouldClose) this.#server.connections.close(connection, DisconnectReason.saslFailed);
  }

  /** Rejects a request because authentication is required and the connection is not authenticated. */
  rejectUnauthenticated(connection: ClientConnection, xid: number, type: number): void {
    this.#reply(connection, xid, type, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH);
    this.#server.connections.close(connection, DisconnectReason.authRequired);
  }

  /**
   * Logs and throttles a wrong superuser password. The reply is unchanged, because digest authentication
   * accepts any user name with any password.
   */
  #onWrongSuperPassword(connection: ClientConnection): void {
    this.#logFailure(
      connection,
      "the super user is named with a wrong password (possible brute-force attempt)",
    );
    this.#server.authThrottle.recordFailure(connection);
  }

  /**
   * Returns whether there is enough memory to add an identity of `bytes` bytes. If not, the caller closes the
   * connection without replying, because AUTHFAILED would make the client abandon its session.
   */
  #hasMemoryForIdentity({ authIds }: ClientConnection, bytes: number): boolean {
    const { memory } = this.#server;
    if (memory.level === "enough") return true;
    return memory.admitIdentities(authIds.reduce((length, { id }) => length + id.length, bytes));
  }

  /**
   * Adds identities to the connection. Logs a warning and returns false if that would exceed the limit.
   * DIFFERS: ZooKeeper has no limit.
   */
  #addIdentities(connection: ClientConnection, newIds: readonly AuthId[]): boolean {
    const mergedIds = mergeAuthIds(connection.authIds, newIds);
    if (mergedIds !== connection.authIds && !isWithinAuthIdLimits(mergedIds)) {
      this.#logFailure(connection, "too many identities on one connection");
      return false;
    }
    connection.authIds = mergedIds;
    return true;
  }

  #reply(connection: ClientConnection, xid: number, type: number, err: ErrorCode): void {
    this.#server.recorder.errors.record(connection, type, err, null);
    this.#finishReply(connection, beginReply(connection.out, xid, 0n, err));
  }

  #finishReply(connection: ClientConnection, mark: number): void {
    const { out, stats } = connection;
    endReply(out, mark);
    this.#server.stats.recordResponse(stats, out.length - mark - frameLengthBytes);
    this.#server.replies.scheduleFlush(connection);
  }

  /** Returns a log message suffix that explains how to enable a missing scheme, or "" if no hint applies. */
  #getSchemeHint(scheme: string | null): string {
    if (scheme === null || this.#server.options.access.hasScheme(scheme)) return "";
    if (scheme === "digest") return ": scheme is disabled by DigestAuthenticationProvider.enabled=false";
    return ": unknown scheme; to enable it, set authProvider.N to its provider class";
  }

  /** Logs a failure. Logging is rate-limited in case a client keeps retrying. */
  #logFailure({ sessionId, origin: { remoteAddress } }: ClientConnection, message: string): void {
    const details = { session: formatHex(sessionId), address: remoteAddress };
    this.#server.rejectionLog.report(`${remoteAddress} ${message}`, message, details);
  }
}

function tryRead<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}
