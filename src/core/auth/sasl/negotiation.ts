import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import type { AuthId } from "../authId.ts";
import type { HashFunctions } from "../hashFunctions.ts";
import { describeMechanismMismatch, detectMechanism } from "./detectMechanism.ts";
import { DigestMd5Server, maxResponseBytes } from "./digestMd5.ts";
import type { GssAction, GssapiServer } from "./gssapi.ts";

/** Settings for SASL exchanges with clients. */
export interface SaslOptions {
  /** The users in the JAAS section and their passwords. Null if the server does not use SASL. */
  readonly passwords: ReadonlyMap<string, string> | null;
  /** Starts Kerberos authentication for a client. Absent or null if clients authenticate with passwords. */
  readonly beginKerberos?: (() => GssapiServer) | null;
  /** See `AuthSettings.saslSuperUsers`. */
  readonly superUsers: readonly string[];
  /** See `AuthSettings.allowSaslFailedClients`. */
  readonly allowFailedClients: boolean;
  /** See `AuthEnforcement.isSaslRequired`. */
  readonly isRequired: boolean;
  readonly hashFunctions: HashFunctions;
  /** Returns a fresh random string for an exchange. Java uses 40 base64 characters. */
  readonly nextNonce: () => string;
}

/**
 * The outcome of one sasl packet. The caller must, in this order, add `addedIds`, store `state` on the
 * connection, send the reply unless `isSilent` is set, and close the connection if `shouldClose` is set. The
 * reply carries `err`, zxid 0 and `token`, even if the token is null. `reason` is the log message for a
 * failed exchange.
 */
export interface SaslDecision {
  readonly err: ErrorCode;
  readonly token: Uint8Array | null;
  readonly shouldClose: boolean;
  readonly isSilent: boolean;
  readonly addedIds: readonly AuthId[];
  readonly state: DigestMd5Server | null;
  readonly reason: string | null;
}

const noUsersMessage =
  "authentication is unavailable because no users are configured; set " +
  "java.security.auth.login.config to a JAAS file, or add a user with sasl.user.<name>=<password>";

const noKerberosMessage =
  "a client tried to authenticate with Kerberos, which is not configured; set " +
  "java.security.auth.login.config to a JAAS file with a Krb5LoginModule in its Server section";

const defaultDecision = {
  err: ErrorCode.OK,
  token: null,
  shouldClose: false,
  isSilent: false,
  addedIds: [],
  reason: null,
} as const;

/**
 * Handles sasl requests (opcode 102) like ZooKeeperServer.processSasl. This class is stateless: the caller
 * stores each connection's exchange.
 */
export class SaslNegotiation {
  readonly #options: SaslOptions;

  constructor(options: SaslOptions) {
    this.#options = options;
  }

  /** Processes a sasl packet. `state` is the connection's exchange, or null before its first packet. */
  handleToken(state: DigestMd5Server | null, token: Uint8Array | null): SaslDecision {
    const { passwords, hashFunctions } = this.#options;
    // ZooKeeper throws when it reads the length of a null token, and then closes the connection.
    if (token === null)
      return {
        ...defaultDecision,
        shouldClose: true,
        isSilent: true,
        state,
        reason: "received a null token",
      };
    // If the server has no SASL users, ZooKeeper replies without an error and keeps the connection open.
    const mechanism = state === null ? detectMechanism(token) : null;
    if (passwords === null)
      return {
        ...defaultDecision,
        state,
        reason: mechanism === "GSSAPI" ? noKerberosMessage : noUsersMessage,
      };
    if (state !== null) return this.#respond(state, token);
    // The client's first token is not part of the DIGEST-MD5 exchange, so reject it only if it is too long.
    const isUnsupported = mechanism === "GSSAPI" || mechanism === "PLAIN";
    const reason = isUnsupported ? describeMechanismMismatch(mechanism, "DIGEST-MD5") : null;
    if (token.length > maxResponseBytes)
      return this.#reject(null, reason ?? `initial token of ${token.length} bytes is too long`);
    const exchange = new DigestMd5Server({
      protocol: "zookeeper",
      serverName: "zk-sasl-md5",
      passwords,
      hashFunctions,
      nonce: this.#options.nextNonce(),
    });
    return { ...defaultDecision, token: exchange.createChallenge(), state: exchange, reason };
  }

  #respond(exchange: DigestMd5Server, token: Uint8Array): SaslDecision {
    const result = exchange.respond(token);
    if (result.ok) {
      return {
        ...defaultDecision,
        token: result.token,
        addedIds: this.#createIds(result.user),
        state: exchange,
      };
    }
    const { reason } = result;
    if (result.isUnchecked)
      return { ...defaultDecision, shouldClose: true, isSilent: true, state: exchange, reason };
    return this.#reject(exchange, reason);
  }

  /** Starts a Kerberos exchange, or returns null if Kerberos is not configured. */
  beginKerberos(): GssapiServer | null {
    return this.#options.beginKerberos?.() ?? null;
  }

  /** Returns the outcome of a Kerberos step that needs no GSSAPI call. */
  handleKerberosAction(action: Exclude<GssAction, { readonly kind: "call" }>): SaslDecision {
    if (action.kind === "answer")
      return {
        ...defaultDecision,
        token: action.token,
        addedIds: action.user === null ? [] : this.#createIds(action.user),
        state: null,
      };
    const { reason, isUnchecked } = action;
    if (isUnchecked === true)
      return { ...defaultDecision, shouldClose: true, isSilent: true, state: null, reason };
    return this.#reject(null, reason);
  }

  #reject(state: DigestMd5Server | null, reason: string): SaslDecision {
    const { isRequired, allowFailedClients } = this.#options;
    if (allowFailedClients && !isRequired) return { ...defaultDecision, state, reason };
    const err = isRequired ? ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH : ErrorCode.AUTHFAILED;
    return { ...defaultDecision, err, shouldClose: true, state, reason };
  }

  #createIds(user: string): readonly AuthId[] {
    const id = { scheme: "sasl", id: user };
    return user !== "" && this.#options.superUsers.includes(user) ? [id, { scheme: "super", id: "" }] : [id];
  }
}

/**
 * Returns a map from user name to password, with SASLAuthenticationProvider.superPassword applied. That
 * setting overrides the password of the user `super`, but does not create the user
 * (SaslServerCallbackHandler).
 */
export function getEffectivePasswords(
  users: ReadonlyMap<string, string>,
  superPassword: string | null,
): ReadonlyMap<string, string> {
  if (superPassword === null || !users.has("super")) return users;
  return new Map(users).set("super", superPassword);
}
