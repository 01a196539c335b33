import { readFileSync } from "node:fs";
import { expect } from "chai";
import fc from "fast-check";
import { javaHashCode, javaSpread } from "../../../../src/core/java/javaHash.ts";
import { JavaHashSet } from "../../../../src/core/java/javaHashSet.ts";

/** A recording produced by HashOrders.java, which documents the format. */
interface Recording {
  capacity: number;
  names: string[];
  steps: number[];
  orders: [step: number, names: number[], namesOfClone: number[]][];
}

describe("JavaHashSet", () => {
  const recordings = JSON.parse(
    readFileSync(new URL("hashOrders.json", import.meta.url), "utf8"),
  ) as Recording[];

  for (const [index, { capacity, names, steps, orders }] of recordings.entries()) {
    it(`matches the JVM's iteration order, case ${index}: ${names.length} names starting with ${names[0]}`, () => {
      const set = new JavaHashSet(capacity);
      const members = new Set<string>();
      const recorded = new Map(
        orders.map(([i, ...both]) => [i, both.map((one) => one.map((n) => names[n]))]),
      );
      for (const [i, step] of steps.entries()) {
        const name = names[Math.abs(step) - 1];
        if (step > 0) {
          expect(set.add(name)).to.equal(!members.has(name));
          members.add(name);
        } else {
          expect(set.delete(name)).to.equal(members.delete(name));
        }
        expect(set.size).to.equal(members.size);
        const [order, cloneOrder] = recorded.get(i + 1) ?? [];
        if (order === undefined) continue;
        expect(set.toArray()).to.deep.equal(order);
        expect(set.clone().toArray()).to.deep.equal(cloneOrder);
        expect(set.toArrayOfClone()).to.deep.equal(cloneOrder);
        expect([...set]).to.deep.equal(order);
        expect([...set.portions()].flat()).to.deep.equal(order);
        for (const one of names) expect(set.has(one)).to.equal(members.has(one));
      }
    });
  }

  it("holds the same names as a Set, in bucket order, after any adds and deletes", () => {
    const name = fc.oneof(
      fc.stringMatching(/^(Aa|BB){4}$/),
      fc.integer({ min: 0, max: 300 }).map(String),
      fc.string(),
    );
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.boolean(), name), { maxLength: 400 }), (steps) => {
        const set = new JavaHashSet();
        const members = new Set<string>();
        let capacity = 8;
        for (const [add, one] of steps) {
          if (add) expect(set.add(one)).to.equal(!members.has(one) && members.add(one).size > 0);
          else expect(set.delete(one)).to.equal(members.delete(one));
          while (members.size > capacity * 0.75) capacity *= 2;
          expect(set.toArrayOfClone()).to.deep.equal(set.clone().toArray());
          expect(set.first(2)).to.deep.equal(set.toArray().slice(0, 2));
        }
        const order = set.toArray();
        expect(order.toSorted()).to.deep.equal([...members].toSorted());
        // Overfull buckets may have doubled the table early, so also accept the bucket order of a larger
        // table.
        const spreads = order.map((one) => javaSpread(javaHashCode(one)));
        for (let length = capacity; ; length *= 2) {
          const buckets = spreads.map((spread) => spread & (length - 1));
          if (buckets.every((bucket, i) => i === 0 || buckets[i - 1] <= bucket)) break;
          expect(length).to.be.at.most(64);
        }
      }),
      { numRuns: 60 },
    );
  });

  it("is empty initially and after all names are deleted", () => {
    const set = new JavaHashSet();
    expect(set.size).to.equal(0);
    expect(set.toArray()).to.deep.equal([]);
    expect([...set]).to.deep.equal([]);
    expect(set.has("a")).to.equal(false);
    expect(set.delete("a")).to.equal(false);
    for (let i = 0; i < 100; i++) set.add(`n${i}`);
    for (let i = 0; i < 100; i++) set.delete(`n${i}`);
    expect(set.size).to.equal(0);
    expect([...set]).to.deep.equal([]);
    set.add("again");
    expect(set.toArray()).to.deep.equal(["again"]);
  });

  it("never shrinks its table, like Java's HashSet", () => {
    // In a table of 8 buckets, "h" (104) is in bucket 0 and precedes "a" (97). In a table of 128, the order
    // is reversed.
    const grown = new JavaHashSet();
    for (let i = 0; i < 80; i++) grown.add(`n${i}`);
    for (let i = 0; i < 80; i++) grown.delete(`n${i}`);
    const fresh = new JavaHashSet();
    for (const set of [grown, fresh]) for (const name of ["a", "h"]) set.add(name);
    expect(fresh.toArray()).to.deep.equal(["h", "a"]);
    expect(grown.toArray()).to.deep.equal(["a", "h"]);
  });

  it("yields batches of a few hundred names, and each surviving name once, while the set changes", () => {
    const staying = Array.from({ length: 20_000 }, (_, i) => `/stays/${i}`);
    const set = new JavaHashSet();
    for (const name of staying) set.add(name);
    for (let i = 0; i < 5000; i++) set.add(`/goes/${i}`);
    const given: string[] = [];
    let portions = 0;
    for (const portion of set.portions()) {
      expect(portion.length).to.be.lessThan(600);
      given.push(...portion);
      for (let i = 0; i < 2000; i++) set.add(`/new/${portions}/${i}`);
      for (let i = 0; i < 100; i++) set.delete(`/goes/${portions * 100 + i}`);
      portions++;
    }
    expect(portions).to.be.greaterThan(40);
    expect(given.filter((name) => name.startsWith("/stays")).toSorted()).to.deep.equal(staying.toSorted());
    expect(new Set(given).size).to.equal(given.length);
  });
});
