import { expect } from "chai";
import fc from "fast-check";
import { CommittedLog, type CommittedProposal } from "../../../../../src/core/storage/committedLog.ts";
import { planSync, type SyncPlanInput } from "../../../../../src/core/zab/leader/learnerSyncer.ts";

type History = Omit<SyncPlanInput, "checkedZxid"> & { readonly diskZxids: readonly bigint[] };

const emptyData = new Uint8Array(0);

/** Builds a zxid from an epoch and a counter. */
function toZxid(epoch: number, counter: number): bigint {
  return (BigInt(epoch) << 32n) + BigInt(counter);
}

function createProposals(...zxids: bigint[]): CommittedProposal[] {
  return zxids.map((zxid) => ({ zxid, data: emptyData }));
}

/**
 * Creates the history of a leader that has applied all of `zxids`. The last `inMemory` transactions are in
 * the committed log. If `disk` is false, reading the on-disk logs fails.
 */
function createHistory(
  zxids: readonly bigint[],
  {
    inMemory = zxids.length,
    disk: hasDiskLog = true,
    lastProcessed: lastProcessedZxid = zxids.at(-1) ?? 0n,
    forceSnapshot = false,
  } = {},
): History {
  const committedLog = new CommittedLog();
  for (const proposal of createProposals(...zxids.slice(zxids.length - inMemory))) committedLog.add(proposal);
  return {
    lastProcessedZxid,
    committedLog,
    forceSnapshot,
    diskZxids: hasDiskLog ? zxids : [],
  };
}

function summarizePlan(peerZxid: bigint, history: History): [string, bigint, bigint[]] {
  const { diskZxids, committedLog, lastProcessedZxid } = history;
  const checkedZxid = diskZxids.includes(peerZxid) ? (committedLog.minZxid ?? lastProcessedZxid) : null;
  const plan = planSync(peerZxid, { ...history, checkedZxid });
  const loggedZxids = diskZxids.filter((zxid) => zxid > plan.startZxid && zxid <= plan.loggedZxid);
  return [plan.kind, plan.zxid, [...loggedZxids, ...plan.proposals.map(({ zxid }) => zxid)]];
}

const epoch1Zxids = [1, 2, 3, 4, 5].map((counter) => toZxid(1, counter));

describe("planSync", () => {
  it("returns an empty DIFF if the learner is up to date", () => {
    expect(summarizePlan(toZxid(1, 5), createHistory(epoch1Zxids))).to.deep.equal(["DIFF", toZxid(1, 5), []]);
  });

  it("returns SNAP if forceSnapshotSync is set", () => {
    expect(summarizePlan(toZxid(1, 5), createHistory(epoch1Zxids, { forceSnapshot: true }))).to.deep.equal([
      "SNAP",
      toZxid(1, 5),
      [],
    ]);
  });

  it("returns a DIFF with the missing transactions from memory", () => {
    expect(summarizePlan(toZxid(1, 3), createHistory(epoch1Zxids))).to.deep.equal([
      "DIFF",
      toZxid(1, 5),
      [toZxid(1, 4), toZxid(1, 5)],
    ]);
    expect(summarizePlan(toZxid(1, 1), createHistory(epoch1Zxids))).to.deep.equal([
      "DIFF",
      toZxid(1, 5),
      epoch1Zxids.slice(1),
    ]);
  });

  it("returns TRUNC to the leader's last zxid if the learner is ahead", () => {
    expect(summarizePlan(toZxid(1, 7), createHistory(epoch1Zxids))).to.deep.equal([
      "TRUNC",
      toZxid(1, 5),
      [],
    ]);
  });

  it("returns SNAP instead of TRUNC if the truncation would cross an epoch boundary", () => {
    const twoEpochZxids = [...epoch1Zxids, toZxid(2, 1), toZxid(2, 2)];
    // The learner's transaction 6 of epoch 1 was never committed, and the leader's next transaction belongs
    // to epoch 2.
    expect(summarizePlan(toZxid(1, 6), createHistory(twoEpochZxids))).to.deep.equal([
      "SNAP",
      toZxid(2, 2),
      [],
    ]);
    const sparseLog = new CommittedLog();
    for (const proposal of createProposals(toZxid(1, 1), toZxid(2, 1))) sparseLog.add(proposal);
    const history = { ...createHistory([toZxid(1, 1), toZxid(2, 1)]), committedLog: sparseLog };
    expect(summarizePlan(toZxid(2, 3), history)).to.deep.equal(["TRUNC", toZxid(2, 1), []]);
  });

  it("returns a DIFF if the learner is at the start of a known epoch", () => {
    const twoEpochZxids = [...epoch1Zxids, toZxid(2, 1), toZxid(2, 2)];
    expect(summarizePlan(toZxid(2, 0), createHistory(twoEpochZxids))).to.deep.equal([
      "DIFF",
      toZxid(2, 2),
      [toZxid(2, 1), toZxid(2, 2)],
    ]);
    expect(summarizePlan(toZxid(3, 0), createHistory(twoEpochZxids))).to.deep.equal([
      "SNAP",
      toZxid(2, 2),
      [],
    ]);
  });

  it("combines transactions from disk and memory in one DIFF", () => {
    expect(summarizePlan(toZxid(1, 1), createHistory(epoch1Zxids, { inMemory: 2 }))).to.deep.equal([
      "DIFF",
      toZxid(1, 5),
      epoch1Zxids.slice(1),
    ]);
  });

  it("returns SNAP if the on-disk logs cannot supply the missing transactions", () => {
    expect(summarizePlan(0n, createHistory(epoch1Zxids, { inMemory: 2 }))).to.deep.equal([
      "SNAP",
      toZxid(1, 5),
      [],
    ]);
    expect(
      summarizePlan(toZxid(1, 1), createHistory(epoch1Zxids, { inMemory: 2, disk: false })),
    ).to.deep.equal(["SNAP", toZxid(1, 5), []]);
  });

  it("returns SNAP for an empty learner if the on-disk logs are unavailable", () => {
    expect(summarizePlan(0n, createHistory(epoch1Zxids, { disk: false }))).to.deep.equal([
      "SNAP",
      toZxid(1, 5),
      [],
    ]);
  });

  it("uses the tree's last zxid if the committed log is empty", () => {
    const history = createHistory([], { lastProcessed: toZxid(4, 9) });
    expect(summarizePlan(toZxid(4, 9), history)).to.deep.equal(["DIFF", toZxid(4, 9), []]);
    expect(summarizePlan(toZxid(4, 11), history)).to.deep.equal(["TRUNC", toZxid(4, 9), []]);
    expect(summarizePlan(toZxid(4, 3), history)).to.deep.equal(["SNAP", toZxid(4, 9), []]);
  });

  it("returns a plan that brings any learner up to the leader's history", () => {
    const epochSizesArbitrary = fc.array(fc.nat(5), { minLength: 1, maxLength: 4 });
    fc.assert(
      fc.property(
        epochSizesArbitrary,
        fc.nat(20),
        fc.nat(3),
        fc.nat(20),
        fc.boolean(),
        (epochSizes, prefixLength, tailLength, inMemory, hasDiskLog) => {
          const leaderZxids = epochSizes.flatMap((size, i) =>
            Array.from({ length: size }, (_, counter) => toZxid(i + 1, counter + 1)),
          );
          const prefix = leaderZxids.slice(0, prefixLength);
          const epoch = Number((prefix.at(-1) ?? toZxid(1, 0)) >> 32n);
          // The learner can have uncommitted transactions only if it has all committed transactions of its
          // last epoch.
          const epochCommitCount = epochSizes[epoch - 1] ?? 0;
          const hasWholeEpoch =
            prefix.length === leaderZxids.filter((zxid) => zxid <= toZxid(epoch, epochCommitCount)).length;
          const uncommittedZxids = hasWholeEpoch
            ? Array.from({ length: tailLength }, (_, i) => toZxid(epoch, epochCommitCount + 1 + i))
            : [];
          const learnerZxids = [...prefix, ...uncommittedZxids];
          const history = createHistory(leaderZxids, {
            inMemory: Math.min(inMemory, leaderZxids.length),
            disk: hasDiskLog,
          });
          const [kind, planZxid, sentZxids] = summarizePlan(learnerZxids.at(-1) ?? 0n, history);
          const baseZxids =
            kind === "SNAP"
              ? leaderZxids
              : learnerZxids.filter((zxid) => kind === "DIFF" || zxid <= planZxid);
          expect([...baseZxids, ...sentZxids]).to.deep.equal(leaderZxids);
          expect(planZxid).to.equal(leaderZxids.at(-1) ?? 0n);
        },
      ),
      { numRuns: 2000 },
    );
  });
});

describe("CommittedLog", () => {
  it("limits the size of large transactions, but always keeps the newest", () => {
    const log = new CommittedLog();
    const data = new Uint8Array(1_000_000);
    for (let counter = 1; counter <= 100; counter++) log.add({ zxid: toZxid(1, counter), data });
    expect([log.size, log.maxZxid]).to.deep.equal([16, toZxid(1, 100)]);
    log.add({ zxid: toZxid(1, 101), data: new Uint8Array(20_000_000) });
    expect(log.size).to.equal(1);
    log.clear();
    for (let counter = 1; counter <= 10; counter++) log.add({ zxid: toZxid(2, counter), data });
    expect(log.size).to.equal(10);
  });

  it("keeps the newest 500 transactions even if configured with a smaller limit", () => {
    const log = new CommittedLog(10);
    for (let counter = 1; counter <= 1500; counter++) log.add({ zxid: toZxid(1, counter), data: emptyData });
    expect([log.size, log.minZxid, log.maxZxid]).to.deep.equal([500, toZxid(1, 1001), toZxid(1, 1500)]);
    expect([...log].map(({ zxid }) => zxid)).to.deep.equal(
      Array.from({ length: 500 }, (_, i) => toZxid(1, 1001 + i)),
    );
  });

  it("throws on a zxid gap within an epoch", () => {
    const log = new CommittedLog();
    for (const zxid of [toZxid(1, 1), toZxid(1, 2), toZxid(1, 1), toZxid(3, 1)])
      log.add({ zxid, data: emptyData });
    expect(log.size).to.equal(3);
    expect(() => log.add({ zxid: toZxid(3, 3), data: emptyData })).to.throw(
      /gap in the committed log: 0x300000003 follows 0x300000001/,
    );
    log.clear();
    expect([log.size, log.minZxid, log.maxZxid]).to.deep.equal([0, null, null]);
  });
});
