/**
 * Each value below this has its own bucket. Above it, a bucket's width is at most 1/32 of the values it
 * holds.
 */
const exactMax = 128;
const exactBits = 7;
const cellBits = 5;
const cellsPerOctave = 1 << cellBits;
const valueMax = 0x7fffffff;

/** Number of past copies of the counts to retain. The oldest copy is subtracted from the current counts. */
const copiesMax = 5;

/**
 * Computes quantiles over a sliding window, like the Prometheus Java client (TimeWindowQuantiles). `age` is
 * called at fixed intervals to discard the oldest values. Values are nonnegative integers, in ms or bytes.
 * Adding a value costs one array increment.
 */
export class RecentValues {
  /** Cumulative number of values per bucket. The array grows to fit the largest value. */
  #counts = new Uint32Array(exactMax);
  /** Copies of `#counts` from the most recent calls to `age`, oldest first. */
  readonly #copies: Uint32Array[] = [];

  add(value: number, times: number): void {
    // Fast path: nearly all values are latencies of a few milliseconds.
    if (value >= 0 && value < exactMax) this.#counts[value | 0] += times;
    else this.#addLarge(value, times);
  }

  #addLarge(value: number, times: number): void {
    const cell = cellOf(value);
    if (cell >= this.#counts.length) this.#grow(cell);
    this.#counts[cell] += times;
  }

  #grow(cell: number): void {
    const counts = new Uint32Array(Math.ceil((cell + 1) / cellsPerOctave) * cellsPerOctave);
    counts.set(this.#counts);
    this.#counts = counts;
  }

  /** Advances the window, discarding the values added before the fifth most recent call. */
  age(): void {
    this.#copies.push(this.#counts.slice());
    if (this.#copies.length > copiesMax) this.#copies.shift();
  }

  /**
   * Returns the values at the given quantiles, which must be in ascending order. Returns NaN for each if
   * there are no recent values.
   */
  quantiles(quantiles: readonly number[]): number[] {
    const past = this.#copies.length < copiesMax ? none : this.#copies[0];
    const recent = this.#counts.map((count, cell) => count - (past[cell] ?? 0));
    const total = recent.reduce((sum, count) => sum + count, 0);
    if (total === 0) return quantiles.map(() => NaN);
    let cell = 0;
    let seen = recent[0];
    return quantiles.map((quantile) => {
      while (seen < quantile * total && cell < recent.length - 1) seen += recent[++cell];
      return valueOf(cell);
    });
  }
}

const none = new Uint32Array(0);

function cellOf(value: number): number {
  if (value < exactMax) return value > 0 ? Math.trunc(value) : 0;
  const whole = value > valueMax ? valueMax : Math.trunc(value);
  const octave = 31 - Math.clz32(whole);
  const withinOctave = (whole >>> (octave - cellBits)) & (cellsPerOctave - 1);
  return exactMax + (octave - exactBits) * cellsPerOctave + withinOctave;
}

/** Returns the midpoint of a bucket. */
function valueOf(cell: number): number {
  if (cell < exactMax) return cell;
  const above = cell - exactMax;
  const width = 2 ** (exactBits + Math.floor(above / cellsPerOctave) - cellBits);
  return (cellsPerOctave + (above % cellsPerOctave)) * width + Math.floor(width / 2);
}
