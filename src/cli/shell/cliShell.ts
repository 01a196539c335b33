import { ConnectionLossError, ZooKeeperError } from "../../client/zooKeeperErrors.ts";
import { asError } from "../../core/thrown.ts";
import { NoServerError } from "../connection/explainConnection.ts";
import { parseInt32, runCommand } from "./cliCommand.ts";
import { CliError, cliErrorOf, UncaughtError } from "./cliError.ts";
import { CommandEnd, type CliOutput } from "./cliOutput.ts";
import type { CliSession } from "./cliSession.ts";
import { ownCommands, shellHelp, loopUsages, zkCliCommands, zkCliHelp } from "./allCommands.ts";

/** Number of lines retained for `history` and `redo`. */
const historyMax = 1000;

/** Exit code of a command interrupted by Ctrl-C: 128 + SIGINT. */
const stoppedCode = 130;

/** Thrown to exit the shell. */
export class QuitError extends Error {}

/**
 * Runs shell commands, whether they are entered interactively, read from a script, or given on the command
 * line. Source: `ZooKeeperMain` in Apache ZooKeeper 3.9.
 */
export class CliShell {
  readonly session: CliSession;
  readonly output: CliOutput;
  readonly #lines = new Map<number, string>();
  /**
   * The last reported reason why no server accepted the session. It is printed once instead of for every
   * command.
   */
  #toldReason = "";
  /** The number of the next command line. */
  commandCount = 0;
  /** The exit code of the last command, which becomes the process exit code. */
  exitCode = 0;

  /** Passed to commands in `CommandContext`. The interactive terminal overrides it. */
  lendTerminal: (run: () => Promise<void>) => Promise<void> = (run) => run();

  constructor(session: CliSession, output: CliOutput) {
    this.session = session;
    this.output = output;
  }

  get prompt(): string {
    return `[zk: ${this.session.server}(${this.session.javaState}) ${this.commandCount}] `;
  }

  /** Runs a line, unless it is empty. Rejects with a `QuitError` after `quit`. */
  async runLine(line: string, signal: AbortSignal): Promise<void> {
    if (line === "") return;
    this.#lines.set(this.commandCount, line);
    this.#lines.delete(this.commandCount - historyMax);
    await this.run(splitLine(line), signal);
    this.commandCount++;
  }

  /** Runs a command, sets `exitCode`, and prints any error. */
  async run(words: readonly string[], signal: AbortSignal): Promise<void> {
    try {
      await untilAborted(this.#process(words, signal), signal);
      this.exitCode = 0;
    } catch (thrown) {
      if (signal.aborted) {
        this.exitCode = stoppedCode;
        return;
      }
      if (thrown instanceof CommandEnd) {
        this.exitCode = thrown.exitCode;
        return;
      }
      const error = cliErrorOf(this.output.isPerson ? thrown : this.#withPath(thrown, words));
      if (!(error instanceof CliError)) throw error;
      this.exitCode = error.exitCode;
      this.output.warn(this.output.isPerson ? error.sentence : error.message);
      if (error instanceof UncaughtError && !this.output.isPerson) throw new QuitError();
    }
  }

  /**
   * Adds the command's path to a connection error, as the Java client does when no server is reachable.
   * Prints the underlying reason first.
   */
  #withPath(thrown: unknown, words: readonly string[]): unknown {
    if (!(thrown instanceof ConnectionLossError) || thrown.path !== "") return thrown;
    if (thrown instanceof NoServerError) {
      if (thrown.isMisspelt) return new CliError(thrown.message);
      if (thrown.message !== this.#toldReason) this.output.warn(thrown.message);
      this.#toldReason = thrown.message;
    }
    return new ConnectionLossError(words.find((word) => word.startsWith("/")) ?? "");
  }

  async #process([name, ...args]: readonly string[], signal: AbortSignal): Promise<void> {
    if (this.output.isPerson && name === "help") return this.output.line(shellHelp());
    if (name === "exit") return this.#control("quit", [], signal);
    const command = zkCliCommands.get(name) ?? ownCommands.get(name);
    if (command === undefined && !Object.hasOwn(loopUsages, name)) {
      if (!this.output.isPerson) this.output.warn(zkCliHelp());
      throw new CliError(`Command not found: Command not found ${name}`, {
        exitCode: 127,
        sentence: `there is no command ${name}; write help for a list`,
      });
    }
    if (command === undefined) await this.#control(name, args, signal);
    else if (!this.session.isAlive) this.output.line("Not connected");
    else {
      const [session, output, lendTerminal] = [this.session, this.output, this.lendTerminal];
      await runCommand(name, command, args, { session, output, signal, lendTerminal });
    }
  }

  /** Runs a command that controls the shell itself. */
  async #control(name: string, [arg]: readonly string[], signal: AbortSignal): Promise<void> {
    switch (name) {
      case "quit":
        await this.session.close();
        throw new QuitError();
      case "redo":
        if (arg !== undefined) await this.#redo(parseInt32(arg), signal);
        return;
      case "history":
        for (let i = Math.max(0, this.commandCount - 10); i <= this.commandCount; i++)
          this.output.line(`${i} - ${this.#lines.get(i) ?? null}`);
        return;
      case "printwatches":
        if (arg === undefined)
          this.output.line(`printwatches is ${this.session.watches.isPrinting ? "on" : "off"}`);
        else if (this.output.isPerson && arg !== "on" && arg !== "off")
          throw new CliError(`printwatches takes on or off, not ${arg}`);
        else this.session.watches.isPrinting = arg === "on";
        return;
      default:
        await this.session.connect(arg ?? this.session.server);
        // zkCli does not wait for the connection, so its next prompt may show CONNECTING.
        await this.session.client().catch((error: unknown) => {
          if (!(error instanceof ZooKeeperError)) throw error;
          if (this.output.isPerson) this.output.warn(error.message);
        });
    }
  }

  async #redo(index: number, signal: AbortSignal): Promise<void> {
    const line = this.#lines.get(index);
    if (index >= this.commandCount || line === undefined) throw new CliError("Command index out of range");
    const words = splitLine(line);
    if (words[0] === "redo") throw new CliError("No redoing redos");
    this.#lines.set(this.commandCount, line);
    await this.run(words, signal);
  }
}

/** Waits for the promise, but rejects as soon as the signal is aborted. */
async function untilAborted(running: Promise<void>, signal: AbortSignal): Promise<void> {
  // An interrupted command may still reject later.
  running.catch(() => {});
  let stop = (): void => {};
  const stopped = new Promise<never>((_, reject) => (stop = () => reject(asError(signal.reason))));
  signal.addEventListener("abort", stop, { once: true });
  try {
    await Promise.race([running, stopped]);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

/**
 * Splits a line into arguments as `ZooKeeperMain` does: quotes preserve whitespace, and there are no escape
 * sequences.
 */
export function splitLine(line: string): string[] {
  const blank = "[ \\t\\n\\v\\f\\r]";
  const word = new RegExp(`${blank}*([^"'][^ \\t\\n\\v\\f\\r]*|"[^"]*"|'[^']*')${blank}*`, "g");
  return Array.from(line.matchAll(word), ([, found]) =>
    /^(["']).*\1$/s.test(found) && found.length > 1 ? found.slice(1, -1) : found,
  );
}
