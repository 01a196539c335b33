import tls, { type SecureContextOptions } from "node:tls";

/**
 * Returns options with the same cipher suites and protocols and a fixed security level of OpenSSL. Node's
 * default level is 1 up to Node 22, and 2 since Node 24.
 *
 * @param level 1 accepts RSA keys from 1024 bits, as the JVM does. 0 also accepts signatures with SHA-1.
 */
export function withSecurityLevel(context: SecureContextOptions, level: number): SecureContextOptions {
  const { ciphers = tls.DEFAULT_CIPHERS } = context;
  const isOnly13 = ciphers.split(":").every((suite) => suite.startsWith("TLS_"));
  // Besides TLS 1.3 suites, the list needs a TLS 1.2 one for the level to work. `minVersion` keeps TLS 1.2
  // off.
  return isOnly13
    ? { ...context, ciphers: `${ciphers}:DEFAULT:@SECLEVEL=${level}`, minVersion: "TLSv1.3" }
    : { ...context, ciphers: `${ciphers}:@SECLEVEL=${level}` };
}

/** Returns the level for a server with a strong certificate: 1, unless `--tls-cipher-list` raises it. */
export function getServerSecurityLevel(): number {
  return Number(/@SECLEVEL=([2-5])/.exec(tls.DEFAULT_CIPHERS)?.[1] ?? 1);
}

/** Returns a client's options with security level 1, unless `--tls-cipher-list` sets a level. */
export function withClientSecurityLevel(context: SecureContextOptions): SecureContextOptions {
  return tls.DEFAULT_CIPHERS.includes("@SECLEVEL") ? context : withSecurityLevel(context, 1);
}
