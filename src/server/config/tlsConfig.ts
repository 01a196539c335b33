import { defaultTlsSettings } from "../tls/tlsDefaults.ts";
import type { StoreSettings, TlsPrefix, TlsSettings } from "../tls/tlsDefaults.ts";
import { describe, type Settings } from "./typedValues.ts";

/** TLS settings for client connections. */
export interface ClientTlsConfig {
  readonly settings: TlsSettings;
  /** True if the key and trust stores are reloaded when their files change (`client.certReload`). */
  readonly certReload: boolean;
}

/**
 * Reads the `ssl.*` settings. Unsafe settings have already been rejected, and the stores are not opened until
 * TLS starts. `hasPort` indicates whether any client port accepts TLS.
 */
export function buildClientTls(settings: Settings, hasPort: boolean): ClientTlsConfig {
  if (!hasPort) {
    refuseIdleChecks(settings);
    warnIdleStore(settings, "ssl.", "no port for clients has TLS; set secureClientPort");
  }
  return {
    settings: {
      ...readTls(settings, "ssl."),
      authProvider: settings.text("ssl.authProvider"),
      superUser: settings.text("X509AuthenticationProvider.superUser"),
    },
    certReload: settings.boolean("client.certReload"),
  };
}

/**
 * Warns about an unused key store, because the operator who configured it probably believes that connections
 * use TLS.
 */
export function warnIdleStore(settings: Settings, prefix: TlsPrefix, reason: string): void {
  const name = `${prefix}keyStore.location`;
  const found = settings.find(name);
  if (found !== undefined && found.value !== "")
    settings.notices.warn(`${describe(name, found)} has no effect: ${reason}`);
}

/**
 * DIFFERS: Rejects certificate revocation checks if no client port uses TLS. ZooKeeper starts anyway, which
 * leaves the operator believing that the checks are performed.
 */
function refuseIdleChecks(settings: Settings): void {
  for (const name of ["ssl.crl", "ssl.ocsp"])
    if (settings.boolean(name, false))
      throw settings.refusal(
        name,
        "would check nobody, because no port for clients has TLS",
        "set secureClientPort, or remove the key",
      );
}

/** Reads the TLS settings with the given prefix. */
export function readTls(settings: Settings, prefix: TlsPrefix): TlsSettings {
  const defaults = defaultTlsSettings(prefix);
  const flag = (name: string, fallback: boolean): boolean => settings.boolean(prefix + name, fallback);
  return {
    prefix,
    keyStore: store(settings, `${prefix}keyStore`),
    trustStore: store(settings, `${prefix}trustStore`),
    clientKeyStore: store(settings, `${prefix}client.keyStore`),
    serverTrustStore: store(settings, `${prefix}server.trustStore`),
    protocol: settings.nonEmpty(`${prefix}protocol`),
    enabledProtocols: settings.nonEmpty(`${prefix}enabledProtocols`),
    ciphersuites: settings.nonEmpty(`${prefix}ciphersuites`),
    clientAuth: settings.nonEmpty(`${prefix}clientAuth`),
    hostnameVerification: flag("hostnameVerification", defaults.hostnameVerification),
    clientHostnameVerification: flag("clientHostnameVerification", defaults.clientHostnameVerification),
    allowReverseDnsLookup: flag("allowReverseDnsLookup", defaults.allowReverseDnsLookup),
    crl: flag("crl", false),
    ocsp: flag("ocsp", false),
    fipsMode: settings.boolean("fips-mode", defaults.fipsMode),
    handshakeDetectionTimeoutMs: settings.int(
      `${prefix}handshakeDetectionTimeoutMillis`,
      defaults.handshakeDetectionTimeoutMs,
    ),
  };
}

/** Reads the settings for one store, such as `ssl.keyStore`. Returns undefined if its location is not set. */
export function store(settings: Settings, name: string): StoreSettings | undefined {
  const location = settings.nonEmpty(`${name}.location`);
  const password = settings.nonEmpty(`${name}.password`);
  const passwordPath = settings.nonEmpty(`${name}.passwordPath`);
  const type = settings.nonEmpty(`${name}.type`);
  return location === undefined ? undefined : { location, password, passwordPath, type };
}
