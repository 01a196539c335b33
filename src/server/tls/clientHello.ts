/** Fields parsed from the client's first handshake message (RFC 8446, 4.1.2). */
export interface ClientHello {
  /** The requested host name (SNI). */
  readonly hostName: string | undefined;
  /**
   * Certificate key types that the client can verify, using Node's names. Undefined if the client does not
   * specify them.
   */
  readonly kinds: ReadonlySet<string> | undefined;
}

/**
 * The result for input that is not a valid ClientHello. OpenSSL then rejects the input with its own error.
 */
const UNKNOWN: ClientHello = { hostName: undefined, kinds: undefined };

/**
 * Content type of a TLS handshake record. A ZooKeeper frame that starts with this byte would exceed 352 MiB.
 */
export const TLS_HANDSHAKE = 0x16;
const CLIENT_HELLO = 1;
const RECORD_HEAD_BYTES = 5;
/**
 * Limits on the ClientHello messages that are parsed. Clients typically send 200 to a few thousand bytes in
 * one or two records. Larger messages are passed to OpenSSL without key selection.
 */
const HELLO_BYTES_MAX = 32 * 1024;
const RECORDS_MAX = 64;
const SERVER_NAME = 0;
const SIGNATURE_ALGORITHMS = 13;
const SUPPORTED_VERSIONS = 43;
const TLS_1_3 = 0x0304;

/** Key types by signature scheme (RFC 8446, 4.2.3). In older schemes, the second byte is the key type. */
const SCHEMES: Readonly<Record<number, string>> = {
  0x0804: "rsa",
  0x0805: "rsa",
  0x0806: "rsa",
  0x0807: "ed25519",
  0x0808: "ed448",
  0x0809: "rsa-pss",
  0x080a: "rsa-pss",
  0x080b: "rsa-pss",
};
const OLD_SCHEME_KINDS: Readonly<Record<number, string>> = { 1: "rsa", 3: "ec" };

/** ID ranges of the TLS 1.2 cipher suites that require an EC key (…_ECDSA_…). */
const ECDSA_SUITES: readonly (readonly [number, number])[] = [
  [0xc006, 0xc00a],
  [0xc023, 0xc024],
  [0xc02b, 0xc02c],
  [0xc0ac, 0xc0af],
  [0xcca9, 0xcca9],
];

/** Reads the ClientHello from the first bytes of a connection. Undefined if more bytes are needed. */
export function readClientHello(bytes: Buffer): ClientHello | undefined {
  const parts: Buffer[] = [];
  let length = 0;
  for (let at = 0; ;) {
    if (parts.length === RECORDS_MAX || (bytes.length > at && bytes[at] !== TLS_HANDSHAKE)) return UNKNOWN;
    if (bytes.length < at + RECORD_HEAD_BYTES) return undefined;
    const end = at + RECORD_HEAD_BYTES + bytes.readUInt16BE(at + 3);
    if (bytes.length < end) return undefined;
    parts.push(bytes.subarray(at + RECORD_HEAD_BYTES, end));
    length += end - at - RECORD_HEAD_BYTES;
    at = end;
    if (length < 4) continue;
    const message = Buffer.concat(parts);
    const needed = 4 + message.readUIntBE(1, 3);
    if (message[0] !== CLIENT_HELLO || needed > HELLO_BYTES_MAX) return UNKNOWN;
    if (length >= needed) return parse(message.subarray(4, needed));
  }
}

function parse(body: Buffer): ClientHello {
  try {
    // The message consists of the version, the random bytes, and these length-prefixed fields: session ID,
    // cipher suites, compression methods and extensions.
    const sessionId = 34;
    const suites = sessionId + 1 + body.readUInt8(sessionId);
    const compression = suites + 2 + body.readUInt16BE(suites);
    const extensions = readExtensions(body, compression + 1 + body.readUInt8(compression));
    const schemes = extensions.get(SIGNATURE_ALGORITHMS);
    const has13 = numbers(extensions.get(SUPPORTED_VERSIONS)?.subarray(1)).includes(TLS_1_3);
    const kinds = schemes === undefined ? undefined : kindsOf(numbers(schemes.subarray(2)));
    return {
      hostName: hostNameOf(extensions.get(SERVER_NAME)),
      kinds: has13 ? kinds : narrowBySuites(kinds, numbers(body.subarray(suites + 2, compression))),
    };
  } catch {
    return UNKNOWN;
  }
}

function readExtensions(body: Buffer, start: number): Map<number, Buffer> {
  const extensions = new Map<number, Buffer>();
  for (let at = start + 2; at < body.length;) {
    const end = at + 4 + body.readUInt16BE(at + 2);
    extensions.set(body.readUInt16BE(at), body.subarray(at + 4, end));
    at = end;
  }
  return extensions;
}

/** Reads the host name from the SNI extension. Layout: list length, name type (0), name length, name. */
function hostNameOf(extension: Buffer | undefined): string | undefined {
  if (extension === undefined || extension.length < 6 || extension[2] !== 0) return undefined;
  const name = extension.toString("latin1", 5, 5 + extension.readUInt16BE(3)).replace(/\.$/, "");
  // OpenSSL throws an error for a name that contains NUL.
  return /^[!-~]{1,255}$/.test(name) ? name : undefined;
}

function numbers(list: Buffer | undefined): number[] {
  return Array.from({ length: (list?.length ?? 0) >> 1 }, (_, index) => list?.readUInt16BE(index * 2) ?? 0);
}

function kindsOf(schemes: readonly number[]): Set<string> {
  const kinds = schemes.map((scheme) => SCHEMES[scheme] ?? OLD_SCHEME_KINDS[scheme & 0xff]);
  return new Set(kinds.filter((kind) => kind !== undefined));
}

/**
 * Restricts the key types to those that the offered cipher suites allow. In TLS 1.2, the suite also
 * determines the key type.
 */
function narrowBySuites(
  kinds: ReadonlySet<string> | undefined,
  suites: readonly number[],
): ReadonlySet<string> {
  const isEcdsa = (suite: number): boolean =>
    ECDSA_SUITES.some(([first, last]) => first <= suite && suite <= last);
  const bySuite = new Set<string>();
  for (const suite of suites) {
    if (isEcdsa(suite)) for (const kind of ["ec", "ed25519", "ed448"]) bySuite.add(kind);
    else if (!isSignal(suite)) for (const kind of ["rsa", "rsa-pss"]) bySuite.add(kind);
  }
  return new Set([...bySuite].filter((kind) => kinds?.has(kind) ?? true));
}

/**
 * Whether a cipher suite ID implies no key type: a TLS 1.3 suite, a signaling value, or GREASE (RFC 8701).
 */
function isSignal(suite: number): boolean {
  return suite >> 8 === 0x13 || suite === 0x00ff || suite === 0x5600 || (suite & 0x0f0f) === 0x0a0a;
}
