import { createSecureContext, type SecureContext } from "node:tls";
import { checkServerIdentity } from "../../node/tlsHostNames.ts";
import { preferRoots } from "../../node/tlsIssuerCycles.ts";
import { withClientSecurityLevel } from "../../node/tlsSecurityLevel.ts";
import { getErrorCode, inferErrorCode, toError } from "../../util/errorInspection.ts";
import { booleanRule, checkOptions, type OptionRule, type OptionRules } from "../../util/optionValidation.ts";
import { setLinkErrorCode } from "../session/connectErrors.ts";
import { PermanentConnectionError } from "../session/serverConnection.ts";

/** PEM-encoded certificates or keys: the contents of one or more files, as strings or bytes. */
type Pem = string | Uint8Array | (string | Uint8Array)[];

/** TLS options. Use `true` if Node already trusts the servers' certificates. */
export type TlsOptions =
  | true
  | {
      /** The CA certificates that are trusted to sign the servers' certificates. */
      readonly ca?: Pem;
      /** The client certificate, if the servers require client authentication. */
      readonly cert?: Pem;
      /** The private key of `cert`. */
      readonly key?: Pem;
      /** Disables host name verification of the server's certificate. */
      readonly anyName?: boolean;
    };

/** TLS settings shared by all connections. */
export interface TlsSettings {
  readonly secureContext: SecureContext;
  readonly checkServerIdentity: typeof checkServerIdentity;
}

/** Returns true for PEM content. Node would silently treat a file path as PEM data without certificates. */
function isPem(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isPem);
  if (typeof value === "string") return value.includes("-----BEGIN ");
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).includes("-----BEGIN ");
  // Node also accepts a key as a `{ pem, passphrase }` object.
  return typeof value === "object" && value !== null;
}

const pemRule: OptionRule = {
  isValid: isPem,
  write: "the contents of a PEM file, as returned by readFileSync",
};
const tlsRules: OptionRules<Exclude<TlsOptions, true>> = {
  ca: pemRule,
  cert: pemRule,
  key: { ...pemRule, isSecret: true },
  anyName: booleanRule,
};

/** Parses certificates and keys. Throws a TypeError if they are unusable. */
export function createTlsSettings(tls: TlsOptions): TlsSettings {
  const options = tls === true ? {} : tls;
  try {
    checkOptions("tls", options, tlsRules, []);
    const { ca, cert, key, anyName = false } = options;
    if ((cert === undefined) !== (key === undefined))
      throw new Error(
        `${cert === undefined ? "key is set without cert" : "cert is set without key"}; set both`,
      );
    // Node accepts any byte view, but its typings allow only Buffer.
    const pemOptions: object = { ca: ca && preferRoots(ca), cert, key };
    const secureContext = createSecureContext(withClientSecurityLevel(pemOptions));
    return { secureContext, checkServerIdentity: anyName ? () => undefined : checkServerIdentity };
  } catch (error) {
    throw new TypeError(`invalid tls option: ${toError(error).message}`, { cause: error });
  }
}

/** Returns a descriptive error if `error` indicates a TLS client connecting to a plaintext port. */
export function detectPlaintextPort(error: Error): Error | undefined {
  const code = inferErrorCode(error) || getErrorCode(error);
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER" || code === "ERR_SSL_PACKET_LENGTH_TOO_LONG")
    return setLinkErrorCode(
      "PLAINTEXT_PORT",
      new PermanentConnectionError("the server does not speak TLS on this port"),
    );
  // An ECONNRESET without `syscall` comes from Node itself and means that the TLS handshake did not complete.
  if (code === "ECONNRESET" && !("syscall" in error))
    return setLinkErrorCode(
      "PLAINTEXT_PORT",
      new Error("the server closed the connection during the TLS handshake (possibly a plaintext port)"),
    );
  return undefined;
}
