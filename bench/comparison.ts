import { median, printTable } from "./table.ts";

/**
 * Collects measurements for several servers or sizes. Prints the medians side by side, along with the ratio
 * of the first column to each other column.
 */
export class Comparison {
  readonly #names: readonly string[];
  readonly #rows = new Map<string, Map<string, number[]>>();
  /** Rows that report the maximum instead of the median. */
  readonly #ofMost = new Set<string>();

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  note(what: string, name: string, value: number): void {
    const row = this.#rows.get(what) ?? new Map<string, number[]>();
    this.#rows.set(what, row.set(name, [...(row.get(name) ?? []), value]));
  }

  /** Like `note`, but for worst-case values: the row reports the maximum across all rounds. */
  noteLongest(what: string, name: string, value: number): void {
    this.#ofMost.add(what);
    this.note(what, name, value);
  }

  /**
   * Prints the table. If `withMost` is true, maximums are printed next to the medians, which is useful for
   * wait times.
   */
  print(title: string, withMost = false): void {
    const [first, ...others] = this.#names;
    const most = withMost ? this.#names.map((name) => `${name}: most`) : [];
    printTable([
      [title, ...this.#names, ...others.map((other) => `${first} / ${other}`), ...most],
      ...[...this.#rows].map(([what, row]) => {
        const all = this.#names.map((name) => row.get(name) ?? []);
        const medians = all.map((values) => (this.#ofMost.has(what) ? Math.max(...values) : median(values)));
        const ratios = medians.slice(1).map((other) => medians[0] / other);
        return [what, ...medians, ...ratios, ...(withMost ? all.map((values) => Math.max(...values)) : [])];
      }),
    ]);
    process.stdout.write("\n");
  }
}
