import { codeOfText, errorCode } from "../core/thrown.ts";

/** Node error codes for unknown host names and for certificate problems. */
const lasting =
  /^ENOTFOUND$|^HTTP_4|CERT|ISSUER|LEAF_SIGNATURE|^INVALID_(?:CA|PURPOSE)$|^HOSTNAME_MISMATCH$|^ERR_SSL_/;

/**
 * A permanent connection error that retrying cannot fix, such as a misspelled host or an untrusted
 * certificate.
 */
export class LastingFault extends Error {}

/** Wraps a link error in a `LastingFault` if it is permanent. Otherwise, returns it unchanged. */
export function faultOf(error: Error): Error {
  const code = errorCode(error) || codeOfText(error);
  return lasting.test(code) ? new LastingFault(error.message, { cause: error }) : error;
}

/** The first bytes that servers of other protocols send, with a description of each protocol. */
const beginnings: readonly (readonly [RegExp, string])[] = [
  // A TLS alert, sent in response to a plaintext client.
  [/^\x15\x03[\0-\x04]/, "TLS, so it needs the option tls"], // oxlint-disable-line no-control-regex
  [/^HTTP\//, "HTTP, so its port is not the one for ZooKeeper's clients"],
  [/^SSH-/, "SSH, so its port is not the one for ZooKeeper's clients"],
  [/^PROXY |^\r\n\r\n\0\r\nQUIT\n/, "the PROXY protocol, which a proxy must not send to clients"], // oxlint-disable-line no-control-regex
];

/**
 * Returns an error message if the first bytes from a server show that it does not speak the client protocol.
 * A valid response starts with a small length prefix, so its leading bytes are zero.
 */
export function foreignProtocol(bytes: Uint8Array): string | undefined {
  if (bytes[0] === 0) return undefined;
  const start = String.fromCharCode(...bytes.subarray(0, 40));
  const known = beginnings.find(([form]) => form.test(start))?.[1];
  if (known !== undefined) return `the server speaks ${known}`;
  const [words = ""] = /^[ -~]{4,}/.exec(start) ?? [];
  return words === "" ? undefined : `the server is no ZooKeeper: it begins with ${JSON.stringify(words)}`;
}
