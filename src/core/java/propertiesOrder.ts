import { javaHashCode, javaSpread } from "./javaHash.ts";

const firstBins = 16;

/**
 * Sorts keys, given in insertion order, into the iteration order of java.util.Properties, that is, by bin of
 * its ConcurrentHashMap. Unlike `inJavaMapOrder`, this also reproduces the order within each bin, which
 * changes on every resize (ConcurrentHashMap.transfer). Keys must be distinct.
 */
export function inPropertiesOrder(keys: Iterable<string>): string[] {
  let bins: string[][] = Array.from({ length: firstBins }, () => []);
  let size = 0;
  for (const key of keys) {
    bins[hashOf(key) & (bins.length - 1)].push(key);
    if (++size >= bins.length * 0.75) bins = doubled(bins);
  }
  return bins.flat();
}

function hashOf(key: string): number {
  return javaSpread(javaHashCode(key));
}

/**
 * Splits each bin in two. The longest trailing run of keys that map to the same new bin keeps its order. The
 * keys before that run are prepended to their new bins, which reverses their order.
 */
function doubled(bins: readonly (readonly string[])[]): string[][] {
  const halves: [string[][], string[][]] = [[], []];
  for (const bin of bins) {
    const halfOf = (key: string): 0 | 1 => ((hashOf(key) & bins.length) === 0 ? 0 : 1);
    let endAt = bin.length - 1;
    while (endAt > 0 && halfOf(bin[endAt - 1]) === halfOf(bin[endAt])) endAt--;
    const split: [string[], string[]] = [[], []];
    if (bin.length > 0) split[halfOf(bin[endAt])] = bin.slice(endAt);
    for (const key of bin.slice(0, Math.max(endAt, 0))) split[halfOf(key)].unshift(key);
    halves[0].push(split[0]);
    halves[1].push(split[1]);
  }
  return [...halves[0], ...halves[1]];
}
