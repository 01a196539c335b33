import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { applyTxn } from "../../../src/core/writes/applyTxn.ts";
import type { DecodedTxn, TxnOp } from "../../../src/core/writes/txnOp.ts";
import { DigestProof } from "../../../src/tools/observe/digestProof.ts";
import { explainsGap } from "../../../src/tools/observe/falseDigests.ts";
import { askDigests, compareVoters } from "../../../src/tools/observe/voterDigests.ts";
import { newTree } from "../../../src/tools/transfer/storedState.ts";

const explained = (): boolean => true;
const unexplained = (): boolean => false;

describe("the proof by digests", () => {
  let proof: DigestProof;
  beforeEach(() => (proof = new DigestProof()));

  it("counts the digests that fit, and asks the leader nothing", () => {
    for (let i = 1; i <= 3; i++) proof.applied(BigInt(i), 0n, unexplained, i);
    expect([proof.compared, proof.differsAt(1e9), proof.asks(1e9)]).to.deep.equal([3, null, false]);
  });

  it("tells a mismatch without an excuse after two seconds, under any load, with its first zxid", () => {
    for (let ms = 0; ms < 2000; ms++) proof.applied(BigInt(7 + ms), 5n, unexplained, ms);
    expect([proof.differsAt(1999), proof.differsAt(2000), proof.compared]).to.deep.equal([null, 7n, 0]);
  });

  it("takes one odd digest for no difference, before and after the next one fits", () => {
    proof.applied(1n, 5n, unexplained, 0);
    expect(proof.differsAt(60_000)).to.equal(null);
    proof.applied(2n, 0n, unexplained, 60_000);
    expect(proof.differsAt(1e9)).to.equal(null);
  });

  it("excuses a false prediction for as long as writes overtake its syncs", () => {
    proof.applied(1n, 5n, explained, 0);
    for (let ms = 50; ms < 600_000; ms += 50) {
      const hasAsked = proof.asks(ms);
      proof.applied(BigInt(ms), 5n, unexplained, ms + 1);
      if (hasAsked) proof.answered();
    }
    expect(proof.differsAt(1e9)).to.equal(null);
  });

  it("does not take a pause for a rest, because the leader may be waiting for a disk", () => {
    proof.applied(1n, 5n, explained, 0);
    expect(proof.asks(500)).to.equal(true);
    proof.applied(2n, 5n, unexplained, 9000);
    proof.answered();
    proof.applied(3n, 5n, unexplained, 9001);
    expect(proof.differsAt(1e9)).to.equal(null);
  });

  it("ends the excuse when a sync after a pause shows that the leader rests", () => {
    proof.begin(true);
    expect(proof.asks(0)).to.equal(true);
    proof.answered();
    proof.applied(9n, 5n, unexplained, 10);
    expect(proof.differsAt(2010)).to.equal(9n);
  });

  it("ends the excuse under writes that wait for each other, after eight rests", () => {
    proof.begin(false);
    let count = 0;
    for (let ms = 0; proof.suspectZxid === null; ms += 30) {
      proof.applied(BigInt(++count), 5n, unexplained, ms);
      if (proof.asks(ms + 1)) proof.answered();
    }
    expect(count).to.equal(9);
  });

  it("excuses a new false prediction after a rest, but not the old gap", () => {
    for (const [i, gap] of [5n, 6n, 7n, 7n].entries()) {
      expect(proof.suspectZxid).to.equal(null);
      proof.applied(BigInt(i + 1), gap, explained, i * 1000);
      if (proof.asks(i * 1000 + 500)) proof.answered();
    }
    expect(proof.suspectZxid).to.equal(4n);
  });
});

describe("the false digests of Apache's leader", () => {
  const header = { clientId: 0x1000abcn, cxid: 1, zxid: 0x100000005n, time: 1000n };
  const acl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
  const record = (path: string, byte = 1) => ({ path, data: Uint8Array.of(byte), acl, parentCVersion: -1 });
  const plain = (path: string, byte = 1): TxnOp => ({
    type: OpCode.create,
    record: { ...record(path, byte), ephemeral: false },
  });
  const container = (path: string): TxnOp => ({ type: OpCode.createContainer, record: record(path) });
  const multi = (...ops: TxnOp[]): TxnOp => ({ type: OpCode.multi, record: ops }) as TxnOp;

  /** Whether it is excused that the leader has the digest of `predicted` for `logged`. */
  function isExcused(logged: TxnOp, predicted: TxnOp): boolean {
    const [own, leaders] = [logged, predicted].map((op) => {
      const tree = newTree();
      applyTxn(tree, header, op, null);
      return tree;
    });
    const gap = BigInt.asUintN(64, leaders.digest() - own.digest());
    expect(gap).not.to.equal(0n);
    const txn: DecodedTxn = {
      header: { ...header, type: logged.type },
      op: logged,
      digest: leaders.digest(),
    };
    return explainsGap(own, txn, gap);
  }

  it("are those of another owner, also in a multi", () => {
    expect(isExcused(plain("/a"), container("/a"))).to.equal(true);
    expect(isExcused(container("/a"), plain("/a"))).to.equal(true);
    const logged = multi(plain("/a"), plain("/b"), container("/c"));
    expect(isExcused(logged, multi(container("/a"), plain("/b"), plain("/c")))).to.equal(true);
  });

  it("are those of a refused multi", () => {
    expect(isExcused({ type: OpCode.error, record: { err: -114 } }, plain("/a"))).to.equal(true);
  });

  it("are those of a list of the root while the root itself is set, and of a cversion that wraps", () => {
    const txn = (op: TxnOp): DecodedTxn => ({ header: { ...header, type: op.type }, op, digest: 1n });
    const explains = (op: TxnOp, isRootSet: boolean): boolean =>
      explainsGap(newTree(), txn(op), 5n, isRootSet);
    expect([
      explains(plain("/a"), true),
      explains(plain("/a"), false),
      explains(plain("/a/b"), true),
    ]).to.deep.equal([true, false, false]);
    const wrapped = { ...record("/a/b"), parentCVersion: -(2 ** 31) };
    expect(explains({ type: OpCode.createContainer, record: wrapped }, false)).to.equal(true);
  });

  it("are not those of another byte", () => {
    expect(isExcused(plain("/a", 1), plain("/a", 2))).to.equal(false);
    expect(isExcused(multi(plain("/a"), plain("/b", 1)), multi(plain("/a"), plain("/b", 2)))).to.equal(false);
  });
});

describe("the digests of the voters", () => {
  const history = (id: number, ...digests: bigint[]) => ({
    id,
    digests: new Map(digests.map((digest, i) => [BigInt(128 * (i + 1)), digest])),
  });

  it("are compared at the newest transaction that all have", () => {
    const found = compareVoters([history(3, 1n, 9n, 9n), history(1, 1n, 2n), history(2, 7n, 2n, 3n)]);
    expect(found?.zxid).to.equal(256n);
    expect([...(found?.idsByDigest.values() ?? [])]).to.deep.equal([[1, 2], [3]]);
  });

  it("say nothing if one voter answers, also under two names", async () => {
    expect(compareVoters([history(1, 1n), history(1, 1n)])).to.equal(null);
    expect(await askDigests("no URL", [])).to.equal(null);
  });
});
