/** Maximum number of longs that are sorted in a single step. */
const runLength = 8192;

/**
 * Yields Java longs in ascending order, with pauses (see `Steps`). Runs are sorted one at a time and merged
 * lazily.
 */
export function* longsInOrder(longs: Iterable<bigint>): Generator<bigint | undefined> {
  const runs: BigInt64Array[] = [];
  let run: bigint[] = [];
  const sorted = (): BigInt64Array => BigInt64Array.from(run).sort();
  for (const long of Array.from(longs)) {
    if (run.push(long) < runLength) continue;
    runs.push(sorted());
    run = [];
    yield undefined;
  }
  runs.push(sorted());
  const places = runs.map(() => 0);
  for (;;) {
    let least = -1;
    for (let i = 0; i < runs.length; i++) {
      if (places[i] === runs[i].length) continue;
      if (least === -1 || runs[i][places[i]] < runs[least][places[least]]) least = i;
    }
    if (least === -1) return;
    yield runs[least][places[least]++];
  }
}
