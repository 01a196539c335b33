import { expect } from "chai";
import fc from "fast-check";
import {
  maxCommitBatch,
  ProposalAckTracker,
} from "../../../../../src/core/requests/pipeline/proposalAckTracker.ts";
import { MajorityQuorum } from "../../../../../src/core/zab/quorum/quorumConfig.ts";

function createTracker(voterSids: bigint[]): {
  leader: ProposalAckTracker<{ zxid: bigint }>;
  committed: bigint[];
} {
  const committedZxids: bigint[] = [];
  const tracker = new ProposalAckTracker<{ zxid: bigint }>(new MajorityQuorum(voterSids), ({ zxid }) =>
    committedZxids.push(zxid),
  );
  return { leader: tracker, committed: committedZxids };
}

describe("MajorityQuorum", () => {
  it("requires more than half of the voters and ignores non-voters", () => {
    const cases: [number, number][] = [
      [1, 1],
      [2, 2],
      [3, 2],
      [4, 3],
      [5, 3],
    ];
    for (const [voterCount, quorumSize] of cases) {
      const quorum = new MajorityQuorum(Array.from({ length: voterCount }, (_, i) => BigInt(i)));
      const sids = new Set([90n, 91n, 92n, 93n]);
      for (let sid = 0; sid < quorumSize; sid++) {
        expect(quorum.containsQuorum(sids), `${sid} of ${voterCount}`).to.equal(false);
        sids.add(BigInt(sid));
      }
      expect(quorum.containsQuorum(sids), `${quorumSize} of ${voterCount}`).to.equal(true);
    }
  });
});

describe("ProposalAckTracker", () => {
  it("commits in batches when one ack covers thousands of proposals", () => {
    const { leader: tracker, committed: committedZxids } = createTracker([0n]);
    const zxids = Array.from({ length: 2 * maxCommitBatch + 1 }, (_, i) => BigInt(i + 1));
    for (const zxid of zxids) tracker.propose({ zxid });
    tracker.ack(0n, BigInt(zxids.length));
    expect([committedZxids.length, tracker.hasBacklog]).to.deep.equal([maxCommitBatch, true]);
    tracker.tryCommit();
    tracker.tryCommit();
    expect(committedZxids).to.deep.equal(zxids);
    expect(tracker.hasBacklog).to.equal(false);
  });

  it("commits proposals on the leader's own ack if it is the only voter", () => {
    const { leader: tracker, committed: committedZxids } = createTracker([0n]);
    for (const zxid of [1n, 2n, 3n, 4n]) tracker.propose({ zxid });
    expect(committedZxids).to.deep.equal([]);
    tracker.ack(0n, 2n);
    expect(committedZxids).to.deep.equal([1n, 2n]);
    tracker.ack(0n, 1n);
    tracker.ack(0n, 2n);
    expect(committedZxids).to.deep.equal([1n, 2n]);
    expect(tracker.outstandingCount).to.equal(2);
    tracker.ack(0n, 4n);
    expect(committedZxids).to.deep.equal([1n, 2n, 3n, 4n]);
    expect(tracker.outstandingCount).to.equal(0);
  });

  it("requires acks from two of three voters and ignores acks from observers", () => {
    const { leader: tracker, committed: committedZxids } = createTracker([1n, 2n, 3n]);
    for (const zxid of [7n, 8n, 9n]) tracker.propose({ zxid });
    tracker.ack(9n, 9n);
    tracker.ack(1n, 9n);
    expect(committedZxids).to.deep.equal([]);
    tracker.ack(3n, 8n);
    expect(committedZxids).to.deep.equal([7n, 8n]);
    tracker.ack(2n, 7n);
    expect(committedZxids).to.deep.equal([7n, 8n]);
    tracker.ack(2n, 9n);
    expect(committedZxids).to.deep.equal([7n, 8n, 9n]);
  });

  it("commits each proposal as soon as a quorum acks it, in any ack order", () => {
    const eventsArbitrary = fc.array(fc.tuple(fc.nat(6), fc.nat(30)), { maxLength: 80 });
    fc.assert(
      fc.property(fc.constantFrom(1, 3, 5), eventsArbitrary, (voterCount, events) => {
        const { leader: tracker, committed: committedZxids } = createTracker(
          Array.from({ length: voterCount }, (_, i) => BigInt(i)),
        );
        const ackedZxids = new Map<number, number>();
        let proposalCount = 0;
        for (const [sender, zxid] of events) {
          if (sender === 6) tracker.propose({ zxid: BigInt(++proposalCount) });
          else {
            const ackZxid = Math.min(zxid, proposalCount);
            tracker.ack(BigInt(sender), BigInt(ackZxid));
            ackedZxids.set(sender, Math.max(ackZxid, ackedZxids.get(sender) ?? 0));
          }
          // Reference implementation: the highest zxid that more than half of the voters have acknowledged.
          const sortedZxids = Array.from({ length: voterCount }, (_, sid) => ackedZxids.get(sid) ?? 0).sort(
            (a, b) => b - a,
          );
          const committedCount = sortedZxids[Math.floor(voterCount / 2)];
          expect(committedZxids.map(Number)).to.deep.equal(
            Array.from({ length: committedCount }, (_, i) => i + 1),
          );
          expect(tracker.outstandingCount).to.equal(proposalCount - committedCount);
        }
      }),
    );
  });

  it("accepts a proposal made from the commit callback", () => {
    const committedZxids: bigint[] = [];
    const tracker = new ProposalAckTracker<{ zxid: bigint }>(new MajorityQuorum([0n]), ({ zxid }) => {
      committedZxids.push(zxid);
      if (zxid === 1n) tracker.propose({ zxid: 3n });
    });
    tracker.propose({ zxid: 1n });
    tracker.propose({ zxid: 2n });
    tracker.ack(0n, 2n);
    expect(committedZxids).to.deep.equal([1n, 2n]);
    tracker.ack(0n, 3n);
    expect(committedZxids).to.deep.equal([1n, 2n, 3n]);
  });

  it("does not retain committed proposals", () => {
    const { leader: tracker, committed: committedZxids } = createTracker([0n]);
    for (let i = 1; i <= 10_000; i++) {
      tracker.propose({ zxid: BigInt(i) });
      if (i > 5) tracker.ack(0n, BigInt(i - 5));
    }
    expect(committedZxids).to.have.length(9995);
    expect(tracker.outstandingCount).to.equal(5);
    expect(committedZxids.at(-1)).to.equal(9995n);
  });
});
