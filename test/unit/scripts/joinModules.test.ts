import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { joinInOne, joinModules, refuseCopies } from "../../../scripts/joinModules.mjs";

const sources = {
  "main.ts": `
    import { count } from "./shared.ts";
    count();
    void import("./later.ts").then(({ tell }) => tell());`,
  // The string looks like code that bundling would rewrite.
  "later.ts": `
    import { count } from "./shared.ts";
    const text = \`
var kept = import("./shared.ts");\`;
    function isStrict(this: unknown): boolean {
      return this === undefined;
    }
    export const tell = (): void => console.log(count(), isStrict(), text);`,
  "shared.ts": `
    let counted = 0;
    export const count = (): number => ++counted;`,
  "package.json": '{ "type": "commonjs" }',
};
const printed = '2 true \nvar kept = import("./shared.ts");\n';

describe("bundled modules", () => {
  let folder = "";
  const path = (name: string): string => join(folder, name);
  const run = (name: string): string => execFileSync(process.execPath, [path(name)], { encoding: "utf8" });

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-join-"));
    for (const [name, text] of Object.entries(sources)) writeFileSync(path(name), text);
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it("behave the same in a single file as they do separately", async () => {
    await joinInOne(path("main.ts"), path("joined.mjs"));
    expect(run("joined.mjs")).to.equal(printed);
  });

  it("share their state when import() loads some of them from another file", async () => {
    const { files } = await joinModules({ input: { main: path("main.ts") }, first: "first", rest: "rest" });
    for (const { fileName, code } of files) writeFileSync(path(fileName), code);
    const rest = files.find(({ fileName }) => fileName === "rest.js");
    expect(Object.keys(rest?.modules ?? {})).to.deep.equal([path("later.ts")]);
    expect(run("main.js")).to.equal(printed);
  });

  it("must not be duplicated across files", () => {
    const first = { fileName: "first.js", modules: { "src/state.ts": {}, "src/main.ts": {} } };
    const other = { fileName: "rest.js", modules: { "src/later.ts": {} } };
    refuseCopies([first, other]);
    const copy = { fileName: "rest.js", modules: { "src/later.ts": {}, "src/state.ts": {} } };
    expect(() => refuseCopies([first, copy])).to.throw("src/state.ts is in first.js and in rest.js");
  });
});
