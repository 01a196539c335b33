import { checkOptions, describeValue, type OptionRule, type OptionRules } from "../util/optionValidation.ts";
import { findSettingSpec } from "./config/settingsTable.ts";

/**
 * Returns a rule that accepts an integer from `min` to `max`, given as a number or a numeric string (for
 * example, from an environment variable).
 */
export function createIntegerRule(min: number, max: number, expected: string): OptionRule {
  return {
    isValid: (value) =>
      (typeof value === "number" || (typeof value === "string" && /^\d{1,15}$/.test(value))) &&
      Number.isInteger(Number(value)) &&
      Number(value) >= min &&
      Number(value) <= max,
    write: expected,
  };
}

export const portRule = createIntegerRule(0, 65_535, "a port number, such as 2181, or 0 for any free port");

export const hostRule: OptionRule = {
  isValid: (value) => typeof value === "string" && value.trim() !== "",
  write: "an address, such as 127.0.0.1",
};

/** Accepts an object that maps zoo.cfg settings to their values. */
export const settingsRule: OptionRule = {
  isValid(value) {
    // Reject iterables such as Map, whose entries are not stored as properties.
    if (typeof value !== "object" || value === null || Symbol.iterator in value) return false;
    for (const [key, settingValue] of Object.entries(value))
      if (
        settingValue !== undefined &&
        settingValue !== null &&
        !/^(string|number|boolean|bigint)$/.test(typeof settingValue)
      )
        throw new TypeError(
          `${key} in config must be a string, number or boolean, got ${describeValue(settingValue)}`,
        );
    return true;
  },
  write: "an object of zoo.cfg settings with string, number or boolean values, such as { tickTime: 100 }",
};

const optionNameBySetting: Readonly<Record<string, string | undefined>> = {
  clientPort: "port",
  clientPortAddress: "host",
};

/**
 * Validates the options and returns them with undefined and null values removed. Throws a TypeError that
 * explains the fix if an option is unknown or has an invalid value.
 *
 * @param caller Name of the function that accepts the options.
 */
export function validateStartOptions<Options extends object>(
  caller: string,
  options: Options,
  rules: OptionRules<Options>,
): Options {
  const isObject = typeof options === "object" && options !== null && !Array.isArray(options);
  const definedOptions = isObject ? omitNullish(options) : options;
  for (const name of isObject ? Object.keys(definedOptions) : [])
    if (!Object.hasOwn(rules, name) && findSettingSpec(name) !== undefined)
      throw new TypeError(
        `${caller} has no option ${name}; use ${optionNameBySetting[name] ?? `config: { ${JSON.stringify(name)}: … }`}`,
      );
  checkOptions(caller, definedOptions, rules);
  return definedOptions;
}

/** Returns a copy of the object with undefined and null values removed. */
export function omitNullish<T extends object>(object: T): T {
  const copy = { ...object };
  for (const name in copy) if (copy[name] === undefined || copy[name] === null) delete copy[name];
  return copy;
}
