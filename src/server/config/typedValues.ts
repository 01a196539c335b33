import { isOwnKey, knownKey, propertyName, type KeySpec } from "./findKey.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { ConfigNotices } from "./configNotices.ts";
import type { Environment } from "./correctedValue.ts";
import type { ValueKind } from "./keyTable.ts";
import { meantNumber } from "./meantNumber.ts";

/** A value and its source, such as "zoo.cfg line 3". */
export interface OriginatedValue {
  readonly value: string;
  readonly origin: string;
}

/** The source label for default values. */
export const DEFAULT_ORIGIN = "default";

/**
 * Provides typed access to configuration values. As in ZooKeeper, zoo.cfg settings that are read by name are
 * stored separately from system properties. Each read records the effective value and its source for
 * `--print-config`.
 */
export class Settings {
  /** zoo.cfg settings that are read by name. */
  readonly byName = new Map<string, OriginatedValue>();
  /** System properties by full name. */
  readonly properties: Map<string, OriginatedValue>;
  readonly notices: ConfigNotices;
  readonly environment: Environment;
  /** Path to zoo.cfg, or null if there is none. */
  readonly file: string | null;
  /**
   * Escaped replacement values for settings that the server must not copy verbatim when it rewrites zoo.cfg.
   */
  readonly rewritten = new Map<string, string>();
  readonly #effective = new Map<string, OriginatedValue>();

  constructor(
    properties: ReadonlyMap<string, OriginatedValue>,
    notices: ConfigNotices,
    environment: Environment = {},
    file: string | null = null,
  ) {
    this.file = file;
    this.environment = environment;
    this.properties = new Map(properties);
    this.notices = notices;
  }

  /**
   * Returns a setting's explicitly configured value. A value set by name takes precedence over a system
   * property.
   */
  find(name: string): OriginatedValue | undefined {
    const spec = knownKey(name);
    if (spec.kind === "cfg") return this.byName.get(name);
    return this.byName.get(name) ?? this.properties.get(propertyName(spec, name));
  }

  text(name: string, fallback: string): string;
  text(name: string, fallback?: string): string | undefined;
  text(name: string, fallback?: string): string | undefined {
    const value = this.find(name)?.value ?? fallback;
    if (value !== undefined) this.note(name, value);
    return value;
  }

  /** Returns a string setting, or undefined if it is unset or empty. */
  nonEmpty(name: string): string | undefined {
    return this.find(name)?.value === "" ? undefined : this.text(name);
  }

  /**
   * Reads an integer. In this method and those below, `fallback` defaults to the value in the settings table.
   */
  int(name: string, fallback = defaultNumber(name)): number {
    return this.#number(name, fallback, parseJavaInt, decodeJavaInt);
  }

  long(name: string, fallback = defaultNumber(name)): number {
    return this.#number(name, fallback, parseJavaLong, decodeJavaLong);
  }

  double(name: string, fallback = defaultNumber(name)): number {
    return this.#number(name, fallback, parseJavaDouble, parseJavaDouble);
  }

  /**
   * Reads a boolean. As in `Boolean.parseBoolean`, a property that is set to anything other than "true" is
   * false, regardless of the default. Values other than true and false produce a warning.
   */
  boolean(name: string, fallback = knownKey(name).defaultText === "true"): boolean {
    const found = this.find(name);
    const value = found === undefined ? fallback : this.#parsed(name, found, parseStrictBoolean, false);
    this.note(name, String(value));
    return value;
  }

  /** Reads a flag that is enabled only by the value "yes". */
  yes(name: string): boolean {
    return this.text(name, "no") === "yes";
  }

  /** Reads a flag that is disabled only by the value "no". */
  notNo(name: string): boolean {
    return this.text(name, "yes") !== "no";
  }

  /**
   * Replaces a value that violates a rule. If the value was set explicitly, adds a warning that states the
   * rule.
   */
  replace<T extends string | number | boolean>(name: string, value: T, rule: string): T {
    const found = this.find(name);
    if (found !== undefined) {
      this.notices.warn(`${describe(name, found)}: ${rule}`, `${value === "" ? "nothing" : value} is used`);
      this.note(name, String(value), `${found.origin}, changed`);
    } else {
      this.note(name, String(value));
    }
    return value;
  }

  /** Records a setting's effective value. */
  note(name: string, value: string, origin: string = this.find(name)?.origin ?? DEFAULT_ORIGIN): void {
    this.#effective.set(name, { value, origin });
  }

  /** Returns the effective values and sources of all settings read so far, keyed by name. */
  effective(): ReadonlyMap<string, OriginatedValue> {
    return this.#effective;
  }

  /** Creates an error for a setting that includes its source and value. */
  refusal(name: string, problem: string, advice = ""): ZabraError {
    const found = this.find(name);
    const place = found === undefined && this.file !== null ? `${this.file}: ` : "";
    return new ZabraError(`${place}${describe(name, found)}: ${problem}`, advice);
  }

  #number(name: string, fallback: number, parse: NumberParser, decode: NumberParser): number {
    const found = this.find(name);
    const value =
      found === undefined
        ? fallback
        : this.#parsed(name, found, this.byName.has(name) ? parse : decode, fallback);
    this.note(name, String(value));
    return value;
  }

  /**
   * Parses a value. An invalid value aborts startup if the setting is read by name. For an invalid property,
   * ZooKeeper silently substitutes another value, whereas Zabra also warns.
   */
  #parsed<T>(name: string, found: OriginatedValue, parse: (text: string) => T | undefined, otherwise: T): T {
    const value = parse(found.value);
    if (value !== undefined) return value;
    const wanted = expectation(knownKey(name), found.value, !this.byName.has(name));
    const remedy = remedyFor(name, found.value);
    if (this.byName.has(name)) throw this.refusal(name, `must be ${wanted}${remedy}`);
    const likeApache = isOwnKey(name) ? "" : ", as by Apache";
    this.notices.warn(
      `${describe(name, found)} is not ${wanted}`,
      `${String(otherwise)} is used${likeApache}${remedy}`,
    );
    return otherwise;
  }
}

/**
 * Returns the numeric default from the settings table. If the default is symbolic, such as `cores`, the
 * caller must pass a `fallback` instead.
 */
function defaultNumber(name: string): number {
  const value = Number(knownKey(name).defaultText);
  if (Number.isNaN(value)) throw new Error(`bug: the default of ${name} is no number`);
  return value;
}

type NumberParser = (text: string) => number | undefined;

/** Formats a setting with its source, for example `zoo.cfg line 3: tickTime=abc`. Secrets are redacted. */
export function describe(name: string, found: OriginatedValue | undefined): string {
  if (found === undefined) return name;
  return `${found.origin}: ${name}=${knownKey(name).secret ? "…" : found.value}`;
}

/**
 * Returns a message suffix that suggests the line the user probably intended, or an empty string if it cannot
 * be inferred.
 */
export function remedyFor(name: string, text: string): string {
  if (name === "zabra.console") return `; to let it only read, write ${name}=read`;
  const meant = /^(int|long)$/.test(knownKey(name).value) ? meantNumber(name, text) : null;
  return meant === null ? "" : `; write ${name}=${meant}`;
}

function expectation(spec: KeySpec, text: string, decoded: boolean): string {
  return valueComplaint(spec.value, text, decoded) ?? "usable";
}

const INT_MIN = -(2 ** 31);
const INT_MAX = 2 ** 31 - 1;

/**
 * Parses like `Integer.parseInt`: a 32-bit decimal integer with an optional sign. Returns undefined if Java
 * would throw.
 */
export function parseJavaInt(text: string): number | undefined {
  return /^[+-]?[0-9]+$/.test(text) ? within(Number(text), INT_MIN, INT_MAX) : undefined;
}

/** Parses like `Long.parseLong`, but returns undefined outside the safe integer range (2^53). */
export function parseJavaLong(text: string): number | undefined {
  if (!/^[+-]?[0-9]+$/.test(text)) return undefined;
  return within(Number(text), Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
}

/** Parses like `Integer.decode`, which `Integer.getInteger` uses. Also accepts 0x1f, #1f and 017. */
export function decodeJavaInt(text: string): number | undefined {
  return within(decode(text), INT_MIN, INT_MAX);
}

/** Parses like `Long.decode`, but only within the safe integer range. */
export function decodeJavaLong(text: string): number | undefined {
  return within(decode(text), Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
}

/**
 * Parses like `Double.parseDouble`, except for its rarely used formats (hexadecimal, and the d and f
 * suffixes).
 */
export function parseJavaDouble(text: string): number | undefined {
  const trimmed = text.trim();
  return /^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][+-]?[0-9]+)?$/.test(trimmed) ? Number(trimmed) : undefined;
}

/** Parses true or false, ignoring case. Returns undefined for anything else. */
export function parseStrictBoolean(text: string): boolean | undefined {
  const lower = text.toLowerCase();
  if (lower === "true") return true;
  return lower === "false" ? false : undefined;
}

/**
 * Returns a description of the expected format if the value is invalid, or null if it is valid. `decoded` is
 * true for system properties, which Java reads with `Integer.getInteger`. Other settings are read with
 * `Integer.parseInt`.
 */
export function valueComplaint(kind: ValueKind, text: string, decoded: boolean): string | null {
  switch (kind) {
    case "int":
      return (decoded ? decodeJavaInt(text) : parseJavaInt(text)) === undefined
        ? "a 32-bit whole number"
        : null;
    case "long":
      return (decoded ? decodeJavaLong(text) : parseJavaLong(text)) === undefined ? "a whole number" : null;
    case "port": {
      const port = decoded ? decodeJavaInt(text) : parseJavaInt(text);
      return port === undefined || port < 0 || port > 65535 ? "a port, 0 to 65535" : null;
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

function within(value: number | undefined, min: number, max: number): number | undefined {
  return value !== undefined && value >= min && value <= max ? value : undefined;
}

function decode(text: string): number | undefined {
  const match = /^([+-]?)(?:0[xX]([0-9a-fA-F]+)|#([0-9a-fA-F]+)|0([0-7]+)|(0|[1-9][0-9]*))$/.exec(text);
  if (match === null) return undefined;
  const [, sign, hex, hash, octal, decimal] = match;
  const digits = hex ?? hash;
  let value = Number(decimal);
  if (digits !== undefined) value = Number.parseInt(digits, 16);
  else if (octal !== undefined) value = Number.parseInt(octal, 8);
  return sign === "-" ? -value : value;
}
