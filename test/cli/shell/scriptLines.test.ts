import { expect } from "chai";
import { once } from "node:events";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { readScriptLines } from "../../../src/cli/shell/scriptLines.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { getErrorMessage } from "../../../src/util/errorInspection.ts";
import { runShellInProcess } from "../../harness/shellRunner.ts";
import { spawnCli } from "../cliProcess.ts";

/** Resolves with the lines, followed by the message of any error. */
async function readLines(chunks: Iterable<Buffer>, isTTY = false): Promise<string[]> {
  const lines: string[] = [];
  try {
    for await (const line of readScriptLines(Object.assign(Readable.from(chunks), { isTTY })))
      lines.push(line);
  } catch (error) {
    lines.push(getErrorMessage(error));
  }
  return lines;
}

describe("the lines of a shell script", () => {
  const lines = ['create /a "Málaga 🌍\u2028"', "", "get /a"];
  const variants: Readonly<Record<string, Buffer>> = {
    "UTF-8": Buffer.from(lines.join("\n")),
    "UTF-8 with a byte order mark and CR LF": Buffer.from(`\ufeff${lines.join("\r\n")}\r\n`),
    "UTF-8 with CR": Buffer.from(`${lines.join("\r")}\r`),
    "UTF-16 with a byte order mark": Buffer.from(`\ufeff${lines.join("\r\n")}\r\n`, "utf16le"),
  };
  for (const [name, bytes] of Object.entries(variants))
    it(`are read from ${name}, in chunks of any size`, async () => {
      expect(await readLines([bytes])).to.deep.equal(lines);
      expect(await readLines(Array.from(bytes, (byte) => Buffer.of(byte)))).to.deep.equal(lines);
    });

  it("end with an error if the input stops inside a character", async () => {
    const [first, second] = await readLines([Buffer.from("ls /\nset /a é").subarray(0, -1)]);
    expect(first).to.equal("ls /");
    expect(second).to.include("line 2 contains U+FFFD or bytes that are not valid UTF-8");
  });

  it("end with an error about the encoding in UTF-16 without a byte order mark", async () => {
    const [message] = await readLines([Buffer.from("# note\nls /\n", "utf16le")]);
    expect(message).to.match(/^line 1 contains a NUL byte.*save the file as UTF-8$/);
  });

  it("continue after an undecodable byte from a terminal", async () => {
    const bytes = Buffer.from("get /é\nls /\n", "latin1");
    expect(await readLines([bytes], true)).to.deep.equal(["get /\ufffd", "ls /"]);
  });

  it("end with an error at an endless line", async () => {
    function* generateChunks(): Generator<Buffer> {
      yield Buffer.from("\n");
      for (;;) yield Buffer.alloc(65_536, "x");
    }
    expect((await readLines(generateChunks()))[1]).to.include("line 2 exceeds the limit of 64 million");
  });
});

describe("undecodable bytes in the shell", () => {
  let server: StartedServer;
  before(async () => (server = await startServer()));
  after(() => server.stop());

  const listRoot = async (): Promise<unknown> =>
    JSON.parse((await runShellInProcess(["-server", server.connectString, "--json", "ls", "/"])).out)
      .children;

  it("stop a script at the command that contains them, but not at a comment", async () => {
    const child = spawnCli("shell", "-server", server.connectString);
    child.stdout.resume();
    child.stdin.end(Buffer.from("# España\r\ncreate /a\r\ncreate /b Málaga\r\ncreate /c\r\n", "latin1"));
    const [stderr] = await Promise.all([text(child.stderr), once(child, "close")]);
    expect(stderr).to.match(
      /line 3 contains U\+FFFD or bytes that are not valid UTF-8; save the file as UTF-8.*set -b\n$/,
    );
    expect(child.exitCode).to.be.above(0);
    expect(await listRoot())
      .to.include("a")
      .and.not.include("b")
      .and.not.include("c");
  });

  it("fail a command from the command line, where Node.js has replaced them", async () => {
    const { code, err } = await runShellInProcess([
      "-server",
      server.connectString,
      "create",
      "/d",
      "M\ufffd",
    ]);
    expect([code, err]).to.deep.equal([
      1,
      "an argument contains U+FFFD or bytes that are not valid UTF-8; use a UTF-8 locale, or set -b\n",
    ]);
    expect(await listRoot()).to.not.include("d");
  });
});
