import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { applyTxn } from "../../../src/core/writes/applyTxn.ts";
import type { DecodedTxn, TxnOp } from "../../../src/core/writes/txnOp.ts";
import { DigestComparison } from "../../../src/core/zab/learner/digestComparison.ts";
import { DigestRecovery } from "../../../src/core/zab/learner/digestRecovery.ts";
import { DigestProof } from "../../../src/cli/observe/digestProof.ts";
import { explainsGap } from "../../../src/cli/observe/falseDigests.ts";
import { askDigests, compareVoters } from "../../../src/cli/observe/voterDigests.ts";
import { newTree } from "../../../src/cli/transfer/storedState.ts";
import { SeededRandom } from "../../simulation/random.ts";
import { CoreHarness } from "../../support/coreHarness.ts";

const opOf = (type: number, path = "/a/b"): TxnOp =>
  ({ type, record: type === OpCode.multi ? [] : { path } }) as TxnOp;
const create = opOf(OpCode.create);
const explained = (): boolean => true;
const unexplained = (): boolean => false;

describe("digest verification", () => {
  let proof: DigestProof;
  beforeEach(() => (proof = new DigestProof()));

  it("counts matching digests without sending a sync to the leader", () => {
    for (let i = 1; i <= 3; i++) proof.applied(BigInt(i), create, 0n, unexplained, i);
    expect([proof.compared, proof.differsAt(1e9), proof.asks(1e9)]).to.deep.equal([3, null, false]);
  });

  it("reports the first zxid of an unexplained mismatch after two seconds, under any load", () => {
    for (let ms = 0; ms < 2000; ms++) proof.applied(BigInt(7 + ms), create, 5n, unexplained, ms);
    expect([proof.differsAt(1999), proof.differsAt(2000), proof.compared]).to.deep.equal([null, 7n, 0]);
  });

  it("tolerates a single mismatch on a create, before and after the next digest matches", () => {
    proof.applied(1n, create, 5n, unexplained, 0);
    expect(proof.differsAt(60_000)).to.equal(null);
    proof.applied(2n, create, 0n, unexplained, 60_000);
    expect(proof.differsAt(1e9)).to.equal(null);
  });

  it("reports a mismatch that a member rejects, even if the next digest matches", () => {
    proof.applied(1n, opOf(OpCode.setData), 5n, explained, 0);
    proof.applied(2n, opOf(OpCode.setData), 0n, explained, 1);
    expect(proof.differsAt(2000)).to.equal(1n);
  });

  it("clears a suspected mismatch when a digest matches, because the leader may apply late", () => {
    proof.applied(1n, create, 5n, explained, 0);
    for (let i = 1; i <= 9; i++) {
      if (proof.asks(30 * i - 1)) proof.onSyncEnd(true);
      proof.applied(BigInt(1 + i), opOf(OpCode.setData), 5n, unexplained, 30 * i);
    }
    expect(proof.suspectZxid).not.to.equal(null);
    proof.applied(11n, opOf(OpCode.setData), 0n, unexplained, 300);
    expect(proof.differsAt(1e9)).to.equal(null);
  });

  it("tolerates a mispredicted digest as long as writes overtake its syncs", () => {
    proof.applied(1n, create, 5n, explained, 0);
    for (let ms = 50; ms < 600_000; ms += 50) {
      const hasAsked = proof.asks(ms);
      proof.applied(BigInt(ms), create, 5n, unexplained, ms + 1);
      if (hasAsked) proof.onSyncEnd(true);
    }
    expect(proof.differsAt(1e9)).to.equal(null);
  });

  it("does not assume that a paused leader is idle, because it may be waiting for a disk", () => {
    proof.applied(1n, create, 5n, explained, 0);
    expect(proof.asks(500)).to.equal(true);
    proof.applied(2n, create, 5n, unexplained, 9000);
    proof.onSyncEnd(true);
    proof.applied(3n, create, 5n, unexplained, 9001);
    expect(proof.differsAt(1e9)).to.equal(null);
  });

  it("stops tolerating mismatches once a sync after a pause shows that the leader is idle", () => {
    proof.begin(true);
    expect(proof.asks(0)).to.equal(true);
    proof.onSyncEnd(true);
    proof.applied(9n, create, 5n, unexplained, 10);
    expect(proof.differsAt(2010)).to.equal(9n);
  });

  it("stops tolerating mismatches after eight syncs between sequential writes", () => {
    proof.begin(false);
    let count = 0;
    for (let ms = 0; proof.suspectZxid === null; ms += 30) {
      proof.applied(BigInt(++count), create, 5n, unexplained, ms);
      if (proof.asks(ms + 1)) proof.onSyncEnd(true);
    }
    expect(count).to.equal(9);
  });

  it("tolerates a new misprediction after an idle period, but not a repeated one", () => {
    for (const [i, gap] of [5n, 6n, 7n, 7n].entries()) {
      expect(proof.suspectZxid).to.equal(null);
      proof.applied(BigInt(i + 1), create, gap, explained, i * 1000);
      if (proof.asks(i * 1000 + 500)) proof.onSyncEnd(true);
    }
    expect(proof.suspectZxid).to.equal(4n);
  });
});

describe("an observer and a member that follow the same leader", () => {
  const types = [OpCode.setData, OpCode.setACL, OpCode.delete, OpCode.create, OpCode.multi, OpCode.error];

  /** Feeds the same random transactions and pauses to both, and returns which of them rejected a digest. */
  function follow(seed: number, { server }: CoreHarness): string {
    const random = new SeededRandom(seed);
    const pick = <T>(values: readonly T[]): T => values[random.below(values.length)];
    let nowMs = 0;
    const member = new DigestComparison({ report: () => undefined }, new DigestRecovery(), () => nowMs);
    const observer = new DigestProof();
    member.trustTree();
    observer.begin(false);
    let isMemberRejecting = false;
    let isObserverRejecting = false;
    for (let zxid = 1n; zxid <= 12n; zxid++) {
      const op = opOf(pick(types), pick(["/", "/a", "/a/b"]));
      const gap = random.chance(0.1) ? null : pick([0n, 0n, 0n, 5n, 6n]);
      const digest = gap === null ? null : server.tree.digest() + gap;
      const header = { clientId: 1n, cxid: 1, zxid, time: 1n, type: op.type };
      member.proposed();
      if (!member.applied(server, 3n, { header, op, digest })) isMemberRejecting = true;
      observer.applied(zxid, op, gap, () => random.chance(0.8), nowMs);
      nowMs += pick([1, 30, 300]);
      if (observer.asks(nowMs)) observer.onSyncEnd(true);
      if (observer.differsAt(nowMs) !== null) isObserverRejecting = true;
    }
    isObserverRejecting ||= observer.differsAt(Infinity) !== null;
    return `${isMemberRejecting ? "member" : ""}+${isObserverRejecting ? "observer" : ""}`;
  }

  it("never reach a state in which only the member rejects a digest", () => {
    const harness = new CoreHarness();
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 5000; seed++) {
      const outcome = follow(seed, harness);
      expect(outcome, `seed ${seed}`).not.to.equal("member+");
      outcomes.add(outcome);
    }
    expect([...outcomes]).to.have.members(["+", "+observer", "member+observer"]);
  });
});

describe("incorrect digests from ZooKeeper's leader", () => {
  const header = { clientId: 0x1000abcn, cxid: 1, zxid: 0x100000005n, time: 1000n };
  const acl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
  const record = (path: string, byte = 1) => ({ path, data: Uint8Array.of(byte), acl, parentCVersion: -1 });
  const plain = (path: string, byte = 1): TxnOp => ({
    type: OpCode.create,
    record: { ...record(path, byte), ephemeral: false },
  });
  const container = (path: string): TxnOp => ({ type: OpCode.createContainer, record: record(path) });
  const multi = (...ops: TxnOp[]): TxnOp => ({ type: OpCode.multi, record: ops }) as TxnOp;

  /**
   * Returns whether the mismatch is tolerated when the leader logs `logged` but sends the digest of
   * `predicted`.
   */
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

  it("are tolerated if they assume a different ephemeral owner, including in a multi", () => {
    expect(isExcused(plain("/a"), container("/a"))).to.equal(true);
    expect(isExcused(container("/a"), plain("/a"))).to.equal(true);
    const logged = multi(plain("/a"), plain("/b"), container("/c"));
    expect(isExcused(logged, multi(container("/a"), plain("/b"), plain("/c")))).to.equal(true);
  });

  it("are tolerated for a rejected multi", () => {
    expect(isExcused({ type: OpCode.error, record: { err: -114 } }, plain("/a"))).to.equal(true);
  });

  it("are tolerated when the cversion wraps around", () => {
    const explains = (parentCVersion: number): boolean => {
      const op: TxnOp = { type: OpCode.createContainer, record: { ...record("/a/b"), parentCVersion } };
      return explainsGap(newTree(), { header: { ...header, type: op.type }, op, digest: 1n }, 5n);
    };
    expect([explains(-(2 ** 31)), explains(1)]).to.deep.equal([true, false]);
  });

  it("are not tolerated if the data differs", () => {
    expect(isExcused(plain("/a", 1), plain("/a", 2))).to.equal(false);
    expect(isExcused(multi(plain("/a"), plain("/b", 1)), multi(plain("/a"), plain("/b", 2)))).to.equal(false);
  });
});

describe("voter digests", () => {
  const history = (id: number, ...digests: bigint[]) => ({
    id,
    digests: new Map(digests.map((digest, i) => [BigInt(128 * (i + 1)), digest])),
  });

  it("are compared at the newest transaction that all voters have", () => {
    const found = compareVoters([history(3, 1n, 9n, 9n), history(1, 1n, 2n), history(2, 7n, 2n, 3n)]);
    expect(found?.zxid).to.equal(256n);
    expect([...(found?.idsByDigest.values() ?? [])]).to.deep.equal([[1, 2], [3]]);
  });

  it("are not compared if only one voter responds, even under two addresses", async () => {
    expect(compareVoters([history(1, 1n), history(1, 1n)])).to.equal(null);
    expect(await askDigests("no URL", [])).to.equal(null);
  });
});
