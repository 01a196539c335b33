import { expect } from "chai";
import { computePaddedSize, logHeaderBytes } from "../../../../src/core/storage/logFormat.ts";
import { readLog } from "../../../../src/core/storage/logReader.ts";
import { LogWriter, type LogWriterOptions } from "../../../../src/core/storage/logWriter.ts";
import { appendTxn } from "../../../harness/appendTxn.ts";
import { createDiskError, SimulatedDisk, type DiskOperation } from "../../../simulation/simulatedDisk.ts";

const directory = "/log/version-2";

function createBody(zxid: bigint, sizeBytes = 40): Uint8Array {
  const body = new Uint8Array(sizeBytes).fill(7);
  new DataView(body.buffer).setBigInt64(12, zxid);
  return body;
}

interface Fixture {
  readonly disk: SimulatedDisk;
  readonly writer: LogWriter;
  readonly syncedZxids: bigint[];
  readonly fatalErrors: Error[];
  /** Disk operations in order, formatted like "write log.1". */
  readonly operations: string[];
}

async function createFixture(overrides: Partial<LogWriterOptions> = {}): Promise<Fixture> {
  const disk = new SimulatedDisk();
  await disk.makeDirectory(directory);
  const syncedZxids: bigint[] = [];
  const fatalErrors: Error[] = [];
  const operations: string[] = [];
  disk.onOperation = ({ name, path }) =>
    void operations.push(`${name} ${path.slice(path.lastIndexOf("/") + 1)}`);
  const options = { directory, preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0, ...overrides };
  const writer = new LogWriter(disk, options, {
    onSynced: (lastZxid) => void syncedZxids.push(lastZxid),
    onFatal: (error) => void fatalErrors.push(error),
  });
  return { disk, writer, syncedZxids, fatalErrors, operations };
}

/** Yields to the event loop until pending disk operations have had time to complete. */
async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
}

async function readZxids(disk: SimulatedDisk, name: string): Promise<bigint[]> {
  const zxids: bigint[] = [];
  const file = await disk.open(`${directory}/${name}`, "r");
  const scan = await readLog(file, 1 << 20, (bytes, start) => {
    zxids.push(new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(start + 12));
  });
  expect(scan.end.kind).to.equal("end");
  return zxids;
}

describe("LogWriter", () => {
  it("syncs a new file's directory, then commits all buffered transactions with one write and sync", async () => {
    const { writer, syncedZxids, operations, disk } = await createFixture();
    for (let zxid = 1n; zxid <= 5n; zxid++) appendTxn(writer, zxid, createBody(zxid));
    writer.flush();
    await settle();
    expect(operations).to.deep.equal([
      "open log.1",
      "syncDirectory version-2",
      "write log.1",
      "datasync log.1",
    ]);
    expect(syncedZxids).to.deep.equal([5n]);
    expect(await readZxids(disk, "log.1")).to.deep.equal([1n, 2n, 3n, 4n, 5n]);
  });

  it("reports a write to a reused empty log as synced only if all of the file is durable", async () => {
    const { writer, syncedZxids, disk } = await createFixture();
    disk.putFile(`${directory}/log.1`, new Uint8Array(logHeaderBytes));
    appendTxn(writer, 1n, createBody(1n));
    writer.flush();
    await settle();
    expect(syncedZxids).to.deep.equal([1n]);
    expect(disk.getDurableFile(directory, "log.1")).to.deep.equal(disk.getFile(directory, "log.1"));
  });

  it("does not write a transaction that was started with begin() but never completed", async () => {
    const { writer, disk } = await createFixture();
    appendTxn(writer, 1n, createBody(1n));
    writer.begin().writeBytes(new Uint8Array(100).fill(1));
    appendTxn(writer, 2n, createBody(2n));
    writer.begin().writeBytes(new Uint8Array(100).fill(1));
    writer.flush();
    await settle();
    expect(await readZxids(disk, "log.1")).to.deep.equal([1n, 2n]);
  });

  it("writes valid checksums for records of any size", async () => {
    const { writer, syncedZxids, disk } = await createFixture();
    const sizes = [100, 5553, 1_000_000, 1_048_000, 1_048_000, 1_048_000, 1_048_000, 100, 70_000];
    for (let i = 0; i < sizes.length; i++) {
      const zxid = BigInt(i + 1);
      appendTxn(writer, zxid, createBody(zxid, sizes[i]));
      // Flush selectively so that the records in the middle are written as a single block.
      if (i < 2 || i > 5) writer.flush();
      await settle();
    }
    const zxids = sizes.map((_, i) => BigInt(i + 1));
    expect(syncedZxids.at(-1)).to.equal(zxids.at(-1));
    expect(await readZxids(disk, "log.1")).to.deep.equal(zxids);
  });

  it("writes the file header before preallocating space", async () => {
    const { writer, operations } = await createFixture({ preAllocBytes: 65536 });
    appendTxn(writer, 1n, createBody(1n));
    writer.flush();
    await settle();
    // The second write fills the preallocated space with zeros.
    expect(operations.slice(2)).to.deep.equal([
      "write log.1",
      "truncate log.1",
      "write log.1",
      "datasync log.1",
    ]);
  });

  it("zero-fills ahead of small writes so that later syncs do not allocate space", async () => {
    const { writer, operations, disk, syncedZxids } = await createFixture({ preAllocBytes: 4 * 1024 * 1024 });
    const write = async (zxid: bigint, sizeBytes?: number): Promise<string[]> => {
      operations.length = 0;
      appendTxn(writer, zxid, createBody(zxid, sizeBytes));
      writer.flush();
      await settle();
      return operations.map((operation) => operation.split(" ")[0]);
    };
    expect(await write(1n)).to.deep.equal([
      "open",
      "syncDirectory",
      "write",
      "truncate",
      "write",
      "datasync",
    ]);
    expect(await write(2n)).to.deep.equal(["write", "datasync"]);
    expect(
      await write(3n, 300_000),
      "a large write extends past the zero fill and adds no more",
    ).to.deep.equal(["write", "datasync"]);
    expect(await write(4n)).to.deep.equal(["write", "write", "datasync"]);
    expect(await write(5n)).to.deep.equal(["write", "datasync"]);
    expect(syncedZxids).to.deep.equal([1n, 2n, 3n, 4n, 5n]);
    expect(await readZxids(disk, "log.1")).to.deep.equal([1n, 2n, 3n, 4n, 5n]);
  });

  for (const forceSync of [true, false])
    it(`${forceSync ? "uses" : "avoids"} writeAndSync with forceSync=${forceSync ? "yes" : "no"}`, async () => {
      const { writer, disk, syncedZxids } = await createFixture({
        preAllocBytes: 4 * 1024 * 1024,
        forceSync,
      });
      const open = disk.open.bind(disk);
      const combinedZxids: bigint[] = [];
      let zxid = 1n;
      disk.open = async (path, mode) => {
        const file = await open(path, mode);
        const { writeAndSync } = file;
        return Object.assign(file, {
          writeAndSync: (...args: Parameters<NonNullable<typeof writeAndSync>>) => {
            combinedZxids.push(zxid);
            writeAndSync?.(...args);
          },
        });
      };
      // The first block starts the file, and the fourth is followed by zeros.
      for (; zxid <= 5n; zxid++) {
        appendTxn(writer, zxid, createBody(zxid, zxid === 3n ? 300_000 : 40));
        writer.flush();
        await settle();
        if (forceSync) expect(disk.hasUnsyncedData(`${directory}/log.1`)).to.equal(false);
      }
      expect(combinedZxids).to.deep.equal(forceSync ? [2n, 3n, 5n] : []);
      expect(syncedZxids).to.deep.equal([1n, 2n, 3n, 4n, 5n]);
    });

  it("keeps writing transactions if zero-filling fails with ENOSPC", async () => {
    const { writer, syncedZxids, fatalErrors, disk } = await createFixture({ preAllocBytes: 65536 });
    let writeCount = 0;
    disk.faultInjector = ({ name, path }) =>
      name === "write" && ++writeCount === 2 ? createDiskError("ENOSPC", path) : null;
    appendTxn(writer, 1n, createBody(1n));
    writer.flush();
    await settle();
    appendTxn(writer, 2n, createBody(2n));
    writer.flush();
    await settle();
    expect(writeCount).to.equal(3);
    expect(syncedZxids).to.deep.equal([1n, 2n]);
    expect(fatalErrors).to.deep.equal([]);
  });

  it("removes the transactions of a failed sync when it is closed", async () => {
    const { writer, disk } = await createFixture({ preAllocBytes: 65536 });
    for (const zxid of [1n, 2n, 3n, 4n]) {
      if (zxid === 2n) writer.rollAfterPending();
      if (zxid === 4n)
        disk.faultInjector = ({ name, path }) => (name === "datasync" ? createDiskError("EIO", path) : null);
      appendTxn(writer, zxid, createBody(zxid));
      writer.flush();
      await settle();
    }
    await writer.close();
    expect(await readZxids(disk, "log.2")).to.deep.equal([2n, 3n]);
  });

  it("limits each write to 1000 transactions", async () => {
    const { writer, syncedZxids, operations, disk } = await createFixture();
    for (let zxid = 1n; zxid <= 2500n; zxid++) appendTxn(writer, zxid, createBody(zxid));
    writer.flush();
    await settle();
    expect(operations.filter((operation) => operation === "write log.1")).to.have.length(3);
    expect(syncedZxids).to.deep.equal([1000n, 2000n, 2500n]);
    expect(await readZxids(disk, "log.1")).to.have.length(2500);
    expect(writer.pendingCount).to.equal(0);
  });

  it("sets isFlushDue once the buffer reaches half the previous batch size", async () => {
    const { writer, syncedZxids } = await createFixture();
    const dueZxids: bigint[] = [];
    let zxid = 0n;
    const appendBatch = (count: number): void => {
      for (let i = 0; i < count; i++) {
        appendTxn(writer, ++zxid, createBody(zxid));
        if (!writer.isFlushDue) continue;
        dueZxids.push(zxid);
        writer.flush();
      }
      writer.flush();
    };
    appendBatch(600);
    await settle();
    expect(dueZxids, "no batch size estimate exists yet").to.deep.equal([64n]);
    appendBatch(600);
    await settle();
    expect(dueZxids, "half of 600, minus the decay").to.have.length(2);
    expect(Number(dueZxids[1] - 600n)).to.be.within(270, 300);
    expect(syncedZxids).to.deep.equal([64n, 600n, dueZxids[1], 1200n]);
    // A series of single writes makes the batch size estimate decay.
    for (let i = 0; i < 200; i++) {
      appendBatch(1);
      await settle();
    }
    appendBatch(100);
    expect(dueZxids).to.have.length(3);
    await writer.close();
  });

  it("combines flushes requested during a sync into one write", async () => {
    const { writer, syncedZxids, operations } = await createFixture();
    appendTxn(writer, 1n, createBody(1n));
    writer.flush();
    for (let zxid = 2n; zxid <= 9n; zxid++) {
      appendTxn(writer, zxid, createBody(zxid));
      writer.flush();
    }
    expect(writer.pendingCount).to.equal(9);
    await settle();
    expect(syncedZxids).to.deep.equal([1n, 9n]);
    expect(operations.filter((name) => name === "datasync log.1")).to.have.lengthOf(2);
    expect(writer.pendingCount).to.equal(0);
  });

  it("calls onSynced in order even if the disk completes synchronously", async () => {
    const { disk, writer, syncedZxids } = await createFixture();
    const open = disk.open.bind(disk);
    let isInCallback = false;
    disk.open = async (path, mode) => {
      const file = await open(path, mode);
      file.datasync = (done) => {
        const complete = (): void => {
          isInCallback = true;
          done(null);
          isInCallback = false;
        };
        if (isInCallback) setImmediate(complete);
        else complete();
      };
      return file;
    };
    for (let zxid = 1n; zxid <= 1001n; zxid++) appendTxn(writer, zxid, createBody(zxid));
    writer.flush();
    await settle();
    appendTxn(writer, 1002n, createBody(1002n));
    writer.flush();
    appendTxn(writer, 1003n, createBody(1003n));
    writer.flush();
    await settle();
    expect(syncedZxids).to.deep.equal([1000n, 1001n, 1002n, 1003n]);
    expect(await readZxids(disk, "log.1")).to.have.length(1003);
    await writer.close();
  });

  describe("on a slow disk", () => {
    interface SlowFixture extends Fixture {
      /** Appends `count` transactions and flushes them. */
      write(count: number): Promise<void>;
      /** Callbacks that complete the syncs in progress, in the order that the syncs started. */
      readonly pendingSyncs: (() => void)[];
    }

    async function createSlowFixture(overrides: Partial<LogWriterOptions> = {}): Promise<SlowFixture> {
      const fixture = await createFixture(overrides);
      let zxid = 0n;
      const write = async (count: number): Promise<void> => {
        for (let i = 0; i < count; i++) appendTxn(fixture.writer, ++zxid, createBody(zxid));
        fixture.writer.flush();
        await settle();
      };
      fixture.disk.isSlow = true;
      await write(1);
      // Warm up the writer with overlapping writes, because it opens its additional file handles lazily.
      const pendingSyncs: (() => void)[] = [];
      const { onOperation } = fixture.disk;
      fixture.disk.onOperation = (operation) => {
        void onOperation?.(operation);
        return operation.name === "datasync"
          ? new Promise((resolve) => pendingSyncs.push(resolve))
          : undefined;
      };
      await write(1);
      await write(1);
      while (fixture.writer.pendingCount > 0) {
        pendingSyncs.shift()?.();
        await settle();
      }
      expect(fixture.syncedZxids).to.deep.equal([1n, 2n, 3n]);
      fixture.syncedZxids.length = 0;
      return { ...fixture, write, pendingSyncs };
    }

    it("syncs up to three blocks concurrently but calls onSynced in order", async () => {
      const { writer, disk, syncedZxids, pendingSyncs, write } = await createSlowFixture();
      await write(1);
      await write(2);
      await write(3);
      await write(4);
      expect(pendingSyncs).to.have.length(3);
      expect(writer.pendingCount).to.equal(10);
      pendingSyncs[1]();
      await settle();
      expect(syncedZxids, "the oldest block is not yet durable").to.deep.equal([]);
      pendingSyncs[0]();
      await settle();
      expect(syncedZxids).to.deep.equal([4n, 6n]);
      expect(pendingSyncs).to.have.length(4);
      pendingSyncs[3]();
      pendingSyncs[2]();
      await writer.close();
      expect(syncedZxids).to.deep.equal([4n, 6n, 9n, 13n]);
      expect(await readZxids(disk, "log.1")).to.have.length(13);
    });

    it("acknowledges nothing if an earlier sync fails after a later sync succeeds", async () => {
      const { disk, syncedZxids, fatalErrors, pendingSyncs, write } = await createSlowFixture();
      await write(1);
      await write(1);
      pendingSyncs[1]();
      await settle();
      disk.faultInjector = ({ name, path }) => (name === "datasync" ? createDiskError("EIO", path) : null);
      pendingSyncs[0]();
      await settle();
      expect(syncedZxids).to.deep.equal([]);
      expect(fatalErrors).to.have.length(1);
    });

    it("does not start a write before the previous write has returned", async () => {
      const { disk, write } = await createSlowFixture();
      const pendingWrites: (() => void)[] = [];
      disk.onOperation = ({ name }) =>
        name === "write" ? new Promise((resolve) => pendingWrites.push(resolve)) : undefined;
      await write(1);
      await write(1);
      expect(pendingWrites).to.have.length(1);
      pendingWrites[0]();
      await settle();
      expect(pendingWrites).to.have.length(2);
    });

    it("leaves no hole if a write lands after an earlier sync has failed", async () => {
      const { writer, disk, fatalErrors, pendingSyncs, write } = await createSlowFixture();
      const length = disk.getFile(directory, "log.1")?.length ?? 0;
      await write(1);
      const pendingWrites: (() => void)[] = [];
      disk.onOperation = ({ name }) =>
        name === "write" ? new Promise((resolve) => pendingWrites.push(resolve)) : undefined;
      await write(1);
      disk.faultInjector = ({ name, path }) => (name === "datasync" ? createDiskError("EIO", path) : null);
      pendingSyncs[0]();
      await settle();
      const closed = writer.close();
      await settle();
      pendingWrites[0]();
      await closed;
      await settle();
      expect(fatalErrors).to.have.length(1);
      expect(disk.getFile(directory, "log.1")).to.have.lengthOf(length);
    });

    it("keeps at most 1000 transactions in flight across all blocks", async () => {
      const { pendingSyncs, write } = await createSlowFixture();
      await write(400);
      await write(601);
      expect(pendingSyncs).to.have.length(1);
      pendingSyncs[0]();
      await settle();
      expect(pendingSyncs).to.have.length(2);
    });

    it("waits for in-flight writes before rolling the log or preallocating space", async () => {
      const { writer, operations, pendingSyncs, write } = await createSlowFixture({ preAllocBytes: 8192 });
      const startIndex = operations.length;
      await write(100);
      await write(1);
      expect(operations.slice(startIndex), "space").to.deep.equal(["write log.1", "datasync log.1"]);
      pendingSyncs.shift()?.();
      await settle();
      pendingSyncs.shift()?.();
      await settle();
      await write(1);
      writer.rollAfterPending();
      await write(1);
      expect(pendingSyncs).to.have.length(1);
      pendingSyncs.shift()?.();
      await settle();
      expect(operations.filter((name) => name.startsWith("open"))).to.have.length(2);
      pendingSyncs.shift()?.();
      await writer.close();
    });
  });

  it("buffers transactions appended after a flush until the next flush", async () => {
    const { writer, syncedZxids } = await createFixture();
    appendTxn(writer, 1n, createBody(1n));
    writer.flush();
    appendTxn(writer, 2n, createBody(2n));
    await settle();
    expect(syncedZxids).to.deep.equal([1n]);
    writer.flush();
    await settle();
    expect(syncedZxids).to.deep.equal([1n, 2n]);
  });

  it("starts a new file named after its first zxid on rollAfterPending()", async () => {
    const { writer, disk } = await createFixture();
    appendTxn(writer, 1n, createBody(1n));
    appendTxn(writer, 2n, createBody(2n));
    writer.rollAfterPending();
    writer.flush();
    appendTxn(writer, 0xabn, createBody(0xabn));
    writer.flush();
    await settle();
    expect(await readZxids(disk, "log.1")).to.deep.equal([1n, 2n]);
    expect(await readZxids(disk, "log.ab")).to.deep.equal([0xabn]);
  });

  it("starts a new file once the size limit is exceeded", async () => {
    const { writer, disk } = await createFixture({ sizeLimitBytes: 100 });
    for (let zxid = 1n; zxid <= 4n; zxid++) {
      appendTxn(writer, zxid, createBody(zxid));
      writer.flush();
      await settle();
    }
    expect((await disk.list(directory))?.map(({ name }) => name)).to.deep.equal(["log.1", "log.3"]);
  });

  it("preallocates the file to 16 + n * preAllocSize bytes, like ZooKeeper", async () => {
    const { writer, disk } = await createFixture({ preAllocBytes: 16384 });
    const sizes: (number | undefined)[] = [];
    for (let zxid = 1n; zxid <= 8n; zxid++) {
      appendTxn(writer, zxid, createBody(zxid, 4000));
      writer.flush();
      await settle();
      sizes.push((await disk.list(directory))?.[0].size);
    }
    expect(sizes).to.deep.equal([16400, 16400, 16400, 16400, 32784, 32784, 32784, 32784]);
    expect(await readZxids(disk, "log.1")).to.have.lengthOf(8);
  });

  it("does not call datasync if forceSync is disabled", async () => {
    const { writer, syncedZxids, operations } = await createFixture({ forceSync: false });
    appendTxn(writer, 1n, createBody(1n));
    writer.flush();
    await settle();
    expect(syncedZxids).to.deep.equal([1n]);
    expect(operations).to.not.include("datasync log.1");
  });

  it("writes all buffered transactions before closing", async () => {
    const { writer, syncedZxids } = await createFixture();
    appendTxn(writer, 1n, createBody(1n));
    writer.flush();
    appendTxn(writer, 2n, createBody(2n));
    await writer.close();
    expect(syncedZxids).to.deep.equal([1n, 2n]);
  });

  for (const name of ["open", "syncDirectory", "truncate", "write", "datasync"] as const) {
    it(`reports a failed ${name} once, then never acknowledges or writes anything again`, async () => {
      const { writer, syncedZxids, fatalErrors, operations, disk } = await createFixture({
        preAllocBytes: 4096,
      });
      disk.faultInjector = (operation: DiskOperation) =>
        operation.name === name ? createDiskError("EIO", operation.path) : null;
      appendTxn(writer, 1n, createBody(1n));
      writer.flush();
      appendTxn(writer, 2n, createBody(2n));
      writer.flush();
      await settle();
      disk.faultInjector = null;
      const count = operations.length;
      appendTxn(writer, 3n, createBody(3n));
      writer.flush();
      await settle();
      expect(fatalErrors.map(({ message }) => message.slice(0, 3))).to.deep.equal(["EIO"]);
      expect(syncedZxids).to.deep.equal([]);
      expect(operations).to.have.lengthOf(count);
      await writer.close();
      expect(fatalErrors).to.have.lengthOf(1);
      expect(writer.hasBufferedTxns, "transactions appended after a failure are discarded").to.equal(false);
    });
  }
});

describe("computePaddedSize", () => {
  const cases: [position: number, size: number, preAlloc: number, expected: number][] = [
    [logHeaderBytes, 16, 16384, 16400],
    [12303, 16400, 16384, 16400],
    [12304, 16400, 16384, 32784],
    [16400, 16400, 16384, 32784],
    [16401, 16400, 16384, 32768],
    [16, 16, 0, 16],
    [16, 16, -1024, 16],
  ];
  for (const [position, size, preAllocBytes, expected] of cases) {
    it(`returns ${expected} for position ${position}, size ${size} and increment ${preAllocBytes}`, () => {
      expect(computePaddedSize(position, size, preAllocBytes)).to.equal(expected);
    });
  }
});
