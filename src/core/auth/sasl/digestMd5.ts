import { toHex, type HashFunctions } from "../hashFunctions.ts";
import { decodeUtf8, encodeLatin1, encodeUtf8 } from "../utf8AndLatin1.ts";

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
  return bytes.slice(start, cursor.offset);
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
