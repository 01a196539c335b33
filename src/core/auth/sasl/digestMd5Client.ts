import { decodeUtf8, encodeUtf8 } from "../charsets.ts";
import type { HashFunctions } from "../hashFunctions.ts";
import { digestMd5Response, type ResponseInput } from "./digestMd5Response.ts";
import { parseDirectives } from "./digestMd5Directives.ts";

/** The user to authenticate as and the server to authenticate to. */
export interface DigestMd5ClientOptions {
  /** First part of digest-uri. The second part is `serverName`. */
  readonly protocol: string;
  readonly serverName: string;
  readonly user: string;
  readonly password: string;
  readonly digests: HashFunctions;
  /** A fresh random string for this exchange. */
  readonly cnonce: string;
}

/**
 * The client side of a DIGEST-MD5 exchange between servers (RFC 2831), modeled on the JDK's DigestMD5Client.
 */
export class DigestMd5Client {
  readonly #options: DigestMd5ClientOptions;
  #input: ResponseInput | null = null;

  constructor(options: DigestMd5ClientOptions) {
    this.#options = options;
  }

  /**
   * Returns the response to the server's challenge, or null if the challenge is invalid. `authzid` is the
   * user to act on behalf of.
   */
  respond(challenge: Uint8Array, authzid: string = this.#options.user): Uint8Array | null {
    const directives = parseDirectives(challenge);
    if (typeof directives === "string" || directives.nonce === undefined) return null;
    const { protocol, serverName, user, password, digests, cnonce } = this.#options;
    const realm = directives.realm === undefined ? serverName : decodeUtf8(directives.realm);
    const digestUri = `${protocol}/${serverName}`;
    const input = {
      user,
      realm,
      password,
      nonce: directives.nonce,
      cnonce: encodeUtf8(cnonce),
      digestUri,
      authzid: encodeUtf8(authzid),
    };
    this.#input = input;
    const response = digestMd5Response(digests, "AUTHENTICATE", input);
    return encodeUtf8(
      `charset=utf-8,username=${quoted(user)},realm=${quoted(realm)},nonce=${quoted(decodeUtf8(directives.nonce))},` +
        `nc=00000001,cnonce=${quoted(cnonce)},digest-uri=${quoted(digestUri)},maxbuf=65536,response=${response},` +
        `qop=auth,authzid=${quoted(authzid)}`,
    );
  }

  /** Returns true if the server's final token proves that the server also knows the password. */
  isProved(token: Uint8Array): boolean {
    const { digests } = this.#options;
    return (
      this.#input !== null && decodeUtf8(token) === `rspauth=${digestMd5Response(digests, "", this.#input)}`
    );
  }
}

function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, "\\$&")}"`;
}
