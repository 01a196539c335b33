import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { DigestChecker, DigestRecovery } from "../../../../../src/core/zab/learner/digestMismatch.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";
import { computeDigestWithEncoding } from "../../../../harness/treeDump.ts";

/** A lightly loaded follower that resynchronizes from a snapshot whenever the digest checker requests it. */
class TestFollower {
  snapshotCount = 0;
  leaderSid = 3n;
  readonly warnings: string[] = [];
  readonly server = new CoreHarness().server;
  readonly #recovery = new DigestRecovery();
  #nowMs = 0;
  #checker = this.#createChecker();

  #createChecker(): DigestChecker {
    const report = (level: string, message: string): void =>
      void (level === "warn" && this.warnings.push(message));
    const checker = new DigestChecker({ report }, this.#recovery, () => this.#nowMs);
    checker.markTreeTrusted();
    return checker;
  }

  create(path: string): void {
    this.server.tree.create(path, null, openAcl, 0n, -1, 1n, 1n);
  }

  /** Simulates a proposal that has not been committed yet. */
  propose(): void {
    this.#checker.onProposed();
  }

  /** Applies `count` writes, adding `digestOffset(i)` to the correct digest of write `i`. */
  applyWrites(count: number, digestOffset: (i: number) => bigint, pauseMs = 1000): void {
    for (let i = 0; i < count; i++) {
      this.#nowMs += pauseMs;
      this.#checker.onProposed();
      const op = { type: OpCode.setData, record: { path: "/a/b", data: null, version: 1 } };
      const header = { clientId: 1n, cxid: 1, zxid: 1n, time: 1n, type: op.type };
      const digest = this.server.tree.getDigest() + digestOffset(i);
      if (this.#checker.check(this.server, this.leaderSid, { header, op, digest })) continue;
      this.snapshotCount++;
      this.#checker = this.#createChecker();
    }
  }
}

describe("DigestChecker", () => {
  let follower: TestFollower;
  beforeEach(() => (follower = new TestFollower()));

  it("reports no mismatch if the leader's JVM encodes paths as ASCII", () => {
    follower.create("/zürich");
    const { tree, metrics } = follower.server;
    follower.applyWrites(
      20,
      () => computeDigestWithEncoding(tree, (path) => Buffer.from(path.replace("ü", "?"))) - tree.getDigest(),
    );
    expect([follower.snapshotCount, metrics.counters.digestMismatchesCount.value]).to.deep.equal([0, 0]);
  });

  it("tolerates mismatches after a snapshot until the leader is idle for 100 ms", () => {
    follower.applyWrites(50, () => 7n, 99);
    expect(follower.snapshotCount).to.equal(0);
    follower.applyWrites(1, () => 7n, 100);
    expect(follower.snapshotCount).to.equal(1);
  });

  it("does not treat the leader as idle while a transaction is in flight", () => {
    follower.applyWrites(1, () => 7n);
    follower.applyWrites(1, () => 7n, 1);
    follower.propose();
    follower.applyWrites(50, () => 7n);
    expect(follower.snapshotCount).to.equal(0);
  });

  it("warns only once if the same mismatch persists after a snapshot", () => {
    follower.applyWrites(50, () => 7n);
    expect([follower.snapshotCount, follower.warnings.length]).to.deep.equal([1, 1]);
    expect(follower.server.metrics.counters.digestMismatchesCount.value).to.equal(50);
  });

  it("requests at most two snapshots if the mismatch keeps changing", () => {
    follower.applyWrites(50, (i) => BigInt(i + 1));
    expect([follower.snapshotCount, follower.warnings.length]).to.deep.equal([2, 1]);
  });

  it("requests another snapshot after a matching digest or a leader change", () => {
    follower.applyWrites(10, () => 7n);
    follower.applyWrites(1, () => 0n);
    follower.applyWrites(10, () => 7n);
    expect(follower.snapshotCount).to.equal(2);
    follower.leaderSid = 2n;
    follower.applyWrites(10, () => 7n);
    expect(follower.snapshotCount).to.equal(3);
  });

  it("requests only one snapshot if a non-ASCII path repeatedly causes mismatches", () => {
    for (let round = 0; round < 5; round++) {
      follower.create("/zürich");
      follower.applyWrites(10, () => BigInt(round + 1));
      follower.server.tree.delete("/zürich", 2n);
      follower.applyWrites(1, () => 0n);
    }
    expect([follower.snapshotCount, follower.warnings.length]).to.deep.equal([1, 1]);
    follower.applyWrites(1, () => 9n);
    expect(follower.snapshotCount).to.equal(2);
  });
});
