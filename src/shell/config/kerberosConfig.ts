import type { JaasEntry } from "../../core/auth/sasl/jaasSyntax.ts";
import type { Krb5Login } from "../../core/auth/sasl/krb5LoginModule.ts";
import { ZabraError, type Words } from "../../core/zabraError.ts";
import type { Settings } from "./typedValues.ts";

/** Settings of Kerberos that do not belong to one login. */
export interface KerberosConfig {
  /** Path of krb5.conf (java.security.krb5.conf). Null for the one of the system, or of KRB5_CONFIG. */
  readonly krb5Config: string | null;
  /** Rules for the short names of clients (security.auth_to_local). */
  readonly authToLocal: string;
  readonly removesHost: boolean;
  readonly removesRealm: boolean;
  /** True if a server without a default realm must not start (requireKerberosConfig). */
  readonly needsRealm: boolean;
}

/** Logins by Kerberos between servers. */
export interface QuorumKerberosConfig extends KerberosConfig {
  /** How this server logs in at others. Null if it does not, or by a password. */
  readonly learner: Krb5Login | null;
  /** How it checks the others. Null if they log in by passwords. */
  readonly server: Krb5Login | null;
  /** Principal of the others; `_HOST` stands for the name of each (quorum.auth.kerberos.servicePrincipal). */
  readonly servicePrincipal: string;
  /** Realm of the others (server.realm). Null if it is that of this server. */
  readonly serverRealm: string | null;
  /** True if members count by the names that the DNS has for them (kerberos.canonicalizeHostNames). */
  readonly canonicalizes: boolean;
  /** Path of kinit, which renews the tickets of a ticket cache. */
  readonly kinit: string;
  /** Shortest time between two renewals, in ms. */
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
 * Reads how this server logs in at others, and how it checks them. Null if both go by passwords.
 *
 * @param learner Null if this server does not log in.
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
 * Returns the login by Kerberos of a section, or null if it has none. Throws ZabraError if it is unusable.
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
