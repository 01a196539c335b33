import type { Load } from "../faults/fault.ts";
import { defaultTimeoutMs, waitUntil, withTimeoutFallback } from "../timeouts.ts";
import { Counter } from "../workloads/counter.ts";
import { Leases } from "../workloads/leases.ts";
import { Lock } from "../workloads/lock.ts";
import { Register, type PinnedReaders } from "../workloads/register.ts";
import { Replies } from "../workloads/replies.ts";
import { Sequence } from "../workloads/sequence.ts";
import { Sessions } from "../workloads/sessions.ts";
import { Transfers } from "../workloads/transfers.ts";
import { Watches } from "../workloads/watches.ts";
import type { Tree, Workload, WorkloadContext } from "../workloads/workload.ts";
import type { Endpoint } from "./session.ts";

/** Runs all nine workloads concurrently. */
export class LoadGenerator implements WorkloadContext, Load {
  readonly endpoints: readonly Endpoint[];
  readonly random: () => number;
  readonly register: Register;
  readonly workloads: readonly Workload[];
  #lastWriteMs: number | null = null;
  #longestOutageMs = 0;
  #isStopped = false;

  constructor(endpoints: readonly Endpoint[], random: () => number) {
    this.endpoints = endpoints;
    this.random = random;
    this.register = new Register(this);
    const otherWorkloads = [Counter, Sequence, Lock, Watches, Transfers, Sessions, Replies, Leases].map(
      (WorkloadClass) => new WorkloadClass(this),
    );
    this.workloads = [this.register, ...otherWorkloads];
  }

  /** The longest interval without an acknowledged write, from the end of `start()` until `stop()`. */
  get longestOutageMs(): number {
    const isMeasuring = this.#lastWriteMs !== null && !this.#isStopped;
    return Math.max(this.#longestOutageMs, isMeasuring ? performance.now() - (this.#lastWriteMs ?? 0) : 0);
  }

  readonly onWritten = (): void => {
    if (this.#lastWriteMs === null) return;
    this.#longestOutageMs = this.longestOutageMs;
    this.#lastWriteMs = performance.now();
  };

  async start(): Promise<void> {
    const allStarted = Promise.all(this.workloads.map((workload) => workload.start()));
    if ((await withTimeoutFallback(allStarted, defaultTimeoutMs, null)) === null)
      throw new Error("timed out starting the workloads");
    await this.waitForProgress();
    this.#lastWriteMs = performance.now();
  }

  waitForNextWrite(): Promise<void> {
    return this.register.waitForNextWrite();
  }

  openPinnedReaders(sid: number): Promise<PinnedReaders> {
    return this.register.openPinnedReaders(sid);
  }

  /** Resolves once every workload has either made further progress or stopped after finding a violation. */
  async waitForProgress(): Promise<void> {
    const progressChecks = this.workloads.map((workload) => workload.watchProgress());
    for (const [i, workload] of this.workloads.entries()) {
      const hasProgressed = (): boolean => progressChecks[i]() || workload.findings.length > 0;
      await waitUntil(`the ${workload.name} workload makes progress`, hasProgressed);
    }
  }

  /** Stops the clients and closes their sessions, so that no delayed request can still modify the tree. */
  async stop(): Promise<void> {
    this.#longestOutageMs = this.longestOutageMs;
    this.#isStopped = true;
    await Promise.all(this.workloads.map((workload) => workload.stop()));
  }

  verify(tree: Tree): void {
    for (const workload of this.workloads) workload.verify(tree);
  }
}
