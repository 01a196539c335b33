import { expect } from "chai";
import { LargeMap, LargeSet } from "../../../src/util/largeCollections.ts";
import { measureMemoryUsage } from "../../harness/memory.ts";

class SmallSegmentMap<K> extends LargeMap<K, number> {
  protected override get maxSegmentSize(): number {
    return 300;
  }
}

class SmallSegmentSet<K> extends LargeSet<K> {
  protected override get maxSegmentSize(): number {
    return 300;
  }
}

describe("LargeMap and LargeSet", () => {
  const keys = Array.from({ length: 2000 }, (_, i) =>
    i === 0 ? null : [i, `/${i}`, BigInt(i), { i }][i % 4],
  );

  for (const [layout, map, set] of [
    ["one segment", new LargeMap<unknown, number>(), new LargeSet<unknown>()],
    ["several segments", new SmallSegmentMap<unknown>(), new SmallSegmentSet<unknown>()],
  ] as const)
    it(`match the contents and order of a Map, with ${layout}`, () => {
      const expected = new Map<unknown, number>();
      let seed = 1;
      const nextInt = (bound: number): number => (seed = (seed * 48_271) % 2_147_483_647) % bound;
      for (let step = 0; step < 80_000; step++) {
        const key = keys[nextInt(nextInt(3) === 0 ? 8 : keys.length)];
        const addPercent = [90, 50, 0, 20][Math.floor(step / 10_000) % 4];
        if (nextInt(100) < addPercent) {
          expected.set(key, step);
          map.set(key, step);
          set.add(key);
        } else {
          const wasPresent = expected.delete(key);
          if (map.delete(key) !== wasPresent || set.delete(key) !== wasPresent) expect.fail(`delete ${step}`);
        }
        const probe = nextInt(2) === 0 ? key : keys[nextInt(keys.length)];
        if (map.get(probe) !== expected.get(probe) || set.has(probe) !== expected.has(probe))
          expect.fail(`lookup ${step}`);
        if (map.size !== expected.size || set.size !== expected.size) expect.fail(`size ${step}`);
        if (step === 55_555) for (const collection of [expected, map, set]) collection.clear();
        if (step % 1000 !== 0) continue;
        expect([...map]).to.deep.equal([...expected]);
        expect([...map.values()]).to.deep.equal([...expected.values()]);
        expect([...set]).to.deep.equal([...expected.keys()]);
      }
    });

  it("visit each remaining key once while other keys are added and deleted", () => {
    const set = new SmallSegmentSet<number>();
    for (let i = 0; i < 1000; i++) set.add(i);
    const visitedKeys: number[] = [];
    for (const key of set) {
      if (key >= 1000) continue;
      visitedKeys.push(key);
      set.delete(key);
      set.delete(key + 1);
      set.add(key + 1000);
    }
    expect(visitedKeys).to.deep.equal(Array.from({ length: 500 }, (_, i) => 2 * i));
  });

  it("scan a hot key that was added after the scan started", () => {
    const set = new LargeSet<number>();
    for (let i = 0; i < 1000; i++) set.add(i);
    const iterator = set.scan();
    iterator.next();
    for (let round = 0; round < 1000; round++) {
      set.delete(5);
      set.add(5);
    }
    expect([...iterator].slice(-2)).to.deep.equal([999, 5]);
  });

  it("end an iteration when they are cleared", () => {
    const set = new SmallSegmentSet<number>();
    for (let i = 0; i < 1000; i++) set.add(i);
    const iterator = set.keys();
    iterator.next();
    set.clear();
    expect([...iterator]).to.deep.equal([]);
  });

  it("do not retain deleted objects or long strings", () => {
    const set = new LargeSet<unknown>();
    for (let i = 0; i < 10_000; i++) set.add(i);
    for (const createKey of [
      (i: number) => Array<number>(50_000).fill(i),
      (i: number) => Buffer.alloc(400_000, i).toString("latin1"),
    ]) {
      set.delete(set.size - 1);
      const baselineBytes = measureMemoryUsage();
      for (let i = 0; i < 100; i++) {
        const key = createKey(i);
        set.add(key);
        set.delete(key);
      }
      // V8 can release the memory of external strings after the collection that found them unused.
      const usedBytes = Math.min(measureMemoryUsage(), measureMemoryUsage(), measureMemoryUsage());
      expect(usedBytes - baselineBytes).to.be.below(10_000_000);
    }
  });
});
