import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { AddWatchMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { MemoryLevel } from "../../../../src/core/server/clients/memoryRoom.ts";
import type { CoreClient } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

const plenty = 1e9;

describe("ZooKeeperServer: low memory", () => {
  let harness: CoreHarness;
  let client: CoreClient;

  const memoryIs = (level: MemoryLevel, spareBytes = plenty): void =>
    harness.server.memoryIs({ level, spareBytes });
  const reports = (): string[] =>
    harness.takeEffects().flatMap((one) => (one.tag === "report" ? [one.message] : []));
  /** Sends every read that can set a watch on `path` and returns the error codes. */
  const watching = (path: string, watch = true): number[] => [
    client.call(OpCode.exists, { path, watch }).err,
    client.call(OpCode.getData, { path, watch }).err,
    client.call(OpCode.getChildren, { path, watch }).err,
    client.call(OpCode.getChildren2, { path, watch }).err,
  ];
  const { QUOTAEXCEEDED } = ErrorCode;

  beforeEach(() => {
    harness = new CoreHarness();
    harness.autoLog = true;
    client = harness.session();
  });

  it("rejects new watches but allows existing watches and reads without a watch", () => {
    expect(watching("/")).to.deep.equal([0, 0, 0, 0]);
    memoryIs("short");
    expect(watching("/zookeeper")).to.deep.equal([
      QUOTAEXCEEDED,
      QUOTAEXCEEDED,
      QUOTAEXCEEDED,
      QUOTAEXCEEDED,
    ]);
    expect(watching("/zookeeper", false)).to.deep.equal([0, 0, 0, 0]);
    expect(watching("/")).to.deep.equal([0, 0, 0, 0]);
    for (const mode of [AddWatchMode.PERSISTENT, AddWatchMode.PERSISTENT_RECURSIVE])
      expect(client.call(OpCode.addWatch, { path: "/", mode }).err).to.equal(QUOTAEXCEEDED);
    expect(harness.server.watches.watchCount).to.equal(2);
    expect(reports().filter((line) => line.includes("new watches are refused"))).to.have.length(1);
    memoryIs("enough");
    expect(watching("/zookeeper")).to.deep.equal([0, 0, 0, 0]);
  });

  it("rejects a watch if growing the watch table would exceed the heap", () => {
    for (let i = 0; i < 1000; i++) client.call(OpCode.exists, { path: `/${i}`, watch: true });
    memoryIs("enough", 50_000);
    expect(client.call(OpCode.exists, { path: "/new", watch: true }).err).to.equal(QUOTAEXCEEDED);
    memoryIs("enough", 100_000);
    expect(client.call(OpCode.exists, { path: "/new", watch: true }).err).to.equal(ErrorCode.NONODE);
  });

  it("restores a few watches but disconnects a client with many, since it would not see an error", () => {
    const comesBack = (count: number): boolean => {
      const existWatches = Array.from({ length: count }, (_, i) => `/some/longer/path/${i}`);
      const returning = harness.session();
      const lists = { dataWatches: [], existWatches, childWatches: [] };
      returning.send(OpCode.setWatches, { relativeZxid: 0n, ...lists }, -8);
      return !returning.closed;
    };
    expect([comesBack(10), comesBack(5000)]).to.deep.equal([true, true]);
    memoryIs("short");
    expect([comesBack(10), comesBack(5000)]).to.deep.equal([true, false]);
    expect(harness.server.outstanding.inProcess, "requests under way").to.equal(0);
  });

  it("accepts new sessions until memory is full, and resumed sessions even then", () => {
    const { sessionId, passwd } = client;
    const opens = (request = {}): boolean => {
      const one = harness.accept();
      one.connect(request);
      return !one.closed;
    };
    memoryIs("short");
    expect(opens()).to.equal(true);
    memoryIs("full");
    expect([opens(), opens({ sessionId, passwd })]).to.deep.equal([false, true]);
    expect(reports()).to.include("memory is full: new sessions are refused");
    memoryIs("enough");
    expect(opens()).to.equal(true);
  });

  it("accepts a few connections while memory is full so that operators can diagnose the server", () => {
    memoryIs("full");
    const came = Array.from({ length: 30 }, () => harness.tryAccept() !== null);
    expect(came.filter(Boolean)).to.have.length(10);
    memoryIs("full");
    expect(harness.tryAccept(), "after the next look").to.not.equal(null);
  });

  it("disconnects a client that sends oversized credentials but accepts normal ones", () => {
    memoryIs("short");
    const auth = (length: number): void => {
      const bytes = new TextEncoder().encode(`user:${"x".repeat(length)}`);
      client.send(OpCode.auth, { type: 0, scheme: "digest", auth: bytes }, -4);
    };
    auth(20);
    expect(client.closed).to.equal(false);
    auth(100_000);
    expect(client.closed).to.equal(true);
  });
});
