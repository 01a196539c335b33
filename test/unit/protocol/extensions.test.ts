import { expect } from "chai";
import {
  decodeMoveReport,
  decodeMoveSummary,
  decodePingData,
  encodeAckEpoch,
  encodeMoveSummary,
  encodePingData,
  extensionPacketTypes,
  VoteVersion,
} from "../../../protocol/records/extensions.ts";

const fromHex = (hex: string): Uint8Array => Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));

// The bytes are written by hand from spec/extensions.md.
describe("Zabra's extensions of the quorum protocol", () => {
  it("keeps the numbers of the released vote versions and packet types", () => {
    expect(VoteVersion).to.include({ preVoteRequest: 0x10002, preVoteReply: 0x20002, override: 0x40002 });
    expect(extensionPacketTypes).to.include({ LEASE: 100, MOVE: 101, ECHO: 102 });
  });

  it("encodes and decodes PING data, and ignores further bytes", () => {
    const data = { leaderTimeoutMs: 1800 };
    expect(Uint8Array.from(encodePingData(data))).to.deep.equal(fromHex("01 00000708"));
    expect(decodePingData(fromHex("01 00000708 00000000"))).to.deep.equal(data);
  });

  it("reads the PINGs of ZooKeeper", () => {
    expect([null, fromHex(""), fromHex("02")].map(decodePingData)).to.deep.equal([null, null, null]);
  });

  it("appends the move report to ZooKeeper's ACKEPOCH data", () => {
    const report = { epoch: 6, count: 3, hasSuspendedClients: true, wasLeader: true };
    const hex = "00000007 00000006 0000000000000003 01 01";
    expect(Uint8Array.from(encodeAckEpoch(7, report))).to.deep.equal(fromHex(hex));
    expect(decodeMoveReport(fromHex(`${hex} 99`))).to.deep.equal(report);
    expect(decodeMoveReport(fromHex("00000007"))).to.equal(null);
  });

  it("encodes and decodes the move summary, which ZooKeeper's UPTODATE lacks", () => {
    for (const [summary, hex] of [
      [{ count: 2, movedSessionIds: null }, "0000000000000002 00"],
      [{ count: 0, movedSessionIds: [] }, "0000000000000000 01"],
      [{ count: 2, movedSessionIds: [5n, 9n] }, "0000000000000002 01 0000000000000005 0000000000000009"],
    ] as const) {
      expect(Uint8Array.from(encodeMoveSummary(summary))).to.deep.equal(fromHex(hex));
      expect(decodeMoveSummary(fromHex(hex))).to.deep.equal(summary);
    }
    expect(decodeMoveSummary(null)).to.equal(null);
  });
});
