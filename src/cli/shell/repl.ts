import { createInterface, type Interface } from "node:readline";
import { ReadStream } from "node:tty";
import { ZooKeeperError } from "../../client/errors.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { getChildPath, getParentPath } from "../../util/znodePaths.ts";
import { HistoryFile, HistorySearch } from "./history.ts";
import { extraCommands, getCommandNames, zkCliCommands, type ShellInterpreter } from "./interpreter.ts";
import { readScriptLines } from "./scriptLines.ts";
import type { ShellSession } from "./session.ts";

/** Maximum number of completions, to avoid flooding the terminal. */
const maxCompletions = 500;

/** Returns the completions for the last token of a line, and the token itself. */
async function completeLine(line: string, session: ShellSession): Promise<[string[], string]> {
  const token = /(?<!\S)\S*$/.exec(line)?.[0] ?? "";
  const commandName = /^\s*(\S+)\s/.exec(line)?.[1];
  const filterCandidates = (candidates: readonly string[]): [string[], string] => [
    candidates.filter((candidate) => candidate.startsWith(token)).slice(0, maxCompletions),
    token,
  ];
  if (commandName === undefined) return filterCandidates(getCommandNames().map((name) => `${name} `));
  if (token.startsWith("-")) {
    const optionSpec = (zkCliCommands.get(commandName) ?? extraCommands.get(commandName))?.optionSpec;
    return filterCandidates(
      [...(optionSpec?.flags ?? []), ...(optionSpec?.values ?? [])].map((name) => `-${name} `),
    );
  }
  return token.startsWith("/") ? filterCandidates(await listChildPaths(token, session)) : [[], token];
}

/** Lists the completion candidates for a partially typed path: the children of its parent znode. */
async function listChildPaths(token: string, session: ShellSession): Promise<string[]> {
  const parentPath = getParentPath(token);
  try {
    const { names } = await (await session.getClient()).getChildren(parentPath);
    // Omit names that contain whitespace or invisible characters, because they would need quoting or be
    // displayed incorrectly.
    return names
      .filter((name) => !/\s/.test(name) && escapeInvisible(name) === name)
      .map((name) => getChildPath(parentPath, name));
  } catch {
    return [];
  }
}

/**
 * Runs commands from a terminal or a script.
 *
 * @param hasJLine False to imitate zkCli without JLine, as Kafka starts it, which prints no prompts.
 */
export function runRepl(
  shell: ShellInterpreter,
  stdin: NodeJS.ReadableStream,
  stdout: NodeJS.WritableStream & { readonly isTTY?: boolean },
  hasJLine: boolean,
): Promise<void> {
  const { output } = shell;
  if (!output.isInteractive)
    output.printLine(`Welcome to ZooKeeper!\nJLine support is ${hasJLine ? "enabled" : "disabled"}`);
  return stdout.isTTY === true && stdin instanceof ReadStream && hasJLine
    ? runInteractive(shell, stdin, stdout)
    : runScript(shell, stdin, hasJLine && !output.isInteractive && !output.isJson);
}

async function runScript(
  shell: ShellInterpreter,
  stdin: NodeJS.ReadableStream,
  hasPrompts: boolean,
): Promise<void> {
  const { session, output } = shell;
  // Ignore connection errors here, because every command that needs the session reports them.
  await session.getClient().catch((error: unknown) => {
    if (!(error instanceof ZooKeeperError)) throw error;
  });
  const { signal } = new AbortController();
  if (hasPrompts) output.write(shell.prompt);
  for await (const line of readScriptLines(stdin)) {
    await shell.runLine(line, signal);
    if (hasPrompts) output.write(shell.prompt);
  }
}

/** Prompts for commands on the terminal until the user exits the shell. */
async function runInteractive(
  shell: ShellInterpreter,
  stdin: ReadStream,
  stdout: NodeJS.WritableStream,
): Promise<void> {
  const { session, output } = shell;
  // If the connection fails, the next command retries.
  await session.getClient().catch((error: unknown) => output.warn(getErrorMessage(error)));
  const history = new HistoryFile();
  const input = new HistorySearch(stdin, history.lines);
  const readline = createInterface({
    input,
    output: stdout,
    terminal: true,
    history: [...history.lines],
    historySize: 1000,
    removeHistoryDuplicates: true,
    completer: (line: string, callback: (error: null, completions: [string[], string]) => void) =>
      void completeLine(line, session).then((completions) => callback(null, completions)),
  });
  input.attach(readline);
  let commandController: AbortController | null = null;
  readline.on("SIGINT", () => {
    if (commandController !== null) return commandController.abort(new Error("stopped"));
    // Like a Unix shell, discard the current line and show a new prompt.
    stdout.write("^C\n");
    readline.write(null, { ctrl: true, name: "e" });
    readline.write(null, { ctrl: true, name: "u" });
    readline.prompt();
  });
  shell.withExclusiveTerminal = (run) => withReadlinePaused(readline, stdin, run);
  const showPrompt = (): void => {
    readline.setPrompt(output.colorize("dim", shell.prompt));
    readline.prompt();
  };
  try {
    showPrompt();
    for await (const line of readline) {
      history.add(line);
      commandController = new AbortController();
      input.isEnabled = false;
      await shell.runLine(line.trim(), commandController.signal);
      if (commandController.signal.aborted) stdout.write("^C\n");
      commandController = null;
      input.isEnabled = true;
      showPrompt();
    }
    stdout.write("\n");
    await session.close();
  } finally {
    readline.close();
  }
}

/** Hands the terminal over to another program until that program finishes. */
async function withReadlinePaused(
  readline: Interface,
  stdin: ReadStream,
  run: () => Promise<void>,
): Promise<void> {
  readline.pause();
  stdin.setRawMode(false);
  try {
    await run();
  } finally {
    stdin.setRawMode(true);
    readline.resume();
  }
}
