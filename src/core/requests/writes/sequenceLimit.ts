import type { LogMessage } from "../../logMessage.ts";

/** A parent's sequence counter is a 32-bit field of its stat, and stops at this value. */
export const maxSequence = 2 ** 31 - 1;
/** The counter value from which operators are warned. At 1,000 creates a second, it leaves a week. */
export const highSequence = 1_500_000_000;
const maxTrackedParents = 100;

/**
 * Rejects sequential creates under a parent whose counter is exhausted, and reports such parents long before.
 *
 * DIFFERS: ZooKeeper gives every further znode the number 2147483647, or a negative one. Several clients then
 * hold one lock.
 */
export class SequenceLimit {
  readonly #parents = new Set<string>();
  readonly #log: { report(report: LogMessage): void };
  readonly #getCounter: (path: string) => number;

  /** @param getCounter Returns a znode's counter, or 0 if it does not exist. */
  constructor(log: { report(report: LogMessage): void }, getCounter: (path: string) => number) {
    this.#log = log;
    this.#getCounter = getCounter;
  }

  /** Returns whether a sequential create may use `counter`. Call this only from `highSequence` on. */
  admit(parentPath: string, counter: number): boolean {
    if (!this.#parents.has(parentPath) && this.#parents.size < maxTrackedParents) {
      this.#parents.add(parentPath);
      this.#log.report({
        level: "warn",
        message:
          `the sequence counter of ${parentPath} is at ${Math.min(counter, maxSequence)}, and sequential ` +
          `creates under that znode fail from ${maxSequence} on; recreate it, or use another parent`,
      });
    }
    return counter < maxSequence;
  }

  /** Returns the highest counter that sequential creates use, or null if it is below `highSequence`. */
  findHighestCounter(): number | null {
    let highestCounter: number | null = null;
    for (const path of this.#parents) {
      const counter = this.#getCounter(path);
      if (counter < highSequence) this.#parents.delete(path);
      else highestCounter = Math.max(highestCounter ?? 0, counter);
    }
    return highestCounter;
  }
}
