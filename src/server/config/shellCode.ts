// Collects the text of options files such as java.env, and of the files that they source or read.
import { statSync } from "node:fs";
import { basename, dirname, isAbsolute, resolve } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { readTextFile } from "../../node/textFile.ts";
import { bytesPerMebibyte } from "../../util/byteSizes.ts";
import type { Environment } from "./settingsStore.ts";
import type { ShellCommand, ShellFile } from "./shellEvaluation.ts";
import { stripShellCode } from "./shellScanner.ts";

export const SUBSTITUTING_ASSIGNMENT =
  /^(?:(?:export|local|readonly|declare)(?: -\w+)* )?\w+\+?=.*(?:\$\(|`)/s;
const READERS = String.raw`\.|source|(?:ba|da)?sh|cat|grep|sed|awk|head`;
const READER_NAME = new RegExp(`^(?:${READERS})$`);
/** Matches a command or a redirection that reads files, and captures its arguments. */
const READ_COMMAND = new RegExp(String.raw`(?:(?<![^\s;&|(\x60])(?:${READERS})[ \t]|<)([^;&|<>\n]+)`, "g");
/** The only variable that ZooKeeper's scripts pass to clients. CLIENT_AUTH, say, can be the server's. */
const CLIENT_NAME = "CLIENT_JVMFLAGS";
const CLIENT_VARIABLE = new RegExp(String.raw`^(?:export )?${CLIENT_NAME}(?:\+?=|$)`);
/** Also matches the forms in `export "NAME"=…` and `: "${NAME:=…}"`. */
const CLIENT_ASSIGNMENT = new RegExp(String.raw`(?<![\w.-])${CLIENT_NAME}["']?[+:]?=`);
/** Matches a line that starts like a command, or an assignment. A missing quote puts those into a value. */
const NEXT_COMMAND = /\n[ \t]*[A-Za-z_.[]|[\s;"'][A-Z][A-Z\d_]*\+?=|(?<!CLIENT_)JVMFLAGS\+?=/;

/** Returns true for the name of a variable that is meant for clients, or for an assignment to it. */
export function isClientVariable(text: string): boolean {
  return CLIENT_VARIABLE.test(text);
}

/**
 * Returns each file's code without comments and assignments for clients. The line numbers are unchanged. An
 * existing file is included even if the command that reads it did not run.
 */
export function collectCode(
  files: readonly ShellFile[],
  commands: readonly ShellCommand[],
  values: Environment,
): Map<string, string> {
  const codeByPath = new Map<string, string>();
  // The loop also visits the paths that it adds.
  const paths = new Set([...files.map(({ path }) => path), ...commands.flatMap(listInputFiles)]);
  for (const path of paths) {
    const text = files.find((file) => file.path === path)?.convertedText ?? readScript(path);
    const code = stripShellCode(text, findClientAssignment);
    if (code === "") continue;
    codeByPath.set(path, code);
    for (const [, args] of code.matchAll(READ_COMMAND))
      for (const arg of splitShellArgs(args)) {
        const name = expandVariables(arg, values).replace(/[)`"]+$/, "");
        // A directory that only the shell can compute is usually the script's own.
        paths.add(resolve(dirname(path), !isAbsolute(name) && /[$`]/.test(name) ? basename(name) : name));
      }
  }
  return codeByPath;
}

/** The assignment can also be inside the word, as in an alias or in text that is written to a client's file. */
function findClientAssignment(word: string, previousWord?: string): [start: number, end: number] | null {
  const start = word.search(CLIENT_ASSIGNMENT);
  if (start < 0 || (start > 0 && previousWord !== "alias" && /^\w+\+?=/.test(word))) return null;
  const length = word.slice(start).search(NEXT_COMMAND);
  return [start, length < 0 ? word.length : start + length];
}

/** Replaces the variables that have a value. */
function expandVariables(text: string, values: Environment): string {
  return text.replace(
    /\$(\w+)|\$\{(\w+)\}/g,
    (match, bareName?: string, bracedName?: string) => values[bareName ?? bracedName ?? ""] ?? match,
  );
}

/** Includes executed scripts, which cannot set the caller's variables, unless their output is assigned. */
function listInputFiles({ file, text, directory, expandedCommands }: ShellCommand): string[] {
  const names = expandedCommands.flatMap(([program = "", ...args]) => {
    if (READER_NAME.test(basename(program))) return args;
    return /^[^=]*\//.test(program) && !SUBSTITUTING_ASSIGNMENT.test(text) ? [program] : [];
  });
  return [file, ...(isClientVariable(text) ? [] : names.map((name) => resolve(directory, name)))];
}

/** Returns "" if the file is not a readable script. */
function readScript(path: string): string {
  try {
    const stats = statSync(path);
    // Files in /proc report no size, and some of them block.
    return stats.isFile() && stats.size > 0 && stats.size <= bytesPerMebibyte ? readTextFile(path) : "";
  } catch {
    return "";
  }
}
