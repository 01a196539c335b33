import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { connectClient } from "../../test/client/nodeClient.ts";

const msMax = 60_000;

/** A server process, started by an arbitrary command the way a user would start it. */
export class StartedProgram {
  readonly port: number;
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;

  private constructor(child: ChildProcessByStdio<null, Readable, Readable>, port: number) {
    this.#child = child;
    this.port = port;
  }

  /** Resolves once the server logs that it is ready. Rejects with the server's output if it exits first. */
  static async start(
    command: readonly string[],
    options: { readonly cwd: string; readonly env?: NodeJS.ProcessEnv },
  ): Promise<StartedProgram> {
    const [name, ...words] = command;
    const child = spawn(name, words, { ...options, stdio: ["ignore", "pipe", "pipe"] });
    // Do not leave the server running if a check fails.
    const kill = (): void => void child.kill("SIGKILL");
    process.once("exit", kill);
    child.once("exit", () => process.off("exit", kill));
    const said: string[] = [];
    const late = setTimeout(() => child.kill("SIGKILL"), msMax);
    const ready = new Promise<number>((found, failed) => {
      createInterface(child.stderr).on("line", (line) => said.push(line));
      createInterface(child.stdout).on("line", (line) => {
        said.push(line);
        if (line.includes('"ready: serving')) found((JSON.parse(line) as { port: number }).port);
      });
      child.once("error", failed);
      child.once("exit", (code) =>
        failed(new Error(`${command.join(" ")} ended with ${code}: ${said.join("\n")}`)),
      );
    });
    try {
      return new StartedProgram(child, await ready);
    } finally {
      clearTimeout(late);
    }
  }

  /** Creates a znode. */
  async write(path: string, data: string): Promise<void> {
    const client = await connectClient(`127.0.0.1:${this.port}`);
    await client.create(path, data);
    await client.close();
  }

  async read(path: string): Promise<string> {
    const client = await connectClient(`127.0.0.1:${this.port}`);
    const { data } = await client.getData(path);
    await client.close();
    return data;
  }

  /**
   * Stops the server with SIGTERM, as an operator would. Returns the exit code, or null if the process had to
   * be killed.
   */
  async stop(): Promise<number | null> {
    const exit = once(this.#child, "exit");
    const late = setTimeout(() => this.#child.kill("SIGKILL"), msMax);
    this.#child.kill("SIGTERM");
    await exit;
    clearTimeout(late);
    return this.#child.exitCode;
  }
}
