import { getTopNamespace } from "../../../util/znodePaths.ts";
import type { AvgMinMaxCounter, MetricSet } from "../../metrics/metricTypes.ts";

/** Number of entries in the recent-path cache, and maximum length of a cached path. */
const pathCacheSize = 256;
const maxCachedPathLength = 128;

/**
 * Records read or write sizes per namespace (top-level znode). Caches the counters for recently seen paths.
 * On a cache miss, first tries the previous path's namespace, which usually matches.
 */
export class NamespaceCounter {
  readonly #metricSet: MetricSet<AvgMinMaxCounter>;
  readonly #cachedPaths: string[] = Array.from({ length: pathCacheSize }, () => "");
  readonly #cachedCounters: (AvgMinMaxCounter | null)[] = Array.from({ length: pathCacheSize }, () => null);
  #lastPrefix = "/";
  #lastCounter: AvgMinMaxCounter | null = null;

  constructor(metricSet: MetricSet<AvgMinMaxCounter>) {
    this.#metricSet = metricSet;
  }

  add(path: string, bytes: number): void {
    const { length } = path;
    if (length < 2) return;
    if (length > maxCachedPathLength) return this.#findCounter(path)?.add(bytes);
    const index =
      (path.charCodeAt(length - 1) + path.charCodeAt(length - 2) * 10 + length) & (pathCacheSize - 1);
    if (this.#cachedPaths[index] !== path) {
      this.#cachedPaths[index] = path;
      this.#cachedCounters[index] = this.#findCounter(path);
    }
    this.#cachedCounters[index]?.add(bytes);
  }

  #findCounter(path: string): AvgMinMaxCounter | null {
    if (this.#lastCounter !== null && path.startsWith(this.#lastPrefix)) return this.#lastCounter;
    const namespace = getTopNamespace(path);
    if (namespace === null) return null;
    this.#lastPrefix = `/${namespace}/`;
    return (this.#lastCounter = this.#metricSet.getOrCreate(namespace));
  }
}
