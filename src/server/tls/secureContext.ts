import { constants, X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { wallMs } from "../../node/realTime.ts";
import { getServerSecurityLevel, withSecurityLevel } from "../../node/tlsSecurityLevel.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import { getExpiryWarnings } from "./certificateExpiry.ts";
import { selectAnchors } from "./certificationPath.ts";
import type { ClientHello } from "./clientHello.ts";
import { selectKeys } from "./keySelection.ts";
import { loadKeyStore, loadTrustStore, selectStores, type KeyStoreEntry } from "./keyStore.ts";
import {
  getChainValidityPeriod,
  getStablePeriod,
  getValidityPeriod,
  isWithinPeriod,
  type KeyUse,
  type ValidityPeriod,
} from "./keyUsageAndValidity.ts";
import { buildProtocolOptions, DEFAULT_CIPHERSUITES, toOpensslSuites } from "./protocolsAndCiphers.ts";
import type { TlsRole, TlsSettings } from "./settings.ts";
import type { ReadFile } from "./storeContent.ts";
import type { ClientAuth, TlsServerOptions } from "./types.ts";
import { filterUsableKeys } from "./weakCertificates.ts";

/** TLS session ID context for each port. It prevents a session ticket from being used on a different port. */
const SESSION_ID_CONTEXT_BY_PREFIX = {
  "ssl.": "zabra-client",
  "ssl.quorum.": "zabra-peer",
  "metricsProvider.ssl.": "zabra-metrics",
} as const;

/**
 * Loads the stores and validates all TLS settings of a server port. Throws {@link ZabraError} with a message
 * for the operator.
 *
 * Without a trust store, all peer certificates are rejected, as in ZooKeeper's x509 provider. Any certificate
 * in a chain can be a trust anchor, including the client's leaf certificate.
 *
 * @param role Pass `client` to load the stores for outbound connections.
 */
export function buildSecureContextOptions(
  settings: TlsSettings,
  readFile: ReadFile,
  nowMs = wallMs(),
  role: TlsRole = "server",
): TlsServerOptions {
  const { prefix } = settings;
  const { keyStore, keyStoreName, trustStore, trustStoreName } = selectStores(settings, role);
  rejectUnsupportedSettings(settings);
  const clientAuth = parseClientAuth(settings);
  const protocols = buildProtocolOptions(settings);
  const ciphers = buildCipherOptions(
    settings,
    protocols.minVersion === "TLSv1.3",
    protocols.maxVersion === "TLSv1.2",
  );
  if (keyStore === undefined || keyStore.location === "") {
    throw new ZabraError(`${prefix}keyStore.location is not set`, "TLS requires a key store", {
      code: "ERR_TLS_SETTING",
    });
  }
  const hasTrustStore = trustStore !== undefined && trustStore.location !== "";
  const ca = hasTrustStore ? loadTrustStore(trustStore, readFile, prefix + trustStoreName) : [];
  const trustedCertificates = ca.map((pem) => new X509Certificate(pem));
  const skippedKeyNotices: Notice[] = [];
  const { keys, warnings } = filterUsableKeys(
    loadKeyStore(keyStore, readFile, prefix + keyStoreName, (notice) => skippedKeyNotices.push(notice)),
  );
  const options = {
    context: {
      allowPartialTrustChain: trustedCertificates.some(({ subject, issuer }) => subject !== issuer),
      honorCipherOrder: true,
      minVersion: protocols.minVersion,
      maxVersion: protocols.maxVersion,
      ...ciphers,
      // Disable session tickets if revocation is checked, because the check needs the peer's issuers and a
      // resumed session retains only the leaf certificate.
      secureOptions:
        protocols.secureOptions | (settings.crl || settings.ocsp ? constants.SSL_OP_NO_TICKET : 0),
      sessionIdContext: SESSION_ID_CONTEXT_BY_PREFIX[prefix],
    },
    clientAuth,
    keys,
    trustedCertificates,
    trustStoreName,
    warnings: [
      ...protocols.warnings,
      ...skippedKeyNotices,
      ...warnings,
      ...getExpiryWarnings({ keys, trustedCertificates, trustStoreName, clientAuth }, prefix, nowMs),
    ],
  };
  if (!hasTrustStore && (role === "client" || clientAuth !== "NONE")) {
    options.warnings.push(
      new Notice(
        "warn",
        `${prefix}trustStore.location is not set, so all ${role === "client" ? "server" : "client"} ` +
          "certificates will be rejected",
      ),
    );
  }
  return { ...options, context: applyKeys(options, selectKeys(keys, { use: role, nowMs }), nowMs) };
}

/** Returns a copy of the context options that uses the given keys, and the trust anchors for `nowMs`. */
export function applyKeys(
  { context, trustedCertificates }: Pick<TlsServerOptions, "context" | "trustedCertificates">,
  keys: readonly KeyStoreEntry[],
  nowMs = wallMs(),
): SecureContextOptions {
  const ca = selectAnchors(trustedCertificates, nowMs).map(String);
  const options = { ...context, ca, key: keys.map(({ key }) => key), cert: keys.map(({ cert }) => cert) };
  if (!keys.some(({ isWeak }) => isWeak === true))
    return withSecurityLevel(options, getServerSecurityLevel());
  // Disable session tickets at security level 0, because `checkKeyLengths` needs the peer's issuers and a
  // resumed session lacks them.
  const secureOptions = (context.secureOptions ?? 0) | constants.SSL_OP_NO_TICKET;
  return withSecurityLevel({ ...options, secureOptions }, 0);
}

/**
 * Throws if an unsupported security option is set, because ignoring it would give a false sense of security.
 */
function rejectUnsupportedSettings({ prefix, authProvider }: TlsSettings): void {
  if (authProvider !== undefined && authProvider !== "" && authProvider !== "x509") {
    throw new ZabraError(
      `${prefix}authProvider=${authProvider}: unknown TLS authentication provider`,
      "only x509 is supported",
      { code: "ERR_TLS_SETTING" },
    );
  }
}

function parseClientAuth({ prefix, clientAuth }: TlsSettings): ClientAuth {
  const value = (clientAuth ?? "").toUpperCase();
  switch (value) {
    case "":
      return "NEED";
    case "NEED":
    case "WANT":
    case "NONE":
      return value;
    default:
      throw new ZabraError(`${prefix}clientAuth=${clientAuth} is invalid`, "use NEED, WANT or NONE", {
        code: "ERR_TLS_SETTING",
      });
  }
}

function buildCipherOptions(
  { prefix, ciphersuites }: TlsSettings,
  isTls13Only: boolean,
  isTls12Only: boolean,
): Pick<SecureContextOptions, "ciphers" | "dhparam" | "maxVersion"> {
  const settingName = `${prefix}ciphersuites`;
  const names = ciphersuites === undefined ? DEFAULT_CIPHERSUITES : ciphersuites.split(",");
  const { tls13, tls12 } = toOpensslSuites(names, settingName);
  const usableSuites = isTls13Only ? tls13 : isTls12Only ? tls12 : [...tls13, ...tls12];
  if (usableSuites.length === 0) {
    throw new ZabraError(
      `${settingName}: none of the cipher suites is compatible with the enabled protocols`,
      `add compatible cipher suites or change ${prefix}enabledProtocols`,
      { code: "ERR_TLS_SETTING" },
    );
  }
  const needsDhParams = usableSuites.some((suite) => suite.startsWith("DHE-"));
  return {
    ciphers: usableSuites.join(":"),
    ...(needsDhParams ? { dhparam: "auto" } : {}),
    // If no TLS 1.3 suites are configured, disable TLS 1.3. OpenSSL would otherwise offer its default suites.
    ...(tls13.length === 0 ? { maxVersion: "TLSv1.2" } : {}),
  };
}

/**
 * Maximum number of cached contexts. Key selection depends on the client's SNI, so the cache must be bounded.
 */
const maxCachedContexts = 64;

/**
 * Provides a TLS context with suitable keys for each handshake, and caches it per key selection. When a
 * server certificate or a trusted certificate becomes valid or expires, all contexts are recreated, and
 * earlier TLS sessions cannot be resumed.
 */
export class SecureContextCache<Context> {
  readonly #keyUse: KeyUse;
  readonly #now: () => number;
  readonly #createContext: (options: SecureContextOptions) => Context;
  readonly #contexts = new Map<string, Context>();
  #serverOptions: TlsServerOptions;
  #stablePeriod: ValidityPeriod;

  constructor(
    serverOptions: TlsServerOptions,
    use: KeyUse,
    createContext: (options: SecureContextOptions) => Context,
    now: () => number = wallMs,
  ) {
    this.#serverOptions = serverOptions;
    this.#keyUse = use;
    this.#createContext = createContext;
    this.#now = now;
    this.#stablePeriod = getCertificateStablePeriod(serverOptions, now());
  }

  /** Replaces the stores for all subsequent handshakes. */
  replaceStores(serverOptions: TlsServerOptions): void {
    this.#serverOptions = serverOptions;
    this.#stablePeriod = getCertificateStablePeriod(serverOptions, this.#now());
    this.#contexts.clear();
  }

  /** Discards all contexts, so that earlier TLS sessions cannot be resumed. */
  clear(): void {
    this.#contexts.clear();
  }

  /** Whether key selection depends on the ClientHello, which is the case if there are multiple keys. */
  get requiresClientHello(): boolean {
    return this.#serverOptions.keys.length > 1;
  }

  /** Returns the context for a new handshake. */
  get(hello?: ClientHello): Context {
    const nowMs = this.#now();
    if (!isWithinPeriod(this.#stablePeriod, nowMs)) this.replaceStores(this.#serverOptions);
    const { keys } = this.#serverOptions;
    const criteria = { use: this.#keyUse, nowMs, hostName: hello?.hostName, keyTypes: hello?.keyTypes };
    const selectedKeys = selectKeys(keys, criteria);
    const cacheKey = selectedKeys.map((key) => keys.indexOf(key)).join();
    const cachedContext = this.#contexts.get(cacheKey);
    if (cachedContext !== undefined) return cachedContext;
    if (this.#contexts.size >= maxCachedContexts) this.#contexts.clear();
    const context = this.#createContext(applyKeys(this.#serverOptions, selectedKeys, nowMs));
    this.#contexts.set(cacheKey, context);
    return context;
  }
}

function getCertificateStablePeriod(
  { keys, trustedCertificates }: TlsServerOptions,
  nowMs: number,
): ValidityPeriod {
  return getStablePeriod(
    [
      ...keys.map(({ chain }) => getChainValidityPeriod(chain)),
      ...trustedCertificates.map(getValidityPeriod),
    ],
    nowMs,
  );
}
