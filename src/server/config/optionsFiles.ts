// DIFFERS: ZooKeeper's scripts continue after an options file that is unreadable or fails, so the server
// starts without the file's security options.
import { existsSync, lstatSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { assertDecodable, isPresent, readTextFile, readUserFile } from "../../node/textFile.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { OptionCopy } from "./clientOptionCopies.ts";
import type { ConfigInput } from "./defaultsAndOverrides.ts";
import { isRequiredOption } from "./securityValues.ts";
import { ConfigNotices, type Environment, type Settings } from "./settingsStore.ts";
import { findSettingSpec, isServerProperty } from "./settingsTable.ts";
import { collectCode, isClientVariable } from "./shellCode.ts";
import { findShellUser, runShellFiles, type ShellFile, type ShellResult } from "./shellEvaluation.ts";
import { checkShellFailures, type ShellRun } from "./shellFailures.ts";
import { stripShellCode } from "./shellScanner.ts";
import { isSecuritySetting } from "./unknownSettings.ts";

/** Files next to zoo.cfg that zkEnv.sh sources, in this order. */
export const optionsFileNames = ["zookeeper-env.sh", "java.env"];

/** Matches the security options whose absence leaves the server at least as secure. */
const WEAKENING_OPTION = /\.(skipACL|openToAnyone)$/;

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
  /** Throws {@link ZabraError} if the files contain a security option that is missing from the settings. */
  readonly checkApplied: (settings: Settings) => void;
}

interface OptionsFile extends ShellFile {
  readonly text: string;
}

interface DirectoryRun extends ShellRun {
  /** False if a script has put the variables into the environment. */
  readonly isApplied: boolean;
}

interface RunOptions {
  readonly configFile: string;
  readonly env: Environment;
  /** The zkServer.sh command that the files see as `$1`. */
  readonly subcommand: "start" | "status";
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
  const runs: DirectoryRun[] = [];
  if (file !== undefined && !(isReadOnly && sourcedDirectory !== undefined))
    try {
      // The options that are already in the environment are collected separately.
      const shellEnv = { ...env, ...Object.fromEntries(optionVariables.map((name) => [name, ""])) };
      const subcommand = isMonitoring ? "status" : "start";
      const options = { configFile: file, env: shellEnv, subcommand, optionVariables, notices } as const;
      // zkServer.sh can be given a zoo.cfg in another directory, whose options it does not apply.
      const directories = [dirname(file), sourcedDirectory ?? dirname(file)].map(resolveDirectory);
      for (const directory of new Set(directories)) {
        const run = runDirectory(
          directory,
          sourcedDirectory !== undefined && directory === directories[1],
          options,
        );
        if (run !== null) runs.push(run);
      }
      for (const run of runs) checkShellFailures(run, notices);
    } catch (error) {
      report(error);
    }
  const results = runs.flatMap((run) => run.results);
  const appliedResults = runs.flatMap((run) => (run.isApplied ? run.results : []));
  const findAssignment = (name: string): string => findAssignmentIn(results, name);
  return {
    appliedVariables: omitOverwrittenOptions(appliedResults.map(({ variables }) => variables)),
    variables: Object.fromEntries(results.flatMap((result) => [...result.variables])),
    findOrigin: (arg) => findOptionOrigin(results, arg),
    findAssignment,
    checkApplied: (settings) => {
      // Files that test `$1` can set their options only for a start.
      if (
        isMonitoring &&
        results.some(({ commands }) => commands.some(({ text }) => /\$\{?[1@*]/.test(text)))
      )
        return;
      const lostOption = findLostOption(runs, settings) ?? findOverwrittenOption(results, settings);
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

/**
 * Runs the files of one directory with the variables that zkEnv.sh defines. Returns null if it has none.
 *
 * @param isSourced True if a script has already run these files as the current user.
 */
function runDirectory(
  directory: string,
  isSourced: boolean,
  { configFile, env, subcommand, optionVariables, notices }: RunOptions,
): DirectoryRun | null {
  let files = optionsFileNames
    .map((name) => resolve(directory, name))
    .filter(isPresent)
    .flatMap((path) => readShellFile(path, configFile) ?? []);
  if (files.length === 0) return null;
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
  const run = (env: Environment): ShellResult[] => runShellFiles(files, { env, args, user });
  const results = run(isSourced ? omitOwnVariables(shellEnv, optionVariables, run) : shellEnv);
  const userName =
    user === undefined ? "the server's user" : `the owner (uid ${user.uid}), as whom the file runs,`;
  const values = { ...shellEnv, ...Object.fromEntries(results.flatMap(({ variables }) => [...variables])) };
  const code = collectCode(
    files,
    results.flatMap(({ commands }) => commands),
    values,
  );
  return { results, ...code, values, optionVariables, userName, isApplied };
}

/**
 * Removes the variables that the files set when a script sourced them, because an include guard would skip
 * the verification. A run without any of the script's variables shows which ones come from the files.
 */
function omitOwnVariables(
  env: Environment,
  optionVariables: readonly string[],
  run: (env: Environment) => ShellResult[],
): Environment {
  const inheritedNames = env["ZABRA_INHERITED_NAMES"]?.split("\n");
  if (inheritedNames === undefined) return env;
  const isInherited = (name: string): boolean =>
    inheritedNames.includes(name) ||
    optionVariables.includes(name) ||
    /^ZOO(CFG|CFGDIR|BIN|BINDIR|KEEPER_PREFIX|_LOG_DIR)$/.test(name);
  const filter = (keep: (name: string) => boolean): Environment =>
    Object.fromEntries(Object.entries(env).filter(([name]) => keep(name)));
  const results = run(filter(isInherited));
  return filter((name) => isInherited(name) || !results.some(({ variables }) => variables.has(name)));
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
    text = readTextFile(path, (name) => (bytes = readUserFile(name)));
    assertDecodable(stripShellCode(text));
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

function findAssignmentIn(results: readonly ShellResult[], name: string): string {
  const result = results.findLast((candidate) => candidate.variables.has(name));
  const pattern = new RegExp(`(?<![\\w$])${name}[+:]?=`);
  return result?.commands.findLast(({ text }) => pattern.test(text))?.origin ?? result?.path ?? name;
}

function findOptionOrigin(results: readonly ShellResult[], arg: string): string | undefined {
  const variables = results.flatMap((result) => [...result.variables]);
  const variable = variables.find(([name, value]) => !isClientVariable(name) && value.includes(arg));
  if (variable === undefined) return undefined;
  const commands = results.flatMap((result) => result.commands).filter(({ text }) => !isClientVariable(text));
  const prefix = /^-D[^=]+=/.exec(arg)?.[0] ?? arg;
  const command =
    commands.findLast(({ text }) => text.includes(arg)) ??
    commands.findLast(({ text }) => text.includes(prefix));
  return command?.origin ?? findAssignmentIn(results, variable[0]);
}

/** Returns the error for a security option that appears in the files but not in the settings, or null. */
function findLostOption(runs: readonly DirectoryRun[], settings: Settings): ZabraError | null {
  const copy = runs.map((run) => run.clientCopy).find((candidate) => candidate !== undefined);
  for (const [path, code] of runs.flatMap(({ codeByPath }) => [...codeByPath]))
    for (const { 0: option, index } of code.matchAll(/-D[\w.-]+(?![\w.$-])/g))
      if (isMissingSecurityOption(option, settings) && !WEAKENING_OPTION.test(option))
        return new ZabraError(
          `${path} line ${code.slice(0, index).split("\n").length}: the server would start without ${option}, ` +
            "because this option does not reach SERVER_JVMFLAGS",
          `if the option is for clients, ${getClientAdvice(copy)}. If it is for the server, append it to SERVER_JVMFLAGS or set it in zoo.cfg, and ` +
            "check the quotes and here-documents before this line. Otherwise remove it, comment it out, or " +
            "assign it in a file that is sourced only if it exists",
        );
  return null;
}

function getClientAdvice(copy: OptionCopy | undefined): string {
  if (copy === undefined) return "assign it in CLIENT_JVMFLAGS, and start each line there with an option";
  const { source, target, isUnset } = copy;
  return isUnset
    ? `write \${${source}:-} where ${target} gets ${source}, which is not set and could be a misspelled CLIENT_JVMFLAGS`
    : `do not pass ${source} to ${target} in these files`;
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
      `the server would start without ${arg.split(/[=:]/)[0]}`,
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
