import { withAbort } from "../../client/abort.ts";
import { ConnectionLossError, ZooKeeperError } from "../../client/errors.ts";
import { NoServerError } from "../connection/openConnection.ts";
import { copyMoveCommands, interactiveCommands, searchCommands } from "./additionalCommands.ts";
import { parseInt32, runCommand, splitLine, type ShellCommand } from "./commandParser.ts";
import { duCommand } from "./duCommand.ts";
import { CliError, toCliError, UncaughtError } from "./errors.ts";
import { CommandExit, type ShellOutput } from "./output.ts";
import { quotaCommands } from "./quotaCommands.ts";
import { configCommands } from "./reconfigCommands.ts";
import type { ShellSession } from "./session.ts";
import { aclCommands, sessionCommands, znodeCommands } from "./zkCliCommands.ts";

/** The zkCli 3.9 commands that need a session, keyed by name. */
export const zkCliCommands: ReadonlyMap<string, ShellCommand> = new Map(
  Object.entries({
    ...znodeCommands,
    ...aclCommands,
    ...quotaCommands,
    ...sessionCommands,
    ...configCommands,
  }),
);

/** The commands that control the shell itself, with their usage strings. */
const builtinUsages: Readonly<Record<string, string>> = {
  connect: "host:port",
  history: "",
  redo: "cmdno",
  printwatches: "on|off",
  quit: "",
};

/** Returns zkCli's help text verbatim. It is printed to stderr. */
function formatZkCliHelp(): string {
  const usages = [...zkCliCommands].map(([name, { usage }]) => [name, usage]);
  const lines = [...usages, ...Object.entries(builtinUsages)].map(([name, usage]) => `\t${name} ${usage}`);
  return ["ZooKeeper -server host:port -client-configuration properties-file cmd args", ...lines.sort()].join(
    "\n",
  );
}

/** The commands that zkCli does not have, keyed by name. */
export const extraCommands: ReadonlyMap<string, ShellCommand> = new Map(
  Object.entries({ ...searchCommands, du: duCommand, ...copyMoveCommands, ...interactiveCommands }),
);

/** Returns the names of all commands, for interactive use. */
export function getCommandNames(): string[] {
  return [
    ...zkCliCommands.keys(),
    ...Object.keys(builtinUsages),
    ...extraCommands.keys(),
    "exit",
    "help",
  ].sort();
}

/** Returns the interactive help, which lists the zkCli commands first and then the additional ones. */
function formatShellHelp(): string {
  const formatUsages = (commands: Iterable<readonly [string, string]>): string =>
    [...commands]
      .map(([name, usage]) => `  ${name} ${usage}`.trimEnd())
      .sort()
      .join("\n");
  const getUsages = (commands: ReadonlyMap<string, ShellCommand>): [string, string][] =>
    [...commands].map(([name, { usage }]) => [name, usage]);
  return [
    "zkCli commands:",
    formatUsages([...getUsages(zkCliCommands), ...Object.entries(builtinUsages)]),
    "",
    "Additional commands:",
    formatUsages([...getUsages(extraCommands), ["exit", ""], ["help", ""]]),
    "",
    "Tab completes commands, options and paths. Ctrl-R searches the history. Ctrl-C interrupts a " +
      "command, and Ctrl-D exits the shell.",
  ].join("\n");
}

/** Number of lines retained for `history` and `redo`. */
const maxHistory = 1000;

/** Exit code of a command interrupted by Ctrl-C: 128 + SIGINT. */
const interruptedExitCode = 130;

/** Thrown to exit the shell. */
export class QuitError extends Error {}

/**
 * Runs shell commands, whether they are entered interactively, read from a script, or given on the command
 * line. Source: `ZooKeeperMain` in Apache ZooKeeper 3.9.
 */
export class ShellInterpreter {
  readonly session: ShellSession;
  readonly output: ShellOutput;
  readonly #history = new Map<number, string>();
  /** The last connection failure that was printed, so that it is not repeated for every command. */
  #lastReportedReason = "";
  /** The history index of the next command, which the prompt displays. */
  commandCount = 0;
  /** The exit code of the last command, which becomes the process exit code. */
  exitCode = 0;

  /** See `CommandContext.withExclusiveTerminal`. The interactive REPL replaces this default. */
  withExclusiveTerminal: (run: () => Promise<void>) => Promise<void> = (run) => run();

  constructor(session: ShellSession, output: ShellOutput) {
    this.session = session;
    this.output = output;
  }

  get prompt(): string {
    return `[zk: ${this.session.connectString}(${this.session.javaState}) ${this.commandCount}] `;
  }

  /** Runs a line, unless it is blank. Rejects with a `QuitError` after `quit`. */
  async runLine(line: string, signal: AbortSignal): Promise<void> {
    if (line.trim() === "") return;
    this.#history.set(this.commandCount, line);
    this.#history.delete(this.commandCount - maxHistory);
    await this.run(splitLine(line), signal);
    this.commandCount++;
  }

  /** Runs a command, sets `exitCode`, and prints any error. */
  async run(tokens: readonly string[], signal: AbortSignal): Promise<void> {
    try {
      await withAbort(this.#dispatch(tokens, signal), signal);
      this.exitCode = 0;
    } catch (cause) {
      if (signal.aborted) {
        this.exitCode = interruptedExitCode;
        return;
      }
      if (cause instanceof CommandExit) {
        this.exitCode = cause.exitCode;
        return;
      }
      const error = toCliError(this.output.isInteractive ? cause : this.#addPathToError(cause, tokens));
      if (!(error instanceof CliError)) throw error;
      this.exitCode = error.exitCode;
      this.output.warn(this.output.isInteractive ? error.interactiveMessage : error.message);
      if (error instanceof UncaughtError && !this.output.isInteractive) throw new QuitError();
    }
  }

  /**
   * Adds the command's path to a connection error, as the Java client does when no server is reachable. Also
   * prints the underlying reason, unless it was the last reason printed.
   */
  #addPathToError(cause: unknown, tokens: readonly string[]): unknown {
    if (!(cause instanceof ConnectionLossError) || cause.path !== "") return cause;
    if (cause instanceof NoServerError) {
      if (cause.isUnknownHost) return new CliError(cause.message);
      if (cause.message !== this.#lastReportedReason) this.output.warn(cause.message);
      this.#lastReportedReason = cause.message;
    }
    return new ConnectionLossError(tokens.find((token) => token.startsWith("/")) ?? "");
  }

  async #dispatch([name, ...args]: readonly string[], signal: AbortSignal): Promise<void> {
    if (this.output.isInteractive && name === "help") return this.output.printLine(formatShellHelp());
    if (name === "exit") return this.#runBuiltin("quit", [], signal);
    const command = zkCliCommands.get(name) ?? extraCommands.get(name);
    if (command === undefined && !Object.hasOwn(builtinUsages, name)) {
      if (!this.output.isInteractive) this.output.warn(formatZkCliHelp());
      throw new CliError(`Command not found: Command not found ${name}`, {
        exitCode: 127,
        interactiveMessage: `unknown command ${name}; run help to list the commands`,
      });
    }
    if (command === undefined) await this.#runBuiltin(name, args, signal);
    else if (!this.session.isAlive) this.output.printLine("Not connected");
    else {
      const { session, output, withExclusiveTerminal } = this;
      await runCommand(name, command, args, { session, output, signal, withExclusiveTerminal });
    }
  }

  /** Runs a command that controls the shell itself. */
  async #runBuiltin(name: string, [arg]: readonly string[], signal: AbortSignal): Promise<void> {
    switch (name) {
      case "quit":
        await this.session.close();
        throw new QuitError();
      case "redo":
        if (arg !== undefined) await this.#redo(parseInt32(arg), signal);
        return;
      case "history":
        for (let i = Math.max(0, this.commandCount - 10); i <= this.commandCount; i++)
          this.output.printLine(`${i} - ${this.#history.get(i) ?? null}`);
        return;
      case "printwatches":
        if (arg === undefined)
          this.output.printLine(`printwatches is ${this.session.watches.shouldPrintEvents ? "on" : "off"}`);
        else if (this.output.isInteractive && arg !== "on" && arg !== "off")
          throw new CliError(`invalid argument ${arg} for printwatches; expected on or off`);
        else this.session.watches.shouldPrintEvents = arg === "on";
        return;
      default:
        await this.session.connect(arg ?? this.session.connectString);
        // Wait for the connection. zkCli does not wait, so its next prompt may show CONNECTING.
        await this.session.getClient().catch((error: unknown) => {
          if (!(error instanceof ZooKeeperError)) throw error;
          if (this.output.isInteractive) this.output.warn(error.message);
        });
    }
  }

  async #redo(index: number, signal: AbortSignal): Promise<void> {
    const line = this.#history.get(index);
    if (index >= this.commandCount || line === undefined) throw new CliError("Command index out of range");
    const tokens = splitLine(line);
    if (tokens[0] === "redo") throw new CliError("No redoing redos");
    this.#history.set(this.commandCount, line);
    await this.run(tokens, signal);
  }
}
