import { SeededRandom } from "../random.ts";

/**
 * Candidate variation rates. The variation rate is the probability that a setting differs from its default,
 * and each seed picks one rate.
 */
const variationRates = [0, 0.1, 0.2, 0.35, 0.6];

/**
 * Setting values, by name, that override the randomly sampled values. Null selects the default. The special
 * entry `variationRate: 0` leaves all other settings at their defaults.
 */
export type SettingOverrides = Readonly<Record<string, unknown>>;

/**
 * Draws random settings for one run. Each value depends only on the seed and the setting's name, so adding or
 * overriding one setting does not affect any other.
 */
export class SettingSampler {
  /** The settings that differ from their defaults. */
  readonly nonDefaults = new Map<string, unknown>();
  readonly #seed: number;
  readonly #overrides: SettingOverrides;
  readonly #variationRate: number;

  /** @param seed The run's random seed, or null to use the default value for every setting. */
  constructor(seed: number | null, overrides: SettingOverrides = {}) {
    this.#seed = seed ?? 0;
    this.#overrides = overrides;
    const sampledRate = variationRates[this.#createRandom("variationRate").nextInt(variationRates.length)];
    this.#variationRate = seed === null ? 0 : Number(overrides["variationRate"] ?? sampledRate);
  }

  /**
   * Returns `defaultValue` or, with a probability equal to the seed's variation rate, one of `alternatives`.
   */
  pick<T>(name: string, defaultValue: T, ...alternatives: T[]): T {
    return this.#pickWithRate(this.#variationRate, name, defaultValue, alternatives);
  }

  /**
   * Like `pickFlag`, but for an off-by-default feature that deserves more coverage. Returns true with 45%
   * probability, unless the seed's variation rate is 0.
   */
  pickMode(name: string): boolean {
    return this.#pickWithRate(this.#variationRate === 0 ? 0 : 0.45, name, false, [true]);
  }

  #pickWithRate<T>(rate: number, name: string, defaultValue: T, alternatives: readonly T[]): T {
    const random = this.#createRandom(name);
    const sampledValue = random.chance(rate)
      ? alternatives[random.nextInt(alternatives.length)]
      : defaultValue;
    const value = name in this.#overrides ? ((this.#overrides[name] ?? defaultValue) as T) : sampledValue;
    if (value !== defaultValue) this.nonDefaults.set(name, value);
    return value;
  }

  pickFlag(name: string, defaultValue: boolean): boolean {
    return this.pick(name, defaultValue, !defaultValue);
  }

  #createRandom(name: string): SeededRandom {
    let hash = this.#seed;
    for (let i = 0; i < name.length; i++)
      hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193) ^ (hash >>> 15);
    return new SeededRandom(hash);
  }
}
