import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import type { MemoryGroup } from "./memoryGroup.ts";
import { programWords } from "./programWords.ts";

/** Resource limits for the process. An omitted field means no limit. */
export interface ProgramLimits {
  /** Maximum number of open files. */
  readonly files?: number;
  /** JavaScript heap limit in MB. */
  readonly heap?: number;
  /** Java options, passed as SERVER_JVMFLAGS. */
  readonly java?: string;
  /** A cgroup that limits the memory of the whole process. */
  readonly group?: MemoryGroup;
}

/** Runs the server as a child process with low resource limits, and captures its log. */
export class LimitedProgram {
  readonly lines: string[] = [];
  /** Resolves to the client port. Rejects if the process exits before it starts serving. */
  readonly ready: Promise<number>;
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;

  /** @param words Command-line arguments. */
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

  /** Suspends the process until it is killed with SIGKILL. */
  pause(): void {
    this.#child.kill("SIGSTOP");
  }

  /**
   * Stops the process, by default with SIGTERM. Returns the exit code, or null if the signal killed the
   * process.
   */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> {
    if (!this.isRunning) return this.#child.exitCode;
    this.#child.kill(signal);
    await once(this.#child, "exit");
    return this.#child.exitCode;
  }
}
