// Collects the text of options files such as java.env, and of the files that they source or read.
import { statSync } from "node:fs";
import { basename, dirname, isAbsolute, resolve } from "node:path";
import { splitShellArgs } from "../../node/shellQuote.ts";
import { readTextFile } from "../../node/textFile.ts";
import { bytesPerMebibyte } from "../../util/byteSizes.ts";
import { CLIENT_NAME, ClientOptionCopies, type OptionCopy } from "./clientOptionCopies.ts";
import type { Environment } from "./settingsStore.ts";
import type { ShellCommand, ShellFile } from "./shellEvaluation.ts";
import { stripPlainText, stripShellCode, type WordFilter } from "./shellScanner.ts";

export const SUBSTITUTING_ASSIGNMENT =
  /^(?:(?:export|local|readonly|declare)(?: -\w+)* )?\w+\+?=.*(?:\$\(|`)/s;
const SCRIPT_READERS = String.raw`\.|source|(?:ba|da)?sh`;
const SCRIPT_READER_NAME = new RegExp(`^(?:${SCRIPT_READERS})$`);
const READERS = `${SCRIPT_READERS}|cat|grep|sed|awk|head`;
const READER_NAME = new RegExp(`^(?:${READERS})$`);
/** Matches a command or a redirection that reads files, and captures its name and arguments. */
const READ_COMMAND = new RegExp(String.raw`(?:(?<![^\s;&|(\x60])(${READERS})[ \t]|<)([^;&|<>\n]+)`, "g");
const CLIENT_VARIABLE = new RegExp(String.raw`^(?:export )?${CLIENT_NAME}(?:\+?=|$)`);
/** Also matches the forms in `export "NAME"=…` and `: "${NAME:=…}"`. */
const CLIENT_ASSIGNMENT = new RegExp(String.raw`(?<![\w.-])${CLIENT_NAME}["']?[+:]?=`);
/** Matches an assignment of other JVM options, which a missing line break can join to a value for clients. */
const OTHER_OPTIONS = new RegExp(
  String.raw`(?<![\w.:-])(?!${CLIENT_NAME})(?:\w*JVMFLAGS[+:]?=|\w+\+?=["'(]?(?:-|\$\{?\w*(?:FLAG|OPT)))`,
);

export interface ShellCode {
  /** The code of the files, and of the files that they read. */
  readonly codeByPath: ReadonlyMap<string, string>;
  /** A copy of the options for clients that may be meant for the server. */
  readonly clientCopy: OptionCopy | undefined;
}

interface InputFile {
  readonly path: string;
  readonly isScript: boolean;
}

/** Returns true for the name of a variable that is meant for clients, or for an assignment to it. */
export function isClientVariable(text: string): boolean {
  return CLIENT_VARIABLE.test(text);
}

/**
 * Returns each file's code without comments and assignments for clients. The line numbers are unchanged. An
 * existing file is included even if the command that reads it did not run. If the files copy the options for
 * clients to the server, those assignments stay.
 */
export function collectCode(
  files: readonly ShellFile[],
  commands: readonly ShellCommand[],
  values: Environment,
): ShellCode {
  const copies = new ClientOptionCopies(values);
  const codeByPath = readCode(files, commands, values, (word, earlierWords = [], wholeWord = word) => {
    copies.addWord(wholeWord, earlierWords);
    return findClientAssignment(word, earlierWords.at(-1));
  });
  const clientCopy = copies.findServerCopy();
  return {
    codeByPath: clientCopy === undefined ? codeByPath : readCode(files, commands, values, () => null),
    clientCopy,
  };
}

function readCode(
  files: readonly ShellFile[],
  commands: readonly ShellCommand[],
  values: Environment,
  filter: WordFilter,
): Map<string, string> {
  const codeByPath = new Map<string, string>();
  const inputs = [
    ...files.map(({ path }) => ({ path, isScript: true })),
    ...commands.flatMap(listInputFiles),
  ];
  const scriptPaths = new Set(inputs.filter(({ isScript }) => isScript).map(({ path }) => path));
  // The loop also visits the paths that it adds.
  const paths = new Set(inputs.map(({ path }) => path));
  for (const path of paths) {
    const text = files.find((file) => file.path === path)?.convertedText ?? readScript(path);
    const code = (scriptPaths.has(path) ? stripShellCode : stripPlainText)(text, filter);
    if (code === "") continue;
    codeByPath.set(path, code);
    for (const [, reader = "", args] of code.matchAll(READ_COMMAND))
      for (const arg of splitShellArgs(args)) {
        const name = expandVariables(arg, values).replace(/[)`"]+$/, "");
        // A directory that only the shell can compute is usually the script's own.
        const input = resolve(dirname(path), !isAbsolute(name) && /[$`]/.test(name) ? basename(name) : name);
        paths.add(input);
        if (SCRIPT_READER_NAME.test(reader)) scriptPaths.add(input);
      }
  }
  return codeByPath;
}

/** The assignment can also be inside the word, as in an alias or in text for a client's file. */
function findClientAssignment(word: string, previousWord?: string): [start: number, end: number] | null {
  const start = word.search(CLIENT_ASSIGNMENT);
  if (start < 0 || (start > 0 && previousWord !== "alias" && /^\w+\+?=/.test(word))) return null;
  const length = word.slice(start).search(OTHER_OPTIONS);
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
function listInputFiles({ file, text, directory, expandedCommands }: ShellCommand): InputFile[] {
  const inputs = expandedCommands.flatMap(([program = "", ...args]) => {
    const reader = basename(program);
    if (READER_NAME.test(reader))
      return args.map((arg) => ({
        path: resolve(directory, arg),
        isScript: SCRIPT_READER_NAME.test(reader),
      }));
    const isExecuted = /^[^=]*\//.test(program) && !SUBSTITUTING_ASSIGNMENT.test(text);
    return isExecuted ? [{ path: resolve(directory, program), isScript: true }] : [];
  });
  return [{ path: file, isScript: true }, ...(isClientVariable(text) ? [] : inputs)];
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
