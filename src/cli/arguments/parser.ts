import { findSimilarName } from "../../util/similarNames.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { redactArgument } from "./redactArgument.ts";

/** A command-line option. In `CommandSpec.options`, the key is the option name in camel case. */
export interface OptionSpec<Value = unknown> {
  readonly description: string;
  /** The name of the value in the help, such as `<file>`. Undefined for a flag, which takes no value. */
  readonly placeholder?: string;
  /** Converts the value. Throws a `ZabraError` that mentions `name` if the value is invalid. */
  readonly parse: (text: string, name: string) => Value;
  readonly default: Value | undefined;
  /** The default to show in the help if `default` is undefined. Null for a required option. */
  readonly defaultText?: string | null;
  /** The values that tab completion offers. */
  readonly choices?: readonly string[];
  /** A one-letter alias, such as `-y`. */
  readonly short?: string;
  /**
   * Whether the option follows zkCli's rules: it also accepts a single dash, may be repeated, and its value
   * may start with a dash.
   */
  readonly isZkCliStyle?: boolean;
  readonly isHidden?: boolean;
}

export type OptionSpecs = Readonly<Record<string, OptionSpec>>;

/** A command's arguments and options. */
export interface CommandSpec {
  readonly summary: string;
  /**
   * The positional arguments and their descriptions. `<name>` is required, `[name]` is optional, and
   * `[name...]` takes all remaining arguments.
   */
  readonly arguments?: Readonly<Record<string, string>>;
  readonly options: OptionSpecs;
  /**
   * The parsing mode. By default, the last value of a repeated option wins.
   * - `strict` rejects likely mistakes: an option repeated with different values, and a value that looks like
   *   an option, as in `--output --yes`.
   * - `zkCli` stops at the first positional argument and skips unknown single-dash options.
   */
  readonly syntax?: "strict" | "zkCli";
}

/** An option as it appears on the command line. A `-Dname=value` option has the key `define`. */
export interface OptionToken {
  readonly key: string;
  /** The option as the user spelled it, without its value. */
  readonly name: string;
  /** The unparsed value, which is empty for a flag. */
  readonly text: string;
  /** Number of positional arguments that precede the option. */
  readonly position: number;
}

type OptionValues<Options extends OptionSpecs> = {
  readonly [K in keyof Options]: ReturnType<Options[K]["parse"]>;
};

export interface ParsedArguments<Options extends OptionSpecs = OptionSpecs> {
  /** The value or default of every option. */
  readonly values: { readonly [K in keyof Options]: OptionValues<Options>[K] | Options[K]["default"] };
  /** The values of the options that are on the command line. */
  readonly explicitValues: Partial<OptionValues<Options>>;
  readonly positionals: readonly string[];
  /** Number of positional arguments that precede `--`, or Infinity if there is no `--`. */
  readonly separatorPosition: number;
  /** The options in command-line order, for commands that need every occurrence. */
  readonly tokens: readonly OptionToken[];
  /**
   * The names of unknown options. Parsing rejects them, unless `--help` or `--version` is given or the
   * `zkCli` syntax skips them.
   */
  readonly unknownOptions: readonly string[];
}

const helpHint = "use --help to list the arguments and options";
const separatorHint = "put -- before a value that starts with a dash";

/** Converts the key `dataDir` to `--data-dir`, and the key `n` to `-n`. */
export function formatOptionName(key: string): string {
  return key.length === 1 ? `-${key}` : `--${key.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
}

/**
 * Parses the arguments that follow a command's name. Throws a `ZabraError` if they are invalid.
 *
 * @param inheritedOptions Options that preceded the command's name.
 */
export function parseArguments<Spec extends CommandSpec>(
  spec: Spec,
  args: readonly string[],
  inheritedOptions: readonly OptionToken[] = [],
): ParsedArguments<Spec["options"]> {
  const { tokens, positionals, separatorPosition, unknownOptions } = tokenize(spec, args);
  // Otherwise, `zabra set /a "$value"` would exit with code 0 without writing if the value is -h.
  const lateHelp = tokens.find(({ key, position }) => key === "help" && position > 0);
  if (lateHelp !== undefined && hasValueArgument(spec))
    throw new ZabraError(
      `nothing was written, because ${lateHelp.name} follows the path`,
      `${separatorHint}, or put ${lateHelp.name} before the path to print the help`,
    );
  const explicitValues: Record<string, unknown> = {};
  const allTokens = [...inheritedOptions, ...tokens];
  // Skip value validation if --help is given, because users often append --help to a command line that just
  // failed.
  const isHelpRequested = allTokens.some(({ key }) => key === "help");
  for (const { key, name, text } of allTokens) {
    if (key === "define" || (isHelpRequested && text !== "")) continue;
    const { parse, isZkCliStyle } = spec.options[key];
    const value = parse(text, name);
    // Reject conflicting values instead of silently using only the last one.
    if (spec.syntax === "strict" && isZkCliStyle !== true && (explicitValues[key] ?? value) !== value)
      throw new ZabraError(
        `${name} was specified twice with different values`,
        "run the command separately for each value",
      );
    explicitValues[key] = value;
  }
  if (explicitValues["help"] !== true && explicitValues["version"] !== true) {
    checkUnknownOptions(spec, unknownOptions);
    checkPositionals(spec, positionals);
  }
  const defaults = Object.fromEntries(
    Object.entries(spec.options).map(([key, option]) => [key, option.default]),
  );
  const result: ParsedArguments = {
    values: { ...defaults, ...explicitValues },
    explicitValues,
    positionals,
    separatorPosition,
    tokens,
    unknownOptions,
  };
  return result as ParsedArguments<Spec["options"]>;
}

/**
 * Splits arguments into options and positional arguments without validating them.
 *
 * @param shouldStopAtPositional Whether the first positional argument ends the options.
 */
export function tokenize(
  { options, syntax }: CommandSpec,
  args: readonly string[],
  shouldStopAtPositional = syntax === "zkCli",
): Pick<ParsedArguments, "tokens" | "positionals" | "separatorPosition" | "unknownOptions"> {
  const tokens: OptionToken[] = [];
  const positionals: string[] = [];
  const unknownOptions: string[] = [];
  let separatorPosition = Infinity;
  const remainingArgs = [...args];
  for (let arg = remainingArgs.shift(); arg !== undefined; arg = remainingArgs.shift()) {
    const position = positionals.length;
    // A single `-` means standard input, and the server's positional arguments may be negative numbers.
    const isPositional = (arg === "-" && syntax !== "zkCli") || (/^-\.?\d/.test(arg) && syntax === undefined);
    if (arg === "--") {
      separatorPosition = position;
      positionals.push(...remainingArgs.splice(0));
    } else if (isPositional || !arg.startsWith("-"))
      positionals.push(arg, ...(shouldStopAtPositional ? remainingArgs.splice(0) : []));
    else if (/^-D[^=]/.test(arg) && "define" in options)
      tokens.push({ key: "define", name: arg.split("=")[0], text: arg.slice(2), position });
    else {
      const match = matchOption(options, arg, syntax !== "zkCli");
      // Omit the text after an equals sign, because it may be a password.
      if (match === null) unknownOptions.push(arg.split("=")[0]);
      else {
        const { key, name, inlineValue, group } = match;
        const { placeholder, isZkCliStyle } = options[key];
        const text = placeholder === undefined ? "" : (inlineValue ?? remainingArgs.shift());
        if (text === undefined)
          throw new ZabraError(`option ${name} requires a value`, `use ${name} ${placeholder}`);
        if (syntax === "strict" && isZkCliStyle !== true && inlineValue === undefined && /^-./.test(text))
          throw new ZabraError(
            `option ${name} requires a value`,
            `use ${name}=<value> if the value starts with a dash`,
          );
        tokens.push({ key, name, text, position });
        if (group !== undefined) remainingArgs.unshift(group);
      }
    }
  }
  return { tokens, positionals, separatorPosition, unknownOptions };
}

interface OptionMatch {
  readonly key: string;
  readonly name: string;
  /** The value in `--name=value` or `-n3`. */
  readonly inlineValue?: string | undefined;
  /** The rest of a group of combined short options, such as `-q` in `-yq`. */
  readonly group?: string;
}

function matchOption(options: OptionSpecs, arg: string, shouldAllowGroups: boolean): OptionMatch | null {
  const entries = Object.entries(options).filter(([key]) => key !== "define");
  const [name] = arg.split("=");
  const inlineValue = name === arg ? undefined : arg.slice(name.length + 1);
  for (const [key, { placeholder, short, isZkCliStyle }] of entries) {
    const longName = formatOptionName(key);
    const names = [
      longName,
      short,
      ...(isZkCliStyle === true ? [longName.slice(1), short && `-${short}`] : []),
    ];
    if (names.includes(name) && (placeholder !== undefined || inlineValue === undefined))
      return { key, name, inlineValue };
  }
  const shortName = arg.slice(0, 2);
  const entry = entries.find(([key, { short = formatOptionName(key) }]) => short === shortName);
  if (entry === undefined || !shouldAllowGroups) return null;
  const [key, { placeholder, isZkCliStyle }] = entry;
  if (placeholder !== undefined) return { key, name: shortName, inlineValue: arg.slice(2) };
  // Treat the argument as combined short options only if every letter is a known option, so that an "unknown
  // option" error quotes the whole argument.
  const group = `-${arg.slice(2)}`;
  return isZkCliStyle === true || matchOption(options, group, true) === null
    ? null
    : { key, name: shortName, group };
}

function checkUnknownOptions(spec: CommandSpec, unknownOptions: readonly string[]): void {
  const { options, syntax } = spec;
  const name = unknownOptions.find((optionName) => syntax !== "zkCli" || optionName.startsWith("--"));
  if (name === undefined) return;
  const names = Object.keys(options).flatMap((key) => (key === "define" ? [] : [formatOptionName(key)]));
  if (names.includes(name)) throw new ZabraError(`option ${name} does not take a value`, "remove the value");
  const redactedName = redactArgument(name);
  const suggestion = redactedName === undefined ? findSimilarName(name, names) : undefined;
  if (name === "--server" && names.includes("--from"))
    throw new ZabraError(`unknown option ${name}`, "use --from to select the source");
  const hint = suggestion ? `did you mean ${suggestion}?` : helpHint;
  throw new ZabraError(
    `unknown option ${redactedName ?? name}`,
    hasValueArgument(spec) ? `${separatorHint}, or ${hint}` : hint,
  );
}

function hasValueArgument(spec: CommandSpec): boolean {
  return "[value]" in (spec.arguments ?? {});
}

function checkPositionals(spec: CommandSpec, positionals: readonly string[]): void {
  const expectedArgs = Object.entries(spec.arguments ?? {});
  const [name = "", description] = expectedArgs.at(positionals.length) ?? [];
  if (name.startsWith("<")) throw new ZabraError(`missing argument ${name}`, `specify ${description}`);
  const extraArg = positionals.at(expectedArgs.length);
  if (extraArg !== undefined && !expectedArgs.some(([argName]) => argName.includes("...")))
    throw new ZabraError(
      `unexpected argument ${redactArgument(extraArg) ?? JSON.stringify(extraArg)}`,
      helpHint,
    );
}
