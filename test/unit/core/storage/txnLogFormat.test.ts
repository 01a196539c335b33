import { expect } from "chai";
import { adler32 } from "../../../../protocol/checksums.ts";
import { endOfRecord, recordHeadBytes, viewRecord } from "../../../../src/core/storage/txnLogFormat.ts";

describe("a record that exceeds jute.maxbuffer", () => {
  const bodyBytes = 100;

  function record(): Buffer {
    const bytes = Buffer.alloc(recordHeadBytes + bodyBytes + 1, 7);
    bytes.writeBigInt64BE(BigInt(adler32(bytes, recordHeadBytes, recordHeadBytes + bodyBytes)));
    bytes.writeInt32BE(bodyBytes, 8);
    bytes[bytes.length - 1] = endOfRecord;
    return bytes;
  }

  function kindOf(bytes: Uint8Array, bodyBytesMax: number): string {
    return viewRecord(bytes, 0, bytes.length, bytes.length, bodyBytesMax).kind;
  }

  it("is accepted if it is complete, because the limit was higher when it was written", () => {
    expect(kindOf(record(), bodyBytes - 1)).to.equal("record");
  });

  it("is not treated as a torn tail if it is incomplete, because a torn tail would be truncated", () => {
    const wrongMark = record();
    wrongMark[wrongMark.length - 1] = 0;
    const wrongByte = record();
    wrongByte[recordHeadBytes]++;
    const cut = record().subarray(0, 50);
    expect([wrongMark, wrongByte, cut].map((bytes) => kindOf(bytes, bodyBytes))).to.deep.equal([
      "noEndMark",
      "badChecksum",
      "cutRecord",
    ]);
    for (const bytes of [wrongMark, wrongByte, cut])
      expect(kindOf(bytes, bodyBytes - 1)).to.equal("badLength");
  });
});
