import { SeededRandom } from "../random.ts";

/** Probability that a setting differs from its usual value. Each seed has one of these. */
const variationRates = [0, 0.1, 0.2, 0.35, 0.6];

/** Values of settings by name, in place of those that the seed draws. Null stands for the usual value. `variationRate: 0` leaves all others at theirs. */
export type Overrides = Readonly<Record<string, unknown>>;

/**
 * Draws the settings of one run. Each value depends only on the seed and the name of the setting, so adding or
 * overriding a setting changes no other.
 */
export class Draws {
  /** The settings that differ from their usual value. */
  readonly unusual = new Map<string, unknown>();
  readonly #seed: number;
  readonly #overrides: Overrides;
  readonly #variationRate: number;

  /** @param seed Null gives every setting its usual value. */
  constructor(seed: number | null, overrides: Overrides = {}) {
    this.#seed = seed ?? 0;
    this.#overrides = overrides;
    const drawn = variationRates[this.#randomFor("variationRate").below(variationRates.length)];
    this.#variationRate = seed === null ? 0 : Number(overrides["variationRate"] ?? drawn);
  }

  /** Returns `usual` or, at the variation rate of the seed, one of `others`. */
  pick<T>(name: string, usual: T, ...others: T[]): T {
    return this.#pickAt(this.#variationRate, name, usual, others);
  }

  /** A flag that is off by default and turns on much code of its own. Every seed that varies at all has it often. */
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
