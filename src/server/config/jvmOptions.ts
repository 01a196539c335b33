import type { ConfigNotices, SourcedValue } from "./settingsStore.ts";
import { findSettingSpec, getPropertyName, isNonServerSetting } from "./settingsTable.ts";
import { isSecuritySetting } from "./unrecognizedSettings.ts";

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
 * Splits text into arguments as a shell does: whitespace separates arguments, except inside quotes. A
 * backslash escapes whitespace, a quote or another backslash. Otherwise it is literal, as in an unquoted
 * variable expansion.
 */
export function splitShellArgs(text: string): string[] {
  const args: string[] = [];
  for (const [rawArg] of text.matchAll(/(?:\\[\s\S]|'[^']*'|"(?:\\[\s\S]|[^"\\])*"|[^\s])+/g)) {
    const arg = rawArg.replace(
      /\\([\s'"\\])|'([^']*)'|"((?:\\[\s\S]|[^"\\])*)"/g,
      (_, escaped, singleQuoted, doubleQuoted) => {
        if (typeof escaped === "string") return escaped;
        if (typeof singleQuoted === "string") return singleQuoted;
        return String(doubleQuoted).replace(/\\(["\\])/g, "$1");
      },
    );
    args.push(arg);
  }
  return args;
}

/**
 * Splits a variable into JVM options. A quoted group of options is also split, because Docker Compose and
 * other tools that bypass the shell leave the quotes in place.
 */
export function splitOptions(text: string): string[] {
  return splitShellArgs(text).flatMap((arg) => (/^-\S+\s+-[DX]/.test(arg) ? splitShellArgs(arg) : [arg]));
}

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
    for (const arg of args) {
      const match = /^-D([^=]+)(?:=([\s\S]*))?$/.exec(arg);
      if (match === null) otherOptions.push(arg);
      else if (!isShared || isServerProperty(match[1]) || match[1] === "file.encoding") {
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

/** Returns true if a ZooKeeper server reads the property with this full name. */
export function isServerProperty(property: string): boolean {
  const name = property.replace(/^zookeeper\./, "");
  const spec = findSettingSpec(name);
  return spec !== undefined && spec.kind !== "cfg" && getPropertyName(spec, name) === property;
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
  return /^-D([^=]+)/.exec(arg)?.[1] ?? "";
}
