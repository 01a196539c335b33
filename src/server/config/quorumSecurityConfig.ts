import {
  getDigestPasswords,
  parseKrb5Options,
  parseKrb5ServiceOptions,
  type JaasEntry,
} from "../../core/auth/sasl/jaasParser.ts";
import type { ServerAddress } from "../../core/zab/quorum/quorumServer.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { TlsSettings } from "../tls/settings.ts";
import {
  buildQuorumKerberosConfig,
  findKerberosOptions,
  type QuorumKerberosConfig,
} from "./kerberosConfig.ts";
import { getJaasPath, getJaasProperties, readJaasSections } from "./saslAndJaasConfig.ts";
import type { Settings } from "./settingsStore.ts";
import { readTlsSettings, warnAboutUnusedKeyStore } from "./tlsConfig.ts";

/** TLS on the election and quorum ports. */
export interface QuorumTlsConfig {
  /** True if this server uses TLS for outgoing connections (sslQuorum). */
  readonly isOutboundTls: boolean;
  /** True if plaintext connections are also accepted (portUnification). */
  readonly allowsPlaintext: boolean;
  /** True if the key and trust stores are reloaded when their files change (sslQuorumReloadCertFiles). */
  readonly shouldReload: boolean;
  readonly settings: TlsSettings;
}

/** SASL authentication on the election and quorum ports (quorum.auth.*). */
export interface QuorumSaslConfig {
  /**
   * The credentials that this server presents to peers, or null if it uses no password. Must not be logged.
   */
  readonly learner: { readonly user: string; readonly password: string } | null;
  /** Passwords of the peers that authenticate to this server, keyed by user. Must not be logged. */
  readonly users: ReadonlyMap<string, string>;
  /** True if unauthenticated peers are rejected. */
  readonly isRequired: boolean;
  /**
   * Kerberos settings, or null if only passwords are used. Kerberos can replace `learner` (outgoing
   * connections), `users` (incoming connections), or both.
   */
  readonly kerberos: QuorumKerberosConfig | null;
}

const jaasFileKey = "java.security.auth.login.config";

/**
 * Reads the quorum TLS settings. sslQuorum enables TLS for outgoing connections, and portUnification accepts
 * both TLS and plaintext. Returns null if neither is set.
 */
export function buildQuorumTlsConfig(settings: Settings): QuorumTlsConfig | null {
  const isOutboundTls = settings.getBoolean("sslQuorum");
  const hasPortUnification = settings.getBoolean("portUnification");
  const shouldReload = settings.getBoolean("sslQuorumReloadCertFiles");
  const isUsedByAdminServer =
    settings.getBoolean("admin.forceHttps") || settings.getBoolean("admin.portUnification");
  if (!isOutboundTls && !hasPortUnification && !isUsedByAdminServer)
    warnAboutUnusedKeyStore(settings, "ssl.quorum.", "quorum connections do not use TLS; set sslQuorum=true");
  if (!isOutboundTls && !hasPortUnification) return null;
  return {
    isOutboundTls,
    allowsPlaintext: hasPortUnification,
    shouldReload,
    settings: readTlsSettings(settings, "ssl.quorum."),
  };
}

/**
 * Reads the quorum authentication configuration from the JAAS file. Returns null unless
 * quorum.auth.enableSasl is set.
 */
export function buildQuorumSaslConfig(settings: Settings): QuorumSaslConfig | null {
  const learnerSection = settings.getString("quorum.auth.learner.saslLoginContext");
  const serverSection = settings.getString("quorum.auth.server.saslLoginContext");
  const shouldAuthenticate = settings.getBoolean("quorum.auth.learnerRequireSasl");
  const isRequired = settings.getBoolean("quorum.auth.serverRequireSasl");
  if (!settings.getBoolean("quorum.auth.enableSasl")) return null;
  const serverEntries = readJaasSection(settings, serverSection, "quorum.auth.server.saslLoginContext");
  const learnerEntries = shouldAuthenticate
    ? readJaasSection(settings, learnerSection, "quorum.auth.learner.saslLoginContext")
    : null;
  const kerberos = buildQuorumKerberosConfig(
    settings,
    findKerberosOptions(
      serverEntries,
      getJaasPath(settings) ?? jaasFileKey,
      serverSection,
      parseKrb5ServiceOptions,
    ),
    learnerEntries === null
      ? null
      : findKerberosOptions(
          learnerEntries,
          getJaasPath(settings) ?? jaasFileKey,
          learnerSection,
          parseKrb5Options,
        ),
  );
  const isLearnerKerberos = (kerberos?.learner ?? null) !== null;
  if (learnerEntries !== null && !isLearnerKerberos && settings.getBoolean("fips-mode"))
    throw settings.createError(
      "quorum.auth.learnerRequireSasl",
      "DIGEST-MD5 is not allowed in fips-mode, which is enabled by default",
      "set fips-mode=false",
    );
  const isServerKerberos = (kerberos?.server ?? null) !== null;
  const users = isServerKerberos
    ? new Map<string, string>()
    : readQuorumUsers(settings, serverSection, serverEntries);
  const learner =
    learnerEntries === null || isLearnerKerberos
      ? null
      : readLearnerCredentials(settings, learnerSection, learnerEntries);
  return { learner, users, isRequired, kerberos };
}

/**
 * Returns true if peers must present a certificate or authenticate with SASL before their messages are
 * accepted.
 */
export function isPeerAuthRequired(tls: QuorumTlsConfig | null, sasl: QuorumSaslConfig | null): boolean {
  const isCertificateRequired =
    tls !== null && !tls.allowsPlaintext && /^(need)?$/i.test(tls.settings.clientAuth ?? "");
  return isCertificateRequired || sasl?.isRequired === true;
}

/**
 * Returns the warning that the quorum and election ports are reachable from other machines without
 * authentication.
 */
export function formatOpenPortsWarning(
  myid: bigint,
  { quorumPort, electionPort }: ServerAddress,
  observerMasterPort: number | null,
): string {
  const ports =
    observerMasterPort === null
      ? `${quorumPort} and ${electionPort}`
      : `${quorumPort}, ${electionPort} and ${observerMasterPort}`;
  return (
    `ports ${ports} of server.${myid} may be reachable from other machines, and anyone who connects can ` +
    "act as a member because neither certificates (sslQuorum=true, ssl.quorum.clientAuth=need and " +
    "portUnification=false) nor SASL authentication (quorum.auth.serverRequireSasl=true) is required. Set " +
    "up a firewall that allows only ensemble members"
  );
}

function readQuorumUsers(
  settings: Settings,
  section: string,
  entries: readonly JaasEntry[],
): ReadonlyMap<string, string> {
  checkLoginModules(settings, entries);
  const users = getDigestPasswords(entries);
  if (users.size > 0) return users;
  throw new ZabraError(
    `${getJaasPath(settings)}: section ${section} has no user_<name> option, so other servers cannot ` +
      "authenticate",
    "add a user_<name> option to the section",
  );
}

function readLearnerCredentials(
  settings: Settings,
  section: string,
  entries: readonly JaasEntry[],
): { user: string; password: string } {
  const key = "quorum.auth.learner.saslLoginContext";
  checkLoginModules(settings, entries);
  for (const { options } of entries) {
    const [user, password] = [options.get("username"), options.get("password")];
    if (user !== undefined && password !== undefined) return { user, password };
  }
  throw new ZabraError(
    `${getJaasPath(settings)}: section ${section} has no username and password`,
    `add both, because ${key} refers to this section`,
  );
}

function readJaasSection(settings: Settings, section: string, key: string): readonly JaasEntry[] {
  const file = getJaasPath(settings);
  if (file === undefined)
    throw settings.createError(
      "quorum.auth.enableSasl",
      `requires ${jaasFileKey} to specify a JAAS file with a ${section} section`,
    );
  const entries = readJaasSections(file, getJaasProperties(settings)).get(section);
  if (entries === undefined)
    throw new ZabraError(`${file} has no section ${section}, which ${key} refers to`, "add the section");
  return entries;
}

/** Throws if a JAAS entry uses an unknown login module and has no `user_<name>` or `username` option. */
function checkLoginModules(settings: Settings, entries: readonly JaasEntry[]): void {
  const unsupportedEntry = entries.find(
    ({ kind, options }) =>
      kind === "other" && ![...options.keys()].some((name) => /^(user_.|username$)/.test(name)),
  );
  if (unsupportedEntry !== undefined)
    throw new ZabraError(
      `${getJaasPath(settings)} line ${unsupportedEntry.line}: Zabra cannot load the class ${unsupportedEntry.moduleClass}`,
      "use org.apache.zookeeper.server.auth.DigestLoginModule",
    );
}
