import { LargeMap } from "../../util/largeCollections.ts";
import { getParentPath } from "../../util/znodePaths.ts";

/** The size of a znode together with its descendants. */
export interface SubtreeSize {
  readonly path: string;
  znodes: number;
  /** The total length of the paths and the data, as in the metric `approximate_data_size`. */
  bytes: number;
}

export interface SizeOptions {
  readonly root: string;
  /** Number of levels below `root` at which subtrees are listed. Deeper znodes are counted too. */
  readonly depth: number;
  /** Maximum number of subtrees to list. */
  readonly count: number;
}

export const defaultSizeOptions = { depth: 10, count: 20 } as const;

/** Finds the largest subtrees. Takes znodes in any order, and needs no memory per leaf. */
export class SubtreeSizes {
  readonly #options: SizeOptions;
  /** The parents within the depth. Until `finish`, a size excludes the other parents in the subtree. */
  readonly #parents = new LargeMap<string, SubtreeSize>();
  /** The leaves within the depth that may be among the largest subtrees. */
  #leaves: SubtreeSize[] = [];
  #minLeafBytes = 0;
  #lastParent: SubtreeSize | null = null;

  constructor(options: SizeOptions) {
    this.#options = options;
  }

  /** Counts a znode, which must be the root or one of its descendants. */
  add(path: string, dataLength: number, hasChildren: boolean): void {
    const bytes = path.length + dataLength;
    const listedPath = this.#truncateToDepth(path);
    const isListedLeaf = !hasChildren && listedPath === path && path !== this.#options.root;
    const parent = this.#getParent(isListedLeaf ? getParentPath(path) : listedPath);
    parent.znodes++;
    parent.bytes += bytes;
    if (!isListedLeaf || bytes <= this.#minLeafBytes) return;
    const { count } = this.#options;
    if (this.#leaves.push({ path, znodes: 1, bytes }) <= 2 * count) return;
    this.#leaves = this.#leaves.sort(compareSizes).slice(0, count);
    this.#minLeafBytes = this.#leaves[count - 1].bytes;
  }

  /** Registers the parent of `path` for `isParent`, for a source that does not have child counts. */
  addParentOf(path: string): void {
    if (path !== this.#options.root) this.#getParent(this.#truncateToDepth(getParentPath(path)));
  }

  isParent(path: string): boolean {
    return this.#parents.has(path);
  }

  /** Returns the largest subtrees, largest first. Call this once, after the last znode. */
  finish(): SubtreeSize[] {
    const { root, count } = this.#options;
    const parents = Array.from(this.#parents, ([, size]) => size);
    for (const { path, znodes, bytes } of parents.sort((a, b) => b.path.length - a.path.length)) {
      if (path === root) continue;
      const parent = this.#getParent(getParentPath(path));
      parent.znodes += znodes;
      parent.bytes += bytes;
    }
    // A leaf may have received children during the scan.
    const leaves = this.#leaves.filter(({ path }) => !this.isParent(path));
    return parents.concat(leaves).sort(compareSizes).slice(0, count);
  }

  #truncateToDepth(path: string): string {
    const { root, depth } = this.#options;
    let end = root === "/" ? 0 : root.length;
    for (let level = 0; level < depth && end !== -1; level++) end = path.indexOf("/", end + 1);
    return end === -1 ? path : path.slice(0, end);
  }

  /** Returns the entry of a parent. Creates it and the entries of its ancestors if they are missing. */
  #getParent(path: string): SubtreeSize {
    if (this.#lastParent?.path === path) return this.#lastParent;
    const parent = this.#parents.get(path) ?? { path, znodes: 0, bytes: 0 };
    for (let entry = parent; !this.isParent(entry.path);) {
      this.#parents.set(entry.path, entry);
      if (entry.path !== this.#options.root) entry = { path: getParentPath(entry.path), znodes: 0, bytes: 0 };
    }
    return (this.#lastParent = parent);
  }
}

function compareSizes(a: SubtreeSize, b: SubtreeSize): number {
  return b.bytes - a.bytes || (a.path < b.path ? -1 : 1);
}

/** Formats the sizes as a header line, followed by one line per subtree. */
export function formatSubtreeSizes(sizes: readonly SubtreeSize[]): string[] {
  const rows = [
    ["BYTES", "ZNODES", "PATH"],
    ...sizes.map(({ bytes, znodes, path }) => [
      bytes.toLocaleString("en"),
      znodes.toLocaleString("en"),
      path,
    ]),
  ];
  const getWidth = (column: number): number =>
    rows.reduce((max, row) => Math.max(max, row[column].length), 0);
  const [bytesWidth, znodesWidth] = [getWidth(0), getWidth(1)];
  return rows.map(
    ([bytes, znodes, path]) => `${bytes.padStart(bytesWidth)}  ${znodes.padStart(znodesWidth)}  ${path}`,
  );
}
