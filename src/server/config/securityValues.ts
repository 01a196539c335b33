import type { MessageParts } from "../../util/zabraError.ts";
import { findProviderScheme, supportedProviderHint } from "./authConfig.ts";
import { checkValueFormat, type Settings } from "./settingsStore.ts";
import { findSettingSpec, isServerProperty, type SettingSpec } from "./settingsTable.ts";
import { getExplicitSettings, isBooleanLike, TRUTHY_PATTERN } from "./settingValidation.ts";
import { isSecuritySetting } from "./unknownSettings.ts";

/**
 * Throws {@link ZabraError} if a security setting has an invalid value, even if its feature is not in use.
 *
 * DIFFERS: ZooKeeper reads an invalid boolean as false and ignores an invalid digest or provider class, so it
 * starts with less protection than the operator intended.
 */
export function checkSecurityValues(settings: Settings): void {
  for (const { name, spec, setting } of getExplicitSettings(settings)) {
    if (spec.support !== "supported" || !isSecuritySetting(name)) continue;
    const problem = findProblem(settings, spec, setting.value);
    if (problem !== null) throw settings.createError(name, ...problem);
  }
}

function findProblem(settings: Settings, { name, type }: SettingSpec, value: string): MessageParts | null {
  if (type === "boolean" && checkValueFormat(type, value, true) !== null) {
    const isClear = value !== "" && isBooleanLike(value);
    const choice = isClear ? String(TRUTHY_PATTERN.test(value)) : `true or ${name}=false`;
    return ["must be true or false", `set ${name}=${choice}`];
  }
  if (type === "yes" && !isBooleanLike(value.trim())) return ["must be yes or no", `set ${name}=no`];
  if (name.endsWith(".clientAuth") && !/^(need|want|none|)$/i.test(value))
    return ["must be need, want or none", `to require client certificates, set ${name}=need`];
  if (name === "SASLAuthenticationProvider.superPassword" && value === "")
    return ["an empty password lets anyone authenticate as the superuser", "set a password"];
  if (name === "DigestAuthenticationProvider.superDigest") return checkSuperDigest(settings, value);
  if (name === "authProvider.X" && isMisspelledProvider(value))
    return ["no such authentication provider", supportedProviderHint];
  return null;
}

/** Other unknown classes are the plugins of distributions, which only cause a warning. */
function isMisspelledProvider(className: string): boolean {
  return findProviderScheme(className) === undefined && /^org\.apache\.zookeeper\.|^\w+$/i.test(className);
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

/** Checks that superDigest is a hash, and not a plaintext password. */
function checkSuperDigest(settings: Settings, value: string): MessageParts | null {
  const algorithm = settings.getString("DigestAuthenticationProvider.digestAlg");
  const hashSizeBytes = getHashSizeBytes(algorithm);
  if (value === "" || hashSizeBytes === undefined) return null;
  const hash = value.slice(value.indexOf(":") + 1);
  const isHash = value.includes(":") && Buffer.from(hash, "base64").toString("base64") === hash;
  if (isHash && Buffer.from(hash, "base64").length === hashSizeBytes) return null;
  return [
    "invalid digest, so superuser authentication would always fail",
    `use <user>:<hash>, where <hash> is the base64-encoded ${algorithm} hash of <user>:<password>`,
  ];
}

/** Matches the security properties that Java clients read too. */
const CLIENT_PROPERTY_PATTERN = /^(java\.security\.|zookeeper\.ssl\.(?!quorum\.|clientAuth$))/;

/**
 * Returns true if an option in a shared variable, such as JAVA_TOOL_OPTIONS, must stop startup rather than be
 * ignored if it causes an error: a security option or listen address that cannot be meant for a client.
 */
export function isRequiredOption(arg: string): boolean {
  const [, property = "", value = ""] = /^-D([^=]+)=?(.*)$/s.exec(arg) ?? [];
  const spec = findSettingSpec(property.replace(/^zookeeper\./, ""));
  if (spec === undefined || !isServerProperty(property)) return false;
  if (!isSecuritySetting(property)) return spec.type === "host";
  return !CLIENT_PROPERTY_PATTERN.test(property) || checkValueFormat(spec.type, value, true) !== null;
}
