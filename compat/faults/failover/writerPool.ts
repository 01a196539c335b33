/*
 * Real clients that write continuously, in one process per library. A program's arguments are the number of
 * writes that a writer sends at once, and the pause between these batches in ms. Each writer has one session,
 * and is named by the path of its subtree. A program reads these commands from its standard input:
 *
 *   open <path> <timeout> <servers>   Connects to the servers in the given order, and keeps creating the
 *                                     sequential znodes <path>/writes/<number>-.
 *   watch <path> <child>              Watches the data and the children of <path>/watched, and the creation
 *                                     of <path>/watched/<child>. Prints `watching`.
 *   close <path>                      Finishes the batch and closes the session. Prints `closed`.
 *
 * For Curator and kazoo, `open` takes a mode as an optional last argument. A `busy` client also keeps
 * reading, and prints `read` or `readFailed <error>`. An `idle` client only sends pings. In both modes, kazoo
 * holds the lock <path>/lock. Curator always holds the LeaderLatch <path>/latch.
 *
 * Each line of output starts with the writer's path. The other events are `ok <number> <created path>`,
 * `failed <number> <error>`, `fired <kind of watch>`, `disconnected`, and `revoked` for a lost LeaderLatch.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { openSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { buildClientProgram } from "../clientPrograms.ts";
import { WriterHistory } from "./writerHistory.ts";

const sourcesByLibrary: Readonly<Record<string, readonly string[]>> = {
  curator: ["Writers.java", "../matrix/availability/CuratorClients.java"],
  kazoo: ["writers.py"],
  go: ["go/writers.go"],
  node: ["nodeWriters.ts"],
};

/** The command that starts each library's program. */
export type WriterCommands = Readonly<Record<string, readonly string[]>>;

export function buildWriters(libraries: readonly string[], directory: string): WriterCommands {
  const build = (library: string): readonly string[] => {
    if (!(library in sourcesByLibrary))
      throw new Error(`--libraries: unknown library ${library}; use ${Object.keys(sourcesByLibrary).join()}`);
    const sources = sourcesByLibrary[library].map((name) => join(import.meta.dirname, name));
    return buildClientProgram(library, sources, directory);
  };
  return Object.fromEntries(libraries.map((library) => [library, build(library)]));
}

export interface WriterOptions {
  readonly batchSize: number;
  readonly pauseMs: number;
  readonly sessionTimeoutMs: number;
}

export class WriterPool {
  readonly options: WriterOptions;
  readonly #processes = new Map<string, ChildProcess>();
  readonly #histories = new Map<string, WriterHistory>();
  #writerCount = 0;

  /** Each program's standard error goes to `<logDir>/<library>.log`. A program exits with this process. */
  constructor(commands: WriterCommands, options: WriterOptions, logDir: string) {
    this.options = options;
    for (const [library, [program, ...args]] of Object.entries(commands)) {
      const child = spawn(program, [...args, String(options.batchSize), String(options.pauseMs)], {
        stdio: ["pipe", "pipe", openSync(join(logDir, `${library}.log`), "w")],
      });
      child.once("exit", () => {
        throw new Error(`the ${library} program has exited; see ${join(logDir, `${library}.log`)}`);
      });
      if (child.stdout !== null) createInterface(child.stdout).on("line", (line) => this.#handleLine(line));
      this.#processes.set(library, child);
    }
  }

  get libraries(): string[] {
    return [...this.#processes.keys()];
  }

  /** Registers a writer, which starts with the command `open`. */
  add(library: string): WriterHistory {
    const writer = new WriterHistory(library, `/${library}-${++this.#writerCount}`, this.options.batchSize);
    this.#histories.set(writer.path, writer);
    return writer;
  }

  send(
    { library, path }: WriterHistory,
    command: "open" | "watch" | "close",
    ...args: readonly string[]
  ): void {
    this.#processes.get(library)?.stdin?.write(`${[command, path, ...args].join(" ")}\n`);
  }

  #handleLine(line: string): void {
    const [path, event, ...args] = line.split(" ");
    const writer = this.#histories.get(path);
    writer?.record(event, args, performance.now());
    if (writer?.isClosed) this.#histories.delete(path);
  }
}
