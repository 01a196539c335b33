import { SeededRandom } from "../random.ts";

/** Probability that a setting differs from its default. Each seed uses one of these rates. */
const variationRates = [0, 0.1, 0.2, 0.35, 0.6];

/**
 * Setting values, by name, that override the values drawn from the seed. Null selects the default.
 * `variationRate: 0` leaves all other settings at their defaults.
 */
export type Overrides = Readonly<Record<string, unknown>>;

/**
 * Draws random settings for one run. Each value depends only on the seed and the setting's name, so adding or
 * overriding one setting does not affect any other.
 */
export class Draws {
  /** The settings that differ from their defaults. */
  readonly unusual = new Map<string, unknown>();
  readonly #seed: number;
  readonly #overrides: Overrides;
  readonly #variationRate: number;

  /** @param seed If null, every setting gets its default value. */
  constructor(seed: number | null, overrides: Overrides = {}) {
    this.#seed = seed ?? 0;
    this.#overrides = overrides;
    const drawn = variationRates[this.#randomFor("variationRate").below(variationRates.length)];
    this.#variationRate = seed === null ? 0 : Number(overrides["variationRate"] ?? drawn);
  }

  /** Returns `usual` or, with a probability equal to the seed's variation rate, one of `others`. */
  pick<T>(name: string, usual: T, ...others: T[]): T {
    return this.#pickAt(this.#variationRate, name, usual, others);
  }

  /**
   * Draws a flag that is off by default and enables a large amount of separate code. The flag is often on for
   * any seed with a nonzero variation rate.
   */
  mode(name: string): boolean {
    return this.#pickAt(this.#variationRate === 0 ? 0 : 0.45, name, false, [true]);
  }

  #pickAt<T>(rate: number, name: string, usual: T, others: readonly T[]): T {
    const random = this.#randomFor(name);
    const drawn = random.chance(rate) ? others[random.below(others.length)] : usual;
    const value = name in this.#overrides ? ((this.#overrides[name] ?? usual) as T) : drawn;
    if (value !== usual) this.unusual.set(name, value);
    return value;
  }

  flag(name: string, usual: boolean): boolean {
    return this.pick(name, usual, !usual);
  }

  #randomFor(name: string): SeededRandom {
    let hash = this.#seed;
    for (let i = 0; i < name.length; i++)
      hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193) ^ (hash >>> 15);
    return new SeededRandom(hash);
  }
}
