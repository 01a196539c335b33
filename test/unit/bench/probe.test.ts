import { expect } from "chai";
import { Probe } from "../../../bench/probeProcess.ts";
import { startTestServer, type TestServer } from "../../../src/testing/startTestServer.ts";

describe("latency probe", function () {
  this.timeout(30_000);
  const delayMs = 300;
  let server: TestServer;
  let probe: Probe;

  beforeEach(async () => {
    server = await startTestServer();
    await server.fault({ do: "delay", ms: delayMs, on: { op: "set" }, times: 0 });
    probe = await Probe.start(Number(server.connectString.split(":")[1]), "/", "set");
  });

  afterEach(async () => {
    probe.stop();
    await server.stop();
  });

  it("includes the request that is in flight when the results are collected", async () => {
    expect((await probe.collect()).maxMs).to.be.above(delayMs / 2);
  });

  it("fails if it loses its connection", async () => {
    const collectUntilFailure = async () => {
      for (;;) await probe.collect();
    };
    const failure = collectUntilFailure().catch((error: unknown) => error);
    await server.stop();
    expect(await failure).to.be.an("error");
  });
});
