import { spawn, type ChildProcess } from "node:child_process";
import { appendFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { freePort } from "../../test/support/freePorts.ts";
import { compareNodes, oneHistory } from "../diff/endState.ts";
import { dumpTree } from "../folders/dumpTree.ts";
import { zxidAt, type Production } from "./production.ts";
import { afterwards, newFolder, require, requireEqual, until } from "./scene.ts";

export const program =
  process.env["ZABRA_PROGRAM"] ?? fileURLToPath(new URL("../../dist/bin/zabra.js", import.meta.url));

/** A parsed line of stdout. A line that is not a JSON object has only a `notJson` property. */
export type Line = Readonly<Record<string, unknown>>;

export interface Start {
  readonly dataDir?: string;
  readonly words?: readonly string[];
  /** If true, no data directory or port options are passed. */
  readonly isBare?: boolean;
}

/** A `zabra observe` process, tested as a black box. */
export class Observer {
  readonly lines: Line[] = [];
  readonly dataDir: string;
  /** The process's working directory. */
  readonly folder = newFolder("observer");
  stderr = "";
  /** The exit code or signal. It is set once the process has exited and its output streams have closed. */
  exit: number | string | undefined;
  readonly #process: ChildProcess;
  readonly #seen = new Set<number>();

  private constructor(words: readonly string[], dataDir?: string) {
    this.dataDir = dataDir ?? join(this.folder, "zabra-observe");
    const named = dataDir === undefined ? [] : ["--data-dir", dataDir];
    // Start a new process session, so that child processes can still be found after their parent exits.
    const child = spawn(process.execPath, [program, "observe", ...words, ...named], {
      cwd: this.folder,
      detached: true,
    });
    this.#process = child;
    const log = `${this.folder}.log`;
    createInterface(child.stdout).on("line", (line) => {
      appendFileSync(log, `${line}\n`);
      this.lines.push(parsed(line));
    });
    child.stderr.on("data", (chunk: Buffer) => {
      appendFileSync(log, chunk);
      this.stderr += chunk.toString();
    });
    child.on("close", (code, signal) => (this.exit = code ?? signal ?? "unknown"));
    afterwards(async () => {
      for (const pid of this.processes()) signal(pid, "SIGKILL");
      await this.gone();
    });
  }

  static async spawn(addresses: string, { dataDir, words = [], isBare }: Start = {}): Promise<Observer> {
    const ports = isBare === true ? [] : ["--port", await freePort(), "--admin-port", await freePort()];
    return new Observer([addresses, ...ports.map(String), ...words], dataDir);
  }

  /** Starts an observer and resolves when it prints its first line, which means that its tree is complete. */
  static async start(addresses: string, start: Start = {}): Promise<Observer> {
    const observer = await Observer.spawn(addresses, start);
    await observer.line("the first line", (line) => "connectString" in line);
    return observer;
  }

  /** PID of the main process, which the user starts and which holds the connections. */
  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** PID of the watchdog process. */
  get watcherPid(): number {
    const others = this.processes().filter((pid) => pid !== this.pid);
    require(others.length === 1, `the command has ${others.length} further processes, not one`);
    return others[0];
  }

  get first(): Line {
    return this.lines.find((line) => "connectString" in line) ?? {};
  }

  get port(): number {
    return Number(String(this.first["connectString"]).split(":")[1]);
  }

  get console(): string {
    return String(this.first["console"]);
  }

  get story(): string {
    const lines = this.lines.slice(-4).map((line) => JSON.stringify(line));
    return [`exit: ${this.exit ?? "none"}`, ...lines, this.stderr.slice(-1200)].join("\n     ");
  }

  /** Returns the PIDs of the command's processes that are still running. */
  processes(): number[] {
    const found: number[] = [];
    for (const pid of readdirSync("/proc").map(Number).filter(Number.isInteger)) {
      const [state, parent, , session] = statOf(pid);
      const isOwn = Number(parent) === this.pid || Number(session) === this.pid;
      if (state !== undefined && state !== "Z" && (isOwn || this.#seen.has(Number(session)))) found.push(pid);
    }
    for (const pid of found) this.#seen.add(pid);
    return found;
  }

  /**
   * Waits for the first matching line at or after index `from`. Throws if the command exits without printing
   * one.
   */
  async line(what: string, fits: (line: Line) => boolean, from = 0, seconds?: number): Promise<Line> {
    const find = (): Line | undefined => {
      const found = this.lines.slice(from).find(fits);
      require(found !== undefined || this.exit === undefined, `it has ended before ${what}`);
      return found;
    };
    return until(what, find, seconds).catch((error: unknown) => {
      throw new Error(`${String(error)}\n     ${this.story}`);
    });
  }

  /** Waits for the next progress line. */
  async progress(): Promise<Line> {
    return this.line("a line of progress", isProgress, this.lines.length);
  }

  /** Waits until the observer reports a higher `compared` count. */
  async comparesMore(): Promise<void> {
    const before = Number(this.lines.findLast(isProgress)?.["compared"] ?? 0);
    await this.line("it compares more", (line) => Number(line["compared"]) > before, this.lines.length);
  }

  /** Waits until the observer has caught up with the leader's current zxid. */
  async catchesUp(production: Production): Promise<void> {
    const zxid = await (await production.leader()).zxid();
    await until(`the observer has 0x${zxid.toString(16)}`, async () => {
      require(this.exit === undefined, `it has ended\n     ${this.story}`);
      return (await zxidAt(this.port)) >= zxid;
    });
  }

  /** Compares every znode on the observer and the leader. There must be no concurrent writes. */
  async hasTreeOf(production: Production, credentials?: string): Promise<void> {
    const theirs = await dumpTree((await production.leader()).port);
    await this.catchesUp(production);
    const ours = await dumpTree(this.port, "/", credentials);
    const names = ["the leader", "the observer"] as const;
    const differences = compareNodes([theirs.nodes, ours.nodes], { ...oneHistory, names });
    require(differences.length === 0, differences.slice(0, 5).join("\n"));
  }

  async ended(seconds?: number): Promise<number | string> {
    return until("the command ends", () => this.exit, seconds).catch((error: unknown) => {
      throw new Error(`${String(error)}\n     ${this.story}`);
    });
  }

  async gone(): Promise<void> {
    await until("no process of the command is left", () => this.processes().length === 0, 30);
  }

  /**
   * Stops the observer with a signal, and asserts that it shuts down as specified and found no difference.
   * Returns its last line.
   */
  async stop(name: NodeJS.Signals = "SIGTERM"): Promise<Line> {
    this.processes();
    this.#process.kill(name);
    const exit = await this.ended();
    // If the observer never printed its first line, it compared nothing, which counts as a failure.
    const [code, differ] = "connectString" in this.first ? [0, 0] : [1, undefined];
    require(exit === code, `${name} does not end it with ${code}\n     ${this.story}`);
    requireEqual(this.processes(), [], "processes that are left");
    const last = this.lines.at(-1) ?? {};
    requireEqual(
      [last["end"], typeof last["compared"], last["differ"]],
      ["stopped", "number", differ],
      "its end",
    );
    const wrong = this.lines.filter((line) => "notJson" in line || line["event"] === "different");
    requireEqual(wrong, [], "lines that must not be");
    return last;
  }
}

export function isProgress(line: Line): boolean {
  return "zxid" in line && "compared" in line && !("event" in line) && !("end" in line);
}

/** Sends a signal to a process, unless the process has already exited. */
export function signal(pid: number, name: NodeJS.Signals): void {
  if (statOf(pid).length > 0) process.kill(pid, name);
}

function parsed(line: string): Line {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === "object" && value !== null ? { ...value } : { notJson: line };
  } catch {
    return { notJson: line };
  }
}

/**
 * Returns the /proc stat fields (state, parent, process group, session and so on), or an empty array if the
 * process has exited.
 */
function statOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/^.*\) /s, "")
      .split(" ");
  } catch {
    return [];
  }
}
