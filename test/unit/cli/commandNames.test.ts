import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { commands } from "../../../src/cli/arguments/commandTable.ts";
import { formatHelp, formatHelpFor, suggestCommand } from "../../../src/cli/arguments/help.ts";
import { parseArguments, type CommandSpec } from "../../../src/cli/arguments/parser.ts";
import { complete } from "../../../src/cli/completion/candidates.ts";
import { quoteForBash, splitShellWords } from "../../../src/cli/completion/shellWords.ts";
import { parseCommand } from "../../../src/cli/parseCommand.ts";
import { getCommandNames } from "../../../src/cli/shell/interpreter.ts";

describe("a file with the name of a command", () => {
  const originalDir = process.cwd();
  let dir: string;

  before(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-names-"));
    process.chdir(dir);
    for (const name of ["tree", "help", "shel"]) writeFileSync(name, "dataDir=data\n");
    writeFileSync("du", "");
    mkdirSync("ls");
  });
  after(() => {
    process.chdir(originalDir);
    rmSync(dir, { recursive: true });
  });

  for (const line of ["./tree", "shel", "--check-config ./tree", "2181 tree"])
    it(`starts a server for "${line}"`, async () => {
      expect(await parseCommand(line.split(" "))).to.include({ kind: "serve" });
    });

  for (const line of ["tree", "help", "tree /", "tree --server a:1", "tree -h", "help get", "ls", "du"])
    it(`runs the command for "${line}"`, async () => {
      const [name, ...args] = line.split(" ");
      expect(await parseCommand([name, ...args])).to.deep.equal({ kind: "tool", name, args });
    });
});

describe("finding a command", () => {
  it("suggests a command for a typo or another tool's name, but not for an unrelated word", () => {
    const inputs = ["shel", "gte", "craete", "rm", "ens", "stop", "restart", "constructor"];
    expect(inputs.map((input) => suggestCommand(input) ?? "-").join(" ")).to.equal(
      "shell get create delete ensemble - - -",
    );
  });

  it("suggests stat for stats, and the shell for its own commands", () => {
    expect(suggestCommand("stats")).to.equal("stat");
    expect(["getAcl", "setAcl"].map(suggestCommand)).to.deep.equal(["get-acl", "set-acl"]);
    for (const name of getCommandNames())
      if (!(name in commands) && !["deleteall", "getAcl", "setAcl"].includes(name))
        expect(suggestCommand(name)).to.equal(`shell ${name}`);
  });

  it("prints a command's help for zabra help", () => {
    expect(formatHelpFor("get")).to.equal(formatHelp("get"));
    expect(() => formatHelpFor("shel")).to.throw("did you mean shell?");
  });

  it("accepts -h for every command", () => {
    for (const [name, spec] of Object.entries<CommandSpec>(commands))
      expect(parseArguments(spec, ["-h"]).values, name).to.include({ help: true });
  });
});

describe("tab completion", () => {
  it("offers every command of the table", async () => {
    expect((await complete([], "", [])).candidates.map(([name]) => name)).to.deep.equal(
      Object.keys(commands),
    );
  });

  it("leaves a command substitution unevaluated", () => {
    expect(splitShellWords(`get "$(a b)" c\\ d '/e`)).to.deep.include({
      words: ["get", "$(a b)", "c d", "/e"],
      openQuote: "'",
    });
  });

  it("separates assignments and redirections from the arguments", () => {
    expect(splitShellWords(`A=1 zabra 2>&1 set /a2>f B=2 '>' < k`)).to.deep.include({
      words: ["zabra", "set", "/a2", "B=2", ">", "k"],
      variables: new Map([["A", "1"]]),
      isRedirection: true,
    });
  });

  it("quotes the characters that bash would interpret", () => {
    expect(quoteForBash("/a b$(c)*", "")).to.equal(String.raw`/a\ b\$\(c\)\*`);
  });
});
