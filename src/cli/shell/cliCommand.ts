import type { CliOutput } from "./cliOutput.ts";
import type { CliSession } from "./cliSession.ts";
import { CliError, UncaughtError } from "./cliError.ts";
import { parseWords, type OptionsForm, type ParsedWords } from "./commonsCli.ts";

/** The context in which a command runs. */
export interface CommandContext {
  readonly session: CliSession;
  readonly output: CliOutput;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  /** Runs a function that needs exclusive use of the terminal, such as an editor. */
  readonly lendTerminal: (run: () => Promise<void>) => Promise<void>;
}

/** A command that needs a session. */
export interface CliCommand {
  /** The usage string that follows the command name in the help. */
  readonly usage: string;
  /** The option descriptions that zkCli prints after the usage on a usage error. */
  readonly optionsHelp?: string;
  readonly form?: OptionsForm;
  /** Minimum number of arguments. */
  readonly argsMin?: number;
  readonly argsMax?: number;
  /**
   * Number of arguments that the command uses. zkCli silently ignores extra arguments; in interactive mode
   * they are an error.
   */
  readonly argsUsed?: number;
  /** True if arguments that look like options are treated as positional arguments. */
  readonly hasNoOptions?: boolean;
  /** The usage to suggest instead of the deprecated watch argument, as in `get /a watch`. */
  readonly oldWatch?: string;
  run(context: CommandContext, words: ParsedWords): Promise<void> | void;
}

/**
 * Parses a command's arguments and runs the command. Rejects with a `CliError` or with the error of a failed
 * request.
 */
export async function runCommand(
  name: string,
  command: CliCommand,
  words: readonly string[],
  context: CommandContext,
): Promise<void> {
  const { form = {}, argsMin = 0, argsMax = Infinity, argsUsed = Infinity, oldWatch } = command;
  let parsed =
    command.hasNoOptions === true
      ? { args: words, options: new Map<string, string>() }
      : parseWords(words, form);
  if (parsed.args.length < argsMin || parsed.args.length > argsMax) throw usageError(name, command);
  if (context.output.isPerson && parsed.args.length > argsUsed) {
    const rest = parsed.args.slice(argsUsed).join(" ");
    throw new CliError(
      `${rest}: more words than ${name} takes, so it did nothing; text with blanks needs quotes`,
    );
  }
  if (oldWatch !== undefined && parsed.args.length > 1) {
    context.output.warn(`'${name} path [watch]' has been deprecated. Please use '${oldWatch}' instead.`);
    // zkCli replaces the third token of the line with -w, regardless of its value.
    parsed = parseWords(words.with(1, "-w"), form);
  }
  await command.run(context, parsed);
}

/** Returns the error for invalid command arguments. */
export function usageError(name: string, { usage, optionsHelp }: CliCommand): CliError {
  const line = `${name} ${usage}`;
  return new CliError(optionsHelp === undefined ? line : `${line}\n${optionsHelp}\n`, {
    sentence: `usage: ${line}${optionsHelp === undefined ? "" : `\n${optionsHelp}`}`,
  });
}

/** Parses a number like `Integer.parseInt`. zkCli does not catch the exception for invalid input. */
export function parseInt32(text: string): number {
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : NaN;
  if (Number.isNaN(value) || value < -(2 ** 31) || value >= 2 ** 31)
    throw new UncaughtError("NumberFormatException", `For input string: "${text}"`, `${text} is no number`);
  return value;
}

/** Parses a number like `Long.parseLong`, but returns null for invalid input. */
export function parseInt64(text: string): bigint | null {
  if (!/^[+-]?\d+$/.test(text)) return null;
  const value = BigInt(text.replace("+", ""));
  return BigInt.asIntN(64, value) === value ? value : null;
}

/**
 * Quotes an argument for a `zabra shell` command that a message suggests. Without quotes, `deleteall` would
 * truncate a path at its first space.
 */
export function lineWord(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  return word.includes("'") ? `"${word}"` : `'${word}'`;
}
