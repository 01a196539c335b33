import { expect } from "chai";
import { inJavaMapOrder, stepsInJavaMapOrder } from "../../../../src/core/java/javaMapOrder.ts";
import { withoutPauses } from "../../../support/steps.ts";

const paths = (count: number, prefix = "/app"): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}/${i}`);

/** Returns strings that all have the same Java hash code, built from the colliding pairs "Aa" and "BB". */
function colliding(pairs: number): string[] {
  let texts = [""];
  for (let i = 0; i < pairs; i++) texts = texts.flatMap((text) => [`${text}Aa`, `${text}BB`]);
  return texts;
}

describe("stepsInJavaMapOrder", () => {
  const cases: [title: string, keys: (string | bigint | null)[], peakSize: number][] = [
    ["no key", [], 0],
    ["a null key", ["a", null], 0],
    ["few keys of a map that was large once", paths(9), 3_000_000],
    ["more keys than are sorted in one go", paths(2000), 0],
    ["more keys than one walk finds", paths(150_000), 0],
    ["many keys of a map that was larger once", paths(2000), 1_000_000],
    ["keys that collide", [...paths(900), ...colliding(11), null], 0],
    ["longs", Array.from({ length: 3000 }, (_, i) => BigInt(i) << 40n), 0],
  ];
  for (const [title, keys, peakSize] of cases)
    it(`yields the same order as inJavaMapOrder: ${title}`, () => {
      for (const kind of ["HashMap", "ConcurrentHashMap"] as const) {
        const ordered = withoutPauses(stepsInJavaMapOrder(new Set(keys), kind, peakSize));
        expect(ordered.join() === inJavaMapOrder(keys, kind, peakSize).join(), kind).to.equal(true);
        expect(ordered).to.have.length(keys.length);
      }
    });

  it("visits a bounded number of keys between steps", () => {
    const keys = paths(100_000);
    let looks = 0;
    const counted = {
      size: keys.length,
      *keys() {
        for (const key of keys) {
          looks++;
          yield key;
        }
      },
    };
    let before = 0;
    let most = 0;
    for (const step of stepsInJavaMapOrder(counted, "HashMap")) {
      void step;
      most = Math.max(most, looks - before);
      before = looks;
    }
    expect(looks).to.be.within(keys.length, 4 * keys.length);
    expect(most).to.be.within(1, 2500);
  });

  it("yields each surviving key once while keys are added, deleted and re-added", () => {
    const staying = paths(40_000, "/stays");
    const going = paths(20_000, "/goes");
    const keys = new Set([...staying, ...going]);
    const given: string[] = [];
    let pauses = 0;
    for (const key of stepsInJavaMapOrder(keys, "HashMap")) {
      if (key !== undefined) {
        given.push(key);
        continue;
      }
      // The iterator has already visited this key. Re-adding it moves it to the end, where the iterator
      // reaches it again because other keys were deleted.
      const again = staying[pauses++];
      keys.delete(again);
      keys.add(again);
      for (const gone of going.splice(-20)) keys.delete(gone);
      keys.add(`/new/${pauses}`);
    }
    const unique = new Set(given);
    expect(pauses).to.be.greaterThan(10);
    expect(unique.size).to.equal(given.length);
    expect(staying.filter((path) => !unique.has(path))).to.deep.equal([]);
  });

  it("terminates even if keys are added faster than it visits them", () => {
    const keys = new Set(paths(5000));
    let pauses = 0;
    for (const key of stepsInJavaMapOrder(keys, "HashMap")) {
      if (key !== undefined) continue;
      expect(++pauses).to.be.lessThan(100);
      for (const path of paths(3000, `/new/${pauses}`)) keys.add(path);
    }
    expect(pauses).to.be.greaterThan(0);
  });
});
