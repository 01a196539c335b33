import { setTimeout as delay } from "node:timers/promises";
import { expect } from "chai";
import { datasync } from "../../../../src/core/storage/fileSystem.ts";
import { createTimedFileSystem, SchedulingDelayEstimator } from "../../../../src/server/disk/fsyncTiming.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

describe("createTimedFileSystem", () => {
  it("reports all logs as slow after a slow sync, until the syncs are fast again", async () => {
    const disk = new SimulatedDisk();
    await disk.makeDirectory("/logs");
    const fileSystem = createTimedFileSystem(disk, () => undefined);
    const files = [await fileSystem.open("/logs/log.1", "wx"), await fileSystem.open("/logs/log.2", "wx")];
    expect(files[0].isSlow).to.equal(false);
    disk.onOperation = () => delay(20);
    await datasync(files[0]);
    expect(files.map(({ isSlow }) => isSlow)).to.deep.equal([true, true]);
    disk.onOperation = null;
    for (let count = 0; count < 1000 && files[1].isSlow; count++) await datasync(files[0]);
    expect(files[1].isSlow).to.equal(false);
  });
});

describe("SchedulingDelayEstimator", () => {
  let nowMs = 0;
  let estimator: SchedulingDelayEstimator;

  beforeEach(() => {
    nowMs = 0;
    estimator = new SchedulingDelayEstimator(() => nowMs);
  });

  const measure = (delayMs: number, elapsedMs = 5): Promise<void> =>
    estimator.measure(elapsedMs, async () => void (nowMs += delayMs));

  it("subtracts the scheduling delay from the measured fsync latency", async () => {
    expect(estimator.subtractFrom(9)).to.equal(9);
    await measure(4);
    expect(estimator.subtractFrom(9)).to.equal(5);
    expect(estimator.subtractFrom(0.5), "a time shorter than the delay is not adjusted").to.equal(0.5);
  });

  it("carries excess scheduling delay over to the next fsync", async () => {
    await measure(12);
    expect(estimator.subtractFrom(10)).to.equal(0);
    nowMs += 100;
    await measure(1);
    expect([estimator.subtractFrom(8), estimator.subtractFrom(8)]).to.deep.equal([5, 7]);
  });

  it("skips a measurement within the sampling interval or after a fast fsync", async () => {
    await measure(4);
    await measure(2);
    expect(estimator.subtractFrom(9), "before the measurement interval has elapsed").to.equal(5);
    nowMs += 100;
    await measure(2, 0.2);
    expect(estimator.subtractFrom(9), "after a fast call").to.equal(5);
    await measure(2);
    expect(estimator.subtractFrom(9)).to.equal(7);
  });

  it("keeps the previous delay if a measurement fails", async () => {
    await measure(4);
    nowMs += 100;
    await estimator.measure(5, () => Promise.reject(new Error("closed")));
    expect(estimator.subtractFrom(9)).to.equal(5);
    nowMs += 100;
    await measure(1);
    expect(estimator.subtractFrom(9)).to.equal(8);
  });
});
