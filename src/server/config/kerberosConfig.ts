import type { JaasEntry, Krb5LoginOptions } from "../../core/auth/sasl/jaasParser.ts";
import { ZabraError, type MessageParts } from "../../util/zabraError.ts";
import type { Settings } from "./settingsStore.ts";

/** Kerberos settings that are not specific to a login context. */
export interface KerberosConfig {
  /** Path to krb5.conf (java.security.krb5.conf), or null to use KRB5_CONFIG or the system default. */
  readonly krb5Config: string | null;
  /** Rules that map client principals to short names (security.auth_to_local). */
  readonly authToLocal: string;
  readonly shouldRemoveHost: boolean;
  readonly shouldRemoveRealm: boolean;
  /** True if startup must fail when there is no default realm (requireKerberosConfig). */
  readonly isRealmRequired: boolean;
}

/** Kerberos settings for quorum authentication. */
export interface QuorumKerberosConfig extends KerberosConfig {
  /** Credentials for authenticating to peers, or null if outgoing connections do not use Kerberos. */
  readonly learner: Krb5LoginOptions | null;
  /** Credentials for verifying peers. Null if peers authenticate with passwords. */
  readonly server: Krb5LoginOptions | null;
  /**
   * The peers' service principal, in which `_HOST` is replaced with each peer's host name
   * (quorum.auth.kerberos.servicePrincipal).
   */
  readonly servicePrincipal: string;
  /** The peers' realm (server.realm), or null if it is the same as this server's. */
  readonly serverRealm: string | null;
  /** True if members are identified by their canonical DNS names (kerberos.canonicalizeHostNames). */
  readonly canonicalizeHostNames: boolean;
  /** Path to kinit, which renews the tickets in a ticket cache. */
  readonly kinit: string;
  /** Minimum interval between renewals, in ms. */
  readonly minRenewalMs: number;
}

export function buildKerberosConfig(settings: Settings): KerberosConfig {
  return {
    krb5Config: settings.getNonEmptyString("java.security.krb5.conf") ?? null,
    authToLocal: settings.getString("security.auth_to_local"),
    shouldRemoveHost: settings.getBoolean("kerberos.removeHostFromPrincipal"),
    shouldRemoveRealm: settings.getBoolean("kerberos.removeRealmFromPrincipal"),
    isRealmRequired: settings.getBoolean("requireKerberosConfig"),
  };
}

/**
 * Reads the Kerberos settings for authenticating to peers and verifying them. Returns null if neither
 * direction uses Kerberos.
 *
 * @param learner Null if this server does not authenticate to peers with Kerberos.
 */
export function buildQuorumKerberosConfig(
  settings: Settings,
  server: Krb5LoginOptions | null,
  learner: Krb5LoginOptions | null,
): QuorumKerberosConfig | null {
  const baseConfig = buildKerberosConfig(settings);
  const servicePrincipal = settings.getString("quorum.auth.kerberos.servicePrincipal");
  const canonicalizeHostNames = settings.getBoolean("kerberos.canonicalizeHostNames");
  const kinit = settings.getString("kinit");
  const minRenewalMs = settings.getLong("kerberos.minReLoginTimeMs");
  if (server === null && learner === null) return null;
  const serverRealm = settings.properties.get("zookeeper.server.realm")?.value ?? null;
  return {
    ...baseConfig,
    server,
    learner,
    servicePrincipal,
    serverRealm,
    canonicalizeHostNames,
    kinit,
    minRenewalMs,
  };
}

/**
 * Returns a section's Kerberos login configuration, or null if it has none. Throws ZabraError if the
 * configuration is invalid.
 */
export function findKerberosOptions(
  entries: readonly JaasEntry[],
  file: string,
  section: string,
  parseEntry: (entry: JaasEntry) => Krb5LoginOptions | MessageParts,
): Krb5LoginOptions | null {
  const entry = entries.find(({ kind }) => kind === "kerberos");
  if (entry === undefined) return null;
  const loginOptions = parseEntry(entry);
  if ("principal" in loginOptions) return loginOptions;
  throw new ZabraError(...loginOptions).withPrefix(
    `${file} line ${entry.line}: section ${section} uses Kerberos, but `,
  );
}
