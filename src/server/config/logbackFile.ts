import { ZabraError } from "../../core/zabraError.ts";
import { dateFormat } from "../log/logbackPattern.ts";
import type { RollingFileConfig } from "../log/logFile.ts";
import { LOG_LEVELS, parseLogLevel, type LogLevel } from "../log/logLevel.ts";
import { readFileAppender } from "./logbackAppender.ts";
import { parseJavaProperties } from "./propertiesSyntax.ts";
import { parseXml, type XmlElement } from "./xmlSyntax.ts";

/** The `logback.xml` configuration for one log. */
export interface LogbackTarget {
  /** Null if the log has no file, or an error message if its appender is unusable. */
  readonly file: RollingFileConfig | string | null;
  readonly level: LogLevel | null;
  /** Warnings about features that the file uses but Zabra does not support. */
  readonly warnings: readonly string[];
}

/** The `logback.xml` configuration for the server log and the audit log. */
export interface Logback {
  readonly log: LogbackTarget;
  readonly audit: LogbackTarget;
  /** Warnings that may apply to either log. */
  readonly warnings: readonly string[];
}

/** Looks up `${name}` variables that the file does not define. */
export type Lookup = (name: string) => string | undefined;

/** The external inputs needed to evaluate a logback.xml file. */
export interface LogbackWorld {
  /** Searches system properties first, then environment variables. */
  readonly lookup: Lookup;
  readonly hostName: string;
  /** Startup time, for file names that include a timestamp. */
  readonly now: Date;
  /** Returns the text of an included file or a properties file, or null if it cannot be read. */
  readonly readFile: (path: string) => string | null;
}

/** The loggers that receive all of ZooKeeper's log messages, from the most specific to the root. */
const SERVER_LOGGERS = ["org.apache.zookeeper", "org.apache", "org", "root"];
const AUDIT_LOGGERS = ["org.apache.zookeeper.audit.slf4jauditlogger", "org.apache.zookeeper.audit"];
/** Elements that affect only logback's internals. */
const HARMLESS = /^(import|statuslistener|contextlistener|shutdownhook|jmxconfigurator|conversionrule)$/;
const includesMax = 32;
const valueLengthMax = 10_000;

/**
 * Reads the properties, includes, file appenders and loggers from a logback.xml file, and warns about any
 * other element that would affect logging. As in logback, a property defined in the file overrides a system
 * property. Throws a ZabraError if the XML is malformed.
 */
export function readLogback(xml: string, world: LogbackWorld): Logback {
  const reader = new LogbackReader(world);
  reader.read(parseXml(xml));
  return {
    log: reader.target(SERVER_LOGGERS),
    audit: reader.target(AUDIT_LOGGERS),
    warnings: reader.warnings,
  };
}

class LogbackReader {
  readonly #world: LogbackWorld;
  readonly #properties: Map<string, string>;
  readonly #appenders = new Map<string, XmlElement>();
  /** Keyed by lowercase name. A logger may be configured more than once. */
  readonly #loggers = new Map<string, XmlElement[]>();
  readonly warnings: string[] = [];
  #includeCount = 0;

  constructor(world: LogbackWorld) {
    this.#world = world;
    // These two properties are built into logback.
    this.#properties = new Map(Object.entries({ HOSTNAME: world.hostName, CONTEXT_NAME: "default" }));
  }

  /** Reads elements in order, since later ones may refer to the properties of earlier ones. */
  read(root: XmlElement): void {
    if (this.#attribute(root, "scan") === "true")
      this.warnings.push('scan="true" is not supported: changes take effect at the next start');
    for (const element of root.children) {
      const { name } = element;
      if (name === "appender") this.#appenders.set(this.#attribute(element, "name"), element);
      else if (name === "root" || name === "logger") this.#addLogger(element);
      else if (name === "include") this.#include(element);
      else if (name === "contextname")
        this.#properties.set("CONTEXT_NAME", this.#resolve(element.text.trim()));
      else if (!HARMLESS.test(name) && !this.#define(element))
        this.warnings.push(`<${name}> is not supported and ignored, with all that it contains`);
    }
  }

  #addLogger(element: XmlElement): void {
    const name = element.name === "root" ? "root" : this.#attribute(element, "name");
    const key = name.toLowerCase();
    if (key.startsWith("org.apache.zookeeper.") && !AUDIT_LOGGERS.includes(key))
      this.warnings.push(`logger ${name} is ignored: Zabra has one logger for all of its lines`);
    const elements = this.#loggers.get(key) ?? [];
    elements.push(element);
    this.#loggers.set(key, elements);
  }

  #include(element: XmlElement): void {
    if (++this.#includeCount > includesMax)
      throw new ZabraError(`more than ${includesMax} includes; check whether a file includes itself`);
    const source = this.#readSource(element);
    if (source === null) return;
    let root: XmlElement;
    try {
      root = parseXml(source.text);
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
      return void this.warnings.push(`the included ${source.path} is ignored: ${error.message}`);
    }
    this.read(root);
  }

  /** Reads the file that an element references. On failure, adds a warning and returns null. */
  #readSource(element: XmlElement): { readonly path: string; readonly text: string } | null {
    const url = this.#attribute(element, "url");
    const path =
      this.#attribute(element, "file") ||
      this.#attribute(element, "resource") ||
      (url.startsWith("file:") ? stripFileScheme(url) : "");
    const text = path === "" ? null : this.#world.readFile(path);
    if (text === null && this.#attribute(element, "optional") !== "true")
      this.warnings.push(`<${element.name}> is ignored: ${path || "its URL"} cannot be read`);
    return text === null ? null : { path, text };
  }

  /** Adds the properties that an element defines. Returns false if it is not a supported definition. */
  #define(element: XmlElement): boolean {
    const { name, attributes } = element;
    const value = (key: string): string => this.#attribute(element, key);
    if (name === "timestamp") {
      const format = dateFormat(value("datePattern"));
      if (format !== null) this.#properties.set(value("key"), format(this.#world.now));
      return format !== null;
    }
    if (name === "define" && /Host_?NamePropertyDefiner$/i.test(value("class")))
      this.#properties.set(value("name"), this.#world.hostName);
    else if (name !== "property" && name !== "variable") return false;
    else if (attributes.has("name")) this.#properties.set(value("name"), value("value"));
    else
      for (const entry of parseJavaProperties(this.#readSource(element)?.text ?? ""))
        this.#properties.set(entry.key, this.#resolve(entry.value));
    return true;
  }

  /**
   * Returns the log file and level for a chain of loggers. If there are multiple file appenders, the one with
   * the least restrictive filter is used.
   */
  target(chain: readonly string[]): LogbackTarget {
    const warnings: string[] = [];
    const warn = (text: string): void => void warnings.push(text);
    const loggers = chain.flatMap((name) => this.#loggers.get(name)?.toReversed() ?? []);
    const levels = loggers.map((logger) => this.#levelOf(logger, warn));
    const level = levels.find((each) => each !== null) ?? null;
    const last = loggers.findIndex((logger) => this.#attribute(logger, "additivity") === "false");
    const [used, ...others] = this.#fileAppenders(last === -1 ? loggers : loggers.slice(0, last + 1), warn)
      .map((appender) => ({ appender, rank: this.#filterRank(appender) }))
      .sort((a, b) => a.rank - b.rank);
    if (used === undefined) return { file: null, level, warnings };
    const usedName = this.#attribute(used.appender, "name");
    for (const { appender } of others)
      warn(
        `appender ${this.#attribute(appender, "name")} is ignored: a log has one file, that of ${usedName}`,
      );
    // The level also applies to standard output, which must still show the startup messages.
    const threshold = LOG_LEVELS.at(used.rank) ?? "trace";
    const rank = Math.max(
      LOG_LEVELS.indexOf(level ?? "info"),
      Math.min(LOG_LEVELS.indexOf(threshold), LOG_LEVELS.indexOf("info")),
    );
    if (LOG_LEVELS.indexOf(threshold) > rank)
      warn(`appender ${usedName}: its threshold ${threshold} is ignored; set the level of <root> instead`);
    const file = readFileAppender(used.appender, (text) => this.#resolve(text), warn);
    return { file, level: level === null ? null : LOG_LEVELS[rank], warnings };
  }

  #levelOf(logger: XmlElement, warn: (text: string) => void): LogLevel | null {
    const child = logger.children.find(({ name }) => name === "level");
    const text = child === undefined ? this.#attribute(logger, "level") : this.#attribute(child, "value");
    const level = parseLogLevel(text) ?? null;
    if (level === null && !/^(|inherited|null)$/i.test(text)) warn(`the unknown level ${text} is ignored`);
    return level;
  }

  /** Returns the index of an appender's threshold in LOG_LEVELS. Any other type of filter ranks last. */
  #filterRank({ children }: XmlElement): number {
    const filter = children.find(({ name }) => name === "filter");
    if (filter === undefined) return 0;
    if (!this.#attribute(filter, "class").endsWith("ThresholdFilter")) return LOG_LEVELS.length;
    const text = filter.children.find(({ name }) => name === "level")?.text ?? "";
    return LOG_LEVELS.indexOf(parseLogLevel(this.#resolve(text.trim())) ?? "trace");
  }

  /** Returns the loggers' file appenders, including those wrapped in an AsyncAppender. */
  #fileAppenders(loggers: readonly XmlElement[], warn: (text: string) => void): XmlElement[] {
    const files: XmlElement[] = [];
    const namesIn = ({ children }: XmlElement): string[] =>
      children.filter(({ name }) => name === "appender-ref").map((ref) => this.#attribute(ref, "ref"));
    const names = new Set(loggers.flatMap(namesIn));
    for (const name of names) {
      const appender = this.#appenders.get(name);
      const className = appender === undefined ? "" : this.#attribute(appender, "class");
      if (appender === undefined) warn(`appender ${name} is not defined`);
      else if (className.endsWith("FileAppender")) files.push(appender);
      else if (className.endsWith("AsyncAppender")) {
        for (const inner of namesIn(appender)) names.add(inner);
        if (this.#filterRank(appender) > 0) warn(`appender ${name}: its filter is ignored`);
      } else if (!className.endsWith("ConsoleAppender"))
        warn(`appender ${name} is ignored: its class ${className} is not supported`);
    }
    return files;
  }

  #attribute({ attributes }: XmlElement, name: string): string {
    return this.#resolve(attributes.get(name) ?? "");
  }

  /** Expands `${name}` and `${name:-default}`, innermost first. Undefined variables are left unexpanded. */
  #resolve(text: string): string {
    let after = text;
    for (let depth = 0; depth < 10; depth++) {
      if (after.length > valueLengthMax) throw new ZabraError(`a value exceeds ${valueLengthMax} characters`);
      const before = after;
      after = before.replace(
        /\$\{([^${}]+?)(?::-([^{}]*))?\}/g,
        (written, name: string, fallback?: string) =>
          this.#properties.get(name) ?? this.#world.lookup(name) ?? fallback ?? written,
      );
      if (after === before) break;
    }
    return after;
  }
}

/** Converts a file URL to a path as logback does. The slash before a Windows drive letter is dropped. */
export function stripFileScheme(text: string): string {
  return text.replace(/^file:(?:\/\/(?=\/))?(?:\/(?=[A-Za-z]:\/))?/, "");
}
