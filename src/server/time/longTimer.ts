import { clearTimeout, setTimeout } from "../../node/realTime.ts";
/** Maximum delay of a Node timer, just under 25 days. Node treats a longer delay as 1 ms. */
export const timerMsMax = 2 ** 31 - 1;

/** A timer that fires once, after a delay of any length. It does not keep the process alive. */
export class LongTimer {
  readonly #onDue: () => void;
  readonly #setTimer: (run: () => void, delayMs: number) => NodeJS.Timeout;
  #timer: NodeJS.Timeout | null = null;

  /** @param setTimer Replaces `setTimeout` in tests. */
  constructor(
    delayMs: number,
    onDue: () => void,
    setTimer: (run: () => void, delayMs: number) => NodeJS.Timeout = setTimeout,
  ) {
    this.#onDue = onDue;
    this.#setTimer = setTimer;
    this.#wait(delayMs);
  }

  #wait(leftMs: number): void {
    const partMs = Math.min(leftMs, timerMsMax);
    this.#timer = this.#setTimer(() => {
      if (leftMs > partMs) this.#wait(leftMs - partMs);
      else this.#onDue();
    }, partMs);
    this.#timer.unref();
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}
