import type { TlsPrefix } from "./tlsDefaults.ts";

/** Describes both ends of a connection, for use in error messages. */
export interface Sides {
  readonly other: "client" | "other server";
  /** True if this server opened the connection. */
  readonly isDialled?: boolean;
  readonly prefix: TlsPrefix;
  /** Names of the stores in use, without the prefix. The defaults are `keyStore` and `trustStore`. */
  readonly keyStoreName?: string;
  readonly trustStoreName?: string;
  /** For an HTTP port, the setting that allows clients without a certificate. */
  readonly admitsAll?: string | undefined;
}

function keyStoreSetting({ prefix, keyStoreName = "keyStore" }: Sides): string {
  return prefix + keyStoreName;
}

function trustStoreSetting({ prefix, trustStoreName = "trustStore" }: Sides): string {
  return prefix + trustStoreName;
}

/** OpenSSL's reasons for input that is not TLS. */
const NO_TLS =
  /^(wrong version number|packet length too long|unknown protocol|http request|https proxy request)$/;

/**
 * Explains which side rejected a handshake, why, and which setting to change. Includes OpenSSL's `reason`.
 */
export function refusalWords(reason: string, sides: Sides): string {
  const { other, prefix, admitsAll = `${prefix}clientAuth=none` } = sides;
  const alert = /\balert (.+)$/.exec(reason)?.[1];
  if (alert !== undefined) return alertWords(alert, sides);
  if (NO_TLS.test(reason)) return noTlsWords(reason, sides);
  switch (reason) {
    case "unsupported protocol":
      return `the ${other} offers no version of TLS that is enabled here (${reason}): see ${prefix}enabledProtocols`;
    case "no shared cipher":
    case "no suitable signature algorithm":
      return `the ${other} offers nothing that fits this server (${reason}): see ${prefix}ciphersuites and ${keyStoreSetting(sides)}`;
    case "peer did not return a certificate":
      return (
        `the ${other} shows no certificate (${reason}): give it a key store with one whose issuer ` +
        `${trustStoreSetting(sides)} holds, or set ${admitsAll}`
      );
    default:
      return reason;
  }
}

/**
 * Returns the message for a peer that closed the connection during the handshake. Zabra does not send an
 * alert when it rejects a certificate.
 */
export function closedWords({ other }: Pick<Sides, "other">): string {
  const advice = "; if it refuses this server's certificate, its own log says why";
  return `closed before the handshake ended${other === "other server" ? advice : ""}`;
}

function noTlsWords(reason: string, { other, isDialled, admitsAll }: Sides): string {
  if (admitsAll !== undefined) return `the client speaks no TLS (${reason}): this port needs https://`;
  if (isDialled === true) return "it speaks no TLS: neither sslQuorum nor portUnification is on there";
  if (other === "other server") return "it speaks no TLS: sslQuorum asks for it";
  return (
    `the client speaks no TLS (${reason}): it belongs on the plain port (clientPort), ` +
    "or needs zookeeper.client.secure=true; a proxy before this port must not send the PROXY protocol"
  );
}

function alertWords(alert: string, sides: Sides): string {
  const { other, prefix } = sides;
  const remedy = certificateRemedy(alert, sides);
  if (remedy !== undefined) return `the ${other} refuses this server's certificate (${alert}): ${remedy}`;
  if (alert === "certificate required")
    return (
      `the ${other} wants a certificate, and this server shows none (${alert}): ${keyStoreSetting(sides)} needs one whose ` +
      "extendedKeyUsage allows clientAuth"
    );
  if (alert === "protocol version")
    return `the ${other} refuses the versions of TLS that are enabled here (${alert}): see ${prefix}enabledProtocols`;
  if (alert === "handshake failure" || alert === "insufficient security")
    return `the ${other} refuses what this server offers (${alert}): see ${prefix}ciphersuites and ${keyStoreSetting(sides)}`;
  return `the ${other} ended the handshake (${alert})`;
}

/** Returns the suggested fix for an alert (RFC 8446, 6.2) about this server's certificate. */
function certificateRemedy(alert: string, sides: Sides): string | undefined {
  const { other } = sides;
  const own = keyStoreSetting(sides);
  const lacksIssuer = `its trust store lacks the issuer of ${own}`;
  switch (alert) {
    case "certificate revoked":
      return `its authority has revoked it; put a new one into ${own}`;
    case "certificate expired":
      return `renew it in ${own}, or the revocation list that the ${other} has of its issuer`;
    case "unknown ca":
      return `${lacksIssuer}, or the certificates between them are missing in ${own}`;
    case "unsupported certificate":
      return `its extendedKeyUsage or its kind of key does not fit; put another one into ${own}`;
    case "decrypt error":
      return `${lacksIssuer}, but has another authority of the same name`;
    case "bad certificate":
    case "certificate unknown":
    case "access denied":
      return `${lacksIssuer}, or the certificate is out of date, revoked, or not for the host name that it asks for`;
    default:
      return undefined;
  }
}

/** Explains why the peer's certificate is not trusted and how to fix it, based on OpenSSL's error code. */
export function distrustWords(code: string, sides: Sides): string {
  return `its certificate is not trusted (${code})${remedyOf(code, sides)}`;
}

function remedyOf(code: string, sides: Sides): string {
  const { other } = sides;
  switch (code) {
    case "CERT_HAS_EXPIRED":
      return `: renew it at the ${other}, or its issuer's in ${trustStoreSetting(sides)}`;
    case "CERT_NOT_YET_VALID":
      return ": it is for a later time, or one of the two clocks is wrong";
    case "INVALID_PURPOSE":
      return `: its extendedKeyUsage does not allow the ${other} to show it`;
    case "CERT_SIGNATURE_FAILURE":
      return (
        `: ${trustStoreSetting(sides)} has another authority of its issuer's name, and the certificate does not say which one ` +
        "has signed it; sign it with an authorityKeyIdentifier"
      );
    case "UNSPECIFIED":
    case "CA_MD_TOO_WEAK":
      return ": OpenSSL refuses it, most often for a signature with SHA-1; have it signed with SHA-256, and check that its keys are long enough";
    case "DEPTH_ZERO_SELF_SIGNED_CERT":
    case "SELF_SIGNED_CERT_IN_CHAIN":
    case "UNABLE_TO_GET_ISSUER_CERT":
    case "UNABLE_TO_GET_ISSUER_CERT_LOCALLY":
    case "UNABLE_TO_VERIFY_LEAF_SIGNATURE":
      return `: ${trustStoreSetting(sides)} does not hold its issuer`;
    default:
      return "";
  }
}
