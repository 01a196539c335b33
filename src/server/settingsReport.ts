import type { ReportedSettings, SettingsReport } from "../../protocol/records/settingsReport.ts";
import { FOUR_LETTER_COMMANDS, parseWhitelist } from "./admin/fourLetter/namesAndWhitelist.ts";
import type { ServerConfig } from "./config/serverConfig.ts";
import type { TlsSettings } from "./tls/settings.ts";

/** Undefined if the setting does not apply to this server. */
type Values = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * Returns the settings that should be equal on all members. Values are normalized, so that two spellings with
 * one effect are equal.
 *
 * Clients can read the report. Add no password, hash, user name, address or file name: say only whether such
 * a setting is set.
 */
export function buildSettingsReport(config: ServerConfig): SettingsReport {
  return {
    security: formatValues({ ...getAuthValues(config), ...getPortValues(config) }),
    limits: formatValues(getLimitValues(config)),
  };
}

function getAuthValues({ auth, sasl, audit }: ServerConfig): Values {
  return {
    skipACL: auth.skipAcl ? "yes" : "no",
    "enforce.auth.schemes": formatList(auth.enforceAuthEnabled ? auth.enforceAuthSchemes : []),
    // The scheme x509 follows from the ports.
    authProvider: formatList([...auth.schemes].filter((scheme) => scheme !== "x509")),
    allowSaslFailedClients: auth.allowSaslFailedClients,
    "DigestAuthenticationProvider.digestAlg": auth.digestAlg.toUpperCase().replace(/^SHA-?1?$/, "SHA1"),
    "DigestAuthenticationProvider.superDigest": formatPresence(auth.superDigest),
    "SASLAuthenticationProvider.superPassword": formatPresence(sasl.superPassword),
    "X509AuthenticationProvider.superUser": formatPresence(auth.x509SuperUser),
    superUser: formatPresence(auth.saslSuperUsers.at(0)),
    letAnySaslUserDoX: formatPresence(auth.letAnySaslUserDoX),
    "IPAuthenticationProvider.usexforwardedfor": auth.useXForwardedFor,
    "audit.enable": audit.enabled,
  };
}

function getPortValues({ network, tls, fourLetterWords, admin, ensemble }: ServerConfig): Values {
  const hasTlsPort = network.secureClientAddress !== null || network.portUnification;
  const commands = parseWhitelist(fourLetterWords.whitelist, false);
  return {
    clientPort: formatPresence(network.clientAddress),
    secureClientPort: formatPresence(network.secureClientAddress),
    "client.portUnification": network.portUnification,
    ...(hasTlsPort ? getTlsValues(tls.settings) : {}),
    "4lw.commands.whitelist": formatList(
      FOUR_LETTER_COMMANDS.filter((name) => name !== "hlth" && commands.has(name)),
    ),
    ...(admin && {
      "admin.forceHttps": admin.tls?.allowsPlaintext === false,
      "admin.needClientAuth": admin.tls?.settings.clientAuth === "NEED",
      "admin.openToAnyone": admin.openToAnyone,
    }),
    ...(ensemble && {
      sslQuorum: ensemble.tls?.isOutboundTls === true,
      portUnification: ensemble.tls?.allowsPlaintext === true,
      ...(ensemble.tls && getTlsValues(ensemble.tls.settings)),
      "quorum.auth.enableSasl": ensemble.sasl !== null,
      "quorum.auth.learnerRequireSasl": Boolean(ensemble.sasl?.learner ?? ensemble.sasl?.kerberos?.learner),
      "quorum.auth.serverRequireSasl": ensemble.sasl?.isRequired === true,
    }),
  };
}

function getTlsValues(settings: TlsSettings): Values {
  const { prefix, clientAuth = "", hostnameVerification, clientHostnameVerification } = settings;
  return {
    [`${prefix}clientAuth`]: clientAuth.toLowerCase() || "need",
    [`${prefix}hostnameVerification`]: hostnameVerification,
    [`${prefix}clientHostnameVerification`]: hostnameVerification && clientHostnameVerification,
    [`${prefix}crl`]: settings.crl,
    [`${prefix}ocsp`]: settings.ocsp,
  };
}

function getLimitValues({ limits, sessions, tree, ensemble }: ServerConfig): Values {
  return {
    "jute.maxbuffer": limits.juteMaxBufferBytes,
    maxClientCnxns: limits.maxClientCnxns,
    maxCnxns: limits.maxCnxns,
    globalOutstandingLimit: limits.globalOutstandingLimit,
    "multiRead.maxOps": limits.multiReadMaxOps,
    "multiRead.maxResponseBytes": limits.multiReadMaxResponseBytes,
    tickTime: sessions.tickTimeMs,
    minSessionTimeout: sessions.minSessionTimeoutMs,
    maxSessionTimeout: sessions.maxSessionTimeoutMs,
    initLimit: ensemble?.initLimit,
    syncLimit: ensemble?.syncLimit,
    enforceQuota: tree.enforceQuota,
    extendedTypesEnabled: tree.extendedTypesEnabled,
  };
}

function formatValues(values: Values): ReportedSettings {
  return Object.fromEntries(
    Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])),
  );
}

function formatList(names: readonly string[]): string {
  return [...new Set(names)].sort().join() || "none";
}

function formatPresence(value: unknown): string {
  return value === undefined || value === null || value === "" ? "not set" : "set";
}
