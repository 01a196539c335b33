import { expect } from "chai";
import { streamSnapshot } from "../../../../src/core/storage/snapshotWriter.ts";
import { CoreHarness } from "../../../harness/coreHarness.ts";

describe("streamSnapshot", () => {
  it("does not overwrite a chunk, which the socket may not have sent yet", async () => {
    const chunks: Uint8Array[] = [];
    const copies: Buffer[] = [];
    const write = async (bytes: Uint8Array): Promise<void> => {
      chunks.push(bytes);
      copies.push(Buffer.from(bytes));
    };
    await streamSnapshot(new CoreHarness().server.createSnapshotSource(), "end", write, async () => {});
    expect(chunks).to.have.length.above(1);
    expect(Buffer.concat(chunks)).to.deep.equal(Buffer.concat(copies));
  });
});
