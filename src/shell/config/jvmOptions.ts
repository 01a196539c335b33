import { findKey, isForeignKey, propertyName } from "./findKey.ts";
import { isSecuritySetting } from "./securitySettings.ts";
import type { ConfigNotices } from "./configNotices.ts";
import type { OriginatedValue } from "./typedValues.ts";
import { machineMemoryBytes, type MemoryLimit } from "../limits/memoryUse.ts";

/** System properties by full name, from words `-Dname=value`. The last word for a name wins. */
export type SystemProperties = Map<string, OriginatedValue>;

/** Words from one place, such as the command line or SERVER_JVMFLAGS. */
export interface FlagWords {
  readonly origin: string;
  readonly words: readonly string[];
  /** True for variables of all Java programs. Words that do not concern ZooKeeper are ignored. */
  readonly isShared?: boolean;
}

/**
 * Splits a variable into words, as a shell does: blanks separate words, and quotes keep blanks. A backslash
 * is kept unless it stands before a blank, a quote or a backslash, because an unquoted variable keeps it,
 * too.
 */
export function splitShellWords(text: string): string[] {
  const words: string[] = [];
  for (const [raw] of text.matchAll(/(?:\\[\s\S]|'[^']*'|"(?:\\[\s\S]|[^"\\])*"|[^\s])+/g)) {
    const word = raw.replace(
      /\\([\s'"\\])|'([^']*)'|"((?:\\[\s\S]|[^"\\])*)"/g,
      (_, escaped, single, double) => {
        if (typeof escaped === "string") return escaped;
        if (typeof single === "string") return single;
        return String(double).replace(/\\(["\\])/g, "$1");
      },
    );
    words.push(word);
  }
  return words;
}

/**
 * Splits a variable into options. Compose files and tools that run no shell leave quotes around several
 * options, which then look like one.
 */
export function splitOptions(text: string): string[] {
  return splitShellWords(text).flatMap((word) =>
    /^-\S+\s+-[DX]/.test(word) ? splitShellWords(word) : [word],
  );
}

/** Collects the -D words of all places; later places rank higher. Reports what happens to other words. */
export function collectSystemProperties(
  places: readonly FlagWords[],
  notices: ConfigNotices,
): SystemProperties {
  const properties: SystemProperties = new Map();
  for (const { origin, words, isShared = false } of places) {
    const ignored: string[] = [];
    const taken: string[] = [];
    for (const word of words) {
      const define = /^-D([^=]+)(?:=([\s\S]*))?$/.exec(word);
      if (define === null) ignored.push(word);
      else if (!isShared || concernsServer(define[1]) || define[1] === "file.encoding") {
        properties.set(define[1], { value: define[2] ?? "", origin: `-D${define[1]} in ${origin}` });
        taken.push(`-D${define[1]}`);
      } else if (
        define[1].startsWith("zookeeper.") &&
        !isForeignKey(define[1].slice(10)) &&
        isSecuritySetting(define[1])
      )
        notices.warn(`${origin}: -D${define[1]} is not a server setting and has no effect`);
    }
    if (isShared && taken.length > 0)
      notices.info(`${origin}: ${taken.join(" ")} applies to this server, as to a JVM`);
    for (const word of ignored.filter(isMetricsAgent))
      notices.warn(
        `${origin}: ${withoutValue(word)} has no effect, as no JVM runs here`,
        metricsAdvice(word),
      );
    const idle = ignored.filter((word) => !setsMemory(word) && !isMetricsAgent(word));
    if (!isShared && idle.length > 0)
      notices.warn(`${origin}: ${idle.map(withoutValue).join(" ")} are JVM options and have no effect`);
  }
  if ([...properties.keys()].some((name) => name.startsWith("com.sun.management.jmxremote"))) {
    notices.warn("JMX properties have no effect: there is no JVM", metricsAdvice(""));
  }
  return properties;
}

/** Whether an option loads an agent that shows JMX, such as jmx_exporter, into a JVM. */
function isMetricsAgent(word: string): boolean {
  return /^-javaagent:.*(jmx|prometheus|jolokia)/i.test(word);
}

/** Says how metrics get out here. jmx_exporter has its port before the name of its file of rules. */
function metricsAdvice(agent: string): string {
  const [, port = "7000"] = /=(?:[^=]*:)?(\d{1,5}):[^:]*$/.exec(agent) ?? [];
  return (
    "for Prometheus write metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider " +
    `and metricsProvider.httpPort=${port} into zoo.cfg`
  );
}

/** Hides what follows a `=`. An agent's options, or a -D option whose -D is missing, may hold a password. */
function withoutValue(word: string): string {
  return word.startsWith("-XX:") ? word : word.replace(/=[\s\S]*$/, "=…");
}

/** Whether a ZooKeeper server reads a property, given by its full name. */
export function concernsServer(property: string): boolean {
  const name = property.replace(/^zookeeper\./, "");
  const spec = findKey(name);
  return spec !== undefined && spec.kind !== "cfg" && propertyName(spec, name) === property;
}

/** Whether a JVM option sets the size of its memory. */
export function setsMemory(word: string): boolean {
  return /^-X(m[sxn]|ss|X:(Max|Min|Initial)(RAM|Heap))/.test(word);
}

const JMX_VARIABLES = ["JMXPORT", "JMXAUTH", "JMXSSL", "JMXLOG4J", "JMXHOSTNAME", "JMXLOCALONLY"];

/** Warns that the variables which configure JMX in the start scripts have no effect here. */
export function warnJmxVariables(
  env: Readonly<Record<string, string | undefined>>,
  notices: ConfigNotices,
): void {
  const set = JMX_VARIABLES.filter((name) => env[name]);
  if (set.length > 0)
    notices.warn(`${set.join(", ")}: JMX needs a JVM`, `the variables have no effect; ${metricsAdvice("")}`);
}

const megabyte = 1024 * 1024;
/** An idle server uses a good part of less memory, and would refuse everything. */
const limitBytesMin = 64 * megabyte;

const BYTES_BY_UNIT: Readonly<Record<string, number>> = {
  "": 1,
  k: 1024,
  m: megabyte,
  g: 1024 * megabyte,
  t: 1024 * 1024 * megabyte,
};

/**
 * Returns the memory that options of Java allow for the heap of a server: the last -Xmx or -XX:MaxHeapSize,
 * else the last -XX:MaxRAMPercentage. Null without one. Later places rank higher.
 */
export function javaHeapLimit(places: readonly FlagWords[], notices: ConfigNotices): MemoryLimit | null {
  const options = places.flatMap(({ origin, words }) => words.map((word) => ({ origin, word })));
  const read = (sizeOf: (word: string) => number | null): MemoryLimit | null => {
    for (const { origin, word } of options.toReversed()) {
      const bytes = sizeOf(word);
      if (bytes !== null) return { bytes, origin: `${word} in ${origin}` };
    }
    return null;
  };
  for (const { origin, word } of options)
    if (
      /^-(Xmx|XX:Max(HeapSize|RAMPercentage))/.test(word) &&
      (writtenSize(word) ?? shareOfMachine(word)) === null
    )
      notices.warn(`${origin}: ${word} is no size and limits nothing`, "write -Xmx1000m for 1000 MB");
  const limit = read(writtenSize) ?? read(shareOfMachine);
  if (limit === null) return null;
  const bytes = Math.max(limit.bytes, limitBytesMin);
  if (bytes > limit.bytes)
    notices.warn(
      `${limit.origin}: too little memory for a server, which takes ${megabytes(bytes)} MB instead`,
    );
  else notices.info(`${limit.origin}: heap and znodes may use ${megabytes(bytes)} MB together`);
  return { ...limit, bytes };
}

function megabytes(bytes: number): number {
  return Math.round(bytes / megabyte);
}

function writtenSize(word: string): number | null {
  const found = /^-(?:Xmx=?|XX:MaxHeapSize=)(\d+(?:\.\d+)?)(?:([kmgt])i?b?)?$/i.exec(word);
  return found === null ? null : Number(found[1]) * BYTES_BY_UNIT[(found[2] ?? "").toLowerCase()];
}

function shareOfMachine(word: string): number | null {
  const found = /^-XX:MaxRAMPercentage=(\d+(?:\.\d+)?)$/.exec(word);
  return found === null ? null : Math.trunc((machineMemoryBytes() * Number(found[1])) / 100);
}
