// DIFFERS: ZooKeeper's scripts continue after an options file that is unreadable or fails, so the server
// starts without the file's security options.
import { existsSync, lstatSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { isPresent, readTextFile } from "../../node/textFile.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigInput } from "./defaultsAndOverrides.ts";
import { isRequiredOption } from "./securityValues.ts";
import type { ConfigNotices, Settings } from "./settingsStore.ts";
import { findSettingSpec, isServerProperty } from "./settingsTable.ts";
import { runShellFiles, type ShellCommand, type ShellFile, type ShellResult } from "./shellEvaluation.ts";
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

/**
 * Runs the options files. If zkServer.sh has already sourced them, they run again only to be verified, so
 * that the same files stop startup however the server is started. Throws {@link ZabraError} if options may
 * be lost.
 *
 * @param optionVariables The variables whose options the server applies.
 */
export function readOptionsFiles(
  { file, env = {}, isReadOnly = false }: ConfigInput,
  optionVariables: readonly string[],
  notices: ConfigNotices,
): OptionsFiles {
  const report = (error: unknown): void => {
    if (!isReadOnly || !(error instanceof ZabraError)) throw error;
    notices.warn(error.reason, error.advice);
  };
  const sourcedDirectory = env["ZABRA_ENV_FILES"];
  const results: ShellResult[] = [];
  if (file !== undefined && !(isReadOnly && sourcedDirectory !== undefined))
    try {
      // The options that are already in the environment are collected separately.
      const shellEnv = { ...env, ...Object.fromEntries(optionVariables.map((name) => [name, ""])) };
      // zkServer.sh can be given a zoo.cfg in another directory, whose options it does not apply.
      const directories = new Set([dirname(file), sourcedDirectory ?? dirname(file)].map(resolveDirectory));
      for (const directory of directories) results.push(...runDirectory(directory, file, shellEnv));
      checkCommands(results, optionVariables, notices);
    } catch (error) {
      report(error);
    }
  const findAssignment = (name: string): string => findAssignmentIn(results, name);
  return {
    appliedVariables: sourcedDirectory === undefined ? results.map(getVariables) : [],
    variables: Object.fromEntries(results.flatMap((result) => [...getVariables(result)])),
    findOrigin: (arg) => findOptionOrigin(results, arg),
    findAssignment,
    checkApplied: (settings) => {
      const lostOption =
        findLostOption(results, optionVariables, settings) ?? findOverwrittenOption(results, settings);
      if (lostOption !== null) report(lostOption);
    },
  };
}

function resolveDirectory(directory: string, index: number, all: readonly string[]): string {
  const toRealPath = (path: string): string => (existsSync(path) ? realpathSync(path) : path);
  // Use the first spelling of each directory, which is the one that the operator knows.
  return resolve(
    all.slice(0, index).find((other) => toRealPath(other) === toRealPath(directory)) ?? directory,
  );
}

function getVariables({ variables }: ShellResult): ReadonlyMap<string, string> {
  return variables ?? new Map();
}

function runDirectory(directory: string, configFile: string, env: ConfigInput["env"] = {}): ShellResult[] {
  const files = optionsFileNames
    .map((name) => resolve(directory, name))
    .filter(isPresent)
    .flatMap((path) => readShellFile(path, configFile) ?? []);
  if (files.length === 0) return [];
  const scriptDirectory = env["ZABRA_SCRIPT_DIR"] ?? resolve(directory, "..", "bin");
  const shellEnv = { ZOOCFGDIR: resolve(directory), ...env, ZOOBINDIR: scriptDirectory };
  return runShellFiles(files, shellEnv, join(scriptDirectory, "zkServer.sh"));
}

/** Returns null if the file has no commands, so that it needs no shell. */
function readShellFile(path: string, configFile: string): ShellFile | null {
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
  return { path, convertedText: bytes.equals(Buffer.from(text)) ? null : text };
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
const SOURCE_COMMAND = /^(?:\w+=\S* )*(?:\.|source|eval) /;
const SERVER_OPTION = /(?<![\w-])-D(?:zookeeper\.(?!log\.|root\.logger)|java\.security\.|jute\.)/;

/** Throws if a file did not finish or a command that sets options failed. Warns about other failures. */
function checkCommands(
  results: readonly ShellResult[],
  optionVariables: readonly string[],
  notices: ConfigNotices,
): void {
  const allCommands = results.flatMap(({ commands }) => commands);
  for (const { path, commands, variables } of results) {
    for (const { origin, text, stderr } of commands) {
      const [, file, line] = SYNTAX_ERROR.exec(stderr) ?? [];
      if (file !== undefined && isPresent(file))
        throw new ZabraError(
          `${file} line ${line}: syntax error, so the options from here on would be lost`,
          `correct the line; for details, run: bash -n ${file}`,
        );
      const message = SAFE_MESSAGE.exec(stderr)?.[0].toLowerCase();
      if (stderr.trim() === "" || /^(echo|printf) [^`(]*$/.test(text)) continue;
      // sh does not report commands, so its messages provide the line.
      const shLine = text === "" ? /: (?:line )?(\d+): /.exec(stderr)?.[1] : undefined;
      const location = shLine === undefined ? origin : `${origin} line ${shLine}`;
      const reason = `${location}: this command ${message === undefined ? "printed an error" : `failed (${message})`}`;
      const setsOptions =
        text === ""
          ? message !== undefined && /-D|JVMFLAGS|cat: /.test(stderr)
          : canSetOptions(text, allCommands, optionVariables);
      if (setsOptions || (text === "" && variables === null))
        throw new ZabraError(
          `${reason}, so the options that it sets would be lost`,
          SOURCE_COMMAND.test(text) || /[$]\(|`/.test(text)
            ? "correct the line, and let the server's user read the files that it names"
            : 'correct the line; an assignment has the form SERVER_JVMFLAGS="-Da=1 -Db=2"',
        );
      if (message !== undefined) notices.warn(reason, "correct the line, or take it out of the file");
    }
    if (variables === null)
      throw new ZabraError(
        `${commands.findLast(({ text }) => text !== "")?.origin ?? path}: the shell exited or timed out here, so the file's options would be lost`,
        "correct the line, so that the shell reaches the end of the file",
      );
  }
}

/** Returns true if the failure of a command can lose options, directly or through the variable it assigns. */
function canSetOptions(
  text: string,
  allCommands: readonly ShellCommand[],
  optionVariables: readonly string[],
  visited = new Set<string>(),
): boolean {
  if (SOURCE_COMMAND.test(text)) return true;
  const isOptionCommand = (command: string): boolean =>
    optionVariables.some((name) => new RegExp(`(?<![\\w$\\{])${name}\\b`).test(command));
  // Without a substitution, the command itself is malformed, as in `JVMFLAGS = "..."`.
  if (!/[$]\(|`/.test(text) && visited.size === 0) return isOptionCommand(text) || SERVER_OPTION.test(text);
  const relevantText = omitJvmOptions(text);
  if (visited.size === 0 && !/[$]\(|`/.test(relevantText)) return false;
  if (isOptionCommand(text)) return true;
  const name = /^(?:(?:export|local|readonly|declare)(?: -\w+)* )?(\w+)\+?=/.exec(text)?.[1];
  if (name === undefined || visited.has(name)) return false;
  visited.add(name);
  return allCommands.some(
    (command) =>
      hasReference(omitJvmOptions(command.text), name) &&
      !SOURCE_COMMAND.test(command.text) &&
      canSetOptions(command.text, allCommands, optionVariables, visited),
  );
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
  const paths = results.flatMap(({ commands }) =>
    commands.map(({ origin }) => origin.replace(/ line \d+$/, "")),
  );
  const isReferenced = (name: string): boolean =>
    [...new Set(paths)].some((path) => hasReference(readCode(path), name));
  for (const [name, value] of variables) {
    const isRead = optionVariables.includes(name);
    const arg = splitShellArgs(value).find((candidate) => isMissingSecurityOption(candidate, settings));
    if (arg === undefined || isClientVariable(name) || (!isRead && isReferenced(name))) continue;
    return new ZabraError(
      `${findOptionOrigin(results, arg) ?? findAssignmentIn(results, name)}: the server would start without ` +
        `${arg.split("=")[0]}, because ${isRead ? "the script did not pass it on in" : "it does not read"} ${name}`,
      isRead
        ? `assign the variable only as ${name}="$${name} ...", save the file as UTF-8 with LF line endings, ` +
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
  const property = /^-D([^=]+)/.exec(arg)?.[1] ?? "";
  const spec = findSettingSpec(property.replace(/^zookeeper\./, ""));
  return (
    isServerProperty(property) &&
    spec?.support === "supported" &&
    (isSecuritySetting(property) || spec.type === "host") &&
    !settings.properties.has(property)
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
