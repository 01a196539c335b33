import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { Xid } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { MemoryLevel } from "../../../../src/core/requests/limits/lowMemory.ts";
import { openAcl, type CoreClient } from "../../../harness/coreClient.ts";
import { CoreHarness } from "../../../harness/coreHarness.ts";
import { defaultRequestThrottleOptions } from "../../../harness/defaultOptions.ts";

/** Paths with a total size of more than 64 KiB. */
const largePathList = Array.from({ length: 1000 }, (_, i) => `/${"x".repeat(80)}/${i}`);

describe("setWatches admission control", () => {
  let harness: CoreHarness;
  let writer: CoreClient;
  let client: CoreClient;
  /** The last zxid that the client saw before it disconnected. `/changed` is modified after this zxid. */
  let relativeZxid: bigint;

  function reconnectAfterChange(options: ConstructorParameters<typeof CoreHarness>[0] = {}): void {
    harness = new CoreHarness(options);
    writer = harness.createSession();
    const previousClient = harness.createSession();
    writer.create("/changed");
    relativeZxid = harness.server.lastProcessedZxid;
    previousClient.disconnect();
    writer.callOk(OpCode.setData, { path: "/changed", data: null, version: -1 });
    client = harness.accept();
    client.connect({
      sessionId: previousClient.sessionId,
      passwd: previousClient.passwd,
      lastZxidSeen: relativeZxid,
    });
    client.getConnectResponse();
  }

  function setMemoryState(level: MemoryLevel, spareBytes = 1e9): void {
    harness.server.setMemoryState({ level, spareBytes });
  }

  function sendSetWatches(dataWatches: string[], existWatches: string[]): void {
    const watchLists = { dataWatches, existWatches, childWatches: [] };
    client.send(OpCode.setWatches, { relativeZxid, ...watchLists }, Xid.SET_WATCHES);
  }

  /**
   * Takes the received messages and returns `[err, zxid]` for each reply and "event" for each watch event.
   */
  function takeMessages(): unknown[] {
    return client
      .takeReceived()
      .map((message) => (message.kind === "reply" ? [message.err, message.zxid] : message.kind));
  }

  it("does not advance the client's last seen zxid when rejecting a request", () => {
    reconnectAfterChange();
    setMemoryState("short");
    sendSetWatches(["/changed"], largePathList);
    expect(takeMessages()).to.deep.equal([[ErrorCode.QUOTAEXCEEDED, relativeZxid]]);
    expect(client.isClosed).to.equal(true);
  });

  it("holds back the reply zxid if a later setWatches may exceed the memory limit", () => {
    for (const [level, spareBytes] of [
      ["short", 1e9],
      ["enough", 1e6],
    ] as const) {
      reconnectAfterChange();
      setMemoryState(level, spareBytes);
      sendSetWatches([], ["/missing"]);
      sendSetWatches(["/changed"], largePathList);
      expect(takeMessages()).to.deep.equal([
        [ErrorCode.OK, relativeZxid],
        [ErrorCode.QUOTAEXCEEDED, relativeZxid],
      ]);
    }
  });

  it("holds back the reply zxid if a later setWatches may exceed largeRequestMaxBytes", () => {
    reconnectAfterChange({ largeRequestThresholdBytes: 1000, largeRequestMaxBytes: 2000 });
    sendSetWatches([], ["/missing"]);
    sendSetWatches(["/changed"], largePathList);
    expect(takeMessages()).to.deep.equal([[ErrorCode.OK, relativeZxid]]);
    expect(client.isClosed).to.equal(true);
  });

  it("admits a request if an earlier reply already advanced the client's last seen zxid", () => {
    reconnectAfterChange();
    setMemoryState("short");
    client.call(OpCode.exists, { path: "/", watch: false });
    sendSetWatches(["/changed"], largePathList);
    expect(takeMessages()).to.deep.equal(["event", [ErrorCode.OK, relativeZxid + 1n]]);
  });

  it("replies with relativeZxid if memory runs out between two setWatches requests", () => {
    reconnectAfterChange();
    sendSetWatches([], ["/missing"]);
    setMemoryState("full");
    sendSetWatches(["/changed"], []);
    expect(takeMessages()).to.deep.equal([
      [ErrorCode.OK, relativeZxid + 1n],
      [ErrorCode.QUOTAEXCEEDED, relativeZxid],
    ]);
  });

  it("returns the latest zxid for persistent watches so that clients can detect missed events", () => {
    reconnectAfterChange();
    setMemoryState("short");
    const oneTimeWatches = { dataWatches: [], existWatches: [], childWatches: [] };
    const persistentWatchLists = { persistentWatches: ["/changed"], persistentRecursiveWatches: [] };
    client.send(
      OpCode.setWatches2,
      { relativeZxid, ...oneTimeWatches, ...persistentWatchLists },
      Xid.SET_WATCHES,
    );
    expect(takeMessages()).to.deep.equal([[ErrorCode.OK, relativeZxid + 1n]]);
  });

  it("restores watches even if the request was queued for longer than throttled_op_wait_time", () => {
    const requestThrottle = { ...defaultRequestThrottleOptions, maxRequests: 1, throttledOpWaitTimeMs: 50 };
    reconnectAfterChange({ requestThrottle });
    writer.send(OpCode.create, { path: "/slow", data: null, acl: openAcl, flags: 0 });
    sendSetWatches(["/changed"], ["/missing"]);
    harness.clock.monotonicMs += 51;
    harness.settle();
    expect(takeMessages()).to.deep.equal(["event", [ErrorCode.OK, relativeZxid]]);
    expect(harness.server.watches.watchCount).to.equal(1);
  });
});
