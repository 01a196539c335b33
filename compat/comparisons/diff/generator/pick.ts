import type { SeededRandom } from "../../../../test/simulation/random.ts";

/** Picks an item uniformly at random. */
export function pick<T>(random: SeededRandom, items: readonly T[]): T {
  if (items.length === 0) throw new RangeError("cannot pick from an empty array");
  return items[random.nextInt(items.length)];
}

export type Weighted<T> = readonly (readonly [weight: number, item: T])[];

/** Picks an item with probability proportional to its weight. At least one weight must be positive. */
export function pickWeighted<T>(random: SeededRandom, items: Weighted<T>): T {
  const totalWeight = items.reduce((total, [weight]) => total + weight, 0);
  let remainingWeight = random.next() * totalWeight;
  for (const [weight, item] of items) {
    remainingWeight -= weight;
    if (remainingWeight < 0) return item;
  }
  return items[items.length - 1][1];
}
