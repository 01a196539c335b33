import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { programWords } from "../support/programWords.ts";
import { runTool, spawnTool } from "./toolProgram.ts";
import { skipUnless } from "../support/platform.ts";

/** Several times the capacity of a pipe or a socket pair. */
const data = `${"x".repeat(1_000_000)}END`;

describe("the output of a command", () => {
  let server: StartedServer;

  before(async () => {
    server = await startServer();
    const zk = await connect(server.connectString);
    await zk.create("/large", data);
    await zk.close();
  });
  after(() => server.stop());

  it("is complete on standard output when it exceeds the pipe's capacity", async () => {
    const { code, stdout } = await runTool("shell", "-server", server.connectString, "get", "/large");
    expect([code, stdout.includes(data)]).to.deep.equal([0, true]);
  });

  it("is complete on standard error when the reader starts after the last command", async () => {
    const child = spawnTool("shell", "-server", server.connectString);
    const closed = once(child, "close");
    child.stderr.pause();
    child.stdin.end(`get /${"y".repeat(100_000)}\n`.repeat(10));
    let stdout = "";
    await new Promise<void>((resolve) =>
      child.stdout.on("data", (chunk: Buffer) => {
        stdout += chunk.toString();
        if (stdout.includes("JLine support is disabled")) resolve();
      }),
    );
    expect((await text(child.stderr)).match(/y{100000}\n/g)).to.have.length(10);
    await closed;
  });

  for (const words of [["--help"], ["version"], ["--memory", "--print-config"], ["doctor", "--help"]]) {
    it(`may be written to a closed pipe: zabra ${words.join(" ")}`, async () => {
      const child = spawnTool(...words);
      child.stdout.destroy();
      const [stderr] = await Promise.all([text(child.stderr), once(child, "close")]);
      expect([child.exitCode, stderr]).to.deep.equal([0, ""]);
    });

    it(`fails the command on a full disk: zabra ${words.join(" ")}`, function () {
      skipUnless(this, "linux");
      const full = openSync("/dev/full", "w");
      const { status, stderr } = spawnSync(process.execPath, [...programWords, ...words], {
        stdio: ["ignore", full, "pipe"],
        encoding: "utf8",
      });
      closeSync(full);
      expect(stderr).to.match(/^zabra: cannot write to standard output: ENOSPC.*\n$/);
      expect(status).to.equal(1);
    });
  }

  it("leaves the exit code unchanged when standard error is closed", async () => {
    const child = spawnTool("shell", "-server", server.connectString);
    child.stderr.destroy();
    child.stdin.end("get /missing\nget /missing\nget /large\n");
    const [stdout] = await Promise.all([text(child.stdout), once(child, "close")]);
    expect([child.exitCode, stdout.includes(data)]).to.deep.equal([0, true]);
  });
});
