import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { waitFor, type PollOptions } from "./poll.ts";

interface SpawnOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /**
   * Destination of the server's output:
   * - `"lines"` (default): collected in `lines`.
   * - `{ logFile }`: appended to the file.
   */
  readonly output?: "lines" | { readonly logFile: string };
  /** Kills the server if it is still running when this process exits. */
  readonly shouldKillOnExit?: boolean;
}

const tailLineCount = 20;

const childrenToKill = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of childrenToKill) child.kill("SIGKILL");
});

/** Writes settings in the format of zoo.cfg, except for those that are undefined. */
export function writeConfig(
  path: string,
  settings: Readonly<Record<string, string | number | boolean | undefined>>,
): void {
  const lines = Object.entries(settings)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => `${key}=${value}\n`);
  writeFileSync(path, lines.join(""));
}

/** A Zabra or ZooKeeper server in a child process. */
export class SpawnedServer {
  readonly child: ChildProcess;
  /** The lines of stdout and stderr, if `output` is `"lines"`. */
  readonly lines: string[] = [];
  readonly #commandLine: string;
  readonly #logFile: string | undefined;
  /** Resolves with the port from the "ready: serving" log line, or with null if the process exits first. */
  readonly #portPromise: Promise<number | null>;

  constructor(
    command: readonly string[],
    { cwd, env, output = "lines", shouldKillOnExit }: SpawnOptions = {},
  ) {
    const [file, ...args] = command;
    const logFile = output === "lines" ? undefined : output.logFile;
    const sink = logFile === undefined ? "pipe" : openSync(logFile, "a");
    const child = spawn(file, args, { cwd, env, stdio: ["ignore", sink, sink] });
    if (sink !== "pipe") closeSync(sink);
    this.child = child;
    this.#commandLine = command.join(" ");
    this.#logFile = logFile;
    if (shouldKillOnExit === true) childrenToKill.add(child);
    child.once("exit", () => childrenToKill.delete(child));
    this.#portPromise = new Promise((resolve) => {
      child.once("exit", () => resolve(null));
      for (const stream of [child.stdout, child.stderr]) {
        if (stream === null) continue;
        createInterface(stream).on("line", (line) => {
          this.lines.push(line);
          if (stream === child.stdout && line.includes('"ready: serving'))
            resolve((JSON.parse(line) as { port: number }).port);
        });
      }
    });
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Describes the exit code or the terminating signal. */
  get exitStatus(): string {
    return `exit code ${this.child.exitCode ?? this.child.signalCode}`;
  }

  /** Returns the last lines of the log file. If there is no log file, returns all collected output. */
  tail(): string {
    if (this.#logFile === undefined) return this.lines.join("\n");
    return readFileSync(this.#logFile, "utf8").split("\n").slice(-tailLineCount).join("\n");
  }

  /**
   * Waits for Zabra's "ready: serving" log line and returns the client port. Requires `output` to be
   * `"lines"`.
   */
  async waitForReadyLine(): Promise<number> {
    await this.waitForSpawn();
    const port = await this.#portPromise;
    if (port === null) throw this.#createStartError();
    return port;
  }

  /** Polls until `isReady` returns true. Throws if the process exits first. */
  async waitUntilReady(isReady: () => Promise<boolean>, options: PollOptions): Promise<void> {
    await this.waitForSpawn();
    const probe = (): Promise<boolean> => {
      if (!this.isRunning) throw this.#createStartError();
      return isReady();
    };
    await waitFor(() => `${this.#commandLine} did not become ready:\n${this.tail()}`, probe, options);
  }

  /**
   * Sends a signal and waits for the process to exit. Returns the exit code, or null if a signal killed the
   * process.
   *
   * @param killAfterMs If set, sends SIGKILL if the process is still running after this time.
   */
  async stop(signal: NodeJS.Signals = "SIGTERM", killAfterMs?: number): Promise<number | null> {
    if (!this.isRunning) return this.child.exitCode;
    const exitPromise = once(this.child, "exit");
    this.child.kill(signal);
    const timer =
      killAfterMs === undefined ? undefined : setTimeout(() => this.child.kill("SIGKILL"), killAfterMs);
    await exitPromise;
    clearTimeout(timer);
    return this.child.exitCode;
  }

  /**
   * Waits until the process has spawned. Rejects on a spawn error such as ENOENT, which Node emits
   * asynchronously.
   */
  async waitForSpawn(): Promise<void> {
    if (this.child.pid === undefined && this.isRunning) await once(this.child, "spawn");
  }

  #createStartError(): Error {
    return new Error(`${this.#commandLine} did not start (${this.exitStatus}):\n${this.tail()}`);
  }
}
