/** Number of bytes that are weighted the same as one request when ranking entries by load. */
const bytesPerRequest = 4096;

/** Request and byte counts for a path or a client, estimated from samples. */
export class Tally {
  reads = 0;
  writes = 0;
  /** Total size of read replies. */
  readBytes = 0;
  /** Total size of write requests. */
  writtenBytes = 0;
  /** The client's address. Only set in per-session counts. */
  address: string | null = null;

  add(isWrite: boolean, requests: number, bytes: number): void {
    if (isWrite) {
      this.writes += requests;
      this.writtenBytes += bytes;
    } else {
      this.reads += requests;
      this.readBytes += bytes;
    }
  }

  merge(other: Tally): void {
    this.add(false, other.reads, other.readBytes);
    this.add(true, other.writes, other.writtenBytes);
    this.address ??= other.address;
  }

  /** The score used to rank entries: the number of requests plus the number of bytes in units of 4 KiB. */
  get load(): number {
    return this.reads + this.writes + (this.readBytes + this.writtenBytes) / bytesPerRequest;
  }
}

/**
 * Tracks the keys that cause the most load, in bounded memory. When there are too many keys, the half with
 * the lowest load is evicted. An evicted key that reappears restarts at 0, so its load is underreported.
 */
export class HeavyHitters<Key> {
  readonly #keptMax: number;
  readonly #tallies = new Map<Key, Tally>();

  /** @param keptMax Number of keys retained after an eviction. Up to twice as many are held in memory. */
  constructor(keptMax: number) {
    this.#keptMax = keptMax;
  }

  get size(): number {
    return this.#tallies.size;
  }

  of(key: Key): Tally {
    const known = this.#tallies.get(key);
    if (known !== undefined) return known;
    if (this.#tallies.size >= 2 * this.#keptMax) this.#forgetHalf();
    const tally = new Tally();
    this.#tallies.set(key, tally);
    return tally;
  }

  /** Returns the `count` entries with the highest load, in descending order. */
  top(count: number): [key: Key, tally: Tally][] {
    return [...this.#tallies].sort(([, a], [, b]) => b.load - a.load).slice(0, count);
  }

  mergeInto(sum: HeavyHitters<Key>): void {
    for (const [key, tally] of this.#tallies) sum.of(key).merge(tally);
  }

  #forgetHalf(): void {
    const kept = this.top(this.#keptMax);
    this.#tallies.clear();
    for (const [key, tally] of kept) this.#tallies.set(key, tally);
  }
}
