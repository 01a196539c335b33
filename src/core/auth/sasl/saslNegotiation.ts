import { ErrorCode } from "../../../../protocol/errors.ts";
import type { AuthId } from "../authId.ts";
import type { HashFunctions } from "../hashFunctions.ts";
import { DigestMd5Server, responseBytesMax } from "./digestMd5Server.ts";
import type { GssapiServer } from "./gssapiServer.ts";
import { mechanismOf, otherMechanism } from "./mechanism.ts";
import type { GssMove } from "./gssStep.ts";

/** Settings for SASL exchanges with clients. */
export interface SaslOptions {
  /** The users in the JAAS section and their passwords. Null if the server does not use SASL. */
  readonly passwords: ReadonlyMap<string, string> | null;
  /** Starts Kerberos authentication for a client. Absent or null if clients authenticate with passwords. */
  readonly beginKerberos?: (() => GssapiServer) | null;
  /** AuthSettings.saslSuperUsers */
  readonly superUsers: readonly string[];
  /** AuthSettings.allowSaslFailedClients */
  readonly allowFailedClients: boolean;
  /** RequiredLogin.saslRequired */
  readonly required: boolean;
  readonly digests: HashFunctions;
  /** Returns a fresh random string for an exchange. Java uses 40 base64 characters. */
  readonly nextNonce: () => string;
}

/**
 * The outcome of one sasl packet. The caller must, in this order, add the IDs, store `state` on the
 * connection, send the reply, and close the connection if `close` is set. The reply has `err`, zxid 0 and a
 * body containing `token`, even if the token is null. If `silent` is set, the connection is closed without a
 * reply. `reason` is the log message for a failed exchange.
 */
export interface SaslDecision {
  readonly err: ErrorCode;
  readonly token: Uint8Array | null;
  readonly close: boolean;
  readonly silent: boolean;
  readonly add: readonly AuthId[];
  readonly state: DigestMd5Server | null;
  readonly reason: string | null;
}

const noUsers =
  "no user is known here, so that nobody can log in; name a JAAS file by java.security.auth.login.config, or a user by " +
  "sasl.user.<name>=<password>";

const noKerberos =
  "a client wants to log in by Kerberos, which is not set up here; name a JAAS file whose section Server has a " +
  "Krb5LoginModule by java.security.auth.login.config";

const carryOn = {
  err: ErrorCode.OK,
  token: null,
  close: false,
  silent: false,
  add: [],
  reason: null,
} as const;

/**
 * Handles sasl requests (opcode 102) like ZooKeeperServer.processSasl. This class holds no per-connection
 * state. The caller stores the exchange.
 */
export class SaslNegotiation {
  readonly #options: SaslOptions;

  constructor(options: SaslOptions) {
    this.#options = options;
  }

  /** Processes a sasl packet. `state` is the connection's exchange, or null before its first packet. */
  decide(state: DigestMd5Server | null, token: Uint8Array | null): SaslDecision {
    const { passwords, digests } = this.#options;
    // ZooKeeper reads the token's length first, so a null token throws and the connection is closed.
    if (token === null) return { ...carryOn, close: true, silent: true, state, reason: "null token" };
    // ZooKeeper continues without an error if no SASL exchange is available.
    const mechanism = state === null ? mechanismOf(token) : null;
    if (passwords === null)
      return { ...carryOn, state, reason: mechanism === "GSSAPI" ? noKerberos : noUsers };
    if (state !== null) return this.#respond(state, token);
    // The first token is ignored, unless it is too long.
    const isOther = mechanism === "GSSAPI" || mechanism === "PLAIN";
    const reason = isOther ? otherMechanism(mechanism, "DIGEST-MD5") : null;
    if (token.length > responseBytesMax)
      return this.#refuse(null, reason ?? `first token of ${token.length} bytes is too long`);
    const exchange = new DigestMd5Server({
      protocol: "zookeeper",
      serverName: "zk-sasl-md5",
      passwords,
      digests,
      nonce: this.#options.nextNonce(),
    });
    return { ...carryOn, token: exchange.challenge(), state: exchange, reason };
  }

  #respond(exchange: DigestMd5Server, token: Uint8Array): SaslDecision {
    const result = exchange.respond(token);
    if (result.ok) {
      return { ...carryOn, token: result.token, add: this.#ids(result.user), state: exchange };
    }
    const { reason } = result;
    if (result.unchecked) return { ...carryOn, close: true, silent: true, state: exchange, reason };
    return this.#refuse(exchange, reason);
  }

  /** Starts a Kerberos exchange. Returns null if clients authenticate with passwords or not at all. */
  beginKerberos(): GssapiServer | null {
    return this.#options.beginKerberos?.() ?? null;
  }

  /** Returns the outcome of a Kerberos step that needs no GSSAPI call. */
  decideKerberos(move: Exclude<GssMove, { readonly kind: "call" }>): SaslDecision {
    if (move.kind === "answer")
      return {
        ...carryOn,
        token: move.token,
        add: move.user === null ? [] : this.#ids(move.user),
        state: null,
      };
    const { reason, unchecked } = move;
    if (unchecked === true) return { ...carryOn, close: true, silent: true, state: null, reason };
    return this.#refuse(null, reason);
  }

  #refuse(state: DigestMd5Server | null, reason: string): SaslDecision {
    const { required, allowFailedClients } = this.#options;
    if (allowFailedClients && !required) return { ...carryOn, state, reason };
    const err = required ? ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH : ErrorCode.AUTHFAILED;
    return { ...carryOn, err, close: true, state, reason };
  }

  #ids(user: string): readonly AuthId[] {
    const id = { scheme: "sasl", id: user };
    return user !== "" && this.#options.superUsers.includes(user) ? [id, { scheme: "super", id: "" }] : [id];
  }
}

/**
 * Returns the passwords to check against. SASLAuthenticationProvider.superPassword overrides the password of
 * the user `super`, but does not create that user (SaslServerCallbackHandler).
 */
export function effectivePasswords(
  users: ReadonlyMap<string, string>,
  superPassword: string | null,
): ReadonlyMap<string, string> {
  if (superPassword === null || !users.has("super")) return users;
  return new Map(users).set("super", superPassword);
}
