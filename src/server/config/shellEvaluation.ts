// Runs options files such as java.env in a shell, as ZooKeeper's zkEnv.sh does, and records what they did.
import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { bytesPerMebibyte } from "../../util/byteSizes.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { Environment } from "./settingsStore.ts";

export interface ShellFile {
  readonly path: string;
  /** The text to run instead, if a shell cannot read the file's encoding or line endings. */
  readonly convertedText: string | null;
}

/** A command that the shell ran. Only Bash reports commands. With sh, the whole file counts as one. */
export interface ShellCommand {
  /** The file and line, such as "conf/java.env line 3". The file may be one that an options file sources. */
  readonly origin: string;
  /** The command before expansion. May contain secrets. */
  readonly text: string;
  /** What the command wrote to standard error. May contain secrets. */
  readonly stderr: string;
}

export interface ShellResult {
  readonly path: string;
  readonly commands: readonly ShellCommand[];
  /** The variables that the file changed, or null if the shell exited before the end of the file. */
  readonly variables: ReadonlyMap<string, string> | null;
}

const timeoutMs = 30_000;
const maxOutputBytes = 64 * bytesPerMebibyte;
const convertedPath = "/dev/fd/8";
/**
 * Bash runs this before each command. A file's `set -x` would make every command look like a failure. The
 * errors of a command substitution count for the command that contains it.
 */
const debugTrap =
  '{ set +xv; } 2>/dev/null; [ "$BASH_SUBSHELL" != 0 ] || ' +
  'zabra_record command "${BASH_SOURCE-}" "$LINENO" "$BASH_COMMAND"';

/**
 * Sources the files in order in one shell: Bash, or sh if there is no Bash. The results end with the first
 * file that does not finish. Throws {@link ZabraError} if no shell can be started.
 *
 * @param scriptPath The value of `$0`.
 */
export function runShellFiles(
  files: readonly ShellFile[],
  env: Environment,
  scriptPath: string,
): ShellResult[] {
  const marker = randomUUID();
  const options = {
    // The script is not an argument, because other users can read arguments.
    input: buildScript(files, marker),
    // The callers recognize the shell's error messages only in English.
    env: { ...env, LC_ALL: "C" },
    timeout: timeoutMs,
    killSignal: "SIGKILL" as const,
    maxBuffer: maxOutputBytes,
    // With its own process group, the script can stop background jobs, which would keep the pipes open.
    detached: process.platform !== "win32",
  };
  for (const shell of ["bash", "/bin/bash", "/bin/sh"]) {
    const args = [...(shell.endsWith("bash") ? ["--norc"] : []), "-c", 'eval "$(command -p cat)"'];
    const { error, stderr } = spawnSync(shell, [...args, scriptPath, "start"], options);
    if (stderr) return parseOutput(stderr.toString(), files, marker);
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

/**
 * The script writes its records to standard error, so that each command's error output follows its record.
 * A record is the marker, then fields that end with NUL.
 */
function buildScript(files: readonly ShellFile[], marker: string): string {
  const sourceCommands = files.map(({ path, convertedText }) =>
    convertedText === null
      ? `. ${quoteShellArg(path)}`
      : `. ${convertedPath} 8<<'${marker}'\n${convertedText}\n${marker}`,
  );
  const printVariables = "zabra_variables";
  return [
    "exec 7>&2 >/dev/null </dev/null",
    `zabra_record() { printf '%s\\0' ${marker} "$@" >&7; }`,
    // Words of `set` that only look like names are harmless, because unset variables are skipped.
    `${printVariables}() (`,
    "  set -f; unset IFS",
    "  for zabra_name in $(set); do",
    "    zabra_name=${zabra_name%%=*}",
    "    case $zabra_name in '' | [0-9]* | *[!A-Za-z0-9_]* | _ | BASH* | zabra_*) continue ;; esac",
    '    eval "zabra_value=\\$$zabra_name"',
    '    [ -z "$zabra_value" ] || zabra_record variable "$zabra_name" "$zabra_value"',
    "  done",
    "  zabra_record end",
    ")",
    `trap 'trap "" TERM; kill -TERM -$$ 2>/dev/null' EXIT`,
    printVariables,
    ...sourceCommands.flatMap((command) => [
      `set -a; [ -z "$BASH_VERSION" ] || { set -T; trap '${debugTrap}' DEBUG; }`,
      command,
      'set +euxv; [ -z "$BASH_VERSION" ] || trap - DEBUG',
      printVariables,
    ]),
  ].join("\n");
}

function parseOutput(output: string, files: readonly ShellFile[], marker: string): ShellResult[] {
  const results: ShellResult[] = [];
  let previous: ReadonlyMap<string, string> | null = null;
  let variables = new Map<string, string>();
  let commands: ShellCommand[] = [];
  for (const record of output.split(`${marker}\0`).slice(1)) {
    const [kind, ...fields] = record.split("\0");
    const { path } = files[Math.min(results.length, files.length - 1)];
    if (kind === "variable") variables.set(fields[0], fields[1]);
    else if (kind === "command") {
      const [file, line, text = "", stderr = ""] = fields;
      const isOwnCommand = file === "";
      const origin = isOwnCommand ? path : `${file === convertedPath ? path : file} line ${line}`;
      commands.push({
        origin,
        text: isOwnCommand ? "" : text,
        stderr: stderr.replaceAll(convertedPath, path),
      });
    } else {
      const changed = [...variables].filter(([name, value]) => previous?.get(name) !== value);
      if (previous !== null) results.push({ path, commands, variables: new Map(changed) });
      [previous, variables] = [variables, new Map()];
      const nextPath = files.at(results.length)?.path ?? path;
      commands = [{ origin: nextPath, text: "", stderr: fields[0] ?? "" }];
    }
  }
  const unfinishedFile = files.at(results.length);
  return unfinishedFile === undefined
    ? results
    : [...results, { path: unfinishedFile.path, commands, variables: null }];
}
