import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const program = fileURLToPath(new URL("../../dist/bin/zabra.js", import.meta.url));
/** Set SINGLE_FILE to the path of the single executable to test it instead of the regular build. */
const singleFile = process.env["SINGLE_FILE"];
const zabra = singleFile === undefined ? [process.execPath, program] : [singleFile];

/** A child process and its output. */
export class RunningProgram {
  /** Resolves with the first line of stdout, or with "" if the process exits without printing one. */
  readonly firstLine: Promise<string>;
  readonly ended: Promise<unknown>;
  stderr = "";
  readonly #child: ChildProcessWithoutNullStreams;

  constructor([file, ...words]: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.#child = spawn(file, words, { env: { ...process.env, ...env } });
    this.ended = once(this.#child, "close");
    this.#child.stderr.on("data", (chunk) => (this.stderr += chunk));
    const line = once(createInterface(this.#child.stdout), "line").then(([text]) => String(text));
    this.firstLine = Promise.race([line, this.ended.then(() => "")]);
  }

  static zabra(...words: string[]): RunningProgram {
    return new RunningProgram([...zabra, ...words]);
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.ended;
  }
}
