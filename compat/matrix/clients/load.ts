import type { Door } from "./session.ts";
import type { Tree, Workload, World } from "../workloads/workload.ts";
import { Counter } from "../workloads/counter.ts";
import { Leases } from "../workloads/leases.ts";
import { Lock } from "../workloads/lock.ts";
import { Register } from "../workloads/register.ts";
import { Replies } from "../workloads/replies.ts";
import { Sequence } from "../workloads/sequence.ts";
import { Sessions } from "../workloads/sessions.ts";
import { Transfers } from "../workloads/transfers.ts";
import { Watches } from "../workloads/watches.ts";
import { orElse, patienceMs, until } from "../waiting.ts";

/** Runs all nine workloads concurrently. */
export class Load implements World {
  readonly doors: readonly Door[];
  readonly random: () => number;
  readonly register: Register;
  readonly workloads: readonly Workload[];
  #writtenMs: number | null = null;
  #gapMsMax = 0;
  #isStopped = false;

  constructor(doors: readonly Door[], random: () => number) {
    this.doors = doors;
    this.random = random;
    this.register = new Register(this);
    const others = [Counter, Sequence, Lock, Watches, Transfers, Sessions, Replies, Leases].map(
      (Kind) => new Kind(this),
    );
    this.workloads = [this.register, ...others];
  }

  /**
   * The longest interval without an acknowledged write, measured from the first progress until the load
   * stops.
   */
  get gapMsMax(): number {
    const isOpen = this.#writtenMs !== null && !this.#isStopped;
    return Math.max(this.#gapMsMax, isOpen ? performance.now() - (this.#writtenMs ?? 0) : 0);
  }

  readonly onWritten = (): void => {
    if (this.#writtenMs === null) return;
    this.#gapMsMax = this.gapMsMax;
    this.#writtenMs = performance.now();
  };

  async start(): Promise<void> {
    const started = Promise.all(this.workloads.map((workload) => workload.start()));
    if ((await orElse(started, patienceMs, null)) === null) throw new Error("the workloads cannot start");
    await this.progress();
    this.#writtenMs = performance.now();
  }

  /** Resolves once every workload has either made further progress or stopped after finding a violation. */
  async progress(): Promise<void> {
    const progresses = this.workloads.map((workload) => workload.watchProgress());
    for (const [i, workload] of this.workloads.entries()) {
      const hasWorked = (): boolean => progresses[i]() || workload.findings.length > 0;
      await until(`the workload ${workload.name} makes progress`, hasWorked);
    }
  }

  /** Stops the clients and closes their sessions, so that no delayed request can still modify the tree. */
  async stop(): Promise<void> {
    this.#gapMsMax = this.gapMsMax;
    this.#isStopped = true;
    await Promise.all(this.workloads.map((workload) => workload.stop()));
  }

  judge(tree: Tree): void {
    for (const workload of this.workloads) workload.judge(tree);
  }
}
