import { dirname, join } from "node:path";
import { normalizeName } from "../../util/similarNames.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigInput } from "./defaultsAndOverrides.ts";
import { isWildcardHost } from "./hostNames.ts";
import { listJaasProperties } from "./saslAndJaasConfig.ts";
import { nonServerSettings } from "./settings/otherProperties.ts";
import { Settings, type SourcedValue } from "./settingsStore.ts";
import {
  findSettingSpec,
  getPropertyName,
  getSettingSpec,
  isNonServerSetting,
  isSettingName,
  SETTING_SPECS,
  type SettingName,
} from "./settingsTable.ts";
import {
  findMisspelledSetting,
  findSimilarName,
  getStandardWords,
  splitIntoWords,
} from "./spellingSuggestions.ts";

/** Terms that mark a setting as security-related wherever they occur in its name. */
const SECURITY_TERM_PATTERN =
  /sasl|kerberos|krb5|jaas|key.?(store|tab)|trust.?store|x509|cipher|ocsp|super.?(user|digest)|authenticat|authoriz|certificate|passw|encrypt|(white|allow|black|deny).?list|(client|enforce).?auth|auth.?provider|skip.?acl|protect.?session|port.?unification|open.?to.?anyone|^ssl|^tls/i;
/** Short terms that match only as whole words, so that `author` and `oracle` are not flagged. */
const SECURITY_WORD_PATTERN =
  /^(ssl|m?tls|https|auth[nz]?|acls?|secure|security|certs?|crl|fips|audit|permissions?)$/;
/** Matches logging properties such as `audit.logger` and `auditlog.file`, which are not security settings. */
const LOGGING_NAME_PATTERN = /(\b|audit)log(ger|\.?(dir|file|level|threshold|maxfilesize|maxbackupindex))$/i;

/**
 * Returns true if the name, or the known setting that it appears to misspell, relates to access control or
 * TLS.
 */
export function isSecuritySetting(name: string): boolean {
  if (LOGGING_NAME_PATTERN.test(name)) return false;
  return [name, findMisspelledSetting(name) ?? ""].some(
    (candidate) =>
      SECURITY_TERM_PATTERN.test(candidate) ||
      splitIntoWords(candidate).some((word) => SECURITY_WORD_PATTERN.test(word)),
  );
}

/**
 * Suggested replacements for the properties that configure Java's built-in certificate validation and
 * authentication.
 */
const replacementHints: readonly (readonly [RegExp, string])[] = [
  [
    /^ocsp\.enable$/,
    "set ssl.ocsp=true (ssl.quorum.ocsp=true for peers) to query the OCSP responders listed in certificates",
  ],
  [
    /^com\.sun\.(net\.ssl\.checkRevocation|security\.enableCRLDP)$/,
    "set ssl.crl=true (ssl.quorum.crl=true for peers) to check the CRLs listed in certificates",
  ],
  [/^ocsp\./, "with ssl.ocsp=true, Zabra queries only the OCSP responders listed in certificates"],
  [/^javax\.net\.ssl\.(key|trust)Store/, "set ssl.keyStore.* and ssl.trustStore.* in zoo.cfg"],
  [/^(sun|com\.sun)\.security\.(krb5|jgss)\..*debug$/i, "set KRB5_TRACE=/dev/stderr for equivalent output"],
  [/^java\.security\.krb5\.(realm|kdc)$/, "set the value in krb5.conf instead"],
  [/^jdk\.tls\..*protocols$/i, "set ssl.enabledProtocols instead"],
];

const JVM_SECURITY_PROPERTY_PATTERN =
  /^(ocsp|com\.sun\.(security|net\.ssl)|sun\.security|jdk\.(tls|security)|javax\.net|java\.security)\./;

/**
 * Returns a hint that explains why a JVM security property has no effect in Zabra. Returns undefined for
 * other properties, or if the value is `false` or empty.
 */
export function getJavaSecurityHint(property: string, value: string): string | undefined {
  if (!JVM_SECURITY_PROPERTY_PATTERN.test(property) || /^(false|)$/i.test(value)) return undefined;
  const match = replacementHints.find(([pattern]) => pattern.test(property));
  return (
    "it is a JVM security property, but Zabra does not run on a " +
    `JVM${match === undefined ? "" : `; ${match[1]}`}`
  );
}

/**
 * Reports settings that are never read, for example because they are misspelled or set in the wrong place.
 * Throws {@link ZabraError} if any of them is security-related or a listen address, and warns otherwise.
 */
export function checkUnknownSettings(settings: Settings, input: ConfigInput): void {
  const securityProblems: string[] = [];
  const reportProblem = (name: string, { value, origin }: SourcedValue, problem: string): void => {
    if (input.isReadOnly !== true && isUnsafeToIgnore(settings, name, value))
      securityProblems.push(`${origin}: ${problem}`);
    else settings.notices.warn(`${origin}: ${problem}`);
  };
  for (const [name, setting] of settings.byName)
    if (findSettingSpec(name) === undefined)
      reportProblem(name, setting, `unknown setting ${name}${formatNameSuggestion(name)}`);
  let usedProperties: ReadonlySet<string> | undefined;
  for (const [property, setting] of settings.properties) {
    const problem = describeUnknownProperty(settings, property, setting.value);
    if (problem === null) continue;
    usedProperties ??= new Set([
      ...listJaasProperties(settings),
      ...(input.listUsedProperties?.(settings) ?? []),
    ]);
    if (!usedProperties.has(property))
      reportProblem(property.replace(/^(zookeeper\.){1,2}/, ""), setting, problem);
  }
  // DIFFERS: ZooKeeper ignores unknown settings, so a misspelled security setting silently leaves the server
  // unprotected.
  if (securityProblems.length > 0)
    throw new ZabraError(
      `a security setting would be ignored: ${securityProblems.join("; ")}`,
      "correct the setting or remove it",
    );
}

/**
 * Maps incorrect setting names from widely copied guides to the correct names. No ZooKeeper release reads the
 * incorrect names.
 */
const COMMON_MISNOMERS: ReadonlyMap<string, SettingName> = new Map([
  ["quorum.auth.learner.loginContext", "quorum.auth.learner.saslLoginContext"],
  ["quorum.auth.server.loginContext", "quorum.auth.server.saslLoginContext"],
]);

/**
 * Returns true if ignoring an unknown setting would leave the server less secure than intended. Returns false
 * for settings of clients, Java or other products, which get a separate warning.
 */
function isUnsafeToIgnore(settings: Settings, name: string, value: string): boolean {
  if (value === "" || getForeignSettingHint(settings, name, value) !== undefined) return false;
  const addressName = findIntendedAddress(name, value);
  if (addressName !== undefined) return isAddressLost(settings, addressName, value);
  if (!isSecuritySetting(name)) return false;
  const intendedName = isSettingName(name)
    ? name
    : (COMMON_MISNOMERS.get(name) ?? findMisspelledSetting(name));
  if (intendedName === undefined) return true;
  const { zooKeeperDefault, type } = getSettingSpec(intendedName);
  const actualValue = settings.find(intendedName)?.value ?? zooKeeperDefault;
  return actualValue !== (type === "boolean" ? value.toLowerCase() : value);
}

/** Matches the names that other servers use for a listen address, such as `bind` and `listen.host`. */
const LISTEN_ADDRESS_PATTERN = /^(client|server)?(port)?(bind|listen)(addr|address|host|ip)?$/;

/** Returns the listen address setting that an unknown name was probably meant to be. */
function findIntendedAddress(name: string, value: string): SettingName | undefined {
  // A number or a boolean is not an address.
  if (/^(\d+|true|false)$/i.test(value)) return undefined;
  const similarName = isSettingName(name) ? name : (findSimilarName(name) ?? findMisspelledSetting(name));
  if (similarName !== undefined && getSettingSpec(similarName).type === "host") return similarName;
  if (LISTEN_ADDRESS_PATTERN.test(normalizeName(name))) return "clientPortAddress";
  // Allow one extra word, as in `zk.clientPortAddress`.
  const words = getStandardWords(name);
  return SETTING_SPECS.find((spec) => {
    const specWords = spec.type === "host" ? getStandardWords(spec.name) : null;
    return specWords?.length === words.length - 1 && specWords.every((word) => words.includes(word));
  })?.name;
}

/** Returns true if the server would listen on another address than the intended, restricted one. */
function isAddressLost(settings: Settings, name: SettingName, value: string): boolean {
  return !isWildcardHost(value) && value !== (settings.find(name)?.value ?? getSettingSpec(name).default);
}

/** Matches properties that ZooKeeper's start scripts and logging configuration use, and Zabra's log level. */
const LOGGING_PROPERTY_PATTERN =
  /^(log\.(dir|file|level|threshold|maxfilesize|maxbackupindex)$|logger\.|root\.logger|console\.|tracelog\.|DigestAuthenticationProvider$)/;

function describeUnknownProperty(settings: Settings, property: string, value: string): string | null {
  if (!property.startsWith("zookeeper.")) {
    const spec = findSettingSpec(property);
    const hint = spec === undefined ? getJavaSecurityHint(property, value) : undefined;
    if (hint !== undefined) return `the property ${property} has no effect: ${hint}`;
    if (property === "fsync.warningthresholdms") return null;
    if (spec === undefined) return describeMisspelledProperty(property);
    if (spec.kind === "cfg" && spec.name === property) return describeFileOnlySetting(property, property);
    if (spec.kind !== "prop") return null;
    return `the property ${property} has no effect; use ${getPropertyName(spec, property)} instead`;
  }
  const name = property.slice("zookeeper.".length);
  if (LOGGING_PROPERTY_PATTERN.test(name)) return null;
  const spec = findSettingSpec(name);
  // server.principal and server.realm are client properties, although they look like `server.N`.
  if (name === "server.principal" || name === "server.realm") return null;
  if (spec?.kind === "cfg") return describeFileOnlySetting(name, property);
  if (name === "") return "missing key before =; put key=value on one line";
  if (spec?.kind === "jvm") return `the property ${property} has no effect; use ${name} instead`;
  if (spec !== undefined || isNonServerSetting(name)) return null;
  const hint = getForeignSettingHint(settings, name, value);
  if (hint !== undefined) return hint === null ? null : `${name} has no effect: ${hint}`;
  const unprefixedName = name.replace(/^zookeeper\./, "");
  if (unprefixedName !== name && findSettingSpec(unprefixedName) !== undefined)
    return `in zoo.cfg, use ${unprefixedName} without the "zookeeper." prefix`;
  const suggestion = formatNameSuggestion(name);
  // An unknown `log.*` property may be used by a custom logback.xml.
  if (name.startsWith("log.") && suggestion === "") return null;
  return `unknown setting ${name}: it only sets the property ${property}, which has no effect${suggestion}`;
}

function describeFileOnlySetting(name: string, property: string): string {
  return `${name} can be set only in zoo.cfg; the property ${property} has no effect`;
}

/**
 * Returns a "did you mean" message if an unprefixed property resembles a known setting. Returns null
 * otherwise, because most unprefixed properties belong to Java.
 */
function describeMisspelledProperty(property: string): string | null {
  const name = findMisspelledSetting(property);
  const spec = name === undefined ? undefined : findSettingSpec(name);
  if (spec === undefined) return null;
  const correctName = spec.kind === "cfg" ? `${spec.name} in zoo.cfg` : getPropertyName(spec);
  return `unknown property ${property}; did you mean ${correctName}?`;
}

function formatNameSuggestion(name: string): string {
  const similarSetting = findSimilarName(name)?.replace(/^authProvider\.X$/, "authProvider.1");
  return similarSetting === undefined ? "" : `; did you mean ${similarSetting}?`;
}

const SASL_PROVIDER_CLASS = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

/** Maps Kafka's ssl.client.auth values to ssl.clientAuth values. */
const CLIENT_AUTH_BY_KAFKA_VALUE = new Map([
  ["required", "need"],
  ["requested", "want"],
  ["none", "none"],
]);

/** Settings that apply only to a Kafka broker. */
const KAFKA_BROKER_KEYS = new Set([
  "broker.id",
  "node.id",
  "log.dirs",
  "listeners",
  "advertised.listeners",
  "zookeeper.connect",
]);

/**
 * Settings of Kafka's ZooKeeper client, without the `zookeeper.` prefix. Excludes those that resemble a
 * server setting, such as `ssl.crl.enable`, because the operator may have meant that setting.
 */
const KAFKA_CLIENT_KEYS = new Set(["ssl.client.enable", "ssl.endpoint.identification.algorithm", "set.acl"]);

/** Returns true if the name configures a ZooKeeper client, with or without the `zookeeper.` prefix. */
function isClientSetting(name: string): boolean {
  const key = name.replace(/^zookeeper\./, "");
  return KAFKA_CLIENT_KEYS.has(key) || nonServerSettings[key]?.kind === "client";
}

/** Variables used by ZooKeeper's start scripts. */
const SCRIPT_VARIABLE_PATTERN =
  /^((SERVER_|CLIENT_)?JVMFLAGS|ZK_\w+_HEAP|ZOO_HEAP_SIZE|ZOO_LOG\w+|ZOOPIDFILE|JAVA_HOME|JMX\w+)$/;

/** Returns advice for a line that belongs in a shell script, such as `export JVMFLAGS="-Xmx1g"`. */
function getShellHint({ file }: Settings, name: string, value: string): string | undefined {
  const variable = name === "export" ? /^\w+/.exec(value)?.[0] : SCRIPT_VARIABLE_PATTERN.exec(name)?.[0];
  if (variable === undefined) return undefined;
  const javaEnvPath = file === null ? "java.env next to zoo.cfg" : join(dirname(file), "java.env");
  return `this line is shell syntax; add export ${variable}=… to ${javaEnvPath} instead`;
}

/**
 * Returns a hint for a setting that belongs to a client, a shell script, the JVM or another product,
 * including the Zabra equivalent if there is one. Returns undefined if the name is not recognized, or null if
 * no hint is needed.
 */
export function getForeignSettingHint(
  settings: Settings,
  name: string,
  value: string,
): string | null | undefined {
  const shellHint = getShellHint(settings, name, value);
  if (shellHint !== undefined) return shellHint;
  const javaHint = getJavaSecurityHint(name, value);
  if (javaHint !== undefined) return javaHint;
  // Members read this client property too, because they are Kerberos clients of each other.
  if (name === "zookeeper.server.realm") return `to set the realm of the other members, pass -D${name}`;
  if (isClientSetting(name)) return "this is a client setting; move it to the client's configuration";
  if (name === "requireClientAuthScheme") return getAuthSchemeHint(settings, value.toLowerCase());
  if (name === "jaasLoginRenew") return "Kerberos tickets are renewed automatically; remove the setting";
  if (name === "ssl.client.auth") {
    const clientAuth = CLIENT_AUTH_BY_KAFKA_VALUE.get(value.toLowerCase());
    return clientAuth === undefined ? undefined : `set ssl.clientAuth=${clientAuth}`;
  }
  if (KAFKA_BROKER_KEYS.has(name))
    return "this is a Kafka broker setting; Kafka's ZooKeeper configuration is in zookeeper.properties";
  const [, property] = /^hbase\.zookeeper\.property\.(.+)$/.exec(name) ?? [];
  return property === undefined || findSettingSpec(property) === undefined
    ? undefined
    : `set ${property}=${value}`;
}

/**
 * Returns advice for requireClientAuthScheme. Many guides recommend it for rejecting unauthenticated clients,
 * but no ZooKeeper release reads it.
 */
function getAuthSchemeHint(settings: Settings, scheme: string): string | null {
  const isEnabled = (name: SettingName): boolean => settings.find(name)?.value.toLowerCase() === "true";
  if (isEnabled("sessionRequireClientSASLAuth") || isEnabled("enforce.auth.enabled")) return null;
  // The other schemes, such as digest, accept any credentials.
  if (scheme === "x509")
    return (
      "clients can connect without authenticating; set enforce.auth.enabled=true and " +
      "enforce.auth.schemes=x509 to reject them"
    );
  const hasProvider = [...settings.properties].some(
    ([property, setting]) =>
      property.startsWith("zookeeper.authProvider.") && setting.value === SASL_PROVIDER_CLASS,
  );
  const providerHint = hasProvider ? "" : ` and authProvider.sasl=${SASL_PROVIDER_CLASS}`;
  return (
    `clients can connect without authenticating; set sessionRequireClientSASLAuth=true${providerHint} to ` +
    "reject them"
  );
}
