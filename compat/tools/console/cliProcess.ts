import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { zabraBin } from "../../harness/paths.ts";

/** Path of a single-executable build to test instead of dist/bin/zabra.js. */
const singleExecutable = process.env["SINGLE_FILE"];
const zabraCommand = singleExecutable === undefined ? [process.execPath, zabraBin] : [singleExecutable];

/**
 * A child process and its output.
 * Unlike `SpawnedServer`, this class keeps stdin open and keeps stdout separate from stderr.
 */
export class CliProcess {
  /** Resolves with the first line of stdout, or with "" if the process exits without printing one. */
  readonly firstLine: Promise<string>;
  readonly exited: Promise<unknown>;
  stderr = "";
  readonly #child: ChildProcessWithoutNullStreams;

  constructor([file, ...args]: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.#child = spawn(file, args, { env: { ...process.env, ...env } });
    this.exited = once(this.#child, "close");
    this.#child.stderr.on("data", (chunk) => (this.stderr += chunk));
    const line = once(createInterface(this.#child.stdout), "line").then(([text]) => String(text));
    this.firstLine = Promise.race([line, this.exited.then(() => "")]);
  }

  static spawnZabra(...args: string[]): CliProcess {
    return new CliProcess([...zabraCommand, ...args]);
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.exited;
  }
}
