import { checkOptions, shown, type OptionKind, type OptionKinds } from "../core/optionKinds.ts";
import { findKey } from "./config/findKey.ts";

/** Accepts an integer, given as a number or as a string such as the value of an environment variable. */
export function wholeNumber(least: number, most: number, write: string): OptionKind {
  return {
    takes: (value) =>
      (typeof value === "number" || (typeof value === "string" && /^\d{1,15}$/.test(value))) &&
      Number.isInteger(Number(value)) &&
      Number(value) >= least &&
      Number(value) <= most,
    write,
  };
}

export const port = wholeNumber(0, 65_535, "a port, such as 2181, or 0 for any free one");

export const host: OptionKind = {
  takes: (value) => typeof value === "string" && value.trim() !== "",
  write: "an address, such as 127.0.0.1",
};

/** Accepts an object that maps zoo.cfg settings to their values. */
export const keys: OptionKind = {
  takes(value) {
    // Reject iterables such as Map, whose entries are not stored as properties.
    if (typeof value !== "object" || value === null || Symbol.iterator in value) return false;
    for (const [key, each] of Object.entries(value))
      if (each !== undefined && each !== null && !/^(string|number|boolean|bigint)$/.test(typeof each))
        throw new TypeError(`${key} in config is ${shown(each)}; write text, a number, or true or false`);
    return true;
  },
  write: "keys of zoo.cfg with text, numbers or true and false, such as { tickTime: 100 }",
};

const ownNames: Readonly<Record<string, string | undefined>> = {
  clientPort: "port",
  clientPortAddress: "host",
};

/**
 * Validates the options and returns them with undefined and null values removed. Throws a TypeError that
 * explains the fix if an option is unknown or has an invalid value.
 *
 * @param owner Name of the function that accepts the options.
 */
export function startOptions<Options extends object>(
  owner: string,
  options: Options,
  kinds: OptionKinds<Options>,
): Options {
  const isForm = typeof options === "object" && options !== null && !Array.isArray(options);
  const found = isForm ? withoutEmpty(options) : options;
  for (const name of isForm ? Object.keys(found) : [])
    if (!Object.hasOwn(kinds, name) && findKey(name) !== undefined)
      throw new TypeError(
        `${owner} has no option ${name}; write ${ownNames[name] ?? `config: { ${JSON.stringify(name)}: … }`}`,
      );
  checkOptions(owner, found, kinds);
  return found;
}

/** Returns a copy of the object with undefined and null values removed. */
export function withoutEmpty<Form extends object>(form: Form): Form {
  const copy = { ...form };
  for (const name in copy) if (copy[name] === undefined || copy[name] === null) delete copy[name];
  return copy;
}
