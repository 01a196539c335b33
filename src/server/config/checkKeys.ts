import { findKey, type KeySpec } from "./findKey.ts";
import { describe, remedyFor, valueComplaint, type OriginatedValue, type Settings } from "./typedValues.ts";
import { FOUR_LETTER_WORDS } from "../fourLetter/wordNames.ts";

/** An explicitly configured setting and its source. */
interface WrittenKey {
  readonly name: string;
  readonly spec: KeySpec;
  readonly found: OriginatedValue;
}

/**
 * Enforces each setting's class from the settings table: rejects class R and warns about settings that have
 * no effect.
 */
export function checkKeyClasses(settings: Settings): void {
  for (const { name, spec, found } of writtenKeys(settings)) {
    if (isHarmless(spec, found.value)) continue;
    if (spec.keyClass === "R") throw settings.refusal(name, `refused: ${spec.reason}`);
    // A class H setting also has a `reason` if its value has no effect in Zabra.
    if (spec.reason !== undefined) {
      settings.notices.warn(`${describe(name, found)} has no effect: ${spec.reason}`);
    }
  }
  checkAudit(settings);
}

/**
 * Validates the settings that have not been read. As in ZooKeeper, an invalid value aborts startup if the
 * setting is read by name, and otherwise produces a warning.
 */
export function checkUnreadValues(settings: Settings): void {
  for (const { name, spec, found } of writtenKeys(settings)) {
    if (settings.effective().has(name)) continue;
    const byName = settings.byName.has(name);
    const complaint = valueComplaint(spec.value, found.value, !byName);
    if (complaint !== null && byName)
      throw settings.refusal(name, `must be ${complaint}${remedyFor(name, found.value)}`);
    if (complaint !== null && spec.keyClass === "H") {
      settings.notices.warn(`${describe(name, found)} is not ${complaint}${remedyFor(name, found.value)}`);
    }
    settings.note(name, found.value, found.origin);
  }
}

function writtenKeys(settings: Settings): WrittenKey[] {
  const keys: WrittenKey[] = [];
  for (const [name, found] of settings.byName) {
    const spec = findKey(name);
    if (spec !== undefined) keys.push({ name, spec, found });
  }
  for (const [property, found] of settings.properties) {
    const name = property.replace(/^zookeeper\./, "");
    const spec = findKey(name);
    const isJvm = property === name;
    if (spec === undefined || spec.kind === "cfg" || (spec.kind === "jvm") !== isJvm) continue;
    if (!settings.byName.has(name)) keys.push({ name, spec, found });
  }
  return keys;
}

/** Returns true if the value only restates the default, such as `ssl.crl=false`. */
function isHarmless(spec: KeySpec, value: string): boolean {
  if (value === "" || value === spec.defaultText) return true;
  return spec.value === "boolean" && spec.defaultText === "false" && value.toLowerCase() !== "true";
}

const AUDIT_CLASSES = ["Slf4jAuditLogger", "org.apache.zookeeper.audit.Slf4jAuditLogger"];

function checkAudit(settings: Settings): void {
  const isOn = settings.find("audit.enable")?.value.toLowerCase() === "true";
  const file = settings.find("audit.file");
  if (!isOn && file !== undefined && file.value !== "")
    settings.notices.warn(`${describe("audit.file", file)} has no effect without audit.enable=true`);
  if (!isOn) return;
  const impl = settings.find("audit.impl.class")?.value;
  if (impl !== undefined && !AUDIT_CLASSES.includes(impl)) {
    throw settings.refusal("audit.impl.class", "a Java class cannot run here", "remove the key");
  }
}

const TRUE_WORDS = /^(true|on|1|y|yes|enabled?)$/i;
const FALSE_WORDS = /^(false|off|0|n|no|disabled?)$/i;

function isWordOfSwitch(value: string): boolean {
  return value === "" || TRUE_WORDS.test(value) || FALSE_WORDS.test(value);
}

/**
 * Flags that ZooKeeper compares against one specific string, so `true` and `false` have no effect on them.
 */
const ON_FOR_YES = ["skipACL"];
const OFF_FOR_NO = ["forceSync", "leaderServes"];

/** Warns about values that do not have their apparent effect, and suggests values that do. */
export function warnIdleValues(settings: Settings): void {
  const warn = (name: string, reason: string, advice: string): void =>
    settings.notices.warn(`${describe(name, settings.find(name))} ${reason}`, advice);
  for (const name of ON_FOR_YES) {
    const value = settings.find(name)?.value.trim() ?? "";
    if (value !== "yes" && TRUE_WORDS.test(value)) warn(name, "has no effect", `${name}=yes turns it on`);
    else if (!isWordOfSwitch(value)) warn(name, "is not yes or no", "no is used, as by Apache");
  }
  for (const name of OFF_FOR_NO) {
    const value = settings.find(name)?.value.trim() ?? "";
    if (value !== "no" && FALSE_WORDS.test(value)) warn(name, "has no effect", `${name}=no turns it off`);
    else if (!isWordOfSwitch(value)) warn(name, "is not yes or no", "yes is used, as by Apache");
  }
  warnSuperDigest(settings);
  const whitelist = "4lw.commands.whitelist";
  const words =
    settings
      .find(whitelist)
      ?.value.split(",")
      .map((word) => word.trim()) ?? [];
  const unknown = words.filter((word) => word !== "" && word !== "*" && !isWord(word));
  if (unknown.length === 0 || words.includes("*")) return;
  const meant = words
    .flatMap((word) => word.toLowerCase().split(/[\s;|]+/))
    .filter((word) => word === "*" || isWord(word));
  const remedy =
    meant.length === 0 ? `known are ${FOUR_LETTER_WORDS.join(",")}` : `write ${whitelist}=${meant.join(",")}`;
  warn(
    whitelist,
    `allows no ${unknown.map((word) => `"${word}"`).join(", ")}, which no command is called`,
    remedy,
  );
}

function isWord(text: string): boolean {
  return FOUR_LETTER_WORDS.some((word) => word === text);
}

/**
 * Returns a hash algorithm's output size in bytes. A trailing number in the name, as in SHA3-256, is the size
 * in bits.
 */
function hashBytes(algorithm: string): number | undefined {
  const [, bits] = /(\d{3})$/.exec(algorithm) ?? [];
  if (bits !== undefined) return Number(bits) / 8;
  return /^sha-?1?$/i.test(algorithm) ? 20 : /^md[25]$/i.test(algorithm) ? 16 : undefined;
}

/**
 * Warns if superDigest is not a hash. If it contains a plaintext password, superuser authentication always
 * fails.
 */
function warnSuperDigest(settings: Settings): void {
  const name = "DigestAuthenticationProvider.superDigest";
  const found = settings.find(name);
  const algorithm = settings.find("DigestAuthenticationProvider.digestAlg")?.value ?? "SHA1";
  const bytes = hashBytes(algorithm);
  if (found === undefined || found.value === "" || bytes === undefined) return;
  const hash = found.value.slice(found.value.indexOf(":") + 1);
  const isHash = found.value.includes(":") && Buffer.from(hash, "base64").toString("base64") === hash;
  if (isHash && Buffer.from(hash, "base64").length === bytes) return;
  settings.notices.warn(
    `${describe(name, found)}: nobody can log in by it`,
    `write <user>:<hash>, where the hash is the ${algorithm} of <user>:<password> in base64`,
  );
}
