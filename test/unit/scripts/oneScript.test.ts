import { createRequire } from "node:module";
import { Script } from "node:vm";
import { expect } from "chai";
import { buildSingleScript, type BundleChunk } from "../../../scripts/singleScript.mjs";

/**
 * Builds and runs a single script from `files`. Returns the values that the files pushed to
 * `require("report")`.
 */
function runBundle(files: readonly BundleChunk[]): unknown[] {
  const reports: unknown[] = [];
  const script = new Script(buildSingleScript(files, "main.js"));
  const program = script.runInThisContext() as (require: unknown, url: string) => void;
  const require = createRequire(import.meta.url);
  program((name: string) => (name === "report" ? reports : require(name)), "file:///program.js");
  return reports;
}

describe("buildSingleScript", () => {
  it("runs a file only once, when it is first required", () => {
    const lazyFile = {
      fileName: "late.js",
      code: `require("report").push("late"); exports.path = require("node:path");`,
    };
    const mainFile = {
      fileName: "main.js",
      code: `const report = require("report");
        report.push("main", programUrl);
        report.push(require("./late.js") === require("./late.js"), typeof require("./late.js").path.join);`,
    };
    expect(runBundle([mainFile, lazyFile])).to.deep.equal([
      "main",
      "file:///program.js",
      "late",
      true,
      "function",
    ]);
  });

  it("returns partial exports for a circular require", () => {
    const mainFile = { fileName: "main.js", code: `exports.early = 1; require("./other.js");` };
    const otherFile = { fileName: "other.js", code: `require("report").push(require("./main.js").early);` };
    expect(runBundle([mainFile, otherFile])).to.deep.equal([1]);
  });

  // A quadratic search of this line would take hours.
  it("accepts a line of five million characters", () => {
    const code = `require("report").push("${"x".repeat(5_000_000)}".length);`;
    expect(runBundle([{ fileName: "main.js", code }])).to.deep.equal([5_000_000]);
  });

  it("rejects non-ASCII characters because the bundle is loaded as Latin-1", () => {
    const mainFile = { fileName: "main.js", code: `const one = 1;\n  const dashes = /[–]/;\n` };
    expect(() => buildSingleScript([mainFile], "main.js")).to.throw(
      "main.js: replace the non-ASCII characters in this line with \\u escapes: const dashes = /[–]/;",
    );
  });
});
