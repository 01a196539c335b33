import { monotonicMs, setImmediate } from "../../node/realTime.ts";
import type { ServerContext } from "./context.ts";

/** Maximum time that compaction runs before yielding to clients. */
const maxSliceMs = 1;
/** Maximum fraction of time spent on compaction. */
const maxTimeFraction = 1 / 50;
const maxLowMemoryTimeFraction = 1 / 20;

/** Compacts a server's tree incrementally while it continues to serve clients. */
export class TreeCompactor {
  readonly #context: Pick<ServerContext, "lifecycle" | "stateMachines">;
  readonly #onReleased: () => void;
  #isRunning = false;
  #busyMs = 0;
  #finishedMs = -Infinity;

  /** @param onReleased Called when a compaction has released blocks, which can now be garbage collected. */
  constructor(context: Pick<ServerContext, "lifecycle" | "stateMachines">, onReleased: () => void) {
    this.#context = context;
    this.#onReleased = onReleased;
  }

  /** Starts a compaction, unless one is running or the last one finished too recently. */
  start(isMemoryLow: boolean): void {
    const { core } = this.#context.stateMachines;
    const pauseMs = this.#busyMs / (isMemoryLow ? maxLowMemoryTimeFraction : maxTimeFraction);
    if (core === null || this.#isRunning || monotonicMs() < this.#finishedMs + pauseMs) return;
    this.#isRunning = true;
    this.#busyMs = 0;
    this.#run(core.tree.compact(isMemoryLow));
  }

  #run(steps: Generator<undefined, number>): void {
    const releasedBlockCount = this.#runSlice(steps);
    if (releasedBlockCount === null) return void setImmediate(() => this.#run(steps));
    this.#isRunning = false;
    this.#finishedMs = monotonicMs();
    if (releasedBlockCount > 0) this.#onReleased();
  }

  /**
   * Compacts for up to `maxSliceMs`. Returns the number of released blocks when finished, or null if there is
   * more to do.
   */
  #runSlice(steps: Generator<undefined, number>): number | null {
    const { lifecycle } = this.#context;
    const startMs = monotonicMs();
    let releasedBlockCount: number | null = null;
    while (releasedBlockCount === null && monotonicMs() - startMs < maxSliceMs) {
      if (!lifecycle.isServing) return 0;
      const step = lifecycle.runGuarded(() => steps.next(), { done: true, value: 0 });
      if (step.done === true) releasedBlockCount = step.value;
    }
    this.#busyMs += monotonicMs() - startMs;
    return releasedBlockCount;
  }
}
