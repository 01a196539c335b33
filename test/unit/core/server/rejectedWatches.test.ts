import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { Xid } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { MemoryLevel } from "../../../../src/core/server/clients/memoryRoom.ts";
import { requestThrottleDefaults } from "../../../../src/core/throttle/requestThrottle.ts";
import { type CoreClient, openAcl } from "../../../support/coreClient.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

/** More than 64 KiB of paths. */
const manyPaths = Array.from({ length: 1000 }, (_, i) => `/${"x".repeat(80)}/${i}`);

describe("ZooKeeperServer: rejecting setWatches", () => {
  let harness: CoreHarness;
  let writer: CoreClient;
  let client: CoreClient;
  /** The last zxid that the client saw before `/changed` changed and the client reconnected. */
  let relativeZxid: bigint;

  function reconnectAfterChange(options: ConstructorParameters<typeof CoreHarness>[0] = {}): void {
    harness = new CoreHarness(options);
    writer = harness.session();
    const old = harness.session();
    writer.create("/changed");
    relativeZxid = harness.server.lastProcessedZxid;
    old.disconnect();
    writer.ok(OpCode.setData, { path: "/changed", data: null, version: -1 });
    client = harness.accept();
    client.connect({ sessionId: old.sessionId, passwd: old.passwd, lastZxidSeen: relativeZxid });
    client.connected();
  }

  function setMemory(level: MemoryLevel, spareBytes = 1e9): void {
    harness.server.memoryIs({ level, spareBytes });
  }

  function setWatches(dataWatches: string[], existWatches: string[]): void {
    const lists = { dataWatches, existWatches, childWatches: [] };
    client.send(OpCode.setWatches, { relativeZxid, ...lists }, Xid.SET_WATCHES);
  }

  /** Returns the error code and zxid of each reply, and "event" for each event. */
  function received(): unknown[] {
    return client.take().map((one) => (one.kind === "reply" ? [one.err, one.zxid] : one.kind));
  }

  it("does not advance the client's zxid with the rejection", () => {
    reconnectAfterChange();
    setMemory("short");
    setWatches(["/changed"], manyPaths);
    expect(received()).to.deep.equal([[ErrorCode.QUOTAEXCEEDED, relativeZxid]]);
    expect(client.closed).to.equal(true);
  });

  it("does not advance the client's zxid with the reply to an earlier request in the same batch", () => {
    for (const [level, spareBytes] of [
      ["short", 1e9],
      ["enough", 1e6],
    ] as const) {
      reconnectAfterChange();
      setMemory(level, spareBytes);
      setWatches([], ["/missing"]);
      setWatches(["/changed"], manyPaths);
      expect(received()).to.deep.equal([
        [ErrorCode.OK, relativeZxid],
        [ErrorCode.QUOTAEXCEEDED, relativeZxid],
      ]);
    }
  });

  it("does not advance the client's zxid before a request that exceeds largeRequestMaxBytes", () => {
    reconnectAfterChange({ largeRequestThresholdBytes: 1000, largeRequestMaxBytes: 2000 });
    setWatches([], ["/missing"]);
    setWatches(["/changed"], manyPaths);
    expect(received()).to.deep.equal([[ErrorCode.OK, relativeZxid]]);
    expect(client.closed).to.equal(true);
  });

  it("admits the request if another reply has already advanced the client's zxid", () => {
    reconnectAfterChange();
    setMemory("short");
    client.call(OpCode.exists, { path: "/", watch: false });
    setWatches(["/changed"], manyPaths);
    expect(received()).to.deep.equal(["event", [ErrorCode.OK, relativeZxid + 1n]]);
  });

  it("resets the client's zxid if memory fills up between two requests", () => {
    reconnectAfterChange();
    setWatches([], ["/missing"]);
    setMemory("full");
    setWatches(["/changed"], []);
    expect(received()).to.deep.equal([
      [ErrorCode.OK, relativeZxid + 1n],
      [ErrorCode.QUOTAEXCEEDED, relativeZxid],
    ]);
  });

  it("replies to persistent watches with the latest zxid so that a client can detect missed events", () => {
    reconnectAfterChange();
    setMemory("short");
    const oneTime = { dataWatches: [], existWatches: [], childWatches: [] };
    const persistent = { persistentWatches: ["/changed"], persistentRecursiveWatches: [] };
    client.send(OpCode.setWatches2, { relativeZxid, ...oneTime, ...persistent }, Xid.SET_WATCHES);
    expect(received()).to.deep.equal([[ErrorCode.OK, relativeZxid + 1n]]);
  });

  it("sets the watches regardless of how long the request waited in the throttle", () => {
    const requestThrottle = { ...requestThrottleDefaults, maxRequests: 1, throttledOpWaitTimeMs: 50 };
    reconnectAfterChange({ requestThrottle });
    writer.send(OpCode.create, { path: "/slow", data: null, acl: openAcl, flags: 0 });
    setWatches(["/changed"], ["/missing"]);
    harness.clock.monotonicMs += 51;
    harness.settle();
    expect(received()).to.deep.equal(["event", [ErrorCode.OK, relativeZxid]]);
    expect(harness.server.watches.watchCount).to.equal(1);
  });
});
