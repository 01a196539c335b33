import { constants } from "node:crypto";
import type { SecureVersion } from "node:tls";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import type { TlsSettings } from "./settings.ts";

/** Enabled protocols in the format that node:tls expects. */
interface ProtocolOptions {
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
  /** Bitmask of SSL_OP_NO_… flags, or 0 for none. */
  readonly secureOptions: number;
  /** Warnings about protocols that are configured but remain disabled because they are insecure. */
  readonly warnings: readonly Notice[];
}

/** Protocols that all current JVMs disable (jdk.tls.disabledAlgorithms). Configuring them has no effect. */
const DISABLED_PROTOCOLS: ReadonlySet<string> = new Set(["SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"]);

/**
 * Returns the protocols that a server offers, as in ZooKeeper 3.9.6:
 *
 * - If enabledProtocols is set, it is used as is.
 * - Otherwise, if `protocol` is set, only that protocol is enabled. On a peer port, the values TLSv1.3 and
 *   TLS are ignored.
 * - Otherwise, TLSv1.3 and TLSv1.2 are enabled.
 *
 * Throws {@link ZabraError} if a name is unknown or no usable protocol remains.
 */
export function buildProtocolOptions(settings: TlsSettings): ProtocolOptions {
  const { prefix, enabledProtocols, protocol } = settings;
  const settingName = enabledProtocols === undefined ? `${prefix}protocol` : `${prefix}enabledProtocols`;
  const shouldUseDefaultProtocols =
    protocol === undefined || (prefix === "ssl.quorum." && ["TLSv1.3", "TLS"].includes(protocol));
  const protocolList = enabledProtocols ?? (shouldUseDefaultProtocols ? "TLSv1.3,TLSv1.2" : protocol);
  const names = protocolList.split(",");
  for (const name of names) {
    if (name !== "TLSv1.2" && name !== "TLSv1.3" && !DISABLED_PROTOCOLS.has(name)) {
      throw new ZabraError(
        `${settingName}=${protocolList}: unknown protocol "${name}"`,
        "use TLSv1.2, TLSv1.3, or both separated by a comma without spaces",
        { code: "ERR_TLS_SETTING" },
      );
    }
  }
  const versions = (["TLSv1.2", "TLSv1.3"] as const).filter((version) => names.includes(version));
  const disabledNames = names.filter((name) => DISABLED_PROTOCOLS.has(name));
  if (versions.length === 0) {
    throw new ZabraError(
      `${settingName}=${protocolList}: all listed protocols are insecure and disabled`,
      "use TLSv1.2 or TLSv1.3",
      { code: "ERR_TLS_SETTING" },
    );
  }
  return {
    minVersion: versions[0],
    maxVersion: versions[versions.length - 1],
    // ZooKeeper also disables renegotiation, through jdk.tls.rejectClientInitiatedRenegotiation.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    warnings: disabledNames.map(
      (name) =>
        new Notice("warn", `${settingName}: ${name} is insecure and remains disabled, as in current JVMs`),
    ),
  };
}

/**
 * Default cipher suites by their JVM names, in order of preference. Combines the defaults of ZooKeeper up to
 * 3.9.5 (X509Util) and from 3.9.6 on (Java 17's defaults). The TLS_RSA suites lack forward secrecy, so a
 * compromised server key exposes recorded traffic. They are included only for clients that offer nothing
 * else.
 */
export const DEFAULT_CIPHERSUITES: readonly string[] = [
  "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
  "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
  "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
  "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
  "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
  "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
  "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
  "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
  "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
  "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
  "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384",
  "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384",
  "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
  "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
  "TLS_RSA_WITH_AES_256_GCM_SHA384",
  "TLS_RSA_WITH_AES_128_GCM_SHA256",
  "TLS_RSA_WITH_AES_256_CBC_SHA256",
  "TLS_RSA_WITH_AES_128_CBC_SHA256",
  "TLS_RSA_WITH_AES_256_CBC_SHA",
  "TLS_RSA_WITH_AES_128_CBC_SHA",
  "TLS_AES_256_GCM_SHA384",
  "TLS_AES_128_GCM_SHA256",
  "TLS_CHACHA20_POLY1305_SHA256",
];

/**
 * A signaling value (RFC 5746) rather than a real cipher suite. It is skipped in JVM cipher suite lists
 * because OpenSSL always signals support for secure renegotiation.
 */
const RENEGOTIATION_INFO_SCSV = "TLS_EMPTY_RENEGOTIATION_INFO_SCSV";

/** Maps the parts of JVM TLS 1.2 suite names to OpenSSL's. Weak suites are omitted, as Java disables them. */
const OPENSSL_KEY_EXCHANGES: Readonly<Record<string, string>> = {
  ECDHE_ECDSA: "ECDHE-ECDSA-",
  ECDHE_RSA: "ECDHE-RSA-",
  DHE_RSA: "DHE-RSA-",
  RSA: "",
};
const OPENSSL_CIPHERS: Readonly<Record<string, string>> = {
  AES_128_GCM_SHA256: "AES128-GCM-SHA256",
  AES_256_GCM_SHA384: "AES256-GCM-SHA384",
  CHACHA20_POLY1305_SHA256: "CHACHA20-POLY1305",
  AES_128_CBC_SHA256: "AES128-SHA256",
  AES_256_CBC_SHA384: "AES256-SHA384",
  AES_256_CBC_SHA256: "AES256-SHA256",
  AES_128_CBC_SHA: "AES128-SHA",
  AES_256_CBC_SHA: "AES256-SHA",
};
/** Matches combinations of a key exchange and a cipher that are not standard cipher suites. */
const NONSTANDARD_SUITE_PATTERN =
  /^(ECDHE_(ECDSA|RSA)_WITH_AES_256_CBC_SHA256|(DHE_RSA|RSA)_WITH_AES_256_CBC_SHA384|RSA_WITH_CHACHA20_POLY1305_SHA256)$/;

/** OpenSSL cipher suite names, grouped by protocol version, in the configured order. */
interface OpensslSuites {
  readonly tls13: readonly string[];
  readonly tls12: readonly string[];
}

/**
 * Translates JVM cipher suite names to OpenSSL names. Throws {@link ZabraError} for a name that has no
 * OpenSSL equivalent, because ignoring it would silently offer fewer suites than the operator configured.
 */
export function toOpensslSuites(names: readonly string[], settingName: string): OpensslSuites {
  const tls13: string[] = [];
  const tls12: string[] = [];
  for (const name of names) {
    if (name === RENEGOTIATION_INFO_SCSV) continue;
    if (/^TLS_(AES_(128|256)_GCM_SHA(256|384)|CHACHA20_POLY1305_SHA256)$/.test(name)) tls13.push(name);
    else tls12.push(toOpensslTls12Suite(name, settingName));
  }
  return { tls13, tls12 };
}

function toOpensslTls12Suite(name: string, settingName: string): string {
  const match = /^TLS_(.+)_WITH_(.+)$/.exec(name);
  const keyExchange = match === null ? undefined : OPENSSL_KEY_EXCHANGES[match[1]];
  const cipher = match === null ? undefined : OPENSSL_CIPHERS[match[2]];
  if (keyExchange === undefined || cipher === undefined || NONSTANDARD_SUITE_PATTERN.test(name.slice(4))) {
    throw new ZabraError(
      `${settingName}: the cipher suite ${name} is unknown or not supported`,
      "remove it, or use a JVM cipher suite name such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
      { code: "ERR_TLS_SETTING" },
    );
  }
  return keyExchange + cipher;
}
