import { gunzipSync, gzipSync } from "node:zlib";
import { expect } from "chai";
import { createGzipDeflater, createGzipInflater } from "../../../../src/server/disk/gzip.ts";

describe("createGzipDeflater", () => {
  it("copies the input in push(), so that the caller can reuse its buffer", async () => {
    const deflater = createGzipDeflater();
    const chunk = Buffer.alloc(1 << 20, "a");
    const pushPromise = deflater.push(chunk);
    chunk.fill("b");
    const compressed = Buffer.concat([await pushPromise, await deflater.end()]);
    expect(gunzipSync(compressed).equals(Buffer.alloc(1 << 20, "a"))).to.equal(true);
  });
});

describe("createGzipInflater", () => {
  const compressed = gzipSync(Array.from({ length: 100 }, (_, index) => `/znode-${index * index}`).join());

  /** Resolves with the decompressed bytes, or with null if the inflater rejects the input. */
  async function tryInflate(bytes: Buffer, chunkBytes: number): Promise<Buffer | null> {
    const inflater = createGzipInflater();
    const chunks: Uint8Array[] = [];
    try {
      for (let offset = 0; offset < bytes.length; offset += chunkBytes)
        chunks.push(await inflater.push(bytes.subarray(offset, offset + chunkBytes)));
      return Buffer.concat([...chunks, await inflater.end()]);
    } catch {
      return null;
    }
  }

  for (const chunkBytes of [64, 65_536]) {
    it(`rejects a corrupt byte at any offset after the header, in chunks of ${chunkBytes} bytes`, async () => {
      const headerBytes = 10;
      expect(await tryInflate(compressed, chunkBytes)).to.deep.equal(gunzipSync(compressed));
      for (let offset = headerBytes; offset < compressed.length; offset++) {
        const corrupt = Buffer.from(compressed);
        corrupt[offset] ^= 0xff;
        expect(await tryInflate(corrupt, chunkBytes), `offset ${offset}`).to.equal(null);
      }
    });

    it(`rejects trailing bytes, in chunks of ${chunkBytes} bytes`, async () => {
      for (const trailer of [Buffer.from("xxxxx"), Buffer.alloc(500, "x"), Buffer.alloc(500)])
        expect(await tryInflate(Buffer.concat([compressed, trailer]), chunkBytes)).to.equal(null);
    });
  }
});
