import type { StoreSettings, TlsPrefix, TlsSettings } from "../tls/settings.ts";
import { describeSetting, type Settings } from "./settingsStore.ts";
import { getDefault, type NameWithDefault, type SettingName } from "./settingsTable.ts";

/** TLS settings for client connections. */
export interface ClientTlsConfig {
  readonly settings: TlsSettings;
  /** True if the key and trust stores are reloaded when their files change (`client.certReload`). */
  readonly certReload: boolean;
}

/**
 * Reads the `ssl.*` settings. The stores are not opened until TLS starts, and unsupported settings have
 * already been rejected. `hasTlsPort` is true if any client port accepts TLS. `hasAdminCertificates` is true
 * if the AdminServer requires client certificates, to which it applies the revocation settings too.
 */
export function buildClientTlsConfig(
  settings: Settings,
  hasTlsPort: boolean,
  hasAdminCertificates: boolean,
): ClientTlsConfig {
  if (!hasTlsPort) {
    if (!hasAdminCertificates) rejectUnusedRevocationChecks(settings);
    warnAboutUnusedKeyStore(settings, "ssl.", "no client port uses TLS; set secureClientPort");
  }
  return {
    settings: {
      ...readTlsSettings(settings, "ssl."),
      authProvider: settings.getConfiguredText("ssl.authProvider"),
      superUser: settings.getString("X509AuthenticationProvider.superUser"),
    },
    certReload: settings.getBoolean("client.certReload"),
  };
}

/**
 * Warns about an unused key store, because the operator who configured it probably believes that connections
 * use TLS.
 */
export function warnAboutUnusedKeyStore(settings: Settings, prefix: TlsPrefix, reason: string): void {
  const name = `${prefix}keyStore.location` as const;
  const setting = settings.find(name);
  if (setting !== undefined && setting.value !== "")
    settings.notices.warn(`${describeSetting(name, setting)} has no effect: ${reason}`);
}

/**
 * DIFFERS: Rejects certificate revocation checks if no client port uses TLS. ZooKeeper starts anyway, which
 * leaves the operator believing that the checks are performed.
 */
function rejectUnusedRevocationChecks(settings: Settings): void {
  for (const name of ["ssl.crl", "ssl.ocsp"] as const)
    if (settings.getBoolean(name))
      throw settings.createError(
        name,
        "would have no effect because no client port uses TLS",
        "set secureClientPort or remove the setting",
      );
}

/** Reads the TLS settings with the given prefix. */
export function readTlsSettings(settings: Settings, prefix: "ssl." | "ssl.quorum."): TlsSettings {
  return {
    prefix,
    keyStore: readStoreSettings(settings, `${prefix}keyStore`),
    trustStore: readStoreSettings(settings, `${prefix}trustStore`),
    clientKeyStore: readStoreSettings(settings, `${prefix}client.keyStore`),
    serverTrustStore: readStoreSettings(settings, `${prefix}server.trustStore`),
    protocol: settings.getNonEmptyString(`${prefix}protocol`),
    enabledProtocols: settings.getNonEmptyString(`${prefix}enabledProtocols`),
    ciphersuites: settings.getNonEmptyString(`${prefix}ciphersuites`),
    clientAuth: settings.getNonEmptyString(`${prefix}clientAuth`),
    hostnameVerification: settings.getBoolean(`${prefix}hostnameVerification`),
    clientHostnameVerification: settings.getBoolean(`${prefix}clientHostnameVerification`),
    allowReverseDnsLookup: settings.getBoolean(`${prefix}allowReverseDnsLookup`),
    crl: settings.getBoolean(`${prefix}crl`),
    ocsp: settings.getBoolean(`${prefix}ocsp`),
    fipsMode: settings.getBoolean("fips-mode"),
    handshakeDetectionTimeoutMs: readTimeout(settings, `${prefix}handshakeDetectionTimeoutMillis`),
  };
}

/** Like ZooKeeper, ignores a timeout below 1 ms. */
function readTimeout(settings: Settings, name: NameWithDefault<"int">): number {
  const timeoutMs = settings.getInt(name);
  return timeoutMs < 1 ? getDefault(name) : timeoutMs;
}

/** The common prefix of the settings of a key store or trust store. */
type StoreName<Name = SettingName> = Name extends `${infer Store}.location` ? Store : never;

/** Reads the settings for one store, such as `ssl.keyStore`. Returns undefined if its location is not set. */
export function readStoreSettings(settings: Settings, name: StoreName): StoreSettings | undefined {
  const location = settings.getNonEmptyString(`${name}.location`);
  const password = settings.getNonEmptyString(`${name}.password`);
  const passwordPath = settings.getNonEmptyString(`${name}.passwordPath`);
  const type = settings.getNonEmptyString(`${name}.type`);
  return location === undefined ? undefined : { location, password, passwordPath, type };
}

/** Returns the defaults for a prefix. The metrics port has the same defaults as the client ports. */
export function getDefaultTlsSettings(prefix: TlsPrefix): TlsSettings {
  const declaredPrefix = prefix === "ssl.quorum." ? prefix : "ssl.";
  return {
    prefix,
    hostnameVerification: getDefault(`${declaredPrefix}hostnameVerification`),
    clientHostnameVerification: getDefault(`${declaredPrefix}clientHostnameVerification`),
    allowReverseDnsLookup: getDefault(`${declaredPrefix}allowReverseDnsLookup`),
    crl: getDefault(`${declaredPrefix}crl`),
    ocsp: getDefault(`${declaredPrefix}ocsp`),
    fipsMode: getDefault("fips-mode"),
    handshakeDetectionTimeoutMs: getDefault(`${declaredPrefix}handshakeDetectionTimeoutMillis`),
  };
}
