import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";

/** A probe's request latencies since the previous report. */
export interface ProbeResult {
  readonly count: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** The highest CPU time that the server's main thread used during a single request, or NaN if unknown. */
  readonly maxCpuMs: number;
}

/** A child process that measures latency by sending requests sequentially, 1 ms apart. */
export class Probe {
  readonly #child: ChildProcess;
  readonly #exited: Promise<null>;

  private constructor(child: ChildProcess) {
    this.#child = child;
    this.#exited = new Promise((resolve) => child.once("exit", () => resolve(null)));
  }

  /**
   * Starts a probe on the znode at `path` and resolves after its first request. `serverPid` selects the
   * process whose CPU time is sampled.
   */
  static async start(port: number, path: string, operation: "get" | "set", serverPid = 0): Promise<Probe> {
    const args = [String(port), path, operation, String(serverPid)];
    const child = fork(fileURLToPath(new URL("probe.ts", import.meta.url)), args);
    const probe = new Probe(child);
    await probe.#receive();
    // Discard the results so far, which include process startup.
    await probe.collect();
    return probe;
  }

  /** Resolves after the probe's next reply, so that the result includes a request that is in flight. */
  async collect(): Promise<ProbeResult> {
    const response = this.#receive();
    // Sending fails if the probe has exited, which `#receive` reports.
    this.#child.send("take", () => undefined);
    return (await response) as ProbeResult;
  }

  async #receive(): Promise<unknown> {
    const args = await Promise.race([once(this.#child, "message"), this.#exited]);
    if (args === null) throw new Error("the latency probe has exited; see its error output");
    return args[0];
  }

  stop(): void {
    if (this.#child.connected) this.#child.disconnect();
  }
}
