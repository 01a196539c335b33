import { expect } from "chai";
import { BuiltinStubs } from "../../../harness/builtinStubs.ts";
import { getLoadFactor } from "../../../harness/loadFactor.ts";
import { waitFor } from "../../../harness/poll.ts";
import { RawClient } from "../../../harness/rawClient.ts";
import { stubSyncs } from "../../../harness/syncStub.ts";
import { AdminTestServer } from "../admin/adminServer.ts";

// Slow requests are logged once per cause and ten seconds, so opening the session must not be slow.
const thresholdMs = Math.round(400 * Math.min(getLoadFactor(), 5));
const delayMs = 3 * thresholdMs;

describe("the log messages about a slow write", function () {
  this.timeout(60_000);
  const stubs = new BuiltinStubs();
  let server: AdminTestServer;
  beforeEach(async () => {
    server = await AdminTestServer.start([
      `fsync.warningthresholdms=${thresholdMs}`,
      `request.warningthresholdms=${thresholdMs}`,
    ]);
  });
  afterEach(async () => {
    stubs.restore();
    await server.stop();
  });

  /** Creates a znode, whose sync is started by `startSync`, and returns the resulting warnings. */
  async function write(startSync: (sync: () => void) => void): Promise<string> {
    const client = await RawClient.openSession(server.port);
    // If the probe of `SchedulingDelayEstimator` were pending during a pause, it would absorb the pause.
    const isIdle = (): boolean => !process.getActiveResourcesInfo().includes("FSReqCallback");
    await waitFor("the end of all file operations", isIdle, { timeoutMs: 30_000, intervalMs: 5 });
    const warningCount = server.warnings.length;
    stubSyncs(stubs, startSync);
    await client.create("/a");
    client.close();
    return server.warnings.slice(warningCount).join("\n");
  }

  it("do not blame the disk if the event loop was blocked", async () => {
    let pendingSyncMs = Infinity;
    const warnings = await write((sync) => {
      sync();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs);
      ({ pendingSyncMs } = server.server.healthSources.disk);
    });
    expect(warnings).not.to.match(/fsync|disk/);
    expect(warnings).to.match(/writes were delayed because this server was paused/);
    expect(warnings).to.match(/slow request: \d+ ms; this server was paused/);
    expect(pendingSyncMs).to.be.below(delayMs);
    expect(server.server.healthSources.disk.slowSyncs).to.deep.equal([]);
  });

  it("blame the disk if the sync was still pending after several short pauses", async () => {
    const pauseAndContinue = (sync: () => void, remainingCount: number): void => {
      if (remainingCount === 0) return sync();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, thresholdMs);
      setTimeout(() => pauseAndContinue(sync, remainingCount - 1), 1);
    };
    const warnings = await write((sync) => pauseAndContinue(sync, 6));
    expect(warnings).to.include("fsync-ing the write ahead log took").and.include("waiting for the disk");
  });

  it("blame the disk if the sync was slow", async () => {
    const warnings = await write((sync) => setTimeout(sync, 2 * delayMs));
    expect(warnings).to.include("fsync-ing the write ahead log took").and.include("waiting for the disk");
  });
});
