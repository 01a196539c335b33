// Decides which failures in options files such as java.env stop startup. A command that fails with an error
// message outside a condition or a substitution does, and so does a failure to read a file. Any other error
// causes a warning, unless options depend on the command.
import { dirname, sep } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigNotices, Environment } from "./settingsStore.ts";
import { isClientVariable, SUBSTITUTING_ASSIGNMENT, type ShellCode } from "./shellCode.ts";
import type { ShellCommand, ShellResult } from "./shellEvaluation.ts";

/** Matches the error messages that can be displayed. The rest of the output may contain a password. */
const SAFE_MESSAGE =
  /no such file(?: or directory)?|permission denied|is a directory|(?:command )?not found|not a valid identifier|unbound variable|bad substitution|syntax error|unexpected EOF|here-document/i;
/** Matches a command that sources a file or evaluates text, and captures its argument. */
const SOURCE_COMMAND =
  /(?:^|[;&|{)]|\b(?:then|else|do) )[ \t]*(?:\w+=\S* )*(?:\.|source|eval|export(?= +"?[$`])) +([^\s;&|]+)/gm;
/** Matches a ZooKeeper option up to its first quote or expansion. */
const SERVER_OPTION =
  /(?<![\w-])-D(?:zookeeper\.(?!log\.|root\.logger)|java\.security\.(?!egd)|jute\.)[\w.=/:,@*+-]*/g;
/** Matches the message of cat or the shell about a file, and captures the path. */
const READ_ERROR =
  /(?:^(?:\S*\/)?cat|: line \d+): (?!\w+: \S+:)(.+): (?:No such file or directory|Permission denied|Is a directory)$/gm;

/** One run of the options files of a directory. */
export interface ShellRun extends ShellCode {
  readonly results: readonly ShellResult[];
  /** The variables at the end of the run. */
  readonly values: Environment;
  /** The variables whose options the server applies. */
  readonly optionVariables: readonly string[];
  /** Describes the user who ran the files, for messages. */
  readonly userName: string;
}

/** Throws {@link ZabraError} for the first failure that stops startup, and warns about the others. */
export function checkShellFailures(run: ShellRun, notices: ConfigNotices): void {
  for (const { path, commands, isFinished } of run.results) {
    for (const command of commands) {
      if (!hasError(command, dirname(path))) continue;
      const { origin, text, stderr } = command;
      const message = SAFE_MESSAGE.exec(stderr)?.[0].toLowerCase();
      const otherError = stderr.trim() === "" ? "names a file that cannot be read" : "printed an error";
      const reason = `${origin}: this command ${message === undefined ? otherError : `failed (${message})`}`;
      const advice = /^(export )?\w*JVMFLAGS\b[^`(]*$/.test(text)
        ? 'correct the line; an assignment has the form SERVER_JVMFLAGS="-Da=1 -Db=2"'
        : `correct or remove the line, and let ${run.userName} read the files that it names`;
      const loss = isFatal(command) ? "options" : findLoss(command, run);
      if (loss !== undefined) throw new ZabraError(`${reason}, so ${loss} may be lost`, advice);
      notices.warn(reason, advice);
    }
    if (!isFinished)
      throw new ZabraError(
        `${commands.findLast(({ text }) => text !== "")?.origin ?? path}: the shell exited or timed out here`,
        "correct the line, so that the shell reaches the end of the file",
      );
  }
}

function hasError({ file, text, stderr, unreadableFile }: ShellCommand, configDirectory: string): boolean {
  if (SAFE_MESSAGE.test(stderr) && !/^(echo|printf) [^`(]*$/.test(text)) return true;
  if (unreadableFile === undefined) return stderr.trim() !== "" && !/^(echo|printf|ulimit) /.test(text);
  // /etc/profile skips its unreadable scripts on purpose.
  const isOwn = [file, unreadableFile].some((path) => path.startsWith(configDirectory + sep));
  return isOwn || !text.includes(" -r ");
}

/** With sh, which reports no commands, only the message shows a failure. */
function isFatal({ text, stderr, hasFailed, expandedCommands }: ShellCommand): boolean {
  if (/syntax error|unexpected EOF|here-document/i.test(stderr)) return true;
  if (text === "") return SAFE_MESSAGE.test(stderr);
  // The shell reports a missing program with the same message.
  const isProgram = (path: string): boolean => expandedCommands.some(([program]) => program === path);
  if (!isClientVariable(text) && [...stderr.matchAll(READ_ERROR)].some(([, path]) => !isProgram(path)))
    return true;
  return hasFailed && stderr.trim() !== "" && !SUBSTITUTING_ASSIGNMENT.test(text);
}

/** Returns a description of the options that may depend on a failed condition or substitution. */
function findLoss(failure: ShellCommand, run: ShellRun): string | undefined {
  const code = [...run.codeByPath.values()].join("\n");
  const commands = run.results.flatMap((result) => result.commands);
  const failedOrSkippedCode = commands.reduce(
    (rest, { text, stderr, unreadableFile }) =>
      stderr === "" && unreadableFile === undefined ? rest.replace(text, "") : rest,
    code,
  );
  // The variables that receive the missing output as whole words. The loop also visits the added names.
  const names = new Set([
    ...listReceivers(failedOrSkippedCode, "\\$\\(|`"),
    ...(code.match(/(?<=\b(?:for|read(?: -\w+)*) )\w+/g) ?? []).filter((name) => !run.values[name]),
  ]);
  for (const name of names) for (const next of listReceivers(code, `\\$\\{?${name}\\b`)) names.add(next);
  if (run.optionVariables.some((name) => names.has(name))) return "computed options";
  const isAffected = (text: string): boolean =>
    text === failure.text || [...names].some((name) => new RegExp(`\\$\\{?${name}\\b`).test(text));
  const isSourceAffected = [...`${failure.text}\n${code}`.matchAll(SOURCE_COMMAND)].some(
    ([text, arg]) =>
      isAffected(arg) || failure.text.includes(failure.unreadableFile === undefined ? text : arg),
  );
  if (isSourceAffected) return "the options of a sourced file";
  const isUsed = commands.some(
    ({ text }) => isAffected(text) && (!/^(export )?\w+\+?=/.test(text) || text.includes("-D")),
  );
  return isUsed ? findUnappliedOption(code, run) : undefined;
}

/** Returns the variables that are assigned a value in which a word starts with the expansion. */
function listReceivers(code: string, expansion: string): string[] {
  const pattern = String.raw`(?<![\w.-])(\w+)\+?=(?:(?:\\\n|[^;\n])*?\s)??"?(?:\$\{?\w+\b\}?"*)*(?:${expansion})`;
  return Array.from(code.matchAll(new RegExp(pattern, "g")), ([, name]) => name);
}

/** Returns the name of a ZooKeeper option in the code that was not applied or has no value. */
function findUnappliedOption(code: string, { optionVariables, values }: ShellRun): string | undefined {
  const applied = optionVariables.flatMap((name) => splitShellArgs(values[name] ?? ""));
  return code
    .match(SERVER_OPTION)
    ?.find((prefix) => !applied.some((option) => option.startsWith(prefix) && !/^[^=]*=$/.test(option)))
    ?.split(/[=:]/)[0];
}
