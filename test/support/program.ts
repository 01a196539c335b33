import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import type { MemoryGroup } from "./memoryGroup.ts";
import { programWords } from "./programWords.ts";

/** What a program may use of the system; all that it has if absent. */
export interface ProgramLimits {
  /** Open files. */
  readonly files?: number;
  /** MB of JavaScript's heap. */
  readonly heap?: number;
  /** Options of Java, as in SERVER_JVMFLAGS. */
  readonly java?: string;
  /** The memory of the whole process. */
  readonly group?: MemoryGroup;
}

/** The server as a process of its own, with low limits; and what it has logged. */
export class LimitedProgram {
  readonly lines: string[] = [];
  /** The client port. Rejects if the process ends before it serves anybody. */
  readonly ready: Promise<number>;
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;

  /** @param words Of its command line. */
  constructor(words: readonly string[], { files, heap, java = "", group }: ProgramLimits) {
    const node = heap === undefined ? [] : [`--max-old-space-size=${heap}`];
    const command = [process.execPath, ...node, ...programWords, ...words];
    const enter = group === undefined ? "" : `echo $$ > '${group.processesFile}' && `;
    const limit = files === undefined ? enter : `${enter}ulimit -n ${files} && `;
    // Only a POSIX shell can apply these two limits.
    if (limit !== "") command.unshift("/bin/sh", "-c", `${limit}exec "$@"`, "sh");
    this.#child = spawn(command[0], command.slice(1), {
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, SERVER_JVMFLAGS: java },
    });
    this.ready = new Promise((found, failed) => {
      createInterface(this.#child.stderr).on("line", (line) => this.lines.push(line));
      createInterface(this.#child.stdout).on("line", (line) => {
        this.lines.push(line);
        if (line.includes('"ready: serving')) found((JSON.parse(line) as { port: number }).port);
      });
      this.#child.once("exit", () => failed(new Error(`the server has ended:\n${this.lines.join("\n")}`)));
    });
    this.ready.catch(() => undefined);
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Makes it stand still, until SIGKILL ends it. */
  pause(): void {
    this.#child.kill("SIGSTOP");
  }

  /** Ends it, by default as an operator does; answers the exit code, null after a signal that ends it at once. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> {
    if (!this.isRunning) return this.#child.exitCode;
    this.#child.kill(signal);
    await once(this.#child, "exit");
    return this.#child.exitCode;
  }
}
