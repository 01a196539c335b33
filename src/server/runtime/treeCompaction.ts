import { setImmediate, steadyMs } from "../../node/realTime.ts";
import type { ServerContext } from "./serverContext.ts";

/** Maximum time that compaction runs before yielding to clients. */
const partMs = 1;
/** Maximum fraction of time spent on compaction. */
const timeShare = 1 / 20;

/** Compacts a server's tree incrementally while it continues to serve clients. */
export class TreeCompaction {
  readonly #context: Pick<ServerContext, "life" | "machines">;
  readonly #onReleased: () => void;
  #isRunning = false;
  #busyMs = 0;
  #nextMs = -Infinity;

  /**
   * @param onReleased Called after a compaction that released memory for the next garbage collection to free.
   */
  constructor(context: Pick<ServerContext, "life" | "machines">, onReleased: () => void) {
    this.#context = context;
    this.#onReleased = onReleased;
  }

  /** Starts a compaction, unless one is running or has just finished. */
  start(): void {
    const { core } = this.#context.machines;
    if (core === null || this.#isRunning || steadyMs() < this.#nextMs) return;
    this.#isRunning = true;
    this.#busyMs = 0;
    this.#goOn(core.tree.compact());
  }

  #goOn(parts: Generator<undefined, number>): void {
    const released = this.#runPart(parts);
    if (released === null) return void setImmediate(() => this.#goOn(parts));
    this.#isRunning = false;
    this.#nextMs = steadyMs() + this.#busyMs / timeShare;
    if (released > 0) this.#onReleased();
  }

  /** Returns the number of released blocks, or null if there is more to do. */
  #runPart(parts: Generator<undefined, number>): number | null {
    const { life } = this.#context;
    const startMs = steadyMs();
    let released: number | null = null;
    while (released === null && steadyMs() - startMs < partMs) {
      if (!life.isServing) return 0;
      const part = life.guarded(() => parts.next(), { done: true, value: 0 });
      if (part.done === true) released = part.value;
    }
    this.#busyMs += steadyMs() - startMs;
    return released;
  }
}
