/** Location and password of a key or trust store (`ssl.keyStore.*`, `ssl.trustStore.*`). */
export interface StoreSettings {
  readonly location: string;
  /** No password if empty or absent. As in Apache, the file at `passwordPath` overrides `password`. */
  readonly password?: string | undefined;
  readonly passwordPath?: string | undefined;
  /** JKS, PEM or PKCS12 in any case. By default, the file extension decides. */
  readonly type?: string | undefined;
}

/**
 * Settings `ssl.*` (client port) or `ssl.quorum.*` (peer ports), as written in the configuration. A setting
 * that nobody wrote is `undefined`. {@link defaultTlsSettings} returns Apache's defaults.
 */
export interface TlsSettings {
  /**
   * `ssl.`, `ssl.quorum.` or `metricsProvider.ssl.`. Part of the names in messages; also decides the default
   * protocols.
   */
  readonly prefix: TlsPrefix;
  readonly keyStore?: StoreSettings | undefined;
  readonly trustStore?: StoreSettings | undefined;
  /** `client.keyStore.*`. Replaces `keyStore` for outbound connections. */
  readonly clientKeyStore?: StoreSettings | undefined;
  /** `server.trustStore.*`. Replaces `trustStore` for inbound connections. */
  readonly serverTrustStore?: StoreSettings | undefined;
  /** One JVM name, such as TLSv1.3. */
  readonly protocol?: string | undefined;
  /** JVM names, separated by commas. */
  readonly enabledProtocols?: string | undefined;
  /** JVM names, separated by commas. */
  readonly ciphersuites?: string | undefined;
  /** NEED, WANT or NONE in any case. The default is NEED. */
  readonly clientAuth?: string | undefined;
  /** Turns name checks on. If false, `clientHostnameVerification` has no effect. */
  readonly hostnameVerification: boolean;
  readonly clientHostnameVerification: boolean;
  readonly allowReverseDnsLookup: boolean;
  readonly crl: boolean;
  readonly ocsp: boolean;
  /** `fips-mode`. README.md describes the little that it changes. */
  readonly fipsMode: boolean;
  /** `ssl.authProvider`. Only x509 exists. */
  readonly authProvider?: string | undefined;
  /** `X509AuthenticationProvider.superUser`: subject with super rights. */
  readonly superUser?: string | undefined;
  readonly handshakeDetectionTimeoutMs: number;
}

export type TlsPrefix = "ssl." | "ssl.quorum." | "metricsProvider.ssl.";

/** The side of a TLS connection: a server accepts it, and a client opens it. */
export type TlsRole = "server" | "client";

/** The stores for one role, and the names of their settings without the prefix. */
export interface RoleStores {
  readonly keyStore: StoreSettings | undefined;
  readonly keyStoreName: string;
  readonly trustStore: StoreSettings | undefined;
  readonly trustStoreName: string;
}

/** Selects the stores for one role, as `X509Util` of ZooKeeper 3.10 does. */
export function selectStores(settings: TlsSettings, role: TlsRole): RoleStores {
  const clientKeyStore = role === "client" ? settings.clientKeyStore : undefined;
  const serverTrustStore = role === "server" ? settings.serverTrustStore : undefined;
  return {
    keyStore: clientKeyStore ?? settings.keyStore,
    keyStoreName: clientKeyStore ? "client.keyStore" : "keyStore",
    trustStore: serverTrustStore ?? settings.trustStore,
    trustStoreName: serverTrustStore ? "server.trustStore" : "trustStore",
  };
}

/** Returns Apache's defaults for a prefix. Names of clients are checked between peers only. */
export function defaultTlsSettings(prefix: TlsPrefix): TlsSettings {
  const peers = prefix === "ssl.quorum.";
  return {
    prefix,
    hostnameVerification: true,
    clientHostnameVerification: peers,
    allowReverseDnsLookup: peers,
    crl: false,
    ocsp: false,
    fipsMode: true,
    handshakeDetectionTimeoutMs: 5000,
  };
}
