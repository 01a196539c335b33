import type { ClientWorld } from "./clientWorld.ts";
import { onAbort } from "./onAbort.ts";

const delayMsMin = 100;
const delayMsMax = 5000;

/** Exponential backoff with jitter, so that clients do not all retry at once. */
export class Backoff {
  /** Null until a session provides its timers. */
  #world: ClientWorld | null = null;
  #startedMs = Infinity;
  #delayMs = delayMsMin;

  /**
   * Marks the start of an attempt in a session. An attempt that lasts longer than the maximum delay resets
   * the delay.
   */
  start(world: ClientWorld): void {
    this.#world = world;
    this.#startedMs = world.nowMs();
  }

  /** Waits before the next attempt. Resolves early if any of the signals is aborted. */
  async wait(...signals: (AbortSignal | undefined)[]): Promise<void> {
    if (signals.some((signal) => signal?.aborted === true)) return;
    const world = this.#world;
    if (world !== null && world.nowMs() - this.#startedMs > delayMsMax) this.#delayMs = delayMsMin;
    this.#startedMs = Infinity;
    const ms = this.#delayMs * (0.5 + (world === null ? Math.random() : world.randomBytes(1)[0] / 256) / 2);
    this.#delayMs = Math.min(2 * this.#delayMs, delayMsMax);
    const cancels: (() => void)[] = [];
    await new Promise<void>((resolve) => {
      cancels.push(
        world?.after(ms, resolve) ?? after(ms, resolve),
        ...signals.map((signal) => onAbort(signal, resolve)),
      );
    });
    for (const cancel of cancels) cancel();
  }
}

function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms);
  return () => clearTimeout(timer);
}
