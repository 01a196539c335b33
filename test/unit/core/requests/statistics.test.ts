import { expect } from "chai";
import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { AddWatchMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl, type CoreClient } from "../../../harness/coreClient.ts";
import { CoreHarness } from "../../../harness/coreHarness.ts";
import { defaultRequestThrottleOptions } from "../../../harness/defaultOptions.ts";

/** The expected srvr, cons and mntr values were recorded from ZooKeeper 3.9.5 for the same requests. */
describe("statistics", () => {
  const getPacketsSent = (client: CoreClient): number => client.connection.stats.packetsSent;

  it("record a SESS operation when a session is created but not when it is resumed", () => {
    const harness = new CoreHarness();
    const client = harness.accept();
    client.connect();
    harness.clock.monotonicMs += 4;
    harness.settle();
    const { stats } = client.connection;
    expect([stats.lastOp, stats.lastCxid, stats.lastZxid, stats.maxLatencyMs]).to.deep.equal([
      "SESS",
      0,
      1n,
      4,
    ]);
    expect(harness.server.stats.requestLatency.max).to.equal(4);
    expect(harness.server.metrics.percentiles.updatelatency.summary.count).to.equal(1);

    const resumedClient = harness.accept();
    resumedClient.connect({ sessionId: client.sessionId, passwd: client.passwd });
    expect(resumedClient.connection.stats.lastOp).to.equal(null);
    expect(harness.server.metrics.percentiles.updatelatency.summary.count).to.equal(1);
  });

  it("count replies, events and rejections as sent packets", () => {
    const harness = new CoreHarness();
    const watcher = harness.createSession();
    watcher.callOk(OpCode.addWatch, { path: "/", mode: AddWatchMode.PERSISTENT_RECURSIVE });
    const client = harness.createSession();
    client.create("/a");
    client.create("/b");
    expect([getPacketsSent(watcher), getPacketsSent(client), harness.server.stats.packetsSent]).to.deep.equal(
      [4, 3, 7],
    );
    // Each event has a 16-byte header followed by the type, state and path.
    expect(harness.server.metrics.counters.watchBytes.value).to.equal(2 * (16 + 8 + 6));

    client.call(OpCode.setWatches, {
      relativeZxid: 0n,
      dataWatches: ["/none"],
      existWatches: [],
      childWatches: [],
    });
    expect([getPacketsSent(client), harness.server.stats.packetsSent]).to.deep.equal([5, 9]);
    expect(harness.server.metrics.counters.watchBytes.value).to.equal(2 * 30 + 16 + 8 + 9);

    client.sendRaw(99);
    const rejectedClient = harness.accept();
    rejectedClient.connect({ sessionId: 5n });
    expect([
      getPacketsSent(client),
      getPacketsSent(rejectedClient),
      harness.server.stats.packetsSent,
    ]).to.deep.equal([6, 1, 11]);
    expect(harness.server.metrics.counters.connectionRevalidateCount.value).to.equal(1);
  });

  it("exclude length prefixes and pings from response_bytes", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    const { stats, metrics } = harness.server;
    expect(stats.clientResponseStats.format()).to.equal("-1/-1/-1");
    client.callOk(OpCode.sync, { path: "/abc" });
    expect([stats.clientResponseStats.last, metrics.counters.responseBytes.value]).to.deep.equal([24, 24]);
    client.call(OpCode.ping, {});
    expect([stats.clientResponseStats.last, metrics.counters.responseBytes.value]).to.deep.equal([16, 24]);
  });

  it("report lastOp as NA after a malformed or throttled request", () => {
    const harness = new CoreHarness({
      requestThrottle: { ...defaultRequestThrottleOptions, maxRequests: 1, throttledOpWaitTimeMs: 50 },
    });
    const client = harness.createSession();
    const updateLatency = harness.server.metrics.percentiles.updatelatency.summary;
    client.create("/a");
    expect([client.connection.stats.lastOp, updateLatency.count]).to.deep.equal(["CREA", 2]);
    client.sendRaw(OpCode.create);
    expect([client.connection.stats.lastOp, updateLatency.count]).to.deep.equal(["NA", 3]);

    client.send(OpCode.delete, { path: "/a", version: -1 });
    const xid = client.send(OpCode.exists, { path: "/a", watch: false });
    harness.clock.monotonicMs += 51;
    harness.settle();
    expect(client.takeReply(xid).err).to.equal(ErrorCode.THROTTLEDOP);
    expect([client.connection.stats.lastOp, updateLatency.count]).to.deep.equal(["NA", 4]);
  });

  it("count created and deleted TTL nodes, including those in a multi", () => {
    const harness = new CoreHarness({ prep: { extendedTypesEnabled: true } });
    const client = harness.createSession();
    const record = { path: "/a", data: null, acl: openAcl, flags: 5, ttl: 60_000n };
    client.callOk(OpCode.createTTL, record);
    client.callOk(OpCode.multi, [{ type: OpCode.createTTL, record: { ...record, path: "/b" } }]);
    client.call(OpCode.createTTL, record);
    client.callOk(OpCode.createContainer, { path: "/c", data: null, acl: openAcl, flags: 4 });
    for (const path of ["/a", "/c"]) client.callOk(OpCode.delete, { path, version: -1 });
    const { ttlNodeCreatedCount, ttlNodeDeletedCount } = harness.server.metrics.counters;
    expect([ttlNodeCreatedCount.value, ttlNodeDeletedCount.value]).to.deep.equal([2, 1]);
  });

  it("count executed requests by type and in total", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    const { metrics } = harness.server;
    const getOpCounts = (): Record<string, number> => {
      const opCounts: Record<string, number> = {};
      const recordValue = (name: string, value: number | bigint): void => {
        if (name.startsWith("op_count_") && Number(value) > 0) opCounts[name.slice(9)] = Number(value);
      };
      metrics.dump({ writeInteger: recordValue, writeDouble: recordValue, writeString: () => undefined });
      return opCounts;
    };
    client.create("/a");
    client.call(OpCode.create, { path: "/a", data: null, acl: openAcl, flags: 0 });
    client.callOk(OpCode.createContainer, { path: "/b", data: null, acl: openAcl, flags: 4 });
    client.callOk(OpCode.getData, { path: "/a", watch: false });
    // As in ZooKeeper's FinalRequestProcessor, a failed read is counted but a rejected write is not.
    client.call(OpCode.getData, { path: "/none", watch: false });
    client.callOk(OpCode.getChildren, { path: "/", watch: false });
    client.callOk(OpCode.getChildren2, { path: "/", watch: false });
    client.call(OpCode.ping, {});
    const expected = { create_session: 1, create: 2, get_data: 2, get_children: 2, ping: 1 };
    expect(getOpCounts()).to.deep.equal({ ...expected, total: 8 });
    client.send(OpCode.closeSession, {});
    harness.settle();
    expect(getOpCounts()).to.deep.equal({ ...expected, close_session: 1, total: 9 });
    metrics.reset();
    expect(getOpCounts()).to.deep.equal({});
  });

  it("count only the connection requests that the throttle admits", () => {
    const harness = new CoreHarness({
      connectionThrottle: {
        maxTokens: 1,
        fillTimeMs: 1000,
        fillCount: 1,
        freezeTimeMs: -1,
        dropIncrease: 0,
        dropDecrease: 0,
        decreaseRatio: 0,
      },
    });
    harness.createSession();
    const throttledClient = harness.accept();
    throttledClient.connect();
    expect(throttledClient.isClosed).to.equal(true);
    expect(harness.server.metrics.counters.connectionRequestCount.value).to.equal(1);
  });

  it("count the path, data and Stat bytes read from a namespace", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    client.create("/a");
    client.callOk(OpCode.setData, { path: "/a", data: new Uint8Array(5), version: -1 });
    client.callOk(OpCode.getData, { path: "/a", watch: false });
    client.callOk(OpCode.exists, { path: "/a", watch: false });
    client.create("/a/child");
    client.callOk(OpCode.getChildren, { path: "/a", watch: false });
    const sums: Record<string, number> = {};
    const recordValue = (name: string, value: number | bigint): void => void (sums[name] = Number(value));
    harness.server.metrics.sets.readPerNamespace.dump({
      writeInteger: recordValue,
      writeDouble: recordValue,
      writeString: () => undefined,
    });
    expect(sums["sum_a_read_per_namespace"]).to.equal(2 + 5 + 68 + (2 + 68) + (2 + 5 + 68));
  });

  it("count a connection as dropped only if the client closed it", () => {
    const harness = new CoreHarness();
    const { counters } = harness.server.metrics;
    const closedClient = harness.createSession();
    closedClient.sendRaw(OpCode.closeSession);
    harness.settle();
    harness.server.onDisconnect(closedClient.connection);
    harness.server.close(harness.accept().connection, "four-letter command completed");
    expect(counters.connectionDropCount.value).to.equal(0);
    const droppedClient = harness.createSession();
    harness.server.onDisconnect(droppedClient.connection);
    harness.server.onDisconnect(droppedClient.connection);
    harness.server.onDisconnect(harness.accept().connection);
    expect(counters.connectionDropCount.value).to.equal(2);
  });
});
