import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { collectLicenses } from "../../../scripts/licenses.mjs";

describe("collectLicenses", () => {
  it("lists a package whose path does not start with node_modules, as behind a symbolic link", () => {
    const text = collectLicenses([createRequire(import.meta.url).resolve("pino")]);
    assert.match(text, /^pino \S+ \(MIT\)$/m);
  });
});
