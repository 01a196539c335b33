import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { zabraArgs } from "../../harness/zabraCommand.ts";

export type OutputLine = Readonly<Record<string, string | number | undefined>>;

/**
 * Runs `zabra observe` as a child process.
 * Unlike `SpawnedServer`, this class requires every stdout line to be JSON and collects stderr separately.
 */
export class ObserverProcess {
  readonly lines: OutputLine[] = [];
  readonly exited: Promise<{ code: number | null; stderr: string }>;
  /** Resolves when the process first writes to standard error. */
  readonly firstStderrOutput: Promise<unknown>;
  readonly #child;
  readonly #stdoutReader;

  /**
   * @param extraArgs Options for `zabra observe`. A `--max-old-space-size` option is passed to Node instead.
   */
  constructor(address: string, dataDir: string, ...extraArgs: string[]) {
    const nodeOptions = extraArgs.filter((option) => option.startsWith("--max-old-space-size="));
    const options = extraArgs.filter((option) => !nodeOptions.includes(option));
    if (!options.includes("--admin-port")) options.push("--admin-port", "0");
    const args = ["observe", address, "--data-dir", dataDir, "--port", "0", ...options];
    const child = spawn(process.execPath, [...nodeOptions, ...zabraArgs, ...args], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#child = child;
    this.#stdoutReader = createInterface(child.stdout).on("line", (line) =>
      this.lines.push(JSON.parse(line) as OutputLine),
    );
    let stderr = "";
    child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
    this.firstStderrOutput = once(child.stderr, "data");
    this.exited = once(child, "close").then(() => ({ code: child.exitCode, stderr }));
  }

  /** Resolves to the first output line that matches the predicate, waiting for it if necessary. */
  async waitForLine(predicate: (line: OutputLine) => boolean = () => true): Promise<OutputLine> {
    const stderrOnExit = this.exited.then(({ stderr }) => stderr);
    for (;;) {
      const match = this.lines.find(predicate);
      if (match !== undefined) return match;
      const lineOrStderr = await Promise.race([once(this.#stdoutReader, "line"), stderrOnExit]);
      if (typeof lineOrStderr === "string" && !this.lines.some(predicate))
        throw new Error(`the observer exited before printing a matching line: ${lineOrStderr}`);
    }
  }

  stop(signal: NodeJS.Signals = "SIGTERM"): ObserverProcess["exited"] {
    this.#child.kill(signal);
    return this.exited;
  }
}

export const parsePort = (address: OutputLine[string]): number =>
  Number(/:(\d+)\/?$/.exec(String(address))?.[1]);
