import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { compareVoters, fetchDigestHistory } from "../../../src/cli/observe/compareVoters.ts";
import { DigestVerifier, isKnownMisprediction } from "../../../src/cli/observe/digestVerifier.ts";
import { createTree } from "../../../src/cli/storedData/snapshotLoader.ts";
import { applyTxn } from "../../../src/core/requests/writes/applyTxn.ts";
import type { DecodedTxn, TxnOp } from "../../../src/core/requests/writes/txnOp.ts";
import { DigestChecker, DigestRecovery } from "../../../src/core/zab/learner/digestMismatch.ts";
import { CoreHarness } from "../../harness/coreHarness.ts";
import { SeededRandom } from "../../simulation/random.ts";

const createOp = (type: number, path = "/a/b"): TxnOp =>
  ({ type, record: type === OpCode.multi ? [] : { path } }) as TxnOp;
const znodeCreateOp = createOp(OpCode.create);
const isAlwaysExplained = (): boolean => true;
const isNeverExplained = (): boolean => false;

describe("DigestVerifier", () => {
  let verifier: DigestVerifier;
  beforeEach(() => (verifier = new DigestVerifier()));

  it("counts matching digests without sending a sync to the leader", () => {
    for (let i = 1; i <= 3; i++) verifier.onApplied(BigInt(i), znodeCreateOp, 0n, isNeverExplained, i);
    expect([verifier.matchCount, verifier.getDivergedZxid(1e9), verifier.tryStartSync(1e9)]).to.deep.equal([
      3,
      null,
      false,
    ]);
  });

  it("reports the first zxid of an unexplained mismatch after two seconds of continuous writes", () => {
    for (let timeMs = 0; timeMs < 2000; timeMs++)
      verifier.onApplied(BigInt(7 + timeMs), znodeCreateOp, 5n, isNeverExplained, timeMs);
    expect([
      verifier.getDivergedZxid(1999),
      verifier.getDivergedZxid(2000),
      verifier.matchCount,
    ]).to.deep.equal([null, 7n, 0]);
  });

  it("tolerates an isolated digest mismatch on a create", () => {
    verifier.onApplied(1n, znodeCreateOp, 5n, isNeverExplained, 0);
    expect(verifier.getDivergedZxid(60_000)).to.equal(null);
    verifier.onApplied(2n, znodeCreateOp, 0n, isNeverExplained, 60_000);
    expect(verifier.getDivergedZxid(1e9)).to.equal(null);
  });

  it("reports a mismatch that DigestChecker would reject, even if the next digest matches", () => {
    verifier.onApplied(1n, createOp(OpCode.setData), 5n, isAlwaysExplained, 0);
    verifier.onApplied(2n, createOp(OpCode.setData), 0n, isAlwaysExplained, 1);
    expect(verifier.getDivergedZxid(2000)).to.equal(1n);
  });

  it("clears a suspected mismatch when a later digest matches", () => {
    verifier.onApplied(1n, znodeCreateOp, 5n, isAlwaysExplained, 0);
    for (let i = 1; i <= 9; i++) {
      if (verifier.tryStartSync(30 * i - 1)) verifier.onSyncEnd(true);
      verifier.onApplied(BigInt(1 + i), createOp(OpCode.setData), 5n, isNeverExplained, 30 * i);
    }
    expect(verifier.suspectZxid).not.to.equal(null);
    verifier.onApplied(11n, createOp(OpCode.setData), 0n, isNeverExplained, 300);
    expect(verifier.getDivergedZxid(1e9)).to.equal(null);
  });

  it("tolerates a known leader-side digest error for as long as the leader stays busy", () => {
    verifier.onApplied(1n, znodeCreateOp, 5n, isAlwaysExplained, 0);
    for (let timeMs = 50; timeMs < 600_000; timeMs += 50) {
      const didRequestSync = verifier.tryStartSync(timeMs);
      verifier.onApplied(BigInt(timeMs), znodeCreateOp, 5n, isNeverExplained, timeMs + 1);
      if (didRequestSync) verifier.onSyncEnd(true);
    }
    expect(verifier.getDivergedZxid(1e9)).to.equal(null);
  });

  it("does not treat the leader as idle if a transaction arrives during the sync", () => {
    verifier.onApplied(1n, znodeCreateOp, 5n, isAlwaysExplained, 0);
    expect(verifier.tryStartSync(500)).to.equal(true);
    verifier.onApplied(2n, znodeCreateOp, 5n, isNeverExplained, 9000);
    verifier.onSyncEnd(true);
    verifier.onApplied(3n, znodeCreateOp, 5n, isNeverExplained, 9001);
    expect(verifier.getDivergedZxid(1e9)).to.equal(null);
  });

  it("stops tolerating mismatches once a sync confirms that the leader is idle", () => {
    verifier.reset(true);
    expect(verifier.tryStartSync(0)).to.equal(true);
    verifier.onSyncEnd(true);
    verifier.onApplied(9n, znodeCreateOp, 5n, isNeverExplained, 10);
    expect(verifier.getDivergedZxid(2010)).to.equal(9n);
  });

  it("stops tolerating mismatches after eight syncs complete without a concurrent write", () => {
    verifier.reset(false);
    let txnCount = 0;
    for (let timeMs = 0; verifier.suspectZxid === null; timeMs += 30) {
      verifier.onApplied(BigInt(++txnCount), znodeCreateOp, 5n, isNeverExplained, timeMs);
      if (verifier.tryStartSync(timeMs + 1)) verifier.onSyncEnd(true);
    }
    expect(txnCount).to.equal(9);
  });

  it("flags a mismatch if the same digest delta recurs after the leader was idle", () => {
    for (const [i, digestDelta] of [5n, 6n, 7n, 7n].entries()) {
      expect(verifier.suspectZxid).to.equal(null);
      verifier.onApplied(BigInt(i + 1), znodeCreateOp, digestDelta, isAlwaysExplained, i * 1000);
      if (verifier.tryStartSync(i * 1000 + 500)) verifier.onSyncEnd(true);
    }
    expect(verifier.suspectZxid).to.equal(4n);
  });
});

describe("DigestVerifier (differential test against DigestChecker)", () => {
  const opTypes = [OpCode.setData, OpCode.setACL, OpCode.delete, OpCode.create, OpCode.multi, OpCode.error];

  /**
   * Feeds the same random transactions and pauses to a member's DigestChecker and an observer's
   * DigestVerifier. Returns which of them rejected a digest: "member+observer" (both), "member+", "+observer"
   * or "+" (neither).
   */
  function simulate(seed: number, { server }: CoreHarness): string {
    const random = new SeededRandom(seed);
    const pickRandom = <T>(values: readonly T[]): T => values[random.nextInt(values.length)];
    let nowMs = 0;
    const memberChecker = new DigestChecker({ report: () => undefined }, new DigestRecovery(), () => nowMs);
    const observerVerifier = new DigestVerifier();
    memberChecker.markTreeTrusted();
    observerVerifier.reset(false);
    let isMemberRejecting = false;
    let isObserverRejecting = false;
    for (let zxid = 1n; zxid <= 12n; zxid++) {
      const op = createOp(pickRandom(opTypes), pickRandom(["/", "/a", "/a/b"]));
      const digestDelta = random.chance(0.1) ? null : pickRandom([0n, 0n, 0n, 5n, 6n]);
      const digest = digestDelta === null ? null : server.tree.getDigest() + digestDelta;
      const header = { clientId: 1n, cxid: 1, zxid, time: 1n, type: op.type };
      memberChecker.onProposed();
      if (!memberChecker.check(server, 3n, { header, op, digest })) isMemberRejecting = true;
      observerVerifier.onApplied(zxid, op, digestDelta, () => random.chance(0.8), nowMs);
      nowMs += pickRandom([1, 30, 300]);
      if (observerVerifier.tryStartSync(nowMs)) observerVerifier.onSyncEnd(true);
      if (observerVerifier.getDivergedZxid(nowMs) !== null) isObserverRejecting = true;
    }
    isObserverRejecting ||= observerVerifier.getDivergedZxid(Infinity) !== null;
    return `${isMemberRejecting ? "member" : ""}+${isObserverRejecting ? "observer" : ""}`;
  }

  it("reports every digest mismatch that DigestChecker rejects", () => {
    const harness = new CoreHarness();
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 5000; seed++) {
      const outcome = simulate(seed, harness);
      expect(outcome, `seed ${seed}`).not.to.equal("member+");
      outcomes.add(outcome);
    }
    expect([...outcomes]).to.have.members(["+", "+observer", "member+observer"]);
  });
});

describe("isKnownMisprediction", () => {
  const header = { clientId: 0x1000abcn, cxid: 1, zxid: 0x100000005n, time: 1000n };
  const acl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
  const createRecord = (path: string, dataByte = 1) => ({
    path,
    data: Uint8Array.of(dataByte),
    acl,
    parentCVersion: -1,
  });
  const createPersistentOp = (path: string, dataByte = 1): TxnOp => ({
    type: OpCode.create,
    record: { ...createRecord(path, dataByte), ephemeral: false },
  });
  const createContainerOp = (path: string): TxnOp => ({
    type: OpCode.createContainer,
    record: createRecord(path),
  });
  const createMultiOp = (...ops: TxnOp[]): TxnOp => ({ type: OpCode.multi, record: ops }) as TxnOp;

  /**
   * Returns whether the mismatch is tolerated when the leader logs `loggedOp` but sends the digest of
   * `predictedOp`.
   */
  function isTolerated(loggedOp: TxnOp, predictedOp: TxnOp): boolean {
    const [localTree, leaderTree] = [loggedOp, predictedOp].map((op) => {
      const tree = createTree();
      applyTxn(tree, header, op, null);
      return tree;
    });
    const digestDelta = BigInt.asUintN(64, leaderTree.getDigest() - localTree.getDigest());
    expect(digestDelta).not.to.equal(0n);
    const txn: DecodedTxn = {
      header: { ...header, type: loggedOp.type },
      op: loggedOp,
      digest: leaderTree.getDigest(),
    };
    return isKnownMisprediction(localTree, txn, digestDelta);
  }

  it("recognizes a digest that the leader computed with the wrong ephemeralOwner", () => {
    expect(isTolerated(createPersistentOp("/a"), createContainerOp("/a"))).to.equal(true);
    expect(isTolerated(createContainerOp("/a"), createPersistentOp("/a"))).to.equal(true);
    const loggedOp = createMultiOp(
      createPersistentOp("/a"),
      createPersistentOp("/b"),
      createContainerOp("/c"),
    );
    expect(
      isTolerated(
        loggedOp,
        createMultiOp(createContainerOp("/a"), createPersistentOp("/b"), createPersistentOp("/c")),
      ),
    ).to.equal(true);
  });

  it("recognizes an incorrect digest for a failed multi", () => {
    expect(isTolerated({ type: OpCode.error, record: { err: -114 } }, createPersistentOp("/a"))).to.equal(
      true,
    );
  });

  it("recognizes an incorrect digest caused by cversion overflow", () => {
    const isExplained = (parentCVersion: number): boolean => {
      const op: TxnOp = { type: OpCode.createContainer, record: { ...createRecord("/a/b"), parentCVersion } };
      return isKnownMisprediction(createTree(), { header: { ...header, type: op.type }, op, digest: 1n }, 5n);
    };
    expect([isExplained(-(2 ** 31)), isExplained(1)]).to.deep.equal([true, false]);
  });

  it("returns false if the znode data differs", () => {
    expect(isTolerated(createPersistentOp("/a", 1), createPersistentOp("/a", 2))).to.equal(false);
    expect(
      isTolerated(
        createMultiOp(createPersistentOp("/a"), createPersistentOp("/b", 1)),
        createMultiOp(createPersistentOp("/a"), createPersistentOp("/b", 2)),
      ),
    ).to.equal(false);
  });
});

describe("voter digest comparison", () => {
  const createHistory = (id: number, ...digests: bigint[]) => ({
    id,
    digests: new Map(digests.map((digest, i) => [BigInt(128 * (i + 1)), digest])),
  });

  it("compares digests at the highest zxid common to all voters", () => {
    const comparison = compareVoters([
      createHistory(3, 1n, 9n, 9n),
      createHistory(1, 1n, 2n),
      createHistory(2, 7n, 2n, 3n),
    ]);
    expect(comparison?.zxid).to.equal(256n);
    expect([...(comparison?.idsByDigest.values() ?? [])]).to.deep.equal([[1, 2], [3]]);
  });

  it("skips the comparison if all responses come from the same voter", async () => {
    expect(compareVoters([createHistory(1, 1n), createHistory(1, 1n)])).to.equal(null);
    expect(await fetchDigestHistory("no URL", [])).to.equal(null);
  });
});
