/** The lowest adaptive size limit. Replaying this much takes about a second. */
const minAdaptiveLimitBytes = 512 * 1024 * 1024;
/** Under the adaptive limit, snapshots add about a twelfth to the bytes that the server writes. */
const logBytesPerSnapshotByte = 16;

export interface SnapshotTriggerOptions {
  readonly snapCount: number;
  /** A value of 0 or less means no limit. */
  readonly snapSizeLimitBytes: number;
  /**
   * Whether a small tree lowers `snapSizeLimitBytes`. DIFFERS: ZooKeeper logs up to 4 GiB between snapshots
   * by default, whatever the size of the tree.
   */
  readonly isSnapSizeLimitAdaptive: boolean;
}

/**
 * Decides when a snapshot is due (SyncRequestProcessor.shouldSnapshot). The threshold is half of snapCount
 * transactions or half of snapSizeLimit bytes, plus a random fraction of the other half. The jitter keeps
 * ensemble members from all taking a snapshot at the same time.
 */
export class SnapshotTrigger {
  readonly #options: SnapshotTriggerOptions;
  readonly #random: () => number;
  #count = 0;
  #bytes = 0;
  /** What was logged before the count began, and is in no snapshot. */
  #carriedCount = 0;
  #carriedBytes = 0;
  #countThreshold = 0;
  #bytesThreshold = 0;
  #bytesJitter = 0;
  /** Uncompressed size of the last snapshot that this process wrote. */
  #snapshotBytes = 0;

  constructor(options: SnapshotTriggerOptions, random: () => number) {
    this.#options = options;
    this.#random = random;
    this.reset();
  }

  reset(): void {
    this.#count = this.#bytes = this.#carriedCount = this.#carriedBytes = 0;
    const halfCount = Math.floor(Math.max(2, this.#options.snapCount) / 2);
    this.#countThreshold = halfCount + Math.floor(this.#random() * halfCount);
    this.#bytesJitter = this.#random();
    this.#updateBytesThreshold();
  }

  /** Counts a transaction. Returns true if a snapshot is due. */
  add(bytes: number): boolean {
    this.#count++;
    this.#bytes += bytes;
    return (
      this.#count + this.#carriedCount > this.#countThreshold ||
      this.#bytes + this.#carriedBytes > this.#bytesThreshold
    );
  }

  /**
   * Continues from the transactions that recovery has replayed. DIFFERS: ZooKeeper starts at zero, so a
   * follower that restarts often enough never takes a snapshot.
   */
  onRecovered(txnCount: number, txnBytes: number): void {
    this.#count = this.#bytes = 0;
    this.#carriedCount = txnCount;
    this.#carriedBytes = txnBytes;
  }

  /** Makes the next transaction repeat the snapshot. */
  onSnapshotCanceled(): void {
    this.#carriedCount = this.#countThreshold;
  }

  onSnapshotWritten(uncompressedBytes: number): void {
    this.#carriedCount = this.#carriedBytes = 0;
    this.#snapshotBytes = uncompressedBytes;
    this.#updateBytesThreshold();
  }

  #updateBytesThreshold(): void {
    const { snapSizeLimitBytes, isSnapSizeLimitAdaptive } = this.#options;
    const adaptiveLimitBytes = isSnapSizeLimitAdaptive
      ? Math.max(minAdaptiveLimitBytes, logBytesPerSnapshotByte * this.#snapshotBytes)
      : Infinity;
    const halfBytes = Math.min(snapSizeLimitBytes, adaptiveLimitBytes) / 2;
    this.#bytesThreshold = halfBytes > 0 ? halfBytes + Math.floor(this.#bytesJitter * halfBytes) : Infinity;
  }
}
