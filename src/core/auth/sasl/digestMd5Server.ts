import type { HashFunctions } from "../hashFunctions.ts";
import { parseJavaInt } from "../providers/ip.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8AndLatin1.ts";
import { computeDigestResponse, parseDirectives, type Directives } from "./digestMd5.ts";
import { getAuthorizedName } from "./kerberosName.ts";

/**
 * Maximum response size in bytes. A larger response is rejected without being parsed (the JDK's
 * DigestMD5Base).
 */
export const maxResponseBytes = 4096;

/** Options for a DIGEST-MD5 exchange. */
export interface DigestMd5ServerOptions {
  /** The service type in digest-uri: `zookeeper` for clients, `zookeeper-quorum` between servers. */
  readonly protocol: string;
  /** The host in digest-uri. Also used as the realm. */
  readonly serverName: string;
  /** Passwords of the users that may authenticate. */
  readonly passwords: ReadonlyMap<string, string>;
  readonly hashFunctions: HashFunctions;
  /**
   * A fresh random string for this exchange. Java uses 40 characters, the base64 encoding of 30 random bytes.
   */
  readonly nonce: string;
  /**
   * Returns the ID for a client that authenticated as `user`, or null to fail the exchange. `requestedId` is
   * the requested authorization ID, or `user` if none was requested. Defaults to `getAuthorizedName`, which
   * implements the rules for ZooKeeper clients.
   */
  readonly authorize?: (user: string, requestedId: string) => string | null;
}

/**
 * Result of verifying a response. `user` is the ID to assign to the client. An ordinary failure corresponds
 * to a SaslException, after which ZooKeeper sends a reply. An `isUnchecked` failure corresponds to a runtime
 * exception, after which ZooKeeper closes the connection without replying.
 */
export type DigestMd5Result =
  | { readonly ok: true; readonly token: Uint8Array; readonly user: string }
  | { readonly ok: false; readonly reason: string; readonly isUnchecked?: true };

/** The server side of a DIGEST-MD5 exchange (RFC 2831), modeled on the JDK's DigestMD5Server. */
export class DigestMd5Server {
  readonly #options: DigestMd5ServerOptions;
  #hasResponded = false;

  constructor(options: DigestMd5ServerOptions) {
    this.#options = options;
  }

  /** Returns the server's first token. Like the JDK, it omits qop when only `auth` is offered. */
  createChallenge(): Uint8Array {
    const { serverName, nonce } = this.#options;
    return encodeUtf8(`realm="${serverName}",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`);
  }

  /** Verifies the client's response. An exchange accepts only one response, and any later token fails. */
  respond(token: Uint8Array): DigestMd5Result {
    if (token.length > maxResponseBytes)
      return createFailure(`response of ${token.length} bytes is too long`);
    if (this.#hasResponded) return createFailure("unexpected token after the exchange completed");
    this.#hasResponded = true;
    const directives = parseDirectives(token);
    return typeof directives === "string" ? createFailure(directives) : this.#verify(directives);
  }

  #verify(directives: Directives): DigestMd5Result {
    const { protocol, serverName, passwords, hashFunctions, nonce, authorize } = this.#options;
    const decode = (bytes: Uint8Array | undefined): string => (bytes === undefined ? "" : decodeUtf8(bytes));
    if (directives.charset !== undefined && decode(directives.charset) !== "utf-8")
      return createFailure("unsupported charset, expected utf-8");
    const maxbuf = decode(directives.maxbuf);
    if (directives.maxbuf !== undefined && Number.isNaN(parseJavaInt(maxbuf, 0, maxbuf.length, 10))) {
      return { ok: false, isUnchecked: true, reason: "maxbuf is not a number" };
    }
    if (directives.username === undefined) return createFailure("missing username directive");
    if (decode(directives.realm) !== serverName)
      return createFailure(`unknown realm ${JSON.stringify(decode(directives.realm))}`);
    if (directives.nonce === undefined || decode(directives.nonce) !== nonce)
      return createFailure("nonce mismatch");
    if (directives.cnonce === undefined) return createFailure("missing cnonce directive");
    const error = checkNonceCount(directives) ?? checkQop(directives);
    if (error !== null) return error;
    const digestUri = decode(directives["digest-uri"]);
    const expectedUri = `${protocol}/${serverName}`;
    if (digestUri.toLowerCase() !== expectedUri.toLowerCase()) {
      return createFailure(`invalid digest-uri ${JSON.stringify(digestUri)}, expected ${expectedUri}`);
    }
    if (directives.response === undefined) return createFailure("missing response directive");
    const user = decode(directives.username);
    // The JDK throws a runtime exception when it looks up the password for an empty user name.
    if (user === "") return { ok: false, isUnchecked: true, reason: "empty username" };
    const password = passwords.get(user);
    if (password === undefined) return createFailure(`unknown user ${JSON.stringify(user)}`);
    const authzid = directives.authzid ?? null;
    const input = {
      user,
      realm: serverName,
      password,
      nonce: encodeUtf8(nonce),
      cnonce: directives.cnonce,
      digestUri,
      authzid,
    };
    if (decode(directives.response) !== computeDigestResponse(hashFunctions, "AUTHENTICATE", input)) {
      return createFailure(`wrong password of ${JSON.stringify(user)}`);
    }
    const requestedId = authzid === null ? user : decodeUtf8(authzid);
    const authorizedId = (authorize ?? getAuthorizedName)(user, requestedId);
    if (authorizedId === null) {
      return authorize === undefined
        ? { ok: false, isUnchecked: true, reason: `malformed user name ${JSON.stringify(user)}` }
        : createFailure(`${JSON.stringify(user)} is not authorized to act as ${JSON.stringify(requestedId)}`);
    }
    return {
      ok: true,
      token: encodeUtf8(`rspauth=${computeDigestResponse(hashFunctions, "", input)}`),
      user: authorizedId,
    };
  }
}

function createFailure(reason: string): DigestMd5Result {
  return { ok: false, reason };
}

/**
 * Validates the nonce count, if present. The JDK parses it as hexadecimal with Integer.parseInt, so a
 * malformed count is an unchecked failure.
 */
function checkNonceCount(directives: Directives): DigestMd5Result | null {
  if (directives["nonce-count"] === undefined) return null;
  const text = decodeUtf8(directives["nonce-count"]);
  const count = parseJavaInt(text, 0, text.length, 16);
  if (Number.isNaN(count))
    return { ok: false, isUnchecked: true, reason: "nonce-count is not a hexadecimal number" };
  return count === 1 ? null : createFailure(`invalid nonce-count ${count}, expected 1`);
}

function checkQop(directives: Directives): DigestMd5Result | null {
  if (directives.qop === undefined || decodeUtf8(directives.qop) === "auth") return null;
  return createFailure(`unsupported qop ${JSON.stringify(decodeUtf8(directives.qop))}, expected auth`);
}
