import { randomBytes } from "node:crypto";
import { AccessControl } from "../core/auth/accessControl.ts";
import { AuthEnforcement } from "../core/auth/authEnforcement.ts";
import { SaslNegotiation, type SaslOptions } from "../core/auth/sasl/negotiation.ts";
import { defaultAuthSettings, type AuthSettings, type RegisteredProvider } from "../core/auth/settings.ts";
import { computeOutstandingLimitShare } from "../core/requests/limits/outstandingAndLargeRequests.ts";
import type { ServerOptions } from "../core/requests/serverOptions.ts";
import { nodeHashFunctions } from "../node/hashFunctions.ts";
import { findCharset, getLegacyCharsets } from "../node/jvmCharsets.ts";
import { loadSaslPasswords } from "./config/saslAndJaasConfig.ts";
import type { AuthProviderScheme, ServerConfig } from "./config/serverConfig.ts";
import type { UnlistedObserver } from "./peers/memberDeps.ts";

/** Maximum number of bytes, beyond a single reply, that may be queued for a client that is not reading. */
const maxOutboundBytes = 64 * 1024 * 1024;

/** Builds the `ZooKeeperServer` options from the server configuration. */
export function buildCoreOptions(
  config: ServerConfig,
  extraOptions: Pick<
    ServerOptions,
    "access" | "authEnforcement" | "sasl" | "auditLog" | "traceMask" | "hooks" | "isUnlistedObserver"
  >,
): ServerOptions {
  const { sessions, limits, throttle, tree, containers, network } = config;
  const { requests, connections } = throttle;
  return {
    ...extraOptions,
    sessionServerId: config.ensemble === null ? 1 : Number(BigInt.asUintN(8, config.ensemble.sid)),
    localSessionsEnabled: sessions.localSessionsEnabled,
    localSessionsUpgradingEnabled: sessions.localSessionsUpgradingEnabled,
    tickTimeMs: sessions.tickTimeMs,
    minSessionTimeoutMs: sessions.minSessionTimeoutMs,
    maxSessionTimeoutMs: sessions.maxSessionTimeoutMs,
    sessionlessCnxnTimeoutMs: network.sessionlessCnxnTimeoutMs,
    maxJuteLength: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    maxClientCnxns: limits.maxClientCnxns,
    maxCnxns: limits.maxCnxns,
    globalOutstandingLimit: computeOutstandingLimitShare(
      limits.globalOutstandingLimit,
      config.ensemble?.config.votingMembers.size ?? 1,
    ),
    largeRequestThresholdBytes: limits.largeRequestThresholdBytes,
    largeRequestMaxBytes: limits.largeRequestMaxBytes,
    multiReadMaxOps: limits.multiReadMaxOps,
    multiReadMaxResponseBytes: limits.multiReadMaxResponseBytes,
    requestThrottle: {
      maxRequests: requests.maxRequests,
      stallTimeMs: requests.stallTimeMs,
      dropStale: requests.dropStale,
      staleConnectionCheck: requests.staleConnectionCheck,
      staleLatencyCheck: requests.staleLatencyCheck,
      throttledOpWaitTimeMs: throttle.throttledOpWaitTimeMs,
    },
    connectionThrottle: { ...connections, maxTokens: connections.tokens },
    connectionWeights: connections.weightEnabled
      ? {
          global: connections.globalSessionWeight,
          local: connections.localSessionWeight,
          renew: connections.renewSessionWeight,
        }
      : null,
    containerCheckIntervalMs: containers.checkIntervalMs,
    maxContainersPerMinute: containers.maxPerMinute,
    containerMaxNeverUsedMs: containers.maxNeverUsedIntervalMs,
    maxOutboundBytes,
    ackLoggingFrequency: config.ensemble?.ackLoggingFrequency ?? 0,
    linearizableReads: config.ensemble?.linearizableReads ?? false,
    enableEagerAclCheck: config.auth.enableEagerAclCheck,
    slowRequestMs: config.misc.slowRequestMs > 0 ? config.misc.slowRequestMs : Infinity,
    prep: {
      skipAcl: config.auth.skipAcl,
      enforceQuota: tree.enforceQuota,
      extendedTypesEnabled: tree.extendedTypesEnabled,
      emulate353TTLNodes: tree.emulate353TTLNodes,
      reconfigEnabled: config.misc.reconfigEnabled,
      multiAddressEnabled: config.ensemble?.isMultiAddress === true,
      closeSessionTxnEnabled: sessions.closeSessionTxnEnabled,
      maxTxnBytes: limits.juteMaxBufferBytes,
      digestEnabled: tree.digestEnabled,
    },
  };
}

/**
 * Builds the access control, authentication enforcement and SASL options. Throws ZabraError if the
 * configuration is invalid.
 * @param beginKerberos Starts Kerberos authentication for a client. Null if clients do not use Kerberos.
 */
export function buildAuthOptions(
  config: ServerConfig,
  beginKerberos: SaslOptions["beginKerberos"] = null,
  unlistedObserver?: UnlistedObserver,
): Pick<ServerOptions, "access" | "authEnforcement" | "sasl"> {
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
  return { access, authEnforcement, sasl };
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

function buildAuthSettings({ auth }: ServerConfig, isSaslEnabled: boolean): AuthSettings {
  const registeredProviders: RegisteredProvider[] = [...auth.schemes]
    .filter((scheme) => scheme !== "ip" && scheme !== "digest")
    .map((scheme) => ({
      key: `authProvider.${scheme}`,
      className: authProviderPackage + providerClassByScheme[scheme],
    }));
  return {
    ...defaultAuthSettings,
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
    enforceAuthEnabled: auth.enforceAuthEnabled,
    enforceAuthSchemes: auth.enforceAuthSchemes,
  };
}
