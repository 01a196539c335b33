import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeTxn, type TxnOp } from "../../../../protocol/records/txnCodec.ts";
import { LogRangeReader, type TxnRange } from "../../../../src/console/feed/txnLogReader.ts";

const createSetDataOp = (path: string, sizeBytes: number): TxnOp => {
  return { type: OpCode.setData, record: { path, data: new Uint8Array(sizeBytes), version: 1 } };
};

/** Encodes a log record. Each transaction's timestamp is ten times its zxid. */
function encodeRecord(zxid: number, op = createSetDataOp(`/n${zxid}`, 100)): Buffer {
  const header = { clientId: 7n, cxid: 1, zxid: BigInt(zxid), time: BigInt(zxid * 10), type: op.type };
  const body = encodeTxn({ header, op, digest: null });
  const recordHeader = Buffer.alloc(12);
  recordHeader.writeInt32BE(body.length, 8);
  return Buffer.concat([recordHeader, body, Buffer.from("B")]);
}

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

describe("LogRangeReader", () => {
  let dir: string;
  let reader: LogRangeReader;

  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), "zabra-pages-"));
    reader = new LogRangeReader(dir);
  });
  afterEach(() => rm(dir, { recursive: true }));

  const writeLog = (firstZxid: number, records: readonly Buffer[]): Promise<void> =>
    writeFile(
      join(dir, `log.${firstZxid.toString(16)}`),
      Buffer.concat([Buffer.alloc(16), ...records, Buffer.alloc(9000)]),
    );
  const readPage = (query: Partial<TxnRange>): ReturnType<LogRangeReader["read"]> =>
    reader.read({ after: null, until: 1n << 40n, at: Infinity, count: 100, ...query }, () => true);
  const readZxids = async (query: Partial<TxnRange>): Promise<number[]> =>
    (await readPage(query)).map(({ zxid }) => Number(zxid));

  it("finds transactions by zxid or time across overlapping log files", async () => {
    await writeLog(
      1,
      range(1, 1005).map((zxid) => encodeRecord(zxid)),
    );
    await writeLog(
      1001,
      range(1001, 2000).map((zxid) => encodeRecord(zxid)),
    );
    for (const phase of ["before indexing", "after indexing"]) {
      expect(await readZxids({ until: 1030n }), phase).to.deep.equal(range(931, 1030));
      expect(await readZxids({ at: 5005 }), phase).to.deep.equal(range(401, 500));
      expect(await readZxids({ after: 950n }), phase).to.deep.equal(range(951, 1050));
      expect(await readZxids({ after: 1990n, until: 1995n }), phase).to.deep.equal(range(1991, 1995));
      expect(await readZxids({}), phase).to.deep.equal(range(1901, 2000));
      expect(await readZxids({ until: 3n }), phase).to.deep.equal([1, 2, 3]);
      expect(await readZxids({ at: 5 }), phase).to.deep.equal([]);
    }
  });

  it("seeks to the requested range instead of rescanning an indexed file", async () => {
    await writeLog(
      1,
      range(1, 20_000).map((zxid) => encodeRecord(zxid)),
    );
    await readPage({});
    const bytesReadBefore = reader.bytesRead;
    expect(await readZxids({ until: 15_000n })).to.deep.equal(range(14_901, 15_000));
    expect(reader.bytesRead - bytesReadBefore).to.be.below(100_000);
  });

  it("skips large payloads without reading them, even in a multi", async () => {
    const multi: TxnOp = {
      type: OpCode.multi,
      record: [createSetDataOp("/a", 400_000), createSetDataOp("/ü", 400_000)],
    };
    await writeLog(1, [
      encodeRecord(1, createSetDataOp("/".padEnd(1001, "x"), 900_000)),
      encodeRecord(2, multi),
    ]);
    const paths = (await readPage({})).map(({ parts }) => parts.map(({ path }) => path));
    expect(paths).to.deep.equal([[null], ["/a", "/ü"]]);
    expect(reader.bytesRead).to.be.below(40_000);
  });

  it("ignores a partially written final record but rejects a corrupt record", async () => {
    await writeLog(1, [encodeRecord(1), encodeRecord(2).subarray(0, 60)]);
    expect(await readZxids({})).to.deep.equal([1]);
    await writeLog(1, [encodeRecord(1), encodeRecord(2).fill(7, 60), encodeRecord(3)]);
    expect(await readPage({}).catch(String)).to.contain(
      `log.1 has a corrupt record at offset ${16 + encodeRecord(1).length}`,
    );
  });
});
