import { readFileSync } from "node:fs";
import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { getConstantMetrics, ServerMetrics } from "../../../../../src/core/metrics/serverMetrics.ts";
import { Proposal } from "../../../../../src/core/requests/pipeline/proposal.ts";
import { createErrorOp } from "../../../../../src/core/requests/writes/txnOp.ts";
import { CoreHarness, type HarnessOptions } from "../../../../harness/coreHarness.ts";
import { defaultRequestThrottleOptions } from "../../../../harness/defaultOptions.ts";

/** Takes a snapshot of the metrics and returns a function that looks up a value by its `mntr` name. */
function captureMetrics(harness: CoreHarness): (name: string) => number | undefined {
  const values = new Map<string, number>();
  const recordValue = (name: string, value: number | bigint): void => void values.set(name, Number(value));
  harness.server.metrics.dump({
    writeInteger: recordValue,
    writeDouble: recordValue,
    writeString: () => undefined,
  });
  return (name) => values.get(name);
}

const startServer = (options: HarnessOptions = {}): CoreHarness => {
  const harness = new CoreHarness(options);
  harness.createSession();
  harness.server.stats.reset();
  return harness;
};

describe("RequestRecorder", () => {
  it("updates ZooKeeper's request processor metrics on a standalone server", () => {
    const harness = startServer();
    const client = harness.clients[0];
    client.create("/a");
    client.call(OpCode.create, { path: "/a", data: null, acl: [], flags: 0 });
    client.callOk(OpCode.getData, { path: "/a", watch: false });
    const getMetric = captureMetrics(harness);
    for (const name of [
      "prep_processor_request_queued",
      "cnt_prep_processor_queue_size",
      "cnt_prep_processor_queue_time_ms",
      "cnt_prep_process_time",
      "cnt_proposal_process_time",
      "sync_processor_request_queued",
      "cnt_sync_processor_queue_size",
      "cnt_sync_processor_queue_time_ms",
      "cnt_request_throttle_queue_time_ms",
    ])
      expect(getMetric(name), name).to.equal(3);
    expect(getMetric("cnt_sync_process_time")).to.equal(2);
    expect(getMetric("cnt_sync_processor_queue_and_flush_time_ms")).to.equal(2);
    expect(getMetric("cnt_propagation_latency")).to.equal(2);
    // The successful create changes two nodes (the new node and its parent). The rejected create changes
    // none.
    expect([getMetric("outstanding_changes_queued"), getMetric("outstanding_changes_removed")]).to.deep.equal(
      [2, 2],
    );
    expect(captureMetrics(harness)("prep_processor_request_queued")).to.equal(3);
  });

  it("measures the queue time and flush time of writes", () => {
    const harness = startServer();
    const client = harness.clients[0];
    const { clock, server } = harness;
    const writeAndAdvanceClock = (durationMs: number): void => {
      client.send(OpCode.setData, { path: "/", data: null, version: -1 });
      harness.pump();
      clock.monotonicMs += durationMs;
      clock.wallMs += durationMs;
    };
    writeAndAdvanceClock(10);
    const firstZxid = harness.lastAppendedZxid;
    writeAndAdvanceClock(20);
    writeAndAdvanceClock(30);
    server.onLogSynced(firstZxid);
    clock.monotonicMs += 5;
    clock.wallMs += 5;
    harness.settle();
    const getMetric = captureMetrics(harness);
    expect(getMetric("sum_sync_processor_queue_size")).to.equal(0 + 1 + 2);
    // The first flush starts immediately. The other writes wait until it completes.
    expect(getMetric("sum_sync_processor_queue_time_ms")).to.equal(0 + 50 + 30);
    expect(getMetric("sum_sync_processor_queue_flush_time_ms")).to.equal(60 + 5);
    expect(getMetric("cnt_sync_processor_queue_flush_time_ms")).to.equal(2);
    expect(getMetric("sum_sync_processor_queue_and_flush_time_ms")).to.equal(60 + 55 + 35);
    expect(getMetric("sum_propagation_latency")).to.equal(60 + 55 + 35);
  });

  it("ignores a negative propagation latency caused by a clock change", () => {
    const harness = startServer();
    const client = harness.clients[0];
    client.send(OpCode.setData, { path: "/", data: null, version: -1 });
    harness.pump();
    harness.clock.wallMs -= 1000;
    harness.settle();
    expect(captureMetrics(harness)("cnt_propagation_latency")).to.equal(0);
  });

  it("records propagation latency when a commit is applied, without waiting for an fsync", () => {
    const harness = startServer();
    const { clock, server } = harness;
    const commit = (ageMs: number): void => {
      const time = BigInt(clock.wallMs - ageMs);
      server.recorder.recordApply(
        new Proposal(1n, time, 0n, 0, createErrorOp(0), OpCode.error, null, clock.monotonicMs, 0),
      );
    };
    commit(5);
    commit(5);
    clock.wallMs += 1000;
    commit(7);
    clock.wallMs += 1000;
    const getMetric = captureMetrics(harness);
    expect([getMetric("cnt_propagation_latency"), getMetric("sum_propagation_latency")]).to.deep.equal([
      3, 17,
    ]);
  });

  it("counts stale replies, except for errors and closeSession", () => {
    const harness = startServer();
    const client = harness.clients[0];
    client.send(OpCode.setData, { path: "/", data: null, version: -1 });
    client.send(OpCode.setData, { path: "/none", data: null, version: -1 });
    client.send(OpCode.getData, { path: "/", watch: false });
    client.sendRaw(OpCode.closeSession);
    harness.pump();
    harness.server.onDisconnect(client.connection);
    harness.settle();
    const getMetric = captureMetrics(harness);
    expect(getMetric("stale_replies")).to.equal(2);
    expect([getMetric("cnt_updatelatency"), getMetric("cnt_readlatency")]).to.deep.equal([3, 1]);
    expect(getMetric("cnt_close_session_prep_time")).to.equal(1);
  });

  it("records the throttle queue time of a stale request that is still executed", () => {
    const requestThrottle = {
      ...defaultRequestThrottleOptions,
      maxRequests: 1,
      stallTimeMs: 0,
      dropStale: false,
    };
    const harness = startServer({ requestThrottle });
    const client = harness.clients[0];
    for (let i = 0; i < 2; i++) client.send(OpCode.setData, { path: "/", data: null, version: -1 });
    harness.pump();
    harness.clock.monotonicMs += 7;
    harness.server.onDisconnect(client.connection);
    harness.settle();
    const getMetric = captureMetrics(harness);
    expect(getMetric("stale_requests")).to.equal(1);
    expect(getMetric("cnt_request_throttle_queue_time_ms")).to.equal(2);
    expect(getMetric("sum_request_throttle_queue_time_ms")).to.equal(7);
  });

  it("zeroes all metrics on reset, including values that are still buffered", () => {
    const harness = startServer();
    harness.clients[0].create("/a");
    harness.server.stats.reset();
    expect(captureMetrics(harness)("prep_processor_request_queued")).to.equal(0);
    expect(captureMetrics(harness)("outstanding_changes_queued")).to.equal(0);
  });

  it("reports constant values for exactly the metrics that spec/metrics.md lists as constant", () => {
    const docs = readFileSync(new URL("../../../../../spec/metrics.md", import.meta.url), "utf8");
    const [, table = ""] = /<a id="constants"><\/a>[^]*?\|---\|---\|\n([^]*?)\n\n/.exec(docs) ?? [];
    const documentedNames = Array.from(table.matchAll(/`(\w+)`/g), ([, name]) => name);
    const constantNames = getConstantMetrics(new ServerMetrics(() => 0)).map(([{ name }]) => name);
    expect(documentedNames.toSorted()).to.deep.equal(constantNames.toSorted());
  });
});
