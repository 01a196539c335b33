import { readFileSync } from "node:fs";
import { expect } from "chai";
import fc from "fast-check";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { formatHex } from "../../../../../protocol/zxidAndHex.ts";
import { TreeLoader } from "../../../../../src/core/requests/maintenance/treeAndSessionRecovery.ts";
import { readTxn } from "../../../../../src/core/requests/writes/txnOp.ts";
import { DataTree } from "../../../../../src/core/tree/dataTree.ts";
import {
  computeContentDelta,
  computeContentDigest,
  computeFieldDelta,
  computeNodeDigest,
  DigestSum,
} from "../../../../../src/core/tree/znode/nodeDigest.ts";
import { statBytes } from "../../../../../src/core/tree/znode/statLayout.ts";
import { defaultPrepOptions } from "../../../../harness/coreHarness.ts";
import { readGoldenText } from "../../../../harness/golden.ts";
import { getGoldenDiskPath } from "../../../../harness/goldenDisk.ts";
import { recomputeDigest } from "../../../../harness/treeDump.ts";

interface DecodedTxn {
  readonly at: number;
  readonly len: number;
  readonly zxid: string;
  readonly digest?: { readonly treeDigest: string };
}

describe("computeNodeDigest", () => {
  it("matches the digest that ZooKeeper logged with each transaction", () => {
    const tree = new DataTree({ ...defaultPrepOptions, extendedTypesEnabled: true });
    const loader = new TreeLoader(tree, new Map(), true, 1 << 20, () => undefined);
    const log = new Uint8Array(readFileSync(getGoldenDiskPath("all_txns/data/version-2/log.1")));
    const rows = readGoldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"len"') && line.includes('"txn"'))
      .map((line) => JSON.parse(line) as DecodedTxn);
    expect(rows.length).to.be.greaterThan(50);
    let comparedCount = 0;
    for (const { at: offset, len, zxid, digest } of rows) {
      // Skip the record's checksum and length.
      const start = offset + 12;
      const { header } = readTxn(new JuteReader(log, start, start + len));
      expect(formatHex(header.zxid)).to.equal(zxid);
      loader.applyTxn(log, start, start + len);
      if (digest === undefined) continue;
      comparedCount++;
      expect(formatHex(tree.getDigest()), `after ${zxid}`).to.equal(digest.treeDigest);
      expect(recomputeDigest(tree), `recomputed after ${zxid}`).to.equal(tree.getDigest());
    }
    expect(comparedCount).to.be.greaterThan(50);
    expect(loader.mismatchCount).to.equal(0);
  });

  it("reports at most ten mismatches between logged digests and the tree", () => {
    const log = new Uint8Array(readFileSync(getGoldenDiskPath("all_txns/data/version-2/log.1")));
    const reports: string[] = [];
    const loader = new TreeLoader(
      new DataTree(defaultPrepOptions),
      new Map(),
      true,
      1 << 20,
      ({ message }) => {
        reports.push(message);
      },
    );
    const rows = readGoldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"txn"'));
    // Skipping the first create makes every later digest differ.
    rows.slice(2).forEach((line) => {
      const { at: offset, len } = JSON.parse(line) as DecodedTxn;
      loader.applyTxn(log, offset + 12, offset + 12 + len);
    });
    expect(loader.mismatchCount).to.be.greaterThan(10);
    expect(reports).to.have.length(10);
    expect(loader.isDigestValid).to.equal(false);
  });

  it("restores isDigestValid if a matching digest follows a mismatch", () => {
    const log = new Uint8Array(readFileSync(getGoldenDiskPath("all_txns/data/version-2/log.1")));
    const tree = new DataTree({ ...defaultPrepOptions, extendedTypesEnabled: true });
    const loader = new TreeLoader(tree, new Map(), true, 1 << 20, () => undefined);
    const rows = readGoldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"txn"') && line.includes('"treeDigest"'))
      .map((line) => JSON.parse(line) as DecodedTxn);
    const [firstRow, secondRow] = rows;
    // Corrupt the digest, which is the last field of the record.
    log[firstRow.at + 12 + firstRow.len - 1] ^= 1;
    loader.applyTxn(log, firstRow.at + 12, firstRow.at + 12 + firstRow.len);
    expect(loader.isDigestValid).to.equal(false);
    loader.applyTxn(log, secondRow.at + 12, secondRow.at + 12 + secondRow.len);
    expect([loader.isDigestValid, loader.mismatchCount]).to.deep.equal([true, 1]);
  });

  it("ignores the wrong digest in a mid-transaction ZooKeeper snapshot if the next digest matches", () => {
    const log = new Uint8Array(readFileSync(getGoldenDiskPath("all_txns/data/version-2/log.1")));
    const rows = readGoldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"txn"') && line.includes('"treeDigest"'))
      .map((line) => JSON.parse(line) as DecodedTxn);
    const reports: unknown[] = [];
    const tree = new DataTree({ ...defaultPrepOptions, extendedTypesEnabled: true });
    const loader = new TreeLoader(tree, new Map(), true, 1 << 20, ({ details }) =>
      reports.push(details?.["zxid"]),
    );
    /**
     * Loads an empty snapshot that records a wrong digest for the `count`-th transaction, then replays the
     * first `count + extraCount` transactions.
     */
    const loadAndReplay = (count: number, extraCount: number): void => {
      loader.reset();
      loader.setDigest(BigInt(rows[count - 1].zxid), 2, 1n);
      loader.finishSnapshot(0n);
      for (const { at: offset, len } of rows.slice(0, count + extraCount))
        loader.applyTxn(log, offset + 12, offset + 12 + len);
    };
    loadAndReplay(3, 0);
    expect([loader.isDigestValid, loader.mismatchCount, reports]).to.deep.equal([false, 1, []]);
    loadAndReplay(3, 1);
    loader.finishReplay();
    expect([loader.isDigestValid, loader.mismatchCount, reports]).to.deep.equal([true, 0, []]);
    loadAndReplay(3, 0);
    loader.finishReplay();
    expect([loader.isDigestValid, loader.mismatchCount, reports]).to.deep.equal([false, 1, [rows[2].zxid]]);
  });

  it("returns 0 for nodes under /zookeeper/", () => {
    const stat = new Uint8Array(60).fill(7);
    expect(computeNodeDigest("/zookeeper/x", null, stat, 0)).to.equal(0);
    expect(computeNodeDigest("/zookeeper", null, stat, 0)).to.not.equal(0);
    expect(computeNodeDigest("/zookeeperx", null, stat, 0)).to.not.equal(0);
    expect(computeNodeDigest("/", null, stat, 0)).to.equal(computeNodeDigest("", null, stat, 0));
    expect(computeNodeDigest("/a", null, stat, 0), "null data is treated as empty").to.equal(
      computeNodeDigest("/a", new Uint8Array(0), stat, 0),
    );
  });

  it("agrees with the incrementally updated digest after a stat or data change", () => {
    const offsets = Array.from({ length: statBytes / 4 }, (_, i) => i * 4);
    const statArbitrary = fc.uint8Array({ minLength: statBytes, maxLength: statBytes });
    fc.assert(
      fc.property(
        statArbitrary,
        fc.constantFrom(...offsets),
        fc.integer(),
        fc.uint8Array(),
        (stat, offset, value, data) => {
          const view = new DataView(stat.buffer);
          let digest = computeNodeDigest("/a", null, stat, 0);
          digest ^= computeFieldDelta(offset, view.getInt32(offset) ^ value);
          view.setInt32(offset, value);
          expect(digest).to.equal(computeNodeDigest("/a", null, stat, 0));
          digest ^= computeContentDelta(computeContentDigest("/a", null) ^ computeContentDigest("/a", data));
          expect(digest).to.equal(computeNodeDigest("/a", data, stat, 0));
        },
      ),
    );
  });

  it("accepts long paths", () => {
    const path = `/${"ü".repeat(3000)}`;
    const stat = new Uint8Array(60);
    expect(computeNodeDigest(path, null, stat, 0)).to.equal(computeNodeDigest(path, null, stat, 0));
    expect(computeNodeDigest(path, null, stat, 0)).to.not.equal(computeNodeDigest(`${path}x`, null, stat, 0));
  });
});

describe("DigestSum", () => {
  it("adds, subtracts and replaces with 64-bit wraparound", () => {
    const digest = fc.nat(0xffffffff);
    fc.assert(
      fc.property(fc.array(fc.tuple(digest, digest), { maxLength: 200 }), (steps) => {
        const [stepwiseSum, replacementSum] = [new DigestSum(), new DigestSum()];
        let expected = 0n;
        for (const [oldDigest, newDigest] of steps) {
          stepwiseSum.subtract(oldDigest);
          expected = BigInt.asUintN(64, expected - BigInt(oldDigest));
          expect(stepwiseSum.toBigInt()).to.equal(expected);
          stepwiseSum.add(newDigest);
          expected = BigInt.asUintN(64, expected + BigInt(newDigest));
          replacementSum.replace(oldDigest, newDigest);
          expect([stepwiseSum.toBigInt(), replacementSum.toBigInt()]).to.deep.equal([expected, expected]);
        }
      }),
    );
  });
});
