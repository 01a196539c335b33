import type { ServerOptions } from "../core/server/serverOptions.ts";
import { globalOutstandingLimitShare } from "../core/throttle/outstandingRequests.ts";
import type { ServerConfig, AuthProviderScheme } from "./config/serverConfig.ts";
import { randomBytes } from "node:crypto";
import { AccessControl } from "../core/auth/accessControl.ts";
import {
  defaultAuthSettings,
  type AuthSettings,
  type RegisteredProvider,
} from "../core/auth/authSettings.ts";
import { RequiredLogin } from "../core/auth/requiredLogin.ts";
import { SaslNegotiation, type SaslOptions } from "../core/auth/sasl/saslNegotiation.ts";
import { findCharset, legacyCharsets } from "../node/jvmCharsets.ts";
import { nodeHashFunctions } from "../node/nodeHashFunctions.ts";
import { saslPasswords } from "./config/jaasFile.ts";
import type { Guest } from "./peers/guest.ts";

/** Maximum number of bytes, beyond a single reply, that may be queued for a client that is not reading. */
const outboundBytesMax = 64 * 1024 * 1024;

/** Builds the core's options from the server configuration. */
export function coreOptions(
  config: ServerConfig,
  auth: Pick<
    ServerOptions,
    "access" | "enforcement" | "sasl" | "auditLog" | "traceMask" | "taps" | "isGuest"
  >,
): ServerOptions {
  const { sessions, limits, throttle, tree, containers, network } = config;
  const { requests, connections } = throttle;
  return {
    ...auth,
    sessionServerId: config.ensemble === null ? 1 : Number(BigInt.asUintN(8, config.ensemble.sid)),
    localSessionsEnabled: sessions.localSessionsEnabled,
    localSessionsUpgradingEnabled: sessions.localSessionsUpgradingEnabled,
    tickTimeMs: sessions.tickTimeMs,
    minSessionTimeoutMs: sessions.minSessionTimeoutMs,
    maxSessionTimeoutMs: sessions.maxSessionTimeoutMs,
    sessionlessCnxnTimeoutMs: network.sessionlessCnxnTimeoutMs,
    juteLengthMax: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    maxClientCnxns: limits.maxClientCnxns,
    maxCnxns: limits.maxCnxns,
    globalOutstandingLimit: globalOutstandingLimitShare(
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
    containersPerMinuteMax: containers.maxPerMinute,
    containerMaxNeverUsedMs: containers.maxNeverUsedIntervalMs,
    outboundBytesMax,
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
      multiAddressEnabled: config.ensemble?.hasManyAddresses === true,
      closeSessionTxnEnabled: sessions.closeSessionTxnEnabled,
      txnBytesMax: limits.juteMaxBufferBytes,
      digestEnabled: tree.digestEnabled,
    },
  };
}

/**
 * Builds access control, enforced authentication and SASL from the configuration. Throws ZabraError.
 *
 * @param beginKerberos Starts Kerberos authentication for a client. Null if clients do not use Kerberos.
 */
export function authSetup(
  config: ServerConfig,
  beginKerberos: SaslOptions["beginKerberos"] = null,
  guest?: Guest,
): Pick<ServerOptions, "access" | "enforcement" | "sasl"> {
  const passwords = saslPasswords(config.sasl);
  const settings = authSettings(config, passwords !== null);
  const { access, enforcement } = guest?.createAuth(settings) ?? createAuth(settings);
  const sasl = new SaslNegotiation({
    passwords,
    beginKerberos,
    superUsers: settings.saslSuperUsers,
    allowFailedClients: settings.allowSaslFailedClients,
    required: enforcement.saslRequired,
    digests: nodeHashFunctions,
    nextNonce: () => randomBytes(30).toString("base64"),
  });
  return { access, enforcement, sasl };
}

function createAuth(settings: AuthSettings): Pick<ServerOptions, "access" | "enforcement"> {
  const access = new AccessControl(settings, nodeHashFunctions);
  return { access, enforcement: new RequiredLogin(settings, (scheme) => access.hasScheme(scheme)) };
}

const packageName = "org.apache.zookeeper.server.auth.";
const classByScheme: Readonly<Record<AuthProviderScheme, string>> = {
  ip: "IPAuthenticationProvider",
  digest: "DigestAuthenticationProvider",
  x509: "X509AuthenticationProvider",
  sasl: "SASLAuthenticationProvider",
  ensemble: "EnsembleAuthenticationProvider",
  key: "KeyAuthenticationProvider",
};

function authSettings({ auth }: ServerConfig, saslEnabled: boolean): AuthSettings {
  const registeredProviders: RegisteredProvider[] = [...auth.schemes]
    .filter((scheme) => scheme !== "ip" && scheme !== "digest")
    .map((scheme) => ({ key: `authProvider.${scheme}`, className: packageName + classByScheme[scheme] }));
  return {
    ...defaultAuthSettings,
    skipAcl: auth.skipAcl,
    digestEnabled: auth.schemes.has("digest"),
    digestAlg: auth.digestAlg,
    jvmCharset: auth.fileEncoding === undefined ? undefined : findCharset(auth.fileEncoding),
    legacyCharsets,
    superDigest: auth.superDigest ?? null,
    x509SuperUser: auth.x509SuperUser ?? null,
    saslSuperUsers: auth.saslSuperUsers,
    letAnySaslUserDoX: auth.letAnySaslUserDoX ?? null,
    registeredProviders,
    ensembleAuthNames: auth.ensembleAuthNames,
    saslEnabled,
    allowSaslFailedClients: auth.allowSaslFailedClients,
    enforceAuthEnabled: auth.enforceAuthEnabled,
    enforceAuthSchemes: auth.enforceAuthSchemes,
  };
}
