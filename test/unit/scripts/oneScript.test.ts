import { createRequire } from "node:module";
import { Script } from "node:vm";
import { expect } from "chai";
import { makeScript, type JoinedFile } from "../../../scripts/oneScript.mjs";

/** Runs the script and returns the values that its files reported. */
function run(files: readonly JoinedFile[]): unknown[] {
  const reports: unknown[] = [];
  const script = new Script(makeScript(files, "main.js"));
  const program = script.runInThisContext() as (require: unknown, url: string) => void;
  const require = createRequire(import.meta.url);
  program((name: string) => (name === "report" ? reports : require(name)), "file:///program.js");
  return reports;
}

describe("makeScript", () => {
  it("runs a file only once, when it is first required", () => {
    const late = {
      fileName: "late.js",
      code: `require("report").push("late"); exports.path = require("node:path");`,
    };
    const main = {
      fileName: "main.js",
      code: `const report = require("report");
        report.push("main", programUrl);
        report.push(require("./late.js") === require("./late.js"), typeof require("./late.js").path.join);`,
    };
    expect(run([main, late])).to.deep.equal(["main", "file:///program.js", "late", true, "function"]);
  });

  it("returns partial exports for a circular require", () => {
    const main = { fileName: "main.js", code: `exports.early = 1; require("./other.js");` };
    const other = { fileName: "other.js", code: `require("report").push(require("./main.js").early);` };
    expect(run([main, other])).to.deep.equal([1]);
  });

  it("rejects non-ASCII characters, because the program is read as one byte per character", () => {
    const main = { fileName: "main.js", code: `const one = 1;\n  const dashes = /[–]/;\n` };
    expect(() => makeScript([main], "main.js")).to.throw(
      "main.js: write \\u… in place of characters beyond ASCII in this line: const dashes = /[–]/;",
    );
  });
});
