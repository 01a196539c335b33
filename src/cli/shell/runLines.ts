import { createInterface, type Interface } from "node:readline";
import { ReadStream } from "node:tty";
import { ZooKeeperError } from "../../client/zooKeeperErrors.ts";
import { errorText } from "../../core/thrown.ts";
import type { CliShell } from "./cliShell.ts";
import { completeLine } from "./completeLine.ts";
import { HistorySearch } from "./historySearch.ts";
import { KeptHistory } from "./keptHistory.ts";

/** Runs commands interactively or from a script. */
export function runLines(
  shell: CliShell,
  stdin: NodeJS.ReadableStream,
  stdout: NodeJS.WritableStream,
): Promise<void> {
  const isTerminal = shell.output.isPerson && stdin instanceof ReadStream;
  return isTerminal ? askLines(shell, stdin, stdout) : runScript(shell, stdin);
}

/** Runs the lines of a script, printing the same banners and prompts as zkCli. */
async function runScript(shell: CliShell, stdin: NodeJS.ReadableStream): Promise<void> {
  const { session, output } = shell;
  const prompt = (): void => {
    if (!output.isPerson && !output.isJson) output.raw(shell.prompt);
  };
  if (!output.isPerson) output.line("Welcome to ZooKeeper!\nJLine support is enabled");
  // Ignore connection errors here, because every command that needs the session reports them.
  await session.client().catch((error: unknown) => {
    if (!(error instanceof ZooKeeperError)) throw error;
  });
  const { signal } = new AbortController();
  prompt();
  for await (const line of createInterface({ input: stdin, crlfDelay: Infinity })) {
    await shell.runLine(line, signal);
    prompt();
  }
  // zkCli prints this after its last prompt. It also ensures that the caller's next output starts on a new
  // line.
  if (!output.isPerson) output.line("JLine support is disabled");
}

/** Prompts for commands on the terminal until the user exits the shell. */
async function askLines(shell: CliShell, stdin: ReadStream, stdout: NodeJS.WritableStream): Promise<void> {
  const { session, output } = shell;
  // If the connection fails, the next command retries.
  await session.client().catch((error: unknown) => output.warn(errorText(error)));
  const history = new KeptHistory();
  const input = new HistorySearch(stdin, history.lines);
  const lines = createInterface({
    input,
    output: stdout,
    terminal: true,
    history: [...history.lines],
    historySize: 1000,
    removeHistoryDuplicates: true,
    completer: (line: string, done: (error: null, found: [string[], string]) => void) =>
      void completeLine(line, session).then((found) => done(null, found)),
  });
  input.serve(lines);
  let running: AbortController | null = null;
  lines.on("SIGINT", () => {
    if (running !== null) return running.abort(new Error("stopped"));
    // Like a Unix shell, discard the current line and show a new prompt.
    stdout.write("^C\n");
    lines.write(null, { ctrl: true, name: "e" });
    lines.write(null, { ctrl: true, name: "u" });
    lines.prompt();
  });
  shell.lendTerminal = (run) => lend(lines, stdin, run);
  const ask = (): void => {
    lines.setPrompt(output.paint("dim", shell.prompt));
    lines.prompt();
  };
  try {
    ask();
    for await (const line of lines) {
      history.add(line);
      running = new AbortController();
      input.isOn = false;
      await shell.runLine(line.trim(), running.signal);
      if (running.signal.aborted) stdout.write("^C\n");
      running = null;
      input.isOn = true;
      ask();
    }
    stdout.write("\n");
    await session.close();
  } finally {
    lines.close();
  }
}

/** Hands the terminal over to another program until that program finishes. */
async function lend(lines: Interface, stdin: ReadStream, run: () => Promise<void>): Promise<void> {
  lines.pause();
  stdin.setRawMode(false);
  try {
    await run();
  } finally {
    stdin.setRawMode(true);
    lines.resume();
  }
}
