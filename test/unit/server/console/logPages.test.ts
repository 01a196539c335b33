import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeTxn, type TxnOp } from "../../../../protocol/records/txnBody.ts";
import { LogPages, type LogPlace } from "../../../../src/server/console/logPages.ts";

const setData = (path: string, bytes: number): TxnOp => {
  return { type: OpCode.setData, record: { path, data: new Uint8Array(bytes), version: 1 } };
};

/** Encodes a log record. Each transaction's timestamp is ten times its zxid. */
function recordOf(zxid: number, op = setData(`/n${zxid}`, 100)): Buffer {
  const header = { clientId: 7n, cxid: 1, zxid: BigInt(zxid), time: BigInt(zxid * 10), type: op.type };
  const body = encodeTxn({ header, op, digest: null });
  const head = Buffer.alloc(12);
  head.writeInt32BE(body.length, 8);
  return Buffer.concat([head, body, Buffer.from("B")]);
}

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

describe("pages of the on-disk transaction log", () => {
  let folder: string;
  let pages: LogPages;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "zabra-pages-"));
    pages = new LogPages(folder);
  });
  afterEach(() => rm(folder, { recursive: true }));

  const write = (first: number, records: readonly Buffer[]): Promise<void> =>
    writeFile(
      join(folder, `log.${first.toString(16)}`),
      Buffer.concat([Buffer.alloc(16), ...records, Buffer.alloc(9000)]),
    );
  const read = (place: Partial<LogPlace>): ReturnType<LogPages["read"]> =>
    pages.read({ after: null, until: 1n << 40n, at: Infinity, count: 100, ...place }, () => true);
  const zxids = async (place: Partial<LogPlace>): Promise<number[]> =>
    (await read(place)).map(({ zxid }) => Number(zxid));

  it("are found by zxid and by time, in both directions and across overlapping files", async () => {
    await write(
      1,
      range(1, 1005).map((zxid) => recordOf(zxid)),
    );
    await write(
      1001,
      range(1001, 2000).map((zxid) => recordOf(zxid)),
    );
    for (const round of ["without marks", "with marks"]) {
      expect(await zxids({ until: 1030n }), round).to.deep.equal(range(931, 1030));
      expect(await zxids({ at: 5005 }), round).to.deep.equal(range(401, 500));
      expect(await zxids({ after: 950n }), round).to.deep.equal(range(951, 1050));
      expect(await zxids({ after: 1990n, until: 1995n }), round).to.deep.equal(range(1991, 1995));
      expect(await zxids({}), round).to.deep.equal(range(1901, 2000));
      expect(await zxids({ until: 3n }), round).to.deep.equal([1, 2, 3]);
      expect(await zxids({ at: 5 }), round).to.deep.equal([]);
    }
  });

  it("read little more than they return once a file has been indexed", async () => {
    await write(
      1,
      range(1, 20_000).map((zxid) => recordOf(zxid)),
    );
    await read({});
    const before = pages.readBytes;
    expect(await zxids({ until: 15_000n })).to.deep.equal(range(14_901, 15_000));
    expect(pages.readBytes - before).to.be.below(100_000);
  });

  it("skip large payloads without reading them, even in a multi", async () => {
    const multi: TxnOp = { type: OpCode.multi, record: [setData("/a", 400_000), setData("/ü", 400_000)] };
    await write(1, [recordOf(1, setData("/".padEnd(1001, "x"), 900_000)), recordOf(2, multi)]);
    const paths = (await read({})).map(({ parts }) => parts.map(({ path }) => path));
    expect(paths).to.deep.equal([[null], ["/a", "/ü"]]);
    expect(pages.readBytes).to.be.below(40_000);
  });

  it("stop before a partially written record and report a corrupt record", async () => {
    await write(1, [recordOf(1), recordOf(2).subarray(0, 60)]);
    expect(await zxids({})).to.deep.equal([1]);
    await write(1, [recordOf(1), recordOf(2).fill(7, 60), recordOf(3)]);
    expect(await read({}).catch(String)).to.contain(
      `log.1 has a corrupt record at offset ${16 + recordOf(1).length}`,
    );
  });
});
