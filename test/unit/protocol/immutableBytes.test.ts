import { randomBytes } from "node:crypto";
import { expect } from "chai";
import fc from "fast-check";
import { FrameSplitter } from "../../../protocol/frameSplitter.ts";
import { canShare, minSharedBytes, shareOrCopy } from "../../../protocol/immutableBytes.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { PacketSplitter } from "../../../protocol/packetSplitter.ts";
import { PacketType, QuorumPacket } from "../../../protocol/records/quorum.ts";

const maxBytes = 200_000;
const sizes = fc.array(fc.constantFrom(0, 5, minSharedBytes - 1, minSharedBytes, 65_532, maxBytes), {
  maxLength: 6,
});
const chunkSizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 30 }), fc.integer({ min: 1, max: 65_536 })));

/** Delivers a stream through one buffer that each chunk overwrites, as a socket with direct I/O does. */
function receive(stream: Uint8Array, lengths: number[], onChunk: (chunk: Uint8Array) => void): void {
  const buffer = new Uint8Array(65_536);
  for (let offset = 0, i = 0; offset < stream.length; i++) {
    const chunk = stream.subarray(offset, (offset += lengths[i] ?? buffer.length));
    buffer.set(chunk);
    onChunk(buffer.subarray(0, chunk.length));
    buffer.fill(0xee);
  }
}

function expectSameBytes(actual: Uint8Array[], expected: Uint8Array[]): void {
  expect(actual.map((bytes, i) => Buffer.compare(bytes, expected[i]))).to.deep.equal(expected.map(() => 0));
}

describe("shared large values", () => {
  it("copies bytes that may change, or that are a small part of their buffer", () => {
    const mutable = randomBytes(maxBytes);
    const immutable = shareOrCopy(mutable);
    expect(immutable.buffer === mutable.buffer).to.equal(false);
    expect(shareOrCopy(immutable) === immutable).to.equal(true);
    expect(canShare(immutable.subarray(maxBytes / 2))).to.equal(false);
  });

  it("produces the same output as a writer that copies", () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(sizes, fc.boolean()), { maxLength: 3 }), (frames) => {
        const [copying, sharing] = [new JuteWriter(), new JuteWriter()];
        sharing.shareFromBytes = minSharedBytes;
        for (const [lengths, isDiscarded] of frames) {
          const values = lengths.map((length) => shareOrCopy(randomBytes(length)));
          for (const writer of [copying, sharing]) {
            const mark = writer.beginFrame();
            for (const value of values) writer.writeBuffer(value);
            if (isDiscarded) writer.truncate(mark);
            else writer.endFrame(mark);
          }
          if (!isDiscarded && lengths.includes(maxBytes))
            expect(sharing.sharedBytes).to.be.at.least(maxBytes);
        }
        const [copy, parts] = [sharing.copy(), sharing.takeParts()];
        sharing.writeInt(-2);
        expectSameBytes([copy, Buffer.concat(parts)], [copying.view(), copying.view()]);
        expect(sharing.totalBytes).to.equal(4);
      }),
    );
  });

  it("receives each large frame into its own buffer", () => {
    fc.assert(
      fc.property(sizes, chunkSizes, fc.nat(3), (lengths, chunks, pausedChunkCount) => {
        const frames = lengths.map((length) => randomBytes(length));
        const writer = new JuteWriter();
        for (const frame of frames) writer.writeBuffer(frame);
        const received: Uint8Array[] = [];
        const splitter = new FrameSplitter(maxBytes, {
          onFrame: (bytes, start, end) =>
            received.push(bytes.subarray(start, end)) > 0 && pausedChunkCount === 0,
          onBadLength: () => expect.fail("bad length"),
        });
        let chunkCount = 0;
        receive(writer.view(), chunks, (chunk) => {
          splitter.push(splitter.isLargeFramePart(chunk, chunk.length) ? chunk : chunk.slice());
          if (++chunkCount % pausedChunkCount === 0) splitter.resume();
        });
        while (splitter.isStopped) splitter.resume();
        expectSameBytes(received, frames);
        if (pausedChunkCount === 0)
          expect(received.filter(({ length }) => length === maxBytes).every(canShare)).to.equal(true);
      }),
    );
  });

  it("receives each large quorum packet into its own buffer", () => {
    fc.assert(
      fc.property(sizes, chunkSizes, fc.constantFrom(0, 10, 2000), (lengths, chunks, idLength) => {
        const authinfo = idLength === 0 ? null : [{ scheme: "x509", id: "i".repeat(idLength) }];
        const packets = lengths.map((length) =>
          QuorumPacket.encode({ type: PacketType.REQUEST, zxid: 1n, data: randomBytes(length), authinfo }),
        );
        const received: Uint8Array[] = [];
        const splitter = new PacketSplitter(maxBytes, {
          onPacket: (bytes, start, end) => {
            const packet = bytes.subarray(start, end);
            if (packet.length > maxBytes && idLength <= 10) expect(canShare(packet)).to.equal(true);
            received.push(shareOrCopy(packet));
          },
          onBadPacket: (reason) => expect.fail(reason),
        });
        receive(Buffer.concat(packets), chunks, (chunk) => splitter.push(chunk));
        expectSameBytes(received, packets);
      }),
    );
  });
});
