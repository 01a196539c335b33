import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { connect } from "node:net";
import type { StagedMember } from "../../core/stats/breakForm.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { MemberTrouble, ParentMessage } from "./stagedServer.ts";

/** What starts one member of `zabra ensemble`. */
export interface MemberPlan {
  readonly sid: number;
  /** For clients. */
  readonly port: number;
  /** Its quorum port and its election port. */
  readonly peerPorts: readonly number[];
  /** The program and its arguments. */
  readonly words: readonly string[];
  readonly logFile: string;
}

/** How long a member may take to stop in good order. */
const patienceMs = 10_000;
const roles = ["leader", "follower", "standalone"] as const;

/** The process of one server, and the next one after it. */
export class MemberProcess {
  readonly plan: MemberPlan;
  /** Resolves when the present process has ended. */
  gone: Promise<unknown> = Promise.resolve();
  isRunning = false;
  /** Whether a button has stopped it, so that another one may start it again. */
  mayReturn = false;
  /** What it has told last. */
  role: StagedMember["role"] = null;
  #process: ChildProcess | null = null;
  #isPaused = false;
  #isOver = false;
  /** Ends the question that it is being asked. */
  #asking = new AbortController();

  constructor(plan: MemberPlan) {
    this.plan = plan;
  }

  get state(): StagedMember["state"] {
    if (!this.isRunning) return "stopped";
    return this.#isPaused ? "paused" : "running";
  }

  /** Starts a process, unless one runs or the command ends. */
  start(trouble: MemberTrouble): void {
    if (this.isRunning || this.#isOver) return;
    const [program, ...words] = this.plan.words;
    const log = openSync(this.plan.logFile, "a");
    const env = { ...process.env, ZABRA_STAGE: JSON.stringify(trouble) };
    // A forked process ends when its parent is gone, for whatever reason.
    const child = fork(program, words, { stdio: ["pipe", log, log, "ipc"], env });
    closeSync(log);
    child.stdin?.on("error", () => undefined);
    this.#process = child;
    this.isRunning = true;
    this.mayReturn = this.#isPaused = false;
    this.gone = once(child, "exit").finally(() => (this.isRunning = false));
  }

  /** Resolves when it has ended. */
  async stop(): Promise<void> {
    if (this.mayReturn) return void (await this.gone);
    this.mayReturn = true;
    this.#signal("SIGTERM");
    const late = setTimeout(() => this.#signal("SIGKILL"), patienceMs);
    await this.gone;
    clearTimeout(late);
  }

  /** Ends it for good. */
  end(signal: "SIGTERM" | "SIGKILL"): void {
    this.#isOver = true;
    this.#signal(signal);
  }

  #signal(signal: "SIGTERM" | "SIGKILL"): void {
    if (!this.isRunning) return;
    this.resume();
    // On Windows, any signal ends a program at once. If its parent disconnects instead, the server stops in
    // good order.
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

  /** Sends a message. A process that ends meanwhile needs none. */
  tell(message: ParentMessage): void {
    if (this.isRunning) this.#process?.send(message, () => undefined);
  }

  /** Asks it for its state. Returns its line of the table: server, port, role, epoch, zxid, process. */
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

/** Asks a server for its state with the word srvr, like any operator. Empty if it does not answer. */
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
