// Decides which failures in options files such as java.env stop startup. There are two rules:
//
// 1. A command that fails with an error message outside a condition or a substitution stops startup.
//    So does a failure to read a file, wherever it occurs.
// 2. Any other error stops startup if the files have options that were not applied.
import { statSync } from "node:fs";
import { basename, dirname, isAbsolute, sep } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { isPresent, readTextFile } from "../../node/textFile.ts";
import { bytesPerMebibyte } from "../../util/byteSizes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigNotices, Environment } from "./settingsStore.ts";
import type { ShellAssignment, ShellCommand, ShellResult } from "./shellEvaluation.ts";
import { isSecuritySetting } from "./unknownSettings.ts";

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
/** Matches the message of cat or the shell about a file, and captures the path. */
const READ_ERROR =
  /(?:^(?:\S*\/)?cat|: line \d+): (?!\w+: \S+:)(.+): (?:No such file or directory|Permission denied|Is a directory)$/gm;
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
  checkLastAssignments(run);
}

/** Throws if the last assignment to a variable with options had no effect, for example in a subshell. */
function checkLastAssignments(run: ShellRun): void {
  const assignments = listAssignments(run.results).filter(({ name }) => run.optionVariables.includes(name));
  const array = assignments.find(({ isArray }) => isArray);
  if (array !== undefined)
    throw new ZabraError(
      `${array.origin}: ${array.name} is an array, so its options would be lost`,
      `assign a string, as in ${array.name}="-Da=1 -Db=2"`,
    );
  for (const { origin, name, value } of new Map(assignments.map((last) => [last.name, last])).values()) {
    const option = run.values[name]?.includes(value) ? undefined : findUnappliedOptions(value, run).at(0);
    if (option !== undefined)
      throw new ZabraError(
        `${origin}: this assignment does not last until the end of the file, so ${option} would be lost`,
        `assign ${name} outside of pipelines and parentheses, and do not unset it`,
      );
  }
}

export function listAssignments(results: readonly ShellResult[]): ShellAssignment[] {
  return results.flatMap(({ commands }) => commands.flatMap(({ assignments }) => assignments));
}

function hasError({ file, text, stderr, unreadableFile }: ShellCommand, configDirectory: string): boolean {
  if (SAFE_MESSAGE.test(stderr) && !/^(echo|printf) [^`(]*$/.test(text)) return true;
  if (unreadableFile === undefined) return stderr.trim() !== "" && !/^(echo|printf|ulimit) /.test(text);
  // /etc/profile skips its unreadable scripts on purpose.
  const isOwn = [file, unreadableFile].some((path) => path.startsWith(configDirectory + sep));
  return isOwn || !text.includes(" -r ");
}

/** Applies rule 1. With sh, which reports no commands, only the message shows a failure. */
function isFatal({ text, stderr, hasFailed, scripts }: ShellCommand): boolean {
  if (/syntax error|unexpected EOF|here-document/i.test(stderr)) return true;
  if (text === "") return SAFE_MESSAGE.test(stderr);
  // The shell reports a missing program with the same message.
  const isProgram = (path: string): boolean => scripts.some((script) => script.endsWith(basename(path)));
  if (!isClientVariable(text) && [...stderr.matchAll(READ_ERROR)].some(([, path]) => !isProgram(path)))
    return true;
  return hasFailed && stderr.trim() !== "" && !SUBSTITUTING_ASSIGNMENT.test(text);
}

/** Applies rule 2. Returns a description of the options that were not applied. */
function findLoss(failure: ShellCommand, run: ShellRun): string | undefined {
  const commands = run.results.flatMap((result) => result.commands);
  const allCode = readAllCode(commands.map(({ file }) => file));
  const code = readAllCode([...run.results.map(({ path }) => path), failure.file]);
  const failedOrSkippedCode = omitCommandTexts(
    code,
    commands.filter(({ stderr, unreadableFile }) => stderr === "" && unreadableFile === undefined),
  );
  const listSources = (text: string): string[] => Array.from(text.matchAll(SOURCE_COMMAND), ([, arg]) => arg);
  const mayExist = (path: string): boolean => !isAbsolute(path) || /[$`]/.test(path) || isPresent(path);
  const hasSkippedFile =
    listSources(failedOrSkippedCode).some((arg) => mayExist(expand(arg, run.values))) ||
    // In a loop, the same command may have sourced another file.
    (failure.unreadableFile !== undefined && listSources(code).some((arg) => failure.text.includes(arg)));
  const listExpansions = (text: string, names: Iterable<string> = carriers): string[] =>
    (text.match(new RegExp(`\\b(?:${[...names].join("|")})\\+?=(?:\\\\\\n|.)*`, "g")) ?? []).flatMap(
      (assignment) => assignment.match(/(?<=^\w+\+?="?|\s"?|[\s="]\$\{?\w+\}?"*)(?:\$\(|`|\$\{?\w+)/g) ?? [],
    );
  // The variables whose values become whole options. The loop also visits the names that it adds.
  const carriers = new Set(run.optionVariables);
  for (const name of carriers)
    for (const start of listExpansions(allCode, [name]))
      if (/\w/.test(start)) carriers.add(start.replace(/\W/g, ""));
  const isEmptyVariable = (name: string): boolean =>
    !run.values[name] &&
    !run.optionVariables.includes(name) &&
    new RegExp(`\\s${name}\\b`).test(` ${allCode}`);
  const hasMissingValue =
    listExpansions(failedOrSkippedCode).some((start) => /[(`]/.test(start)) ||
    listExpansions(allCode).some((start) => /\w/.test(start) && isEmptyVariable(start.replace(/\W/g, "")));
  const isIsolated = isIsolatedAssignment(failure, commands, run);
  return (
    findUnappliedOptions(allCode, run).find((option) => !isIsolated || isSecuritySetting(option.slice(2))) ??
    (hasSkippedFile ? "the options of a sourced file" : hasMissingValue ? "computed options" : undefined)
  );
}

/** Returns true for an assignment whose value was used by no condition, other command or option. */
function isIsolatedAssignment(
  failure: ShellCommand,
  commands: readonly ShellCommand[],
  run: ShellRun,
): boolean {
  const names: string[] = [];
  return commands.slice(commands.indexOf(failure)).every(({ text, assignments }, index) => {
    if (index > 0 && !names.some((name) => isReferenced(name, text))) return true;
    names.push(...assignments.map(({ name }) => name));
    return (
      assignments.length > 0 &&
      /^(export )?\w+\+?=/.test(text) &&
      !names.some((name) => run.optionVariables.includes(name))
    );
  });
}

export function isReferenced(name: string, code: string): boolean {
  return new RegExp(`\\$\\{?${name}\\b`).test(code);
}

/** Throws if a script with options ran in a child process, which cannot set the variables of its parent. */
function checkExecutedScripts({ origin, text, scripts }: ShellCommand, run: ShellRun): void {
  if (SUBSTITUTING_ASSIGNMENT.test(text) || /^(eval|for) /.test(text)) return;
  for (const script of scripts) {
    const option = findUnappliedOptions(readCode(script), run).at(0);
    if (option !== undefined)
      throw new ZabraError(
        `${origin}: this command executes ${script} instead of sourcing it, so ${option} would be lost`,
        `write the command as: . ${script}`,
      );
  }
}

/** Returns the names of the ZooKeeper options in the code that were not applied or have no value. */
function findUnappliedOptions(code: string, { optionVariables, values }: ShellRun): string[] {
  const applied = optionVariables.flatMap((name) => splitShellArgs(values[name] ?? ""));
  return (
    code
      .replace(/\b\w+\+?=(?:"[^"]*"|'[^']*'|[^\s;"'])*/g, (text) => (isClientVariable(text) ? "" : text))
      .replace(/\$\{?(\w+)/g, (_, name: string) => ` ${isClientVariable(name) ? "" : (values[name] ?? "")} `)
      .match(SERVER_OPTION)
      ?.filter((prefix) => !applied.some((option) => option.startsWith(prefix) && !/^[^=]*=$/.test(option)))
      .map((option) => option.split("=")[0]) ?? []
  );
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

export function omitCommandTexts(code: string, commands: readonly ShellCommand[]): string {
  return commands.reduce((rest, { text }) => rest.replace(text, ""), code);
}

export function readAllCode(paths: readonly string[]): string {
  return [...new Set(paths)].map(readCode).join("\n");
}

/** Returns a script's text without comments, or "" if the file is not a readable script. */
function readCode(path: string): string {
  try {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= maxScriptBytes
      ? readTextFile(path).replace(/("[^"\n]*"|'[^'\n]*')|(?<!\S)#.*/g, "$1")
      : "";
  } catch {
    return "";
  }
}
