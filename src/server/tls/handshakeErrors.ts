import { RELOAD_SETTING_BY_PREFIX, type TlsPrefix } from "./settings.ts";

/** Describes both ends of a connection, for use in error messages. */
export interface ConnectionInfo {
  readonly peer: "client" | "other server";
  /** True if this server opened the connection. */
  readonly isOutbound?: boolean;
  readonly prefix: TlsPrefix;
  /** Names of the stores in use, without the prefix. The defaults are `keyStore` and `trustStore`. */
  readonly keyStoreName?: string;
  readonly trustStoreName?: string;
  /** For an HTTP port, the setting that allows clients without a certificate, and any risk in that. */
  readonly noClientAuthSetting?: string | undefined;
}

function getKeyStoreSetting({ prefix, keyStoreName = "keyStore" }: ConnectionInfo): string {
  return prefix + keyStoreName;
}

function getTrustStoreSetting({ prefix, trustStoreName = "trustStore" }: ConnectionInfo): string {
  return prefix + trustStoreName;
}

/** Matches the OpenSSL error reasons that a different certificate may fix. */
const KEY_STORE_REASON_PATTERN =
  /certificate|alert (handshake failure|insufficient security)|no shared cipher|no suitable signature/;

/** Matches the OpenSSL error reasons that indicate non-TLS input. */
const NON_TLS_REASON_PATTERN =
  /^(wrong version number|packet length too long|unknown protocol|http request|https proxy request)$/;

/**
 * Explains which side rejected a handshake, why, and which setting to change. Includes OpenSSL's `reason`.
 */
export function describeHandshakeFailure(reason: string, connection: ConnectionInfo): string {
  const { peer, prefix } = connection;
  const alert = /\balert (.+)$/.exec(reason)?.[1];
  if (alert !== undefined) return describeAlert(alert, connection);
  if (NON_TLS_REASON_PATTERN.test(reason)) return describePlaintextPeer(reason, connection);
  switch (reason) {
    case "unsupported protocol":
      return (
        `the ${peer} offers no TLS version that this server has enabled (${reason}): check ` +
        `${prefix}enabledProtocols`
      );
    case "no shared cipher":
    case "no suitable signature algorithm":
      return (
        `the ${peer} offers no cipher suite or signature algorithm that this server supports ` +
        `(${reason}): check ${prefix}ciphersuites and ${getKeyStoreSetting(connection)}`
      );
    case "peer did not return a certificate":
      return (
        `the ${peer} did not present a certificate (${reason}): give the ${peer} a certificate whose ` +
        `issuer is in ${getTrustStoreSetting(connection)}${formatOptionalCertificateHint(connection)}`
      );
    default:
      return reason;
  }
}

/** Says how to admit peers without a certificate, except on a quorum port, where anybody could then join. */
function formatOptionalCertificateHint({ peer, prefix, noClientAuthSetting }: ConnectionInfo): string {
  if (peer === "other server") return "";
  // With `none`, the clients that have a certificate would lose their x509 identity.
  const setting = noClientAuthSetting ?? `${prefix}clientAuth=want, which admits any client without one`;
  return `, or set ${setting}`;
}

/**
 * How certificates are involved in a failed handshake:
 * - `rejectedByPeer`: the peer rejected this server's certificate, or closed the connection as if it had.
 * - `other`: this server rejected the peer's certificate, or its key store has no suitable certificate.
 */
export type CertificateProblem = "rejectedByPeer" | "other";

/** Classifies a socket error of an outbound handshake. Returns undefined if no certificate is involved. */
export function findCertificateProblem(error: Error): CertificateProblem | undefined {
  const reason = String(Reflect.get(error, "reason") ?? Reflect.get(error, "code"));
  const alert = /\balert (.+)$/.exec(reason)?.[1] ?? "";
  const hint = getCertificateAlertHint(alert, { peer: "other server", prefix: "ssl.quorum." });
  if (reason === "ECONNRESET" || hint !== undefined) return "rejectedByPeer";
  return KEY_STORE_REASON_PATTERN.test(reason) ? "other" : undefined;
}

/**
 * Returns the error message for a connection that the peer closed during the handshake. If the peer is a
 * server, the message mentions certificate rejection, because Zabra peers close without a TLS alert in that
 * case.
 */
export function describeEarlyClose({ peer }: Pick<ConnectionInfo, "peer">): string {
  const hint = "; if the other server rejected this server's certificate, see its log for the reason";
  return `connection closed before the handshake completed${peer === "other server" ? hint : ""}`;
}

function describePlaintextPeer(
  reason: string,
  { peer, isOutbound, noClientAuthSetting }: ConnectionInfo,
): string {
  if (noClientAuthSetting !== undefined)
    return `the client is not using TLS (${reason}), but this port requires HTTPS`;
  if (isOutbound === true)
    return "the other server is not using TLS because it has neither sslQuorum nor portUnification enabled";
  if (peer === "other server") return "the other server is not using TLS, but sslQuorum requires it";
  return (
    `the client is not using TLS (${reason}): connect to the plaintext port (clientPort) or set ` +
    "zookeeper.client.secure=true; a proxy in front of this port must not use the PROXY protocol"
  );
}

function describeAlert(alert: string, connection: ConnectionInfo): string {
  const { peer, prefix } = connection;
  const hint = getCertificateAlertHint(alert, connection);
  if (hint !== undefined) return `the ${peer} rejected this server's certificate (${alert}): ${hint}`;
  if (alert === "certificate required")
    return (
      `the ${peer} requires a certificate, but this server presented none (${alert}): ` +
      `${getKeyStoreSetting(connection)} needs a certificate whose extendedKeyUsage allows clientAuth`
    );
  if (alert === "protocol version")
    return (
      `the ${peer} rejected the TLS versions that this server has enabled (${alert}): check ` +
      `${prefix}enabledProtocols`
    );
  if (alert === "handshake failure" || alert === "insufficient security")
    return (
      `the ${peer} rejected this server's handshake parameters (${alert}): check ${prefix}ciphersuites ` +
      `and ${getKeyStoreSetting(connection)}`
    );
  return `the ${peer} aborted the handshake (${alert})`;
}

/** Returns the suggested fix for an alert (RFC 8446, 6.2) about this server's certificate. */
function getCertificateAlertHint(alert: string, connection: ConnectionInfo): string | undefined {
  const { peer } = connection;
  const keyStore = getKeyStoreSetting(connection);
  const missingIssuerText = `its trust store does not contain the issuer of the certificate in ${keyStore}`;
  switch (alert) {
    case "certificate revoked":
      return `the CA has revoked the certificate; add a new certificate to ${keyStore}`;
    case "certificate expired":
      return `renew the certificate in ${keyStore}, or update the issuer's CRL on the ${peer}`;
    case "unknown ca":
      return `${missingIssuerText}, or intermediate certificates are missing from ${keyStore}`;
    case "unsupported certificate":
      return (
        "the certificate's extendedKeyUsage or key type is not accepted; add a different certificate to " +
        `${keyStore}`
      );
    case "decrypt error":
      return `${missingIssuerText}, but contains a different CA with the same name`;
    case "bad certificate":
    case "certificate unknown":
    case "access denied":
      return (
        `${missingIssuerText}, or the certificate is expired, not yet valid, revoked, or not valid for the ` +
        "requested host name"
      );
    default:
      return undefined;
  }
}

/** Explains why the peer's certificate is not trusted and how to fix it, based on OpenSSL's error code. */
export function describeUntrustedCertificate(code: string, connection: ConnectionInfo): string {
  return `its certificate is not trusted (${code})${getVerifyErrorHint(code, connection)}`;
}

function getVerifyErrorHint(code: string, connection: ConnectionInfo): string {
  const { peer } = connection;
  const reloadSetting = RELOAD_SETTING_BY_PREFIX[connection.prefix];
  switch (code) {
    case "CERT_HAS_EXPIRED":
      return (
        `: renew the ${peer}'s certificate, or its issuer's certificate in the ${peer}'s ` +
        `key store or in ${getTrustStoreSetting(connection)}`
      );
    case "CERT_NOT_YET_VALID":
      return ": the certificate is not valid yet, or the clock on one side is wrong";
    case "INVALID_PURPOSE":
      return (
        `: every certificate in the chain must allow ${connection.isOutbound === true ? "serverAuth" : "clientAuth"}, ` +
        "and every issuer must be a CA; reissue the certificate that fails"
      );
    case "CERT_SIGNATURE_FAILURE":
      return (
        `: ${getTrustStoreSetting(connection)} contains a different CA with the same name as the ` +
        "issuer, and the certificate does not identify which CA signed it; reissue the certificate " +
        "with an authorityKeyIdentifier"
      );
    case "UNSPECIFIED":
    case "CA_MD_TOO_WEAK":
      return (
        ": OpenSSL rejected the certificate, most likely because of a SHA-1 signature; reissue it with " +
        "SHA-256, and check its key lengths, its critical extensions and the name constraints of its CAs"
      );
    case "DEPTH_ZERO_SELF_SIGNED_CERT":
    case "SELF_SIGNED_CERT_IN_CHAIN":
    case "UNABLE_TO_GET_ISSUER_CERT":
    case "UNABLE_TO_GET_ISSUER_CERT_LOCALLY":
    case "UNABLE_TO_VERIFY_LEAF_SIGNATURE":
      return (
        `: ${getTrustStoreSetting(connection)} does not contain its issuer; add the CA` +
        (reloadSetting === "" ? "" : ` and restart (unless ${reloadSetting}=true)`) +
        `, or add intermediates to the ${peer}'s key store` +
        (connection.prefix === "ssl.quorum."
          ? ". Do not add an application's CA, because the AdminServer and the quorum ports would trust it"
          : "")
      );
    case "INVALID_CA":
    case "PATH_LENGTH_EXCEEDED":
      return ": the constraints of an issuer do not allow this certificate; reissue it from a suitable CA";
    default:
      return ": check the chain with openssl verify, and reissue the certificate that fails";
  }
}
