import { readFileSync } from "node:fs";
import { expect } from "chai";
import fc from "fast-check";
import { formatHex } from "../../../../protocol/longs.ts";
import { TreeLoader } from "../../../../src/core/server/upkeep/treeLoader.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { effectOfContent, effectOfField } from "../../../../src/core/znode/digestEffects.ts";
import { contentDigest, DigestSum, nodeDigest } from "../../../../src/core/znode/nodeDigest.ts";
import { statBytes } from "../../../../src/core/znode/statLayout.ts";
import { readTxn } from "../../../../src/core/writes/txnOp.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { plainPrep } from "../../../support/coreHarness.ts";
import { goldenText } from "../../../support/golden.ts";
import { goldenDiskPath } from "../../../support/goldenDisk.ts";
import { digestFromScratch } from "../../../support/treeDump.ts";

interface DecodedTxn {
  readonly at: number;
  readonly len: number;
  readonly zxid: string;
  readonly digest?: { readonly treeDigest: string };
}

describe("nodeDigest", () => {
  it("matches the digests that ZooKeeper logged, record by record", () => {
    const tree = new DataTree({ ...plainPrep, extendedTypesEnabled: true });
    const loader = new TreeLoader(tree, new Map(), true, 1 << 20, () => undefined);
    const log = new Uint8Array(readFileSync(goldenDiskPath("all_txns/data/version-2/log.1")));
    const rows = goldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"len"') && line.includes('"txn"'))
      .map((line) => JSON.parse(line) as DecodedTxn);
    expect(rows.length).to.be.greaterThan(50);
    let compared = 0;
    for (const { at, len, zxid, digest } of rows) {
      // Skip the record's checksum and length.
      const start = at + 12;
      const { header } = readTxn(new JuteReader(log, start, start + len));
      expect(formatHex(header.zxid)).to.equal(zxid);
      loader.txn(log, start, start + len);
      if (digest === undefined) continue;
      compared++;
      expect(formatHex(tree.digest()), `after ${zxid}`).to.equal(digest.treeDigest);
      expect(digestFromScratch(tree), `made anew after ${zxid}`).to.equal(tree.digest());
    }
    expect(compared).to.be.greaterThan(50);
    expect(loader.mismatchCount).to.equal(0);
  });

  it("reports at most ten mismatches between logged digests and the tree", () => {
    const log = new Uint8Array(readFileSync(goldenDiskPath("all_txns/data/version-2/log.1")));
    const reports: string[] = [];
    const loader = new TreeLoader(new DataTree(plainPrep), new Map(), true, 1 << 20, ({ message }) => {
      reports.push(message);
    });
    const rows = goldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"txn"'));
    // Skipping the first create makes every later digest differ.
    rows.slice(2).forEach((line) => {
      const { at, len } = JSON.parse(line) as DecodedTxn;
      loader.txn(log, at + 12, at + 12 + len);
    });
    expect(loader.mismatchCount).to.be.greaterThan(10);
    expect(reports).to.have.length(10);
    expect(loader.fitsDigest).to.equal(false);
  });

  it("ignores a wrong digest in the log if the next one matches the tree", () => {
    const log = new Uint8Array(readFileSync(goldenDiskPath("all_txns/data/version-2/log.1")));
    const tree = new DataTree({ ...plainPrep, extendedTypesEnabled: true });
    const loader = new TreeLoader(tree, new Map(), true, 1 << 20, () => undefined);
    const rows = goldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"txn"') && line.includes('"treeDigest"'))
      .map((line) => JSON.parse(line) as DecodedTxn);
    const [first, second] = rows;
    // The digest is the last field of a record.
    log[first.at + 12 + first.len - 1] ^= 1;
    loader.txn(log, first.at + 12, first.at + 12 + first.len);
    expect(loader.fitsDigest).to.equal(false);
    loader.txn(log, second.at + 12, second.at + 12 + second.len);
    expect([loader.fitsDigest, loader.mismatchCount]).to.deep.equal([true, 1]);
  });

  it("ignores the wrong digest in a mid-transaction ZooKeeper snapshot if the next digest matches", () => {
    const log = new Uint8Array(readFileSync(goldenDiskPath("all_txns/data/version-2/log.1")));
    const rows = goldenText("disk/all_txns/decoded.jsonl")
      .split("\n")
      .filter((line) => line.includes('"txn"') && line.includes('"treeDigest"'))
      .map((line) => JSON.parse(line) as DecodedTxn);
    const reports: unknown[] = [];
    const tree = new DataTree({ ...plainPrep, extendedTypesEnabled: true });
    const loader = new TreeLoader(tree, new Map(), true, 1 << 20, ({ details }) =>
      reports.push(details?.["zxid"]),
    );
    /**
     * Loads an empty snapshot with a wrong digest, recorded for the last of the `count` transactions that
     * follow it. Then replays `count + further` transactions.
     */
    const load = (count: number, further: number): void => {
      loader.reset();
      loader.digest(BigInt(rows[count - 1].zxid), 2, 1n);
      loader.snapshotLoaded(0n);
      for (const { at, len } of rows.slice(0, count + further)) loader.txn(log, at + 12, at + 12 + len);
    };
    load(3, 0);
    expect([loader.fitsDigest, loader.mismatchCount, reports]).to.deep.equal([false, 1, []]);
    load(3, 1);
    loader.logsReplayed();
    expect([loader.fitsDigest, loader.mismatchCount, reports]).to.deep.equal([true, 0, []]);
    load(3, 0);
    loader.logsReplayed();
    expect([loader.fitsDigest, loader.mismatchCount, reports]).to.deep.equal([false, 1, [rows[2].zxid]]);
  });

  it("is 0 under /zookeeper/, and the same for / and the empty path", () => {
    const stat = new Uint8Array(60).fill(7);
    expect(nodeDigest("/zookeeper/x", null, stat, 0)).to.equal(0);
    expect(nodeDigest("/zookeeper", null, stat, 0)).to.not.equal(0);
    expect(nodeDigest("/zookeeperx", null, stat, 0)).to.not.equal(0);
    expect(nodeDigest("/", null, stat, 0)).to.equal(nodeDigest("", null, stat, 0));
    expect(nodeDigest("/a", null, stat, 0), "null is empty").to.equal(
      nodeDigest("/a", new Uint8Array(0), stat, 0),
    );
  });

  it("changes with every field of the stat, and with the data", () => {
    const offsets = Array.from({ length: statBytes / 4 }, (_, i) => i * 4);
    const anyStat = fc.uint8Array({ minLength: statBytes, maxLength: statBytes });
    fc.assert(
      fc.property(
        anyStat,
        fc.constantFrom(...offsets),
        fc.integer(),
        fc.uint8Array(),
        (stat, at, value, data) => {
          const view = new DataView(stat.buffer);
          let digest = nodeDigest("/a", null, stat, 0);
          digest ^= effectOfField(at, view.getInt32(at) ^ value);
          view.setInt32(at, value);
          expect(digest).to.equal(nodeDigest("/a", null, stat, 0));
          digest ^= effectOfContent(contentDigest("/a", null) ^ contentDigest("/a", data));
          expect(digest).to.equal(nodeDigest("/a", data, stat, 0));
        },
      ),
    );
  });

  it("accepts long paths", () => {
    const path = `/${"ü".repeat(3000)}`;
    const stat = new Uint8Array(60);
    expect(nodeDigest(path, null, stat, 0)).to.equal(nodeDigest(path, null, stat, 0));
    expect(nodeDigest(path, null, stat, 0)).to.not.equal(nodeDigest(`${path}x`, null, stat, 0));
  });
});

describe("DigestSum", () => {
  it("adds, subtracts and replaces with 64-bit wraparound", () => {
    const digest = fc.nat(0xffffffff);
    fc.assert(
      fc.property(fc.array(fc.tuple(digest, digest), { maxLength: 200 }), (steps) => {
        const [inTwoSteps, inOne] = [new DigestSum(), new DigestSum()];
        let expected = 0n;
        for (const [before, after] of steps) {
          inTwoSteps.subtract(before);
          expected = BigInt.asUintN(64, expected - BigInt(before));
          expect(inTwoSteps.toBigInt()).to.equal(expected);
          inTwoSteps.add(after);
          expected = BigInt.asUintN(64, expected + BigInt(after));
          inOne.replace(before, after);
          expect([inTwoSteps.toBigInt(), inOne.toBigInt()]).to.deep.equal([expected, expected]);
        }
      }),
    );
  });
});
