import { spawn, type ChildProcess } from "node:child_process";
import { appendFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { compareNodes, sharedHistoryOptions } from "../../harness/compareTrees.ts";
import { dumpTree } from "../../harness/dumpTree.ts";
import { zabraBin } from "../../harness/paths.ts";
import { addCleanup, assertEqual, assertTrue, createTempDir, waitUntil } from "./harness.ts";
import { fetchZxid, type ProductionEnsemble } from "./productionEnsemble.ts";

export const program = process.env["ZABRA_PROGRAM"] ?? zabraBin;

/** A parsed line of stdout. A line that is not a JSON object has only a `notJson` property. */
export type OutputLine = Readonly<Record<string, unknown>>;

export interface StartOptions {
  readonly dataDir?: string;
  readonly args?: readonly string[];
  /** If true, no data directory or port options are passed. */
  readonly shouldUseDefaults?: boolean;
}

/** A `zabra observe` process, tested as a black box. */
export class Observer {
  readonly lines: OutputLine[] = [];
  readonly dataDir: string;
  /** The process's working directory. */
  readonly workDir = createTempDir("observer");
  stderr = "";
  /** The exit code or signal. It is set once the process has exited and its output streams have closed. */
  exitStatus: number | string | undefined;
  readonly #process: ChildProcess;
  readonly #knownPids = new Set<number>();

  private constructor(args: readonly string[], dataDir?: string) {
    this.dataDir = dataDir ?? join(this.workDir, "zabra-observe");
    const dataDirArgs = dataDir === undefined ? [] : ["--data-dir", dataDir];
    // Start the process in its own session (setsid), so that its children can still be found after it exits.
    const child = spawn(process.execPath, [program, "observe", ...args, ...dataDirArgs], {
      cwd: this.workDir,
      detached: true,
    });
    this.#process = child;
    const logFile = `${this.workDir}.log`;
    createInterface(child.stdout).on("line", (line) => {
      appendFileSync(logFile, `${line}\n`);
      this.lines.push(parseLine(line));
    });
    child.stderr.on("data", (chunk: Buffer) => {
      appendFileSync(logFile, chunk);
      this.stderr += chunk.toString();
    });
    child.on("close", (exitCode, exitSignal) => (this.exitStatus = exitCode ?? exitSignal ?? "unknown"));
    addCleanup(async () => {
      for (const pid of this.listProcesses()) sendSignal(pid, "SIGKILL");
      await this.waitForAllProcessesToExit();
    });
  }

  static async spawn(
    addresses: string,
    { dataDir, args = [], shouldUseDefaults }: StartOptions = {},
  ): Promise<Observer> {
    const portArgs =
      shouldUseDefaults === true
        ? []
        : ["--port", await findFreePort(), "--admin-port", await findFreePort()];
    return new Observer([addresses, ...portArgs.map(String), ...args], dataDir);
  }

  /**
   * Starts an observer and resolves when it prints its first line, which signals that the initial sync is
   * complete.
   */
  static async start(addresses: string, options: StartOptions = {}): Promise<Observer> {
    const observer = await Observer.spawn(addresses, options);
    await observer.waitForLine("the first line", (line) => "connectString" in line);
    return observer;
  }

  /** PID of the main process, which holds the connections (as opposed to the watchdog process). */
  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** PID of the watchdog process. */
  get watchdogPid(): number {
    const otherPids = this.listProcesses().filter((pid) => pid !== this.pid);
    assertTrue(otherPids.length === 1, `expected one watchdog process, found ${otherPids.length}`);
    return otherPids[0];
  }

  get firstLine(): OutputLine {
    return this.lines.find((line) => "connectString" in line) ?? {};
  }

  get port(): number {
    return Number(String(this.firstLine["connectString"]).split(":")[1]);
  }

  get consoleUrl(): string {
    return String(this.firstLine["console"]);
  }

  get diagnostics(): string {
    const lines = this.lines.slice(-4).map((line) => JSON.stringify(line));
    return [`exit: ${this.exitStatus ?? "none"}`, ...lines, this.stderr.slice(-1200)].join("\n     ");
  }

  /** Returns the PIDs of the command's processes that are still running. */
  listProcesses(): number[] {
    const pids: number[] = [];
    for (const pid of readdirSync("/proc").map(Number).filter(Number.isInteger)) {
      const [state, parentPid, , sessionId] = readProcStat(pid);
      const isChild = Number(parentPid) === this.pid || Number(sessionId) === this.pid;
      if (state !== undefined && state !== "Z" && (isChild || this.#knownPids.has(Number(sessionId))))
        pids.push(pid);
    }
    for (const pid of pids) this.#knownPids.add(pid);
    return pids;
  }

  /**
   * Waits for the first matching line at or after index `startIndex`. Throws if the command exits without
   * printing one.
   */
  async waitForLine(
    description: string,
    predicate: (line: OutputLine) => boolean,
    startIndex = 0,
    timeoutSeconds?: number,
  ): Promise<OutputLine> {
    const findLine = (): OutputLine | undefined => {
      const match = this.lines.slice(startIndex).find(predicate);
      assertTrue(
        match !== undefined || this.exitStatus === undefined,
        `the observer exited while the check was waiting for: ${description}`,
      );
      return match;
    };
    return waitUntil(description, findLine, timeoutSeconds).catch((error: unknown) => {
      throw new Error(`${String(error)}\n     ${this.diagnostics}`);
    });
  }

  /** Waits for the next progress line. */
  async waitForProgress(): Promise<OutputLine> {
    return this.waitForLine("a progress line", isProgressLine, this.lines.length);
  }

  /** Waits until the observer reports a higher `compared` count. */
  async waitForMoreComparisons(): Promise<void> {
    const previousCount = Number(this.lines.findLast(isProgressLine)?.["compared"] ?? 0);
    await this.waitForLine(
      "the observer compares more transactions",
      (line) => Number(line["compared"]) > previousCount,
      this.lines.length,
    );
  }

  /** Waits until the observer has caught up with the leader's current zxid. */
  async waitForCatchUp(ensemble: ProductionEnsemble): Promise<void> {
    const zxid = await fetchZxid((await ensemble.waitForLeader()).port);
    await waitUntil(`the observer reaches zxid 0x${zxid.toString(16)}`, async () => {
      assertTrue(this.exitStatus === undefined, `the observer exited\n     ${this.diagnostics}`);
      return (await fetchZxid(this.port)) >= zxid;
    });
  }

  /** Compares every znode on the observer and the leader. There must be no concurrent writes. */
  async assertSameTree(ensemble: ProductionEnsemble, credentials?: string): Promise<void> {
    const leaderTree = await dumpTree((await ensemble.waitForLeader()).port);
    await this.waitForCatchUp(ensemble);
    const observerTree = await dumpTree(this.port, "/", credentials);
    const names = ["the leader", "the observer"] as const;
    const differences = compareNodes([leaderTree.nodes, observerTree.nodes], {
      ...sharedHistoryOptions,
      names,
    });
    assertTrue(differences.length === 0, differences.slice(0, 5).join("\n"));
  }

  async waitForExit(timeoutSeconds?: number): Promise<number | string> {
    return waitUntil("the observer exits", () => this.exitStatus, timeoutSeconds).catch((error: unknown) => {
      throw new Error(`${String(error)}\n     ${this.diagnostics}`);
    });
  }

  async waitForAllProcessesToExit(): Promise<void> {
    await waitUntil("all observer processes exit", () => this.listProcesses().length === 0, 30);
  }

  /**
   * Stops the observer with a signal, and asserts a clean shutdown with no reported difference. Returns the
   * last output line.
   */
  async stop(signalName: NodeJS.Signals = "SIGTERM"): Promise<OutputLine> {
    this.listProcesses();
    this.#process.kill(signalName);
    const exitStatus = await this.waitForExit();
    // An observer that never finished its initial sync has compared nothing, and must exit with code 1.
    const [expectedCode, expectedDifferences] = "connectString" in this.firstLine ? [0, 0] : [1, undefined];
    assertTrue(
      exitStatus === expectedCode,
      `expected exit code ${expectedCode} after ${signalName}\n     ${this.diagnostics}`,
    );
    assertEqual(this.listProcesses(), [], "leftover processes");
    const lastLine = this.lines.at(-1) ?? {};
    assertEqual(
      [lastLine["end"], typeof lastLine["compared"], lastLine["differ"]],
      ["stopped", "number", expectedDifferences],
      "final line",
    );
    const unexpectedLines = this.lines.filter((line) => "notJson" in line || line["event"] === "different");
    assertEqual(unexpectedLines, [], "unexpected output lines");
    return lastLine;
  }
}

export function isProgressLine(line: OutputLine): boolean {
  return "zxid" in line && "compared" in line && !("event" in line) && !("end" in line);
}

/** Sends a signal to a process, unless the process has already exited. */
export function sendSignal(pid: number, signalName: NodeJS.Signals): void {
  if (readProcStat(pid).length > 0) process.kill(pid, signalName);
}

function parseLine(line: string): OutputLine {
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
function readProcStat(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/^.*\) /s, "")
      .split(" ");
  } catch {
    return [];
  }
}
