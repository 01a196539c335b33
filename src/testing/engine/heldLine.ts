import { clearTimeout, setTimeout, steadyMs } from "../../node/realTime.ts";

interface Step {
  readonly run: () => void;
  readonly bytes: number;
  /** What holds the step back; `release` of the same object ends that. */
  readonly cause: object | null;
  dueMs: number;
}

/** Steps in one direction of a connection. What comes later waits behind what is held back. */
export class HeldLine {
  #steps: Step[] = [];
  #timer: NodeJS.Timeout | null = null;
  #isFrozen = false;
  /** Bytes of all steps that wait. */
  heldBytes = 0;

  get isEmpty(): boolean {
    return this.#steps.length === 0;
  }

  /** Runs a step, at once or when it is its turn. */
  add(run: () => void, bytes = 0, delayMs = 0, cause: object | null = null): void {
    if (delayMs === 0 && this.isEmpty && !this.#isFrozen) return run();
    this.#steps.push({ run, bytes, cause, dueMs: steadyMs() + delayMs });
    this.heldBytes += bytes;
    if (this.#steps.length === 1) this.#goOn();
  }

  /** Runs a step that waits behind nothing but a freeze. */
  pass(run: () => void): void {
    if (this.#isFrozen) this.add(run);
    else run();
  }

  /** Holds nothing back any more for this reason. */
  release(cause: object): void {
    for (const step of this.#steps) if (step.cause === cause) step.dueMs = 0;
    this.#goOn();
  }

  /** Holds everything back until `thaw`. */
  freeze(): void {
    this.#isFrozen = true;
    this.#stopTimer();
  }

  thaw(): void {
    this.#isFrozen = false;
    this.#goOn();
  }

  /** Forgets what waits. */
  clear(): void {
    this.#steps = [];
    this.heldBytes = 0;
    this.#stopTimer();
  }

  #goOn(): void {
    this.#stopTimer();
    while (!this.#isFrozen) {
      const first = this.#steps.at(0);
      if (first === undefined) return;
      const waitMs = first.dueMs - steadyMs();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.#goOn(), Math.ceil(waitMs)).unref();
        return;
      }
      this.#steps.shift();
      this.heldBytes -= first.bytes;
      first.run();
    }
  }

  #stopTimer(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}
