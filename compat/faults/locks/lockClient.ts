import { spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { buildClientProgram } from "../clientPrograms.ts";

const sourceByLibrary: Readonly<Record<string, string>> = {
  kazoo: "holder.py",
  curator: "Holder.java",
  go: "go/holder.go",
};

/** Builds a library's holder program, and returns the command that runs it. */
export function buildLockHolder(library: string, directory: string): readonly string[] {
  if (!(library in sourceByLibrary)) throw new Error(`unknown library ${library}`);
  return buildClientProgram(library, [join(import.meta.dirname, sourceByLibrary[library])], directory);
}

/** A running holder program and the events it has printed. */
export class LockClient {
  readonly name: string;
  readonly events: { readonly name: string; readonly timeMs: number }[] = [];
  readonly #process: ChildProcess;

  constructor(name: string, [program, ...args]: readonly string[]) {
    this.name = name;
    const child = spawn(program, args, { stdio: ["pipe", "pipe", "ignore"] });
    this.#process = child;
    createInterface(child.stdout).on("line", (line) => {
      if (/^(ready|suspended|resumed|taken)$/.test(line))
        this.events.push({ name: line, timeMs: performance.now() });
    });
  }

  /** Returns the time at which the event first occurred, or undefined if it has not occurred. */
  getEventTime(event: string): number | undefined {
    return this.events.find(({ name }) => name === event)?.timeMs;
  }

  stop(): void {
    this.#process.kill("SIGKILL");
  }
}
