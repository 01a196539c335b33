import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  AckEpoch,
  LearnerInfo,
  LearnerRequest,
  PacketType,
  packetTypeName,
  QuorumPacket,
  RevalidateRequest,
  RevalidateResponse,
} from "../../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import type { AvgMinMaxCounter } from "../../../../../src/core/metrics/metricTypes.ts";
import { ServerMetrics } from "../../../../../src/core/metrics/serverMetrics.ts";
import { readTxn } from "../../../../../src/core/requests/writes/txnOp.ts";
import { CommittedLog } from "../../../../../src/core/storage/committedLog.ts";
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import {
  epochZxid,
  formatServerLine,
  LeaderFixture,
  openSession,
  startEstablishedLeader,
  tickTimeMs,
} from "./leaderFixture.ts";

const fiveServerConfig = QuorumConfig.fromText([1, 2, 3, 4, 5].map(formatServerLine).join("\n"));

/**
 * Connects server 3 as a learner and starts its synchronization, which advances only when the test drives
 * `fixture.streams`.
 */
function connectSlowLearner(ensemble: ReturnType<typeof startEstablishedLeader>): LearnerHandler {
  const { fixture } = ensemble;
  openSession(ensemble);
  fixture.isSlow = true;
  const thirdLearner = fixture.connectLearner(3n);
  fixture.send(thirdLearner, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
  return thirdLearner;
}

describe("Leader", () => {
  it("starts serving clients once a quorum has acknowledged NEWLEADER", () => {
    const fixture = new LeaderFixture();
    const handler = fixture.connectLearner(2n);
    expect(fixture.takePacketSummaries(handler)).to.deep.equal(["LEADERINFO 100000000"]);
    fixture.send(handler, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    expect(fixture.takePacketSummaries(handler)).to.deep.equal(["DIFF 0", "NEWLEADER 100000000"]);
    expect(fixture.harness).to.equal(null);
    fixture.send(handler, PacketType.ACK, epochZxid);
    expect(fixture.takePacketSummaries(handler)).to.deep.equal(["UPTODATE -1"]);
    expect(fixture.core.server.lastProcessedZxid).to.equal(epochZxid);
  });

  it("sends COMMIT and INFORM once a quorum has logged a write", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    const observer = fixture.addLearner(9n, false);
    openSession(ensemble);
    fixture.takePackets(observer);
    fixture.write();
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["PROPOSAL 100000002"]);
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    expect([fixture.takePacketSummaries(follower), fixture.takePacketSummaries(observer)]).to.deep.equal([
      [],
      [],
    ]);
    fixture.core.markLogged(epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["COMMIT 100000002"]);
    expect(fixture.takePacketSummaries(observer)).to.deep.equal(["INFORM 100000002"]);
  });

  it("does not count acks from observers or other non-voting servers", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    const observer = fixture.addLearner(9n, false);
    const unlistedLearner = fixture.addLearner(7n);
    openSession(ensemble);
    fixture.write();
    fixture.core.markLogged(epochZxid + 2n);
    fixture.takePackets(follower);
    for (const handler of [observer, unlistedLearner]) fixture.send(handler, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal([]);
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["COMMIT 100000002"]);
  });

  it("ignores an ack for a zxid that has not been proposed yet", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    fixture.write();
    fixture.core.markLogged(epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["PROPOSAL 100000002"]);
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["COMMIT 100000002"]);
  });

  it("sends in-flight proposals to a newly joined learner", () => {
    const ensemble = startEstablishedLeader();
    openSession(ensemble);
    ensemble.fixture.write();
    const thirdLearner = ensemble.fixture.connectLearner(3n);
    ensemble.fixture.takePackets(thirdLearner);
    ensemble.fixture.send(thirdLearner, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    expect(ensemble.fixture.takePacketSummaries(thirdLearner)).to.deep.equal([
      "SNAP 100000001",
      "PROPOSAL 100000002",
      "NEWLEADER 100000000",
    ]);
  });

  it("counts a proposal ack that arrives before the NEWLEADER ack", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    fixture.write();
    fixture.core.markLogged(epochZxid + 2n);
    const thirdLearner = fixture.connectLearner(3n);
    fixture.send(thirdLearner, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    fixture.takePackets(follower);
    fixture.send(thirdLearner, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["COMMIT 100000002"]);
    fixture.send(thirdLearner, PacketType.ACK, epochZxid);
    expect(fixture.takePacketSummaries(thirdLearner).at(-1)).to.equal("UPTODATE -1");
  });

  it("does not count an ack for a transaction that the learner has since truncated", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    fixture.write();
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    fixture.leader.learners.onConnectionLost(follower, "closed");
    const rejoinedLearner = fixture.connectLearner(2n);
    fixture.send(rejoinedLearner, PacketType.ACKEPOCH, epochZxid + 2n, AckEpoch.encode({ currentEpoch: -1 }));
    fixture.core.markLogged(epochZxid + 2n);
    expect(fixture.takePacketSummaries(rejoinedLearner)).to.deep.equal([
      "LEADERINFO 100000000",
      "TRUNC 100000001",
      "PROPOSAL 100000002",
      "NEWLEADER 100000000",
    ]);
    fixture.send(rejoinedLearner, PacketType.ACK, epochZxid);
    fixture.send(rejoinedLearner, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(rejoinedLearner)).to.deep.equal(["UPTODATE -1", "COMMIT 100000002"]);
  });

  it("does not count an ack that a voter has truncated after it reconnected as an observer", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    const otherFollower = fixture.addLearner(3n);
    fixture.write();
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    fixture.leader.learners.onConnectionLost(follower, "closed");
    const observer = fixture.connectLearner(2n, false);
    fixture.send(observer, PacketType.ACKEPOCH, epochZxid + 2n, AckEpoch.encode({ currentEpoch: -1 }));
    expect(fixture.takePacketSummaries(observer)).to.include("TRUNC 100000001");
    fixture.core.markLogged(epochZxid + 2n);
    expect(fixture.takePacketSummaries(otherFollower)).to.deep.equal(["PROPOSAL 100000002"]);
    fixture.send(otherFollower, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(otherFollower)).to.deep.equal(["COMMIT 100000002"]);
  });

  it("streams a DIFF that is larger than the outbound buffer limit", () => {
    const committedLog = new CommittedLog();
    for (let zxid = 1n; zxid <= 20n; zxid++) committedLog.add({ zxid, data: new Uint8Array(1000) });
    const { fixture } = startEstablishedLeader({ committedLog, lastZxid: 20n, maxOutboundBytes: 8000 });
    fixture.isSlow = true;
    const thirdLearner = fixture.connectLearner(3n);
    fixture.takePackets(thirdLearner);
    fixture.send(thirdLearner, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
    fixture.core.accept().connect({});
    fixture.streams.get(thirdLearner)?.finish();
    const packets = fixture.takePacketSummaries(thirdLearner);
    expect([fixture.closedConnections, packets[0], packets.length]).to.deep.equal([
      [],
      "DIFF 14",
      1 + 15 * 2 + 2,
    ]);
    expect(packets.slice(-4)).to.deep.equal([
      "PROPOSAL 14",
      "COMMIT 14",
      "PROPOSAL 100000001",
      "NEWLEADER 100000000",
    ]);
  });

  it("responds to a sync once all earlier writes are committed", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    const syncRequest = LearnerRequest.encode({
      sessionId: 5n,
      cxid: 1,
      type: OpCode.sync,
      body: new Uint8Array(0),
    });
    fixture.send(follower, PacketType.REQUEST, -1n, syncRequest);
    fixture.send(follower, PacketType.PING, epochZxid);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["PING 100000000", "SYNC 0"]);
    openSession(ensemble);
    fixture.write();
    fixture.core.markLogged(epochZxid + 2n);
    fixture.takePackets(follower);
    fixture.send(follower, PacketType.REQUEST, -1n, syncRequest);
    fixture.send(follower, PacketType.PING, epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["PING 100000002"]);
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["COMMIT 100000002", "SYNC 0"]);
  });

  it("transfers a session to the learner that revalidates it", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    const timeoutBody = new JuteWriter(4);
    timeoutBody.writeInt(10_000);
    const createSessionRequest = LearnerRequest.encode({
      sessionId: 77n,
      cxid: 0,
      type: OpCode.createSession,
      body: timeoutBody.copy(),
    });
    fixture.send(follower, PacketType.REQUEST, -1n, createSessionRequest);
    const revalidate = (sessionId: bigint, handler: LearnerHandler): boolean => {
      fixture.takePackets(handler);
      fixture.send(
        handler,
        PacketType.REVALIDATE,
        -1n,
        RevalidateRequest.encode({ sessionId, timeout: 10_000 }),
      );
      expect(fixture.takePacketSummaries(handler), "no response without a quorum").not.to.include(
        "REVALIDATE -1",
      );
      for (const learner of new Set([follower, handler])) fixture.send(learner, PacketType.PING, epochZxid);
      const response = fixture.takePackets(handler).find(({ type }) => type === PacketType.REVALIDATE);
      return RevalidateResponse.decode(response?.data ?? new Uint8Array(0)).valid;
    };
    fixture.core.markLogged(epochZxid + 1n);
    fixture.send(follower, PacketType.ACK, epochZxid + 1n);
    expect(revalidate(77n, follower)).to.equal(true);
    expect(revalidate(78n, follower)).to.equal(false);
    const thirdLearner = fixture.addLearner(3n);
    expect(revalidate(77n, thirdLearner)).to.equal(true);
    // Server 3 now owns the session, so requests forwarded by server 2 are rejected.
    const setDataRequest = LearnerRequest.encode({
      sessionId: 77n,
      cxid: 4,
      type: OpCode.setData,
      body: setDataBody,
    });
    fixture.takePackets(follower);
    fixture.send(follower, PacketType.REQUEST, -1n, setDataRequest);
    const proposals = fixture.takePackets(follower).filter(({ type }) => type === PacketType.PROPOSAL);
    const data = proposals.at(-1)?.data ?? null;
    const { header, op } = readTxn(new JuteReader(data ?? new Uint8Array(0)));
    expect([header.cxid, op]).to.deep.equal([4, { type: OpCode.error, record: { err: -118 } }]);
  });

  it("drops learners that are unresponsive, stop acknowledging or stop reading", () => {
    const unresponsiveEnsemble = startEstablishedLeader();
    unresponsiveEnsemble.fixture.addLearner(3n);
    for (let i = 0; i < 12; i++) {
      unresponsiveEnsemble.fixture.advance(500);
      unresponsiveEnsemble.fixture.send(
        unresponsiveEnsemble.follower,
        PacketType.PING,
        0n,
        new Uint8Array(0),
      );
    }
    expect(unresponsiveEnsemble.fixture.closedConnections).to.deep.equal(["3: server 3 is silent"]);
    unresponsiveEnsemble.fixture.leader.stop("the server is stopping");
    expect(
      unresponsiveEnsemble.fixture.closeLevels,
      "a lost learner is logged as a warning, but a shutdown is not",
    ).to.deep.equal(["warn", "info"]);

    const stalledEnsemble = startEstablishedLeader();
    const thirdLearner = stalledEnsemble.fixture.addLearner(3n);
    openSession(stalledEnsemble);
    stalledEnsemble.fixture.send(thirdLearner, PacketType.ACK, epochZxid + 1n);
    stalledEnsemble.fixture.write();
    stalledEnsemble.fixture.send(stalledEnsemble.follower, PacketType.ACK, epochZxid + 2n);
    for (let i = 0; i < 12; i++) {
      stalledEnsemble.fixture.advance(500);
      for (const handler of [thirdLearner, stalledEnsemble.follower])
        stalledEnsemble.fixture.send(handler, PacketType.PING, 0n, new Uint8Array(0));
    }
    expect(stalledEnsemble.fixture.closedConnections).to.deep.equal([
      "3: server 3 has not acknowledged 0x100000002 in time",
    ]);

    const slowReaderEnsemble = startEstablishedLeader({ maxOutboundBytes: 300 });
    openSession(slowReaderEnsemble);
    for (let i = 0n; i < 8n; i++) {
      slowReaderEnsemble.fixture.write(`/n${i}`);
      slowReaderEnsemble.fixture.core.markLogged(epochZxid + 2n + i);
      slowReaderEnsemble.fixture.send(slowReaderEnsemble.follower, PacketType.ACK, epochZxid + 2n + i);
    }
    expect(slowReaderEnsemble.fixture.closedConnections[0]).to.match(/^2: server 2 is too slow/);
  });

  it("keeps its follower through a burst of uncommitted writes that exceeds the queue limit", () => {
    const ensemble = startEstablishedLeader({ maxOutboundBytes: 3000 });
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    for (let i = 0; i < 20; i++) fixture.write(`/${"n".repeat(1000)}${i}`);
    fixture.core.markLogged(epochZxid + 21n);
    fixture.send(follower, PacketType.ACK, epochZxid + 21n);
    expect(follower.out.totalBytes).to.be.above(20_000);
    expect(fixture.closedConnections).to.deep.equal([]);
  });

  it("keeps the queue of a lagging follower out of its own buffer", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    for (let i = 0; i < 100; i++) fixture.write(`/${"n".repeat(2000)}${i}`);
    expect(follower.out.totalBytes).to.be.above(200_000);
    expect(follower.out.length).to.be.below(20_000);
    const reader = new JuteReader(follower.out.copy());
    const proposals = [];
    while (reader.remaining > 0) proposals.push(QuorumPacket.read(reader));
    for (const [i, { data }] of proposals.slice(-100).entries())
      expect(Buffer.from(data ?? []).toString()).to.include(`n${i}`);
  });

  it("gives a learner time to log proposals that were queued during its synchronization", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    const thirdLearner = connectSlowLearner(ensemble);
    fixture.write();
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    for (let i = 0; i < 12; i++) {
      fixture.advance(500);
      fixture.streams.get(thirdLearner)?.readChunk();
      fixture.send(follower, PacketType.PING, 0n, new Uint8Array(0));
    }
    fixture.streams.get(thirdLearner)?.finish();
    fixture.send(thirdLearner, PacketType.ACK, epochZxid);
    fixture.advance(500);
    expect(fixture.closedConnections).to.deep.equal([]);
  });

  it("does not apply the concurrent synchronization limit to an observer that is a proposed voter", () => {
    const { fixture } = startEstablishedLeader({ maxConcurrentSyncs: { SNAP: 1, DIFF: 1 } });
    fixture.isSlow = true;
    fixture.configs.lastSeen = fiveServerConfig.withVersion(epochZxid + 1n);
    for (const sid of [11n, 4n, 12n])
      fixture.send(
        fixture.connectLearner(sid, false),
        PacketType.ACKEPOCH,
        5n,
        AckEpoch.encode({ currentEpoch: 0 }),
      );
    expect(fixture.closedConnections).to.deep.equal(["12: too many concurrent SNAP syncs (2 in progress)"]);
  });

  it("applies the concurrent synchronization limit to observers but not to followers", () => {
    const { fixture } = startEstablishedLeader({ maxConcurrentSyncs: { SNAP: 2, DIFF: 1 } });
    fixture.isSlow = true;
    const startSync = (sid: bigint, lastZxid: bigint, isParticipant = false): LearnerHandler => {
      const handler = fixture.connectLearner(sid, isParticipant);
      fixture.send(handler, PacketType.ACKEPOCH, lastZxid, AckEpoch.encode({ currentEpoch: 0 }));
      return handler;
    };
    startSync(3n, 5n, true);
    const firstLearner = startSync(11n, 5n);
    expect(fixture.closedConnections).to.deep.equal([]);
    startSync(12n, 5n);
    expect(fixture.closedConnections).to.deep.equal(["12: too many concurrent SNAP syncs (2 in progress)"]);
    startSync(13n, epochZxid);
    startSync(14n, epochZxid);
    expect(fixture.closedConnections[1]).to.match(/^14: too many concurrent DIFF syncs \(1 in progress\)/);
    const fourthLearner = startSync(4n, 5n, true);
    expect(fourthLearner.isClosed).to.equal(false);
    fixture.streams.get(firstLearner)?.finish();
    expect(startSync(12n, 5n).isClosed, "rejected until the first observer is synchronized").to.equal(true);
    fixture.send(firstLearner, PacketType.ACK, epochZxid);
    fixture.leader.learners.disconnect(fourthLearner, "gone");
    expect(startSync(12n, 5n).isClosed).to.equal(false);
  });

  it("counts a synchronization as in flight until the learner acknowledges NEWLEADER", () => {
    const metrics = new ServerMetrics(() => 0);
    const getSyncMetrics = (): unknown => {
      const { snapCount, diffCount } = metrics.counters;
      const { inflightSnapCount, inflightDiffCount } = metrics.summaries;
      const summarize = ({ count, sum, max }: AvgMinMaxCounter): number[] => [count, sum, max];
      return [snapCount.value, summarize(inflightSnapCount), diffCount.value, summarize(inflightDiffCount)];
    };
    const { fixture } = startEstablishedLeader({ metrics });
    expect(getSyncMetrics(), "an up-to-date follower: 1, 0").to.deep.equal([0, [0, 0, 0], 1, [2, 1, 1]]);
    fixture.isSlow = true;
    const [firstLearner, secondLearner] = [3n, 11n].map((sid) => {
      const handler = fixture.connectLearner(sid);
      fixture.send(handler, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
      return handler;
    });
    expect(getSyncMetrics(), "two snapshots in flight: 1, 2").to.deep.equal([0, [2, 3, 2], 1, [2, 1, 1]]);
    fixture.streams.get(firstLearner)?.finish();
    expect(getSyncMetrics()).to.deep.equal([1, [2, 3, 2], 1, [2, 1, 1]]);
    fixture.send(firstLearner, PacketType.ACK, epochZxid);
    expect(getSyncMetrics(), "one snapshot acknowledged: 1").to.deep.equal([1, [3, 4, 2], 1, [2, 1, 1]]);
    fixture.leader.learners.onConnectionLost(secondLearner, "closed");
    expect(getSyncMetrics(), "an interrupted snapshot").to.deep.equal([2, [3, 4, 2], 1, [2, 1, 1]]);
  });

  it("adds transactions that commit during the log read to the DIFF", () => {
    const committedLog = new CommittedLog();
    const loggedTxns = Array.from({ length: 600 }, (_, i) => ({
      zxid: BigInt(i + 1),
      data: new Uint8Array(1),
    }));
    for (const proposal of loggedTxns) committedLog.add(proposal);
    const ensemble = startEstablishedLeader({ committedLog, lastZxid: 600n });
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    fixture.loggedTxns = loggedTxns;
    const thirdLearner = fixture.connectLearner(3n);
    fixture.takePackets(thirdLearner);
    const ackEpoch = { type: PacketType.ACKEPOCH, zxid: 50n, data: AckEpoch.encode({ currentEpoch: 0 }) };
    fixture.leader.learners.handlePacket(thirdLearner, { ...ackEpoch, authinfo: null });
    fixture.write();
    fixture.core.markLogged(epochZxid + 2n);
    fixture.leader.learners.handlePacket(follower, {
      type: PacketType.ACK,
      zxid: epochZxid + 2n,
      data: null,
      authinfo: null,
    });
    expect(committedLog.minZxid).to.equal(103n);
    fixture.completeDiskOps();
    const sentPackets = fixture.takePackets(thirdLearner);
    expect(packetTypeName(sentPackets[0].type)).to.equal("DIFF");
    const proposals = sentPackets.filter(({ type }) => type === PacketType.PROPOSAL).map(({ zxid }) => zxid);
    const missingZxids = [...loggedTxns.slice(50).map(({ zxid }) => zxid), epochZxid + 1n, epochZxid + 2n];
    expect(proposals).to.deep.equal(missingZxids);
  });

  it("times out a synchronizing learner only after the learner stops reading", () => {
    const { fixture, follower } = startEstablishedLeader();
    fixture.isSlow = true;
    const thirdLearner = fixture.connectLearner(3n);
    fixture.send(thirdLearner, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
    const advanceTicks = (tickCount: number, isReading: boolean): void => {
      for (let i = 0; i < tickCount * 2; i++) {
        fixture.advance(500);
        fixture.send(follower, PacketType.PING, 0n, new Uint8Array(0));
        if (isReading) fixture.streams.get(thirdLearner)?.readChunk();
      }
    };
    advanceTicks(40, true);
    expect(fixture.closedConnections).to.deep.equal([]);
    advanceTicks(14, false);
    expect(fixture.closedConnections).to.deep.equal([]);
    advanceTicks(2, false);
    expect(fixture.closedConnections).to.deep.equal(["3: server 3 is silent"]);
  });

  it("does not time out a learner that is still reading its backlog", () => {
    const ensemble = startEstablishedLeader();
    const { fixture, follower } = ensemble;
    const thirdLearner = connectSlowLearner(ensemble);
    fixture.takePackets(thirdLearner);
    const data = new Uint8Array(100_000);
    for (const path of ["/a", "/b", "/c"])
      fixture.core.clients[0].send(OpCode.create, { path, data, acl: openAcl, flags: 0 });
    fixture.core.markLogged(epochZxid + 4n);
    fixture.send(follower, PacketType.ACK, epochZxid + 4n);
    const snapshotStream = fixture.streams.get(thirdLearner);
    fixture.streams.delete(thirdLearner);
    snapshotStream?.finish();
    for (let i = 0; i < 80; i++) {
      fixture.advance(500);
      fixture.send(follower, PacketType.PING, 0n, new Uint8Array(0));
      fixture.streams.get(thirdLearner)?.readChunk();
    }
    expect(fixture.closedConnections).to.deep.equal([]);
    fixture.streams.get(thirdLearner)?.finish();
    const packets = fixture.takePacketSummaries(thirdLearner).filter((text) => !text.startsWith("PING"));
    expect(packets).to.deep.equal([
      ...[2, 3, 4].flatMap((counter) => [`PROPOSAL 10000000${counter}`, `COMMIT 10000000${counter}`]),
      "NEWLEADER 100000000",
    ]);
  });

  it("waits for a voter's slow snapshot at the start of an epoch and keeps pinging the others", () => {
    const configs = { committed: fiveServerConfig, lastSeen: fiveServerConfig, isReconfigEnabled: false };
    const fixture = new LeaderFixture({ lastZxid: 5n, configs });
    const [secondLearner, thirdLearner] = [fixture.connectLearner(2n), fixture.connectLearner(3n)];
    fixture.send(secondLearner, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
    fixture.isSlow = true;
    fixture.send(thirdLearner, PacketType.ACKEPOCH, 1n, AckEpoch.encode({ currentEpoch: 0 }));
    fixture.streams.get(secondLearner)?.finish();
    fixture.send(secondLearner, PacketType.ACK, epochZxid);
    fixture.takePackets(secondLearner);
    for (let i = 0; i < 60; i++) {
      fixture.advance(500);
      fixture.streams.get(thirdLearner)?.readChunk();
    }
    expect([fixture.stepDownReason, fixture.closedConnections]).to.deep.equal([null, []]);
    expect(fixture.takePacketSummaries(secondLearner)).to.deep.equal(Array(60).fill("PING 0"));
    fixture.streams.get(thirdLearner)?.finish();
    fixture.send(thirdLearner, PacketType.ACK, epochZxid);
    expect(fixture.takePacketSummaries(secondLearner)).to.deep.equal(["UPTODATE -1"]);
  });

  it("steps down if a follower needed for quorum stalls during synchronization", () => {
    const fixture = new LeaderFixture({ lastZxid: 5n });
    fixture.isSlow = true;
    fixture.send(fixture.connectLearner(2n), PacketType.ACKEPOCH, 1n, AckEpoch.encode({ currentEpoch: 0 }));
    fixture.advance(10_000);
    expect(fixture.stepDownReason).to.equal("timed out waiting for a quorum to sync");
  });

  it("steps down if it loses contact with a quorum", () => {
    const { fixture } = startEstablishedLeader();
    for (let i = 0; i < 14; i++) fixture.advance(500);
    expect(fixture.stepDownReason).to.equal("too few followers are reachable to form a quorum");
  });

  it("steps down before using the last zxid of its epoch", () => {
    const ensemble = startEstablishedLeader({}, makeZxid(1, 0xfffffffd));
    const { fixture } = ensemble;
    const client = fixture.core.accept();
    client.connect({});
    expect(fixture.core.log.at(-1)?.zxid).to.equal(makeZxid(1, 0xfffffffe));
    fixture.core.accept().connect({});
    expect(fixture.core.log).to.have.length(1);
    fixture.advance(0);
    expect(fixture.stepDownReason).to.equal("the zxid counter for this epoch is exhausted");
  });

  it("keeps a responsive follower when another server connects with the same ID", () => {
    const { fixture, follower } = startEstablishedLeader();
    for (let i = 0; i < 3; i++) {
      const duplicateLearner = fixture.connectLearner(2n, true, 0n, `10.0.0.9:${i}`);
      fixture.advance(tickTimeMs / 2);
      expect([fixture.takePacketSummaries(duplicateLearner), duplicateLearner.phase]).to.deep.equal([
        [],
        "waiting",
      ]);
      fixture.send(follower, PacketType.PING, 0n);
      fixture.advance(tickTimeMs / 2);
      expect([duplicateLearner.phase, follower.phase]).to.deep.equal(["closed", "serving"]);
    }
    expect(fixture.warnings).to.have.length(1);
    expect(fixture.warnings[0]).to.match(
      /^two servers have the id 2: the server at paper:1 .* the server at 10.0.0.9:0 /,
    );
  });

  it("keeps a synchronizing follower when another server connects with the same ID", () => {
    const configs = { committed: fiveServerConfig, lastSeen: fiveServerConfig, isReconfigEnabled: false };
    const ackEpoch = AckEpoch.encode({ currentEpoch: 0 });
    const fixture = new LeaderFixture({ lastZxid: 5n, configs });
    fixture.isSlow = true;
    const originalLearner = fixture.connectLearner(2n);
    let otherLearner = originalLearner;
    const steps: [phase: string, next: () => unknown][] = [
      ["called", () => (otherLearner = fixture.connectLearner(3n))],
      ["informed", () => fixture.send(originalLearner, PacketType.ACKEPOCH, 1n, ackEpoch)],
      ["acked", () => fixture.send(otherLearner, PacketType.ACKEPOCH, 5n, ackEpoch)],
      ["syncing", () => fixture.streams.get(originalLearner)?.finish()],
      ["told", () => fixture.send(originalLearner, PacketType.ACK, epochZxid)],
      ["synced", () => undefined],
    ];
    for (const [phase, advancePhase] of steps) {
      expect(originalLearner.phase).to.equal(phase);
      const unlistedLearner = fixture.connectLearner(2n, true, 0n, "10.0.0.9:1");
      fixture.advance(tickTimeMs / 2);
      expect([unlistedLearner.phase, fixture.takePacketSummaries(unlistedLearner)], phase).to.deep.equal([
        "waiting",
        [],
      ]);
      fixture.leader.learners.onConnectionLost(unlistedLearner, "connection closed");
      advancePhase();
    }
    expect(fixture.probedLearners).to.deep.equal(steps.map(() => originalLearner));
  });

  it("accepts a duplicate server ID once the original connection closes or times out", () => {
    const fixture = new LeaderFixture({
      configs: { committed: fiveServerConfig, lastSeen: fiveServerConfig, isReconfigEnabled: false },
    });
    const firstLearner = fixture.connectLearner(2n);
    const secondLearner = fixture.connectLearner(2n);
    fixture.leader.learners.onConnectionLost(firstLearner, "connection reset");
    expect(secondLearner.phase).to.equal("called");
    const thirdLearner = fixture.connectLearner(2n);
    fixture.advance(5 * tickTimeMs);
    expect([secondLearner.phase, thirdLearner.phase], "no response is due yet").to.deep.equal([
      "called",
      "waiting",
    ]);
    fixture.connectLearner(3n);
    fixture.advance(tickTimeMs);
    expect([secondLearner.phase, thirdLearner.phase], "a response has only just become due").to.deep.equal([
      "informed",
      "waiting",
    ]);
    fixture.advance(tickTimeMs);
    expect([secondLearner.phase, thirdLearner.phase]).to.deep.equal(["closed", "informed"]);
  });

  it("readmits a follower as soon as its old connection closes or becomes unresponsive", () => {
    const { fixture, follower } = startEstablishedLeader();
    const secondLearner = fixture.connectLearner(2n);
    fixture.leader.learners.onConnectionLost(follower, "closed");
    expect(fixture.takePacketSummaries(secondLearner)).to.deep.equal(["LEADERINFO 100000000"]);
    const { fixture: otherFixture, follower: unresponsiveFollower } = startEstablishedLeader();
    const thirdLearner = otherFixture.connectLearner(2n);
    for (let elapsedMs = 0; elapsedMs < 2 * tickTimeMs; elapsedMs += tickTimeMs / 2) {
      expect(thirdLearner.phase).to.equal("waiting");
      otherFixture.advance(tickTimeMs / 2);
    }
    expect([unresponsiveFollower.phase, thirdLearner.phase]).to.deep.equal(["closed", "informed"]);
    expect(otherFixture.warnings).to.deep.equal([]);
  });

  it("mentions jute.maxbuffer in the warning if a learner disconnects after a large packet", () => {
    const ensemble = startEstablishedLeader({ maxOutboundBytes: 1 << 23 });
    const { fixture, follower } = ensemble;
    openSession(ensemble);
    fixture.write(`/${"a".repeat(0x100000)}`);
    fixture.leader.learners.onConnectionLost(follower, "closed");
    expect(fixture.warnings.join()).to.match(
      /^server 2 is gone: closed immediately after a \d+-byte packet was sent.*jute\.maxbuffer/,
    );
  });

  it("warns once about a learner that has no server.N entry", () => {
    const { fixture } = startEstablishedLeader();
    for (let i = 0; i < 2; i++) fixture.leader.learners.onConnectionLost(fixture.addLearner(4n), "closed");
    expect(fixture.warnings.filter((text) => text.includes("no server.N entry"))).to.have.length(1);
  });

  it("does not let a non-member raise the new epoch", () => {
    const fixture = new LeaderFixture();
    const unlistedLearner = fixture.leader.learners.accept("paper");
    const learnerInfo = LearnerInfo.encode({ sid: 99n, protocolVersion: 0x10000, configVersion: 0n });
    fixture.send(unlistedLearner, PacketType.OBSERVERINFO, makeZxid(0x7fffffff, 0), learnerInfo);
    fixture.leader.learners.onConnectionLost(unlistedLearner, "connection closed");
    expect(fixture.takePacketSummaries(fixture.connectLearner(2n))).to.deep.equal(["LEADERINFO 100000000"]);
  });

  it("rejects a learner with a newer configuration, the leader's ID, or an invalid first packet", () => {
    const fixture = new LeaderFixture();
    fixture.connectLearner(2n, true, 5n);
    fixture.connectLearner(1n);
    const otherLearner = fixture.leader.learners.accept("paper");
    fixture.send(otherLearner, PacketType.ACK, 0n);
    const malformedLearner = fixture.leader.learners.accept("paper");
    fixture.send(malformedLearner, PacketType.FOLLOWERINFO, 0n, new Uint8Array(3));
    expect(fixture.closedConnections).to.have.length(4);
    expect(fixture.closedConnections.join("\n")).to.match(
      /newer configuration[^]*same ID as the leader[^]*expected FOLLOWERINFO[^]*cannot decode/,
    );
  });
});

/** An encoded setData request for /x with null data and version -1. */
const setDataBody = (() => {
  const body = new JuteWriter(32);
  body.writeString("/x");
  body.writeBuffer(null);
  body.writeInt(-1);
  return body.copy();
})();
