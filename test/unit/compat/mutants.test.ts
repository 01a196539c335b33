import { expect } from "chai";
import { transform } from "esbuild";
import { applyPatches, findMutant } from "../../../compat/comparisons/diff/mutants/buildMutant.ts";
import { mutants } from "../../../compat/comparisons/diff/mutants/mutants.ts";

describe("the fuzzer's mutant list", () => {
  it("has no duplicate names", () => {
    expect(new Set(mutants.map(({ name }) => name)).size).to.equal(16);
  });

  for (const mutant of mutants) {
    it(`has a valid patch for the ${mutant.name} mutant`, async () => {
      for (const [path, source] of applyPatches(mutant)) {
        const { warnings } = await transform(source, { loader: "ts", sourcefile: path });
        expect(warnings).to.deep.equal([]);
      }
    });
  }

  it("rejects a patch that no longer matches the source", () => {
    const patch = {
      file: "src/core/requests/pipeline/readHandler.ts",
      find: "nowhere in that file",
      replace: "",
    };
    const mutant = { name: "lost", description: "", patches: [patch] };
    expect(() => applyPatches(mutant)).to.throw(
      "mutant lost: expected one match in src/core/requests/pipeline/readHandler.ts, found 0;",
    );
    expect(() => findMutant("unheard-of")).to.throw(
      "unknown mutant unheard-of; available mutants: create-keeps",
    );
  });
});
