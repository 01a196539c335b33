import { basename } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { assertDecodableOutsideComments, isPresent, readTextFile } from "../../node/textFile.ts";
import { bytesPerMebibyte, toMebibytes } from "../../util/byteSizes.ts";
import { normalizeName } from "../../util/similarNames.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getTotalMemoryBytes, type MemoryLimit } from "../runtime/limits/memoryMonitor.ts";
import { isNodeHeapSizeSet } from "../runtime/limits/v8HeapLimit.ts";
import type { ConfigInput } from "./defaultsAndOverrides.ts";
import { readOptionsFiles, type OptionsFiles } from "./optionsFiles.ts";
import type { ConfigNotices, Settings, SourcedValue, Environment } from "./settingsStore.ts";
import {
  findSettingSpec,
  getSettingSpec,
  isNonServerSetting,
  isServerProperty,
  isSettingName,
  SETTING_SPECS,
  type SettingName,
} from "./settingsTable.ts";
import { isSecuritySetting } from "./unknownSettings.ts";

/**
 * Environment variables shared with other Java programs: Kafka's heap options, and three that the JVM itself
 * reads.
 */
const JVM_VARIABLES = ["KAFKA_HEAP_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
/** Variables that zkServer.sh passes to the server, in this order. */
const SERVER_VARIABLES = ["SERVER_JVMFLAGS", "JVMFLAGS"];
/** Variables that the start scripts convert to -Xmx, in MB. */
const HEAP_VARIABLES = ["ZK_SERVER_HEAP", "ZOO_HEAP_SIZE"];
/** Variables that apply only to clients. */
const CLIENT_VARIABLES = new Set(["CLIENT_JVMFLAGS", "ZK_CLIENT_HEAP", "NODE_OPTIONS"]);

/**
 * Returns all sources of -D options, from lowest to highest precedence:
 *
 * - the container image's defaults
 * - variables read by every JVM
 * - the variables that the start scripts convert to -Xmx
 * - the files that zkServer.sh sources (if it has already sourced them, their variables are in the
 *   environment)
 * - the zkServer.sh variables
 * - the variables of Kafka's start script, if the image's entry point selected them
 * - the command-line arguments
 *
 * Warns about options in variables that no script passes to the server, and suggests where to put them.
 */
export function collectOptionSources(
  input: ConfigInput,
  notices: ConfigNotices,
): { readonly sources: JvmOptionSource[]; readonly optionsFiles: OptionsFiles } {
  const { file, env = {}, defines = [], definesOrigin = "the arguments" } = input;
  const optionsFiles = readOptionsFiles(input, [...JVM_VARIABLES, ...SERVER_VARIABLES], notices);
  const imageVariables = env["ZABRA_IMAGE_OPTION_VARIABLES"]?.match(/\S+/g)?.slice() ?? [];
  const sharedVariables = getSharedVariables(file).filter((name) => !imageVariables.includes(name));
  const sharedSources = sharedVariables.map((name) => {
    const { args } = createOptionSource(name, env[name]);
    // Drop memory options meant for other programs, as ZooKeeper's scripts would override them with their own
    // -Xmx.
    const isForServer = name.startsWith("KAFKA_") && isKafkaConfig(file);
    const retainedArgs = isForServer ? args : args.filter((arg) => !isMemoryOption(arg));
    return { origin: name, args: retainedArgs, isShared: true };
  });
  const sources = [
    createOptionSource("the image's defaults", env["ZABRA_IMAGE_DEFAULTS"]),
    ...sharedSources,
    ...HEAP_VARIABLES.flatMap((name) => getHeapSources(env[name], name)),
    ...optionsFiles.appliedVariables.flatMap((variables) => getFileSources(variables, optionsFiles)),
    ...getAutocreateSources(env["ZOO_DATADIR_AUTOCREATE_DISABLE"], "ZOO_DATADIR_AUTOCREATE_DISABLE"),
    ...[...SERVER_VARIABLES, ...imageVariables].flatMap((name) =>
      splitByOrigin(env[name], (arg) => optionsFiles.findOrigin(arg) ?? name),
    ),
    { origin: definesOrigin, args: defines },
  ].map((source: JvmOptionSource) => expandSourceArgumentFiles(source, notices));
  warnAboutIgnoredVariables(env, [...SERVER_VARIABLES, ...imageVariables], sources, notices);
  if (input.isReadOnly !== true) {
    rejectComments(sources);
    rejectMalformedOptions(sources);
  }
  const isRetained = (arg: string): boolean => !isNodeHeapSizeSet(env) || !isMemoryOption(arg);
  return {
    sources: sources.map((source) => ({ ...source, args: source.args.filter(isRetained) })),
    optionsFiles,
  };
}

/** Throws for a comment in a variable, whose options would apply. The JVM rejects it too. */
function rejectComments(sources: readonly JvmOptionSource[]): void {
  const source = sources.find(({ args }) => args.some((arg) => arg.startsWith("#")));
  if (source === undefined) return;
  const subject = / line \d+$/.test(source.origin) ? "the value that is assigned here" : "the value";
  throw new ZabraError(
    `${source.origin}: ${subject} has a word that starts with #, which does not comment out the options after it`,
    "delete the comment, or write it outside the value",
  );
}

/** Throws if a security property is not at the start of its own `-D` option, so that it would be ignored. */
function rejectMalformedOptions(sources: readonly JvmOptionSource[]): void {
  for (const { origin, args } of sources)
    for (const arg of args)
      for (const [, property] of arg.matchAll(
        /(?<!^-D)(?:^|(?<=\W[Dd]?|^[Dd]))((?:zookeeper|java)\.[\w.-]{1,200})=/g,
      ))
        if (isServerProperty(property) && isSecuritySetting(property))
          throw new ZabraError(
            `${origin}: the option that sets ${property} is malformed, so it would be ignored`,
            `write it as -D${property}=<value>, with a space before it and only plain quotes around it`,
          );
}

/**
 * Expands `@file` arguments. An unreadable file aborts startup. A missing file only causes a warning if the
 * source is shared with other Java programs.
 */
function expandSourceArgumentFiles(source: JvmOptionSource, notices: ConfigNotices): JvmOptionSource {
  const args = expandArgumentFiles(source.args, (file) => {
    try {
      return assertDecodableOutsideComments(readTextFile(file));
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
      const prefixedError = error.withPrefix(`${source.origin}: the argument file ${file} `);
      if (source.isShared !== true || isPresent(file)) throw prefixedError;
      notices.warn(prefixedError.message);
      return "";
    }
  });
  const isForOtherProgram = (arg: string): boolean =>
    source.isShared === true && isMemoryOption(arg) && !source.args.includes(arg);
  return { ...source, args: args.filter((arg) => !isForOtherProgram(arg)) };
}

/**
 * Returns the names of the environment variables that hold generic JVM options. Kafka's start script also
 * passes KAFKA_OPTS to the ZooKeeper server that it starts with zookeeper.properties.
 */
export function getSharedVariables(file: string | undefined): readonly string[] {
  return isKafkaConfig(file) ? [...JVM_VARIABLES, "KAFKA_OPTS"] : JVM_VARIABLES;
}

function isKafkaConfig(file: string | undefined): boolean {
  return file !== undefined && basename(file) === "zookeeper.properties";
}

function createOptionSource(origin: string, text: string | undefined): JvmOptionSource {
  return { origin, args: splitOptions(text ?? "") };
}

/** Converts ZOO_DATADIR_AUTOCREATE_DISABLE to a system property, as ZooKeeper's start script does. */
function getAutocreateSources(value: string | undefined, origin: string): JvmOptionSource[] {
  return value ? [{ origin, args: ["-Dzookeeper.datadir.autocreate=false"] }] : [];
}

/**
 * Returns the -Xmx option that the start script derives from a size in MB. A size with an explicit unit is
 * also accepted.
 */
function getHeapSources(value: string | undefined, origin: string): JvmOptionSource[] {
  if (!value) return [];
  const size = value.trim().replace(/^-Xmx/, "");
  return [{ origin, args: [/^\d+$/.test(size) && size === value.trim() ? `-Xmx${size}m` : `-Xmx${size}`] }];
}

/** Returns the options in the variables that one options file has set. */
function getFileSources(
  variables: ReadonlyMap<string, string>,
  { findOrigin, findAssignment }: OptionsFiles,
): JvmOptionSource[] {
  const autocreate = "ZOO_DATADIR_AUTOCREATE_DISABLE";
  return [
    ...HEAP_VARIABLES.flatMap((name) => getHeapSources(variables.get(name), findAssignment(name))),
    ...getAutocreateSources(variables.get(autocreate), findAssignment(autocreate)),
    ...[...JVM_VARIABLES, ...SERVER_VARIABLES].flatMap((name) =>
      splitByOrigin(variables.get(name), (arg) => findOrigin(arg) ?? findAssignment(name)),
    ),
  ];
}

/** Splits a variable into one source for each run of options that have the same origin. */
function splitByOrigin(text: string | undefined, getOrigin: (arg: string) => string): JvmOptionSource[] {
  const sources: { origin: string; args: string[] }[] = [];
  for (const arg of splitOptions(text ?? "")) {
    const origin = getOrigin(arg);
    const last = sources.at(-1);
    if (last?.origin === origin) last.args.push(arg);
    else sources.push({ origin, args: [arg] });
  }
  return sources;
}

/**
 * Warns about server options in variables that belong to other products and container images, such as
 * SOLR_OPTS. ZooKeeper's scripts do not read those variables, but the options may be intended for this
 * server.
 */
function warnAboutIgnoredVariables(
  env: Environment,
  serverVariables: readonly string[],
  sources: readonly JvmOptionSource[],
  notices: ConfigNotices,
): void {
  const usedVariables = new Set([...serverVariables, ...sources.map(({ origin }) => origin)]);
  const definedProperties = new Set(sources.flatMap(({ args }) => args.map(parsePropertyName)));
  for (const [variable, text = ""] of Object.entries(env)) {
    if (!/OPT|FLAGS|ARGS/.test(variable) || usedVariables.has(variable) || CLIENT_VARIABLES.has(variable))
      continue;
    const names = splitShellArgs(text)
      .map(parsePropertyName)
      .filter((name) => name !== "" && isServerProperty(name) && !definedProperties.has(name));
    if (names.length === 0) continue;
    notices.warn(
      `the server does not read ${variable}, so ${names.map((name) => `-D${name}`).join(" ")} has no effect`,
      "if the option is intended for this server, move it to SERVER_JVMFLAGS",
    );
  }
}

/** System properties from `-Dname=value` options, keyed by full name. The last option for a name wins. */
type SystemProperties = Map<string, SourcedValue>;

/** Options from a single source, such as the command line or SERVER_JVMFLAGS. */
export interface JvmOptionSource {
  readonly origin: string;
  readonly args: readonly string[];
  /**
   * True if other Java programs also read this source, in which case options unrelated to ZooKeeper are
   * ignored.
   */
  readonly isShared?: boolean;
}

/**
 * Splits a variable into JVM options. A quoted group of options is also split, because Docker Compose and
 * other tools that bypass the shell leave the quotes in place.
 */
export function splitOptions(text: string): string[] {
  return splitShellArgs(text).flatMap((arg) => (/^-\S+\s+-[DX]/.test(arg) ? splitShellArgs(arg) : [arg]));
}

/** Matches the launcher's options other than -D. Any other word may be part of a mistyped password. */
const JVM_OPTION_PATTERN =
  /^-(X|(javaagent|agentlib|agentpath):|-(add|enable|illegal)-|(server|client|d64|cp|classpath|verbose|showversion|[ed]s?a|(en|dis)able(system)?assertions)(:|$))/;

/**
 * Collects the -D options from all sources, with later sources taking precedence. Warns about options that
 * have no effect.
 */
export function collectSystemProperties(
  sources: readonly JvmOptionSource[],
  notices: ConfigNotices,
): SystemProperties {
  const properties: SystemProperties = new Map();
  for (const { origin, args, isShared = false } of sources) {
    const otherOptions: string[] = [];
    const appliedOptions: string[] = [];
    for (const [index, arg] of args.entries()) {
      // A colon or a space that was typed instead of `=` would make the value part of the name.
      const match = /^-D([^=]+)(?:=([\s\S]*))?$/.exec(arg.replace(/^(-D[^=:\s]*[:\s])[^=]+/, "$1…"));
      if (match === null) {
        if (JVM_OPTION_PATTERN.test(arg)) otherOptions.push(arg);
        else if (!isShared)
          notices.warn(
            `${origin}: ignoring word ${index + 1}, which is not a JVM option`,
            "check the spaces and quotes around it",
          );
      } else if (!isShared || isServerProperty(match[1]) || match[1] === "file.encoding") {
        properties.set(match[1], { value: match[2] ?? "", origin: `-D${match[1]} in ${origin}` });
        appliedOptions.push(`-D${match[1]}`);
      } else if (
        match[1].startsWith("zookeeper.") &&
        !isNonServerSetting(match[1].slice(10)) &&
        isSecuritySetting(match[1])
      )
        notices.warn(`${origin}: -D${match[1]} is not a server setting and has no effect`);
    }
    if (isShared && appliedOptions.length > 0)
      notices.info(`${origin}: applying ${appliedOptions.join(" ")} to this server, as a JVM would`);
    for (const arg of otherOptions.filter(isMetricsAgent))
      notices.warn(
        `${origin}: ${redactOptionValue(arg)} has no effect because Zabra does not run on a JVM`,
        getMetricsHint(arg),
      );
    const ignoredOptions = otherOptions.filter((arg) => !isMemoryOption(arg) && !isMetricsAgent(arg));
    if (!isShared && ignoredOptions.length > 0)
      notices.warn(`${origin}: ignoring JVM options ${ignoredOptions.map(redactOptionValue).join(" ")}`);
  }
  if ([...properties.keys()].some((name) => name.startsWith("com.sun.management.jmxremote"))) {
    notices.warn("JMX properties have no effect because Zabra does not run on a JVM", getMetricsHint(""));
  }
  return properties;
}

/** Returns true if the option loads a Java agent that exports JMX metrics, such as jmx_exporter. */
function isMetricsAgent(arg: string): boolean {
  return /^-javaagent:.*(jmx|prometheus|jolokia)/i.test(arg);
}

/**
 * Returns advice on exporting metrics from Zabra, reusing the port from a jmx_exporter option of the form
 * `=[host:]port:rules.yaml`.
 */
export function getMetricsHint(agentOption: string): string {
  const [, port = "7000"] = /=(?:[^=]*:)?(\d{1,5}):[^:]*$/.exec(agentOption) ?? [];
  return (
    "for Prometheus, set " +
    "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider and " +
    `metricsProvider.httpPort=${port} in zoo.cfg`
  );
}

/**
 * Redacts everything after `=`, which may contain a password if the option is a Java agent or a property that
 * is missing its `-D`.
 */
function redactOptionValue(arg: string): string {
  return arg.startsWith("-XX:") ? arg : arg.replace(/=[\s\S]*$/, "=…");
}

/** Returns true if the JVM option sets a memory size. */
export function isMemoryOption(arg: string): boolean {
  return /^-X(m[sxn]|ss|X:(Max|Min|Initial)(RAM|Heap))/.test(arg);
}

const ESCAPES: Readonly<Record<string, string | undefined>> = { n: "\n", r: "\r", t: "\t", f: "\f" };

/**
 * Splits a `java` launcher argument file into options. Quotes preserve whitespace and are implicitly closed
 * at the end of the line. A backslash is an escape character only inside quotes, where it can also continue a
 * line.
 */
export function parseArgumentFile(text: string): string[] {
  const options = [""];
  let quote = "";
  for (let index = 0; index < text.length; index++) {
    let char = text[index];
    if ((quote === "" ? " \t\f\r\n#" : "\r\n").includes(char)) {
      if (char === "#") while (index < text.length && !"\r\n".includes(text[index])) index++;
      quote = "";
      options.push("");
    } else if (char === quote) quote = "";
    else if (quote === "" && "\"'".includes(char)) quote = char;
    else if (quote !== "" && char === "\\" && /[\r\n]/.test(text.charAt(index + 1))) {
      while (/\s/.test(text.charAt(index + 1))) index++;
    } else {
      if (quote !== "" && char === "\\") char = ESCAPES[text.charAt(++index)] ?? text.charAt(index);
      options[options.length - 1] += char;
    }
  }
  return options.filter((option) => option !== "");
}

/** Replaces `@file` and `-XX:VMOptionsFile=file` with the options in those files, as the JVM does. */
export function expandArgumentFiles(args: readonly string[], readFile: (file: string) => string): string[] {
  const expand = (options: readonly string[], referencePattern: RegExp): string[] =>
    options.flatMap((arg) => {
      const file = referencePattern.exec(arg)?.[1];
      return file === undefined ? [arg] : parseArgumentFile(readFile(file));
    });
  return expand(expand(args, /^@([^@].*)/), /^-XX:VMOptionsFile=(.+)/);
}

export function parsePropertyName(arg: string): string {
  return /^-D([^=:]+)/.exec(arg)?.[1] ?? "";
}

/**
 * Minimum memory limit. With a lower limit, an idle server would already use much of its budget and reject
 * all requests.
 */
const minMemoryLimitBytes = 64 * bytesPerMebibyte;

const BYTES_BY_UNIT: Readonly<Record<string, number>> = {
  "": 1,
  k: 1024,
  m: bytesPerMebibyte,
  g: 1024 * bytesPerMebibyte,
  t: 1024 * 1024 * bytesPerMebibyte,
};

/**
 * Returns the heap limit set by the JVM options: the last -Xmx or -XX:MaxHeapSize, or else the last
 * -XX:MaxRAMPercentage. Returns null if none is set. Later sources take precedence.
 */
export function parseHeapLimit(
  sources: readonly JvmOptionSource[],
  notices: ConfigNotices,
): MemoryLimit | null {
  const options = sources.flatMap(({ origin, args }) => args.map((arg) => ({ origin, arg })));
  const findLimit = (parseSize: (arg: string) => number | null): MemoryLimit | null => {
    for (const { origin, arg } of options.toReversed()) {
      const limitBytes = parseSize(arg);
      if (limitBytes !== null) return { bytes: limitBytes, origin: `${arg} in ${origin}` };
    }
    return null;
  };
  for (const { origin, arg } of options)
    if (
      /^-(Xmx|XX:Max(HeapSize|RAMPercentage))/.test(arg) &&
      (parseHeapSize(arg) ?? parseRamPercentage(arg)) === null
    )
      notices.warn(
        `${origin}: ignoring ${redactOptionValue(arg)}, which is not a valid size`,
        "for example, use -Xmx1000m for 1000 MB",
      );
  const limit = findLimit(parseHeapSize) ?? findLimit(parseRamPercentage);
  if (limit === null) return null;
  const limitBytes = Math.max(limit.bytes, minMemoryLimitBytes);
  if (limitBytes > limit.bytes)
    notices.warn(`${limit.origin}: the memory limit is too low; using ${toMebibytes(limitBytes)} MB instead`);
  else
    notices.info(
      `${limit.origin}: setting the memory limit (heap plus znode storage) to ${toMebibytes(limitBytes)} MB`,
    );
  return { ...limit, bytes: limitBytes };
}

function parseHeapSize(arg: string): number | null {
  const match = /^-(?:Xmx=?|XX:MaxHeapSize=)(\d+(?:\.\d+)?)(?:([kmgt])i?b?)?$/i.exec(arg);
  return match === null ? null : Number(match[1]) * BYTES_BY_UNIT[(match[2] ?? "").toLowerCase()];
}

function parseRamPercentage(arg: string): number | null {
  const match = /^-XX:MaxRAMPercentage=(\d+(?:\.\d+)?)$/.exec(arg);
  return match === null ? null : Math.trunc((getTotalMemoryBytes() * Number(match[1])) / 100);
}

/** Variable prefix used by the zookeeper, bitnami/zookeeper and confluentinc/cp-zookeeper images. */
const IMAGE_VARIABLE_PREFIX = /^(ZOO|ZOOKEEPER)_/;

/**
 * Maps image variables to settings where the names differ. Keys omit the prefix and are normalized with
 * {@link normalizeName}.
 */
const SETTING_BY_VARIABLE: ReadonlyMap<string, SettingName> = new Map([
  ["port", "clientPort"],
  ["portnumber", "clientPort"],
  ["adminserverenabled", "admin.enableServer"],
  ["listenallipsenabled", "quorumListenOnAllIPs"],
]);

/** Equivalent zoo.cfg lines for image flags that expand to multiple settings. */
const LINES_BY_FLAG: ReadonlyMap<string, readonly string[]> = new Map([
  ["enableauth", ["sessionRequireClientSASLAuth=true", "sasl.user.<name>=<password>"]],
  [
    "enableprometheusmetrics",
    ["metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"],
  ],
]);

/**
 * Warns about container image variables (`ZOO_*`, `ZOOKEEPER_*`) that have no effect because no entrypoint
 * script copied them into zoo.cfg. Skips Kubernetes service variables such as `ZOOKEEPER_PORT=tcp://...`.
 *
 * @param sid This member's server ID, or null for a standalone server.
 */
export function warnAboutImageVariables(settings: Settings, env: Environment, sid: bigint | null): void {
  const ignoredVariables: string[] = [];
  const suggestions: string[] = [];
  const handledVariables = new Set(env["ZABRA_IMAGE_HANDLED"]?.split(" "));
  for (const [variable, value = ""] of Object.entries(env)) {
    if (handledVariables.has(variable)) continue;
    if (!IMAGE_VARIABLE_PREFIX.test(variable) || value === "" || /^(tcp|udp|sctp):\/\//.test(value)) continue;
    const name = normalizeName(variable.replace(IMAGE_VARIABLE_PREFIX, ""));
    if (sid !== null && (name === "myid" || name === "serverid") && value.trim() !== String(sid))
      settings.notices.warn(
        `${variable}=${value} has no effect because the myid file in dataDir contains ${sid}`,
        "use the same server ID in both places",
      );
    const suggestion = suggestConfigLines(settings, name, value);
    if (suggestion === null) continue;
    ignoredVariables.push(variable);
    suggestions.push(suggestion);
  }
  if (ignoredVariables.length === 0) return;
  settings.notices.warn(
    `ignoring ${ignoredVariables.join(", ")}: only container image entrypoints read these variables`,
    `add the following to zoo.cfg: ${suggestions.join(", ")}`,
  );
}

/** Returns the lines to add to zoo.cfg, or null if they are already present or would have no effect. */
function suggestConfigLines(settings: Settings, name: string, value: string): string | null {
  if (name === "servers") {
    const hasServers = [...settings.byName.keys()].some((key) => /^(server\.|dynamicConfigFile$)/.test(key));
    return hasServers ? null : "server.N lines";
  }
  if (name === "cfgextra") return findMissingLines(settings, value);
  const lines = LINES_BY_FLAG.get(name);
  if (lines !== undefined) {
    const isAlreadySet = findMissingLines(settings, lines[0]) === null;
    return isAlreadySet || !/^(yes|true|1)$/i.test(value) ? null : lines.join(", ");
  }
  const key =
    SETTING_BY_VARIABLE.get(name) ??
    SETTING_SPECS.find((candidate) => normalizeName(candidate.name) === name)?.name;
  const spec = key === undefined ? undefined : findSettingSpec(key);
  if (key === undefined || spec?.support !== "supported") return null;
  // Skip settings that this server does not read, such as initLimit on a standalone server.
  const effectiveValue = settings.getEffectiveValues().get(key)?.value;
  const intendedValue =
    spec.type === "boolean" ? value.replace(/^yes$/i, "true").replace(/^no$/i, "false") : value;
  const isConfigured = settings.find(key)?.value === value;
  if (
    effectiveValue === undefined ||
    isConfigured ||
    effectiveValue.toLowerCase() === intendedValue.toLowerCase()
  )
    return null;
  return `${key}=${spec.isSecret ? "…" : intendedValue}`;
}

/**
 * Returns the `key=value` pairs in `text` that are missing from the configuration, or null if there are none.
 */
function findMissingLines(settings: Settings, text: string): string | null {
  const missingLines = text.split(/\s+/).flatMap((line) => {
    const key = line.split("=")[0];
    if (!isSettingName(key) || settings.find(key) !== undefined) return [];
    return [getSettingSpec(key).isSecret ? `${key}=…` : line];
  });
  return missingLines.length === 0 ? null : missingLines.join(", ");
}

const JMX_VARIABLES = ["JMXPORT", "JMXAUTH", "JMXSSL", "JMXLOG4J", "JMXHOSTNAME", "JMXLOCALONLY"];

/** Warns that the JMX variables of ZooKeeper's start scripts, such as JMXPORT, have no effect in Zabra. */
export function warnAboutJmxVariables(
  env: Readonly<Record<string, string | undefined>>,
  notices: ConfigNotices,
): void {
  const presentVariables = JMX_VARIABLES.filter((name) => env[name]);
  if (presentVariables.length > 0)
    notices.warn(
      `${presentVariables.join(", ")}: JMX requires a JVM`,
      `these variables have no effect; ${getMetricsHint("")}`,
    );
}
