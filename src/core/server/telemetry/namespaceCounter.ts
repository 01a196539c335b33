import { topNamespace } from "../../paths/paths.ts";
import type { AvgMinMaxCounter } from "../../stats/avgMinMaxCounter.ts";
import type { MetricSet } from "../../stats/metricSet.ts";

/** Number of entries in the recent-path cache, and maximum length of a cached path. */
const pathsMax = 256;
const lengthMax = 128;

/**
 * Records sizes per top-level znode. The counters for recently seen paths are cached. On a cache miss, the
 * path is usually under the same top-level znode as the previous path.
 */
export class NamespaceCounter {
  readonly #set: MetricSet<AvgMinMaxCounter>;
  readonly #paths: string[] = Array.from({ length: pathsMax }, () => "");
  readonly #metrics: (AvgMinMaxCounter | null)[] = Array.from({ length: pathsMax }, () => null);
  #prefix = "/";
  #metric: AvgMinMaxCounter | null = null;

  constructor(set: MetricSet<AvgMinMaxCounter>) {
    this.#set = set;
  }

  add(path: string, bytes: number): void {
    const { length } = path;
    if (length < 2) return;
    if (length > lengthMax) return this.#find(path)?.add(bytes);
    const place = (path.charCodeAt(length - 1) + path.charCodeAt(length - 2) * 10 + length) & (pathsMax - 1);
    if (this.#paths[place] !== path) {
      this.#paths[place] = path;
      this.#metrics[place] = this.#find(path);
    }
    this.#metrics[place]?.add(bytes);
  }

  #find(path: string): AvgMinMaxCounter | null {
    if (this.#metric !== null && path.startsWith(this.#prefix)) return this.#metric;
    const namespace = topNamespace(path);
    if (namespace === null) return null;
    this.#prefix = `/${namespace}/`;
    return (this.#metric = this.#set.of(namespace));
  }
}
