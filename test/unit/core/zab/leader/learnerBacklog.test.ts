import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { packetTypeName, QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import {
  diffChunkBytes,
  LearnerBacklog,
  maxCachedBytes,
} from "../../../../../src/core/zab/leader/learnerBacklog.ts";

const epochZxid = 1n << 32n;

/** Creates the backlog of a learner that lacks the logged transactions 1 to 10 of an earlier epoch. */
const createBacklog = (isParticipant = true): LearnerBacklog =>
  new LearnerBacklog({ startZxid: 0n, loggedZxid: 10n, proposals: [] }, epochZxid, isParticipant);

describe("LearnerBacklog", () => {
  it("lazily encodes all transactions in chunks of about diffChunkBytes", () => {
    let generatedCount = 0n;
    const data = new Uint8Array(diffChunkBytes / 4);
    function* generateHistory(): Generator<{ zxid: bigint; data: Uint8Array }> {
      while (generatedCount < 10n) yield { zxid: ++generatedCount, data };
    }
    const packets: string[] = [];
    const chunkLengths: number[] = [];
    for (const chunk of createBacklog().encodeChunks(generateHistory())) {
      expect(generatedCount).to.equal(BigInt(Math.min(10, 4 * (chunkLengths.length + 1))));
      chunkLengths.push(chunk.length);
      const reader = new JuteReader(chunk);
      while (reader.remaining > 0) {
        const { type, zxid } = QuorumPacket.read(reader);
        packets.push(`${packetTypeName(type)} ${zxid}`);
      }
    }
    expect(chunkLengths).to.have.length(3);
    expect(Math.max(...chunkLengths)).to.be.lessThan(diffChunkBytes * 1.25);
    const expected = Array.from({ length: 10 }, (_, i) => [`PROPOSAL ${i + 1}`, `COMMIT ${i + 1}`]);
    expect(packets).to.deep.equal(expected.flat());
  });

  for (const [isParticipant, expected] of [
    [true, "PROPOSAL COMMIT PROPOSAL COMMITANDACTIVATE PROPOSAL COMMIT"],
    [false, "PROPOSAL COMMIT INFORMANDACTIVATE INFORM"],
  ] as const)
    it(`activates a reconfig from the log on ${isParticipant ? "a follower" : "an observer"}`, () => {
      const backlog = createBacklog(isParticipant);
      const types: string[] = [];
      const send = (zxid: bigint): void =>
        backlog.send({ zxid, data: new Uint8Array(1) }, (type) => types.push(packetTypeName(type)));
      backlog.add({ zxid: epochZxid + 1n, data: new Uint8Array(1) }, 3n);
      backlog.add({ zxid: epochZxid + 2n, data: new Uint8Array(maxCachedBytes) }, null);
      expect(backlog.getLogRange()).to.deep.equal({ afterZxid: 0n, untilZxid: 10n });
      send(10n);
      expect(backlog.getLogRange()).to.deep.equal({ afterZxid: epochZxid, untilZxid: epochZxid + 2n });
      send(epochZxid + 1n);
      send(epochZxid + 2n);
      expect([types.join(" "), backlog.getLogRange()]).to.deep.equal([expected, null]);
    });

  it("yields no chunks for an empty history", () => {
    expect(Array.from(createBacklog().encodeChunks([]))).to.deep.equal([]);
  });
});
