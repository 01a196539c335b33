import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { connect } from "node:net";
import type { FaultCommand, MemberFaultState } from "../../console/messages/faults.ts";
import { dataFileMode } from "../../node/fileAccess.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { parseSrvrResponse } from "../../util/srvrResponse.ts";
import type { FaultController } from "./controllerServer.ts";
import type { MemberFaults, ParentMessage } from "./ensembleMemberFaults.ts";

/** Launch parameters for one member of `zabra ensemble`. */
export interface MemberSpec {
  readonly sid: number;
  /** Client port. */
  readonly port: number;
  /** Quorum and election ports. */
  readonly peerPorts: readonly number[];
  /** The program and its arguments. */
  readonly command: readonly string[];
  readonly logFile: string;
}

/** Timeout for a member's graceful shutdown. */
const shutdownTimeoutMs = 10_000;
const servingRoles = ["leader", "follower", "standalone"] as const;

/** Manages one member's process across restarts. */
class MemberProcess {
  readonly spec: MemberSpec;
  /** Resolves when the current process exits. */
  exited: Promise<unknown> = Promise.resolve();
  isRunning = false;
  /** Whether the member was stopped from the console, in which case the console may restart it. */
  canRestart = false;
  /** The role that the member last reported. */
  role: MemberFaultState["role"] = null;
  #process: ChildProcess | null = null;
  #isPaused = false;
  #isTerminated = false;
  /** Aborts the status query in progress. */
  #statusAbortController = new AbortController();

  constructor(spec: MemberSpec) {
    this.spec = spec;
  }

  get state(): MemberFaultState["state"] {
    if (!this.isRunning) return "stopped";
    return this.#isPaused ? "paused" : "running";
  }

  /** Starts the process, unless it is already running or the ensemble is shutting down. */
  start(faults: MemberFaults): void {
    if (this.isRunning || this.#isTerminated) return;
    const [program, ...args] = this.spec.command;
    const logFd = openSync(this.spec.logFile, "a", dataFileMode);
    const env = { ...process.env, ZABRA_STAGE: JSON.stringify(faults) };
    // The forked process exits when its parent terminates for any reason.
    const child = fork(program, args, { stdio: ["pipe", logFd, logFd, "ipc"], env });
    closeSync(logFd);
    child.stdin?.on("error", () => undefined);
    this.#process = child;
    this.isRunning = true;
    this.canRestart = this.#isPaused = false;
    this.exited = once(child, "exit").finally(() => (this.isRunning = false));
  }

  /** Stops the process and resolves once it has exited. */
  async stop(): Promise<void> {
    if (this.canRestart) return void (await this.exited);
    this.canRestart = true;
    this.#sendSignal("SIGTERM");
    const killTimer = setTimeout(() => this.#sendSignal("SIGKILL"), shutdownTimeoutMs);
    await this.exited;
    clearTimeout(killTimer);
  }

  /** Terminates the process and prevents restarts. */
  terminate(signal: "SIGTERM" | "SIGKILL"): void {
    this.#isTerminated = true;
    this.#sendSignal(signal);
  }

  #sendSignal(signal: "SIGTERM" | "SIGKILL"): void {
    if (!this.isRunning) return;
    this.resume();
    // On Windows, any signal kills the process immediately. Disconnecting the IPC channel instead lets the
    // server shut down gracefully.
    if (signal === "SIGKILL" || process.platform !== "win32") this.#process?.kill(signal);
    else if (this.#process?.connected === true) this.#process.disconnect();
  }

  pause(): void {
    if (this.state !== "running" || this.canRestart) return;
    this.#isPaused = true;
    this.send("pause");
    this.#statusAbortController.abort();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#process?.stdin?.write("\n");
  }

  /** Sends an IPC message. Ignores errors, which only mean that the process has exited. */
  send(message: ParentMessage): void {
    if (this.isRunning) this.#process?.send(message, () => undefined);
  }

  /** Queries the member's status and returns its table row: server ID, port, role, epoch, zxid and PID. */
  async getStatusRow(): Promise<string[]> {
    const { sid, port } = this.spec;
    this.#statusAbortController = new AbortController();
    const statusText =
      this.state === "running" ? await queryStatus(port, this.#statusAbortController.signal) : "";
    const { mode: servingMode, zxid = "" } = parseSrvrResponse(statusText);
    const reportedMode = servingMode ?? (statusText === "" ? "starting" : "looking");
    const mode = { running: reportedMode, paused: "paused", stopped: "gone" }[this.state];
    this.role = servingRoles.find((role) => role === mode) ?? null;
    const epoch = zxid === "" ? "" : String(Number(BigInt(zxid) >> 32n));
    return [String(sid), String(port), mode, epoch, zxid, String(this.#process?.pid ?? "")];
  }
}

/**
 * Queries a server's status with the srvr four-letter command, as an operator would. Returns an empty string
 * if the server does not respond.
 */
async function queryStatus(port: number, signal: AbortSignal): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1", signal });
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.on("error", () => undefined);
  socket.setTimeout(2000, () => socket.destroy());
  socket.write("srvr");
  await once(socket, "close").catch(() => undefined);
  return Buffer.concat(chunks).toString();
}

/** Fault controller for `zabra ensemble`. Slow-disk faults and partitions persist across member restarts. */
export class EnsembleFaultController implements FaultController {
  /** Ordered by server ID. */
  readonly processes: readonly MemberProcess[];
  readonly #consoleUrls: readonly string[];
  readonly #slowDiskMemberIds = new Set<number>();
  /** For each member, the IDs of the members that it is partitioned from. */
  readonly #partitionsByMember: readonly Set<number>[];
  #controllerUrl = "";

  constructor(specs: readonly MemberSpec[], consoleUrls: readonly string[]) {
    this.processes = specs.map((spec) => new MemberProcess(spec));
    this.#partitionsByMember = specs.map(() => new Set());
    this.#consoleUrls = consoleUrls;
  }

  /** Starts all members. `url` is the fault controller's URL. */
  start(url: string): void {
    this.#controllerUrl = url;
    for (const member of this.processes) member.start(this.#getMemberFaults(member.spec.sid));
  }

  getConsoleUrls(): readonly string[] {
    return this.#consoleUrls;
  }

  async getMembers(): Promise<readonly MemberFaultState[]> {
    return this.processes.map(({ spec: { sid: id }, state, role }) => ({
      id,
      state,
      role: state === "running" ? role : null,
      isSlow: this.#slowDiskMemberIds.has(id),
      cutFrom: [...this.#partitionsByMember[id - 1]],
    }));
  }

  async execute(command: FaultCommand): Promise<void> {
    const { id } = command;
    const member = this.processes[id - 1];
    if ("other" in command) {
      this.#updateFaultSet(this.#partitionsByMember[id - 1], command.other, command.do === "cut", id);
      this.#updateFaultSet(
        this.#partitionsByMember[command.other - 1],
        id,
        command.do === "cut",
        command.other,
      );
    } else if (command.do === "slow" || command.do === "quicken")
      this.#updateFaultSet(this.#slowDiskMemberIds, id, command.do === "slow", id);
    else if (command.do !== "start") await member[command.do]();
    else {
      // The previous process may still be shutting down.
      if (member.canRestart) await member.exited;
      member.start(this.#getMemberFaults(id));
    }
  }

  /** Adds an ID to a set or removes it, and then sends the updated fault state to member `targetId`. */
  #updateFaultSet(ids: Set<number>, id: number, isIncluded: boolean, targetId: number): void {
    if (isIncluded) ids.add(id);
    else ids.delete(id);
    this.processes[targetId - 1].send(this.#getMemberFaults(targetId));
  }

  #getMemberFaults(id: number): MemberFaults {
    const blockedPorts = [...this.#partitionsByMember[id - 1]].flatMap(
      (otherId) => this.processes[otherId - 1].spec.peerPorts,
    );
    return { url: this.#controllerUrl, hasSlowDisk: this.#slowDiskMemberIds.has(id), blockedPorts };
  }
}
