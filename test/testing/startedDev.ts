import { spawn, type ChildProcess, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { request } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

const program = fileURLToPath(new URL("../../dist/bin/zabra.js", import.meta.url));

/** The line that `zabra dev` prints. */
interface Announced {
  readonly connectString: string;
  readonly control: string;
  readonly console: string;
  readonly servers: readonly { readonly id: number; readonly connectString: string }[];
}

/** A response from the control API. */
export interface Answer {
  readonly status: number;
  readonly body: unknown;
}

/** Runs the built `zabra dev` as a child process and calls it over HTTP, as a user with `curl` would. */
export class StartedDev {
  readonly process: ChildProcess;
  readonly at: Announced;
  /** Lines of standard output. */
  readonly lines: readonly string[];
  readonly errors: Promise<string>;

  private constructor(child: ChildProcess, lines: readonly string[], errors: Promise<string>) {
    this.process = child;
    this.at = JSON.parse(lines[0]) as Announced;
    this.lines = lines;
    this.errors = errors;
  }

  static async start(
    words: readonly string[] = [],
    stdin: "pipe" | "ignore" | number = "pipe",
  ): Promise<StartedDev> {
    const stdio: StdioOptions = [stdin, "pipe", "pipe"];
    const child = spawn(process.execPath, [program, "dev", ...words], { stdio });
    const { stdout, stderr } = child;
    if (stdout === null || stderr === null) throw new Error("the program has no output");
    const errors = text(stderr);
    const lines: string[] = [];
    const reader = createInterface(stdout).on("line", (line) => lines.push(line));
    await Promise.race([once(reader, "line"), once(reader, "close")]);
    if (lines.length === 0) throw new Error(`zabra dev has ended: ${await errors}`);
    return new StartedDev(child, lines, errors);
  }

  /** Resolves to the exit code or the terminating signal. */
  async ended(): Promise<number | string | null> {
    const { exitCode, signalCode } = this.process;
    if (exitCode !== null || signalCode !== null) return exitCode ?? signalCode;
    const [code, signal] = (await once(this.process, "exit")) as [number | null, string | null];
    return code ?? signal;
  }

  async kill(): Promise<void> {
    this.process.kill("SIGKILL");
    await this.ended();
  }

  /** Calls the control API. A non-string body is sent as JSON. */
  async call(
    method: string,
    path: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Answer> {
    const call = request(`${this.at.control}${path}`, { method, headers, agent: false });
    call.end(body === undefined || typeof body === "string" ? body : JSON.stringify(body));
    const [response] = await once(call, "response");
    return { status: response.statusCode, body: JSON.parse(await text(response)) };
  }

  /** Calls the control API and throws unless the call succeeds. */
  async ask(method: string, path: string, body?: unknown): Promise<unknown> {
    const answer = await this.call(method, path, body);
    if (answer.status !== 200) throw new Error(`${method} ${path}: ${JSON.stringify(answer)}`);
    return answer.body;
  }
}
