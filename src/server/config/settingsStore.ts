import { parseDurationMs } from "../../util/durations.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { Notice, ZabraError, type MessageParts, type NoticeCode } from "../../util/zabraError.ts";
import {
  decodeJavaInt,
  decodeJavaLong,
  parseJavaDouble,
  parseJavaInt,
  parseJavaLong,
} from "./javaNumberParser.ts";
import type { SettingType, StringType } from "./settings/declaration.ts";
import type { otherProperties } from "./settings/otherProperties.ts";
import {
  DOCUMENTED_ALIASES,
  findSettingSpec,
  getDefault,
  getPropertyName,
  getSettingSpec,
  type NameOfType,
  type NameWithDefault,
  type SettingName,
  type SettingSpec,
} from "./settingsTable.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Collects the notices from one configuration load, deduplicated by text and safe for a terminal. */
export class ConfigNotices {
  readonly #noticeByText = new Map<string, Notice>();

  info(reason: string, hint = ""): void {
    this.add(new Notice("info", reason, hint));
  }

  warn(reason: string, hint = "", code: NoticeCode | null = null): void {
    this.add(new Notice("warn", reason, hint, code));
  }

  error(reason: string, hint = ""): void {
    this.add(new Notice("error", reason, hint));
  }

  getAll(): readonly Notice[] {
    return [...this.#noticeByText.values()];
  }

  add(notice: Notice): void {
    const { level, reason, hint, code, fingerprint, text } = notice;
    if (this.#noticeByText.has(text)) return;
    this.#noticeByText.set(
      text,
      new Notice(level, escapeInvisible(reason), escapeInvisible(hint), code, fingerprint),
    );
  }
}

/** Bytes per size unit. */
const BYTES_BY_UNIT: Readonly<Record<string, number>> = { k: 1024, m: 1024 ** 2, g: 1024 ** 3 };

/** Settings for which 0 means unlimited or disabled. */
const SETTINGS_DISABLED_BY_ZERO = new Set<SettingName>([
  "maxClientCnxns",
  "maxCnxns",
  "autopurge.purgeInterval",
]);

/** Converts a number with a time or size unit to the setting's own unit. Returns NaN for other text. */
function convertUnit(name: SettingName, text: string): number {
  const [, digits, prefix = ""] = /^([0-9]+(?:\.[0-9]+)?)\s*([kmg])(?:i?b)?$/.exec(text) ?? [];
  const bytes = Number(digits) * BYTES_BY_UNIT[prefix];
  if (name === "autopurge.purgeInterval") return parseDurationMs(text) / 3_600_000;
  if (/InKb$|^preAllocSize$/.test(name)) return bytes / 1024;
  if (/^jute\.maxbuffer|Bytes$|^largeRequestThreshold$|sizeLimit$/.test(name)) return bytes;
  if (/(ms|millis|timeout|delay|interval)$/i.test(name) || name === "tickTime") return parseDurationMs(text);
  return text.endsWith("k") ? Number(digits) * 1000 : Number.NaN;
}

/**
 * Infers the intended number from a value with a unit (2000 for `tickTime=2s`) or from a keyword such as
 * `unlimited`. Returns null if it cannot be inferred.
 */
function inferNumber(name: SettingName, text: string): number | null {
  if (
    SETTINGS_DISABLED_BY_ZERO.has(name) &&
    /^(unlimited|infinite|none|off|no|never|disabled|false)$/i.test(text)
  )
    return 0;
  const value = convertUnit(name, text.toLowerCase());
  return Number.isInteger(value) ? value : null;
}

/** A value and its source, such as "zoo.cfg line 3". */
export interface SourcedValue {
  readonly value: string;
  readonly origin: string;
}

/** The source label for default values. */
export const defaultOrigin = "default";

/** The value that the server uses for a setting. */
export interface EffectiveValue extends SourcedValue {
  /** The key of the server.N line from which a client port or address was taken. */
  readonly serverKey?: SettingName;
}

/** System properties by full name. A literal name compiles only if `otherProperties` declares it. */
export interface SystemProperties extends ReadonlyMap<string, SourcedValue> {
  get<Name extends string>(
    name: string extends Name ? Name : keyof typeof otherProperties,
  ): SourcedValue | undefined;
}

/**
 * Provides typed access to configuration values. As in ZooKeeper, settings that are parsed directly from
 * zoo.cfg (`byName`) are stored separately from system properties. Each read records the effective value and
 * its source for `--print-config`.
 *
 * Each getter accepts only the settings that are declared with its type, and applies the declared default.
 * Pass a `fallback` only if the default depends on other settings, or if the declaration has none.
 */
export class Settings {
  /** Settings that ZooKeeper parses directly from zoo.cfg rather than from system properties. */
  readonly byName = new Map<string, SourcedValue>();
  readonly properties: SystemProperties & Pick<Map<string, SourcedValue>, "set" | "delete" | "clear">;
  readonly notices: ConfigNotices;
  readonly environment: Environment;
  /** Path to zoo.cfg, or null if there is none. */
  readonly file: string | null;
  /**
   * Escaped replacement values for settings that the server must not copy verbatim when it rewrites zoo.cfg.
   */
  readonly rewrittenValues = new Map<string, string>();
  readonly #effectiveValues = new Map<SettingName, EffectiveValue>();

  constructor(
    properties: ReadonlyMap<string, SourcedValue>,
    notices: ConfigNotices,
    environment: Environment = {},
    file: string | null = null,
  ) {
    this.file = file;
    this.environment = environment;
    this.properties = new Map(properties);
    this.notices = notices;
  }

  /** Returns a setting's explicitly configured value. `byName` takes precedence over system properties. */
  find(name: SettingName): SourcedValue | undefined {
    const spec = getSettingSpec(name);
    if (spec.kind === "cfg") return this.byName.get(name);
    return this.byName.get(name) ?? this.properties.get(getPropertyName(spec, name));
  }

  getString(name: NameWithDefault<StringType>): string;
  getString(name: NameOfType<StringType>, fallback: string): string;
  getString(name: NameOfType<StringType>, fallback?: string): string | undefined;
  getString(name: SettingName, fallback?: string): string | undefined {
    return this.#getText(name, fallback);
  }

  /** Returns the unparsed value of a setting of any type, or undefined instead of the default. */
  getConfiguredText(name: SettingName): string | undefined {
    return this.find(name) === undefined ? undefined : this.#getText(name);
  }

  /** Returns a string setting that has no default, or undefined if it is unset or empty. */
  getNonEmptyString(name: Exclude<NameOfType<StringType>, NameWithDefault<StringType>>): string | undefined {
    return this.find(name)?.value === "" ? undefined : this.#getText(name);
  }

  getInt(name: NameWithDefault<"int" | "port">): number;
  getInt(name: NameOfType<"int" | "port">, fallback: number): number;
  getInt(name: SettingName, fallback?: number): number {
    return this.#getNumber(name, parseJavaInt, decodeJavaInt, fallback);
  }

  getLong(name: NameWithDefault<"long">): number;
  getLong(name: NameOfType<"long">, fallback: number): number;
  getLong(name: SettingName, fallback?: number): number {
    return this.#getNumber(name, parseJavaLong, decodeJavaLong, fallback);
  }

  getDouble(name: NameWithDefault<"double">): number;
  getDouble(name: NameOfType<"double">, fallback: number): number;
  getDouble(name: SettingName, fallback?: number): number {
    return this.#getNumber(name, parseJavaDouble, parseJavaDouble, fallback);
  }

  /**
   * Reads a boolean. As in Java's `Boolean.parseBoolean`, a system property with an invalid value is false
   * regardless of the default, but Zabra also warns.
   */
  getBoolean(name: NameOfType<"boolean">, fallback: boolean = getDefault(name)): boolean {
    const setting = this.find(name);
    const value =
      setting === undefined ? fallback : this.#parseValue(name, setting, parseStrictBoolean, false);
    this.recordEffective(name, String(value));
    return value;
  }

  /** Reads a flag that is enabled only by the value "yes". */
  isSetToYes(name: NameOfType<"yes">): boolean {
    return this.#getText(name) === "yes";
  }

  /** Reads a flag that is disabled only by the value "no". */
  isEnabledUnlessNo(name: NameOfType<"notNo">): boolean {
    return this.#getText(name) !== "no";
  }

  /**
   * Replaces an invalid setting with `value` and returns `value`. If the setting was configured explicitly,
   * adds a warning that states the violated `rule`.
   */
  replaceInvalidValue<T extends string | number | boolean>(name: SettingName, value: T, rule: string): T {
    const setting = this.find(name);
    if (setting !== undefined) {
      this.notices.warn(
        `${describeSetting(name, setting)}: ${rule}`,
        `using ${value === "" ? "an empty value" : value}`,
      );
      this.recordEffective(name, String(value), `${setting.origin}, changed`);
    } else {
      this.recordEffective(name, String(value));
    }
    return value;
  }

  /** Records a setting's effective value. */
  recordEffective(
    name: SettingName,
    value: string,
    origin: string = this.find(name)?.origin ?? defaultOrigin,
  ): void {
    this.#effectiveValues.set(name, { value, origin });
  }

  /** Records a client port or address that comes from a server.N line. */
  recordFromServerLine(name: SettingName, value: string, serverKey: SettingName): void {
    this.#effectiveValues.set(name, { value, origin: serverKey, serverKey });
  }

  /** Returns the effective values and sources of all settings read so far, keyed by name. */
  getEffectiveValues(): ReadonlyMap<SettingName, EffectiveValue> {
    return this.#effectiveValues;
  }

  /** Creates an error whose message includes the setting's source and value. */
  createError(name: SettingName, problem: string, hint = ""): ZabraError {
    const setting = this.find(name);
    const prefix = setting === undefined && this.file !== null ? `${this.file}: ` : "";
    return new ZabraError(`${prefix}${describeSetting(name, setting)}: ${problem}`, hint);
  }

  #getText(name: SettingName, fallback = getSettingSpec(name).default?.toString()): string | undefined {
    const value = this.find(name)?.value ?? fallback;
    if (value !== undefined) this.recordEffective(name, value);
    return value;
  }

  #getNumber(
    name: SettingName,
    parse: NumberParser,
    parseProperty: NumberParser,
    fallback = Number(getSettingSpec(name).default),
  ): number {
    const setting = this.find(name);
    const value =
      setting === undefined
        ? fallback
        : this.#parseValue(name, setting, this.byName.has(name) ? parse : parseProperty, fallback);
    this.recordEffective(name, String(value));
    return value;
  }

  /**
   * Parses a value. An invalid `byName` setting aborts startup. An invalid system property falls back to
   * `fallback` as in ZooKeeper, but with a warning.
   */
  #parseValue<T>(
    name: SettingName,
    setting: SourcedValue,
    parse: (text: string) => T | undefined,
    fallback: T,
  ): T {
    const value = parse(setting.value);
    if (value !== undefined) return value;
    const expectedFormat = describeExpectedValue(getSettingSpec(name), setting.value, !this.byName.has(name));
    const suggestion = formatSuggestion(name, setting.value);
    if (this.byName.has(name)) throw this.createError(name, `must be ${expectedFormat}${suggestion}`);
    const apacheNote = getSettingSpec(name).addedIn === "Zabra" ? "" : ", as ZooKeeper does";
    this.notices.warn(
      `${describeSetting(name, setting)} is not ${expectedFormat}`,
      `using ${String(fallback)}${apacheNote}${suggestion}`,
    );
    return fallback;
  }
}

type NumberParser = (text: string) => number | undefined;

/** Formats a setting with its source, for example `zoo.cfg line 3: tickTime=abc`. Secrets are redacted. */
export function describeSetting(name: SettingName, setting: SourcedValue | undefined): string {
  if (setting === undefined) return name;
  return `${setting.origin}: ${name}=${getSettingSpec(name).isSecret ? "…" : setting.value}`;
}

/**
 * Returns a message suffix that suggests the intended value, such as `; set tickTime=2000`, or "" if no value
 * can be inferred.
 */
export function formatSuggestion(name: SettingName, text: string): string {
  if (name === "zabra.console") return `; for read-only access, set ${name}=read`;
  const intendedValue = /^(int|long)$/.test(getSettingSpec(name).type) ? inferNumber(name, text) : null;
  return intendedValue === null ? "" : `; set ${name}=${intendedValue}`;
}

function describeExpectedValue(spec: SettingSpec, text: string, isProperty: boolean): string {
  return checkValueFormat(spec.type, text, isProperty) ?? "valid";
}

/** Parses true or false, ignoring case. Returns undefined for anything else. */
function parseStrictBoolean(text: string): boolean | undefined {
  const lowercaseText = text.toLowerCase();
  if (lowercaseText === "true") return true;
  return lowercaseText === "false" ? false : undefined;
}

/**
 * Returns a description of the expected format if the value is invalid, or null if it is valid. `isProperty`
 * is true for system properties, which Java reads with `Integer.getInteger`. Other settings are read with
 * `Integer.parseInt`.
 */
export function checkValueFormat(type: SettingType, text: string, isProperty: boolean): string | null {
  switch (type) {
    case "int":
      return (isProperty ? decodeJavaInt(text) : parseJavaInt(text)) === undefined
        ? "a 32-bit integer"
        : null;
    case "long":
      return (isProperty ? decodeJavaLong(text) : parseJavaLong(text)) === undefined ? "an integer" : null;
    case "port": {
      const port = isProperty ? decodeJavaInt(text) : parseJavaInt(text);
      return port === undefined || port < 0 || port > 65535 ? "a port from 0 to 65535" : null;
    }
    case "double":
      return parseJavaDouble(text) === undefined ? "a number" : null;
    case "boolean":
      return parseStrictBoolean(text) === undefined ? "true or false" : null;
    case "yes":
    case "notNo":
      return text === "yes" || text === "no" ? null : "yes or no";
    case "host":
    case "path":
    case "class":
    case "list":
    case "text":
    case "secret":
      return null;
  }
}

/** A setting from zoo.cfg or another source. The key and value are trimmed. */
export interface ConfigEntry {
  readonly key: string;
  readonly value: string;
  readonly origin: string;
  /** A warning about the value's syntax in the file. */
  readonly warning?: MessageParts;
  /** The reason that the value is invalid. Ignored if another source overrides the setting. */
  readonly problem?: MessageParts;
}

/**
 * Applies zoo.cfg entries to the settings. Keys that ZooKeeper parses directly are stored in `byName`. Other
 * keys become the property `zookeeper.<key>` and override the command line, because
 * `QuorumPeerConfig.parseProperties` calls System.setProperty. Zabra-only spellings never override a name
 * that ZooKeeper reads, so an existing configuration keeps its meaning.
 */
export function applyEntries(settings: Settings, entries: readonly ConfigEntry[]): void {
  const zabraOnlyEntries: ConfigEntry[] = [];
  for (const entry of entries) {
    const { key, value, origin } = entry;
    const kind = findSettingSpec(key)?.kind;
    if (kind === "cfg" || kind === "cfg+prop" || key.startsWith("metricsProvider.")) {
      settings.byName.set(key, { value, origin });
    } else if (kind === "jvm" || DOCUMENTED_ALIASES.has(key)) {
      zabraOnlyEntries.push(entry);
    } else {
      settings.properties.set(`zookeeper.${key}`, { value, origin });
    }
  }
  for (const entry of zabraOnlyEntries) applyZabraOnlyEntry(settings, entry);
}

function applyZabraOnlyEntry(settings: Settings, { key, value, origin }: ConfigEntry): void {
  const canonicalName = DOCUMENTED_ALIASES.get(key);
  const property = canonicalName === undefined ? key : `zookeeper.${canonicalName}`;
  const existingSetting = settings.properties.get(property);
  if (existingSetting !== undefined) {
    settings.notices.warn(
      `${origin}: ignoring ${key} because ${existingSetting.origin} configures the same setting`,
    );
    return;
  }
  settings.properties.set(property, { value, origin });
  const apacheSyntax =
    canonicalName === undefined ? `only the JVM option -D${key}=${value}` : `only the name ${canonicalName}`;
  settings.notices.info(`${origin}: Zabra accepts ${key}, but Apache ZooKeeper accepts ${apacheSyntax}`);
}

/** Renames properties that use an alias (see `DOCUMENTED_ALIASES`) to the name that ZooKeeper reads. */
export function applyAliasProperties(settings: Settings): void {
  for (const alias of DOCUMENTED_ALIASES.keys()) {
    const property = `zookeeper.${alias}`;
    const setting = settings.properties.get(property);
    if (setting === undefined) continue;
    settings.properties.delete(property);
    applyZabraOnlyEntry(settings, { key: alias, ...setting });
  }
}
