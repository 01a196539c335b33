import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { skipUnless } from "../harness/platform.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";
import { runCli, spawnCli } from "./cliProcess.ts";

/** Several times larger than the buffer of a pipe or a socket pair. */
const largeData = `${"x".repeat(1_000_000)}END`;

describe("the CLI process", () => {
  let server: StartedServer;

  before(async () => {
    server = await startServer();
    const zk = await connect(server.connectString);
    await zk.create("/large", largeData);
    await zk.close();
  });
  after(() => server.stop());

  it("flushes stdout before exiting even if the output exceeds the pipe buffer", async () => {
    const { code, stdout } = await runCli("shell", "-server", server.connectString, "get", "/large");
    expect([code, stdout.includes(largeData)]).to.deep.equal([0, true]);
  });

  it("flushes stderr before exiting even if the parent process is slow to read it", async () => {
    // Fill tsx's cache first. On a cache miss, tsx spawns esbuild, which inherits stderr and makes it
    // blocking. The shell could then never reach its last line while stderr is paused.
    await runCli("shell", "-server", server.connectString);
    const child = spawnCli("shell", "-server", server.connectString);
    const closePromise = once(child, "close");
    child.stderr.pause();
    child.stdin.end(`get /${"y".repeat(100_000)}\n`.repeat(10));
    let stdout = "";
    await new Promise<void>((resolve) =>
      child.stdout.on("data", (chunk: Buffer) => {
        stdout += chunk.toString();
        if (stdout.includes(") 10] ")) resolve();
      }),
    );
    expect((await text(child.stderr)).match(/y{100000}\n/g)).to.have.length(10);
    await closePromise;
  });

  for (const args of [["--help"], ["version"], ["--memory", "--print-config"], ["doctor", "--help"]]) {
    it(`exits with code 0 if stdout is closed during "zabra ${args.join(" ")}"`, async () => {
      const child = spawnCli(...args);
      child.stdout.destroy();
      const [stderr] = await Promise.all([text(child.stderr), once(child, "close")]);
      expect([child.exitCode, stderr]).to.deep.equal([0, ""]);
    });

    it(`exits with code 1 if writing to stdout fails with ENOSPC during "zabra ${args.join(" ")}"`, function () {
      skipUnless(this, "linux");
      const fullDeviceFd = openSync("/dev/full", "w");
      const { status, stderr } = spawnSync(process.execPath, [...zabraArgs, ...args], {
        stdio: ["ignore", fullDeviceFd, "pipe"],
        encoding: "utf8",
      });
      closeSync(fullDeviceFd);
      expect(stderr).to.match(/^zabra: cannot write to standard output: ENOSPC.*\n$/);
      expect(status).to.equal(1);
    });
  }

  it("keeps running and exits normally if stderr is closed", async () => {
    const child = spawnCli("shell", "-server", server.connectString);
    child.stderr.destroy();
    child.stdin.end("get /missing\nget /missing\nget /large\n");
    const [stdout] = await Promise.all([text(child.stdout), once(child, "close")]);
    expect([child.exitCode, stdout.includes(largeData)]).to.deep.equal([0, true]);
  });
});
