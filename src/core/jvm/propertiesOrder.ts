import { hashString } from "./hashCode.ts";

const initialBinCount = 16;

/**
 * Sorts keys from insertion order into the iteration order of java.util.Properties, which is backed by a
 * ConcurrentHashMap. Unlike `sortInJavaMapOrder`, this also reproduces the order within each bin, which
 * changes on every resize (ConcurrentHashMap.transfer). Keys must be distinct.
 */
export function sortInPropertiesOrder(keys: Iterable<string>): string[] {
  let bins: string[][] = Array.from({ length: initialBinCount }, () => []);
  let size = 0;
  for (const key of keys) {
    bins[hashString(key) & (bins.length - 1)].push(key);
    if (++size >= bins.length * 0.75) bins = resizeBins(bins);
  }
  return bins.flat();
}

/**
 * Splits each bin in two. The longest trailing run of keys that map to the same new bin keeps its order. The
 * keys before that run are prepended to their new bins, which reverses their order.
 */
function resizeBins(bins: readonly (readonly string[])[]): string[][] {
  const tableHalves: [string[][], string[][]] = [[], []];
  for (const bin of bins) {
    const getHalfIndex = (key: string): 0 | 1 => ((hashString(key) & bins.length) === 0 ? 0 : 1);
    let lastRunStart = bin.length - 1;
    while (lastRunStart > 0 && getHalfIndex(bin[lastRunStart - 1]) === getHalfIndex(bin[lastRunStart]))
      lastRunStart--;
    const newBins: [string[], string[]] = [[], []];
    if (bin.length > 0) newBins[getHalfIndex(bin[lastRunStart])] = bin.slice(lastRunStart);
    for (const key of bin.slice(0, Math.max(lastRunStart, 0))) newBins[getHalfIndex(key)].unshift(key);
    tableHalves[0].push(newBins[0]);
    tableHalves[1].push(newBins[1]);
  }
  return [...tableHalves[0], ...tableHalves[1]];
}
