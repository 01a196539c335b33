import { expect } from "chai";
import type { ClientConnection } from "../../../../src/core/server/clients/clientConnection.ts";
import { errorOp } from "../../../../src/core/writes/txnOp.ts";
import { TimeSample } from "../../../../src/server/console/figures.ts";
import { TxnWatch } from "../../../../src/server/console/txnWatch.ts";

describe("transactions tracked by the console", () => {
  it("are reported if the role ends before they commit, freeing capacity for the next role", () => {
    const watch = new TxnWatch(
      () => null,
      1,
      () => 1,
      { exactMs: 0, monotonicMs: 0 },
    );
    for (let zxid = 1n; zxid <= 300n; zxid++) {
      watch.proposed(zxid, 10);
      if (zxid % 20n !== 0n) continue;
      watch.roleEnded();
      const shown = watch.take();
      expect(shown.map(({ type }) => type)).to.deep.equal(Array(20).fill("unknown"));
      expect(shown.at(-1)?.zxid).to.equal(zxid);
      watch.endSecond(new TimeSample());
    }
  });

  it("still reveal a stall that occurs after the per-second limit is reached", () => {
    const clock = { exactMs: 0, monotonicMs: 0 };
    const watch = new TxnWatch(
      () => null,
      1,
      () => 1,
      clock,
    );
    for (let zxid = 1n; zxid <= 50n; zxid++) {
      const receivedMs = clock.monotonicMs;
      watch.proposed(zxid, 10);
      clock.exactMs = clock.monotonicMs += zxid === 40n ? 60_000 : 1;
      watch.acked(null, zxid);
      watch.committed({ zxid, clientId: 1n, op: errorOp(0), connection: {} as ClientConnection, receivedMs });
    }
    const latencies = new TimeSample();
    expect(watch.endSecond(latencies).fsyncMs?.max).to.equal(60_000);
    expect(latencies.take()?.max).to.equal(60_000);
  });
});
