import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";

const scriptDir = import.meta.dirname;

/**
 * Installs or compiles the dependencies of a library's holder program, and returns the command that runs it.
 */
export function buildLockHolder(library: string, directory: string): readonly string[] {
  const run = (program: string, args: readonly string[], cwd = scriptDir): string =>
    execFileSync(program, args, { cwd, encoding: "utf8" }).trim();
  switch (library) {
    case "kazoo":
      return [join(run("../../clients/python/environment", []), "bin/python"), join(scriptDir, "holder.py")];
    case "curator": {
      const jars = `${run("../../clients/curator/suite", ["--jars"])}/*`;
      run("javac", ["-cp", jars, "-d", directory, "Holder.java"]);
      const jvmFlags = ["-XX:TieredStopAtLevel=1", "-Dzookeeper.sasl.client=false"];
      return ["java", ...jvmFlags, "-cp", `${directory}:${jars}`, "Holder"];
    }
    case "go":
      // Build in the Go test suite's module, which pins the library version.
      run(
        "go",
        ["build", "-o", join(directory, "holder"), join(scriptDir, "go/holder.go")],
        join(scriptDir, "../../clients/go"),
      );
      return [join(directory, "holder")];
    default:
      throw new Error(`unknown library ${library}`);
  }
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
