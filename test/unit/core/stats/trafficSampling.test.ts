import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { HeavyHitters } from "../../../../src/core/stats/heavyHitters.ts";
import { Traffic, type TrafficClient } from "../../../../src/core/stats/trafficSampling.ts";
import { hotPaths, topClients } from "../../../../src/core/stats/trafficReport.ts";
import { openAcl } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

const client = (address: string, sessionId: bigint): TrafficClient => ({
  sessionId,
  origin: { remoteAddress: address },
});

/** Submits a request to the sampler in the same way as the server core. */
function request(traffic: Traffic, from: TrafficClient, path: string, nowMs: number, bytes = 100): void {
  if (--traffic.untilSample !== 0) return;
  traffic.add(from, [path], false, traffic.begin(), bytes, nowMs);
  traffic.end(nowMs);
}

describe("hot paths and top clients", () => {
  const harness = new CoreHarness();
  const view = { traffic: () => harness.server.traffic.look(harness.clock.monotonicMs) };
  const busy = harness.session({}, { remoteAddress: "10.0.0.7" });
  const quiet = harness.session({}, { remoteAddress: "10.0.0.8" });
  busy.create("/app");
  busy.create("/app/config", new Uint8Array(1000));
  for (let i = 0; i < 5; i++) busy.ok(OpCode.getData, { path: "/app/config", watch: false });
  quiet.ok(OpCode.exists, { path: "/app", watch: false });
  quiet.ok(OpCode.multi, [
    { type: OpCode.create, record: { path: "/app/a", data: null, acl: openAcl, flags: 0 } },
    { type: OpCode.delete, record: { path: "/app/a", version: -1 } },
  ]);

  it("list the paths and subtrees with the highest load", () => {
    const { paths, subtrees, reads, writes } = hotPaths(view);
    expect(paths[0]).to.include({ path: "/app/config", reads: 5, writes: 1 });
    expect(paths[0].read_bytes).to.be.within(5000, 6000);
    expect(paths[0].written_bytes).to.be.within(1000, 1100);
    expect(paths.find(({ path }) => path === "/app/a")).to.include({ reads: 0, writes: 2 });
    expect(subtrees).to.have.length(1);
    expect(subtrees[0]).to.include({ path: "/app", reads: 5, writes: 3 });
    expect({ reads, writes }).to.deep.equal({ reads: 6, writes: 3 });
  });

  it("list the addresses and sessions with the highest load", () => {
    const { addresses, sessions } = topClients(view);
    expect(addresses.map(({ address, reads, writes }) => [address, reads, writes])).to.deep.equal([
      ["10.0.0.7", 5, 2],
      ["10.0.0.8", 1, 1],
    ]);
    expect(sessions[0]).to.include({ session: `0x${busy.sessionId.toString(16)}`, address: "10.0.0.7" });
  });

  it("discard data older than five minutes", () => {
    harness.clock.monotonicMs += 5 * 60_000;
    expect(hotPaths(view).paths).to.deep.equal([]);
    expect(topClients(view)).to.include({ reads: 0, writes: 0 });
  });
});

describe("traced requests", () => {
  it("are logged at trace level, one line each, as selected by the trace mask", () => {
    let mask = 0n;
    const harness = new CoreHarness({ traceMask: () => mask });
    const client = harness.session();
    const traced = (): string[] =>
      harness.takeEffects().flatMap((effect) => (effect.tag === "report" ? [effect.message] : []));
    client.create("/a");
    expect(traced()).to.deep.equal([]);
    mask = 306n;
    // The mask is not read again until the next sample.
    for (let i = 0; i < 1100; i++) client.ok(OpCode.exists, { path: "/a", watch: false });
    traced();
    client.call(OpCode.ping, {});
    client.ok(OpCode.getData, { path: "/a", watch: false });
    client.ok(OpCode.multi, [
      { type: OpCode.setData, record: { path: "/a", data: null, version: -1 } },
      { type: OpCode.check, record: { path: "/", version: -1 } },
    ]);
    expect(traced()).to.deep.equal(["request: getData /a", "request: multi /a /"]);
    mask = 128n;
    client.call(OpCode.ping, {});
    client.ok(OpCode.getData, { path: "/a", watch: false });
    expect(traced()).to.deep.equal(["request: ping"]);
  });
});

describe("Traffic", () => {
  it("samples a busy server and estimates each client's share of the traffic", () => {
    const traffic = new Traffic(0);
    const samples: number[] = [];
    const total = 2_000_000;
    for (let i = 0; i < total; i++) {
      if (traffic.untilSample === 1) samples.push(i);
      // Every fourth request comes from the second client.
      request(traffic, i % 4 === 0 ? client("b", 2n) : client("a", 1n), `/p${i % 2}`, 10);
    }
    expect(samples.length).to.be.within(1000, 4000);
    const { counts } = traffic.look(10);
    expect(counts.total.reads).to.be.closeTo(total, 2048);
    expect(counts.addresses.of("b").reads / total).to.be.closeTo(0.25, 0.05);
    expect(counts.paths.of("/p1").reads / total).to.be.closeTo(0.5, 0.05);
  });

  it("stays bounded in size regardless of the paths that clients use", () => {
    const traffic = new Traffic(0);
    for (let i = 0; i < 20_000; i++) {
      request(traffic, client(`c${i}`, BigInt(i)), `/made/up${i}/leaf`, i * 10);
      request(traffic, client("steady", 1n), "/real", i * 10);
    }
    const { counts } = traffic.look(200_000);
    for (const { size } of [counts.paths, counts.subtrees, counts.addresses, counts.sessions])
      expect(size).to.be.at.most(512);
    expect(counts.paths.top(1)[0][0]).to.equal("/real");
    expect(counts.addresses.top(1)[0][1].reads).to.be.closeTo(20_000, 1000);
    request(traffic, client("long", 1n), `/${"x".repeat(100_000)}`, 200_000);
    expect([...counts.paths.top(512)].every(([path]) => path.length <= 512)).to.equal(true);
  });
});

describe("HeavyHitters", () => {
  it("ranks by requests and bytes", () => {
    const hitters = new HeavyHitters<string>(10);
    hitters.of("often").add(false, 100, 100);
    hitters.of("large").add(true, 2, 4096 * 200);
    expect(hitters.top(1)[0][0]).to.equal("large");
  });
});
