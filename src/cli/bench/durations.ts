/** Number of buckets per power of two. Values are accurate to about one percent. */
const bucketsPerOctave = 64;
/** The histogram covers up to 2^27 microseconds, about two minutes. Longer durations are clamped. */
const octaves = 27;

/** A compact latency histogram. Recording a value takes a few nanoseconds. */
export class Durations {
  readonly #counts = new Float64Array(octaves * bucketsPerOctave + 1);
  #count = 0;
  #maxMs = 0;

  get count(): number {
    return this.#count;
  }

  get maxMs(): number {
    return this.#maxMs;
  }

  add(ms: number): void {
    const bucket = Math.floor(Math.log2(Math.max(0, ms) * 1000 + 1) * bucketsPerOctave);
    this.#counts[Math.min(bucket, octaves * bucketsPerOctave)]++;
    this.#count++;
    if (ms > this.#maxMs) this.#maxMs = ms;
  }

  /** Merges another histogram into this one. */
  addAll(other: Durations): void {
    for (let i = 0; i < this.#counts.length; i++) this.#counts[i] += other.#counts[i];
    this.#count += other.#count;
    this.#maxMs = Math.max(this.#maxMs, other.#maxMs);
  }

  /** Returns the latency in ms at the given quantile, or NaN if the histogram is empty. */
  quantileMs(share: number): number {
    if (this.#count === 0) return Number.NaN;
    let left = Math.max(1, Math.ceil(share * this.#count));
    let bucket = 0;
    while ((left -= this.#counts[bucket]) > 0) bucket++;
    const ms = (2 ** ((bucket + 0.5) / bucketsPerOctave) - 1) / 1000;
    return Math.min(ms, this.#maxMs);
  }
}
