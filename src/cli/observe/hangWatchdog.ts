import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeSync } from "node:fs";
import { clearInterval, setInterval } from "../../node/realTime.ts";
import { getRelaunchArgs } from "../ensembleCommand.ts";
import { stopSignals } from "../signals.ts";

/** The argument after `observe` that starts the watchdog process. */
const watchdogFlag = "--watch-parent";

const heartbeatIntervalMs = 250;
/**
 * Maximum number of consecutive missed heartbeats (ten seconds). Heartbeats are counted instead of elapsed
 * time, so that suspending the machine does not trigger the watchdog.
 */
const maxMissedHeartbeats = 40;

/**
 * Runs a watchdog process that kills this process if it hangs. Otherwise, if the observer hung during a
 * snapshot transfer, a ZooKeeper leader would queue all writes for the observer until the connection closed.
 */
export class Watchdog {
  readonly #timer: NodeJS.Timeout;
  #child: ChildProcess;
  #missedHeartbeatCount = 0;

  constructor() {
    this.#child = this.#spawnChild();
    this.#timer = setInterval(() => this.#sendHeartbeat(), heartbeatIntervalMs);
  }

  #spawnChild(): ChildProcess {
    const args = [...process.execArgv, ...getRelaunchArgs(), "observe", watchdogFlag];
    // Use a separate process group so that the watchdog keeps running when this group is suspended, for
    // example by Ctrl-Z.
    const child = spawn(process.execPath, args, {
      detached: true,
      windowsHide: true,
      stdio: ["pipe", "pipe", "inherit"],
    });
    child.on("error", () => undefined);
    child.stdin.on("error", () => undefined);
    child.stdout.on("data", () => (this.#missedHeartbeatCount = 0));
    return child;
  }

  #sendHeartbeat(): void {
    const child = this.#child;
    const hasExited = child.exitCode !== null || child.signalCode !== null;
    // If the watchdog keeps exiting, restart it at most once per second.
    if (++this.#missedHeartbeatCount < (hasExited ? 1000 / heartbeatIntervalMs : maxMissedHeartbeats))
      return void child.stdin?.write(".");
    child.kill("SIGKILL");
    this.#missedHeartbeatCount = 0;
    this.#child = this.#spawnChild();
  }

  /** Kills the watchdog process and resolves when it has exited. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}

/** Entry point of the watchdog process. Resolves when the parent process exits. */
export async function runWatchdog(): Promise<void> {
  const parentPid = process.ppid;
  let missedHeartbeatCount = 0;
  // Ignore stop signals, which a service manager sends to all processes. The watchdog exits with its parent.
  for (const signal of stopSignals) process.on(signal, () => undefined);
  process.stdout.on("error", () => undefined);
  process.stdin.on("data", () => {
    missedHeartbeatCount = 0;
    process.stdout.write(".");
  });
  const timer = setInterval(() => {
    if (++missedHeartbeatCount !== maxMissedHeartbeats || process.ppid !== parentPid) return;
    process.kill(parentPid, "SIGKILL");
    writeSync(
      2,
      "zabra observe: killed by the watchdog because the process hung for 10 s; a hung observer forces " +
        "the leader to queue all writes for it; restart the observer\n",
    );
  }, heartbeatIntervalMs);
  await once(process.stdin, "close").catch(() => undefined);
  clearInterval(timer);
}
