import tls, { type SecureContextOptions } from "node:tls";

/**
 * Returns options with the same cipher suites and protocols but an explicit OpenSSL security level. Node's
 * default level is 1 through Node 22 and 2 as of Node 24.
 *
 * @param level Level 1 accepts RSA keys of 1024 bits or more, as the JVM does. Level 0 also accepts SHA-1
 *   signatures.
 */
export function withSecurityLevel(options: SecureContextOptions, level: number): SecureContextOptions {
  // BoringSSL, which Bun and Electron use, has no security levels and rejects a cipher list that sets one.
  if ("bun" in process.versions || "electron" in process.versions) return options;
  const { ciphers = tls.DEFAULT_CIPHERS } = options;
  const isTls13Only = ciphers.split(":").every((suite) => suite.startsWith("TLS_"));
  // The security level takes effect only if the list includes a TLS 1.2 suite in addition to the TLS 1.3
  // suites. `minVersion` keeps TLS 1.2 disabled.
  return isTls13Only
    ? { ...options, ciphers: `${ciphers}:DEFAULT:@SECLEVEL=${level}`, minVersion: "TLSv1.3" }
    : { ...options, ciphers: `${ciphers}:@SECLEVEL=${level}` };
}

/**
 * Returns the OpenSSL security level for a server with a strong certificate: 1, unless `--tls-cipher-list`
 * sets a higher level.
 */
export function getServerSecurityLevel(): number {
  return Number(/@SECLEVEL=([2-5])/.exec(tls.DEFAULT_CIPHERS)?.[1] ?? 1);
}

/**
 * Returns the TLS client options with OpenSSL security level 1 applied, unless `--tls-cipher-list` sets a
 * level.
 */
export function withClientSecurityLevel(options: SecureContextOptions): SecureContextOptions {
  return tls.DEFAULT_CIPHERS.includes("@SECLEVEL") ? options : withSecurityLevel(options, 1);
}
