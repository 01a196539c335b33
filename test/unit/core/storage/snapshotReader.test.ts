import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { readSnapshotStream } from "../../../../src/core/storage/snapshotReader.ts";
import { createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { RecordingSink } from "../../../harness/recordingSink.ts";

describe("readSnapshotStream", () => {
  it("decompresses highly compressible input in bounded steps", async () => {
    const chunks = [gzipSync(Buffer.alloc(30_000_000), { level: 1 })];
    const inflater = createGzipInflater();
    let inflatedBytes = 0;
    const push = async (bytes: Uint8Array): Promise<Uint8Array> => {
      const output = await inflater.push(bytes);
      inflatedBytes += output.length;
      return output;
    };
    const next = (): Promise<Uint8Array | null> => Promise.resolve(chunks.pop() ?? null);
    const result = readSnapshotStream(
      next,
      1000,
      new RecordingSink(),
      () => ({ push, end: () => inflater.end() }),
      0,
    );
    // The first step already shows that the header is invalid.
    expect(await result.catch((error: unknown) => error)).to.be.instanceOf(Error);
    expect(inflatedBytes).to.be.within(1, 17_000_000);
  });
});
