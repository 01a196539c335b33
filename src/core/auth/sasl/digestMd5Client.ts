import type { HashFunctions } from "../hashFunctions.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8AndLatin1.ts";
import { computeDigestResponse, parseDirectives, type DigestResponseInput } from "./digestMd5.ts";

/** The user to authenticate as and the server to authenticate to. */
export interface DigestMd5ClientOptions {
  /** The service type in digest-uri, which has the format `<protocol>/<serverName>`. */
  readonly protocol: string;
  readonly serverName: string;
  readonly user: string;
  readonly password: string;
  readonly hashFunctions: HashFunctions;
  /** A fresh random string for this exchange. */
  readonly cnonce: string;
}

/** The client side of a DIGEST-MD5 exchange (RFC 2831), modeled on the JDK's DigestMD5Client. */
export class DigestMd5Client {
  readonly #options: DigestMd5ClientOptions;
  #input: DigestResponseInput | null = null;

  constructor(options: DigestMd5ClientOptions) {
    this.#options = options;
  }

  /**
   * Returns the response to the server's challenge, or null if the challenge is invalid. `authzid` is the
   * authorization ID to request.
   */
  respond(challenge: Uint8Array, authzid: string = this.#options.user): Uint8Array | null {
    const directives = parseDirectives(challenge);
    if (typeof directives === "string" || directives.nonce === undefined) return null;
    const { protocol, serverName, user, password, hashFunctions, cnonce } = this.#options;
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
    const response = computeDigestResponse(hashFunctions, "AUTHENTICATE", input);
    return encodeUtf8(
      `charset=utf-8,username=${quoteString(user)},realm=${quoteString(realm)},nonce=${quoteString(decodeUtf8(directives.nonce))},` +
        `nc=00000001,cnonce=${quoteString(cnonce)},digest-uri=${quoteString(digestUri)},maxbuf=65536,response=${response},` +
        `qop=auth,authzid=${quoteString(authzid)}`,
    );
  }

  /** Returns true if the server's final token proves that the server also knows the password. */
  verifyServer(token: Uint8Array): boolean {
    const { hashFunctions } = this.#options;
    return (
      this.#input !== null &&
      decodeUtf8(token) === `rspauth=${computeDigestResponse(hashFunctions, "", this.#input)}`
    );
  }
}

function quoteString(text: string): string {
  return `"${text.replace(/["\\]/g, "\\$&")}"`;
}
