import { dirname, join } from "node:path";
import { ZabraError } from "../../core/zabraError.ts";
import { findKey, isForeignKey, knownKey, propertyName } from "./findKey.ts";
import { isUsedByJaas } from "./jaasFile.ts";
import { javaSecurityAdvice } from "./javaSecurity.ts";
import { isSecuritySetting } from "./securitySettings.ts";
import { misspeltName, similarName } from "./similarName.ts";
import type { ConfigInput } from "./startArguments.ts";
import type { OriginatedValue, Settings } from "./typedValues.ts";

/**
 * Reports settings that are never read, for example because they are misspelled or set in the wrong place.
 * Throws {@link ZabraError} if any of them is security-related, and warns otherwise.
 */
export function checkUnknownNames(settings: Settings, input: ConfigInput): void {
  const unsafe: string[] = [];
  const report = (name: string, { value, origin }: OriginatedValue, complaint: string): void => {
    if (input.isReadOnly !== true && isUnsafeToIgnore(settings, name, value))
      unsafe.push(`${origin}: ${complaint}`);
    else settings.notices.warn(`${origin}: ${complaint}`);
  };
  for (const [name, found] of settings.byName)
    if (findKey(name) === undefined) report(name, found, `nothing reads ${name}${hintFor(name)}`);
  for (const [property, found] of settings.properties) {
    const complaint = unknownNameComplaint(settings, property, found.value);
    if (
      complaint !== null &&
      !isUsedByJaas(settings, property) &&
      input.isUsedByCaller?.(settings, property) !== true
    )
      report(property.replace(/^(zookeeper\.){1,2}/, ""), found, complaint);
  }
  // DIFFERS: ZooKeeper ignores unknown settings, which leaves a server less protected than its operator
  // thinks.
  if (unsafe.length > 0)
    throw new ZabraError(
      `a security setting would be ignored: ${unsafe.join("; ")}`,
      "correct the setting or remove it",
    );
}

/**
 * Maps names that appear in widely copied guides, but that no ZooKeeper release reads, to the correct
 * settings.
 */
const GUIDE_NAMES: ReadonlyMap<string, string> = new Map([
  ["quorum.auth.learner.loginContext", "quorum.auth.learner.saslLoginContext"],
  ["quorum.auth.server.loginContext", "quorum.auth.server.saslLoginContext"],
]);

/**
 * Returns true if an ignored setting requests protection that the server would not provide. Settings that
 * belong to Java or to other products are excluded because they get their own warning.
 */
function isUnsafeToIgnore(settings: Settings, name: string, value: string): boolean {
  if (value === "" || !isSecuritySetting(name) || foreignAdvice(settings, name, value) !== undefined)
    return false;
  const meant = findKey(name) === undefined ? (GUIDE_NAMES.get(name) ?? misspeltName(name)) : name;
  if (meant === undefined) return true;
  const { defaultText, value: kind } = knownKey(meant);
  const actual = settings.find(meant)?.value ?? defaultText;
  return actual !== (kind === "boolean" ? value.toLowerCase() : value);
}

/** Names used by ZooKeeper's start scripts and logging configuration, and Zabra's own log level. */
const LOGGING =
  /^(log\.(dir|file|level|threshold|maxfilesize|maxbackupindex)$|logger\.|root\.logger|console\.|tracelog\.|DigestAuthenticationProvider$)/;

function unknownNameComplaint(settings: Settings, property: string, value: string): string | null {
  if (!property.startsWith("zookeeper.")) {
    const spec = findKey(property);
    const advice = spec === undefined ? javaSecurityAdvice(property, value) : undefined;
    if (advice !== undefined) return `the property ${property} has no effect: ${advice}`;
    if (property === "fsync.warningthresholdms") return null;
    if (spec === undefined) return misspeltProperty(property);
    if (spec.kind === "cfg" && spec.name === property) return onlyInFile(property, property);
    if (spec.kind !== "prop") return null;
    return `the property ${property} has no effect; its name is ${propertyName(spec, property)}`;
  }
  const name = property.slice("zookeeper.".length);
  if (LOGGING.test(name)) return null;
  const spec = findKey(name);
  // These are read by clients, although they look like `server.N`.
  if (name === "server.principal" || name === "server.realm") return null;
  if (spec?.kind === "cfg") return onlyInFile(name, property);
  if (name === "") return "there is no key before the =; write key=value in one line";
  if (spec?.kind === "jvm") return `the property ${property} has no effect; its name is ${name}`;
  if (spec !== undefined || isForeignKey(name)) return null;
  const advice = foreignAdvice(settings, name, value);
  if (advice !== undefined) return advice === null ? null : `nothing reads ${name}: ${advice}`;
  const bare = name.replace(/^zookeeper\./, "");
  if (bare !== name && findKey(bare) !== undefined) return `in zoo.cfg write ${bare} without "zookeeper."`;
  const hint = hintFor(name);
  // The user's own logback.xml may read it.
  if (name.startsWith("log.") && hint === "") return null;
  return `unknown key ${name}: it becomes the property ${property}, which nothing reads${hint}`;
}

function onlyInFile(name: string, property: string): string {
  return `${name} is read from zoo.cfg alone; the property ${property} has no effect`;
}

/**
 * Reports a property that resembles a known setting. Other properties without the `zookeeper.` prefix are
 * ignored because most belong to Java.
 */
function misspeltProperty(property: string): string | null {
  const name = misspeltName(property);
  const spec = name === undefined ? undefined : findKey(name);
  if (spec === undefined) return null;
  const right = spec.kind === "cfg" ? `${spec.name} in zoo.cfg` : propertyName(spec);
  return `nothing reads the property ${property}; did you mean ${right}?`;
}

function hintFor(name: string): string {
  const similar = similarName(name);
  return similar === undefined ? "" : `; did you mean ${similar}?`;
}

const SASL_PROVIDER = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

/** Maps Kafka's ssl.client.auth values to ssl.clientAuth values. */
const CLIENT_AUTH = new Map([
  ["required", "need"],
  ["requested", "want"],
  ["none", "none"],
]);

/** Settings that apply only to a Kafka broker. */
const BROKER_KEYS = new Set([
  "broker.id",
  "node.id",
  "log.dirs",
  "listeners",
  "advertised.listeners",
  "zookeeper.connect",
]);

/** Variables used by ZooKeeper's start scripts. */
const SCRIPT_VARIABLE =
  /^((SERVER_|CLIENT_)?JVMFLAGS|ZK_\w+_HEAP|ZOO_HEAP_SIZE|ZOO_LOG\w+|ZOOPIDFILE|JAVA_HOME|JMX\w+)$/;

/** Returns advice for a line that belongs in a shell script, such as `export JVMFLAGS="-Xmx1g"`. */
function shellAdvice({ file }: Settings, name: string, value: string): string | undefined {
  const variable = name === "export" ? /^\w+/.exec(value)?.[0] : SCRIPT_VARIABLE.exec(name)?.[0];
  if (variable === undefined) return undefined;
  const place = file === null ? "java.env beside zoo.cfg" : join(dirname(file), "java.env");
  return `it is a line of a shell; write export ${variable}=… into ${place}`;
}

/**
 * Returns advice for a setting that belongs to another product or to Kerberos, including its equivalent if
 * there is one. Returns undefined if the name is not recognized, or null if no replacement is needed.
 */
export function foreignAdvice(settings: Settings, name: string, value: string): string | null | undefined {
  const ofShell = shellAdvice(settings, name, value);
  if (ofShell !== undefined) return ofShell;
  const ofJava = javaSecurityAdvice(name, value);
  if (ofJava !== undefined) return ofJava;
  if (name === "requireClientAuthScheme") return loginAdvice(settings, value.toLowerCase());
  if (name === "jaasLoginRenew") return "tickets of Kerberos are renewed without it; remove it";
  if (name === "ssl.client.auth") {
    const own = CLIENT_AUTH.get(value.toLowerCase());
    return own === undefined ? undefined : `write ssl.clientAuth=${own}`;
  }
  if (BROKER_KEYS.has(name))
    return "it belongs to a broker of Kafka, whose file for ZooKeeper is zookeeper.properties";
  const [, property] = /^hbase\.zookeeper\.property\.(.+)$/.exec(name) ?? [];
  return property === undefined || findKey(property) === undefined ? undefined : `write ${property}=${value}`;
}

/**
 * Returns advice for requireClientAuthScheme. Many guides recommend it for rejecting unauthenticated clients,
 * but no ZooKeeper release reads it.
 */
function loginAdvice(settings: Settings, scheme: string): string | null {
  const isOn = (name: string): boolean => settings.find(name)?.value.toLowerCase() === "true";
  if (isOn("sessionRequireClientSASLAuth") || isOn("enforce.auth.enabled")) return null;
  if (scheme !== "sasl")
    return `clients come in without a login; enforce.auth.enabled=true with enforce.auth.schemes=${scheme} keeps them out`;
  const hasProvider = [...settings.properties].some(
    ([property, found]) => property.startsWith("zookeeper.authProvider.") && found.value === SASL_PROVIDER,
  );
  const provider = hasProvider ? "" : ` with authProvider.sasl=${SASL_PROVIDER}`;
  return `clients come in without a login; sessionRequireClientSASLAuth=true${provider} keeps them out`;
}
