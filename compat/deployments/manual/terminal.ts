import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { runScript } from "./shell.ts";

const timeoutMs = 60_000;

/** A command that runs until the reader stops it. */
interface ForegroundCommand {
  readonly pattern: RegExp;
  /** Output that signals readiness. */
  readonly readyPattern: RegExp;
  /** Whether the command listens on port 2181, so that it replaces the previous command that did. */
  readonly usesDefaultPort: boolean;
}

const ensembleReadyPattern = /(?:^\d +\d+ +(?:leader|follower) .*\n){3}/m;
/** The first matching entry applies. */
const foregroundCommands: readonly ForegroundCommand[] = [
  { pattern: / ensemble 3 --port /, readyPattern: ensembleReadyPattern, usesDefaultPort: false },
  { pattern: / ensemble 3\b/, readyPattern: ensembleReadyPattern, usesDefaultPort: true },
  { pattern: /^zabra console /, readyPattern: /^console: http:/m, usesDefaultPort: false },
  { pattern: /^zabra observe /, readyPattern: /"state":"ok"/, usesDefaultPort: false },
  {
    pattern: /^npm start\b|^zabra (?:zoo\.cfg$|--host )/,
    readyPattern: /ready: serving clients/,
    usesDefaultPort: true,
  },
];

interface RunningCommand {
  readonly text: string;
  readonly child: ChildProcess;
  readonly usesDefaultPort: boolean;
}

export function isForegroundCommand(text: string): boolean {
  return foregroundCommands.some(({ pattern }) => pattern.test(text));
}

/**
 * Runs commands as a reader would in one directory. Shell variables carry over to later commands, and
 * foreground commands keep running, as if each had its own terminal window.
 */
export class Terminal {
  readonly cwd: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #assignments: string[] = [];
  #running: RunningCommand[] = [];

  constructor(cwd: string, env: NodeJS.ProcessEnv) {
    this.cwd = cwd;
    this.#env = env;
  }

  /**
   * Resolves with the command's output when the command has finished or, for a foreground command, is ready.
   */
  async run(text: string): Promise<string> {
    const foregroundCommand = foregroundCommands.find(({ pattern }) => pattern.test(text));
    if (foregroundCommand !== undefined) return this.#start(text, foregroundCommand);
    const script = [...this.#assignments, text].join("\n");
    const output = await runScript(script, { cwd: this.cwd, env: this.#env });
    if (/^[a-z]\w*=/.test(text)) this.#assignments.push(text);
    return output;
  }

  /** Stops all foreground commands, newest first. Rejects unless each exits with code 0. */
  close(): Promise<void> {
    return this.#stop(this.#running);
  }

  async #start(text: string, { readyPattern, usesDefaultPort }: ForegroundCommand): Promise<string> {
    if (usesDefaultPort) await this.#stop(this.#running.filter((command) => command.usesDefaultPort));
    const child = spawn("bash", ["--norc", "-c", `exec ${text}`], {
      cwd: this.cwd,
      env: this.#env,
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#running.push({ text, child, usesDefaultPort });
    const timer = setTimeout(() => child.kill("SIGTERM"), timeoutMs);
    let output = "";
    return new Promise<string>((resolve, reject) => {
      const onData = (chunk: Buffer): void => {
        output += String(chunk);
        if (readyPattern.test(output)) resolve(output);
      };
      child.stdout.on("data", onData);
      child.stderr.on("data", onData);
      child.on("close", (code) => reject(new Error(`exited with code ${code}: ${output}`)));
    }).finally(() => clearTimeout(timer));
  }

  async #stop(commands: readonly RunningCommand[]): Promise<void> {
    this.#running = this.#running.filter((command) => !commands.includes(command));
    const failures: string[] = [];
    for (const { text, child } of commands.toReversed()) {
      if (child.exitCode !== null || child.signalCode !== null) {
        failures.push(`${text} exited before it was stopped`);
        continue;
      }
      const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs);
      child.kill("SIGTERM");
      const [code] = (await once(child, "exit")) as [number | null];
      clearTimeout(timer);
      if (code !== 0) failures.push(`${text} exited with code ${code}`);
    }
    if (failures.length > 0) throw new Error(failures.join("; "));
  }
}
