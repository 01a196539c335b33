import { readFileSync } from "node:fs";
import { expect } from "chai";
import { numericConstantPattern } from "../../scripts/simulatorBundle.mjs";
import { maxZxidCounterKey, reducedConstantValues } from "./ensemble/constants.ts";
import { mutants } from "./ensemble/mutants/registry.ts";

const readCoreFile = (file: string): string =>
  readFileSync(new URL(`../../src/core/${file}`, import.meta.url), "utf8");

describe("the simulator's bundle", () => {
  it("reduces only constants that src/core declares", () => {
    const keys = Object.entries(reducedConstantValues).flatMap(([file, valuesByName]) => {
      const declarations = readCoreFile(file).matchAll(numericConstantPattern);
      const names = Object.keys(valuesByName);
      expect(
        Array.from(declarations, ([, , name]) => name),
        `the numeric constants of src/core/${file} (update ensemble/constants.ts)`,
      ).to.include.members(names);
      return names.map((name) => `${file}:${name}`);
    });
    expect(keys).to.include(maxZxidCounterKey);
  });

  it("has mutant patches that each match exactly one place in src/core", () => {
    const mismatches = Object.entries(mutants).flatMap(([name, { patches = [] }]) =>
      patches
        .filter(({ file, before }) => readCoreFile(file).split(before).length !== 2)
        .map(({ file, before }) => `${name}: ${file}: ${before}`),
    );
    expect(mismatches).to.deep.equal([]);
  });
});
