/**
 * Decides when a snapshot is due (SyncRequestProcessor.shouldSnapshot). The threshold is half of snapCount
 * transactions or half of snapSizeLimit bytes, plus a random fraction of the other half. The jitter keeps
 * ensemble members from all taking a snapshot at the same time.
 */
export class SnapshotTrigger {
  readonly #snapCount: number;
  readonly #sizeLimitBytes: number;
  readonly #random: () => number;
  #count = 0;
  #bytes = 0;
  #countThreshold = 0;
  #bytesThreshold = 0;

  /** @param sizeLimitBytes The snapSizeLimit in bytes. A value of 0 or less means no limit. */
  constructor(snapCount: number, sizeLimitBytes: number, random: () => number) {
    this.#snapCount = Math.max(2, snapCount);
    this.#sizeLimitBytes = sizeLimitBytes;
    this.#random = random;
    this.reset();
  }

  reset(): void {
    this.#count = 0;
    this.#bytes = 0;
    const halfCount = Math.floor(this.#snapCount / 2);
    this.#countThreshold = halfCount + Math.floor(this.#random() * halfCount);
    const halfBytes = this.#sizeLimitBytes / 2;
    this.#bytesThreshold =
      this.#sizeLimitBytes > 0 ? halfBytes + Math.floor(this.#random() * halfBytes) : Infinity;
  }

  /** Counts a transaction. Returns true if a snapshot is due. */
  add(bytes: number): boolean {
    this.#count++;
    this.#bytes += bytes;
    return this.#count > this.#countThreshold || this.#bytes > this.#bytesThreshold;
  }
}
