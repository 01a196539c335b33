import { expect } from "chai";
import { adler32 } from "../../../../protocol/checksums.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { makeZxid } from "../../../../protocol/zxidAndHex.ts";
import type { ReadableFile } from "../../../../src/core/storage/fileSystem.ts";
import { classifyTail, readLog } from "../../../../src/core/storage/logReader.ts";
import { LogWriter } from "../../../../src/core/storage/logWriter.ts";
import { appendTxn } from "../../../harness/appendTxn.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";
import { createTxnBody } from "../../../simulation/storageModel.ts";

const directory = "/log/version-2";
const bodyBytes = 33 + 107;
const recordBytes = 12 + bodyBytes + 1;

/** Returns the bytes of a log without padding. By default, each record has 153 bytes. */
async function createLog(
  recordCount: number,
  dataBytes = 107,
  getZxid = (index: number) => BigInt(index),
): Promise<Uint8Array> {
  const disk = new SimulatedDisk();
  await disk.makeDirectory(directory);
  const options = { directory, preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 };
  const writer = new LogWriter(disk, options, { onSynced: () => undefined, onFatal: () => undefined });
  for (let i = 1; i <= recordCount; i++)
    appendTxn(writer, BigInt(i), createTxnBody(getZxid(i), 1, dataBytes, 1 + (i % 255)));
  await writer.close();
  const file = await disk.open(`${directory}/log.1`, "r");
  const bytes = new Uint8Array(await file.size());
  await file.read(bytes, bytes.length, 0);
  return bytes;
}

/** Applies `corrupt` to a log of `recordCount` records, and returns a summary of the scan result. */
async function scanCorruptLog(
  recordCount: number,
  corrupt: (bytes: Uint8Array) => Uint8Array | void,
): Promise<string> {
  const bytes = await createLog(recordCount);
  const corruptFile = toReadableFile(corrupt(bytes) ?? bytes);
  const scan = await readLog(corruptFile, 1 << 20, () => undefined, { firstZxid: 1n });
  return (
    `${scan.recordCount} records, ${scan.end.kind}, ${classifyTail(scan.end, scan.tail)}, ` +
    `${scan.tail.trailingRecords} after`
  );
}

function toReadableFile(bytes: Uint8Array): ReadableFile {
  return {
    size: async () => bytes.length,
    read: async (target, length, offset) => {
      target.set(bytes.subarray(offset, offset + length));
      return Math.min(length, bytes.length - offset);
    },
  };
}

const getRecordOffset = (index: number): number => 16 + index * recordBytes;

describe("a log that ZooKeeper continued after its disk was full", () => {
  const resumeAt = (cutOffset: number, index: number) => (bytes: Uint8Array) =>
    Buffer.concat([bytes.subarray(0, cutOffset), bytes.subarray(getRecordOffset(index))]);

  it("yields each transaction once, wherever the partial record ends", async () => {
    const log = await createLog(520);
    for (let cutOffset = 512; cutOffset <= 512 * recordBytes; cutOffset += 512) {
      const index = Math.floor((cutOffset - 16) / recordBytes);
      if (getRecordOffset(index) === cutOffset) continue;
      const file = toReadableFile(resumeAt(cutOffset, index - (index % 3))(log));
      const { recordCount, end } = await readLog(file, 1 << 20, () => undefined);
      expect([recordCount, end.kind], `cut at ${cutOffset}`).to.deep.equal([520, "end"]);
    }
  });

  it("is corrupt if the partial record is not repeated", async () => {
    expect(await scanCorruptLog(40, resumeAt(4096, 27))).to.equal("26 records, noEndMark, damaged, 13 after");
  });

  it("is corrupt if the partial record differs from the record with its zxid", async () => {
    const summary = await scanCorruptLog(40, (bytes) => resumeAt(4096, 26)(bytes).fill(0xff, 4095, 4096));
    expect(summary).to.equal("26 records, noEndMark, damaged, 14 after");
  });
});

describe("log tail classification", () => {
  it("reports a bit flip in the middle of a log as corruption, not as a lost sector", async () => {
    const disk = new SimulatedDisk();
    await disk.makeDirectory(directory);
    const options = { directory, preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 };
    const writer = new LogWriter(disk, options, { onSynced: () => undefined, onFatal: () => undefined });
    const body = createTxnBody(1n, 1, 1100, 0).fill(7, 1100);
    for (const [i, txnBody] of [body, createTxnBody(2n, 1, 10, 1)].entries())
      appendTxn(writer, BigInt(i + 1), txnBody);
    await writer.close();
    const file = await disk.open(`${directory}/log.1`, "r");
    const bytes = new Uint8Array(await file.size());
    await file.read(bytes, bytes.length, 0);
    const misclassifiedFlips: string[] = [];
    for (let offset = 16; offset <= 16 + 12 + body.length; offset += offset < 70 || offset > 1110 ? 1 : 104)
      for (let bit = 1; bit < 256; bit *= 2) {
        bytes[offset] ^= bit;
        const { end, tail } = await readLog(toReadableFile(bytes), 1 << 20, () => undefined);
        if (classifyTail(end, tail) !== "damaged") misclassifiedFlips.push(`bit ${bit} at offset ${offset}`);
        bytes[offset] ^= bit;
      }
    expect(misclassifiedFlips).to.deep.equal([]);
  });

  it("does not report records that a running server appends during the scan as corruption", async () => {
    const laterBytes = await createLog(7000);
    // The log ends shortly before the end of the reader's first chunk.
    const bytes = laterBytes.slice().fill(0, getRecordOffset(6850));
    const { recordCount, end, tail } = await readLog(
      toReadableFile(bytes),
      1 << 20,
      (_bytes, _start, _end, offset) => {
        if (offset === getRecordOffset(0)) bytes.set(laterBytes);
      },
    );
    expect([recordCount, classifyTail(end, tail)]).to.deep.equal([6850, "clean"]);
  });

  describe("with two epochs", () => {
    const zeroedRanges: [what: string, ranges: [first: number, last: number][]][] = [
      ["spans both epochs", [[50, 1250]]],
      [
        "is in the second epoch, after a lost sector in the first",
        [
          [50, 60],
          [150, 1250],
        ],
      ],
    ];
    for (const [what, ranges] of zeroedRanges)
      it(`reports corruption if a zeroed range of more than one batch ${what}`, async () => {
        const bytes = await createLog(1300, 107, (i) => (i <= 100 ? BigInt(i) : makeZxid(1, i - 100)));
        for (const [first, last] of ranges) bytes.fill(0, getRecordOffset(first), getRecordOffset(last));
        const { end, tail } = await readLog(toReadableFile(bytes), 1 << 20, () => undefined);
        expect(classifyTail(end, tail)).to.equal("damaged");
      });
  });

  describe("with a record from another log in the data of the corrupt record", () => {
    const largeRecordBytes = 100_000;

    /** Returns a log whose first record has a lost sector, and later contains a record with `zxid`. */
    async function createLogWithEmbeddedRecord(zxid: bigint): Promise<Uint8Array> {
      const bytes = await createLog(1, largeRecordBytes - (recordBytes - 107));
      bytes.set((await createLog(1, 107, () => zxid)).subarray(getRecordOffset(0)), 95_000);
      return bytes.fill(0, 512, 1024);
    }

    async function classify(bytes: Uint8Array): Promise<string> {
      const { end, tail } = await readLog(toReadableFile(bytes), 1 << 20, () => undefined, { firstZxid: 1n });
      return classifyTail(end, tail);
    }

    it("does not infer missing transactions from the embedded record", async () => {
      expect(await classify(await createLogWithEmbeddedRecord(makeZxid(5, 2000)))).to.equal("torn");
    });

    it("still counts the transactions in a later zeroed range", async () => {
      const laterRecords = (await createLog(1200)).fill(0, getRecordOffset(10), getRecordOffset(1190));
      const bytes = await createLogWithEmbeddedRecord(makeZxid(5, 1));
      const log = Buffer.concat([bytes, laterRecords.subarray(getRecordOffset(1))]);
      expect(await classify(log)).to.equal("damaged");
    });
  });

  describe("with large transactions", function () {
    this.timeout(60_000);
    const largeRecordBytes = 100_000;
    let intactBytes: Uint8Array;

    before(async () => {
      intactBytes = await createLog(1100, largeRecordBytes - (recordBytes - 107));
    });

    after(() => (intactBytes = new Uint8Array(0)));

    /** Zeroes the log from the middle of record `first` to the middle of record `last`, plus one block. */
    async function scanWithZeros(first: number, last: number): Promise<[string, number]> {
      const bytes = intactBytes.slice();
      bytes.fill(0, (first + 0.5) * largeRecordBytes, (last + 0.5) * largeRecordBytes + 4096);
      const { end, tail } = await readLog(toReadableFile(bytes), 1 << 20, () => undefined, { firstZxid: 1n });
      return [classifyTail(end, tail), tail.trailingRecords];
    }

    it("reports a zeroed block as corruption if more than one batch of records follows", async () => {
      expect(await scanWithZeros(10, 10)).to.deep.equal(["damaged", 1089]);
    });

    it("finds the records after a zeroed range of more than 64 MiB", async () => {
      expect(await scanWithZeros(10, 1050)).to.deep.equal(["damaged", 49]);
    });

    it("accepts a zeroed range in the last batch as a torn write", async () => {
      expect(await scanWithZeros(100, 1050)).to.deep.equal(["torn", 49]);
    });
  });

  it("does not report a torn write if the file grows during the scan", async () => {
    const bytes = await createLog(3);
    let fileBytes = getRecordOffset(2) + 60;
    const file = { ...toReadableFile(bytes), size: async () => fileBytes };
    const { recordCount, end, tail } = await readLog(file, 1 << 20, () => (fileBytes = bytes.length));
    expect([recordCount, classifyTail(end, tail)]).to.deep.equal([2, "clean"]);
  });

  const cases: [
    what: string,
    count: number,
    damage: (bytes: Uint8Array) => Uint8Array | void,
    expected: string,
  ][] = [
    ["an intact log", 3, () => undefined, "3 records, end, clean, 0 after"],
    [
      "a truncated record header",
      3,
      (bytes) => bytes.slice(0, getRecordOffset(2) + 10),
      "2 records, cutHead, torn, 0 after",
    ],
    [
      "a truncated record body",
      3,
      (bytes) => bytes.slice(0, getRecordOffset(2) + 60),
      "2 records, cutRecord, torn, 0 after",
    ],
    [
      "a missing end marker",
      3,
      (bytes) => bytes.slice(0, getRecordOffset(3) - 1),
      "2 records, cutRecord, torn, 0 after",
    ],
    [
      "zeros after the start of a record",
      3,
      (bytes) => void bytes.fill(0, 400),
      "2 records, noEndMark, torn, 0 after",
    ],
    [
      "a flipped bit in the last record",
      3,
      (bytes) => void (bytes[getRecordOffset(2) + 50] ^= 1),
      "2 records, badChecksum, damaged, 0 after",
    ],
    [
      "a flipped bit followed by more records",
      9,
      (bytes) => void (bytes[getRecordOffset(2) + 50] ^= 1),
      "2 records, badChecksum, damaged, 6 after",
    ],
    [
      "a zeroed end marker followed by more records",
      9,
      (bytes) => void (bytes[getRecordOffset(3) - 1] = 0),
      "2 records, noEndMark, damaged, 6 after",
    ],
    [
      "a lost sector followed by at most one batch of records",
      40,
      (bytes) => void bytes.fill(0, 512, 1024),
      "3 records, noEndMark, torn, 33 after",
    ],
    [
      "a lost sector followed by more than one batch of records",
      1200,
      (bytes) => void bytes.fill(0, 512, 1024),
      "3 records, noEndMark, damaged, 1193 after",
    ],
    [
      "a zeroed range smaller than a sector",
      40,
      (bytes) => void bytes.fill(0, 512, 1000),
      "3 records, noEndMark, damaged, 33 after",
    ],
    [
      "a lost first sector",
      40,
      (bytes) => void bytes.fill(0, 0, 512),
      "0 records, lostHeader, torn, 36 after",
    ],
    [
      "a lost first sector followed by more than one batch of records",
      1200,
      (bytes) => void bytes.fill(0, 0, 512),
      "0 records, lostHeader, damaged, 1196 after",
    ],
    [
      "a long zeroed range at a record boundary followed by at most one batch of records",
      200,
      (bytes) => void bytes.fill(0, getRecordOffset(3), getRecordOffset(100)),
      "3 records, zeroHead, torn, 100 after",
    ],
    [
      "1 MiB of zeros at a record boundary followed by more than one batch of records",
      8000,
      (bytes) => void bytes.fill(0, getRecordOffset(3), getRecordOffset(3) + 1024 * 1024),
      "3 records, zeroHead, damaged, 1143 after",
    ],
    [
      "a zeroed range of one batch followed by one record",
      1004,
      (bytes) => void bytes.fill(0, 512, getRecordOffset(1003)),
      "3 records, noEndMark, torn, 1 after",
    ],
    [
      "a lost sector followed by a zeroed range of more than one batch",
      1200,
      (bytes) => void bytes.fill(0, 512, 1024).fill(0, getRecordOffset(20), getRecordOffset(1190)),
      "3 records, noEndMark, damaged, 23 after",
    ],
    [
      "a zeroed range of more than one batch followed by one record",
      1005,
      (bytes) => void bytes.fill(0, 512, getRecordOffset(1004)),
      "3 records, noEndMark, damaged, 1 after",
    ],
    [
      "a lost sector followed by records from another log, which znode data may contain",
      1400,
      (bytes) =>
        Buffer.concat([bytes.fill(0, 512, 1024).subarray(0, 1024), bytes.subarray(getRecordOffset(1000))]),
      "3 records, noEndMark, torn, 400 after",
    ],
    [
      "two zeroed ranges around records from another log",
      1600,
      (bytes) =>
        Buffer.concat([
          bytes.fill(0, 512, 1024).subarray(0, 1024),
          bytes.fill(0, getRecordOffset(1110), getRecordOffset(1590)).subarray(getRecordOffset(1100)),
        ]),
      "3 records, noEndMark, torn, 20 after",
    ],
    [
      "more than one batch of zeros at the start of the file",
      1200,
      (bytes) => void bytes.fill(0, 0, getRecordOffset(1100)),
      "0 records, lostHeader, damaged, 100 after",
    ],
    ["an all-zero file", 3, (bytes) => void bytes.fill(0), "0 records, empty, torn, 0 after"],
    ["a wrong magic number", 3, (bytes) => void (bytes[0] = 1), "0 records, badMagic, damaged, 0 after"],
    [
      "a negative length",
      3,
      (bytes) => void (bytes[getRecordOffset(1) + 8] = 0xff),
      "1 records, badLength, damaged, 1 after",
    ],
  ];
  for (const [title, recordCount, corrupt, expected] of cases) {
    it(`classifies ${title} as "${expected}"`, async () => {
      expect(await scanCorruptLog(recordCount, corrupt)).to.equal(expected);
    });
  }
});

describe("a record whose znode data contains log records", () => {
  const encodeInts = (...values: number[]): Buffer => Buffer.from(Int32Array.from(values).buffer).swap32();
  const classify = async (...parts: Uint8Array[]): Promise<string> => {
    const scan = await readLog(
      toReadableFile(Buffer.concat([...parts, Buffer.alloc(1 << 17)])),
      1 << 20,
      () => undefined,
    );
    return classifyTail(scan.end, scan.tail);
  };

  for (const type of ["setData", "multi"] as const)
    it(`is torn only if a ${type} was interrupted, and not if it is corrupt`, async () => {
      const data = await createLog(100);
      const setData = Buffer.concat([
        encodeInts(1),
        Buffer.from("/"),
        encodeInts(data.length),
        data,
        encodeInts(1),
      ]);
      const prefix = type === "multi" ? [1, OpCode.setData, setData.length] : [];
      const body = Buffer.concat([encodeInts(0, 1, 1, 0, 2, 0, 0, OpCode[type], ...prefix), setData]);
      const record = Buffer.concat([
        encodeInts(0, adler32(body, 0, body.length), body.length),
        body,
        Buffer.from("B"),
      ]);
      const log = Buffer.concat([await createLog(1), record]);
      expect(await classify(log)).to.equal("clean");
      expect(await classify(log.subarray(0, 8192))).to.equal("torn");
      expect(await classify(Buffer.from(log).fill(0, 4096, 8192))).to.equal("torn");
      const shortenedLog = log.subarray(0, log.length - data.length);
      expect(await classify(shortenedLog, data.subarray(getRecordOffset(2), getRecordOffset(20)))).to.equal(
        "damaged",
      );
      log[5000] ^= 1;
      expect(await classify(log)).to.equal("damaged");
      log.writeInt32BE(100_000, getRecordOffset(1) + 8);
      expect(await classify(log, data.subarray(getRecordOffset(2)))).to.equal("damaged");
    });
});
