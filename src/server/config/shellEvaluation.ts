// Runs options files such as java.env in a shell, as ZooKeeper's zkEnv.sh does, and records what they did.
import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { resolve } from "node:path";
import { quoteShellArg, splitShellArgs } from "../../node/shellQuote.ts";
import { bytesPerMebibyte } from "../../util/byteSizes.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { Environment } from "./settingsStore.ts";

export interface ShellFile {
  readonly path: string;
  /** The text to run instead, if a shell cannot read the file's encoding or line endings. */
  readonly convertedText: string | null;
  /** The text to run if the shell's user owns the file but has no access to its directory. */
  readonly fallbackText?: string;
  /** Variables to define before the file runs, unless they already have a value. */
  readonly defaults?: Readonly<Record<string, string>>;
}

export interface ShellUser {
  readonly uid: number;
  readonly gid: number;
}

export interface ShellOptions {
  readonly env: Environment;
  /** The values of `$0` and `$1`. */
  readonly args: readonly [scriptPath: string, subcommand: string];
  /** The default is the current user. */
  readonly user: ShellUser | undefined;
}

/** A command that the shell ran. Only Bash reports commands. With sh, the whole file counts as one. */
export interface ShellCommand {
  /** An options file, or a file that it sources. */
  readonly file: string;
  /** The file and line, such as "conf/java.env line 3". */
  readonly origin: string;
  /** The command before expansion. May contain secrets. */
  readonly text: string;
  /** What the command wrote to standard error. May contain secrets. */
  readonly stderr: string;
  /** Whether the command failed where `set -e` would exit, that is, outside a condition. */
  readonly hasFailed: boolean;
  readonly directory: string;
  /** The words of what ran up to the next command, also in subshells. Requires Bash 4.1 or later. */
  readonly expandedCommands: Trace;
  /** An argument that is an unreadable file or a dangling link. Requires Bash 4.1 or later. */
  readonly unreadableFile: string | undefined;
}

type Trace = readonly (readonly string[])[];

export interface ShellResult {
  readonly path: string;
  readonly commands: readonly ShellCommand[];
  /** The variables that the file changed. */
  readonly variables: ReadonlyMap<string, string>;
  /** False if the shell exited before the end of the file. */
  readonly isFinished: boolean;
}

const nobodyGid = 65534;
const timeoutMs = 30_000;
const maxOutputBytes = 64 * bytesPerMebibyte;
const CONVERTED_PATH = /^\/dev\/fd\/4?8$/;
/** Starts each entry of the trace. Bash repeats the first character in nested commands. */
const tracePrompt = "+\x1e";
/** Reads paths and prints those that cannot be read, unless they are known not to exist. */
const printUnreadablePaths = `while IFS= read -r path; do
  p=$path; case $p in /*) ;; *) p=$PWD/$p ;; esac
  while [ -n "$p" ] && [ ! -e "$p" ] && [ ! -L "$p" ]; do p=\${p%/*}; done
  if [ -d "$p/" ]; then [ -x "$p/" ]; else [ -r "$p" ]; fi || printf '%s\\n' "$path"
done`;

/** Returns the user with this ID, or undefined if this process cannot start a shell as that user. */
export function findShellUser(uid: number): ShellUser | undefined {
  if (process.getuid?.() !== 0) return undefined;
  // The file's group is not used, because the owner may not be a member.
  const { status, stdout } = spawnSync("/bin/sh", ["-c", `command -p id -g ${uid}`], { encoding: "utf8" });
  const user = { uid, gid: status === 0 ? Number(stdout) : nobodyGid };
  try {
    return spawnSync("/bin/sh", ["-c", ":"], { ...user, env: {} }).status === 0 ? user : undefined;
  } catch {
    // Node rejects IDs above 2^31.
    return undefined;
  }
}

/**
 * Sources the files in order in one shell: Bash, or sh if there is no Bash. The results end with the first
 * file that does not finish. Throws {@link ZabraError} if no shell can be started.
 */
export function runShellFiles(
  files: readonly ShellFile[],
  { env, args: scriptArgs, user }: ShellOptions,
): ShellResult[] {
  const marker = randomUUID();
  const options = {
    ...user,
    // The callers recognize the shell's error messages only in English.
    env: { ...env, LC_ALL: "C" },
    timeout: timeoutMs,
    killSignal: "SIGKILL" as const,
    maxBuffer: maxOutputBytes,
    // With its own process group, the script can stop background jobs, which would keep the pipes open.
    detached: process.platform !== "win32",
  };
  for (const shell of ["bash", "/bin/bash", "/bin/sh"]) {
    const isBash = shell.endsWith("bash");
    const args = [...(isBash ? ["--norc"] : []), "-c", 'eval "$(command -p cat)"'];
    // The script is not an argument, because other users can read arguments.
    const input = buildScript(files, marker, isBash);
    const { error, stdout, stderr } = spawnSync(shell, [...args, ...scriptArgs], { ...options, input });
    if (stderr) {
      const traces = stdout.toString().split(marker).slice(1).map(parseTrace);
      return parseOutput(stderr.toString(), files, marker, traces, findUnreadableFiles(traces, user));
    }
    if (getErrorCode(error) !== "ENOENT" && getErrorCode(error) !== "EACCES")
      throw new ZabraError(
        `${files[0].path}: cannot start ${shell} to run this file (${getErrorCode(error)})`,
        "check the process and memory limits of the server",
      );
  }
  throw new ZabraError(
    `${files[0].path}: cannot run this file, because neither bash nor sh is installed`,
    "install Bash, or set the options in zoo.cfg or in the variable SERVER_JVMFLAGS instead of this file",
  );
}

/** Returns the words of the commands that can name a file. */
function parseTrace(text: string): Trace {
  return text
    .replaceAll(/^\++(?=\p{Cc})/gmu, "")
    .split("\x1e")
    .filter((command) => !/^(set|echo|printf|export) /.test(command))
    .map(splitShellArgs);
}

/**
 * Returns for each trace the unreadable file that its commands name. The error output is not enough,
 * because `2>/dev/null` and `[ -r file ]` hide the error.
 */
function findUnreadableFiles(traces: readonly Trace[], user: ShellUser | undefined): (string | undefined)[] {
  const pathsByTrace = traces.map((trace) =>
    trace.flatMap((words) => words.slice(1)).filter((arg) => /^[^-][^=]*$/.test(arg)),
  );
  const paths = new Set(pathsByTrace.flat().filter((arg) => /[./]/.test(arg)));
  if (paths.size === 0 || process.platform === "win32") return [];
  const input = `${[...paths].join("\n")}\n`;
  const { stdout } = spawnSync("/bin/sh", ["-c", printUnreadablePaths], {
    ...user,
    input,
    timeout: timeoutMs,
  });
  const unreadablePaths = new Set(String(stdout).split("\n"));
  return pathsByTrace.map((args) => args.find((arg) => arg !== "" && unreadablePaths.has(arg)));
}

/**
 * The script writes its records to standard error, so that each command's error output follows its record.
 * A record is the marker, then fields that end with NUL. Standard output has one marker for each record,
 * followed by the trace of the expanded command.
 */
function buildScript(files: readonly ShellFile[], marker: string, isBash: boolean): string {
  // Files use the descriptors up to 9 themselves, but sh has no others.
  const [errorFd, traceFd, recordFd, textFd] = [5, 6, 7, 8].map((fd) => (isBash ? 40 + fd : fd));
  const discardRecords = `${recordFd}>/dev/null ${traceFd}>/dev/null`;
  // Bash runs this before each command. A file's `set -x` would make every command look like a failure. The
  // errors of a command substitution count for the command that contains it.
  const debugTrap =
    '{ set +xv; } 2>/dev/null; [ "$BASH_SUBSHELL" != 0 ] || ' +
    'zabra_record command "${BASH_SOURCE-}" "$LINENO" "$PWD" "$BASH_COMMAND"; [ -z "${BASH_XTRACEFD-}" ] || set -x';
  // Adds the failing file to the last record.
  const errorTrap = `{ [ "$BASH_SUBSHELL" != 0 ] || printf "\\0%s\\0" "\${BASH_SOURCE-}" >&${errorFd}; } ${errorFd}>&${recordFd} ${discardRecords}`;
  const sourceCommands = files.map(({ path, convertedText, fallbackText }, index) => {
    // BASH_SOURCE cannot be assigned, and would name the descriptor instead of the file.
    const sourceText = (text: string): string =>
      `zabra_source${index}=${quoteShellArg(path)}; . /dev/fd/${textFd} ${textFd}<<'${marker}'\n` +
      `${text.replaceAll(/(?<=\$\{?)BASH_SOURCE\b/g, `zabra_source${index}`)}\n${marker}`;
    if (convertedText !== null) return sourceText(convertedText);
    const quotedPath = quoteShellArg(path);
    return fallbackText === undefined
      ? `. ${quotedPath}`
      : `if [ -r ${quotedPath} ]; then . ${quotedPath}; else ${sourceText(fallbackText)}\nfi`;
  });
  const printVariables = "zabra_variables";
  const stopTracing = 'set +euv; [ -z "$BASH_VERSION" ] || trap - DEBUG ERR; set +x';
  const stopJobs = 'trap "" TERM; kill -TERM -$$ 2>/dev/null';
  return [
    `exec ${recordFd}>&2 ${traceFd}>&1 >/dev/null </dev/null`,
    `case $BASH_VERSION in '' | [23].* | 4.0*) ;; *) BASH_XTRACEFD=${traceFd} PS4='${tracePrompt}' ;; esac`,
    `zabra_record() { printf '%s\\0' ${marker} "$@" >&${recordFd}; echo ${marker} >&${traceFd}; }`,
    // Words of `set` that only look like names are harmless, because unset variables are skipped.
    `${printVariables}() (`,
    "  set -f; unset IFS",
    "  for zabra_name in $(set); do",
    "    zabra_name=${zabra_name%%=*}",
    "    case $zabra_name in '' | [0-9]* | *[!A-Za-z0-9_]* | _ | BASH* | zabra_*) continue ;; esac",
    '    eval "zabra_value=\\$$zabra_name"',
    '    [ -z "$zabra_value" ] || zabra_record variable "$zabra_name" "$zabra_value"',
    "  done",
    '  zabra_record "$1"',
    ")",
    // In the EXIT trap, the DEBUG trap would report the last command again, with a wrong line.
    `trap '{ ${stopTracing}; } ${discardRecords}; ${printVariables} exit; ${stopJobs}' EXIT`,
    `${printVariables} end`,
    ...sourceCommands.flatMap((command, index) => [
      ...Object.entries(files[index].defaults ?? {}).map(
        ([name, value]) => `[ -n "$${name}" ] || ${name}=${quoteShellArg(value)}`,
      ),
      `set -a; [ -z "$BASH_VERSION" ] || { set -ET; trap '${errorTrap}' ERR; trap '${debugTrap}' DEBUG; }`,
      command,
      stopTracing,
      `${printVariables} end`,
    ]),
    `trap '${stopJobs}' EXIT`,
  ].join("\n");
}

function parseOutput(
  output: string,
  files: readonly ShellFile[],
  marker: string,
  traces: readonly Trace[],
  unreadableFiles: readonly (string | undefined)[],
): ShellResult[] {
  const results: ShellResult[] = [];
  let previous: ReadonlyMap<string, string> | null = null;
  let variables = new Map<string, string>();
  let commands: ShellCommand[] = [];
  for (const [index, record] of output.split(`${marker}\0`).slice(1).entries()) {
    const [kind, ...fields] = record.split("\0");
    const { path } = files[Math.min(results.length, files.length - 1)];
    if (kind === "variable") variables.set(fields[0], fields[1]);
    else if (kind === "command") {
      const [source, line, directory = "", text = "", ...output] = fields;
      const stderr = output.filter((_, field) => field % 2 === 0).join("");
      const expandedCommands = traces.at(index) ?? [];
      if (source === "") commands.push({ ...createFileCommand(path, stderr), directory, expandedCommands });
      else {
        const file = CONVERTED_PATH.test(source) ? path : resolve(directory, source);
        commands.push({
          file,
          origin: `${file} line ${findErrorLine(stderr, source) ?? line}`,
          text,
          stderr,
          // The last status of a sourced file is also the status of the command that sourced it.
          hasFailed: output[1] === source,
          directory,
          expandedCommands,
          unreadableFile: unreadableFiles.at(index),
        });
      }
    } else {
      const changed = [...variables].filter(([name, value]) => previous?.get(name) !== value);
      const isFinished = kind === "end";
      if (previous !== null) results.push({ path, commands, variables: new Map(changed), isFinished });
      if (!isFinished) return results;
      [previous, variables] = [variables, new Map()];
      const nextPath = files.at(results.length)?.path ?? path;
      commands = [createFileCommand(nextPath, fields[0] ?? "")];
    }
  }
  const unfinishedFile = files.at(results.length);
  return unfinishedFile === undefined
    ? results
    : [...results, { path: unfinishedFile.path, commands, variables: new Map(), isFinished: false }];
}

/** Returns the command that stands for a whole file, for output that belongs to none of its commands. */
function createFileCommand(file: string, stderr: string): ShellCommand {
  const line = findErrorLine(stderr, "");
  const origin = line === undefined ? file : `${file} line ${line}`;
  return {
    file,
    origin,
    text: "",
    stderr,
    hasFailed: false,
    directory: "",
    expandedCommands: [],
    unreadableFile: undefined,
  };
}

/** Returns the line that the shell's message names. A syntax error is recorded with the previous command. */
function findErrorLine(stderr: string, source: string): string | undefined {
  return /: (?:line )?(\d+): /.exec(stderr.split("\n").find((line) => line.startsWith(source)) ?? "")?.[1];
}
