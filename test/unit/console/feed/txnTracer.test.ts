import { expect } from "chai";
import { DurationReservoir } from "../../../../src/console/feed/metricsSampler.ts";
import { TxnTracer } from "../../../../src/console/feed/txnTracer.ts";
import type { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import { createErrorOp } from "../../../../src/core/requests/writes/txnOp.ts";

describe("TxnTracer", () => {
  it("reports uncommitted transactions when the server stops leading or following", () => {
    const tracer = new TxnTracer(
      () => null,
      1,
      () => 1,
      { exactMs: 0, monotonicMs: 0 },
      { isExpiry: () => false },
    );
    for (let zxid = 1n; zxid <= 300n; zxid++) {
      tracer.onPropose(zxid, 10);
      if (zxid % 20n !== 0n) continue;
      tracer.onRoleEnd();
      const reportedTxns = tracer.drainReadyTxns();
      expect(reportedTxns.map(({ type }) => type)).to.deep.equal(Array(20).fill("unknown"));
      expect(reportedTxns.at(-1)?.zxid).to.equal(zxid);
      tracer.finishInterval(new DurationReservoir());
    }
  });

  it("records a latency spike even after the per-second trace limit is reached", () => {
    const clock = { exactMs: 0, monotonicMs: 0 };
    const tracer = new TxnTracer(
      () => null,
      1,
      () => 1,
      clock,
      { isExpiry: () => false },
    );
    for (let zxid = 1n; zxid <= 50n; zxid++) {
      const receivedMs = clock.monotonicMs;
      tracer.onPropose(zxid, 10);
      clock.exactMs = clock.monotonicMs += zxid === 40n ? 60_000 : 1;
      tracer.onAck(null, zxid);
      tracer.onCommit({
        zxid,
        clientId: 1n,
        cxid: 1,
        op: createErrorOp(0),
        connection: {} as ClientConnection,
        receivedMs,
      });
    }
    const latencies = new DurationReservoir();
    expect(tracer.finishInterval(latencies).fsyncMs?.max).to.equal(60_000);
    expect(latencies.drainQuantiles()?.max).to.equal(60_000);
  });
});
