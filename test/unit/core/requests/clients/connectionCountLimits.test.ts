import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { AddWatchMode } from "../../../../../protocol/flags.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { MemoryLevel } from "../../../../../src/core/requests/limits/lowMemory.ts";
import type { CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";

const defaultSpareBytes = 1e9;

describe("ZooKeeperServer under memory pressure", () => {
  let harness: CoreHarness;
  let client: CoreClient;

  const setMemoryLevel = (level: MemoryLevel, spareBytes = defaultSpareBytes): void =>
    harness.server.setMemoryState({ level, spareBytes });
  const takeLogLines = (): string[] =>
    harness.takeEffects().flatMap((effect) => (effect.tag === "report" ? [effect.message] : []));
  /** Sends exists, getData, getChildren and getChildren2 for `path` and returns their error codes. */
  const sendWatchReads = (path: string, watch = true): number[] => [
    client.call(OpCode.exists, { path, watch }).err,
    client.call(OpCode.getData, { path, watch }).err,
    client.call(OpCode.getChildren, { path, watch }).err,
    client.call(OpCode.getChildren2, { path, watch }).err,
  ];
  const { QUOTAEXCEEDED } = ErrorCode;

  beforeEach(() => {
    harness = new CoreHarness();
    harness.autoLog = true;
    client = harness.createSession();
  });

  it("rejects only reads that would add a new watch", () => {
    expect(sendWatchReads("/")).to.deep.equal([0, 0, 0, 0]);
    setMemoryLevel("short");
    expect(sendWatchReads("/zookeeper")).to.deep.equal([
      QUOTAEXCEEDED,
      QUOTAEXCEEDED,
      QUOTAEXCEEDED,
      QUOTAEXCEEDED,
    ]);
    expect(sendWatchReads("/zookeeper", false)).to.deep.equal([0, 0, 0, 0]);
    expect(sendWatchReads("/")).to.deep.equal([0, 0, 0, 0]);
    for (const mode of [AddWatchMode.PERSISTENT, AddWatchMode.PERSISTENT_RECURSIVE])
      expect(client.call(OpCode.addWatch, { path: "/", mode }).err).to.equal(QUOTAEXCEEDED);
    expect(harness.server.watches.watchCount).to.equal(2);
    expect(takeLogLines().filter((line) => line.includes("rejecting new watches"))).to.have.length(1);
    setMemoryLevel("enough");
    expect(sendWatchReads("/zookeeper")).to.deep.equal([0, 0, 0, 0]);
  });

  it("rejects a watch if there is not enough heap to grow the watch table", () => {
    for (let i = 0; i < 1000; i++) client.call(OpCode.exists, { path: `/${i}`, watch: true });
    setMemoryLevel("enough", 50_000);
    expect(client.call(OpCode.exists, { path: "/new", watch: true }).err).to.equal(QUOTAEXCEEDED);
    setMemoryLevel("enough", 100_000);
    expect(client.call(OpCode.exists, { path: "/new", watch: true }).err).to.equal(ErrorCode.NONODE);
  });

  it("disconnects a client that tries to restore a large number of watches", () => {
    const canRestoreWatches = (count: number): boolean => {
      const existWatches = Array.from({ length: count }, (_, i) => `/some/longer/path/${i}`);
      const reconnectedClient = harness.createSession();
      const watchLists = { dataWatches: [], existWatches, childWatches: [] };
      reconnectedClient.send(OpCode.setWatches, { relativeZxid: 0n, ...watchLists }, -8);
      return !reconnectedClient.isClosed;
    };
    expect([canRestoreWatches(10), canRestoreWatches(5000)]).to.deep.equal([true, true]);
    setMemoryLevel("short");
    expect([canRestoreWatches(10), canRestoreWatches(5000)]).to.deep.equal([true, false]);
    expect(harness.server.outstanding.inProcess, "requests in flight").to.equal(0);
  });

  it("rejects new sessions but resumes existing sessions when memory is full", () => {
    const { sessionId, passwd } = client;
    const canConnect = (request = {}): boolean => {
      const newClient = harness.accept();
      newClient.connect(request);
      return !newClient.isClosed;
    };
    setMemoryLevel("short");
    expect(canConnect()).to.equal(true);
    setMemoryLevel("full");
    expect([canConnect(), canConnect({ sessionId, passwd })]).to.deep.equal([false, true]);
    expect(takeLogLines()).to.include("memory limit reached: rejecting new sessions");
    setMemoryLevel("enough");
    expect(canConnect()).to.equal(true);
  });

  it("accepts at most ten connections between memory checks when memory is full", () => {
    setMemoryLevel("full");
    const acceptResults = Array.from({ length: 30 }, () => harness.tryAccept() !== null);
    expect(acceptResults.filter(Boolean)).to.have.length(10);
    setMemoryLevel("full");
    expect(harness.tryAccept(), "after the next memory check").to.not.equal(null);
  });

  it("disconnects a client that sends oversized credentials", () => {
    setMemoryLevel("short");
    const sendAuth = (length: number): void => {
      const credentials = new TextEncoder().encode(`user:${"x".repeat(length)}`);
      client.send(OpCode.auth, { type: 0, scheme: "digest", auth: credentials }, -4);
    };
    sendAuth(20);
    expect(client.isClosed).to.equal(false);
    sendAuth(100_000);
    expect(client.isClosed).to.equal(true);
  });
});
