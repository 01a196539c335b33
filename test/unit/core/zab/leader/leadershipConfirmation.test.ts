import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { LearnerRequest, PacketType } from "../../../../../protocol/records/quorum.ts";
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { Oracle } from "../../../../../src/core/zab/quorum/oracle.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import {
  epochZxid,
  formatServerLine,
  LeaderFixture,
  openSession,
  startEstablishedLeader,
  tickTimeMs,
} from "./leaderFixture.ts";

const pingSummary = "PING 100000001";
const learnerSyncRequest = LearnerRequest.encode({
  sessionId: 5n,
  cxid: 1,
  type: OpCode.sync,
  body: new Uint8Array(0),
});

/**
 * Starts server 1 as the leader of a three-server ensemble and connects one follower (server 2) and one
 * client.
 */
function startLeader(): ReturnType<typeof startEstablishedLeader> {
  const ensemble = startEstablishedLeader();
  openSession(ensemble);
  return ensemble;
}

/** Starts server 1 as the leader of the given configuration and connects all other voters and one client. */
function startLeaderWithConfig(configText: string, oracle: Oracle | null = null) {
  const fixture = new LeaderFixture();
  const config = QuorumConfig.fromText(configText);
  Object.assign(fixture.configs, { committed: config, lastSeen: config, oracle });
  const followerSids = [...config.votingMembers].filter((sid) => sid !== 1n);
  const followers = followerSids.map((sid) => fixture.connectLearner(sid));
  for (const follower of followers) fixture.send(follower, PacketType.ACKEPOCH, 0n, new Uint8Array(4));
  for (const follower of followers) fixture.send(follower, PacketType.ACK, epochZxid);
  for (const follower of followers.slice(1)) fixture.takePackets(follower);
  const client = fixture.core.accept();
  client.connect({});
  fixture.core.markLogged(epochZxid + 1n);
  for (const follower of followers) fixture.send(follower, PacketType.ACK, epochZxid + 1n);
  fixture.core.pump();
  client.getConnectResponse();
  for (const follower of followers) fixture.takePackets(follower);
  return { fixture, followers };
}

const sendSync = (fixture: LeaderFixture): number => fixture.core.clients[0].send(OpCode.sync, { path: "/" });
const respondToPing = (fixture: LeaderFixture, learner: LearnerHandler): void =>
  fixture.send(learner, PacketType.PING, epochZxid + 1n, new Uint8Array(0));

/** Returns the xids of the replies that the client has received since the last call. */
function takeReplyXids(fixture: LeaderFixture): number[] {
  fixture.core.pump();
  return fixture.core.clients[0]
    .takeReceived()
    .flatMap((message) => (message.kind === "reply" ? [message.xid] : []));
}

describe("sync request handling on the leader", () => {
  it("replies once a quorum responds to a PING, without logging a transaction", () => {
    const { fixture, follower } = startLeader();
    const xid = sendSync(fixture);
    const readXid = fixture.core.clients[0].send(OpCode.exists, { path: "/", watch: false });
    expect(fixture.takePacketSummaries(follower)).to.deep.equal([pingSummary]);
    expect(takeReplyXids(fixture)).to.deep.equal([]);
    respondToPing(fixture, follower);
    expect(takeReplyXids(fixture)).to.deep.equal([xid, readXid]);
    expect(fixture.core.lastAppendedZxid).to.equal(epochZxid + 1n);
    expect(fixture.core.server.outstanding.inProcess).to.equal(0);
  });

  it("ignores responses to PINGs that were sent before the sync", () => {
    const { fixture, follower } = startLeader();
    fixture.advance(tickTimeMs / 2);
    fixture.advance(tickTimeMs / 2);
    const xid = sendSync(fixture);
    fixture.send(follower, PacketType.REQUEST, -1n, learnerSyncRequest);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal([pingSummary, pingSummary, pingSummary]);
    respondToPing(fixture, follower);
    respondToPing(fixture, follower);
    expect(takeReplyXids(fixture)).to.deep.equal([]);
    respondToPing(fixture, follower);
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal([pingSummary]);
    respondToPing(fixture, follower);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["SYNC 0"]);
  });

  it("does not answer a learner's sync while it drops that learner's writes", () => {
    const { fixture, follower } = startLeader();
    fixture.core.server.stop();
    fixture.core.server.drain();
    fixture.send(follower, PacketType.REQUEST, -1n, learnerSyncRequest);
    respondToPing(fixture, follower);
    expect(fixture.takePacketSummaries(follower)).to.not.include("SYNC 0");
  });

  it("ignores a PING response that arrived just before the sync", () => {
    const { fixture, follower } = startLeader();
    sendSync(fixture);
    respondToPing(fixture, follower);
    respondToPing(fixture, follower);
    takeReplyXids(fixture);
    sendSync(fixture);
    expect(takeReplyXids(fixture)).to.deep.equal([]);
  });

  it("batches syncs that arrive during a PING round into the next round", () => {
    const { fixture, follower } = startLeader();
    const [firstXid, ...laterXids] = Array.from({ length: 20 }, () => sendSync(fixture));
    respondToPing(fixture, follower);
    expect(takeReplyXids(fixture)).to.deep.equal([firstXid]);
    respondToPing(fixture, follower);
    expect(takeReplyXids(fixture)).to.deep.equal(laterXids);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal([pingSummary, pingSummary]);
  });

  it("does not use observers to confirm leadership", () => {
    const { fixture } = startLeader();
    const observer = fixture.addLearner(3n, false);
    sendSync(fixture);
    expect(fixture.takePacketSummaries(observer)).to.deep.equal([]);
    fixture.advance(tickTimeMs / 2);
    respondToPing(fixture, observer);
    expect(takeReplyXids(fixture)).to.deep.equal([]);
  });

  it("counts a follower that joins during a PING round", () => {
    const { fixture } = startLeader();
    const lateFollower = fixture.connectLearner(3n);
    fixture.send(lateFollower, PacketType.ACKEPOCH, 0n, new Uint8Array(4));
    fixture.advance(tickTimeMs / 2);
    expect(fixture.takePacketSummaries(lateFollower)).to.include(pingSummary);
    const xid = sendSync(fixture);
    fixture.send(lateFollower, PacketType.ACK, epochZxid);
    fixture.send(lateFollower, PacketType.ACK, epochZxid);
    expect(fixture.takePacketSummaries(lateFollower).slice(1)).to.deep.equal([pingSummary]);
    respondToPing(fixture, lateFollower);
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
  });

  it("accepts the ACKs of a later write as confirmation of leadership", () => {
    const { fixture, follower } = startLeader();
    const xid = sendSync(fixture);
    fixture.send(follower, PacketType.REQUEST, -1n, learnerSyncRequest);
    fixture.write();
    fixture.core.markLogged(epochZxid + 2n);
    fixture.takePackets(follower);
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal(["SYNC 0", "COMMIT 100000002"]);
    expect(takeReplyXids(fixture)).to.deep.equal([xid, xid + 1]);
  });

  it("does not accept the ACKs of an earlier write as confirmation of leadership", () => {
    const { fixture, follower } = startLeader();
    fixture.write();
    const xid = sendSync(fixture);
    fixture.core.markLogged(epochZxid + 2n);
    fixture.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(takeReplyXids(fixture)).to.deep.equal([xid - 1]);
    respondToPing(fixture, follower);
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
  });

  it("requires PING responses from two followers in a five-server ensemble", () => {
    const { fixture, followers } = startLeaderWithConfig([1, 2, 3, 4, 5].map(formatServerLine).join("\n"));
    const xid = sendSync(fixture);
    respondToPing(fixture, followers[3]);
    expect(takeReplyXids(fixture)).to.deep.equal([]);
    respondToPing(fixture, followers[1]);
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
  });

  it("honors hierarchical quorum groups and weights", () => {
    const hierarchyLines = ["group.1=1:2:3", "weight.1=1", "weight.2=1", "weight.3=5"];
    const { fixture, followers } = startLeaderWithConfig(
      [...[1, 2, 3].map(formatServerLine), ...hierarchyLines].join("\n"),
    );
    const xid = sendSync(fixture);
    respondToPing(fixture, followers[0]);
    expect(takeReplyXids(fixture)).to.deep.equal([]);
    respondToPing(fixture, followers[1]);
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
  });

  it("requires a quorum of both configurations during a reconfiguration", () => {
    const { fixture, followers } = startLeaderWithConfig([1, 2, 3].map(formatServerLine).join("\n"));
    fixture.configs.lastSeen = QuorumConfig.fromText([1, 3].map(formatServerLine).join("\n")).withVersion(
      epochZxid + 2n,
    );
    const xid = sendSync(fixture);
    respondToPing(fixture, followers[0]);
    expect(takeReplyXids(fixture)).to.deep.equal([]);
    respondToPing(fixture, followers[1]);
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
  });

  it("consults the oracle if the only follower disconnects", () => {
    const { fixture, followers } = startLeaderWithConfig(
      [1, 2].map(formatServerLine).join("\n"),
      new Oracle(() => true),
    );
    const xid = sendSync(fixture);
    fixture.leader.learners.onConnectionLost(followers[0], "reset");
    expect(takeReplyXids(fixture)).to.deep.equal([]);
    fixture.advance(tickTimeMs / 2);
    fixture.advance(tickTimeMs / 2);
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
    const nextXid = sendSync(fixture);
    expect(takeReplyXids(fixture)).to.deep.equal([nextXid]);
  });

  it("does not delay reads that are not preceded by a sync", () => {
    const { fixture, follower } = startLeader();
    const xid = fixture.core.clients[0].send(OpCode.getData, { path: "/", watch: false });
    expect(takeReplyXids(fixture)).to.deep.equal([xid]);
    expect(fixture.takePacketSummaries(follower)).to.deep.equal([]);
  });
});
