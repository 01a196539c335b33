import { digestPasswords, type JaasEntry } from "../../core/auth/sasl/jaasSyntax.ts";
import type { ServerAddress } from "../../core/quorum/quorumServer.ts";
import { readTls, warnIdleStore } from "./tlsConfig.ts";
import { readKrb5Login, readKrb5Service } from "../../core/auth/sasl/krb5LoginModule.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { buildQuorumKerberos, kerberosLogin, type QuorumKerberosConfig } from "./kerberosConfig.ts";
import { jaasPath, jaasProperties, readJaasSections } from "./jaasFile.ts";
import type { Settings } from "./typedValues.ts";
import type { TlsSettings } from "../tls/tlsDefaults.ts";

/** TLS on the election and quorum ports. */
export interface QuorumTlsConfig {
  /** True if this server uses TLS for outgoing connections (sslQuorum). */
  readonly dials: boolean;
  /** True if plaintext connections are also accepted (portUnification). */
  readonly takesPlain: boolean;
  /** True if the key and trust stores are reloaded when their files change (sslQuorumReloadCertFiles). */
  readonly reload: boolean;
  readonly settings: TlsSettings;
}

/** SASL authentication on the election and quorum ports (quorum.auth.*). */
export interface QuorumSaslConfig {
  /**
   * Secret: the credentials that this server presents to peers. Null if it does not authenticate with a
   * password.
   */
  readonly learner: { readonly user: string; readonly password: string } | null;
  /** Secret: passwords of the peers that authenticate to this server, keyed by user. */
  readonly users: ReadonlyMap<string, string>;
  /** True if unauthenticated peers are rejected. */
  readonly isRequired: boolean;
  /**
   * Replaces `learner` and `users` for each direction that uses Kerberos. Null if only passwords are used.
   */
  readonly kerberos: QuorumKerberosConfig | null;
}

const fileKey = "java.security.auth.login.config";

/**
 * Reads the quorum TLS settings. sslQuorum enables TLS for outgoing connections, and portUnification accepts
 * both TLS and plaintext. Returns null if neither is set.
 */
export function buildQuorumTls(settings: Settings): QuorumTlsConfig | null {
  const dials = settings.boolean("sslQuorum");
  const takesPlain = settings.boolean("portUnification");
  const reload = settings.boolean("sslQuorumReloadCertFiles");
  const isForAdmin = settings.boolean("admin.forceHttps") || settings.boolean("admin.portUnification");
  if (!dials && !takesPlain && !isForAdmin)
    warnIdleStore(settings, "ssl.quorum.", "the servers talk without TLS; set sslQuorum=true");
  if (!dials && !takesPlain) return null;
  return { dials, takesPlain: takesPlain, reload, settings: readTls(settings, "ssl.quorum.") };
}

/**
 * Reads the quorum authentication configuration from the JAAS file. Returns null unless
 * quorum.auth.enableSasl is set.
 */
export function buildQuorumSasl(settings: Settings): QuorumSaslConfig | null {
  const learnerSection = settings.text("quorum.auth.learner.saslLoginContext", "QuorumLearner");
  const serverSection = settings.text("quorum.auth.server.saslLoginContext", "QuorumServer");
  const proves = settings.boolean("quorum.auth.learnerRequireSasl");
  const isRequired = settings.boolean("quorum.auth.serverRequireSasl");
  if (!settings.boolean("quorum.auth.enableSasl")) return null;
  const server = sectionOf(settings, serverSection, "quorum.auth.server.saslLoginContext");
  const own = proves ? sectionOf(settings, learnerSection, "quorum.auth.learner.saslLoginContext") : null;
  const kerberos = buildQuorumKerberos(
    settings,
    kerberosLogin(server, jaasPath(settings) ?? fileKey, serverSection, readKrb5Service),
    own === null ? null : kerberosLogin(own, jaasPath(settings) ?? fileKey, learnerSection, readKrb5Login),
  );
  const hasTicket = (kerberos?.learner ?? null) !== null;
  if (own !== null && !hasTicket && settings.boolean("fips-mode"))
    throw settings.refusal(
      "quorum.auth.learnerRequireSasl",
      "DIGEST-MD5 is not allowed in fips-mode, which is on by default",
      "set fips-mode=false",
    );
  const isByKey = (kerberos?.server ?? null) !== null;
  const users = isByKey ? new Map<string, string>() : usersOf(settings, serverSection, server);
  const learner = own === null || hasTicket ? null : learnerOf(settings, learnerSection, own);
  return { learner, users, isRequired, kerberos };
}

/**
 * Returns true if peers must present a certificate or authenticate with SASL before their messages are
 * accepted.
 */
export function requiresLogin(tls: QuorumTlsConfig | null, sasl: QuorumSaslConfig | null): boolean {
  const asksForCertificates =
    tls !== null && !tls.takesPlain && /^(need)?$/i.test(tls.settings.clientAuth ?? "");
  return asksForCertificates || sasl?.isRequired === true;
}

/**
 * Returns the warning that the quorum and election ports are reachable from other machines without
 * authentication.
 */
export function openPortsText(
  myid: bigint,
  { quorumPort, electionPort }: ServerAddress,
  observerMasterPort: number | null,
): string {
  const ports =
    observerMasterPort === null
      ? `${quorumPort} and ${electionPort}`
      : `${quorumPort}, ${electionPort} and ${observerMasterPort}`;
  return (
    `others can reach the ports ${ports} of server.${myid}, and whoever does ` +
    "may act as a member: neither certificates (sslQuorum) nor logins (quorum.auth.serverRequireSasl) are required. " +
    "Set up a firewall that admits only the members"
  );
}

function usersOf(
  settings: Settings,
  section: string,
  entries: readonly JaasEntry[],
): ReadonlyMap<string, string> {
  checkClasses(settings, entries);
  const users = digestPasswords(entries);
  if (users.size > 0) return users;
  throw new ZabraError(
    `${jaasPath(settings)}: section ${section} has no user_<name>, so no server could log in`,
    "add one",
  );
}

function learnerOf(
  settings: Settings,
  section: string,
  entries: readonly JaasEntry[],
): { user: string; password: string } {
  const key = "quorum.auth.learner.saslLoginContext";
  checkClasses(settings, entries);
  for (const { options } of entries) {
    const [user, password] = [options.get("username"), options.get("password")];
    if (user !== undefined && password !== undefined) return { user, password };
  }
  throw new ZabraError(
    `${jaasPath(settings)}: section ${section} has no username and password`,
    `${key} names it`,
  );
}

function sectionOf(settings: Settings, section: string, key: string): readonly JaasEntry[] {
  const file = jaasPath(settings);
  if (file === undefined)
    throw settings.refusal("quorum.auth.enableSasl", `needs ${fileKey}, a JAAS file with section ${section}`);
  const entries = readJaasSections(file, jaasProperties(settings)).get(section);
  if (entries === undefined)
    throw new ZabraError(`${file} has no section ${section}, which ${key} names`, "add it");
  return entries;
}

/** Accepts an unknown login module if it lists user names and passwords. */
function checkClasses(settings: Settings, entries: readonly JaasEntry[]): void {
  const other = entries.find(
    ({ kind, options }) =>
      kind === "other" && ![...options.keys()].some((name) => /^(user_.|username$)/.test(name)),
  );
  if (other !== undefined)
    throw new ZabraError(
      `${jaasPath(settings)} line ${other.line}: the class ${other.moduleClass} cannot run here`,
      "use org.apache.zookeeper.server.auth.DigestLoginModule",
    );
}
