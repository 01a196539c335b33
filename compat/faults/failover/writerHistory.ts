import { posix } from "node:path";

/** What one writer has reported. writerPool.ts describes the events. */
export class WriterHistory {
  readonly library: string;
  readonly path: string;
  /** The error of each failed request. */
  readonly errors: string[] = [];
  /** The kinds of the watches that have fired since the writer last set its watches. */
  firedWatches: string[] = [];
  readCount = 0;
  isWatching = false;
  isClosed = false;
  hasDisconnected = false;
  hasLostLatch = false;
  readonly #batchSize: number;
  /** The name of the znode that each write created, or null if the write failed. */
  readonly #resultByNumber = new Map<number, string | null>();
  readonly #ackTimesMs: number[] = [];

  constructor(library: string, path: string, batchSize: number) {
    this.library = library;
    this.path = path;
    this.#batchSize = batchSize;
  }

  get ackCount(): number {
    return this.#ackTimesMs.length;
  }

  get isDisturbed(): boolean {
    return this.hasDisconnected || this.hasLostLatch || this.errors.length > 0;
  }

  record(event: string, args: readonly string[], timeMs: number): void {
    switch (event) {
      case "ok":
        this.#resultByNumber.set(Number(args[0]), posix.basename(args[1]));
        this.#ackTimesMs.push(timeMs);
        break;
      case "failed":
        this.#resultByNumber.set(Number(args[0]), null);
        this.errors.push(args.slice(1).join(" "));
        break;
      case "read":
        this.readCount++;
        break;
      case "readFailed":
        this.errors.push(args[0]);
        break;
      case "watching":
        this.isWatching = true;
        break;
      case "fired":
        this.firedWatches.push(args[0]);
        break;
      case "disconnected":
        this.hasDisconnected = true;
        break;
      case "revoked":
        this.hasLostLatch = true;
        break;
      case "closed":
        this.isClosed = true;
        break;
      default:
        throw new Error(`${this.path} reported the unknown event ${event}`);
    }
  }

  /** Returns the longest interval between two acknowledged writes that ends after `sinceMs`. */
  getLongestGapMs(sinceMs: number): number {
    return this.#ackTimesMs.reduce(
      (longestMs, timeMs, i, timesMs) =>
        i > 0 && timeMs > sinceMs ? Math.max(longestMs, timeMs - timesMs[i - 1]) : longestMs,
      0,
    );
  }

  /**
   * Compares a closed writer's results with the names of the znodes that it created. An acknowledged write
   * must have taken effect exactly once, a failed write at most once, and all writes in the order of sending.
   */
  findViolations(names: readonly string[]): string[] {
    const violations: string[] = [];
    const nameByNumber = new Map<number, string>();
    let previousNumber = 0;
    const getSequence = (name: string): number => Number(name.split("-")[1]);
    for (const name of names.toSorted((a, b) => getSequence(a) - getSequence(b))) {
      const number = Number(name.split("-")[0]);
      if (nameByNumber.has(number)) violations.push(`write ${number} took effect twice`);
      else if (!this.#resultByNumber.has(number)) violations.push(`write ${number} has no result`);
      else if (this.#getPosition(number) < this.#getPosition(previousNumber))
        violations.push(`write ${number} took effect after write ${previousNumber}`);
      nameByNumber.set(number, name);
      previousNumber = number;
    }
    for (const [number, name] of this.#resultByNumber)
      if (name !== null && nameByNumber.get(number) !== name)
        violations.push(
          `write ${number} returned ${name}, but created ${nameByNumber.get(number) ?? "nothing"}`,
        );
    return violations.map((violation) => `${this.path}: ${violation}`);
  }

  /**
   * Returns a write's position in the order of sending. The order within a batch is unknown for concurrent
   * goroutines, and for the background operations that Curator requeues while it is disconnected.
   */
  #getPosition(number: number): number {
    const isUnordered = this.library === "go" || (this.library === "curator" && this.hasDisconnected);
    return isUnordered ? Math.floor(number / this.#batchSize) : number;
  }
}
