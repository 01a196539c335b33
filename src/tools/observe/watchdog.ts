import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeSync } from "node:fs";
import { clearInterval, setInterval } from "../../node/realTime.ts";
import { stopSignals } from "../../shell/cli/signals.ts";
import { programWords } from "../../shell/cli/startEnsemble.ts";

/** The word after `observe` that starts the second process. */
export const watchdogWord = "--watch-parent";

const beatMs = 250;
/** Beats in a row that a process may miss: ten seconds. Beats count, so a machine's sleep does not. */
const missedMax = 40;

/**
 * Keeps a second process that kills this one if it stands still. Apache's leader keeps all writes for a
 * learner that stands still in a snapshot, and only a closed connection ends that.
 */
export class Watchdog {
  readonly #timer: NodeJS.Timeout;
  #child: ChildProcess;
  #missed = 0;

  constructor() {
    this.#child = this.#start();
    this.#timer = setInterval(() => this.#beat(), beatMs);
  }

  #start(): ChildProcess {
    const words = [...process.execArgv, ...programWords(), "observe", watchdogWord];
    // In a group of its own, so that it goes on when the whole group is stopped, as by Ctrl-Z.
    const child = spawn(process.execPath, words, {
      detached: true,
      windowsHide: true,
      stdio: ["pipe", "pipe", "inherit"],
    });
    child.on("error", () => undefined);
    child.stdin.on("error", () => undefined);
    child.stdout.on("data", () => (this.#missed = 0));
    return child;
  }

  #beat(): void {
    const child = this.#child;
    const isGone = child.exitCode !== null || child.signalCode !== null;
    // One that cannot run at all is tried once a second.
    if (++this.#missed < (isGone ? 1000 / beatMs : missedMax)) return void child.stdin?.write(".");
    child.kill("SIGKILL");
    this.#missed = 0;
    this.#child = this.#start();
  }

  /** Resolves when the second process is gone. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}

/** The second process. Resolves when its parent is gone. */
export async function watchParent(): Promise<void> {
  const parent = process.ppid;
  let missed = 0;
  // A service manager sends its signal to all processes. This one ends with its parent.
  for (const signal of stopSignals) process.on(signal, () => undefined);
  process.stdout.on("error", () => undefined);
  process.stdin.on("data", () => {
    missed = 0;
    process.stdout.write(".");
  });
  const timer = setInterval(() => {
    if (++missed !== missedMax || process.ppid !== parent) return;
    process.kill(parent, "SIGKILL");
    writeSync(
      2,
      "zabra observe: killed, because it stood still for 10 s and the leader keeps all writes for it meanwhile; " +
        "start it again\n",
    );
  }, beatMs);
  await once(process.stdin, "close").catch(() => undefined);
  clearInterval(timer);
}
