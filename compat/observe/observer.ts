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

/** A line of standard output. One that is no JSON object has only `notJson`. */
export type Line = Readonly<Record<string, unknown>>;

export interface Start {
  readonly dataDir?: string;
  readonly words?: readonly string[];
  /** Without options for folder and ports. */
  readonly isBare?: boolean;
}

/** One run of `zabra observe`, seen from outside. */
export class Observer {
  readonly lines: Line[] = [];
  readonly dataDir: string;
  /** Its working directory. */
  readonly folder = newFolder("observer");
  stderr = "";
  /** The exit code or the signal, once its output has ended, too. */
  exit: number | string | undefined;
  readonly #process: ChildProcess;
  readonly #seen = new Set<number>();

  private constructor(words: readonly string[], dataDir?: string) {
    this.dataDir = dataDir ?? join(this.folder, "zabra-observe");
    const named = dataDir === undefined ? [] : ["--data-dir", dataDir];
    // A session of its own, by which its processes are found when their parent is gone.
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

  /** Resolves with the first line, when the tree is complete. */
  static async start(addresses: string, start: Start = {}): Promise<Observer> {
    const observer = await Observer.spawn(addresses, start);
    await observer.line("the first line", (line) => "connectString" in line);
    return observer;
  }

  /** Of the process that the user started, which holds the connections. */
  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** Of the process that watches it. */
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

  /** Those of its processes that live. */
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

  /** The first line from `from` on that fits. Throws if the command ends without one. */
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

  /** The next line of progress. */
  async progress(): Promise<Line> {
    return this.line("a line of progress", isProgress, this.lines.length);
  }

  /** Waits until it says that it has compared more than so far. */
  async comparesMore(): Promise<void> {
    const before = Number(this.lines.findLast(isProgress)?.["compared"] ?? 0);
    await this.line("it compares more", (line) => Number(line["compared"]) > before, this.lines.length);
  }

  /** Waits until it has what the ensemble has now. */
  async catchesUp(production: Production): Promise<void> {
    const zxid = await (await production.leader()).zxid();
    await until(`the observer has 0x${zxid.toString(16)}`, async () => {
      require(this.exit === undefined, `it has ended\n     ${this.story}`);
      return (await zxidAt(this.port)) >= zxid;
    });
  }

  /** Reads every znode here and at the leader. Nobody may write meanwhile. */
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

  /** Stops it as the contract says, and requires that it has found no difference. Answers the last line. */
  async stop(name: NodeJS.Signals = "SIGTERM"): Promise<Line> {
    this.processes();
    this.#process.kill(name);
    const exit = await this.ended();
    // Without a first line it has compared nothing, which is no success.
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

/** To a process that may be gone. */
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

/** State, parent, group, session and so on; nothing of a process that is gone. */
function statOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/^.*\) /s, "")
      .split(" ");
  } catch {
    return [];
  }
}
