import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { DigestComparison } from "../../../../../src/core/zab/learner/digestComparison.ts";
import { DigestRecovery } from "../../../../../src/core/zab/learner/digestRecovery.ts";
import { openAcl } from "../../../../support/coreClient.ts";
import { CoreHarness } from "../../../../support/coreHarness.ts";
import { digestInCharset } from "../../../../support/treeDump.ts";

/**
 * A follower under light load that rejoins its leader with a snapshot whenever the comparison requests one.
 */
class Follower {
  snapshots = 0;
  leader = 3n;
  readonly warnings: string[] = [];
  readonly server = new CoreHarness().server;
  readonly #recovery = new DigestRecovery();
  #nowMs = 0;
  #comparison = this.#join();

  #join(): DigestComparison {
    const report = (level: string, text: string): void => void (level === "warn" && this.warnings.push(text));
    const comparison = new DigestComparison({ report }, this.#recovery, () => this.#nowMs);
    comparison.trustTree();
    return comparison;
  }

  create(path: string): void {
    this.server.tree.create(path, null, openAcl, 0n, -1, 1n, 1n);
  }

  /** Leaves a transaction in flight. */
  propose(): void {
    this.#comparison.proposed();
  }

  /** Applies writes whose digests are too large by `gap`. */
  follow(count: number, gap: (i: number) => bigint, pauseMs = 1000): void {
    for (let i = 0; i < count; i++) {
      this.#nowMs += pauseMs;
      this.#comparison.proposed();
      const op = { type: OpCode.setData, record: { path: "/a/b", data: null, version: 1 } };
      const header = { clientId: 1n, cxid: 1, zxid: 1n, time: 1n, type: op.type };
      const digest = this.server.tree.digest() + gap(i);
      if (this.#comparison.applied(this.server, this.leader, { header, op, digest })) continue;
      this.snapshots++;
      this.#comparison = this.#join();
    }
  }
}

describe("DigestComparison", () => {
  let follower: Follower;
  beforeEach(() => (follower = new Follower()));

  it("reports no mismatch for a leader whose JVM has no locale", () => {
    follower.create("/zürich");
    const { tree, metrics } = follower.server;
    follower.follow(
      20,
      () => digestInCharset(tree, (path) => Buffer.from(path.replace("ü", "?"))) - tree.digest(),
    );
    expect([follower.snapshots, metrics.counters.digestMismatchesCount.value]).to.deep.equal([0, 0]);
  });

  it("trusts a snapshot until no transaction has been in flight for 100 ms", () => {
    follower.follow(50, () => 7n, 99);
    expect(follower.snapshots).to.equal(0);
    follower.follow(1, () => 7n, 100);
    expect(follower.snapshots).to.equal(1);
  });

  it("does not treat the leader as idle while a transaction is in flight", () => {
    follower.follow(1, () => 7n);
    follower.follow(1, () => 7n, 1);
    follower.propose();
    follower.follow(50, () => 7n);
    expect(follower.snapshots).to.equal(0);
  });

  it("warns once and keeps counting if the same mismatch persists after a snapshot", () => {
    follower.follow(50, () => 7n);
    expect([follower.snapshots, follower.warnings.length]).to.deep.equal([1, 1]);
    expect(follower.server.metrics.counters.digestMismatchesCount.value).to.equal(50);
  });

  it("requests at most two snapshots if the mismatch keeps changing", () => {
    follower.follow(50, (i) => BigInt(i + 1));
    expect([follower.snapshots, follower.warnings.length]).to.deep.equal([2, 1]);
  });

  it("repairs the tree again after a matching digest or a leader change", () => {
    follower.follow(10, () => 7n);
    follower.follow(1, () => 0n);
    follower.follow(10, () => 7n);
    expect(follower.snapshots).to.equal(2);
    follower.leader = 2n;
    follower.follow(10, () => 7n);
    expect(follower.snapshots).to.equal(3);
  });

  it("repairs only once for a recurring path in an unknown charset, but still checks ASCII trees", () => {
    for (let round = 0; round < 5; round++) {
      follower.create("/zürich");
      follower.follow(10, () => BigInt(round + 1));
      follower.server.tree.delete("/zürich", 2n);
      follower.follow(1, () => 0n);
    }
    expect([follower.snapshots, follower.warnings.length]).to.deep.equal([1, 1]);
    follower.follow(1, () => 9n);
    expect(follower.snapshots).to.equal(2);
  });
});
