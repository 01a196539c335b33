import { findSimilarName } from "./similarNames.ts";

/** The validation rule for one option. */
export interface OptionRule {
  isValid(value: unknown): boolean;
  /** Describes the expected value, for the error message when a value is rejected. */
  readonly write: string;
  /** True if the error message must not include the value. */
  readonly isSecret?: boolean;
}

/** The validation rules for a function's options, by name. Options without a rule are rejected. */
export type OptionRules<Options> = { readonly [Name in keyof Required<Options>]: OptionRule };

type RulesByName = Readonly<Record<string, OptionRule>>;
type OptionsObject = Readonly<Record<string, unknown>>;

/** Returns true for a non-iterable object. This excludes arrays, maps and byte arrays. */
const isOptionsObject = (value: unknown): value is OptionsObject =>
  typeof value === "object" && value !== null && !(Symbol.iterator in value);

/**
 * Validates `options` against `rules`. Throws a TypeError with a suggested fix if an option is unknown,
 * invalid, or required but missing. Undefined options are treated as omitted.
 *
 * @param caller The name of the calling function, for the error message.
 * @param requiredOptions The names of the required options.
 */
export function checkOptions(
  caller: string,
  options: unknown,
  rules: RulesByName,
  requiredOptions?: readonly string[],
): void {
  if (options === undefined && requiredOptions === undefined) return;
  if (!isOptionsObject(options))
    throw new TypeError(
      // Do not include a string argument in the message, because it may be a secret.
      `${caller} expects an object with ${Object.keys(rules).join(", ")}, got ` +
        `${typeof options === "string" ? "a string" : describeValue(options)}`,
    );
  for (const name in options) {
    const value = options[name];
    if (value !== undefined && rules[name]?.isValid?.(value) !== true)
      rejectOption(caller, options, name, rules);
  }
  const missingOption = requiredOptions?.find((name) => options[name] === undefined);
  if (missingOption !== undefined)
    throw new TypeError(`${caller} requires ${missingOption}; expected ${rules[missingOption].write}`);
}

type RulesByOp = Readonly<Record<string, RulesByName>>;

/**
 * Validates a list of operations, and throws a TypeError with a suggested fix if one is invalid. Each
 * operation must contain exactly one of the operation names in `rules`, and only the options allowed for that
 * name.
 *
 * @param caller The name of the calling function, for the error message.
 */
export function checkOps(caller: string, ops: unknown, rules: RulesByOp): void {
  if (!Array.isArray(ops))
    throw new TypeError(`${caller} expects an array of operations, got ${describeValue(ops)}`);
  for (const op of ops) checkOp(caller, op, rules);
}

function checkOp(caller: string, op: unknown, rules: RulesByOp): void {
  let opName = "";
  let otherOpName = "";
  if (isOptionsObject(op)) for (const name in rules) if (name in op) [opName, otherOpName] = [name, opName];
  if (otherOpName !== "")
    throw new TypeError(
      `an operation in ${caller} has both ${otherOpName} and ${opName}; use two operations`,
    );
  if (isOptionsObject(op) && opName !== "") return checkOptions(`${opName} in ${caller}`, op, rules[opName]);
  const problem = isOptionsObject(op)
    ? `has ${Object.keys(op).join(", ") || "no keys"}`
    : `is ${describeValue(op)}`;
  const opNames = Object.keys(rules);
  throw new TypeError(
    `an operation in ${caller} ${problem}; expected { ${opNames[0]}: "/a" } or one of ${opNames.slice(1).join(", ")}`,
  );
}

function rejectOption(caller: string, options: OptionsObject, name: string, rules: RulesByName): void {
  if (Object.hasOwn(rules, name)) {
    const { write: expected, isSecret = false } = rules[name];
    const value = isSecret && typeof options[name] === "string" ? "a string" : describeValue(options[name]);
    throw new TypeError(`${name} is ${value}; expected ${expected}`);
  }
  // Allow an entire Stat as the options object. Only its version is used.
  if (rules["version"] === versionRule && isStat(options)) return;
  // Ignore a `stat` option when creating a znode, so that the result of get() or getAcl() can be passed as
  // options.
  if (Object.hasOwn(rules, "mode") && name === "stat" && isStat(options["stat"])) return;
  const suggestion = suggestOption(options, name, rules);
  const hint =
    suggestion === undefined ? `; use one of ${Object.keys(rules).join(", ")}` : `; use ${suggestion}`;
  throw new TypeError(`${caller} has no option ${name}${hint}`);
}

const isStat = (value: unknown): boolean =>
  isOptionsObject(value) && typeof value["czxid"] === "bigint" && "version" in value;

/** Suggests a replacement for an option name that is misspelled or comes from another library. */
function suggestOption(options: OptionsObject, name: string, rules: RulesByName): string | undefined {
  const hasRule = (option: string): boolean => Object.hasOwn(rules, option);
  if (hasRule("mode") && /^(?:ephemeral|sequen|persistent|container)/i.test(name))
    return suggestMode(options);
  if (hasRule("signal") && /^(?:aborted|abort)$/.test(name)) return "{ signal }";
  if (hasRule("signal") && /^time_?out/i.test(name) && !hasRule("sessionTimeoutMs"))
    return "{ signal: AbortSignal.timeout(ms) }";
  return findSimilarName(name, Object.keys(rules));
}

function suggestMode(options: OptionsObject): string {
  const isEnabled = (pattern: RegExp): boolean =>
    Object.keys(options).some((name) => pattern.test(name) && options[name] !== false);
  if (isEnabled(/^container/i)) return '{ mode: "container" }';
  const mode = isEnabled(/^ephemeral/i) ? "ephemeral" : "persistent";
  return `{ mode: "${mode}${isEnabled(/sequen/i) ? "-sequential" : ""}" }`;
}

/** Maximum length of a string that is quoted in a message. */
const maxQuotedLength = 100;

/** Formats a value for an error message. */
export function describeValue(value: unknown): string {
  if (typeof value === "string")
    return value.length > maxQuotedLength ? `a string of ${value.length} characters` : JSON.stringify(value);
  if (Array.isArray(value)) return "an array";
  if (typeof value === "object" && value !== null)
    return Symbol.iterator in value ? "an iterable" : "an object";
  return typeof value === "function" ? "a function" : String(value);
}

/** Accepts true, false and null. */
export const booleanRule: OptionRule = {
  isValid: (value) => typeof value === "boolean" || value === null,
  write: "true or false",
};

/** Accepts any value. For options that are validated where they are used. */
export const anyRule: OptionRule = { isValid: () => true, write: "" };

export const stringRule: OptionRule = { isValid: (value) => typeof value === "string", write: "a string" };

export const signalRule: OptionRule = {
  isValid: (value) =>
    value === null || (isOptionsObject(value) && typeof value["addEventListener"] === "function"),
  write: "an AbortSignal, such as controller.signal",
};

/** Accepts a string or a byte array, for znode data and secrets. */
export const dataRule: OptionRule = {
  isValid: (value) => typeof value === "string" || ArrayBuffer.isView(value),
  write: "a string or a Uint8Array",
};

/**
 * Returns true for a signed 32-bit integer, as a number or a string. Versions wrap to negative values after
 * 2^31 changes.
 */
const isVersion = (value: unknown): boolean =>
  typeof value === "number"
    ? (value | 0) === value
    : typeof value === "string" && /^-?\d{1,10}$/.test(value) && isVersion(Number(value));

/** Accepts a znode's data version. */
export const versionRule: OptionRule = { isValid: isVersion, write: "an integer, such as stat.version" };

/** Accepts a znode's ACL version. */
export const aclVersionRule: OptionRule = { isValid: isVersion, write: "an integer, such as stat.aversion" };
