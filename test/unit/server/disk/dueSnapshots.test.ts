import { expect } from "chai";
import { SnapshotGivenUp } from "../../../../src/core/storage/snapshotError.ts";
import { DueSnapshots } from "../../../../src/server/disk/dueSnapshots.ts";
import { logTo } from "../../../support/logTo.ts";
import { diskError } from "../../../simulation/simulatedDisk.ts";

const megabyte = 2 ** 20;

describe("DueSnapshots", () => {
  let freeBytes = 0;
  let purgedBytes = 0;
  let errors: Error[] = [];
  let written = 0;
  let failures: unknown[] = [];
  let lines: string[] = [];
  let timers: (() => void)[] = [];
  let snapshots: DueSnapshots;

  beforeEach(() => {
    [freeBytes, purgedBytes, written] = [100 * megabyte, 0, 0];
    [errors, failures, lines, timers] = [[], [], [], []];
    const host = {
      write: async (): Promise<void> => {
        const error = errors.shift();
        if (error !== undefined) throw error;
        written++;
      },
      size: () => 50 * megabyte,
      free: () => Promise.resolve(freeBytes),
      makeRoom: async (): Promise<void> => void (freeBytes += purgedBytes),
      failed: (error: unknown) => void failures.push(error),
      advice: () => ". The volume is full",
    };
    snapshots = new DueSnapshots(host, logTo(lines), (run) => {
      timers.push(run);
      return setTimeout(() => undefined, 0);
    });
  });

  /** Fires the pending timer and waits for the work that it starts. */
  async function later(): Promise<void> {
    timers.shift()?.();
    await new Promise((resolve) => setImmediate(resolve));
  }

  it("postpones a snapshot that does not fit and writes it once there is enough space", async () => {
    freeBytes = 55 * megabyte;
    await snapshots.due();
    await later();
    expect([written, lines.length, timers.length]).to.deep.equal([0, 1, 1]);
    expect(lines[0]).to.match(/no snapshot can be written now. The volume is full. The server goes on/);
    freeBytes = 100 * megabyte;
    await later();
    expect([written, lines.length, timers.length]).to.deep.equal([1, 1, 0]);
  });

  it("purges old files first", async () => {
    [freeBytes, purgedBytes] = [10 * megabyte, 90 * megabyte];
    await snapshots.due();
    expect([written, lines.length]).to.deep.equal([1, 0]);
  });

  it("retries after transient errors", async () => {
    const cause = diskError("ENOSPC", "write");
    errors = [new Error("cannot write a snapshot", { cause }), diskError("EMFILE", "open")];
    await snapshots.due();
    await later();
    expect([written, failures.length, timers.length]).to.deep.equal([0, 0, 1]);
    await later();
    expect([written, failures.length, timers.length]).to.deep.equal([1, 0, 0]);
  });

  it("retries after a snapshot was aborted for lack of memory", async () => {
    errors = [new Error("cannot write a snapshot", { cause: new SnapshotGivenUp() })];
    await snapshots.due();
    expect([written, failures.length, timers.length]).to.deep.equal([0, 0, 1]);
    await later();
    expect([written, failures.length, timers.length]).to.deep.equal([1, 0, 0]);
  });

  it("reports any other error", async () => {
    errors = [diskError("EIO", "write")];
    await snapshots.due();
    expect([written, failures.length, timers.length]).to.deep.equal([0, 1, 0]);
  });

  it("writes nothing after the server has stopped", async () => {
    freeBytes = 0;
    await snapshots.due();
    snapshots.stop();
    freeBytes = 100 * megabyte;
    await later();
    expect(written).to.equal(0);
  });
});
