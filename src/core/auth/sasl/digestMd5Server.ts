import { decodeUtf8, encodeUtf8 } from "../charsets.ts";
import type { HashFunctions } from "../hashFunctions.ts";
import { digestMd5Response } from "./digestMd5Response.ts";
import { parseDirectives, type Directives } from "./digestMd5Directives.ts";
import { authorizedName } from "./kerberosName.ts";
import { parseNumber } from "../providers/ipAddress.ts";

/**
 * Maximum response size in bytes. A larger response is rejected without being parsed (the JDK's
 * DigestMD5Base).
 */
export const responseBytesMax = 4096;

/** Options for a DIGEST-MD5 exchange. */
export interface DigestMd5Options {
  /** First part of digest-uri: `zookeeper` for clients, `zookeeper-quorum` between servers. */
  readonly protocol: string;
  /** Second part of digest-uri, and the realm. */
  readonly serverName: string;
  /** Passwords of the users that may authenticate. */
  readonly passwords: ReadonlyMap<string, string>;
  readonly digests: HashFunctions;
  /**
   * A fresh random string for this exchange. Java uses 40 characters, the base64 encoding of 30 random bytes.
   */
  readonly nonce: string;
  /**
   * Returns the ID for a client that authenticated as `user` and requested the authorization ID `requested`.
   * The two are equal if the client did not request an ID. Return null to fail the exchange. Defaults to
   * `authorizedName`, which implements the rules for clients.
   */
  readonly authorize?: (user: string, requested: string) => string | null;
}

/**
 * Result of verifying a response. `user` is the ID to assign to the client. A failure corresponds to a
 * SaslException in ZooKeeper, which sends a reply. An `unchecked` failure corresponds to a runtime exception,
 * on which ZooKeeper closes the connection without replying.
 */
export type DigestMd5Result =
  | { readonly ok: true; readonly token: Uint8Array; readonly user: string }
  | { readonly ok: false; readonly reason: string; readonly unchecked?: true };

/** The server side of a DIGEST-MD5 exchange (RFC 2831), modeled on the JDK's DigestMD5Server. */
export class DigestMd5Server {
  readonly #options: DigestMd5Options;
  #answered = false;

  constructor(options: DigestMd5Options) {
    this.#options = options;
  }

  /** Returns the server's first token. Like the JDK, it omits qop when only `auth` is offered. */
  challenge(): Uint8Array {
    const { serverName, nonce } = this.#options;
    return encodeUtf8(`realm="${serverName}",nonce="${nonce}",charset=utf-8,algorithm=md5-sess`);
  }

  /** Verifies the client's response. An exchange accepts only one response, and any later token fails. */
  respond(token: Uint8Array): DigestMd5Result {
    if (token.length > responseBytesMax) return failure(`response of ${token.length} bytes is too long`);
    if (this.#answered) return failure("token after the end of the exchange");
    this.#answered = true;
    const directives = parseDirectives(token);
    return typeof directives === "string" ? failure(directives) : this.#check(directives);
  }

  #check(directives: Directives): DigestMd5Result {
    const { protocol, serverName, passwords, digests, nonce, authorize } = this.#options;
    const text = (bytes: Uint8Array | undefined): string => (bytes === undefined ? "" : decodeUtf8(bytes));
    if (directives.charset !== undefined && text(directives.charset) !== "utf-8")
      return failure("unknown charset");
    const maxbuf = text(directives.maxbuf);
    if (directives.maxbuf !== undefined && Number.isNaN(parseNumber(maxbuf, 0, maxbuf.length, 10))) {
      return { ok: false, unchecked: true, reason: "maxbuf is not a number" };
    }
    if (directives.username === undefined) return failure("no username");
    if (text(directives.realm) !== serverName)
      return failure(`unknown realm ${JSON.stringify(text(directives.realm))}`);
    if (directives.nonce === undefined || text(directives.nonce) !== nonce) return failure("nonce differs");
    if (directives.cnonce === undefined) return failure("no cnonce");
    const wrong = checkCount(directives) ?? checkQop(directives);
    if (wrong !== null) return wrong;
    const digestUri = text(directives["digest-uri"]);
    const expectedUri = `${protocol}/${serverName}`;
    if (digestUri.toLowerCase() !== expectedUri.toLowerCase()) {
      return failure(`digest-uri ${JSON.stringify(digestUri)}, not ${expectedUri}`);
    }
    if (directives.response === undefined) return failure("no response");
    const user = text(directives.username);
    // The JDK cannot look up the password for an empty user name.
    if (user === "") return { ok: false, unchecked: true, reason: "empty username" };
    const password = passwords.get(user);
    if (password === undefined) return failure(`no user ${JSON.stringify(user)}`);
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
    if (text(directives.response) !== digestMd5Response(digests, "AUTHENTICATE", input)) {
      return failure(`wrong password of ${JSON.stringify(user)}`);
    }
    const requested = authzid === null ? user : decodeUtf8(authzid);
    const authorized = (authorize ?? authorizedName)(user, requested);
    if (authorized === null) {
      return authorize === undefined
        ? { ok: false, unchecked: true, reason: `malformed name ${JSON.stringify(user)}` }
        : failure(`${JSON.stringify(user)} may not act for ${JSON.stringify(requested)}`);
    }
    return {
      ok: true,
      token: encodeUtf8(`rspauth=${digestMd5Response(digests, "", input)}`),
      user: authorized,
    };
  }
}

function failure(reason: string): DigestMd5Result {
  return { ok: false, reason };
}

/**
 * Validates the nonce count if the client sent one. The JDK parses it as hexadecimal with Integer.parseInt,
 * whose exception is not a SaslException.
 */
function checkCount(directives: Directives): DigestMd5Result | null {
  if (directives["nonce-count"] === undefined) return null;
  const text = decodeUtf8(directives["nonce-count"]);
  const count = parseNumber(text, 0, text.length, 16);
  if (Number.isNaN(count))
    return { ok: false, unchecked: true, reason: "nonce-count is not a hexadecimal number" };
  return count === 1 ? null : failure(`nonce-count is ${count}, not 1`);
}

function checkQop(directives: Directives): DigestMd5Result | null {
  if (directives.qop === undefined || decodeUtf8(directives.qop) === "auth") return null;
  return failure(`qop ${JSON.stringify(decodeUtf8(directives.qop))}, not auth`);
}
