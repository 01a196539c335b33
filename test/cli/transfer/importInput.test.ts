import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { expect } from "chai";
import { parseImportFile } from "../../../src/cli/transfer/importCommand.ts";
import { JsonValueSplitter } from "../../../src/client/subtree/jsonValues.ts";
import { walkTree } from "../../../src/client/subtree/znodeSource.ts";
import { zabraArgs } from "../../harness/zabraCommand.ts";

describe("the input of zabra import", function () {
  this.timeout(60_000);
  let tempDir = "";
  before(() => void (tempDir = mkdtempSync(join(tmpdir(), "zabra-import-input-"))));
  after(() => rmSync(tempDir, { recursive: true, force: true }));

  function writeInput(content: string | Buffer): string {
    const file = join(tempDir, "input.json");
    writeFileSync(file, content);
    return file;
  }

  const znodes = [
    { path: "/a", data: 'Málaga 😀 \ufffd }]" \\' },
    { path: "/a/b", data: '{\r\n"x": [1]}' },
  ];
  const lines = znodes.map((znode) => `${JSON.stringify(znode)}\n`).join("");
  const array = JSON.stringify(znodes, null, 2);
  const inputs = {
    "indented values": znodes.map((znode) => JSON.stringify(znode, null, 2)).join("\n"),
    "values on one line": lines.replaceAll("\n", ""),
    "an indented array": array,
    "an array on one line": JSON.stringify(znodes),
    "an array whose last element was deleted": array.replace(/\n]$/, ",\n]"),
    "a byte order mark and CR LF": `\ufeff${array.replaceAll("\n", "\r\n")}`,
    "UTF-16 with a byte order mark": Buffer.from(`\ufeff${lines}`, "utf16le"),
  };
  for (const [description, content] of Object.entries(inputs))
    it(`reads ${description}`, async () => {
      const { tree } = await parseImportFile(writeInput(content));
      expect(
        Array.from(walkTree(tree, "/a"), ([path, { data }]) => ({
          path,
          data: String(Buffer.from(data ?? [])),
        })),
      ).to.deep.equal(znodes);
    });

  it("finds the same values if each chunk is one byte", () => {
    const splitter = new JsonValueSplitter(new TextDecoder("utf-8", { fatal: true }));
    const values = [...Buffer.from(array)].flatMap((byte) => [...splitter.push(Uint8Array.of(byte))]);
    expect([...values, ...splitter.end()].map((value): unknown => JSON.parse(value))).to.deep.equal(znodes);
  });

  const invalidInputs: [description: string, content: string | Buffer, message: string][] = [
    [
      "Latin-1",
      Buffer.from('{\n"path":"/a",\n"data":"á"\n}', "latin1"),
      "line 3: invalid UTF-8; save the file",
    ],
    ["a truncated character", Buffer.from(`${lines}é`).subarray(0, -1), "line 3: invalid UTF-8"],
    [
      "a lone surrogate in UTF-16",
      Buffer.from('\ufeff\n{"path":"/a","data":"\ud800"}', "utf16le"),
      "line 2: invalid",
    ],
    ["a lone surrogate in data", '\n{"path":"/a","data":"\\ud83d"}', "line 2: a lone surrogate"],
    ["a lone surrogate in an ACL", '{"path":"/a","acl":["sasl:\\udc00:r"]}', "line 1: a lone surrogate"],
    ["an invalid array element", array.replace('"/a/b"', '"b"'), 'line 6: invalid path "b"'],
    ["a truncated array", array.slice(0, -1), "line 6: the array has no closing bracket"],
    ["a truncated value", lines.slice(0, -2), "line 2: "],
    ["a repeated field", '{"path":"/a","data":"\\\\","path":"/b"}', "line 1: a field appears twice"],
    ["a missing comma", '[{"path":"/a"}\n{"path":"/b"}]', "line 2: separate the elements"],
    ["a repeated comma", '[{"path":"/a"},,]', "line 1: separate the elements"],
    [
      "deeply nested data",
      `{"path":"/a","data":${"[".repeat(1e5)}${"]".repeat(1e5)}}`,
      "line 1: invalid data",
    ],
    ["an empty array", "[]", "is empty, so nothing was imported"],
    ["a path that is too deep", `{"path":"${"/a".repeat(32_769)}"}`, "line 1: the path exceeds the limit"],
  ];
  for (const [description, content, message] of invalidInputs)
    it(`rejects ${description}`, async () => {
      expect(await parseImportFile(writeInput(content)).then(() => "accepted", String)).to.include(message);
    });

  it("reads a path with 20,000 levels", async () => {
    const { tree } = await parseImportFile(writeInput(`{"path":"${"/a".repeat(20_000)}"}`));
    expect(tree.nodeCount).to.be.above(20_000);
  });

  it("rejects a value beyond the size limit without running out of memory", async () => {
    const file = writeInput('\n{"path":"/a","data":"');
    truncateSync(file, 2 ** 30);
    const args = ["--max-old-space-size=160", ...zabraArgs, "import", file];
    const error: unknown = await promisify(execFile)(process.execPath, args).catch((cause: unknown) => cause);
    expect(error).to.have.property("code", 2);
    expect(error)
      .to.have.property("stderr")
      .that.includes("line 2: the value exceeds the limit of 64 million");
  });

  it("rejects input that does not fit in the machine's memory", async () => {
    const preload = join(tempDir, "smallMachine.cjs");
    writeFileSync(
      preload,
      'require("os").totalmem = () => 2 ** 23; require("module").syncBuiltinESMExports();',
    );
    const args = ["--require", preload, ...zabraArgs, "import", writeInput(lines)];
    const error: unknown = await promisify(execFile)(process.execPath, args).catch((cause: unknown) => cause);
    expect(error).to.have.property("stderr").that.includes("the data does not fit in 8 MB");
  });

  it("rejects an endless stream of znodes before the heap is exhausted", async () => {
    const child = spawn(process.execPath, ["--max-old-space-size=100", ...zabraArgs, "import", "-"]);
    function* generateLines(): Generator<string> {
      for (let i = 0; ; i++) yield `{"path":"/${String(i).padEnd(10_000, "x")}"}\n`;
    }
    // The pipe breaks when the command exits.
    const input = pipeline(generateLines(), child.stdin).catch(() => {});
    const [stderr] = await Promise.all([text(child.stderr), once(child, "exit"), input]);
    expect(stderr).to.include("standard input does not fit in the heap");
    expect(child.exitCode).to.equal(1);
  });
});
