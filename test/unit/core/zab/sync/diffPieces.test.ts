import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { packetTypeName, QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import { diffPieceBytes, diffPieces } from "../../../../../src/core/zab/sync/diffPieces.ts";

describe("the chunks of a DIFF", () => {
  it("are generated lazily, stay close to the size limit, and contain all transactions in order", () => {
    let asked = 0n;
    const data = new Uint8Array(diffPieceBytes / 4);
    function* history(): Generator<{ zxid: bigint; data: Uint8Array }> {
      while (asked < 10n) yield { zxid: ++asked, data };
    }
    const said: string[] = [];
    const lengths: number[] = [];
    for (const piece of diffPieces(history())) {
      expect(asked).to.equal(BigInt(Math.min(10, 4 * (lengths.length + 1))));
      lengths.push(piece.length);
      const reader = new JuteReader(piece);
      while (reader.remaining > 0) {
        const { type, zxid } = QuorumPacket.read(reader);
        said.push(`${packetTypeName(type)} ${zxid}`);
      }
    }
    expect(lengths).to.have.length(3);
    expect(Math.max(...lengths)).to.be.lessThan(diffPieceBytes * 1.25);
    const expected = Array.from({ length: 10 }, (_, i) => [`PROPOSAL ${i + 1}`, `COMMIT ${i + 1}`]);
    expect(said).to.deep.equal(expected.flat());
  });

  it("are not generated if there are no transactions", () => {
    expect(Array.from(diffPieces([]))).to.deep.equal([]);
  });
});
