import { expect } from "chai";
import fc from "fast-check";
import { SubtreeSizes } from "../../../src/client/subtree/subtreeSizes.ts";

const isWithin = (path: string, root: string): boolean =>
  root === "/" || path === root || path.startsWith(`${root}/`);
const getDepth = (path: string): number => (path === "/" ? 0 : path.split("/").length - 1);

describe("SubtreeSizes", () => {
  it("finds the largest subtrees of any tree, in any order of znodes", () => {
    const names = fc.array(fc.constantFrom("a", "ab", "c"), { minLength: 1, maxLength: 5 });
    const limits = fc.record({
      depth: fc.integer({ min: 1, max: 4 }),
      count: fc.integer({ min: 1, max: 9 }),
    });
    const property = fc.property(
      fc.array(fc.tuple(names, fc.nat(50)), { maxLength: 40 }),
      fc.constantFrom("/", "/a"),
      limits,
      (entries, root, { depth, count }) => {
        const lengthByPath = new Map<string, number>();
        for (const [segments, length] of entries)
          for (let i = segments.length; i > 0; i--)
            lengthByPath.set(`/${segments.slice(0, i).join("/")}`, length);
        lengthByPath.set(root, 3);
        const znodes = [...lengthByPath].filter(([path]) => isWithin(path, root));
        const expected = znodes
          .filter(([path]) => getDepth(path) - getDepth(root) <= depth)
          .map(([path]) => {
            const subtree = znodes.filter(([other]) => isWithin(other, path));
            const bytes = subtree.reduce((sum, [other, length]) => sum + other.length + length, 0);
            return { path, znodes: subtree.length, bytes };
          })
          .sort((a, b) => b.bytes - a.bytes);
        const sizes = new SubtreeSizes({ root, depth, count });
        for (const [path, length] of znodes)
          sizes.add(
            path,
            length,
            znodes.some(([other]) => other !== path && isWithin(other, path)),
          );
        const result = sizes.finish();
        expect(result.map(({ bytes }) => bytes)).to.deep.equal(
          expected.slice(0, count).map(({ bytes }) => bytes),
        );
        expect(expected).to.include.deep.members(result);
      },
    );
    fc.assert(property);
  });
});
