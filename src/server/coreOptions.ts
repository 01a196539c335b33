import { randomBytes } from "node:crypto";
import { AccessControl } from "../core/auth/accessControl.ts";
import { AuthEnforcement } from "../core/auth/authEnforcement.ts";
import { SaslNegotiation, type SaslOptions } from "../core/auth/sasl/negotiation.ts";
import type { AuthSettings, RegisteredProvider } from "../core/auth/settings.ts";
import { computeOutstandingLimitShare } from "../core/requests/limits/outstandingAndLargeRequests.ts";
import type { ServerOptions } from "../core/requests/serverOptions.ts";
import { maxGraceMs } from "../core/requests/clients/sessionExpiry.ts";
import { SessionPasswords } from "../core/requests/sessions/sessionPasswords.ts";
import { nodeHashFunctions } from "../node/hashFunctions.ts";
import { findCharset, getLegacyCharsets } from "../node/jvmCharsets.ts";
import { loadSaslPasswords } from "./config/saslAndJaasConfig.ts";
import type { AuthProviderScheme, ServerConfig } from "./config/serverConfig.ts";
import type { UnlistedObserver } from "./peers/memberDeps.ts";
import { buildSettingsReport } from "./settingsReport.ts";

/** Maximum number of bytes, beyond a single reply, that may be queued for a client that is not reading. */
const maxOutboundBytes = 64 * 1024 * 1024;

/** The options that do not come from settings. The server or a test supplies them. */
type RuntimeOptionName =
  | "access"
  | "authEnforcement"
  | "sasl"
  | "sessionPasswords"
  | "auditLog"
  | "traceMask"
  | "getStalledMs"
  | "hooks"
  | "isUnlistedObserver"
  | "maxEndedSessions"
  | "sessionLeases";

/** Builds the `ZooKeeperServer` options that come from settings. Even an optional field must be set here. */
export function buildCoreOptions(config: ServerConfig): Required<Omit<ServerOptions, RuntimeOptionName>> {
  const { sessions, limits, throttle, tree, containers, network } = config;
  return {
    ...sessions,
    ...limits,
    ...throttle,
    ...containers,
    sessionServerId: config.ensemble === null ? 1 : Number(BigInt.asUintN(8, config.ensemble.sid)),
    sessionlessCnxnTimeoutMs: network.sessionlessCnxnTimeoutMs,
    maxJuteLength: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    globalOutstandingLimit: computeOutstandingLimitShare(
      limits.globalOutstandingLimit,
      config.ensemble?.config.votingMembers.size ?? 1,
    ),
    maxOutboundBytes,
    maxGraceMs,
    ackLoggingFrequency: config.ensemble?.ackLoggingFrequency ?? 0,
    linearizableReads: config.ensemble?.linearizableReads ?? false,
    enableEagerAclCheck: config.auth.enableEagerAclCheck,
    slowRequestMs: config.misc.slowRequestMs > 0 ? config.misc.slowRequestMs : Infinity,
    settingsReport: buildSettingsReport(config),
    prep: {
      ...tree,
      skipAcl: config.auth.skipAcl,
      reconfigEnabled: config.misc.reconfigEnabled,
      multiAddressEnabled: config.ensemble?.isMultiAddress === true,
      closeSessionTxnEnabled: sessions.closeSessionTxnEnabled,
      maxTxnBytes: limits.juteMaxBufferBytes,
    } satisfies Required<ServerOptions["prep"]>,
  };
}

/**
 * Builds the access control, authentication enforcement, SASL and session password options. Throws
 * ZabraError if the configuration is invalid.
 * @param beginKerberos Starts Kerberos authentication for a client. Null if clients do not use Kerberos.
 */
export function buildAuthOptions(
  config: ServerConfig,
  beginKerberos: SaslOptions["beginKerberos"] = null,
  unlistedObserver?: UnlistedObserver,
): Pick<ServerOptions, "access" | "authEnforcement" | "sasl" | "sessionPasswords"> {
  const passwords = loadSaslPasswords(config.sasl);
  const settings = buildAuthSettings(config, passwords !== null);
  const { access, authEnforcement } = unlistedObserver?.createAuth(settings) ?? createAuth(settings);
  const sasl = new SaslNegotiation({
    passwords,
    beginKerberos,
    superUsers: settings.saslSuperUsers,
    allowFailedClients: settings.allowSaslFailedClients,
    isRequired: authEnforcement.isSaslRequired,
    hashFunctions: nodeHashFunctions,
    nextNonce: () => randomBytes(30).toString("base64"),
  });
  const sessionPasswords = new SessionPasswords(
    config.sessions.secretSessionPasswords,
    nodeHashFunctions,
    randomBytes(32),
  );
  return { access, authEnforcement, sasl, sessionPasswords };
}

function createAuth(settings: AuthSettings): Pick<ServerOptions, "access" | "authEnforcement"> {
  const access = new AccessControl(settings, nodeHashFunctions);
  return { access, authEnforcement: new AuthEnforcement(settings, (scheme) => access.hasScheme(scheme)) };
}

const authProviderPackage = "org.apache.zookeeper.server.auth.";
const providerClassByScheme: Readonly<Record<AuthProviderScheme, string>> = {
  ip: "IPAuthenticationProvider",
  digest: "DigestAuthenticationProvider",
  x509: "X509AuthenticationProvider",
  sasl: "SASLAuthenticationProvider",
  ensemble: "EnsembleAuthenticationProvider",
  key: "KeyAuthenticationProvider",
};

export function buildAuthSettings({ auth }: ServerConfig, isSaslEnabled: boolean): Required<AuthSettings> {
  const registeredProviders: RegisteredProvider[] = [...auth.schemes]
    .filter((scheme) => scheme !== "ip" && scheme !== "digest")
    .map((scheme) => ({
      key: auth.settingByScheme.get(scheme) ?? `authProvider.${scheme}`,
      className: authProviderPackage + providerClassByScheme[scheme],
    }));
  return {
    skipAcl: auth.skipAcl,
    digestEnabled: auth.schemes.has("digest"),
    digestAlg: auth.digestAlg,
    jvmCharset: auth.fileEncoding === undefined ? undefined : findCharset(auth.fileEncoding),
    legacyCharsets: getLegacyCharsets,
    superDigest: auth.superDigest ?? null,
    x509SuperUser: auth.x509SuperUser ?? null,
    saslSuperUsers: auth.saslSuperUsers,
    letAnySaslUserDoX: auth.letAnySaslUserDoX ?? null,
    registeredProviders,
    ensembleAuthNames: auth.ensembleAuthNames,
    saslEnabled: isSaslEnabled,
    allowSaslFailedClients: auth.allowSaslFailedClients,
    // The reader has already merged this setting into the next two.
    sessionRequireClientSASLAuth: false,
    enforceAuthEnabled: auth.enforceAuthEnabled,
    enforceAuthSchemes: auth.enforceAuthSchemes,
  };
}
