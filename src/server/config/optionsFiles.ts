// DIFFERS: ZooKeeper's scripts continue after an options file that is unreadable or fails, so the server
// starts without the file's security options.
import { existsSync, lstatSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve, sep } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { isPresent, readTextFile } from "../../node/textFile.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigInput } from "./defaultsAndOverrides.ts";
import { isRequiredOption } from "./securityValues.ts";
import { ConfigNotices, type Environment, type Settings } from "./settingsStore.ts";
import { findSettingSpec, isServerProperty } from "./settingsTable.ts";
import {
  findShellUser,
  runShellFiles,
  type ShellCommand,
  type ShellFile,
  type ShellResult,
} from "./shellEvaluation.ts";
import { isSecuritySetting } from "./unknownSettings.ts";

/** Files next to zoo.cfg that zkEnv.sh sources, in this order. */
export const optionsFileNames = ["zookeeper-env.sh", "java.env"];

/** The result of running the options files. */
export interface OptionsFiles {
  /** The variables to apply, for each file. Empty if a script has put them into the environment. */
  readonly appliedVariables: readonly ReadonlyMap<string, string>[];
  /** The last value of each variable that the files set. */
  readonly variables: Readonly<Record<string, string>>;
  /** Returns the file and line that contain a JVM option, or undefined if the files do not set it. */
  readonly findOrigin: (arg: string) => string | undefined;
  /** Returns the file and line that last assigned a variable. */
  readonly findAssignment: (name: string) => string;
  /** Throws {@link ZabraError} if the files set a security option that is missing from the settings. */
  readonly checkApplied: (settings: Settings) => void;
}

interface OptionsFile extends ShellFile {
  readonly text: string;
}

interface FileResult extends ShellResult {
  /** Describes the user who ran the file, for messages. */
  readonly userName: string;
  /** The environment in which the file ran. */
  readonly env: Environment;
}

interface RunOptions {
  readonly configFile: string;
  readonly env: Environment;
  /** The zkServer.sh command that the files see as `$1`. */
  readonly subcommand: "start" | "start-foreground" | "status";
  readonly optionVariables: readonly string[];
  readonly notices: ConfigNotices;
}

/**
 * Runs the options files. If zkServer.sh has already sourced them, they run again only to be verified, so
 * that the same files stop startup however the server is started. Throws {@link ZabraError} if options may
 * be lost.
 *
 * @param optionVariables The variables whose options the server applies.
 */
export function readOptionsFiles(
  { file, env = {}, isReadOnly = false, isMonitoring = isReadOnly }: ConfigInput,
  optionVariables: readonly string[],
  notices: ConfigNotices,
): OptionsFiles {
  const report = (error: unknown): void => {
    if (!isReadOnly || !(error instanceof ZabraError)) throw error;
    notices.warn(error.reason, error.advice);
  };
  const sourcedDirectory = env["ZABRA_ENV_FILES"];
  const results: FileResult[] = [];
  const appliedResults: FileResult[] = [];
  const foregroundResults: FileResult[] = [];
  if (file !== undefined && !(isReadOnly && sourcedDirectory !== undefined))
    try {
      // The options that are already in the environment are collected separately.
      const shellEnv = { ...env, ...Object.fromEntries(optionVariables.map((name) => [name, ""])) };
      const options = { configFile: file, env: shellEnv, optionVariables, notices };
      // zkServer.sh can be given a zoo.cfg in another directory, whose options it does not apply.
      const directories = [dirname(file), sourcedDirectory ?? dirname(file)].map(resolveDirectory);
      const run = (subcommand: RunOptions["subcommand"]): ReturnType<typeof runDirectory>[] =>
        [...new Set(directories)].map((directory) =>
          runDirectory(directory, sourcedDirectory !== undefined && directory === directories[1], {
            ...options,
            subcommand,
          }),
        );
      for (const directoryRun of run(isMonitoring ? "status" : "start")) {
        results.push(...directoryRun.results);
        if (directoryRun.isApplied) appliedResults.push(...directoryRun.results);
      }
      checkCommands(results, optionVariables, notices);
      // The files must secure the server with either start command of zkServer.sh.
      if (
        !isMonitoring &&
        results.some(({ commands }) => commands.some(({ text }) => /\$\{?[1@*]/.test(text)))
      ) {
        foregroundResults.push(...run("start-foreground").flatMap((directoryRun) => directoryRun.results));
        checkCommands(foregroundResults, optionVariables, new ConfigNotices());
      }
    } catch (error) {
      report(error);
    }
  const findAssignment = (name: string): string => findAssignmentIn(results, name);
  return {
    appliedVariables: omitOverwrittenOptions(appliedResults.map(getVariables)),
    variables: Object.fromEntries(results.flatMap((result) => [...getVariables(result)])),
    findOrigin: (arg) => findOptionOrigin(results, arg),
    findAssignment,
    checkApplied: (settings) => {
      const lostOption =
        findLostOption(results, optionVariables, settings) ??
        findLostOption(foregroundResults, optionVariables, settings) ??
        findOverwrittenOption(results, settings);
      if (lostOption !== null) report(lostOption);
    },
  };
}

/** Removes the security options that a later file overwrites, because zkServer.sh loses them too. */
function omitOverwrittenOptions(
  files: readonly ReadonlyMap<string, string>[],
): ReadonlyMap<string, string>[] {
  const finalValues = new Map(files.flatMap((variables) => [...variables]));
  const omit = (name: string, value: string): string =>
    finalValues.get(name)?.includes(value) === true
      ? value
      : value.replace(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g, (word) =>
          splitShellArgs(word).some(isSecurityOption) ? "" : word,
        );
  return files.map((variables) => new Map([...variables].map(([name, value]) => [name, omit(name, value)])));
}

function resolveDirectory(directory: string, index: number, all: readonly string[]): string {
  // Use the first spelling of each directory, which is the one that the operator knows.
  return resolve(
    all.slice(0, index).find((other) => toRealPath(other) === toRealPath(directory)) ?? directory,
  );
}

function toRealPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolve(path);
}

function getVariables({ variables }: ShellResult): ReadonlyMap<string, string> {
  return variables ?? new Map();
}

/**
 * Runs the files of one directory with the variables that zkEnv.sh defines.
 *
 * @param isSourced True if a script has already run these files as the current user.
 */
function runDirectory(
  directory: string,
  isSourced: boolean,
  { configFile, env, subcommand, optionVariables, notices }: RunOptions,
): { readonly results: FileResult[]; readonly isApplied: boolean } {
  let files = optionsFileNames
    .map((name) => resolve(directory, name))
    .filter(isPresent)
    .flatMap((path) => readShellFile(path, configFile) ?? []);
  if (files.length === 0) return { results: [], isApplied: false };
  // A script cannot read a file that needs conversion, so the server applies the options itself.
  const isApplied =
    env["ZABRA_ENV_FILES"] === undefined ||
    (isSourced && files.some(({ convertedText }) => convertedText !== null));
  const isMonitoring = subcommand === "status";
  const owners = isSourced ? [] : findOtherOwners(files, isMonitoring);
  const user = owners.length === 1 ? findShellUser(owners[0]) : undefined;
  if (user !== undefined)
    files = files.map((file) =>
      statSync(file.path).uid === user.uid ? { ...file, fallbackText: file.text } : file,
    );
  else if (owners.length > 0 && isMonitoring)
    files = files.map((file) => omitCommands(file, optionVariables, notices));
  else if (owners.length > 1 && process.getuid?.() === 0)
    throw new ZabraError(
      `${files.map(({ path }) => path).join(" and ")}: cannot run as the owner, because there are several (uids ${owners.join(", ")})`,
      "give the files, and any links to them, the same owner",
    );
  const prefix = resolve(directory, "..");
  const callerDirectory = env["ZABRA_SCRIPT_DIR"];
  // Paths that start with `$ZOOBINDIR/..` must resolve even if there is no bin directory.
  const scriptDirectory = callerDirectory ?? [join(prefix, "bin")].find(isPresent) ?? resolve(directory);
  const shellEnv = {
    ZOOCFGDIR: resolve(directory),
    ...env,
    ZOOCFG: resolve(configFile),
    ZOOBIN: scriptDirectory,
    ZOOBINDIR: scriptDirectory,
    ZOOKEEPER_PREFIX: callerDirectory === undefined ? prefix : `${callerDirectory}/..`,
  };
  const args = [join(scriptDirectory, "zkServer.sh"), subcommand] as const;
  // zkEnv.sh defines this variable between the two files.
  const defaults = {
    ZOO_LOG_DIR: join(callerDirectory === undefined ? prefix : dirname(callerDirectory), "logs"),
  };
  files = files.map((file) => (basename(file.path) === "java.env" ? { ...file, defaults } : file));
  const results = runShellFiles(files, { env: shellEnv, args, user });
  const userName =
    user === undefined ? "the server's user" : `the owner (uid ${user.uid}), as whom the file runs,`;
  return { results: results.map((result) => ({ ...result, userName, env: shellEnv })), isApplied };
}

/** Returns the users, except root and the current user, who control what the files run. */
function findOtherOwners(files: readonly ShellFile[], includesDirectory: boolean): number[] {
  const toOtherUids = (stats: readonly { uid: number }[]): number[] =>
    [...new Set(stats.map(({ uid }) => uid))].filter((uid) => uid !== 0 && uid !== process.getuid?.());
  const uids = toOtherUids(files.flatMap(({ path }) => [lstatSync(path), statSync(path)]));
  // The owner of the directory can replace a file after this check, and can try that at every probe.
  return uids.length === 0 && includesDirectory ? toOtherUids([statSync(dirname(files[0].path))]) : uids;
}

/** Reduces another user's file to the assignments of options that cannot run a command. */
function omitCommands(
  file: OptionsFile,
  optionVariables: readonly string[],
  notices: ConfigNotices,
): OptionsFile {
  const expansion = String.raw`\$\w|\$\{\w+\}|\\\n`;
  const value = String.raw`(?:[\w./:=,@+*-]|${expansion}|"(?:[^"$\x60\\]|${expansion})*"|'[^']*')*`;
  const names = [...optionVariables, "ZK_SERVER_HEAP"].join("|");
  // Any other line is replaced by an empty line, which preserves the line numbers.
  const pattern = new RegExp(`^((?:export )?(?:${names})=${value})(?:[ \\t]+#.*|[ \\t]*)$|^.+$`, "gm");
  let hasCommands = false;
  const convertedText = file.text.replace(pattern, (line, assignment: string | undefined) => {
    hasCommands ||= assignment === undefined && /^\s*[^\s#]/.test(line);
    return assignment ?? "";
  });
  if (hasCommands)
    notices.warn(
      `${file.path}: only plain assignments of options were read, because another user controls this file`,
      "to run the whole file, run this command as the file's owner or as root",
    );
  return { ...file, convertedText };
}

/** Returns null if the file has no commands, so that it needs no shell. */
function readShellFile(path: string, configFile: string): OptionsFile | null {
  let bytes = Buffer.alloc(0);
  let text: string;
  try {
    text = readTextFile(path, (name) => (bytes = readFileSync(name)));
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    if (getErrorCode(error.cause) === "ENOENT")
      throw new ZabraError(`${path} is a link to a missing file`, "provide that file, or correct the link");
    const hint = error.advice || "make it a readable text file";
    throw new ZabraError(`${path} ${error.reason}`, hint, { code: error.code, cause: error.cause });
  }
  if (!/^[ \t]*[^\s#]/m.test(text)) return null;
  checkOwner(path, configFile);
  return { path, text, convertedText: bytes.equals(Buffer.from(text)) ? null : text };
}

/** Rejects a file that another user has put into a shared directory such as /tmp, because it would run. */
function checkOwner(path: string, configFile: string): void {
  const { uid } = lstatSync(path);
  const isSharedDirectory = (statSync(dirname(path)).mode & 0o002) !== 0;
  const trustedUids = [0, process.getuid?.(), statSync(configFile, { throwIfNoEntry: false })?.uid];
  if (isSharedDirectory && !trustedUids.includes(uid))
    throw new ZabraError(
      `${path} belongs to another user (uid ${uid}), and every user can write to its directory`,
      `give it the same owner as ${configFile}, or keep the configuration in a directory of its own`,
    );
}

/** Matches a syntax error of Bash, and captures its file and line. */
const SYNTAX_ERROR = /^(.*?): (?:[\w ]+: )?line (\d+): (?:syntax error|unexpected EOF|warning: here-doc)/m;
/** Matches the error messages that can be displayed. The rest of the output may contain a password. */
const SAFE_MESSAGE =
  /no such file(?: or directory)?|permission denied|is a directory|(?:command )?not found|not a valid identifier|unbound variable|bad substitution|syntax error/i;
/** Matches a command that sources a file or evaluates text, and captures its argument. */
const SOURCE_COMMAND =
  /(?:^|[;&|{)]|\b(?:then|else|do) )[ \t]*(?:\w+=\S* )*(?:\.|source|eval) +([^\s;&|]+)/gm;
const ASSIGNMENT = /^(?:(?:export|local|readonly|declare)(?: -\w+)* )?(\w+)\+?=/;
const SERVER_OPTION = /(?<![\w-])-D(?:zookeeper\.(?!log\.|root\.logger)|java\.security\.(?!egd)|jute\.)/;

/** What the options files did, for deciding whether a failure has lost an option. */
interface Outcome {
  readonly commands: readonly ShellCommand[];
  readonly optionVariables: readonly string[];
  readonly values: Environment;
  /** The options that reached a variable that the server reads. */
  readonly appliedOptions: readonly string[];
}

/**
 * Throws if a failure affects code that has a ZooKeeper option that was not applied, or that takes options
 * from an unreadable file. Warns about every other failure.
 */
function checkCommands(
  results: readonly FileResult[],
  optionVariables: readonly string[],
  notices: ConfigNotices,
): void {
  const variables = results.flatMap((result) => [...getVariables(result)]);
  const outcome: Outcome = {
    commands: results.flatMap(({ commands }) => commands),
    optionVariables,
    values: { ...results.at(0)?.env, ...Object.fromEntries(variables) },
    appliedOptions: variables.flatMap(([name, value]) =>
      optionVariables.includes(name) ? splitShellArgs(value) : [],
    ),
  };
  const report = (reason: string, loss: string | undefined, advice: string): void => {
    if (loss !== undefined) throw new ZabraError(`${reason}, so ${loss} would be lost`, advice);
    notices.warn(reason, advice);
  };
  for (const result of results) {
    const { path, commands, userName } = result;
    const ownFiles = optionsFileNames.map((name) => join(dirname(path), name));
    // A failure that ends a file, or whose command is unknown, can affect all of the code.
    const findAnyLoss = (file = path): string | undefined =>
      findUnappliedOption([...new Set([file, ...commands.map(getFile)])].map(readCode).join("\n"), outcome) ??
      findSkippedOption(ownFiles.map(readCode).join("\n"), outcome);
    for (const command of commands) {
      const { origin, text, stderr, unreadableFile } = command;
      const [, file, line] = SYNTAX_ERROR.exec(stderr) ?? [];
      if (file !== undefined && isPresent(file)) {
        const advice = `correct the line; for details, run: bash -n ${file}`;
        report(`${file} line ${line}: syntax error`, findAnyLoss(file), advice);
        continue;
      }
      if ((stderr.trim() === "" && unreadableFile === undefined) || /^(echo|printf) [^`(]*$/.test(text))
        continue;
      const message = SAFE_MESSAGE.exec(stderr)?.[0].toLowerCase();
      const hasFailed = message !== undefined || unreadableFile !== undefined;
      const dependents = findDependentCommands(command, outcome);
      const code = dependents.map((dependent) => dependent.text).join("\n");
      const blocks = hasFailed ? dependents.map(readConditionalBlock).join("\n") : "";
      const isOptional = isOptionalFile(command, ownFiles);
      const readsOptions =
        (unreadableFile !== undefined || message === "permission denied" || message === "is a directory") &&
        !isOptional &&
        (`${code}\n${blocks}`.search(SOURCE_COMMAND) !== -1 ||
          (text === "" && stderr.includes(" .: ")) ||
          hasComputedOptions(code, /[$`]/, outcome));
      // Only an assignment shows where the content of a file would have gone. The error of a loop's own
      // redirection or substitution is recorded with the previous command.
      const hasFailedRead =
        message === "permission denied" &&
        !(ASSIGNMENT.test(text) && /\$\(|`/.test(text)) &&
        (text === "" || unreadableFile !== undefined || isInputFile(stderr, [path, getFile(command)]));
      // `findUnappliedOption` checks the values of the options that the code names.
      const unnamedOptions = code.replace(/-D\w[\w.]*=(?:\$\([^)]*\)|`[^`]*`|[^\s`"])*/g, "");
      const computesOptions =
        message === "command not found" &&
        (code.search(SOURCE_COMMAND) !== -1 || hasComputedOptions(unnamedOptions, /[$`]/, outcome));
      const loss = computesOptions
        ? "the options that it supplies"
        : readsOptions || hasFailedRead
          ? "the options in that file"
          : text === "" && hasFailed
            ? findAnyLoss()
            : (findUnappliedOption(code, outcome) ??
              (isOptional ? findUnappliedOption : findSkippedOption)(blocks, outcome));
      if (loss === undefined && message === undefined && !isOptional) continue;
      // sh does not report commands, so its messages provide the line.
      const shLine = text === "" ? /: (?:line )?(\d+): /.exec(stderr)?.[1] : undefined;
      const location = shLine === undefined ? origin : `${origin} line ${shLine}`;
      const otherFailure = hasFailed ? "names a file that cannot be read" : "printed an error";
      report(
        `${location}: this command ${message === undefined ? otherFailure : `failed (${message})`}`,
        loss,
        /^(export )?\w*JVMFLAGS\b[^`(]*$/.test(text)
          ? 'correct the line; an assignment has the form SERVER_JVMFLAGS="-Da=1 -Db=2"'
          : `correct or remove the line, and let ${userName} read the files that it names`,
      );
    }
    if (!result.isFinished)
      report(
        `${commands.findLast(({ text }) => text !== "")?.origin ?? path}: the shell exited or timed out here`,
        result.variables === null ? "the file's options" : findAnyLoss(),
        "correct the line, so that the shell reaches the end of the file",
      );
  }
}

/** Returns true if one of the scripts redirects input from the file that an error message names. */
function isInputFile(stderr: string, scripts: readonly string[]): boolean {
  const name = basename(/: ([^:\n]+): Permission denied/.exec(stderr)?.[1] ?? "");
  const targets = scripts.flatMap((script) => readCode(script).match(/(?<![<\d])< *[^\s<(;]+/g) ?? []);
  return name !== "" && targets.some((target) => target.includes(name) || /\$\{?\w+\}?"?$/.test(target));
}

function getFile({ origin }: ShellCommand): string {
  return origin.replace(/ line \d+$/, "");
}

/**
 * Returns true if a command tests with `-r` for an unreadable file that is not part of the server's
 * configuration, as /etc/profile does for each of its scripts.
 */
function isOptionalFile(command: ShellCommand, ownFiles: readonly string[]): boolean {
  if (command.unreadableFile === undefined || !/^(\[+|test) .*-r /.test(command.text)) return false;
  const directory = toRealPath(dirname(command.unreadableFile));
  const configDirectory = toRealPath(dirname(ownFiles[0]));
  const isOwnSubdirectory =
    ownFiles.includes(getFile(command)) && directory.startsWith(configDirectory + sep);
  return directory !== configDirectory && !isOwnSubdirectory;
}

/** Returns the name of a ZooKeeper option in the code that was not applied or has no value. */
function findUnappliedOption(
  code: string,
  { optionVariables, values, appliedOptions }: Outcome,
): string | undefined {
  const expandedCode = omitClientOptions(code).replace(/\$\{?(\w+)/g, (_, name: string) =>
    optionVariables.includes(name) ? " " : ` ${values[name] ?? ""} `,
  );
  // Only the part of an option before the first quote or substitution is known.
  return expandedCode
    .match(new RegExp(`${SERVER_OPTION.source}[\\w.=/:,@*+-]*`, "g"))
    ?.find(
      (prefix) => !appliedOptions.some((option) => option.startsWith(prefix) && !/^[^=]*=$/.test(option)),
    )
    ?.split("=")[0];
}

/** Like {@link findUnappliedOption}, but includes the options that commands that did not run would load. */
function findSkippedOption(code: string, outcome: Outcome): string | undefined {
  const skippedCode = outcome.commands.reduce((rest, { text }) => rest.replace(text, ""), code);
  const paths = [...skippedCode.matchAll(SOURCE_COMMAND)].map(([, arg]) =>
    arg.replace(/\$\{?(\w+)\}?|["']/g, (match, name?: string) =>
      name === undefined ? "" : (outcome.values[name] ?? match),
    ),
  );
  const isUnknown = (path: string): boolean =>
    /[$`]/.test(path) || (isPresent(path) && readCode(path) === "");
  return (
    findUnappliedOption([code, ...paths.map(readCode)].join("\n"), outcome) ??
    (paths.some(isUnknown) || hasComputedOptions(skippedCode, /\$\(|`/, outcome)
      ? "the options that a skipped command loads"
      : undefined)
  );
}

/** Returns true if the code assigns server options that come from an expansion of the given kind. */
function hasComputedOptions(code: string, expansion: RegExp, { optionVariables }: Outcome): boolean {
  const names = `(?:${optionVariables.join("|")})`;
  const relevantCode = omitJvmOptions(code).replace(new RegExp(`\\$\\{?${names}\\b`, "g"), "");
  return new RegExp(`\\b${names}\\+?=.*(?:${expansion.source})`).test(relevantCode);
}

function omitClientOptions(code: string): string {
  return code.replace(/\b\w+\+?=(?:"[^"]*"|'[^']*'|[^\s;"'])*/g, (assignment) =>
    isClientVariable(assignment) ? "" : assignment,
  );
}

/** Returns a command and the later commands that use its result through variables or `$?`. */
function findDependentCommands(
  command: ShellCommand,
  { commands: allCommands, optionVariables }: Outcome,
): ShellCommand[] {
  const dependents = [command];
  for (let index = allCommands.indexOf(command) + 1; index < allCommands.length; index++) {
    const { text } = allCommands[index];
    const names = dependents
      .flatMap((dependent) => ASSIGNMENT.exec(dependent.text)?.[1] ?? [])
      .filter((name) => !optionVariables.includes(name));
    const usesStatus = text.includes("$?") && dependents.at(-1) === allCommands[index - 1];
    if (usesStatus || names.some((name) => hasReference(omitJvmOptions(text), name)))
      dependents.push(allCommands[index]);
  }
  return dependents;
}

/** Returns the code that runs depending on a command's status, or "" if the command is not a condition. */
function readConditionalBlock({ origin }: ShellCommand): string {
  const [, path, line] = /^(.*) line (\d+)$/s.exec(origin) ?? [];
  if (path === undefined) return "";
  const lines = readCode(path)
    .split("\n")
    .slice(Number(line) - 1);
  const count = (text: string, keywords: string): number =>
    text.match(new RegExp(`(?:^|[;&|]|then |else |do )\\s*(?:${keywords})(?![^\\s;])`, "g"))?.length ?? 0;
  let depth = count(lines[0] ?? "", "elif");
  const end = lines.findIndex((text, index) => {
    depth += count(text, "if|case|while|until|for|[{]") - count(text, "fi|esac|done|[}]");
    // A condition can continue on the next line, and `then` shows that it started on an earlier line.
    if (depth === 0 && count(text, "then") > count(text, "fi")) depth = 1;
    return depth <= 0 && !/(\\|&&|\|)\s*$/.test(text) && count(lines[index + 1] ?? "", "then") === 0;
  });
  const block = lines.slice(0, end === -1 ? undefined : end + 1).join("\n");
  if (!/&&|\|\||\b(then|case|do)\b/.test(block)) return "";
  return /\breturn\b/.test(block) ? lines.join("\n") : block;
}

/** Removes the options that cannot affect security, such as `-Xloggc:$(hostname).log`, from a command. */
function omitJvmOptions(text: string): string {
  return text.replace(/(?<![\w-])-(?:X|D|javaagent:)(?:\$\([^)]*\)|`[^`]*`|[^\s`])*/g, (option) =>
    SERVER_OPTION.test(option) || /^-(D[$`]|XX:VMOptionsFile)/.test(option) ? option : "",
  );
}

function hasReference(text: string, name: string): boolean {
  return new RegExp(`\\$\\{?${name}\\b`).test(text);
}

function findAssignmentIn(results: readonly ShellResult[], name: string): string {
  const result = results.findLast((candidate) => getVariables(candidate).has(name));
  const pattern = new RegExp(`(?<![\\w$])${name}[+:]?=`);
  return result?.commands.findLast(({ text }) => pattern.test(text))?.origin ?? result?.path ?? name;
}

function findOptionOrigin(results: readonly ShellResult[], arg: string): string | undefined {
  const variables = results.flatMap((result) => [...getVariables(result)]);
  const variable = variables.find(([name, value]) => !isClientVariable(name) && value.includes(arg));
  if (variable === undefined) return undefined;
  const commands = results.flatMap((result) => result.commands).filter(({ text }) => !isClientVariable(text));
  const prefix = /^-D[^=]+=/.exec(arg)?.[0] ?? arg;
  const command =
    commands.findLast(({ text }) => text.includes(arg)) ??
    commands.findLast(({ text }) => text.includes(prefix));
  return command?.origin ?? findAssignmentIn(results, variable[0]);
}

/** Returns true for the name of a variable that is meant for clients, or for an assignment to it. */
function isClientVariable(text: string): boolean {
  return /^(export )?(\w*_)?(ZK)?(CLIENT|CLI)(_|=|$)/i.test(text);
}

/**
 * Returns the error for a security option that the files set but the server did not receive, or null. A
 * variable that the files refer to may be applied only under a condition, so it is not reported.
 */
function findLostOption(
  results: readonly ShellResult[],
  optionVariables: readonly string[],
  settings: Settings,
): ZabraError | null {
  const variables = results.flatMap((result) => [...getVariables(result)]);
  const paths = results.flatMap(({ commands }) => commands.map(getFile));
  const isReferenced = (name: string): boolean =>
    [...new Set(paths)].some((path) => hasReference(readCode(path), name));
  for (const [name, value] of variables) {
    const isRead = optionVariables.includes(name);
    const arg = splitShellArgs(value).find((candidate) => isMissingSecurityOption(candidate, settings));
    if (arg === undefined || isClientVariable(name) || (!isRead && isReferenced(name))) continue;
    return new ZabraError(
      `${findOptionOrigin(results, arg) ?? findAssignmentIn(results, name)}: the server would start without ` +
        `${arg.split("=")[0]}, because ${isRead ? `${name} is overwritten, or is not set for every way of starting` : `it does not read ${name}`}`,
      isRead
        ? `assign the variable only as ${name}="$${name} ...", for both start and start-foreground, ` +
            "and name its directory with zkServer.sh --config"
        : "add the option to SERVER_JVMFLAGS instead, or to CLIENT_JVMFLAGS if it is meant for zkCli.sh",
    );
  }
  return null;
}

/** Returns the error for a security option in the environment of zkServer.sh that a file overwrote. */
function findOverwrittenOption(results: readonly ShellResult[], settings: Settings): ZabraError | null {
  const arg = splitShellArgs(settings.environment["ZABRA_INHERITED_FLAGS"] ?? "").find(
    (candidate) => isRequiredOption(candidate) && isMissingSecurityOption(candidate, settings),
  );
  if (arg === undefined) return null;
  const command = results
    .flatMap(({ commands }) => commands)
    .find(({ text }) => /\b(SERVER_)?JVMFLAGS=/.test(text) && !/\$\{?(SERVER_)?JVMFLAGS/.test(text));
  return new ZabraError(
    `${command?.origin ?? "a start script"}: an assignment overwrites the options from the environment, so ` +
      `the server would start without ${arg.split("=")[0]}`,
    'append to the variable instead, as in SERVER_JVMFLAGS="$SERVER_JVMFLAGS ..."',
  );
}

function isMissingSecurityOption(arg: string, settings: Settings): boolean {
  return isSecurityOption(arg) && !settings.properties.has(arg.slice(2).split("=")[0]);
}

function isSecurityOption(arg: string): boolean {
  const property = /^-D([^=]+)/.exec(arg)?.[1] ?? "";
  const spec = findSettingSpec(property.replace(/^zookeeper\./, ""));
  return (
    isServerProperty(property) &&
    spec?.support === "supported" &&
    (isSecuritySetting(property) || spec.type === "host")
  );
}

/** Returns a script's text without comment lines. */
function readCode(path: string): string {
  try {
    return readTextFile(path).replace(/^[ \t]*#.*/gm, "");
  } catch {
    return "";
  }
}
