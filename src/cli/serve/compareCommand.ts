import { spawnSync } from "node:child_process";
import { lstatSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { findCharset, isApproximatedCharset } from "../../node/jvmCharsets.ts";
import { readUserFile } from "../../node/textFile.ts";
import { findProviderScheme } from "../../server/config/authConfig.ts";
import { decodeJavaLong, parseJavaDouble, parseJavaLong } from "../../server/config/javaNumberParser.ts";
import {
  collectSystemProperties,
  expandArgumentFiles,
  parseArgumentFile,
  parseHeapLimit,
  type JvmOptionSource,
} from "../../server/config/jvmOptionsAndEnv.ts";
import { parsePositionalArgs } from "../../server/config/defaultsAndOverrides.ts";
import type { LoadedConfig } from "../../server/config/loadConfig.ts";
import { parseJavaProperties, standardJvmProperties } from "../../server/config/propertiesFileParser.ts";
import { ConfigNotices, Settings, type SourcedValue } from "../../server/config/settingsStore.ts";
import {
  findSettingSpec,
  isServerProperty,
  getPropertyName,
  getSettingSpec,
  isNonServerSetting,
  isSettingName,
  type SettingName,
  type SettingSpec,
} from "../../server/config/settingsTable.ts";
import { getJavaSecurityHint, isSecuritySetting } from "../../server/config/unknownSettings.ts";
import { bytesPerMebibyte, toMebibytes } from "../../util/byteSizes.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import { formatNotices } from "./printConfigCommand.ts";

/**
 * Implements `--compare`: prints the differences between the settings of a running Apache ZooKeeper server
 * and Zabra's. Throws {@link ZabraError} if there is a significant difference or if the settings cannot be
 * fully determined.
 */
export async function compareConfig(
  pid: string,
  loadedConfig: LoadedConfig,
  charset?: string,
): Promise<void> {
  const apacheServer = await inspectApacheProcess(pid);
  const { comparedCount, differences } = compareSettings(apacheServer, loadedConfig, charset);
  const notices = [...apacheServer.notices, ...differences];
  process.stdout.write(formatNotices(notices));
  const summary = `compared ${comparedCount} settings with Apache ZooKeeper process ${pid} (${apacheServer.sources.join(", ")})`;
  const errorCount = notices.filter(({ level }) => level === "error").length;
  if (errorCount > 0)
    throw new ZabraError(
      `${summary}: ${errorCount} ${errorCount === 1 ? "error" : "errors"}`,
      "do not switch to Zabra until the comparison passes",
    );
  process.stdout.write(`info: ${summary}: no differences in security settings or limits\n`);
}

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
  if (!isSettingName(name)) return null;
  const spec = getSettingSpec(name);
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
  const formatValue = (setting: SourcedValue | undefined, defaultValue?: string): string => {
    if (setting === undefined)
      return defaultValue === undefined || spec.isSecret ? "the default" : `the default (${defaultValue})`;
    return `${spec.isSecret ? "a secret value" : setting.value} (${setting.origin})`;
  };
  const isNoncritical =
    spec.support === "ignored" || spec.support === "unimplemented" || NONCRITICAL_SETTING_PATTERN.test(name);
  let hint = `set -D${property} to the same value in java.env (SERVER_JVMFLAGS)`;
  if (apacheSetting === undefined) hint = "remove the setting, or enable it for Apache ZooKeeper first";
  else if (apacheSetting.value === REDACTED)
    hint = "the AdminServer redacts the value, so it cannot be compared; set it in zoo.cfg for both servers";
  else if (spec.kind === "cfg" || zabraSetting !== undefined) hint = "use the same value for both servers";
  const isRelative = spec.type === "path" && apacheSetting?.value === zabraSetting?.value;
  return new Notice(
    isNoncritical ? "warn" : "error",
    `${name} differs: Apache ZooKeeper uses ${formatValue(apacheSetting)}, but Zabra would use ` +
      formatValue(zabraSetting, effectiveValue),
    isRelative ? `the path is relative, so run Zabra in ${apache.workingDirectory}` : hint,
  );
}

/** Normalizes a value so that equivalent spellings compare equal. */
function normalizeForComparison(
  spec: SettingSpec,
  rawValue: string | undefined,
  directory: string,
): string | undefined {
  if (rawValue === undefined && /^(none|-)$/.test(spec.zooKeeperDefault)) return undefined;
  const value = rawValue ?? spec.zooKeeperDefault;
  switch (spec.type) {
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

const probeTimeoutMs = 20_000;

/**
 * Returns the default charset of a running JVM, or null if it cannot be determined. Runs the same `java`
 * binary with the same locale variables, because the variables alone are unreliable: the locale may not be
 * installed, and Java 18 and later default to UTF-8.
 *
 * @param environment The JVM's environment variables, as `name=value`.
 * @param options `-Dfile.encoding=COMPAT`, if the JVM was started with that option.
 */
function probeJvmCharset(
  pid: string,
  environment: readonly string[],
  options: readonly string[],
): string | null {
  const procDir = `/proc/${pid}`;
  try {
    const javaPath = readlinkSync(`${procDir}/exe`);
    // Never run another user's binary. Also skip a JVM in a container, whose binary and locales differ from
    // those visible to this process.
    const canProbe =
      statSync(procDir).uid === process.getuid?.() &&
      [0, process.getuid()].includes(statSync(javaPath).uid) &&
      // Check again to avoid a race in which the process changes its user and executable.
      readlinkSync(`${procDir}/exe`) === javaPath &&
      ["ns/mnt", "root"].every(
        (name) => readlinkSync(`${procDir}/${name}`) === readlinkSync(`/proc/self/${name}`),
      );
    // If the executable has been replaced, its name ends in " (deleted)".
    if (!canProbe || basename(javaPath) !== "java") return null;
    const localeVariables = environment.flatMap((entry) => {
      const match = /^(LANG|LC_\w+|LOCPATH)=(.*)$/s.exec(entry);
      return match === null ? [] : [[match[1], match[2]] as const];
    });
    const { stderr } = spawnSync(
      javaPath,
      ["-Xmx32m", "-XX:-UsePerfData", ...options, "-XshowSettings:properties", "-version"],
      { env: Object.fromEntries(localeVariables), encoding: "latin1", timeout: probeTimeoutMs },
    );
    return /^\s*file\.encoding = (\S+)$/m.exec(stderr)?.[1] ?? null;
  } catch {
    return null;
  }
}

/** The configuration that a running Apache ZooKeeper server was started with. */
export interface ApacheServer {
  readonly settings: Settings;
  /** Base directory for relative paths in the settings. */
  readonly workingDirectory: string;
  readonly jvmOptions: readonly string[];
  readonly heapBytes: number | null;
  /** The JVM's default charset, or null if it cannot be determined. */
  readonly charset: string | null;
  /** Values of the system properties referenced by the JAAS file or its path. May include secrets. */
  readonly jaasProperties: ReadonlyMap<string, string | undefined>;
  /** Where the settings were read from, such as the command line or a file path. */
  readonly sources: readonly string[];
  /**
   * Problems encountered while reading the settings. If any is an error, `settings` may not match the running
   * server.
   */
  readonly notices: readonly Notice[];
}

const MAIN_CLASS_PATTERN = /^org\.apache\.zookeeper\.server\.(quorum\.QuorumPeerMain|ZooKeeperServerMain)$/;
/** Properties that ZooKeeper itself sets for `secureClientPort`, `ssl.crl` and `ssl.ocsp`. */
const DERIVED_PROPERTY_PATTERN =
  /^zookeeper\.authProvider\.x509$|\.(checkRevocation|enableCRLDP|enableStatusRequestExtension)$/;
/** Matches the JAR of ZooKeeper 3.6 to 3.9.6, which have multiRead but do not limit it. */
const UNLIMITED_MULTI_READ_JAR_PATTERN = /\bzookeeper-3\.([6-8]\.|9\.[0-6](?!\d))[^/:]*\.jar/;
const UNLIMITED_MULTI_READ: ReadonlyMap<SettingName, string> = new Map([
  ["multiRead.maxOps", "0"],
  ["multiRead.maxResponseBytes", "0"],
]);
const APACHE_3_10_JAR_PATTERN = /\bzookeeper-3\.10\.[^/:]*\.jar/;
/** Defaults that changed in ZooKeeper 3.10. Zabra keeps the 3.9 defaults. */
const APACHE_3_10_DEFAULTS: ReadonlyMap<SettingName, string> = new Map([
  ["znode.container.maxNeverUsedIntervalMs", "300000"],
  ["admin.enableServer", "false"],
  ["ssl.quorum.allowReverseDnsLookup", "false"],
]);
const adminRequestTimeoutMs = 5000;
/** Maximum number of symbolic links that Linux follows when resolving a path. */
const maxSymlinks = 40;
/** USER_HZ, the unit of times in /proc on every Linux architecture that Node supports. */
const clockTicksPerSecond = 100;

/** The placeholder that the AdminServer returns instead of a secret. */
export const REDACTED = "***";

/**
 * Reads the settings of a local JVM from /proc, from the files that the JVM was started with, and from its
 * AdminServer, without signaling or modifying the process. Throws {@link ZabraError} if the process cannot be
 * inspected or is not a ZooKeeper server.
 */
export async function inspectApacheProcess(pid: string): Promise<ApacheServer> {
  const jvm = new JvmProcess(pid);
  const commandLine = expandArgumentFiles(jvm.readProcList("cmdline").slice(1), (file) =>
    jvm.readStartupFile(file),
  );
  const mainClassIndex = commandLine.findIndex((arg) => MAIN_CLASS_PATTERN.test(arg));
  if (mainClassIndex === -1)
    throw new ZabraError(
      `--compare ${pid}: this process is not an Apache ZooKeeper server`,
      "pass the PID of a running JVM whose main class is QuorumPeerMain or ZooKeeperServerMain",
    );
  const optionSources: JvmOptionSource[] = [
    jvm.readOptions("JAVA_TOOL_OPTIONS"),
    jvm.readOptions("JDK_JAVA_OPTIONS"),
    { origin: "the command line", args: commandLine.slice(0, mainClassIndex) },
    jvm.readOptions("_JAVA_OPTIONS"),
  ];
  // Notices about how Zabra treats JVM options do not apply to the inspected JVM, so they are discarded.
  const discardedNotices = new ConfigNotices();
  const settings = new Settings(collectSystemProperties(optionSources, discardedNotices), discardedNotices);
  const args = commandLine.slice(mainClassIndex + 1);
  if (args.length === 1) applyConfigFile(settings, args[0], jvm.readStartupFile(args[0], "latin1"));
  else for (const { key, ...setting } of parsePositionalArgs(args)) settings.byName.set(key, setting);
  const sources = ["command line", "environment", ...jvm.startupFiles];
  // A wildcard classpath does not include the JAR's name, but the JVM keeps the JAR open.
  const jarCandidates = [...commandLine, ...jvm.listOpenFiles()];
  const hasJar = (pattern: RegExp): boolean => jarCandidates.some((text) => pattern.test(text));
  const isVersion310 = hasJar(APACHE_3_10_JAR_PATTERN);
  if (
    settings.getBoolean("admin.enableServer", !isVersion310) &&
    (await applyAdminProperties(settings, commandLine.slice(mainClassIndex).join(" "), jvm.notices))
  )
    sources.push("AdminServer");
  if (hasJar(UNLIMITED_MULTI_READ_JAR_PATTERN))
    applyDefaults(settings, UNLIMITED_MULTI_READ, "no limit before 3.9.7");
  if (isVersion310) applyDefaults(settings, APACHE_3_10_DEFAULTS, "the 3.10 default");
  const jaasProperties = readJaasProperties(jvm, settings);
  const encoding = settings.properties.get("file.encoding")?.value;
  // With COMPAT, Java 18 and later take the charset from the locale.
  const compatOptions = encoding === "COMPAT" ? ["-Dfile.encoding=COMPAT"] : [];
  const hasExplicitEncoding = encoding !== undefined && compatOptions.length === 0;
  return {
    settings,
    charset: hasExplicitEncoding
      ? encoding
      : probeJvmCharset(pid, jvm.readProcList("environ"), compatOptions),
    workingDirectory: jvm.workingDirectory,
    jvmOptions: optionSources.flatMap(({ args: jvmArgs }) => jvmArgs),
    heapBytes: parseHeapLimit(optionSources, discardedNotices)?.bytes ?? null,
    jaasProperties,
    sources,
    notices: jvm.notices.getAll(),
  };
}

/** Strips the `=` and `file:` prefixes that Java allows in the path of a JAAS file. */
export function stripPathPrefix(value: string): string {
  return value.replace(/^=?(file:(\/\/)?)?/, "");
}

function readJaasProperties(jvm: JvmProcess, settings: Settings): Map<string, string | undefined> {
  const usedProperties = new Map<string, string | undefined>();
  const expand = (text: string): string =>
    text.replace(/\$\{([^${}]+)\}/g, (reference, name: string) => {
      if (name === "/") return name;
      // This command runs as the same user as the JVM, so built-in properties other than user.dir have the
      // same values in both processes.
      const builtInValue = name === "user.dir" ? jvm.workingDirectory : standardJvmProperties.get(name)?.();
      usedProperties.set(name, settings.properties.get(name)?.value ?? builtInValue);
      return usedProperties.get(name) ?? reference;
    });
  const file = settings.getNonEmptyString("java.security.auth.login.config");
  if (file !== undefined) expand(jvm.readStartupFile(stripPathPrefix(expand(file))));
  return usedProperties;
}

function applyDefaults(settings: Settings, defaults: ReadonlyMap<SettingName, string>, origin: string): void {
  const hasQuorumTls = settings.find("ssl.quorum.keyStore.location") !== undefined;
  for (const [name, value] of defaults)
    if (settings.find(name) === undefined && (hasQuorumTls || !name.startsWith("ssl.")))
      settings.properties.set(getPropertyName(getSettingSpec(name)), { value, origin });
}

/**
 * Applies zoo.cfg exactly as `QuorumPeerConfig.parseProperties` does, without Zabra's automatic fixes for
 * common mistakes.
 */
function applyConfigFile(settings: Settings, file: string, text: string): void {
  for (const entry of parseJavaProperties(text)) {
    const key = entry.key.trim();
    const setting = { value: entry.value.trim(), origin: `${file} line ${entry.line}` };
    if (findSettingSpec(key)?.kind.startsWith("cfg") === true) settings.byName.set(key, setting);
    else settings.properties.set(`zookeeper.${key}`, setting);
  }
}

/**
 * Replaces the system properties with those reported by the AdminServer, which include properties set
 * programmatically. Returns false if the AdminServer is unavailable.
 */
async function applyAdminProperties(
  settings: Settings,
  javaCommand: string,
  notices: ConfigNotices,
): Promise<boolean> {
  const address = settings
    .getString("admin.serverAddress", "0.0.0.0")
    .replace(/^(0\.0\.0\.0|::|)$/, "127.0.0.1");
  const host = /^[^[].*:|^:/.test(address) ? `[${address}]` : address;
  const path = settings.getString("admin.commandURL");
  const url = `http://${host}:${settings.getInt("admin.serverPort")}${path}/system_properties`;
  let reportedProperties: Map<string, unknown>;
  try {
    const response = await fetch(url, {
      redirect: "error",
      signal: AbortSignal.timeout(adminRequestTimeoutMs),
    });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    reportedProperties = new Map(Object.entries(Object(await response.json().catch(() => null))));
    if (reportedProperties.get("sun.java.command") !== javaCommand)
      throw new Error("the response came from a different process");
  } catch (error) {
    const cause = getErrorMessage(Object(error).cause ?? error);
    notices.warn(`cannot read ${url} (${cause}), so properties set by Java code are not compared`);
    return false;
  }
  const optionProperties = new Map<string, SourcedValue>(settings.properties);
  settings.properties.clear();
  for (const [name, value] of reportedProperties) {
    const existingSetting = optionProperties.get(name);
    if (typeof value !== "string" || (existingSetting === undefined && DERIVED_PROPERTY_PATTERN.test(name)))
      continue;
    const isConfirmed =
      existingSetting !== undefined && (value === existingSetting.value || value === REDACTED);
    settings.properties.set(name, isConfirmed ? existingSetting : { value, origin: "system_properties" });
  }
  return true;
}

/**
 * Inspects a process through /proc. Files are read through `/proc/<pid>/root`, so processes in containers are
 * supported.
 */
class JvmProcess {
  readonly notices = new ConfigNotices();
  /** Files that {@link readStartupFile} has read. */
  readonly startupFiles: string[] = [];
  readonly workingDirectory: string;
  readonly #pid: string;
  readonly #startTimeMs: number;

  constructor(pid: string) {
    if (!/^\d+$/.test(pid))
      throw new ZabraError(
        `--compare: ${JSON.stringify(pid)} is not a process ID`,
        "pass the PID of a running Apache ZooKeeper server (to list them, run pgrep -af QuorumPeerMain)",
      );
    if (process.platform !== "linux")
      throw new ZabraError(
        "--compare requires Linux because it reads the JVM's options from /proc; nothing was compared",
        "manually compare the output of zabra --print-config with zoo.cfg and with the output of jcmd " +
          `${pid} VM.system_properties`,
      );
    this.#pid = pid;
    this.workingDirectory = this.#accessProcEntry("cwd", (path) => readlinkSync(path));
    const startTicks = Number(this.#readProcFile("stat").split(") ").at(-1)?.split(" ")[19]);
    const bootTimeSeconds = Number(/^btime (\d+)/m.exec(readFileSync("/proc/stat", "utf8"))?.[1]);
    // /proc/stat rounds the boot time down to a whole second, so add one second to get an upper bound.
    this.#startTimeMs = (bootTimeSeconds + 1 + startTicks / clockTicksPerSecond) * 1000;
  }

  readProcList(name: "cmdline" | "environ"): string[] {
    return this.#readProcFile(name).replace(/\0$/, "").split("\0");
  }

  listOpenFiles(): string[] {
    const directory = `/proc/${this.#pid}/fd`;
    return readdirSync(directory).flatMap((fd) => {
      try {
        return [readlinkSync(`${directory}/${fd}`)];
      } catch {
        // The descriptor was closed after the directory was listed.
        return [];
      }
    });
  }

  /** Returns the options from an environment variable that the JVM reads automatically. */
  readOptions(variable: string): JvmOptionSource {
    const entry = this.readProcList("environ").find((candidate) => candidate.startsWith(`${variable}=`));
    // Quotes work as in an argument file, but backslashes and # are ordinary characters.
    const text = (entry?.slice(variable.length + 1) ?? "").replace(/"[^"]*"|'[^']*'|#/g, (part) =>
      part === "#" ? '"#"' : part.replaceAll("\\", "\\\\"),
    );
    const args = expandArgumentFiles(parseArgumentFile(text), (file) => this.readStartupFile(file));
    return { origin: variable, args };
  }

  /** Reads a file that the JVM read at startup. Records an error if the file may have changed since then. */
  readStartupFile(name: string, encoding: BufferEncoding = "utf8"): string {
    const file = resolve(this.workingDirectory, name);
    const hint = "restart Apache ZooKeeper and compare again";
    try {
      const path = this.#resolvePath(
        isAbsolute(name) ? name : `${this.workingDirectory}/${name}`,
        (changedPath) =>
          this.notices.error(
            `${changedPath} changed after the JVM started, so the values in use are unknown`,
            hint,
          ),
      );
      this.startupFiles.push(file);
      return readUserFile(path).toString(encoding);
    } catch (error) {
      throw new ZabraError(
        `--compare ${this.#pid}: cannot read ${file}, which the process was started with ` +
          `(${getErrorCode(error)})`,
        `restore the file, or ${hint}`,
      );
    }
  }

  /**
   * Resolves a path as the process would, and returns its location under /proc. Calls `onChanged` for each
   * path component (file, directory or symbolic link) that was modified or replaced after the process
   * started.
   */
  #resolvePath(path: string, onChanged: (path: string) => void): string {
    const root = `/proc/${this.#pid}/root`;
    const segments = path.split("/");
    let currentPath = "/";
    let linkCount = 0;
    for (let segment = segments.shift(); segment !== undefined; segment = segments.shift()) {
      currentPath = join(currentPath, segment);
      if (/^\.{0,2}$/.test(segment)) continue;
      const stats = lstatSync(root + currentPath);
      // Adding an entry updates both a directory's mtime and its ctime. Moving the directory updates only its
      // ctime.
      const isEntryChange =
        stats.isDirectory() &&
        (stats.ctimeMs <= stats.mtimeMs ||
          statSync(root + dirname(currentPath)).mtimeMs <= this.#startTimeMs);
      // Unlike mtime, ctime also detects a file that was moved into place.
      if (!(stats.ctimeMs <= this.#startTimeMs) && !isEntryChange) onChanged(currentPath);
      if (!stats.isSymbolicLink()) continue;
      if (++linkCount > maxSymlinks)
        throw Object.assign(new Error("too many symbolic links"), { code: "ELOOP" });
      const target = readlinkSync(root + currentPath);
      segments.unshift(...target.split("/"));
      currentPath = isAbsolute(target) ? "/" : dirname(currentPath);
    }
    return root + currentPath;
  }

  #readProcFile(name: string): string {
    return this.#accessProcEntry(name, (path) => readFileSync(path, "utf8"));
  }

  #accessProcEntry(name: string, read: (path: string) => string): string {
    try {
      return read(`/proc/${this.#pid}/${name}`);
    } catch (error) {
      const code = getErrorCode(error);
      throw code === "ENOENT" || code === "ESRCH"
        ? new ZabraError(
            `--compare ${this.#pid}: no such process`,
            "run --compare while Apache ZooKeeper is running",
          )
        : new ZabraError(
            `--compare ${this.#pid}: cannot inspect the process (${code})`,
            "run this command as the user that runs Apache ZooKeeper",
          );
    }
  }
}
