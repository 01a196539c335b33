import { expect } from "chai";
import fc from "fast-check";
import { CommittedLog, type CommittedProposal } from "../../../../../src/core/storage/committedLog.ts";
import { planSync, type LeaderHistory } from "../../../../../src/core/zab/sync/syncPlan.ts";

const nothing = new Uint8Array(0);

/** Builds a zxid from an epoch and a counter. */
function at(epoch: number, counter: number): bigint {
  return (BigInt(epoch) << 32n) + BigInt(counter);
}

function proposals(...zxids: bigint[]): CommittedProposal[] {
  return zxids.map((zxid) => ({ zxid, data: nothing }));
}

/**
 * Creates the history of a leader that has applied all of `zxids`. The last `inMemory` of them are in memory,
 * and `disk` controls whether they can be read from disk.
 */
function leader(
  zxids: readonly bigint[],
  { inMemory = zxids.length, disk = true, lastProcessed = zxids.at(-1) ?? 0n, forceSnapshot = false } = {},
): LeaderHistory {
  const committedLog = new CommittedLog();
  for (const proposal of proposals(...zxids.slice(zxids.length - inMemory))) committedLog.add(proposal);
  return {
    lastProcessedZxid: lastProcessed,
    committedLog,
    forceSnapshot,
    fromDisk: (zxid) => {
      const first = zxids.findLastIndex((one) => one <= zxid);
      return !disk || first < 0 ? null : proposals(...zxids.slice(first));
    },
  };
}

function told(peerZxid: bigint, history: LeaderHistory): [string, bigint, bigint[]] {
  const { kind, zxid, proposals: sent } = planSync(peerZxid, history);
  return [kind, zxid, sent.map((proposal) => proposal.zxid)];
}

const five = [1, 2, 3, 4, 5].map((counter) => at(1, counter));

describe("the leader's sync plan for a learner", () => {
  it("is an empty DIFF if the learner is up to date", () => {
    expect(told(at(1, 5), leader(five))).to.deep.equal(["DIFF", at(1, 5), []]);
  });

  it("is a snapshot if forceSnapshotSync is set", () => {
    expect(told(at(1, 5), leader(five, { forceSnapshot: true }))).to.deep.equal(["SNAP", at(1, 5), []]);
  });

  it("is a DIFF with the missing transactions from memory", () => {
    expect(told(at(1, 3), leader(five))).to.deep.equal(["DIFF", at(1, 5), [at(1, 4), at(1, 5)]]);
    expect(told(at(1, 1), leader(five))).to.deep.equal(["DIFF", at(1, 5), five.slice(1)]);
  });

  it("is a TRUNC to the leader's last zxid if the learner is ahead", () => {
    expect(told(at(1, 7), leader(five))).to.deep.equal(["TRUNC", at(1, 5), []]);
  });

  it("is a TRUNC to the last common zxid if the learner has an uncommitted transaction", () => {
    const later = [...five, at(2, 1), at(2, 2)];
    // Transaction 1/6 was lost when epoch 1 ended, and the next transaction belongs to a different epoch.
    expect(told(at(1, 6), leader(later))).to.deep.equal(["SNAP", at(2, 2), []]);
    const gap = new CommittedLog();
    for (const proposal of proposals(at(1, 1), at(2, 1))) gap.add(proposal);
    const history = { ...leader([at(1, 1), at(2, 1)]), committedLog: gap };
    expect(told(at(2, 3), history)).to.deep.equal(["TRUNC", at(2, 1), []]);
  });

  it("is a DIFF if the learner is at the start of a new epoch and has no transactions from it", () => {
    const later = [...five, at(2, 1), at(2, 2)];
    expect(told(at(2, 0), leader(later))).to.deep.equal(["DIFF", at(2, 2), [at(2, 1), at(2, 2)]]);
    expect(told(at(3, 0), leader(later))).to.deep.equal(["SNAP", at(2, 2), []]);
  });

  it("is a DIFF with missing transactions from disk and then from memory", () => {
    expect(told(at(1, 1), leader(five, { inMemory: 2 }))).to.deep.equal(["DIFF", at(1, 5), five.slice(1)]);
  });

  it("is a snapshot if the logs are too short, disabled, or not contiguous with the in-memory log", () => {
    expect(told(0n, leader(five, { inMemory: 2 }))).to.deep.equal(["SNAP", at(1, 5), []]);
    expect(told(at(1, 1), leader(five, { inMemory: 2, disk: false }))).to.deep.equal(["SNAP", at(1, 5), []]);
    const gap = { ...leader(five, { inMemory: 2 }), fromDisk: () => proposals(at(1, 1), at(1, 2)) };
    expect(told(at(1, 1), gap)).to.deep.equal(["SNAP", at(1, 5), []]);
  });

  it("is a snapshot for an empty server if the in-memory log does not go back to the start", () => {
    expect(told(0n, leader(five, { disk: false }))).to.deep.equal(["SNAP", at(1, 5), []]);
  });

  it("is based on the tree's last zxid if no transactions are in memory", () => {
    const history = leader([], { lastProcessed: at(4, 9) });
    expect(told(at(4, 9), history)).to.deep.equal(["DIFF", at(4, 9), []]);
    expect(told(at(4, 11), history)).to.deep.equal(["TRUNC", at(4, 9), []]);
    expect(told(at(4, 3), history)).to.deep.equal(["SNAP", at(4, 9), []]);
  });

  it("always leaves the learner with the leader's history", () => {
    const epochs = fc.array(fc.nat(5), { minLength: 1, maxLength: 4 });
    fc.assert(
      fc.property(
        epochs,
        fc.nat(20),
        fc.nat(3),
        fc.nat(20),
        fc.boolean(),
        (sizes, kept, tail, inMemory, disk) => {
          const all = sizes.flatMap((size, i) => Array.from({ length: size }, (_, c) => at(i + 1, c + 1)));
          const prefix = all.slice(0, kept);
          const epoch = Number((prefix.at(-1) ?? at(1, 0)) >> 32n);
          // An uncommitted tail can only come after all committed transactions of its epoch.
          const committedOfEpoch = sizes[epoch - 1] ?? 0;
          const isWhole = prefix.length === all.filter((zxid) => zxid <= at(epoch, committedOfEpoch)).length;
          const lost = isWhole
            ? Array.from({ length: tail }, (_, i) => at(epoch, committedOfEpoch + 1 + i))
            : [];
          const learner = [...prefix, ...lost];
          const history = leader(all, { inMemory: Math.min(inMemory, all.length), disk });
          const plan = planSync(learner.at(-1) ?? 0n, history);
          const base =
            plan.kind === "SNAP" ? all : learner.filter((zxid) => plan.kind === "DIFF" || zxid <= plan.zxid);
          expect([...base, ...plan.proposals.map(({ zxid }) => zxid)]).to.deep.equal(all);
          expect(plan.reachedZxid).to.equal(all.at(-1) ?? 0n);
        },
      ),
      { numRuns: 2000 },
    );
  });
});

describe("the committed log", () => {
  it("keeps the newest 500 transactions, even if fewer are configured", () => {
    const log = new CommittedLog(10);
    for (let counter = 1; counter <= 1500; counter++) log.add({ zxid: at(1, counter), data: nothing });
    expect([log.size, log.minZxid, log.maxZxid]).to.deep.equal([500, at(1, 1001), at(1, 1500)]);
    expect([...log].map(({ zxid }) => zxid)).to.deep.equal(
      Array.from({ length: 500 }, (_, i) => at(1, 1001 + i)),
    );
  });

  it("rejects gaps except at a new epoch, and ignores duplicate transactions", () => {
    const log = new CommittedLog();
    for (const zxid of [at(1, 1), at(1, 2), at(1, 1), at(3, 1)]) log.add({ zxid, data: nothing });
    expect(log.size).to.equal(3);
    expect(() => log.add({ zxid: at(3, 3), data: nothing })).to.throw(
      /committed 0x300000003 directly after 0x300000001/,
    );
    log.clear();
    expect([log.size, log.minZxid, log.maxZxid]).to.deep.equal([0, null, null]);
  });
});
