import { expect } from "chai";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { SharedPackets } from "../../../../../src/core/zab/leader/sharedPackets.ts";
import { writePacket } from "../../../../../src/core/zab/packetCodec.ts";

describe("SharedPackets", () => {
  it("gives each queue its own packets in order, from one copy and in few parts", () => {
    const shared = new SharedPackets();
    const queues = [0, 1, 2].map(() => ({ out: new JuteWriter(), expected: new JuteWriter() }));
    const send = (targets: typeof queues, type: PacketType, zxid: bigint, data: Uint8Array | null) => {
      for (const { out, expected } of targets) {
        shared.write(out, type, zxid, data);
        writePacket(expected, type, zxid, data);
      }
    };
    for (let i = 0; i < 5000; i++) {
      const data = Buffer.alloc(i === 2500 ? 40_000 : i % 2000, `${i},`);
      send(queues.slice(i < 1000 ? 1 : 0), PacketType.PROPOSAL, BigInt(i), data);
      send(queues.slice(i < 1000 ? 1 : 0), PacketType.COMMIT, BigInt(i), null);
      if (i % 1000 === 0)
        for (const [j, queue] of queues.entries()) send([queue], PacketType.PING, 0n, Buffer.of(j));
      if (i === 3500) send([queues[2]], PacketType.PROPOSAL, 1n, Buffer.from("resent"));
    }
    const buffers = new Set<ArrayBufferLike>();
    for (const { out, expected } of queues) {
      expect(out.totalBytes).to.equal(expected.length);
      const parts = out.takeParts();
      expect(Buffer.concat(parts).equals(expected.view())).to.equal(true);
      expect(parts.length).to.be.below(50);
      for (const { buffer } of parts) buffers.add(buffer);
    }
    const retainedBytes = [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
    expect(retainedBytes).to.be.below(1.3 * queues[1].expected.length);
  });
});
