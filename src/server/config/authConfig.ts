import { findCharset, isApproximated } from "../../node/jvmCharsets.ts";
import { describe, type Settings } from "./typedValues.ts";

/** Supported authentication schemes. */
export type AuthProviderScheme = "ip" | "digest" | "x509" | "sasl" | "ensemble" | "key";

/** ACL and authentication settings, excluding SASL and TLS. */
export interface AuthConfig {
  readonly skipAcl: boolean;
  readonly enableEagerAclCheck: boolean;
  /**
   * Enabled schemes, in ZooKeeper's order: ip, digest (unless disabled), the `authProvider.*` schemes, and
   * x509 (with TLS).
   */
  readonly schemes: ReadonlySet<AuthProviderScheme>;
  /** Java name of the hash algorithm, such as SHA1 or SHA-256. */
  readonly digestAlg: string;
  /** `-Dfile.encoding`, the charset in which digest credentials are decoded. */
  readonly fileEncoding: string | undefined;
  /** Secret: `super:<hash>`. */
  readonly superDigest: string | undefined;
  readonly x509SuperUser: string | undefined;
  /** SASL superusers, from `superUser` and all `superUser.<x>` settings. */
  readonly saslSuperUsers: readonly string[];
  readonly letAnySaslUserDoX: string | undefined;
  readonly useXForwardedFor: boolean;
  /** Null if not set, in which case any name is accepted. */
  readonly ensembleAuthNames: readonly string[] | null;
  /** True if a session must authenticate with one of the enforced schemes before sending other requests. */
  readonly enforceAuthEnabled: boolean;
  readonly enforceAuthSchemes: readonly string[];
  readonly allowSaslFailedClients: boolean;
}

/** Prefix of the properties that `sasl.user.<name>` settings are mapped to. */
export const saslUserPrefix = "zookeeper.sasl.user.";

const AUTH_PACKAGE = "org.apache.zookeeper.server.auth.";

/** Maps the ZooKeeper provider class names used in `authProvider.*` settings to schemes. */
const SCHEME_BY_CLASS: ReadonlyMap<string, AuthProviderScheme> = new Map([
  ["IPAuthenticationProvider", "ip"],
  ["DigestAuthenticationProvider", "digest"],
  ["X509AuthenticationProvider", "x509"],
  ["SASLAuthenticationProvider", "sasl"],
  ["EnsembleAuthenticationProvider", "ensemble"],
  ["KeyAuthenticationProvider", "key"],
]);

/** Returns the scheme of a provider class, or undefined if Zabra does not implement the class. */
export function findProviderScheme(className: string): AuthProviderScheme | undefined {
  return className.startsWith(AUTH_PACKAGE)
    ? SCHEME_BY_CLASS.get(className.slice(AUTH_PACKAGE.length))
    : undefined;
}

/** Ports on which clients can present a certificate, which enables the x509 scheme. */
export interface CertificatePorts {
  readonly secureClientPort: boolean;
  /** The AdminServer port, or the client port with port unification. */
  readonly others: boolean;
}

/** Reads the ACL and authentication settings. */
export function buildAuth(settings: Settings, ports: CertificatePorts): AuthConfig {
  const schemes = providerSchemes(settings, ports.secureClientPort);
  if (ports.others) schemes.add("x509");
  return {
    skipAcl: settings.yes("skipACL"),
    enableEagerAclCheck: settings.boolean("enableEagerACLCheck"),
    schemes,
    digestAlg: settings.text("DigestAuthenticationProvider.digestAlg", "SHA1"),
    fileEncoding: fileEncoding(settings),
    superDigest: settings.text("DigestAuthenticationProvider.superDigest"),
    x509SuperUser: settings.text("X509AuthenticationProvider.superUser"),
    saslSuperUsers: superUsers(settings),
    letAnySaslUserDoX: settings.text("letAnySaslUserDoX"),
    useXForwardedFor: settings.boolean("IPAuthenticationProvider.usexforwardedfor"),
    ensembleAuthNames: commaList(settings, "ensembleAuthName"),
    ...enforceAuth(settings, schemes),
    allowSaslFailedClients: settings.boolean("allowSaslFailedClients"),
  };
}

function fileEncoding(settings: Settings): string | undefined {
  const found = settings.properties.get("file.encoding");
  if (found === undefined || /^utf-?8$/i.test(found.value)) return undefined;
  const isKnown = findCharset(found.value) !== undefined;
  if (!isKnown || isApproximated(found.value))
    settings.notices.warn(
      `${found.origin}: the charset "${found.value}" is ${isKnown ? "only partly supported" : "unknown, so UTF-8 is used"}`,
      'non-ASCII digest credentials may not match their ACLs; see "JVM charsets" in docs/operating.md',
    );
  return isKnown ? found.value : undefined;
}

/**
 * Returns the schemes available to clients. As in ZooKeeper, an unknown provider class is skipped with a
 * warning, because platforms add such entries for their own plugins. Startup fails only if another setting
 * requires the missing scheme.
 */
function providerSchemes(settings: Settings, secure: boolean): Set<AuthProviderScheme> {
  const schemes = new Set<AuthProviderScheme>(["ip"]);
  if (settings.boolean("DigestAuthenticationProvider.enabled")) schemes.add("digest");
  const prefix = "zookeeper.authProvider.";
  const configured = new Set<string>();
  for (const [property, { value }] of settings.properties) {
    if (!property.startsWith(prefix)) continue;
    const name = property.slice("zookeeper.".length);
    const scheme = findProviderScheme(value);
    if (scheme === undefined) {
      const known = [...SCHEME_BY_CLASS.keys()].join(", ");
      settings.notices.warn(
        `${describe(name, settings.find(name))}: no such provider here, so its logins and access rules do not apply`,
        `known in ${AUTH_PACKAGE}: ${known}`,
      );
      continue;
    }
    configured.add(property.slice(prefix.length));
    settings.note(name, value);
    schemes.add(scheme);
  }
  if (secure) addTlsScheme(settings, configured, schemes);
  // Defining users with `sasl.user.*` implicitly enables the sasl scheme.
  if ([...settings.properties.keys()].some((property) => property.startsWith(saslUserPrefix)))
    schemes.add("sasl");
  return schemes;
}

function addTlsScheme(
  settings: Settings,
  configured: ReadonlySet<string>,
  schemes: Set<AuthProviderScheme>,
): void {
  const name = settings.text("ssl.authProvider", "x509");
  if (configured.has(name)) return;
  const key = "ssl.authProvider";
  if (name !== "x509" && settings.find(`authProvider.${name}`) === undefined)
    throw settings.refusal(key, `no authProvider.${name} is configured`, "add it");
  if (name !== "x509")
    throw settings.refusal(
      key,
      `authProvider.${name} names a class that cannot run here`,
      "remove the key, or write x509",
    );
  schemes.add("x509");
}

function enforceAuth(
  settings: Settings,
  available: ReadonlySet<string>,
): Pick<AuthConfig, "enforceAuthEnabled" | "enforceAuthSchemes"> {
  const saslRequired = settings.boolean("sessionRequireClientSASLAuth");
  const wanted = settings.boolean("enforce.auth.enabled");
  const listed = commaList(settings, "enforce.auth.schemes") ?? [];
  const enforceAuthEnabled = saslRequired || wanted;
  const enforceAuthSchemes = saslRequired ? ["sasl"] : listed;
  if (enforceAuthEnabled) {
    const name = saslRequired ? "sessionRequireClientSASLAuth" : "enforce.auth.schemes";
    if (enforceAuthSchemes.length === 0)
      throw settings.refusal(name, "must be set with enforce.auth.enabled=true");
    const missing = enforceAuthSchemes.find((scheme) => !available.has(scheme));
    if (missing !== undefined) {
      throw settings.refusal(
        name,
        `the scheme "${missing}" has no provider`,
        `add authProvider.${missing || "<name>"}`,
      );
    }
  }
  return { enforceAuthEnabled, enforceAuthSchemes };
}

/** Splits a setting at commas and trims each part. As with `String.split`, an empty value yields one part. */
function commaList(settings: Settings, name: string): readonly string[] | null {
  return (
    settings
      .text(name)
      ?.split(",")
      .map((part) => part.trim()) ?? null
  );
}

function superUsers(settings: Settings): readonly string[] {
  const users: string[] = [];
  for (const [property, { value }] of settings.properties) {
    if (property !== "zookeeper.superUser" && !property.startsWith("zookeeper.superUser.")) continue;
    settings.note(property.slice("zookeeper.".length), value);
    users.push(value);
  }
  return users;
}
