import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";
import {
  declarationModules,
  findDescriptions,
  stripDescriptions,
} from "../../../scripts/stripDescriptions.mjs";

describe("stripping descriptions", () => {
  it("removes the field at any position and depth", () => {
    const code =
      'f({ description: "2 × 3", a: { b: 1, description: "x" + "y", }, c: { description: "z" } });';
    expect(stripDescriptions(code, "table.ts")).to.equal("f({ a: { b: 1, }, c: { } });");
  });

  it("keeps types, and strings that look like the field", () => {
    const code = "interface A { description: string }\nconst a = { text: 'description: \"x\",' };";
    expect(stripDescriptions(code, "table.ts")).to.equal(code);
  });

  it("rejects a computed description", () => {
    expect(() => stripDescriptions('f({\n  description: "x" + suffix });', "table.ts")).to.throw(
      "table.ts:2: the description is computed",
    );
  });

  it("leaves no description in the bundles", () => {
    const bundles = ["bin", "package"].flatMap((name) => {
      const dir = new URL(`../../../dist/${name}/`, import.meta.url);
      return readdirSync(dir)
        .filter((file) => file.endsWith(".js"))
        .map((file) => readFileSync(new URL(file, dir), "utf8"));
    });
    const bundledTexts = [...bundles.join("\n").matchAll(/\bdescription: "(.*)/g)].map(([, text]) => text);
    const declaredTexts = declarationModules
      .flatMap((path) => findDescriptions(readFileSync(path, "utf8"), path))
      .map(({ literals }) => literals[0]);
    expect(declaredTexts.filter((text) => bundledTexts.some((line) => line.startsWith(text)))).to.deep.equal(
      [],
    );
  });
});
