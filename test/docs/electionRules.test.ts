import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";

const directory = new URL("../scenarios/election/", import.meta.url);
const files = readdirSync(directory).filter((name) => name.endsWith(".txt"));
const page = readFileSync(new URL("README.md", directory), "utf8");
const namedFiles = Array.from(page.matchAll(/`([\w-]+\.txt)`/g), ([, name]) => name);

describe("the election rules in test/scenarios/election/README.md", () => {
  it("name only scenario files that exist", () => {
    expect(namedFiles.filter((name) => !files.includes(name))).to.deep.equal([]);
  });

  it("name every election scenario", () => {
    expect(files.filter((name) => !namedFiles.includes(name))).to.deep.equal([]);
  });

  it("name only connection tests that exist", () => {
    const path = "../unit/server/peers/electionConnections.test.ts";
    const source = readFileSync(new URL(path, import.meta.url), "utf8");
    const [section] = page.slice(page.indexOf("## Election connections")).split("\n#");
    const titles = section.match(/"[^"]+"/g) ?? [];
    expect(titles).to.not.deep.equal([]);
    expect(titles.filter((title) => !source.includes(`it(${title},`))).to.deep.equal([]);
  });

  it("are each explained at the top of the scenario", () => {
    const hasComment = (name: string): boolean =>
      readFileSync(new URL(name, directory), "utf8").startsWith("# ");
    expect(files.filter((name) => !hasComment(name))).to.deep.equal([]);
  });
});
