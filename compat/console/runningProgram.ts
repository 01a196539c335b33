import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const program = fileURLToPath(new URL("../../dist/bin/zabra.js", import.meta.url));
/** SINGLE_FILE names the single file in place of the built program. */
const singleFile = process.env["SINGLE_FILE"];
const zabra = singleFile === undefined ? [process.execPath, program] : [singleFile];

/** A program in a process of its own, and what it prints. */
export class RunningProgram {
  /** Resolves with its first line, or with "" if it ends without one. */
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
