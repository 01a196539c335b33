import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { encodeAckEpoch } from "../../../../../protocol/records/extensions.ts";
import { AckEpoch, PacketType } from "../../../../../protocol/records/quorum.ts";
import { maxCachedBytes } from "../../../../../src/core/zab/leader/learnerBacklog.ts";
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { maxBacklogGrowthBytes } from "../../../../../src/core/zab/leader/learnerSyncer.ts";
import { epochZxid, openSession, startEstablishedLeader, type LeaderFixture } from "./leaderFixture.ts";

describe("LearnerSyncer", () => {
  let fixture: LeaderFixture;
  let follower: LearnerHandler;

  beforeEach(() => {
    ({ fixture, follower } = startEstablishedLeader());
    openSession({ fixture, follower });
  });

  /** Commits writes without completing any pending log read. The first write has counter 2. */
  function commitWrites(count: number, bytes = 1): void {
    for (let i = 0; i < count; i++) {
      fixture.core.clients[0].send(OpCode.setData, { path: "/", data: new Uint8Array(bytes), version: -1 });
      for (const { type, zxid, data } of fixture.takePackets(follower)) {
        if (type !== PacketType.PROPOSAL || data === null) continue;
        fixture.loggedTxns.push({ zxid, data });
        fixture.core.markLogged(zxid);
        fixture.leader.learners.handlePacket(follower, {
          type: PacketType.ACK,
          zxid,
          data: null,
          authinfo: null,
        });
      }
    }
  }

  /** Connects server 3, and leaves the leader's first log read pending. */
  function startSync(zxid: bigint, data = AckEpoch.encode({ currentEpoch: 0 })): LearnerHandler {
    const learner = fixture.connectLearner(3n);
    fixture.takePackets(learner);
    fixture.leader.learners.handlePacket(learner, { type: PacketType.ACKEPOCH, zxid, data, authinfo: null });
    return learner;
  }

  function startSlowSync(zxid: bigint): LearnerHandler {
    fixture.isSlow = true;
    const learner = startSync(zxid);
    fixture.completeDiskOps();
    return learner;
  }

  function finishBatch(learner: LearnerHandler): void {
    fixture.streams.get(learner)?.finish();
    fixture.completeDiskOps();
  }

  /** Returns the type of a sync's first packet, and disconnects the learner before its first ACK. */
  function runInterruptedSync(zxid: bigint): string {
    fixture.isSlow = false;
    const learner = startSync(zxid);
    fixture.completeDiskOps();
    fixture.leader.learners.onConnectionLost(learner, "closed");
    return fixture.takePacketSummaries(learner)[0].split(" ")[0];
  }

  function expectSync(learner: LearnerHandler, kind: string, afterZxid: bigint): void {
    const [first, ...rest] = fixture.takePacketSummaries(learner);
    const zxids = fixture.loggedTxns
      .filter(({ zxid }) => zxid > afterZxid)
      .map(({ zxid }) => zxid.toString(16));
    expect([first.split(" ")[0], fixture.closedConnections]).to.deep.equal([kind, []]);
    expect(rest).to.deep.equal([
      ...zxids.flatMap((zxid) => [`PROPOSAL ${zxid}`, `COMMIT ${zxid}`]),
      "NEWLEADER 100000000",
    ]);
    expect(fixture.openReaderCount).to.equal(0);
  }

  it("sends a DIFF although the committed log turns over during a slow log read", () => {
    commitWrites(600);
    const learner = startSync(epochZxid + 10n);
    commitWrites(600);
    fixture.completeDiskOps();
    expectSync(learner, "DIFF", epochZxid + 10n);
  });

  it("serves the writes during a snapshot from the log, with bounded memory", () => {
    const learner = startSlowSync(0n);
    commitWrites(100, 500_000);
    expect(fixture.closedConnections).to.deep.equal([]);
    expect(learner.out.length + (learner.backlog?.cachedBytes ?? 0)).to.be.at.most(maxCachedBytes);
    for (let i = 0; i < 20 && learner.phase === "syncing"; i++) {
      commitWrites(5, 1000);
      finishBatch(learner);
    }
    expectSync(learner, "SNAP", epochZxid + 1n);
  });

  it("sends a DIFF of any size once to a learner that was dropped while saving its snapshot", () => {
    fixture.isDiffTooLarge = true;
    commitWrites(600);
    expect(runInterruptedSync(epochZxid + 2n)).to.equal("SNAP");
    expect(runInterruptedSync(epochZxid + 2n), "the snapshot was not saved").to.equal("SNAP");
    commitWrites(600);
    expect(runInterruptedSync(epochZxid + 601n)).to.equal("DIFF");
    expect(runInterruptedSync(epochZxid + 601n)).to.equal("SNAP");
  });

  for (const [hasSuspendedClients, kind] of [
    [true, "DIFF"],
    [false, "SNAP"],
  ] as const)
    it(`chooses ${kind} above snapshotSizeFactor for a learner ${hasSuspendedClients ? "with" : "without"} suspended clients`, () => {
      fixture.isDiffTooLarge = true;
      commitWrites(600);
      const learner = startSync(
        epochZxid + 2n,
        encodeAckEpoch(0, { epoch: 0, count: 0, hasSuspendedClients, wasLeader: false }),
      );
      fixture.completeDiskOps();
      expect(fixture.takePacketSummaries(learner)[0]).to.match(new RegExp(`^${kind} `));
    });

  it("sends a snapshot after the logs have failed during a DIFF", () => {
    commitWrites(600);
    const learner = startSlowSync(epochZxid + 2n);
    fixture.loggedTxns.length = 1;
    finishBatch(learner);
    expect(fixture.closedConnections).to.deep.equal([
      "3: the logs have a gap; it will receive a snapshot when it reconnects",
    ]);
    expect([runInterruptedSync(epochZxid + 2n), fixture.openReaderCount]).to.deep.equal(["SNAP", 0]);
  });

  it("sends that snapshot as the next leader if the failed DIFF has ended the role", () => {
    const syncRetryBySid = new Map();
    const startRole = (): void => {
      ({ fixture, follower } = startEstablishedLeader({ syncRetryBySid }));
      openSession({ fixture, follower });
      commitWrites(600);
    };
    startRole();
    const learner = startSlowSync(epochZxid + 2n);
    fixture.loggedTxns.length = 1;
    finishBatch(learner);
    startRole();
    expect(runInterruptedSync(epochZxid + 2n)).to.equal("SNAP");
  });

  it("sends a snapshot to a learner that gave up while the logs were being checked", () => {
    commitWrites(600);
    fixture.leader.learners.onConnectionLost(startSync(epochZxid + 2n), "closed");
    expect([runInterruptedSync(epochZxid + 2n), fixture.openReaderCount]).to.deep.equal(["SNAP", 0]);
  });

  it("disconnects a learner that keeps falling behind after its snapshot", () => {
    const learner = startSlowSync(0n);
    commitWrites(30);
    const data = new Uint8Array(maxBacklogGrowthBytes / 16);
    let zxid = epochZxid + 31n;
    for (const isClosed of [false, true]) {
      for (let i = 0; i < 17; i++) learner.backlog?.add({ zxid: ++zxid, data }, null);
      finishBatch(learner);
      expect(learner.isClosed).to.equal(isClosed);
    }
    expect(fixture.closedConnections[0]).to.match(/^3: server 3 is too slow: it fell behind/);
  });

  it("logs the progress of a long transfer every ten seconds", () => {
    const learner = startSlowSync(0n);
    commitWrites(1);
    for (let i = 0; i < 25; i++) {
      fixture.clock.monotonicMs += 1000;
      fixture.streams.get(learner)?.readChunk();
    }
    expect(fixture.infos.filter((line) => line.startsWith("still"))).to.deep.equal(
      [10, 20].map((size) => `still syncing server 3: sent ${size}.0 MB, at 0x100000001 of 0x100000002`),
    );
  });
});
