import { parseJavaInt } from "../../server/config/javaNumberParser.ts";
import { commands } from "../arguments/commandTable.ts";
import { CliError, UncaughtError } from "./errors.ts";
import type { ShellOutput } from "./output.ts";
import type { ShellSession } from "./session.ts";

/** The options that a command accepts. */
interface ShellOptionSpec {
  /** Names of the options that take no value, without the leading dash. */
  readonly flags?: readonly string[];
  /** Names of the options that take a value. */
  readonly values?: readonly string[];
  /**
   * A group of mutually exclusive options. If `required` is set, one of the options must be given, and
   * `required` is the text for the missing-option error.
   */
  readonly group?: { readonly names: readonly string[]; readonly required?: string };
}

/** A parsed command line. */
export interface ParsedShellArgs {
  /** The positional arguments, excluding the command name. */
  readonly args: readonly string[];
  /** The first value of each option; "" for a flag. */
  readonly options: ReadonlyMap<string, string>;
}

/**
 * Parses options and arguments like the DefaultParser in Apache Commons CLI 1.5, which zkCli uses. Options
 * may follow arguments, `-sw` means `-s -w`, `-v5` and `-v=5` mean `-v 5`, and `--` ends option parsing.
 * Throws a `CliError` that includes the Java exception's name, because scripts may match on it.
 */
class OptionParser {
  readonly #flags: ReadonlySet<string>;
  readonly #valueOptions: ReadonlySet<string>;
  readonly #optionGroup: ShellOptionSpec["group"];
  readonly #args: string[] = [];
  readonly #options = new Map<string, string>();
  #selectedGroupOption: string | null = null;
  /** The option whose value is expected in the next token. */
  #pendingOption: string | null = null;

  constructor({ flags = [], values = [], group }: ShellOptionSpec) {
    this.#flags = new Set(flags);
    this.#valueOptions = new Set(values);
    this.#optionGroup = group;
  }

  parse(tokens: readonly string[]): ParsedShellArgs {
    for (const [index, token] of tokens.entries()) {
      if (token === "--" && this.#pendingOption === null) {
        this.#args.push(...tokens.slice(index + 1));
        break;
      }
      this.#handleToken(token);
    }
    this.#assertNoPendingOption();
    if (this.#optionGroup?.required !== undefined && this.#selectedGroupOption === null)
      throw createCommonsCliError(
        "MissingOptionException",
        `Missing required option: ${this.#optionGroup.required}`,
      );
    return { args: this.#args, options: this.#options };
  }

  #handleToken(token: string): void {
    if (this.#pendingOption !== null && (!this.#isOption(token) || /^-\d+(\.\d*)?$/.test(token))) {
      this.#setValue(this.#pendingOption, stripQuotes(token));
    } else if (token.startsWith("--") || (token.startsWith("-") && token !== "-")) {
      this.#handleOptionToken(token);
    } else {
      this.#args.push(token);
    }
  }

  #isKnownOption(name: string): boolean {
    return this.#flags.has(name) || this.#valueOptions.has(name);
  }

  #isOption(token: string): boolean {
    if (!token.startsWith("-") || token.length === 1) return false;
    const name = token.slice(1).split("=")[0];
    return this.#isKnownOption(name) || (name !== "" && this.#isKnownOption(name[0]));
  }

  #handleOptionToken(token: string): void {
    const text = token.slice(1);
    const equalsIndex = text.indexOf("=");
    if (token.startsWith("--")) throw createUnknownOptionError(token);
    if (this.#isKnownOption(text)) return this.#addOption(text);
    if (equalsIndex === -1) return this.#handleCombinedOptions(token);
    const name = text.slice(0, equalsIndex);
    if (!this.#valueOptions.has(name)) throw createUnknownOptionError(token);
    this.#addOption(name);
    this.#setValue(name, text.slice(equalsIndex + 1));
  }

  /** Parses combined options such as `-sw` or `-v5`. */
  #handleCombinedOptions(token: string): void {
    for (let i = 1; i < token.length; i++) {
      const name = token[i];
      if (!this.#isKnownOption(name)) throw createUnknownOptionError(token);
      this.#addOption(name);
      if (this.#pendingOption !== null && i + 1 < token.length)
        return this.#setValue(name, token.slice(i + 1));
    }
  }

  #addOption(name: string): void {
    this.#assertNoPendingOption();
    if (this.#optionGroup?.names.includes(name) === true) {
      if (this.#selectedGroupOption !== null && this.#selectedGroupOption !== name)
        throw createCommonsCliError(
          "AlreadySelectedException",
          `The option '${name}' was specified but an option from this group has already been selected: '${this.#selectedGroupOption}'`,
        );
      this.#selectedGroupOption = name;
    }
    if (this.#valueOptions.has(name)) this.#pendingOption = name;
    else this.#options.set(name, "");
  }

  #setValue(name: string, value: string): void {
    if (!this.#options.has(name)) this.#options.set(name, value);
    this.#pendingOption = null;
  }

  #assertNoPendingOption(): void {
    if (this.#pendingOption !== null)
      throw createCommonsCliError(
        "MissingArgumentException",
        `Missing argument for option: ${this.#pendingOption}`,
      );
  }
}

function stripQuotes(token: string): string {
  return /^"[^"]*"$/.test(token) ? token.slice(1, -1) : token;
}

/**
 * Throws if a command has an option of the shell itself before any `--`. Ignoring `--server` would run the
 * command on another server than the intended one.
 */
export function rejectMisplacedOption(tokens: readonly string[]): void {
  for (const token of tokens) {
    if (token === "--") break;
    const name = /^--?([\w-]{2,})(?:=|$)/.exec(token)?.[1] ?? "";
    const key = name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
    if (Object.hasOwn(commands.shell.options, key))
      throw new CliError(`${token} is an option of the shell, so put it before the command`);
  }
}

function createUnknownOptionError(token: string): CliError {
  return createCommonsCliError("UnrecognizedOptionException", `Unrecognized option: ${token}`);
}

function createCommonsCliError(name: string, message: string): CliError {
  return new CliError(`org.apache.commons.cli.${name}: ${message}`, { interactiveMessage: message });
}

/** The context in which a command runs. */
export interface CommandContext {
  readonly session: ShellSession;
  readonly output: ShellOutput;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  /** Runs a function that needs exclusive use of the terminal, such as an editor. */
  readonly withExclusiveTerminal: (run: () => Promise<void>) => Promise<void>;
}

/** A command that needs a session. */
export interface ShellCommand {
  /** The usage string that follows the command name in the help. */
  readonly usage: string;
  /** The option descriptions that zkCli prints after the usage on a usage error. */
  readonly optionsHelp?: string;
  readonly optionSpec?: ShellOptionSpec;
  /** Minimum number of arguments. */
  readonly minArgs?: number;
  readonly maxArgs?: number;
  /**
   * Number of arguments that the command uses. zkCli silently ignores extra arguments; in interactive mode
   * they are an error.
   */
  readonly argsUsed?: number;
  /** True if arguments that look like options are treated as positional arguments. */
  readonly hasNoOptions?: boolean;
  /** The usage to suggest instead of the deprecated watch argument, as in `get /a watch`. */
  readonly watchUsage?: string;
  run(context: CommandContext, parsedArgs: ParsedShellArgs): Promise<void> | void;
}

/**
 * Parses a command's arguments and runs the command. Rejects with a `CliError` or with the error of a failed
 * request.
 */
export async function runCommand(
  name: string,
  command: ShellCommand,
  args: readonly string[],
  context: CommandContext,
): Promise<void> {
  const { optionSpec = {}, minArgs = 0, maxArgs = Infinity, argsUsed = Infinity, watchUsage } = command;
  rejectMisplacedOption(args);
  if (args.some((arg) => arg.includes("\ufffd")))
    throw new CliError(
      "an argument contains U+FFFD or bytes that are not valid UTF-8; use a UTF-8 locale, or set -b",
    );
  let parsedArgs =
    command.hasNoOptions === true
      ? { args, options: new Map<string, string>() }
      : new OptionParser(optionSpec).parse(args);
  if (parsedArgs.args.length < minArgs || parsedArgs.args.length > maxArgs)
    throw createUsageError(name, command);
  const extraArgs = parsedArgs.args.slice(argsUsed);
  rejectMisplacedOption(extraArgs);
  if (context.output.isInteractive && extraArgs.length > 0)
    throw new CliError(
      `too many arguments for ${name}: ${extraArgs.join(" ")}. The command was not run; quote text that ` +
        "contains spaces",
    );
  if (watchUsage !== undefined && parsedArgs.args.length > 1) {
    context.output.warn(`'${name} path [watch]' has been deprecated. Please use '${watchUsage}' instead.`);
    // zkCli replaces the third token of the line with -w, regardless of its value.
    parsedArgs = new OptionParser(optionSpec).parse(args.with(1, "-w"));
  }
  await command.run(context, parsedArgs);
}

/** Returns the error for invalid command arguments. */
export function createUsageError(name: string, { usage, optionsHelp }: ShellCommand): CliError {
  const usageLine = `${name} ${usage}`;
  return new CliError(optionsHelp === undefined ? usageLine : `${usageLine}\n${optionsHelp}\n`, {
    interactiveMessage: `usage: ${usageLine}${optionsHelp === undefined ? "" : `\n${optionsHelp}`}`,
  });
}

/**
 * Parses a number like `Integer.parseInt`. Throws an `UncaughtError` for invalid input, because zkCli does
 * not catch that exception.
 */
export function parseInt32(text: string): number {
  const value = parseJavaInt(text);
  if (value === undefined)
    throw new UncaughtError(
      "NumberFormatException",
      `For input string: "${text}"`,
      `${text} is not a valid integer`,
    );
  return value;
}

/**
 * Quotes an argument for use in a suggested shell command. Without quotes, a suggested `deleteall` would
 * split the path at its first space and delete the wrong subtree.
 */
export function quoteArgument(arg: string): string {
  if (/^[\w@%+=:,./-]+$/.test(arg)) return arg;
  return arg.includes("'") ? `"${arg}"` : `'${arg}'`;
}

/**
 * Splits a line into arguments as `ZooKeeperMain` does: quotes preserve whitespace, and there are no escape
 * sequences.
 */
export function splitLine(line: string): string[] {
  const whitespaceClass = "[ \\t\\n\\v\\f\\r]";
  const tokenPattern = new RegExp(
    `${whitespaceClass}*([^"'][^ \\t\\n\\v\\f\\r]*|"[^"]*"|'[^']*')${whitespaceClass}*`,
    "g",
  );
  return Array.from(line.matchAll(tokenPattern), ([, token]) =>
    /^(["']).*\1$/s.test(token) && token.length > 1 ? token.slice(1, -1) : token,
  );
}

/** Returns the value of an option that takes a positive integer, or undefined if the option is absent. */
export function getPositiveOption(
  options: ParsedShellArgs["options"],
  name: string,
  description: string,
): number | undefined {
  const text = options.get(name);
  if (text !== undefined && !/^0*[1-9]\d*$/.test(text))
    throw new CliError(`invalid ${description} ${text} for -${name}; expected a positive integer`);
  return text === undefined ? undefined : Number(text);
}
