// Decides which failures in options files such as java.env stop startup. There are two rules:
//
// 1. A command that fails with an error message outside a condition or a substitution stops startup.
// 2. Any other error stops startup if the files have options that were not applied.
import { statSync } from "node:fs";
import { dirname, isAbsolute, sep } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { isPresent, readTextFile } from "../../node/textFile.ts";
import { bytesPerMebibyte } from "../../util/byteSizes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigNotices, Environment } from "./settingsStore.ts";
import type { ShellCommand, ShellResult } from "./shellEvaluation.ts";

/** Matches the error messages that can be displayed. The rest of the output may contain a password. */
const SAFE_MESSAGE =
  /no such file(?: or directory)?|permission denied|is a directory|(?:command )?not found|not a valid identifier|unbound variable|bad substitution|syntax error|unexpected EOF|here-document/i;
/** Matches a command that sources a file or evaluates text, and captures its argument. */
const SOURCE_COMMAND =
  /(?:^|[;&|{)]|\b(?:then|else|do) )[ \t]*(?:\w+=\S* )*(?:\.|source|eval|export(?= +"?[$`])) +([^\s;&|]+)/gm;
const SUBSTITUTING_ASSIGNMENT = /^(?:(?:export|local|readonly|declare)(?: -\w+)* )?\w+\+?=.*(?:\$\(|`)/s;
/** Matches a ZooKeeper option up to its first quote or expansion. */
const SERVER_OPTION =
  /(?<![\w-])-D(?:zookeeper\.(?!log\.|root\.logger)|java\.security\.(?!egd)|jute\.)[\w.=/:,@*+-]*/g;
const maxScriptBytes = bytesPerMebibyte;

/** One run of the options files of a directory. */
export interface ShellRun {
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
      checkExecutedScripts(command, run);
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

/** Applies rule 1. With sh, which reports no commands, only the message shows a failure. */
function isFatal({ text, stderr, hasFailed }: ShellCommand): boolean {
  if (/syntax error|unexpected EOF|here-document/i.test(stderr)) return true;
  if (text === "") return SAFE_MESSAGE.test(stderr);
  return hasFailed && stderr.trim() !== "" && !SUBSTITUTING_ASSIGNMENT.test(text);
}

/** Applies rule 2. Returns a description of the options that were not applied. */
function findLoss(failure: ShellCommand, run: ShellRun): string | undefined {
  const commands = run.results.flatMap((result) => result.commands);
  const readAll = (paths: readonly string[]): string => [...new Set(paths)].map(readCode).join("\n");
  const allCode = readAll(commands.map(({ file }) => file));
  const code = readAll([...run.results.map(({ path }) => path), failure.file]);
  const failedOrSkippedCode = commands
    .filter(({ stderr, unreadableFile }) => stderr === "" && unreadableFile === undefined)
    .reduce((rest, { text }) => rest.replace(text, ""), code);
  const listSources = (text: string): string[] => Array.from(text.matchAll(SOURCE_COMMAND), ([, arg]) => arg);
  const mayExist = (path: string): boolean => !isAbsolute(path) || /[$`]/.test(path) || isPresent(path);
  const hasSkippedFile =
    listSources(failedOrSkippedCode).some((arg) => mayExist(expand(arg, run.values))) ||
    // In a loop, the same command may have sourced another file.
    (failure.unreadableFile !== undefined && listSources(code).some((arg) => failure.text.includes(arg)));
  const listExpansions = (text: string): string[] =>
    (text.match(new RegExp(`\\b(?:${run.optionVariables.join("|")})\\+?=(?:\\\\\\n|.)*`, "g")) ?? []).flatMap(
      (assignment) => assignment.match(/(?<=^\w+\+?="?|\s"?)(?:\$\(|`|\$\{?\w+)/g) ?? [],
    );
  const isEmptyVariable = (name: string): boolean =>
    !run.values[name] &&
    !run.optionVariables.includes(name) &&
    new RegExp(`\\s${name}\\b`).test(` ${allCode}`);
  const hasMissingValue =
    listExpansions(failedOrSkippedCode).some((start) => /[(`]/.test(start)) ||
    listExpansions(allCode).some((start) => /\w/.test(start) && isEmptyVariable(start.replace(/\W/g, "")));
  return (
    findUnappliedOption(allCode, run) ??
    (hasSkippedFile ? "the options of a sourced file" : hasMissingValue ? "computed options" : undefined)
  );
}

/** Throws if a script with options ran in a child process, which cannot set the variables of its parent. */
function checkExecutedScripts({ origin, text, scripts }: ShellCommand, run: ShellRun): void {
  if (SUBSTITUTING_ASSIGNMENT.test(text) || /^(eval|for) /.test(text)) return;
  for (const script of scripts) {
    const option = findUnappliedOption(readCode(script), run);
    if (option !== undefined)
      throw new ZabraError(
        `${origin}: this command executes ${script} instead of sourcing it, so ${option} would be lost`,
        `write the command as: . ${script}`,
      );
  }
}

/** Returns the name of a ZooKeeper option in the code that was not applied or has no value. */
function findUnappliedOption(code: string, { optionVariables, values }: ShellRun): string | undefined {
  const applied = optionVariables.flatMap((name) => splitShellArgs(values[name] ?? ""));
  return code
    .replace(/\b\w+\+?=(?:"[^"]*"|'[^']*'|[^\s;"'])*/g, (text) => (isClientVariable(text) ? "" : text))
    .replace(/\$\{?(\w+)/g, (_, name: string) => ` ${isClientVariable(name) ? "" : (values[name] ?? "")} `)
    .match(SERVER_OPTION)
    ?.find((prefix) => !applied.some((option) => option.startsWith(prefix) && !/^[^=]*=$/.test(option)))
    ?.split("=")[0];
}

/** Removes the quotes from a word, and replaces the variables that have a value. */
function expand(word: string, values: Environment): string {
  return word.replace(/\$\{?(\w+)\}?|["']/g, (match, name?: string) =>
    name === undefined ? "" : (values[name] ?? match),
  );
}

/** Returns true for the name of a variable that is meant for clients, or for an assignment to it. */
export function isClientVariable(text: string): boolean {
  return /^(export )?(\w*_)?(ZK)?(CLIENT|CLI)(_|=|$)/i.test(text);
}

/** Returns a script's text without comment lines, or "" if the file is not a readable script. */
export function readCode(path: string): string {
  try {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= maxScriptBytes
      ? readTextFile(path).replace(/^[ \t]*#.*/gm, "")
      : "";
  } catch {
    return "";
  }
}
