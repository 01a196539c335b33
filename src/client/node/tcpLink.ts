import { connect, isIP } from "node:net";
import {
  checkServerIdentity as checkName,
  connect as connectTls,
  createSecureContext,
  type SecureContext,
} from "node:tls";
import { asError, codeOfText, errorCode } from "../../core/thrown.ts";
import { faultOf, LastingFault } from "../lastingFault.ts";
import { checkOptions, flag, type OptionKind, type OptionKinds } from "../../core/optionKinds.ts";
import { linkOver } from "./nodeWorld.ts";
import type { TlsForm } from "./tlsForm.ts";
import type { Link, LinkEvents, ServerAddress } from "../clientWorld.ts";
import { withClientSecurityLevel } from "../../node/securityLevel.ts";

/** TLS settings shared by all connections. */
export interface TlsSettings {
  readonly secureContext: SecureContext;
  readonly checkServerIdentity: typeof checkName;
}

/**
 * Checks for PEM content. Node would silently treat a file path as PEM data that contains no certificates.
 */
function isPem(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isPem);
  if (typeof value === "string") return value.includes("-----BEGIN ");
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).includes("-----BEGIN ");
  // A key with its passphrase.
  return typeof value === "object" && value !== null;
}

const pem: OptionKind = { takes: isPem, write: "the text of a PEM file, as readFileSync returns it" };
const tlsKinds: OptionKinds<Exclude<TlsForm, true>> = {
  ca: pem,
  cert: pem,
  key: { ...pem, isSecret: true },
  anyName: flag,
};

/** Parses certificates and keys. Throws a TypeError if they are unusable. */
export function tlsSettingsOf(tls: TlsForm): TlsSettings {
  const form = tls === true ? {} : tls;
  try {
    checkOptions("tls", form, tlsKinds, []);
    const { ca, cert, key, anyName = false } = form;
    if ((cert === undefined) !== (key === undefined))
      throw new Error(`${cert === undefined ? "key without cert" : "cert without key"}; write both`);
    // Node accepts any byte view, but its typings allow only Buffer.
    const pems: object = { ca, cert, key };
    const secureContext = createSecureContext(withClientSecurityLevel(pems));
    return { secureContext, checkServerIdentity: anyName ? () => undefined : checkName };
  } catch (error) {
    throw new TypeError(`the option tls cannot be used: ${asError(error).message}`, { cause: error });
  }
}

/** Returns a descriptive error if `error` indicates a TLS client connecting to a plaintext port. */
function tlsFault(error: Error): Error | undefined {
  const code = codeOfText(error) || errorCode(error);
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER" || code === "ERR_SSL_PACKET_LENGTH_TOO_LONG")
    return new LastingFault("the server does not speak TLS on this port");
  // No system call failed, so Node itself is reporting that the TLS handshake did not complete.
  if (code === "ECONNRESET" && !("syscall" in error))
    return new Error(
      "the server has closed the connection in the greeting of TLS, as a port without TLS does",
    );
  return undefined;
}

/** Opens a TCP connection, using TLS if `tls` is given. */
export function openTcpLink(
  { host, port }: ServerAddress,
  events: LinkEvents,
  tls: TlsSettings | undefined,
): Link {
  // IP addresses are not allowed in SNI.
  const servername = isIP(host) === 0 ? host : "";
  const socket = tls === undefined ? connect({ host, port }) : connectTls({ host, port, servername, ...tls });
  socket.setNoDelay(true);
  return linkOver(socket, events, (error) => tlsFault(error) ?? faultOf(error));
}
