/** A scheduled event that can be canceled. */
export interface Scheduled {
  cancel(): void;
}

class Entry implements Scheduled {
  readonly atMs: number;
  readonly number: number;
  run: (() => void) | null;
  readonly maySettle: boolean;

  constructor(atMs: number, number: number, run: () => void, maySettle: boolean) {
    this.atMs = atMs;
    this.number = number;
    this.run = run;
    this.maySettle = maySettle;
  }

  cancel(): void {
    this.run = null;
  }
}

/**
 * A clock that advances from event to event. Events run in time order, with ties broken by scheduling order.
 */
export class VirtualTime {
  nowMs = 1_000_000;
  #number = 0;
  readonly #heap: Entry[] = [];

  after(ms: number, run: () => void): Scheduled {
    return this.#push(new Entry(this.nowMs + ms, this.#number++, run, true));
  }

  /**
   * Like `after`, for callbacks that neither create nor settle a promise. The next event runs without waiting
   * for microtasks.
   */
  plainlyAfter(ms: number, run: () => void): Scheduled {
    return this.#push(new Entry(this.nowMs + ms, this.#number++, run, false));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Runs all events up to `untilMs`, including the promise callbacks that they trigger. */
  async runUntil(untilMs: number): Promise<void> {
    // Continue as a microtask regardless of the caller, so that a `nextTick` callback runs only after all
    // other microtasks.
    await Promise.resolve();
    // The caller may also have settled promises.
    let isFirst = true;
    for (let next = this.#heap.at(0); next !== undefined && next.atMs <= untilMs; next = this.#heap.at(0)) {
      this.#pop();
      if (next.run === null) continue;
      this.nowMs = next.atMs;
      next.run();
      // Run the callbacks of all promises that this event settled before the next event.
      if (isFirst || next.maySettle) await new Promise(afterPromises);
      isFirst = false;
    }
    this.nowMs = untilMs;
  }

  #push(entry: Entry): Entry {
    const heap = this.#heap;
    let at = heap.push(entry) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (isBefore(heap[parent], entry)) break;
      heap[at] = heap[parent];
      at = parent;
    }
    heap[at] = entry;
    return entry;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = at * 2 + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1], heap[child])) child++;
      if (isBefore(last, heap[child])) break;
      heap[at] = heap[child];
      at = child;
    }
    heap[at] = last;
  }
}

function afterPromises(resolve: (value: unknown) => void): void {
  process.nextTick(resolve);
}

function isBefore(one: Entry, other: Entry): boolean {
  return one.atMs === other.atMs ? one.number < other.number : one.atMs < other.atMs;
}
