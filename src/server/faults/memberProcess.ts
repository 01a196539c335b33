import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { connect } from "node:net";
import type { StagedMember } from "../../core/stats/breakForm.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { MemberTrouble, ParentMessage } from "./stagedServer.ts";

/** Launch parameters for one member of `zabra ensemble`. */
export interface MemberPlan {
  readonly sid: number;
  /** Client port. */
  readonly port: number;
  /** Quorum and election ports. */
  readonly peerPorts: readonly number[];
  /** The program and its arguments. */
  readonly words: readonly string[];
  readonly logFile: string;
}

/** Timeout for a member's graceful shutdown. */
const patienceMs = 10_000;
const roles = ["leader", "follower", "standalone"] as const;

/** Manages one member's process across restarts. */
export class MemberProcess {
  readonly plan: MemberPlan;
  /** Resolves when the current process exits. */
  gone: Promise<unknown> = Promise.resolve();
  isRunning = false;
  /** Whether the member was stopped from the console and can therefore be restarted from there. */
  mayReturn = false;
  /** The role that the member last reported. */
  role: StagedMember["role"] = null;
  #process: ChildProcess | null = null;
  #isPaused = false;
  #isOver = false;
  /** Aborts the status query in progress. */
  #asking = new AbortController();

  constructor(plan: MemberPlan) {
    this.plan = plan;
  }

  get state(): StagedMember["state"] {
    if (!this.isRunning) return "stopped";
    return this.#isPaused ? "paused" : "running";
  }

  /** Starts the process, unless it is already running or the ensemble is shutting down. */
  start(trouble: MemberTrouble): void {
    if (this.isRunning || this.#isOver) return;
    const [program, ...words] = this.plan.words;
    const log = openSync(this.plan.logFile, "a");
    const env = { ...process.env, ZABRA_STAGE: JSON.stringify(trouble) };
    // The forked process exits when its parent terminates for any reason.
    const child = fork(program, words, { stdio: ["pipe", log, log, "ipc"], env });
    closeSync(log);
    child.stdin?.on("error", () => undefined);
    this.#process = child;
    this.isRunning = true;
    this.mayReturn = this.#isPaused = false;
    this.gone = once(child, "exit").finally(() => (this.isRunning = false));
  }

  /** Stops the process and resolves once it has exited. */
  async stop(): Promise<void> {
    if (this.mayReturn) return void (await this.gone);
    this.mayReturn = true;
    this.#signal("SIGTERM");
    const late = setTimeout(() => this.#signal("SIGKILL"), patienceMs);
    await this.gone;
    clearTimeout(late);
  }

  /** Terminates the process and prevents restarts. */
  end(signal: "SIGTERM" | "SIGKILL"): void {
    this.#isOver = true;
    this.#signal(signal);
  }

  #signal(signal: "SIGTERM" | "SIGKILL"): void {
    if (!this.isRunning) return;
    this.resume();
    // On Windows, any signal kills the process immediately. Disconnecting the IPC channel instead lets the
    // server shut down gracefully.
    if (signal === "SIGKILL" || process.platform !== "win32") this.#process?.kill(signal);
    else if (this.#process?.connected === true) this.#process.disconnect();
  }

  pause(): void {
    if (this.state !== "running" || this.mayReturn) return;
    this.#isPaused = true;
    this.tell("pause");
    this.#asking.abort();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#process?.stdin?.write("\n");
  }

  /** Sends an IPC message. Errors are ignored because a process that has exited does not need the message. */
  tell(message: ParentMessage): void {
    if (this.isRunning) this.#process?.send(message, () => undefined);
  }

  /** Queries the member's status and returns its table row: server ID, port, role, epoch, zxid and PID. */
  async row(): Promise<string[]> {
    const { sid, port } = this.plan;
    this.#asking = new AbortController();
    const text = this.state === "running" ? await askStatus(port, this.#asking.signal) : "";
    const said = /^Mode: (.*)$/m.exec(text)?.[1] ?? (text === "" ? "starting" : "looking");
    const mode = { running: said, paused: "paused", stopped: "gone" }[this.state];
    const zxid = /^Zxid: (.*)$/m.exec(text)?.[1] ?? "";
    this.role = roles.find((role) => role === mode) ?? null;
    const epoch = zxid === "" ? "" : String(Number(BigInt(zxid) >> 32n));
    return [String(sid), String(port), mode, epoch, zxid, String(this.#process?.pid ?? "")];
  }
}

/**
 * Queries a server's status with the srvr four-letter command, as an operator would. Returns an empty string
 * if the server does not respond.
 */
async function askStatus(port: number, signal: AbortSignal): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1", signal });
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.on("error", () => undefined);
  socket.setTimeout(2000, () => socket.destroy());
  socket.write("srvr");
  await once(socket, "close").catch(() => undefined);
  return Buffer.concat(chunks).toString();
}
