import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";
import { numericConstantPattern } from "../../scripts/simulatorBundle.mjs";
import { findConstant, maxZxidCounterKey, reducedConstantValues } from "./ensemble/constants.ts";
import { mutants } from "./ensemble/mutants/registry.ts";

const readCoreFile = (file: string): string =>
  readFileSync(new URL(`../../src/core/${file}`, import.meta.url), "utf8");

describe("the simulator's bundle", () => {
  it("reduces only constants that src/core declares, each under one key", () => {
    const files = readdirSync(new URL("../../src/core", import.meta.url), {
      recursive: true,
      encoding: "utf8",
    })
      .filter((file) => file.endsWith(".ts"))
      .map((file) => file.replaceAll("\\", "/"));
    const declarations = [...files, "../../protocol/immutableBytes.ts"].flatMap((file) =>
      Array.from(readCoreFile(file).matchAll(numericConstantPattern), ([, , name]) => ({
        key: `${file}:${name}`,
      })),
    );
    const keys = Object.entries(reducedConstantValues).flatMap(([file, valuesByName]) =>
      Object.keys(valuesByName).map((name) => `${file}:${name}`),
    );
    expect(new Set(keys.map((key) => findConstant(key, declarations))).size).to.equal(keys.length);
    expect(keys).to.include(maxZxidCounterKey);
  });

  it("finds a constant that has moved to another file by its pinned key", () => {
    const [moved, first, second] = [{ key: "new.ts:limit" }, { key: "a.ts:size" }, { key: "b.ts:size" }];
    const declarations = [moved, first, second];
    expect(findConstant("old.ts:limit", declarations)).to.equal(moved);
    expect(findConstant("b.ts:size", declarations)).to.equal(second);
    expect(() => findConstant("old.ts:size", declarations)).to.throw("2 numeric constants");
    expect(() => findConstant("old.ts:removed", declarations)).to.throw("0 numeric constants");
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
