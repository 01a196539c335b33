import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { programWords } from "../../support/programWords.ts";

export type Line = Readonly<Record<string, string | number | undefined>>;

/** Runs `zabra observe` as a child process. */
export class Observer {
  readonly lines: Line[] = [];
  readonly ended: Promise<{ code: number | null; stderr: string }>;
  /** Resolves when the process first writes to standard error. */
  readonly complains: Promise<unknown>;
  readonly #child;
  readonly #output;

  /** @param more Options for the command, and optionally Node's `--max-old-space-size`. */
  constructor(address: string, folder: string, ...more: string[]) {
    const nodeOptions = more.filter((option) => option.startsWith("--max-old-space-size="));
    const options = more.filter((option) => !nodeOptions.includes(option));
    if (!options.includes("--admin-port")) options.push("--admin-port", "0");
    const words = ["observe", address, "--data-dir", folder, "--port", "0", ...options];
    const child = spawn(process.execPath, [...nodeOptions, ...programWords, ...words], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#child = child;
    this.#output = createInterface(child.stdout).on("line", (line) =>
      this.lines.push(JSON.parse(line) as Line),
    );
    let stderr = "";
    child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
    this.complains = once(child.stderr, "data");
    this.ended = once(child, "close").then(() => ({ code: child.exitCode, stderr }));
  }

  /** Resolves to the first output line that matches the predicate, waiting for it if necessary. */
  async line(passes: (line: Line) => boolean = () => true): Promise<Line> {
    const gone = this.ended.then(({ stderr }) => stderr);
    for (;;) {
      const found = this.lines.find(passes);
      if (found !== undefined) return found;
      const next = await Promise.race([once(this.#output, "line"), gone]);
      if (typeof next === "string" && !this.lines.some(passes)) throw new Error(`it has ended: ${next}`);
    }
  }

  stop(signal: NodeJS.Signals = "SIGTERM"): Observer["ended"] {
    this.#child.kill(signal);
    return this.ended;
  }
}

export const portOf = (address: Line[string]): number => Number(/:(\d+)\/?$/.exec(String(address))?.[1]);
