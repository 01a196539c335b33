import { toHex, type HashFunctions } from "../hashFunctions.ts";
import { parseJavaInt } from "../providers/ip.ts";
import { decodeUtf8, encodeLatin1, encodeUtf8 } from "../utf8AndLatin1.ts";
import { getAuthorizedName } from "./userNameValidation.ts";

/**
 * The directives that the server reads from a DIGEST-MD5 response. The JDK looks for `nonce-count`, but
 * clients send `nc` as the RFC specifies, so their nonce count is never checked.
 */
const directiveNames = [
  "username",
  "realm",
  "nonce",
  "cnonce",
  "nonce-count",
  "qop",
  "digest-uri",
  "response",
  "maxbuf",
  "charset",
  "cipher",
  "authzid",
  "auth-param",
] as const;
type DirectiveName = (typeof directiveNames)[number];

/** The raw value of each directive that is present. */
export type Directives = Partial<Record<DirectiveName, Uint8Array>>;

const [tab, lf, cr, space, quote, comma, equals, backslash] = [9, 10, 13, 32, 0x22, 0x2c, 0x3d, 0x5c];

function isWhitespace(byte: number): boolean {
  return byte === space || byte === tab || byte === lf || byte === cr;
}

/**
 * Parses `key=value` or `key="value"` pairs separated by commas or whitespace, like the JDK (DigestMD5Base).
 * Within quotes, a backslash escapes the next byte. Returns an error message if the input is malformed or a
 * known directive occurs twice.
 */
export function parseDirectives(bytes: Uint8Array): Directives | string {
  const directives: Directives = {};
  const cursor = { bytes, offset: 0 };
  for (;;) {
    while (
      cursor.offset < bytes.length &&
      (isWhitespace(bytes[cursor.offset]) || bytes[cursor.offset] === comma)
    )
      cursor.offset++;
    if (cursor.offset >= bytes.length) return directives;
    const key = readKey(cursor);
    if (key === null) return "malformed directive: expected key=value";
    // The JDK treats a trailing key without `=` as having an empty value.
    const value = cursor.offset > bytes.length ? new Uint8Array(0) : readValue(cursor);
    if (value === null) return `directive ${key} has a missing value or an unterminated quote`;
    const name = directiveNames.find((candidate) => candidate === key.toLowerCase());
    if (name === undefined) continue;
    if (directives[name] !== undefined) return `duplicate directive ${name}`;
    directives[name] = value;
  }
}

interface Cursor {
  readonly bytes: Uint8Array;
  offset: number;
}

/**
 * Reads a key and leaves the cursor after its `=`. Returns null if the key is empty or is not followed by
 * `=`. A key at the very end of the input is accepted, and leaves the cursor one position past the end.
 */
function readKey(cursor: Cursor): string | null {
  const { bytes } = cursor;
  const start = cursor.offset;
  let offset = start;
  while (
    offset < bytes.length &&
    bytes[offset] !== equals &&
    bytes[offset] !== comma &&
    !isWhitespace(bytes[offset])
  )
    offset++;
  const key = decodeUtf8(bytes.subarray(start, offset));
  const isAtEnd = offset === bytes.length;
  while (offset < bytes.length && isWhitespace(bytes[offset])) offset++;
  cursor.offset = offset + 1;
  if (isAtEnd) return key;
  return key !== "" && bytes[offset] === equals ? key : null;
}

/**
 * Reads a value and leaves the cursor after it. Returns null if the value is missing or has an unterminated
 * quote.
 */
function readValue(cursor: Cursor): Uint8Array | null {
  const { bytes } = cursor;
  while (cursor.offset < bytes.length && isWhitespace(bytes[cursor.offset])) cursor.offset++;
  if (cursor.offset >= bytes.length) return null;
  if (bytes[cursor.offset] === quote) return readQuotedValue(cursor);
  const start = cursor.offset;
  while (
    cursor.offset < bytes.length &&
    bytes[cursor.offset] !== comma &&
    !isWhitespace(bytes[cursor.offset])
  )
    cursor.offset++;
  return new Uint8Array(bytes.subarray(start, cursor.offset));
}

function readQuotedValue(cursor: Cursor): Uint8Array | null {
  const { bytes } = cursor;
  const value: number[] = [];
  let offset = cursor.offset + 1;
  while (offset < bytes.length && bytes[offset] !== quote) {
    if (bytes[offset] === backslash) offset++;
    if (offset < bytes.length) value.push(bytes[offset]);
    offset++;
  }
  if (offset >= bytes.length) return null;
  cursor.offset = offset + 1;
  const isTerminated =
    cursor.offset === bytes.length || bytes[cursor.offset] === comma || isWhitespace(bytes[cursor.offset]);
  return isTerminated ? Uint8Array.from(value) : null;
}

/**
 * The values that both sides of a DIGEST-MD5 exchange hash (RFC 2831, 2.1.2.1), for quality of protection
 * `auth`.
 */
export interface DigestResponseInput {
  readonly user: string;
  readonly realm: string;
  readonly password: string;
  readonly nonce: Uint8Array;
  readonly cnonce: Uint8Array;
  readonly digestUri: string;
  /** The authorization ID, or null if the client did not send one. */
  readonly authzid: Uint8Array | null;
}

const colon = Uint8Array.of(0x3a);

/**
 * Computes the response value in lowercase hexadecimal. `method` is `AUTHENTICATE` for the client's response
 * and empty for the server's rspauth.
 */
export function computeDigestResponse(
  hashFunctions: HashFunctions,
  method: "AUTHENTICATE" | "",
  input: DigestResponseInput,
): string {
  const md5 = (...parts: Uint8Array[]): Uint8Array => hashFunctions.digest("MD5", joinWithColons(parts));
  const secret = md5(
    encodeCredential(input.user),
    encodeCredential(input.realm),
    encodeCredential(input.password),
  );
  const authzidParts = input.authzid === null ? [] : [input.authzid];
  const a1 = md5(secret, input.nonce, input.cnonce, ...authzidParts);
  const a2 = md5(encodeUtf8(method), encodeUtf8(input.digestUri));
  const encode = (value: string): Uint8Array => encodeUtf8(value);
  return toHex(
    md5(encode(toHex(a1)), input.nonce, encode("00000001"), input.cnonce, encode("auth"), encode(toHex(a2))),
  );
}

/**
 * Encodes a user name, realm or password in Latin-1 if possible, as RFC 2831 requires even with
 * charset=utf-8.
 */
function encodeCredential(text: string): Uint8Array {
  return encodeLatin1(text) ?? encodeUtf8(text);
}

function joinWithColons(parts: readonly Uint8Array[]): Uint8Array {
  const chunks = parts.flatMap((part, i) => (i === 0 ? [part] : [colon, part]));
  const joinedBytes = new Uint8Array(chunks.reduce((length, chunk) => length + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    joinedBytes.set(chunk, offset);
    offset += chunk.length;
  }
  return joinedBytes;
}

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
