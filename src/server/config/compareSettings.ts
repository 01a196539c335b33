import { resolve } from "node:path";
import { findCharset, isApproximatedCharset } from "../../node/jvmCharsets.ts";
import { bytesPerMebibyte, toMebibytes } from "../../util/byteSizes.ts";
import { Notice } from "../../util/zabraError.ts";
import { findProviderScheme } from "./authConfig.ts";
import { REDACTED, stripPathPrefix, type ApacheServer } from "./inspectApacheProcess.ts";
import { decodeJavaLong, parseJavaDouble, parseJavaLong } from "./javaNumberParser.ts";
import { isServerProperty } from "./jvmOptions.ts";
import type { LoadedConfig } from "./loadConfig.ts";
import { type SourcedValue } from "./settingsStore.ts";
import { findSettingSpec, getPropertyName, isNonServerSetting, type SettingSpec } from "./settingsTable.ts";
import { getJavaSecurityHint, isSecuritySetting } from "./unrecognizedSettings.ts";

/** Matches logging and tuning settings, for which a mismatch is only a warning rather than an error. */
const NONCRITICAL_SETTING_PATTERN =
  /^(jvm\.pause\.|log\.|snap(Count|SizeLimitInKb|shotSizeFactor|shot\.compression)|preAllocSize|commitLogCount|(fsync|request)\.warning|leader\.ackLogging|metricsProvider\.exportJvmInfo|(clientT|t)cpKeepAlive)/;
/**
 * JVM security properties that the comparison ignores because they restrict nothing or ZooKeeper sets them
 * itself.
 */
const IGNORED_JVM_PROPERTY_PATTERN =
  /debug$|^java\.security\.egd$|^jdk\.tls\.rejectClientInitiatedRenegotiation$/i;
/**
 * For each setting that names a Java class, a pattern that matches ZooKeeper's built-in implementations.
 * Other settings that name a class are validated at startup.
 */
const BUILT_IN_CLASSES: ReadonlyMap<string, RegExp> = new Map([
  ["zookeeper.serverCnxnFactory", /^(org\.apache\.zookeeper\.server\.)?(NIO|Netty)ServerCnxnFactory$/],
  ["zookeeper.watchManagerName", /^(org\.apache\.zookeeper\.server\.watch\.)?WatchManager(Optimized)?$/],
]);
/** The default heap size in ZooKeeper's zkEnv.sh. */
const defaultHeapBytes = 1000 * bytesPerMebibyte;

/** Result of comparing the settings of ZooKeeper and Zabra. */
export interface SettingsComparison {
  /** Number of settings that are set for ZooKeeper, Zabra or both. */
  readonly comparedCount: number;
  /**
   * Differences in security, limits or behavior are errors, and all others are warnings. Secrets are omitted.
   */
  readonly differences: readonly Notice[];
}

/**
 * Compares the settings of a running Apache ZooKeeper server with those that Zabra would start with.
 *
 * @param charsetOption The value of `--compare-charset`.
 */
export function compareSettings(
  apache: ApacheServer,
  zabra: LoadedConfig,
  charsetOption?: string,
): SettingsComparison {
  const names = new Set<string>();
  for (const { byName, properties } of [apache.settings, zabra]) {
    for (const name of byName.keys()) if (findSettingSpec(name) !== undefined) names.add(name);
    for (const name of properties.keys())
      if (isServerProperty(name)) names.add(name.replace(/^zookeeper\./, ""));
  }
  const differences = [
    ...[...names].map((name) => compareSetting(name, apache, zabra)),
    ...[...apache.settings.properties].map(([name, setting]) =>
      checkUnsupportedProperty(name, setting, zabra),
    ),
    ...[...apache.settings.properties].map(([name, setting]) => checkPlugin(name, setting)),
    ...[...apache.jaasProperties].map(([name, value]) => compareJaasProperty(name, value, zabra)),
    ...apache.jvmOptions.map(checkJavaAgent),
    compareCharset(apache.charset, zabra, charsetOption),
    compareKrb5Config(zabra),
    compareHeapLimit(apache.heapBytes, zabra.config.memoryLimit?.bytes ?? null),
  ];
  return { comparedCount: names.size, differences: differences.filter((notice) => notice !== null) };
}

function compareSetting(name: string, apache: ApacheServer, zabra: LoadedConfig): Notice | null {
  const spec = findSettingSpec(name);
  if (spec === undefined) return null;
  const property = getPropertyName(spec, name);
  const [apacheSetting, zabraSetting] = [apache.settings, zabra].map(
    ({ byName, properties }) =>
      byName.get(name) ?? (spec.kind === "cfg" ? undefined : properties.get(property)),
  );
  // A plug-in is reported by checkPlugin. Advice to configure it for Zabra too would contradict that report.
  if (apacheSetting !== undefined && isPlugin(property, apacheSetting.value)) return null;
  // Use Zabra's effective value, because a few of its defaults differ from ZooKeeper's.
  const effectiveValue = zabraSetting?.value ?? zabra.config.source.effective.get(name)?.value;
  const isSame =
    normalizeForComparison(spec, apacheSetting?.value, apache.workingDirectory) ===
    normalizeForComparison(spec, effectiveValue, process.cwd());
  if (isSame) return null;
  const formatValue = (setting: SourcedValue | undefined): string => {
    if (setting === undefined) return "the default";
    return `${spec.isSecret ? "a secret value" : setting.value} (${setting.origin})`;
  };
  const isNoncritical =
    spec.settingClass === "N" || spec.settingClass === "W" || NONCRITICAL_SETTING_PATTERN.test(name);
  let hint = `set -D${property} to the same value in java.env (SERVER_JVMFLAGS)`;
  if (apacheSetting === undefined) hint = "remove the setting, or enable it for Apache ZooKeeper first";
  else if (apacheSetting.value === REDACTED)
    hint = "the AdminServer redacts the value, so it cannot be compared; set it in zoo.cfg for both servers";
  else if (spec.kind === "cfg" || zabraSetting !== undefined) hint = "use the same value for both servers";
  const isRelative = spec.valueKind === "path" && apacheSetting?.value === zabraSetting?.value;
  return new Notice(
    isNoncritical ? "warn" : "error",
    `${name} differs: Apache ZooKeeper uses ${formatValue(apacheSetting)}, but Zabra would use ` +
      `${formatValue(zabraSetting)}`,
    isRelative ? `the path is relative, so run Zabra in ${apache.workingDirectory}` : hint,
  );
}

/** Normalizes a value so that equivalent spellings compare equal. */
function normalizeForComparison(
  spec: SettingSpec,
  rawValue: string | undefined,
  directory: string,
): string | undefined {
  if (rawValue === undefined && /^(none|-)$/.test(spec.defaultText)) return undefined;
  const value = rawValue ?? spec.defaultText;
  switch (spec.valueKind) {
    case "int":
    case "long":
    case "port":
      return String((spec.kind === "cfg" ? parseJavaLong(value) : decodeJavaLong(value)) ?? value);
    case "double":
      return String(parseJavaDouble(value) ?? value);
    case "boolean":
      return value.toLowerCase();
    case "path":
      return resolve(directory, stripPathPrefix(value));
    case "list":
      return value
        .split(",")
        .map((item) => item.trim())
        .sort()
        .join();
    case "yes":
    case "notNo":
    case "host":
    case "class":
    case "text":
    case "secret":
      return value;
  }
}

/** Reports a JVM property that Zabra cannot apply. The value is omitted because it may be a secret. */
function checkUnsupportedProperty(
  property: string,
  setting: SourcedValue,
  zabra: LoadedConfig,
): Notice | null {
  if (isServerProperty(property) || IGNORED_JVM_PROPERTY_PATTERN.test(property)) return null;
  const reason = `Apache ZooKeeper runs with ${property} (${setting.origin}), which Zabra does not apply`;
  const removalHint = "if you do not need the property, remove it from Apache ZooKeeper's JVM options";
  const hint = getJavaSecurityHint(property, setting.value);
  if (hint !== undefined) return new Notice("error", reason, `${hint}; ${removalHint}`);
  const name = /^zookeeper\.(.+)/.exec(property)?.[1];
  // Properties that are also set for Zabra were already validated when its configuration was loaded.
  if (name === undefined || zabra.properties.has(property)) return null;
  if (
    findSettingSpec(name) !== undefined ||
    isNonServerSetting(name) ||
    /^(log|root|console|tracelog)\./.test(name)
  )
    return null;
  const isImportant = isSecuritySetting(name) || /max|limit|quota|throttl/i.test(name);
  return new Notice(isImportant ? "error" : "warn", reason, removalHint);
}

/** Returns whether a property names a Java class that Zabra does not implement. */
function isPlugin(property: string, value: string): boolean {
  if (value === "") return false;
  return property.startsWith("zookeeper.authProvider.")
    ? findProviderScheme(value) === undefined
    : BUILT_IN_CLASSES.get(property)?.test(value) === false;
}

/** Reports a plug-in, even if both servers are configured with it. */
function checkPlugin(property: string, { value, origin }: SourcedValue): Notice | null {
  if (!isPlugin(property, value)) return null;
  return new Notice(
    "error",
    `Apache ZooKeeper runs with the plug-in ${value} (${origin}), which Zabra cannot load`,
    "if you do not need the plug-in, remove the setting from both servers and restart Apache ZooKeeper",
  );
}

/** Compares a property that the JAAS file refers to. Its value is omitted, as it may be a password. */
function compareJaasProperty(
  property: string,
  apacheValue: string | undefined,
  zabra: LoadedConfig,
): Notice | null {
  if (isServerProperty(property) || apacheValue === zabra.config.sasl.properties.get(property)) return null;
  return new Notice(
    "error",
    `${property} differs between the two servers and is used by the JAAS configuration`,
    apacheValue === REDACTED
      ? "the AdminServer redacts the value, so it cannot be compared; set it directly in the JAAS file"
      : `set -D${property} in java.env (SERVER_JVMFLAGS) to the value that Apache ZooKeeper uses`,
  );
}

/**
 * Compares the charsets used to decode digest credentials. A mismatch affects only non-ASCII credentials, but
 * there is no way to tell whether such credentials exist, so it is an error unless the user passes
 * `--compare-charset ignore`.
 */
function compareCharset(
  detectedCharset: string | null,
  { config }: LoadedConfig,
  charsetOption?: string,
): Notice | null {
  const isIgnored = charsetOption === "ignore";
  const createNotice = (reason: string, hint: string): Notice =>
    isIgnored
      ? new Notice("warn", reason, "ignored because of --compare-charset ignore")
      : new Notice(
          "error",
          reason,
          `${hint}, or add --compare-charset ignore if all digest user names and passwords are ASCII; see "JVM charsets" in docs/migrating.md`,
        );
  const charsetName = detectedCharset ?? (isIgnored ? undefined : charsetOption);
  if (charsetName === undefined)
    return createNotice(
      "cannot determine the charset that Apache ZooKeeper uses to decode digest credentials",
      "add --compare-charset <name>, where <name> is the file.encoding value reported by jcmd <pid> " +
        "VM.system_properties",
    );
  const apacheCharset = /^utf-?8$/i.test(charsetName) ? "UTF-8" : findCharset(charsetName)?.name;
  if (apacheCharset === undefined || isApproximatedCharset(charsetName))
    return createNotice(
      `Apache ZooKeeper's charset ${JSON.stringify(charsetName)} is unknown to Zabra or only partly supported`,
      "migrate the affected ACLs to UTF-8 and restart Apache ZooKeeper with -Dfile.encoding=UTF-8",
    );
  const zabraCharset = findCharset(config.auth.fileEncoding ?? "UTF-8")?.name ?? "UTF-8";
  if (apacheCharset === zabraCharset) return null;
  return createNotice(
    `file.encoding differs: Apache ZooKeeper uses ${apacheCharset}, but Zabra would use ${zabraCharset}`,
    `add -Dfile.encoding=${apacheCharset} to SERVER_JVMFLAGS in java.env`,
  );
}

/** Warns if KRB5_CONFIG is set, because Zabra's Kerberos library reads it but Java ignores it. */
function compareKrb5Config({ config }: LoadedConfig): Notice | null {
  const path = process.env["KRB5_CONFIG"];
  if (!path || path === "/etc/krb5.conf" || config.sasl.kerberos.krb5Config !== null) return null;
  return new Notice(
    "warn",
    `Zabra would read its Kerberos configuration from ${path} (KRB5_CONFIG), but Java ignores that variable`,
    "unset KRB5_CONFIG, or set -Djava.security.krb5.conf for both servers",
  );
}

function checkJavaAgent(option: string): Notice | null {
  if (!/^-(javaagent|agentlib|agentpath):/.test(option)) return null;
  return new Notice("warn", `Apache ZooKeeper runs with ${option.split("=")[0]}, which Zabra cannot load`);
}

function compareHeapLimit(apacheHeapBytes: number | null, zabraLimitBytes: number | null): Notice | null {
  if (apacheHeapBytes === zabraLimitBytes) return null;
  const [apacheLimit, zabraLimit] = [apacheHeapBytes, zabraLimitBytes].map((bytes) =>
    bytes === null ? "the default" : `${toMebibytes(bytes)} MB`,
  );
  return new Notice(
    apacheHeapBytes === defaultHeapBytes && zabraLimitBytes === null ? "warn" : "error",
    `the memory limit differs: Apache ZooKeeper uses ${apacheLimit}, but Zabra would use ${zabraLimit}`,
    "set the same -Xmx value in java.env (SERVER_JVMFLAGS)",
  );
}
