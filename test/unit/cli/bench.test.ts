import { spawn } from "node:child_process";
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { runBench } from "../../../src/cli/bench/command.ts";
import { LoadClient } from "../../../src/cli/bench/loadClient.ts";
import { buildChildrenRequest, buildCreateRequest } from "../../../src/cli/bench/workloads.ts";
import { parseCommand } from "../../../src/cli/parseCommand.ts";
import type { BenchOptions } from "../../../src/cli/parsedCommand.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { zabraArgs } from "../../harness/zabraCommand.ts";

const shortRunOptions = { connections: 3, outstanding: 4, seconds: 0.05, warmUp: 0, bytes: 20, json: true };

interface BenchResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

async function captureBench(
  options: BenchOptions,
  signal = new AbortController().signal,
): Promise<BenchResult> {
  const [outStream, errorStream] = [new PassThrough(), new PassThrough()];
  const outputPromises = [text(outStream), text(errorStream)];
  const exitCode = await runBench(options, outStream, errorStream, signal);
  outStream.end();
  errorStream.end();
  const [stdout, stderr] = await Promise.all(outputPromises);
  return { exitCode, stdout, stderr };
}

async function listChildren({ port }: StartedServer, path: string): Promise<string> {
  const client = await LoadClient.open({ host: "127.0.0.1", port });
  const children = await client.request(buildChildrenRequest(path));
  await client.close();
  return Buffer.from(children).toString();
}

/** Returns a signal that aborts after 300 ms, when a 60-second benchmark run is under way. */
function createAbortSignal(): AbortSignal {
  return AbortSignal.timeout(300);
}

describe("zabra bench", () => {
  let server: StartedServer;

  before(async () => {
    server = await startServer();
  });

  after(async () => {
    await server.stop();
  });

  it("runs every workload against a live server", async () => {
    const workloads = ["get", "exists", "children", "set", "create", "mix", "multi"];
    const address = `127.0.0.1:${server.port}`;
    const { exitCode, stdout } = await captureBench({
      ...shortRunOptions,
      server: `${address},${address},`,
      workloads,
    });
    expect(exitCode).to.equal(0);
    const rows = stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { work: string; requests: number; p50Ms: number; maxMs: number });
    expect(rows.map(({ work: workload }) => workload)).to.deep.equal(workloads);
    for (const { requests, p50Ms, maxMs } of rows) {
      expect(requests).to.be.at.least(shortRunOptions.connections * shortRunOptions.outstanding);
      expect(maxMs).to.be.at.least(p50Ms);
    }
    expect(await listChildren(server, "/"))
      .to.include("zookeeper")
      .and.not.include("zabra-bench");
  });

  it("creates its znodes under the chroot path in --server", async () => {
    const client = await LoadClient.open({ host: "127.0.0.1", port: server.port });
    await client.request(buildCreateRequest("/app", Buffer.of(0)));
    await client.close();
    const address = `127.0.0.1:${server.port}`;
    const benchPromise = captureBench(
      { ...shortRunOptions, seconds: 60, server: `${address}/app`, workloads: ["get"] },
      createAbortSignal(),
    );
    const { exitCode, stderr } = await benchPromise;
    expect({ exitCode, stderr }).to.deep.equal({ exitCode: 0, stderr: "" });
    expect(await listChildren(server, "/app")).to.not.include("zabra-bench");
    const missingChrootResult = await captureBench({
      ...shortRunOptions,
      server: `${address}/nowhere`,
      workloads: ["get"],
    });
    expect(missingChrootResult.stderr).to.match(/create \/nowhere\/zabra-bench-\S+ failed with NONODE\n$/);
  });

  it("prints partial results when interrupted", async () => {
    const options = {
      ...shortRunOptions,
      seconds: 60,
      server: `127.0.0.1:${server.port}`,
      workloads: ["create", "get"],
    };
    const { exitCode, stdout } = await captureBench(options, createAbortSignal());
    expect(exitCode).to.equal(0);
    expect(stdout.trim().split("\n")).to.have.length(1);
    expect(stdout).to.include('"work":"create"');
    expect(await listChildren(server, "/")).to.not.include("zabra-bench");
  });

  it("exits cleanly if stdout is closed during the run", async () => {
    const args = ["--server", `127.0.0.1:${server.port}`, "--warm-up", "0", "--connections", "1"];
    const child = spawn(process.execPath, [...zabraArgs, "bench", ...args, "--seconds", "1"]);
    const stderr = text(child.stderr);
    const exitPromise = once(child, "exit");
    await once(child.stdout, "data");
    child.stdout.destroy();
    expect([await stderr, ...(await exitPromise)]).to.deep.equal(["", 0, null]);
    expect(await listChildren(server, "/")).to.not.include("zabra-bench");
  }).timeout(20_000);

  it("deletes its znodes even if the server rejects a request", async () => {
    const smallBufferServer = await startServer({ config: { "jute.maxbuffer": 5000 } });
    const options = {
      ...shortRunOptions,
      bytes: 1000,
      server: `127.0.0.1:${smallBufferServer.port}`,
      workloads: ["create", "multi"],
    };
    const { exitCode, stderr } = await captureBench(options);
    const remainingChildren = await listChildren(smallBufferServer, "/");
    await smallBufferServer.stop();
    expect(exitCode).to.equal(1);
    expect(stderr).to.match(/^zabra bench: 127.0.0.1:\d+: [^;]+\n$/);
    expect(remainingChildren).to.not.include("zabra-bench");
  });

  it("mentions maxClientCnxns if the server rejects some of the connections", async () => {
    const limitedServer = await startServer({ config: { maxClientCnxns: 2 } });
    const { exitCode, stderr } = await captureBench({
      ...shortRunOptions,
      server: `127.0.0.1:${limitedServer.port}`,
      workloads: ["get"],
    });
    await limitedServer.stop();
    expect(exitCode).to.equal(1);
    expect(stderr).to.match(
      /connection 3 of 3 failed: .*; the server's maxClientCnxns limit may have been reached/,
    );
  });

  it("rejects a --bytes value that is too large for the multi workload", async () => {
    const { exitCode, stderr } = await captureBench({
      ...shortRunOptions,
      bytes: 100_001,
      server: "127.0.0.1:1",
      workloads: [],
    });
    expect(exitCode).to.equal(2);
    expect(stderr).to.match(/--bytes 100001 is too large for the multi workload/);
  });

  it("prints a table without --json", async () => {
    const options = {
      ...shortRunOptions,
      json: false,
      server: `127.0.0.1:${server.port}`,
      workloads: ["get"],
    };
    const { stdout } = await captureBench(options);
    expect(stdout).to.match(/^127.0.0.1:\d+: 3 connections with 4 requests in flight each/);
    expect(stdout).to.match(/^get +[\d,]+ /m);
  });

  it("reports the address of an unreachable server", async () => {
    const stoppedServer = await startServer();
    await stoppedServer.stop();
    const unreachableAddress = `127.0.0.1:${stoppedServer.port}`;
    const { exitCode, stdout, stderr } = await captureBench({
      ...shortRunOptions,
      server: unreachableAddress,
      workloads: [],
    });
    expect(exitCode).to.equal(1);
    expect(stdout).to.equal("");
    expect(stderr).to.equal(
      `zabra bench: ${unreachableAddress}: connect ECONNREFUSED ${unreachableAddress}\n`,
    );
  });

  for (const invalidServer of ["nonsense:x", "host:70000", "a:1,:2"]) {
    it(`rejects --server ${invalidServer}`, async () => {
      const { exitCode, stderr } = await captureBench({
        ...shortRunOptions,
        server: invalidServer,
        workloads: [],
      });
      expect(exitCode).to.equal(2);
      expect(stderr).to.equal(
        `zabra bench: invalid value ${invalidServer} for --server; expected host:port[,host:port...]\n`,
      );
    });
  }

  it("rejects an unknown workload", async () => {
    const { exitCode, stderr } = await captureBench({
      ...shortRunOptions,
      server: "127.0.0.1:1",
      workloads: ["fly"],
    });
    expect(exitCode).to.equal(2);
    expect(stderr).to.match(/unknown workload fly; expected one of get, /);
  });

  it("parses its command-line options", async () => {
    const args =
      "bench --server a:1 --connections 2 --outstanding 3 --seconds 4 --warm-up 0 --bytes 5 --json get set";
    expect(await parseCommand(args.split(" "))).to.deep.equal({
      kind: "bench",
      options: {
        server: "a:1",
        workloads: ["get", "set"],
        connections: 2,
        outstanding: 3,
        seconds: 4,
        warmUp: 0,
        bytes: 5,
        json: true,
      },
    });
    expect(await parseCommand("bench --connections 0".split(" "))).to.deep.include({
      kind: "exit",
      exitCode: 2,
    });
  });
});
