/** Location and password of a key or trust store (`ssl.keyStore.*`, `ssl.trustStore.*`). */
export interface StoreSettings {
  readonly location: string;
  /** The store password, if any. As in ZooKeeper, the file at `passwordPath` overrides `password`. */
  readonly password?: string | undefined;
  readonly passwordPath?: string | undefined;
  /** JKS, PEM or PKCS12 (case-insensitive). By default, the type is inferred from the file extension. */
  readonly type?: string | undefined;
}

/**
 * The `ssl.*` (client port) or `ssl.quorum.*` (peer ports) settings, as written in the configuration.
 * Settings that are not configured are `undefined`. {@link getDefaultTlsSettings} returns ZooKeeper's
 * defaults.
 */
export interface TlsSettings {
  /**
   * The setting prefix: `ssl.`, `ssl.quorum.` or `metricsProvider.ssl.`. Used in messages and to choose the
   * default protocols.
   */
  readonly prefix: TlsPrefix;
  readonly keyStore?: StoreSettings | undefined;
  readonly trustStore?: StoreSettings | undefined;
  /** `client.keyStore.*`. Replaces `keyStore` for outbound connections. */
  readonly clientKeyStore?: StoreSettings | undefined;
  /** `server.trustStore.*`. Replaces `trustStore` for inbound connections. */
  readonly serverTrustStore?: StoreSettings | undefined;
  /** A single JVM protocol name, such as TLSv1.3. */
  readonly protocol?: string | undefined;
  /** Comma-separated JVM protocol names. */
  readonly enabledProtocols?: string | undefined;
  /** Comma-separated JVM cipher suite names. */
  readonly ciphersuites?: string | undefined;
  /** NEED, WANT or NONE (case-insensitive). Defaults to NEED. */
  readonly clientAuth?: string | undefined;
  /** Enables host name verification. If false, `clientHostnameVerification` has no effect. */
  readonly hostnameVerification: boolean;
  readonly clientHostnameVerification: boolean;
  readonly allowReverseDnsLookup: boolean;
  readonly crl: boolean;
  readonly ocsp: boolean;
  /** `fips-mode`. Affects only host name verification and does not select FIPS algorithms; see README.md. */
  readonly fipsMode: boolean;
  /** `ssl.authProvider`. Only x509 is supported. */
  readonly authProvider?: string | undefined;
  /** `X509AuthenticationProvider.superUser`: the certificate subject that gets superuser privileges. */
  readonly superUser?: string | undefined;
  readonly handshakeDetectionTimeoutMs: number;
}

export type TlsPrefix = "ssl." | "ssl.quorum." | "metricsProvider.ssl.";

/** The side of a TLS connection: `server` for inbound connections, `client` for outbound connections. */
export type TlsRole = "server" | "client";

/** The setting that enables reloading, for each TLS prefix. */
export const RELOAD_SETTING_BY_PREFIX = {
  "ssl.": "client.certReload",
  "ssl.quorum.": "sslQuorumReloadCertFiles",
  // The metrics stores are always reloaded, so they have no such setting.
  "metricsProvider.ssl.": "",
} as const;
