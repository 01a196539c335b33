import { spawn, type ChildProcess, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { delay } from "../../node/realTime.ts";
import { getErrorCode } from "../../util/errorInspection.ts";

const pollIntervalMs = 100;

/**
 * Reads the ID of a process group, and kills that group if the input ends without a second line. It ignores
 * the stop signals that a service manager sends to all processes.
 */
const watchdogScript = `trap '' HUP INT QUIT TERM; read id && ! read done && kill -s KILL -- "-$id"`;

/** Starts a process that outlives this one if necessary. Rejects if there is no /bin/sh. */
export async function startWatchdog(): Promise<ChildProcess> {
  const watchdog = spawn("/bin/sh", ["-c", watchdogScript, "zabra-lock-watchdog"], {
    detached: true,
    env: {},
    stdio: ["pipe", "ignore", "ignore"],
  });
  watchdog.stdin.on("error", () => undefined);
  await once(watchdog, "spawn");
  return watchdog;
}

/** A command and its descendants, except those that start a process group of their own. */
export class ProcessGroup {
  /**
   * Resolves with the command's exit code, as a shell reports it, once every process in the group has exited.
   * Rejects if the command cannot start.
   */
  readonly exited: Promise<number>;
  /** The signal that ended the command, if any. */
  signalCode: NodeJS.Signals | null = null;
  /** Undefined if the group does not exist, because its ID may then be reused. */
  #id: number | undefined;
  /** The process that the last search found, which spares most searches. */
  #runningPid: string | undefined;

  /** @param watchdog Kills the group if this process dies first. */
  constructor([file, ...args]: readonly string[], env: NodeJS.ProcessEnv, watchdog: ChildProcess) {
    // Job control does not apply to the new session, so the command could take the foreground job's input.
    const stdio: StdioOptions = [isatty(0) && isBackgroundJob() ? "ignore" : "inherit", "inherit", "inherit"];
    this.exited = this.#run(() => spawn(file, args, { detached: true, env, stdio }), watchdog);
  }

  /** Sends a signal to every process in the group. Returns false if there is none. */
  kill(signal: NodeJS.Signals | 0): boolean {
    if (this.#id === undefined) return false;
    try {
      return process.kill(-this.#id, signal);
    } catch (error) {
      // EPERM means that only processes of another user remain.
      return getErrorCode(error) !== "ESRCH";
    }
  }

  async #run(start: () => ChildProcess, watchdog: ChildProcess): Promise<number> {
    const child = start();
    this.#id = child.pid;
    if (child.pid !== undefined) watchdog.stdin?.write(`${child.pid}\n`);
    await once(child, "exit");
    this.signalCode = child.signalCode;
    while (this.kill(0) && !this.#hasOnlyZombies()) await delay(pollIntervalMs);
    // The search can miss a process that was forked while it ran.
    this.kill("SIGKILL");
    this.#id = undefined;
    watchdog.stdin?.write("done\n");
    return child.signalCode === null ? (child.exitCode ?? 1) : 128 + constants.signals[child.signalCode];
  }

  /** In a container without an init process, orphans that have exited stay in the group forever. */
  #hasOnlyZombies(): boolean {
    if (process.platform !== "linux") return false;
    if (this.#runningPid !== undefined && this.#readState(this.#runningPid) === "running") return false;
    const members = listPids().flatMap((pid) => {
      const state = this.#readState(pid);
      return state === null ? [] : [{ pid, state }];
    });
    this.#runningPid = members.find(({ state }) => state === "running")?.pid;
    return members.length > 0 && this.#runningPid === undefined;
  }

  /** Returns null unless the process is in this group. */
  #readState(pid: string): "running" | "zombie" | null {
    const { 0: state, 2: groupId, 17: threadCount } = readStatFields(pid);
    if (Number(groupId) !== this.#id) return null;
    // A process also has the state Z if only its main thread has exited.
    return state === "Z" && Number(threadCount) <= 1 ? "zombie" : "running";
  }
}

/** Returns true if another process group has this process's terminal. Works only on Linux. */
function isBackgroundJob(): boolean {
  const { 2: groupId, 5: foregroundGroupId } = readStatFields("self");
  return Number(foregroundGroupId) > 0 && foregroundGroupId !== groupId;
}

/** Returns the fields of /proc/<pid>/stat after the name, or none if the file cannot be read. */
function readStatFields(pid: string): string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
    return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  } catch {
    return [];
  }
}

function listPids(): string[] {
  try {
    return readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}
