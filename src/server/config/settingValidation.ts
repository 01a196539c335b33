import { dirname, join } from "node:path";
import { ZabraError } from "../../util/zabraError.ts";
import { FOUR_LETTER_COMMANDS } from "../admin/fourLetter/namesAndWhitelist.ts";
import type { ConfigInput, ExplicitConfig } from "./defaultsAndOverrides.ts";
import { checkAuditSettings } from "./logConfig.ts";
import { isUsedByJaas } from "./saslAndJaasConfig.ts";
import {
  checkValueFormat,
  describeSetting,
  formatSuggestion,
  Settings,
  type SourcedValue,
} from "./settingsStore.ts";
import {
  findSettingSpec,
  getPropertyName,
  getSettingSpec,
  isNonServerSetting,
  resolveAlias,
  type SettingSpec,
} from "./settingsTable.ts";
import { findMisspelledSetting, findSimilarName, splitIntoWords } from "./spellingSuggestions.ts";

/** An explicitly configured setting and its source. */
interface ExplicitSetting {
  readonly name: string;
  readonly spec: SettingSpec;
  readonly setting: SourcedValue;
}

/**
 * Rejects unsupported settings (class R in the settings table) and warns about settings that have no effect.
 */
export function checkSettingSupport(settings: Settings): void {
  for (const { name, spec, setting } of getExplicitSettings(settings)) {
    if (isDefaultValue(spec, setting.value)) continue;
    if (spec.settingClass === "R") throw settings.createError(name, `not supported: ${spec.reason}`);
    // Even an honored (class H) setting has a `reason` if its value has no effect in Zabra.
    if (spec.reason !== undefined) {
      settings.notices.warn(`${describeSetting(name, setting)} has no effect: ${spec.reason}`);
    }
  }
  checkAuditSettings(settings);
}

/**
 * Validates settings that are configured but were not read while building the configuration. As in ZooKeeper,
 * an invalid `byName` setting aborts startup. An invalid system property only produces a warning.
 */
export function checkUnreadValues(settings: Settings): void {
  for (const { name, spec, setting } of getExplicitSettings(settings)) {
    if (settings.getEffectiveValues().has(name)) continue;
    const isReadByName = settings.byName.has(name);
    const expectedFormat = checkValueFormat(spec.valueKind, setting.value, !isReadByName);
    if (expectedFormat !== null && isReadByName)
      throw settings.createError(name, `must be ${expectedFormat}${formatSuggestion(name, setting.value)}`);
    if (expectedFormat !== null && spec.settingClass === "H") {
      settings.notices.warn(
        `${describeSetting(name, setting)} is not ${expectedFormat}${formatSuggestion(name, setting.value)}`,
      );
    }
    settings.recordEffective(name, setting.value, setting.origin);
  }
}

function getExplicitSettings(settings: Settings): ExplicitSetting[] {
  const explicitSettings: ExplicitSetting[] = [];
  for (const [name, setting] of settings.byName) {
    const spec = findSettingSpec(name);
    if (spec !== undefined) explicitSettings.push({ name, spec, setting });
  }
  for (const [property, setting] of settings.properties) {
    const name = property.replace(/^zookeeper\./, "");
    const spec = findSettingSpec(name);
    const isJvmProperty = property === name;
    if (spec === undefined || spec.kind === "cfg" || (spec.kind === "jvm") !== isJvmProperty) continue;
    if (!settings.byName.has(name)) explicitSettings.push({ name, spec, setting });
  }
  return explicitSettings;
}

/** Returns true if the value only restates the default, such as `ssl.crl=false`. */
function isDefaultValue(spec: SettingSpec, value: string): boolean {
  if (value === "" || value === spec.defaultText) return true;
  return spec.valueKind === "boolean" && spec.defaultText === "false" && value.toLowerCase() !== "true";
}

/**
 * Reports zoo.cfg values that were corrected or are invalid, unless another source overrides the setting. A
 * corrected value produces a warning, and an invalid value aborts startup.
 */
export function reportValueProblems(settings: Settings, { entries }: ExplicitConfig): void {
  for (const { key, origin, warning, problem } of entries) {
    if (warning === undefined && problem === undefined) continue;
    // `resolveDataDirs` reports these two settings, because the outcome depends on the directories' contents.
    if (key === "dataDir" || key === "dataLogDir") continue;
    if (settings.find(resolveAlias(key))?.origin !== origin) continue;
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (warning !== undefined) settings.notices.warn(`${origin}: ${warning[0]}`, warning[1]);
  }
}

/** Terms that mark a setting as security-related wherever they occur in its name. */
const SECURITY_TERM_PATTERN =
  /sasl|kerberos|krb5|jaas|key.?(store|tab)|trust.?store|x509|cipher|ocsp|super.?(user|digest)|authenticat|authoriz|certificate|passw|encrypt|(white|allow|black|deny).?list|(client|enforce).?auth|auth.?provider|skip.?acl|^ssl|^tls/i;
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
 * Throws {@link ZabraError} if any of them is security-related, and warns otherwise.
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
  for (const [property, setting] of settings.properties) {
    const problem = describeUnknownProperty(settings, property, setting.value);
    if (
      problem !== null &&
      !isUsedByJaas(settings, property) &&
      input.isUsedByCaller?.(settings, property) !== true
    )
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
const COMMON_MISNOMERS: ReadonlyMap<string, string> = new Map([
  ["quorum.auth.learner.loginContext", "quorum.auth.learner.saslLoginContext"],
  ["quorum.auth.server.loginContext", "quorum.auth.server.saslLoginContext"],
]);

/**
 * Returns true if ignoring an unknown setting would leave the server less secure than intended. Returns false
 * for settings of Java or other products, which get a separate warning.
 */
function isUnsafeToIgnore(settings: Settings, name: string, value: string): boolean {
  if (value === "" || !isSecuritySetting(name) || getForeignSettingHint(settings, name, value) !== undefined)
    return false;
  const intendedName =
    findSettingSpec(name) === undefined ? (COMMON_MISNOMERS.get(name) ?? findMisspelledSetting(name)) : name;
  if (intendedName === undefined) return true;
  const { defaultText, valueKind } = getSettingSpec(intendedName);
  const actualValue = settings.find(intendedName)?.value ?? defaultText;
  return actualValue !== (valueKind === "boolean" ? value.toLowerCase() : value);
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
  const similarSetting = findSimilarName(name);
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
 * Returns a hint for a setting that belongs to a shell script, the JVM or another product, including the
 * Zabra equivalent if there is one. Returns undefined if the name is not recognized, or null if no hint is
 * needed.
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
  const isEnabled = (name: string): boolean => settings.find(name)?.value.toLowerCase() === "true";
  if (isEnabled("sessionRequireClientSASLAuth") || isEnabled("enforce.auth.enabled")) return null;
  if (scheme !== "sasl")
    return (
      "clients can connect without authenticating; set enforce.auth.enabled=true and " +
      `enforce.auth.schemes=${scheme} to reject them`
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

const TRUTHY_PATTERN = /^(true|on|1|y|yes|enabled?)$/i;
const FALSY_PATTERN = /^(false|off|0|n|no|disabled?)$/i;

function isBooleanLike(value: string): boolean {
  return value === "" || TRUTHY_PATTERN.test(value) || FALSY_PATTERN.test(value);
}

/** Flags that ZooKeeper compares against `yes` or `no`, so the values `true` and `false` have no effect. */
const FLAGS_ENABLED_BY_YES = ["skipACL"];
const FLAGS_DISABLED_BY_NO = ["forceSync", "leaderServes"];

/**
 * Warns about values that do not work as expected, such as `skipACL=true`, and suggests the correct value.
 */
export function warnAboutIneffectiveValues(settings: Settings): void {
  const warn = (name: string, reason: string, hint: string): void =>
    settings.notices.warn(`${describeSetting(name, settings.find(name))} ${reason}`, hint);
  for (const name of FLAGS_ENABLED_BY_YES) {
    const value = settings.find(name)?.value.trim() ?? "";
    if (value !== "yes" && TRUTHY_PATTERN.test(value))
      warn(name, "has no effect", `set ${name}=yes to enable it`);
    else if (!isBooleanLike(value)) warn(name, "must be yes or no", 'using "no", as ZooKeeper does');
  }
  for (const name of FLAGS_DISABLED_BY_NO) {
    const value = settings.find(name)?.value.trim() ?? "";
    if (value !== "no" && FALSY_PATTERN.test(value))
      warn(name, "has no effect", `set ${name}=no to disable it`);
    else if (!isBooleanLike(value)) warn(name, "must be yes or no", 'using "yes", as ZooKeeper does');
  }
  warnAboutInvalidSuperDigest(settings);
  const whitelistKey = "4lw.commands.whitelist";
  const commands =
    settings
      .find(whitelistKey)
      ?.value.split(",")
      .map((command) => command.trim()) ?? [];
  const unknownCommands = commands.filter(
    (command) => command !== "" && command !== "*" && !isFourLetterCommand(command),
  );
  if (unknownCommands.length === 0 || commands.includes("*")) return;
  const suggestions = commands
    .flatMap((command) => command.toLowerCase().split(/[\s;|]+/))
    .filter((command) => command === "*" || isFourLetterCommand(command));
  const hint =
    suggestions.length === 0
      ? `valid commands are ${FOUR_LETTER_COMMANDS.join(",")}`
      : `set ${whitelistKey}=${suggestions.join(",")}`;
  warn(
    whitelistKey,
    `contains unknown commands: ${unknownCommands.map((command) => `"${command}"`).join(", ")}`,
    hint,
  );
}

function isFourLetterCommand(text: string): boolean {
  return FOUR_LETTER_COMMANDS.some((command) => command === text);
}

/**
 * Returns a hash algorithm's output size in bytes. A trailing number in the name, as in SHA3-256, is the size
 * in bits.
 */
function getHashSizeBytes(algorithm: string): number | undefined {
  const [, bits] = /(\d{3})$/.exec(algorithm) ?? [];
  if (bits !== undefined) return Number(bits) / 8;
  return /^sha-?1?$/i.test(algorithm) ? 20 : /^md[25]$/i.test(algorithm) ? 16 : undefined;
}

/**
 * Warns if superDigest is not a hash. If it contains a plaintext password, superuser authentication always
 * fails.
 */
function warnAboutInvalidSuperDigest(settings: Settings): void {
  const name = "DigestAuthenticationProvider.superDigest";
  const setting = settings.find(name);
  const algorithm = settings.find("DigestAuthenticationProvider.digestAlg")?.value ?? "SHA1";
  const hashSizeBytes = getHashSizeBytes(algorithm);
  if (setting === undefined || setting.value === "" || hashSizeBytes === undefined) return;
  const hash = setting.value.slice(setting.value.indexOf(":") + 1);
  const isHash = setting.value.includes(":") && Buffer.from(hash, "base64").toString("base64") === hash;
  if (isHash && Buffer.from(hash, "base64").length === hashSizeBytes) return;
  settings.notices.warn(
    `${describeSetting(name, setting)}: invalid digest, so superuser authentication will always fail`,
    `use <user>:<hash>, where <hash> is the base64-encoded ${algorithm} hash of <user>:<password>`,
  );
}

/** Describes a setting that is often specified in the wrong unit. */
interface UnitMistake {
  readonly unit: string;
  /** Values in this range are implausible in the setting's actual unit. */
  readonly min: number;
  readonly max: number;
  /** The unit that was probably intended, and the factor that converts it to the setting's unit. */
  readonly intendedUnit: string;
  readonly factor: number;
}

const secondsMistake = { unit: "milliseconds", min: 1, intendedUnit: "seconds", factor: 1000 };

const UNIT_MISTAKES: Readonly<Record<string, UnitMistake>> = {
  tickTime: { ...secondsMistake, max: 9 },
  maxSessionTimeout: { ...secondsMistake, max: 300 },
  // 720 hours is one month.
  "autopurge.purgeInterval": {
    unit: "hours",
    min: 720,
    max: Infinity,
    intendedUnit: "seconds",
    factor: 1 / 3600,
  },
  "jute.maxbuffer": { unit: "bytes", min: 1, max: 99, intendedUnit: "megabytes", factor: 1024 ** 2 },
  // A value this large would preallocate at least 4 GB for each log file.
  preAllocSize: {
    unit: "kilobytes",
    min: 4 * 1024 ** 2,
    max: Infinity,
    intendedUnit: "bytes",
    factor: 1 / 1024,
  },
};

/**
 * Warns about values that are plausible only in a different unit, such as `tickTime=2`, which would limit
 * session timeouts to a few milliseconds. As in ZooKeeper, the values are still used as written.
 */
export function warnAboutImplausibleValues(settings: Settings): void {
  for (const [name, { unit, min, max, intendedUnit, factor }] of Object.entries(UNIT_MISTAKES)) {
    const setting = settings.find(name);
    const value = Number(setting?.value);
    if (setting === undefined || !(value >= min && value <= max)) continue;
    const suggestion = `${name}=${Math.max(1, Math.round(value * factor))}`;
    settings.notices.warn(
      `${describeSetting(name, setting)} is interpreted as ${unit}`,
      `if you meant ${intendedUnit}, set ${suggestion}`,
    );
  }
}
