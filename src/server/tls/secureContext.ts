import { constants, X509Certificate } from "node:crypto";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import type { SecureContextOptions } from "node:tls";
import type { ClientAuth, TlsServerOptions } from "./tlsServerOptions.ts";

import { DEFAULT_CIPHERSUITES, toOpensslSuites } from "./cipherSuites.ts";
import { dateWarnings } from "./certificateExpiry.ts";
import { chooseKeys } from "./keyChoice.ts";
import { loadKeyStore, loadTrustStore, type KeyStoreEntry, type ReadFile } from "./keyStore.ts";
import { protocolOptions } from "./tlsProtocols.ts";
import { selectStores, type TlsRole, type TlsSettings } from "./tlsDefaults.ts";
import { usableKeys } from "./certificateUse.ts";
import { wallMs } from "../../node/realTime.ts";
import { getServerSecurityLevel, withSecurityLevel } from "../../node/securityLevel.ts";

/** Resumed sessions are bound to this value, so a ticket from another port of this process is invalid. */
const SESSION_CONTEXT = {
  "ssl.": "zabra-client",
  "ssl.quorum.": "zabra-peer",
  "metricsProvider.ssl.": "zabra-metrics",
} as const;

/**
 * Loads the stores and validates all TLS settings of a server port. Throws {@link ZabraError} with a message
 * for the operator.
 *
 * As in ZooKeeper, no certificate is trusted without a trust store, because ZooKeeper's x509 provider rejects
 * all certificates in that case. The trust store may contain any certificate in a chain, including the
 * client's leaf certificate.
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
  refuseUnsupported(settings);
  const clientAuth = parseClientAuth(settings);
  const protocols = protocolOptions(settings);
  const ciphers = cipherOptions(
    settings,
    protocols.minVersion === "TLSv1.3",
    protocols.maxVersion === "TLSv1.2",
  );
  if (keyStore === undefined || keyStore.location === "") {
    throw new ZabraError(`${prefix}keyStore.location is not set`, "TLS needs a key store", {
      code: "ERR_TLS_SETTING",
    });
  }
  const hasTrust = trustStore !== undefined && trustStore.location !== "";
  const ca = hasTrust ? loadTrustStore(trustStore, readFile, prefix + trustStoreName) : [];
  const trusted = ca.map((pem) => new X509Certificate(pem));
  const leftOut: Notice[] = [];
  const { keys, warnings } = usableKeys(
    loadKeyStore(keyStore, readFile, prefix + keyStoreName, (notice) => leftOut.push(notice)),
  );
  const options = {
    context: {
      ca,
      allowPartialTrustChain: trusted.some(({ subject, issuer }) => subject !== issuer),
      honorCipherOrder: true,
      minVersion: protocols.minVersion,
      maxVersion: protocols.maxVersion,
      ...ciphers,
      // A resumed session retains only the peer's leaf certificate, but revocation checking also needs its
      // issuers.
      secureOptions:
        protocols.secureOptions | (settings.crl || settings.ocsp ? constants.SSL_OP_NO_TICKET : 0),
      sessionIdContext: SESSION_CONTEXT[prefix],
    },
    clientAuth,
    keys,
    trusted,
    trustStoreName,
    warnings: [
      ...protocols.warnings,
      ...leftOut,
      ...warnings,
      ...dateWarnings({ keys, trusted, trustStoreName, clientAuth }, prefix, nowMs),
    ],
  };
  if (!hasTrust && (role === "client" || clientAuth !== "NONE")) {
    options.warnings.push(
      new Notice(
        "warn",
        `${prefix}trustStore.location is not set: every ${role === "client" ? "server" : "client"} certificate will be refused`,
      ),
    );
  }
  return { ...options, context: contextWith(options, chooseKeys(keys, { use: role, nowMs })) };
}

/** Returns a copy of the context options that uses the given keys. */
export function contextWith(
  { context }: Pick<TlsServerOptions, "context">,
  keys: readonly KeyStoreEntry[],
): SecureContextOptions {
  const chosen = { ...context, key: keys.map(({ key }) => key), cert: keys.map(({ cert }) => cert) };
  if (!keys.some(({ isWeak }) => isWeak === true)) return withSecurityLevel(chosen, getServerSecurityLevel());
  // A resumed session lacks the peer's issuers, which `checkKeyLengths` needs at this level.
  const secureOptions = (context.secureOptions ?? 0) | constants.SSL_OP_NO_TICKET;
  return withSecurityLevel({ ...chosen, secureOptions }, 0);
}

/**
 * Rejects unsupported security options. Ignoring them would leave the operator relying on protection that
 * does not exist.
 */
function refuseUnsupported({ prefix, authProvider }: TlsSettings): void {
  if (authProvider !== undefined && authProvider !== "" && authProvider !== "x509") {
    throw new ZabraError(
      `${prefix}authProvider=${authProvider}: no auth provider of that name exists for TLS`,
      "only x509 does",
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
      throw new ZabraError(`${prefix}clientAuth=${clientAuth} is unknown`, "use NEED, WANT or NONE", {
        code: "ERR_TLS_SETTING",
      });
  }
}

function cipherOptions(
  { prefix, ciphersuites }: TlsSettings,
  only13: boolean,
  only12: boolean,
): Pick<SecureContextOptions, "ciphers" | "dhparam" | "maxVersion"> {
  const setting = `${prefix}ciphersuites`;
  const names = ciphersuites === undefined ? DEFAULT_CIPHERSUITES : ciphersuites.split(",");
  const { tls13, tls12 } = toOpensslSuites(names, setting);
  const usable = only13 ? tls13 : only12 ? tls12 : [...tls13, ...tls12];
  if (usable.length === 0) {
    throw new ZabraError(
      `${setting}: none of its suites fits the enabled protocols`,
      `add suites or change ${prefix}enabledProtocols`,
      { code: "ERR_TLS_SETTING" },
    );
  }
  const needsDh = usable.some((suite) => suite.startsWith("DHE-"));
  return {
    ciphers: usable.join(":"),
    ...(needsDh ? { dhparam: "auto" } : {}),
    // If no TLS 1.3 suites are configured, disable TLS 1.3. OpenSSL would otherwise offer its default suites.
    ...(tls13.length === 0 ? { maxVersion: "TLSv1.2" } : {}),
  };
}
