import { gunzipSync } from "node:zlib";
import { expect } from "chai";
import { gzipDeflater } from "../../../../src/server/disk/gzip.ts";

describe("gzip streams", () => {
  it("copy their input immediately, because the caller reuses its buffer", async () => {
    const deflater = gzipDeflater();
    const chunk = Buffer.alloc(1 << 20, "a");
    const pushed = deflater.push(chunk);
    chunk.fill("b");
    const packed = Buffer.concat([await pushed, await deflater.end()]);
    expect(gunzipSync(packed).equals(Buffer.alloc(1 << 20, "a"))).to.equal(true);
  });
});
