import { ErrorCode } from "../../../../protocol/errors.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { AuthPacket, SASLToken } from "../../../../protocol/records/client.ts";
import type { GssMove, GssResult } from "../../auth/sasl/gssStep.ts";
import type { SaslDecision } from "../../auth/sasl/saslNegotiation.ts";
import { authIdsFit, withAuthIds, type AuthId } from "../../auth/authId.ts";
import { beginReply, endReply, frameLengthBytes } from "../clients/replyFrame.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { ServedClients } from "../clients/servedClients.ts";

/**
 * Handles auth and sasl requests. They are answered immediately with zxid 0 and are not ordered with other
 * requests. Also rejects connections that must authenticate first (spec/client.md#auth, #sasl and
 * #enforced-auth).
 */
export class AuthRequests {
  readonly #server: ServedClients;

  constructor(server: ServedClients) {
    this.#server = server;
  }

  auth(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const packet = readOrNull(() => AuthPacket.read(reader));
    if (packet === null) return this.#server.connections.close(connection, "auth packet cannot be read");
    const { remoteAddress } = connection.origin;
    if (!this.#fitsMemory(connection, packet.auth?.length ?? 0))
      return this.#server.connections.close(connection, "memory is short");
    const result = this.#server.options.access.authenticate(packet.scheme, packet.auth, {
      remoteAddress,
      authIds: connection.authIds,
      acls: this.#server.tree,
    });
    if (result.ok && result.legacyCharset !== undefined)
      this.#server.refusals.report(
        "legacy charset",
        `digest credentials would match an ACL or superDigest only if decoded as ${result.legacyCharset}. ` +
          `If ZooKeeper ran with that charset, add -Dfile.encoding=${result.legacyCharset} to SERVER_JVMFLAGS`,
      );
    if (result.metric !== undefined) this.#server.metrics.counters[result.metric].add(1);
    if (result.ok && result.isWrongSuper === true) this.#wrongSuper(connection);
    if (result.ok && this.#add(connection, result.add)) return this.#reply(connection, xid, ErrorCode.OK);
    this.#report(
      connection,
      `authentication by scheme ${packet.scheme?.slice(0, 100) ?? "null"} failed${this.#schemeHint(packet.scheme)}`,
    );
    if (result.ok || result.silent !== true) this.#reply(connection, xid, ErrorCode.AUTHFAILED);
    this.#server.connections.close(connection, "authentication failed");
  }

  sasl(connection: ClientConnection, xid: number, reader: JuteReader): void {
    const packet = readOrNull(() => SASLToken.read(reader));
    if (packet === null) return this.#server.connections.close(connection, "sasl packet cannot be read");
    const { sasl } = this.#server.options;
    connection.kerberos ??= sasl.beginKerberos();
    if (connection.kerberos !== null && packet.token !== null)
      return this.#kerberos(connection, xid, connection.kerberos.take(packet.token));
    const decision = sasl.decide(connection.sasl, packet.token);
    connection.sasl = decision.state;
    this.#answer(connection, xid, decision);
  }

  /**
   * Handles the result of a GSSAPI call for Kerberos authentication. As in ZooKeeper, later requests on the
   * connection wait for this result.
   */
  loginStep(connection: ClientConnection, result: GssResult): void {
    const { kerberos, loginXid: xid } = connection;
    if (kerberos === null || xid === null || connection.phase !== "open") return;
    connection.loginXid = null;
    this.#kerberos(connection, xid, kerberos.done(result));
    // If the connection has too many requests in flight, the last of their replies resumes it instead.
    if (!connection.holdsTooMuch) this.#server.connections.unpause(connection);
  }

  #kerberos(connection: ClientConnection, xid: number, move: GssMove): void {
    if (move.kind !== "call")
      return this.#answer(connection, xid, this.#server.options.sasl.decideKerberos(move));
    connection.loginXid = xid;
    this.#server.connections.pause(connection);
    this.#server.effects.login(connection, move.step);
  }

  #answer(connection: ClientConnection, xid: number, decision: SaslDecision): void {
    if (!this.#add(connection, decision.add))
      return this.#server.connections.close(connection, "too many identities");
    if (decision.reason !== null) this.#report(connection, `SASL: ${decision.reason}`);
    if (!decision.silent) {
      const mark = beginReply(connection.out, xid, 0n, decision.err);
      connection.out.writeBuffer(decision.token);
      this.#end(connection, mark);
    }
    if (decision.close) this.#server.connections.close(connection, "SASL authentication failed");
  }

  /** Rejects a request because authentication is required and the connection is not authenticated. */
  refuse(connection: ClientConnection, xid: number): void {
    this.#reply(connection, xid, ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH);
    this.#server.connections.close(connection, "authentication is required");
  }

  /**
   * Logs and throttles a wrong superuser password. The reply is unchanged, because digest authentication
   * accepts any user name with any password.
   */
  #wrongSuper(connection: ClientConnection): void {
    this.#report(connection, "the super user is named with a wrong password, which may be a guess");
    this.#server.guessers.guessed(connection);
  }

  /**
   * Returns whether there is enough memory for `bytes` more bytes of identities. If not, the caller closes
   * the connection but keeps the session. Replying with AUTHFAILED would make the client abandon its session.
   */
  #fitsMemory({ authIds }: ClientConnection, bytes: number): boolean {
    const { memory } = this.#server;
    if (memory.level === "enough") return true;
    return memory.admitsIdentities(authIds.reduce((units, { id }) => units + id.length, bytes));
  }

  /**
   * Adds identities to the connection. Logs a warning and returns false if that would exceed the limit.
   * DIFFERS: ZooKeeper has no limit.
   */
  #add(connection: ClientConnection, add: readonly AuthId[]): boolean {
    const ids = withAuthIds(connection.authIds, add);
    if (ids !== connection.authIds && !authIdsFit(ids)) {
      this.#report(connection, "too many identities on one connection");
      return false;
    }
    connection.authIds = ids;
    return true;
  }

  #reply(connection: ClientConnection, xid: number, err: ErrorCode): void {
    this.#end(connection, beginReply(connection.out, xid, 0n, err));
  }

  #end(connection: ClientConnection, mark: number): void {
    const { out, stats } = connection;
    endReply(out, mark);
    this.#server.stats.sentRecord(stats, out.length - mark - frameLengthBytes);
    this.#server.replies.wrote(connection);
  }

  /** Returns a hint for the administrator on how to enable a scheme that this server does not support. */
  #schemeHint(scheme: string | null): string {
    if (scheme === null || this.#server.options.access.hasScheme(scheme)) return "";
    if (scheme === "digest") return ": DigestAuthenticationProvider.enabled=false has turned it off";
    return `: there is no such scheme here; a line authProvider.N names the class of one`;
  }

  /** Logs a failure. Logging is rate-limited in case a client keeps retrying. */
  #report({ sessionId, origin: { remoteAddress } }: ClientConnection, message: string): void {
    const details = { session: formatHex(sessionId), address: remoteAddress };
    this.#server.refusals.report(`${remoteAddress} ${message}`, message, details);
  }
}

function readOrNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}
