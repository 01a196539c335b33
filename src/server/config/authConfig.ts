import { findCharset, isApproximatedCharset } from "../../node/jvmCharsets.ts";
import { describeSetting, type Settings } from "./settingsStore.ts";
import { isSettingName, type NameOfType } from "./settingsTable.ts";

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
  /** The `authProvider.*` setting that enables each scheme, for error messages. */
  readonly settingByScheme: ReadonlyMap<AuthProviderScheme, string>;
  /** Java name of the hash algorithm, such as SHA1 or SHA-256. */
  readonly digestAlg: string;
  /** `-Dfile.encoding`, the charset in which digest credentials are decoded. */
  readonly fileEncoding: string | undefined;
  /** The superuser's digest, in the format `super:<hash>`. Must not be logged. */
  readonly superDigest: string | undefined;
  readonly x509SuperUser: string | undefined;
  /** SASL superusers, from `superUser` and all `superUser.<x>` settings. */
  readonly saslSuperUsers: readonly string[];
  readonly letAnySaslUserDoX: string | undefined;
  readonly useXForwardedFor: boolean;
  /** Ensemble names accepted by the `ensemble` scheme, or null to accept any name. */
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

/** The key provider is recognized only so that a server does not start without its protection. */
const supportedClasses = [...SCHEME_BY_CLASS.keys()].filter((name) => SCHEME_BY_CLASS.get(name) !== "key");
export const supportedProviderHint = `supported classes in ${AUTH_PACKAGE}: ${supportedClasses.join(", ")}`;

/** Returns the scheme of a provider class, or undefined if Zabra does not implement the class. */
export function findProviderScheme(className: string): AuthProviderScheme | undefined {
  return className.startsWith(AUTH_PACKAGE)
    ? SCHEME_BY_CLASS.get(className.slice(AUTH_PACKAGE.length))
    : undefined;
}

/** Indicates which ports accept client certificates. Any such port enables the x509 scheme. */
export interface CertificatePorts {
  readonly hasSecureClientPort: boolean;
  /** Whether the AdminServer port, or the client port with port unification, accepts certificates. */
  readonly hasOtherTlsPort: boolean;
}

/** Reads the ACL and authentication settings. */
export function buildAuthConfig(settings: Settings, ports: CertificatePorts): AuthConfig {
  const { schemes, settingByScheme } = readProviderSchemes(settings, ports.hasSecureClientPort);
  if (ports.hasOtherTlsPort) schemes.add("x509");
  return {
    skipAcl: settings.isSetToYes("skipACL"),
    enableEagerAclCheck: settings.getBoolean("enableEagerACLCheck"),
    schemes,
    settingByScheme,
    digestAlg: settings.getString("DigestAuthenticationProvider.digestAlg"),
    fileEncoding: readFileEncoding(settings),
    superDigest: settings.getString("DigestAuthenticationProvider.superDigest"),
    x509SuperUser: settings.getString("X509AuthenticationProvider.superUser"),
    saslSuperUsers: readSaslSuperUsers(settings),
    letAnySaslUserDoX: settings.getString("letAnySaslUserDoX"),
    useXForwardedFor: settings.getBoolean("IPAuthenticationProvider.usexforwardedfor"),
    ensembleAuthNames: readCommaSeparatedList(settings, "ensembleAuthName"),
    ...readEnforceAuthSettings(settings, schemes),
    allowSaslFailedClients: settings.getBoolean("allowSaslFailedClients"),
  };
}

function readFileEncoding(settings: Settings): string | undefined {
  const setting = settings.properties.get("file.encoding");
  if (setting === undefined || /^utf-?8$/i.test(setting.value)) return undefined;
  const isKnown = findCharset(setting.value) !== undefined;
  if (!isKnown || isApproximatedCharset(setting.value))
    settings.notices.warn(
      `${setting.origin}: the charset "${setting.value}" is ` +
        `${isKnown ? "only partly supported" : "unknown; using UTF-8 instead"}`,
      'non-ASCII digest credentials may not match their ACLs; see "JVM charsets" in docs/migrating.md',
    );
  return isKnown ? setting.value : undefined;
}

/**
 * Returns the authentication schemes available to clients. As in ZooKeeper, an unknown provider class is
 * skipped with a warning, because some distributions configure their own plugins. Startup fails only if
 * another setting requires the missing scheme.
 */
function readProviderSchemes(
  settings: Settings,
  hasSecurePort: boolean,
): { schemes: Set<AuthProviderScheme>; settingByScheme: Map<AuthProviderScheme, string> } {
  const settingByScheme = new Map<AuthProviderScheme, string>();
  const schemes = new Set<AuthProviderScheme>(["ip"]);
  if (settings.getBoolean("DigestAuthenticationProvider.enabled")) schemes.add("digest");
  const prefix = "zookeeper.authProvider.";
  const configuredProviders = new Set<string>();
  for (const [property, { value }] of settings.properties) {
    if (!property.startsWith(prefix)) continue;
    const name = `authProvider.${property.slice(prefix.length)}` as const;
    const scheme = findProviderScheme(value);
    if (scheme === undefined) {
      settings.notices.warn(
        `${describeSetting(name, settings.find(name))}: this authentication provider is not supported, ` +
          "so credentials and ACLs that use it are not applied",
        supportedProviderHint,
      );
      continue;
    }
    configuredProviders.add(property.slice(prefix.length));
    settings.recordEffective(name, value);
    schemes.add(scheme);
    settingByScheme.set(scheme, name);
  }
  if (hasSecurePort) addTlsScheme(settings, configuredProviders, schemes);
  // Defining users with `sasl.user.*` implicitly enables the sasl scheme.
  if ([...settings.properties.keys()].some((property) => property.startsWith(saslUserPrefix)))
    schemes.add("sasl");
  return { schemes, settingByScheme };
}

function addTlsScheme(
  settings: Settings,
  configuredProviders: ReadonlySet<string>,
  schemes: Set<AuthProviderScheme>,
): void {
  const providerName = settings.getString("ssl.authProvider");
  if (configuredProviders.has(providerName)) return;
  const key = "ssl.authProvider";
  if (providerName !== "x509" && settings.find(`authProvider.${providerName}`) === undefined)
    throw settings.createError(
      key,
      `authProvider.${providerName} is not configured`,
      "add the missing setting",
    );
  if (providerName !== "x509")
    throw settings.createError(
      key,
      `authProvider.${providerName} specifies a Java class that Zabra cannot load`,
      "remove the setting or set it to x509",
    );
  schemes.add("x509");
}

/** Says how to enable each scheme that verifies a client's credentials. */
const MISSING_SCHEME_HINTS: ReadonlyMap<string, string> = new Map([
  ["sasl", `add authProvider.sasl=${AUTH_PACKAGE}SASLAuthenticationProvider`],
  ["x509", "set secureClientPort, with a key store and a trust store"],
]);

/** Warns about settings that seem to require authentication, but admit every client, as in ZooKeeper. */
function warnIfNotEnforced(settings: Settings, isEnabled: boolean, schemes: readonly string[]): void {
  const setting = describeSetting("enforce.auth.schemes", settings.find("enforce.auth.schemes"));
  const openScheme = schemes.find((scheme) => scheme === "digest" || scheme === "ip");
  if (isEnabled && openScheme !== undefined)
    settings.notices.warn(
      `${setting} admits anybody, because the scheme ${openScheme} accepts any ` +
        (openScheme === "ip" ? "address" : "user and password"),
      "only ACLs protect the data; to reject unknown clients, list only sasl or x509",
    );
  else if (!isEnabled && schemes.some(Boolean) && settings.find("enforce.auth.enabled") === undefined)
    settings.notices.warn(
      `${setting} has no effect without enforce.auth.enabled=true`,
      "to reject unknown clients, add that setting, and list only sasl or x509",
    );
}

function readEnforceAuthSettings(
  settings: Settings,
  availableSchemes: ReadonlySet<string>,
): Pick<AuthConfig, "enforceAuthEnabled" | "enforceAuthSchemes"> {
  const isSaslRequired = settings.getBoolean("sessionRequireClientSASLAuth");
  const isEnforced = settings.getBoolean("enforce.auth.enabled");
  const configuredSchemes = readCommaSeparatedList(settings, "enforce.auth.schemes") ?? [];
  const enforceAuthEnabled = isSaslRequired || isEnforced;
  const enforceAuthSchemes = isSaslRequired ? ["sasl"] : configuredSchemes;
  if (enforceAuthEnabled) {
    const name = isSaslRequired ? "sessionRequireClientSASLAuth" : "enforce.auth.schemes";
    if (enforceAuthSchemes.length === 0)
      throw settings.createError(name, "is required when enforce.auth.enabled=true");
    const missingScheme = enforceAuthSchemes.find((scheme) => !availableSchemes.has(scheme));
    if (missingScheme !== undefined) {
      throw settings.createError(
        name,
        `no authentication provider is configured for the scheme "${missingScheme}"`,
        MISSING_SCHEME_HINTS.get(missingScheme) ?? "use the scheme sasl or x509",
      );
    }
  }
  warnIfNotEnforced(settings, enforceAuthEnabled, enforceAuthSchemes);
  return { enforceAuthEnabled, enforceAuthSchemes };
}

/**
 * Splits a setting at commas and trims each part. Returns null if it is not set. As with Java's
 * `String.split`, an empty value yields `[""]`.
 */
function readCommaSeparatedList(settings: Settings, name: NameOfType<"list">): readonly string[] | null {
  return (
    settings
      .getString(name)
      ?.split(",")
      .map((part) => part.trim()) ?? null
  );
}

function readSaslSuperUsers(settings: Settings): readonly string[] {
  const users: string[] = [];
  for (const [property, { value }] of settings.properties) {
    if (property !== "zookeeper.superUser" && !property.startsWith("zookeeper.superUser.")) continue;
    const name = property.slice("zookeeper.".length);
    if (isSettingName(name)) settings.recordEffective(name, value);
    users.push(value);
  }
  return users;
}
