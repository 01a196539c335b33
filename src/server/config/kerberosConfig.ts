import type { JaasEntry } from "../../core/auth/sasl/jaasSyntax.ts";
import type { Krb5Login } from "../../core/auth/sasl/krb5LoginModule.ts";
import { ZabraError, type Words } from "../../core/zabraError.ts";
import type { Settings } from "./typedValues.ts";

/** Kerberos settings that are not specific to a login context. */
export interface KerberosConfig {
  /** Path to krb5.conf (java.security.krb5.conf), or null to use KRB5_CONFIG or the system default. */
  readonly krb5Config: string | null;
  /** Rules that map client principals to short names (security.auth_to_local). */
  readonly authToLocal: string;
  readonly removesHost: boolean;
  readonly removesRealm: boolean;
  /** True if startup must fail when there is no default realm (requireKerberosConfig). */
  readonly needsRealm: boolean;
}

/** Kerberos settings for quorum authentication. */
export interface QuorumKerberosConfig extends KerberosConfig {
  /**
   * Credentials for authenticating to peers. Null if this server does not authenticate or uses a password.
   */
  readonly learner: Krb5Login | null;
  /** Credentials for verifying peers. Null if peers authenticate with passwords. */
  readonly server: Krb5Login | null;
  /**
   * The peers' service principal, in which `_HOST` is replaced with each peer's host name
   * (quorum.auth.kerberos.servicePrincipal).
   */
  readonly servicePrincipal: string;
  /** The peers' realm (server.realm), or null if it is the same as this server's. */
  readonly serverRealm: string | null;
  /** True if members are identified by their canonical DNS names (kerberos.canonicalizeHostNames). */
  readonly canonicalizes: boolean;
  /** Path to kinit, which renews the tickets in a ticket cache. */
  readonly kinit: string;
  /** Minimum interval between renewals, in ms. */
  readonly renewalMsMin: number;
}

export function buildKerberos(settings: Settings): KerberosConfig {
  return {
    krb5Config: settings.nonEmpty("java.security.krb5.conf") ?? null,
    authToLocal: settings.text("security.auth_to_local", "DEFAULT"),
    removesHost: settings.boolean("kerberos.removeHostFromPrincipal"),
    removesRealm: settings.boolean("kerberos.removeRealmFromPrincipal"),
    needsRealm: settings.boolean("requireKerberosConfig"),
  };
}

/**
 * Reads the Kerberos settings for authenticating to peers and verifying them. Returns null if neither
 * direction uses Kerberos.
 *
 * @param learner Null if this server does not authenticate to peers with Kerberos.
 */
export function buildQuorumKerberos(
  settings: Settings,
  server: Krb5Login | null,
  learner: Krb5Login | null,
): QuorumKerberosConfig | null {
  const common = buildKerberos(settings);
  const servicePrincipal = settings.text("quorum.auth.kerberos.servicePrincipal", "zkquorum/localhost");
  const canonicalizes = settings.boolean("kerberos.canonicalizeHostNames");
  const kinit = settings.text("kinit", "/usr/bin/kinit");
  const renewalMsMin = settings.long("kerberos.minReLoginTimeMs");
  if (server === null && learner === null) return null;
  const serverRealm = settings.properties.get("zookeeper.server.realm")?.value ?? null;
  return {
    ...common,
    server,
    learner,
    servicePrincipal,
    serverRealm,
    canonicalizes,
    kinit,
    renewalMsMin,
  };
}

/**
 * Returns a section's Kerberos login configuration, or null if it has none. Throws ZabraError if the
 * configuration is invalid.
 */
export function kerberosLogin(
  entries: readonly JaasEntry[],
  file: string,
  section: string,
  read: (entry: JaasEntry) => Krb5Login | Words,
): Krb5Login | null {
  const entry = entries.find(({ kind }) => kind === "kerberos");
  if (entry === undefined) return null;
  const login = read(entry);
  if ("principal" in login) return login;
  throw new ZabraError(...login).after(
    `${file} line ${entry.line}: section ${section} logs in by Kerberos, but `,
  );
}
