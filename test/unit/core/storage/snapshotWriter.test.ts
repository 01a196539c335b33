import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { expect } from "chai";
import fc from "fast-check";
import { vector } from "../../../../protocol/jute/schema.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { ACL } from "../../../../protocol/records/client.ts";
import { snappyCompress, SnappyError, snappyUncompress } from "../../../../src/core/storage/snappy.ts";
import { readSnapshot } from "../../../../src/core/storage/snapshotReader.ts";
import { writeSnapshot, type SnapshotOptions } from "../../../../src/core/storage/snapshotWriter.ts";
import type { SnapshotSource } from "../../../../src/core/storage/types.ts";
import { createGzipDeflater, createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { nodeFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import { getGoldenDiskPath } from "../../../harness/goldenDisk.ts";
import { RecordingSink } from "../../../harness/recordingSink.ts";
import { createDiskError, SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const directory = "/data/version-2";
const aclListCodec = vector(ACL);

/** A `SnapshotSource` that writes the contents of a `RecordingSink`, three nodes per slice. */
class ReplaySource implements SnapshotSource {
  readonly zxid: bigint;
  sliceCount = 0;
  readonly #sink: RecordingSink;
  readonly #nodes: [string, { data: Uint8Array | null; aclId: number; stat: Uint8Array }][];

  constructor(sink: RecordingSink, zxid: bigint) {
    this.#sink = sink;
    this.zxid = zxid;
    this.#nodes = [...sink.nodes];
  }

  writeSessions(writer: JuteWriter): void {
    writer.writeInt(this.#sink.sessions.size);
    for (const [id, timeoutMs] of this.#sink.sessions) {
      writer.writeLong(id);
      writer.writeInt(timeoutMs);
    }
  }

  writeAcls(writer: JuteWriter): void {
    writer.writeInt(this.#sink.acls.size);
    for (const [id, acl] of this.#sink.acls) {
      writer.writeLong(id);
      aclListCodec.write(writer, acl);
    }
  }

  writeNodes(writer: JuteWriter): boolean {
    this.sliceCount++;
    for (const [path, { data, aclId, stat }] of this.#nodes.splice(0, 3)) {
      writer.writeString(path);
      writer.writeBuffer(data);
      writer.writeLong(BigInt(aclId));
      writer.writeBytes(stat);
    }
    return this.#nodes.length > 0;
  }

  end(): void {}

  getFinalDigest(): { zxid: bigint; digest: bigint } {
    const digestSection = this.#sink.digestRecord;
    return { zxid: digestSection?.zxid ?? 0n, digest: digestSection?.digest ?? 0n };
  }
}

async function loadSnapshot(path: string): Promise<RecordingSink> {
  const sink = new RecordingSink();
  const file = await nodeFileSystem.open(path, "r");
  await readSnapshot(file, 1 << 20, sink, createGzipInflater);
  await file.close();
  return sink;
}

async function readDiskFile(disk: SimulatedDisk, name: string): Promise<Uint8Array> {
  const file = await disk.open(`${directory}/${name}`, "r");
  const bytes = new Uint8Array(await file.size());
  await file.read(bytes, bytes.length, 0);
  return bytes;
}

const uncompressedOptions: SnapshotOptions = {
  compression: "none",
  includeDigest: true,
  includeLastZxid: true,
};

async function createEmptyDisk(): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  await disk.makeDirectory(directory);
  return disk;
}

async function writeToDisk(
  disk: SimulatedDisk,
  source: SnapshotSource,
  options: SnapshotOptions,
): Promise<string> {
  const { name } = await writeSnapshot(
    disk,
    directory,
    source,
    options,
    () => Promise.resolve(3),
    createGzipDeflater,
  );
  return name;
}

describe("writeSnapshot", () => {
  const cases: [path: string, zxid: bigint, options: SnapshotOptions][] = [
    ["snap_checked/data/version-2/snapshot.59", 0x59n, uncompressedOptions],
    ["all_txns/data/version-2/snapshot.0", 0n, uncompressedOptions],
    [
      "legacy_flags/data/version-2/snapshot.31",
      0x31n,
      { compression: "none", includeDigest: false, includeLastZxid: false },
    ],
    ["fuzzy/data/version-2/snapshot.17d7", 0x17d7n, uncompressedOptions],
  ];
  for (const [path, zxid, options] of cases) {
    it(`reproduces ZooKeeper's ${path} byte for byte`, async () => {
      const sink = await loadSnapshot(getGoldenDiskPath(path));
      const disk = await createEmptyDisk();
      const source = new ReplaySource(sink, zxid);
      const name = await writeToDisk(disk, source, options);
      expect(name).to.equal(path.slice(path.lastIndexOf("/") + 1));
      expect(Buffer.from(await readDiskFile(disk, name))).to.deep.equal(
        readFileSync(getGoldenDiskPath(path)),
      );
      expect(source.sliceCount).to.equal(Math.ceil(sink.nodes.size / 3));
    });
  }

  it("writes a gzip snapshot that decompresses to ZooKeeper's bytes", async () => {
    const disk = await createEmptyDisk();
    const sink = await loadSnapshot(getGoldenDiskPath("snap_checked/data/version-2/snapshot.59"));
    const name = await writeToDisk(disk, new ReplaySource(sink, 0x59n), {
      ...uncompressedOptions,
      compression: "gz",
    });
    expect(name).to.equal("snapshot.59.gz");
    const expected = readFileSync(getGoldenDiskPath("snap_checked/data/version-2/snapshot.59"));
    expect(gunzipSync(await readDiskFile(disk, name))).to.deep.equal(expected);
  });

  it("round-trips a snapshot with snappy compression", async () => {
    const disk = await createEmptyDisk();
    const sink = await loadSnapshot(getGoldenDiskPath("snap_checked/data/version-2/snapshot.59"));
    const name = await writeToDisk(disk, new ReplaySource(sink, 0x59n), {
      ...uncompressedOptions,
      compression: "snappy",
    });
    const reloadedSink = new RecordingSink();
    await readSnapshot(
      await disk.open(`${directory}/${name}`, "r"),
      1 << 20,
      reloadedSink,
      createGzipInflater,
    );
    expect(reloadedSink.nodes).to.deep.equal(sink.nodes);
    expect((await readDiskFile(disk, name)).length).to.be.lessThan(20_000);
  });

  it("syncs the file, renames it into place and then syncs the directory", async () => {
    const disk = await createEmptyDisk();
    const sink = await loadSnapshot(getGoldenDiskPath("all_txns/data/version-2/snapshot.0"));
    const operations: string[] = [];
    disk.onOperation = ({ name, path }) =>
      void operations.push(`${name} ${path.slice(path.lastIndexOf("/") + 1)}`);
    await writeToDisk(disk, new ReplaySource(sink, 0n), uncompressedOptions);
    expect(operations.slice(-3)).to.deep.equal([
      "datasync snapshot.0.tmp",
      "rename snapshot.0",
      "syncDirectory version-2",
    ]);
  });

  it("serializes during a write, up to a limit, and starts no other write once it is canceled", async () => {
    const disk = await createEmptyDisk();
    const source = new ReplaySource(new RecordingSink(), 0n);
    source.writeNodes = (writer) => {
      writer.writeBytes(new Uint8Array(128 * 1024));
      return true;
    };
    const pendingWrites: (() => void)[] = [];
    disk.onOperation = ({ name, bytes }) =>
      name === "write" && (bytes?.length ?? 0) > 1000
        ? new Promise((resolve) => pendingWrites.push(resolve))
        : undefined;
    let [serializedBytes, isCanceled, isClosed] = [0, false, false];
    disk.faultInjector = ({ name }) => {
      isClosed ||= name === "close";
      return null;
    };
    const waitForNextSlice = async (bytes: number): Promise<number> => {
      serializedBytes = bytes;
      if (isCanceled) throw new Error("canceled");
      return 1;
    };
    const result = writeSnapshot(
      disk,
      directory,
      source,
      uncompressedOptions,
      waitForNextSlice,
      createGzipDeflater,
    ).catch((error: Error) => error.message);
    await new Promise(setImmediate);
    expect(serializedBytes / 2 ** 20).to.be.within(1.5, 3);
    isCanceled = true;
    expect(isClosed).to.equal(false);
    pendingWrites[0]();
    expect(await result).to.equal("canceled");
    expect({ writeCount: pendingWrites.length, isClosed }).to.deep.equal({ writeCount: 1, isClosed: true });
  });

  for (const compression of ["none", "snappy"] as const)
    it(`starts no write or sync after a late cancellation with compression=${compression}`, async () => {
      const disk = await createEmptyDisk();
      const source = new ReplaySource(new RecordingSink(), 0n);
      source.writeNodes = (writer) => {
        writer.writeBytes(randomBytes(512 * 1024));
        return ++source.sliceCount < 3;
      };
      const operations: string[] = [];
      let [isCanceled, finishWrite] = [false, (): void => undefined];
      disk.onOperation = ({ name, bytes }) => {
        if (isCanceled) return void operations.push(name);
        return (bytes?.length ?? 0) > 1000 ? new Promise((resolve) => (finishWrite = resolve)) : undefined;
      };
      const throwIfCanceled = (): void => {
        if (isCanceled) throw new Error("canceled");
      };
      const result = writeSnapshot(
        disk,
        directory,
        source,
        { ...uncompressedOptions, compression, throwIfCanceled },
        () => new Promise((resolve) => setImmediate(resolve, 1)),
        createGzipDeflater,
      ).catch((error: Error) => error.message);
      while (source.sliceCount < 3) await new Promise(setImmediate);
      isCanceled = true;
      finishWrite();
      expect(await result).to.equal("canceled");
      expect(operations).to.deep.equal(["remove"]);
    });

  for (const compression of ["none", "snappy"] as const)
    it(`syncs each large write once with compression=${compression}`, async () => {
      const disk = await createEmptyDisk();
      const source = new ReplaySource(new RecordingSink(), 0n);
      source.writeNodes = (writer) => {
        writer.writeBytes(randomBytes(2_200_000));
        return ++source.sliceCount < 3;
      };
      let syncCount = 0;
      disk.onOperation = ({ name }) => void (name === "datasync" && syncCount++);
      await writeToDisk(disk, source, { ...uncompressedOptions, compression });
      expect(syncCount, "the last two writes share the final sync").to.equal(2);
    });

  it("leaves no file under the final name when a write fails", async () => {
    const disk = await createEmptyDisk();
    const sink = await loadSnapshot(getGoldenDiskPath("all_txns/data/version-2/snapshot.0"));
    disk.faultInjector = ({ name, path }) => (name === "datasync" ? createDiskError("ENOSPC", path) : null);
    const errorMessage = await writeToDisk(disk, new ReplaySource(sink, 0n), uncompressedOptions).catch(
      (error: Error) => error.message,
    );
    expect(errorMessage).to.match(/^ENOSPC/);
    expect((await disk.list(directory))?.map(({ name }) => name)).to.not.include("snapshot.0");
  });
});

describe("snappy", () => {
  it("round-trips arbitrary bytes", () => {
    const bytesArbitrary = fc.oneof(
      fc.uint8Array({ maxLength: 5000 }),
      fc.array(fc.constantFrom(1, 2), { maxLength: 32768 }).map((values) => Uint8Array.from(values)),
    );
    fc.assert(
      fc.property(bytesArbitrary, (input) => {
        expect(
          Buffer.from(snappyUncompress(snappyCompress(input), 32768)).equals(Buffer.from(input)),
        ).to.equal(true);
      }),
    );
  });

  it("throws no error other than SnappyError on invalid input", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (input) => {
        try {
          expect(snappyUncompress(input, 65536).length).to.be.at.most(65536);
        } catch (error) {
          expect(error).to.be.instanceOf(SnappyError);
        }
      }),
    );
  });
});
