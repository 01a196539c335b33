import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { LearnerRequest, PacketType } from "../../../../../protocol/records/quorum.ts";
import { Oracle } from "../../../../../src/core/quorum/oracle.ts";
import { QuorumConfig } from "../../../../../src/core/quorum/quorumConfig.ts";
import type { ConnectedLearner } from "../../../../../src/core/zab/leader/connectedLearner.ts";
import { epochZxid, established, line, Subject, tickTimeMs, withClient } from "./subject.ts";

const ping = "PING 100000001";
const learnerSync = LearnerRequest.encode({
  sessionId: 5n,
  cxid: 1,
  type: OpCode.sync,
  body: new Uint8Array(0),
});

/** Returns server 1 as the leader of a three-server ensemble, with follower 2 and a client. */
function leading(): ReturnType<typeof established> {
  const both = established();
  withClient(both);
  return both;
}

/**
 * Returns server 1 as the leader of the given configuration, with all other voters as followers and one
 * client.
 */
function leadingAll(text: string, oracle: Oracle | null = null) {
  const subject = new Subject();
  const config = QuorumConfig.fromText(text);
  Object.assign(subject.configs, { committed: config, lastSeen: config, oracle });
  const others = [...config.votingMembers].filter((sid) => sid !== 1n);
  const followers = others.map((sid) => subject.call(sid));
  for (const each of followers) subject.send(each, PacketType.ACKEPOCH, 0n, new Uint8Array(4));
  for (const each of followers) subject.send(each, PacketType.ACK, epochZxid);
  for (const each of followers.slice(1)) subject.sent(each);
  const client = subject.core.accept();
  client.connect({});
  subject.core.logged(epochZxid + 1n);
  for (const each of followers) subject.send(each, PacketType.ACK, epochZxid + 1n);
  subject.core.pump();
  client.connected();
  for (const each of followers) subject.sent(each);
  return { subject, followers };
}

const sync = (subject: Subject): number => subject.core.clients[0].send(OpCode.sync, { path: "/" });
const answer = (subject: Subject, learner: ConnectedLearner): void =>
  subject.send(learner, PacketType.PING, epochZxid + 1n, new Uint8Array(0));

/** Returns the xids of the replies that the client has received since the last call. */
function replies(subject: Subject): number[] {
  subject.core.pump();
  return subject.core.clients[0].take().flatMap((each) => (each.kind === "reply" ? [each.xid] : []));
}

describe("Leader: sync requires a quorum", () => {
  it("replies to its client once a follower responds to a PING, without logging a transaction", () => {
    const { subject, follower } = leading();
    const xid = sync(subject);
    const read = subject.core.clients[0].send(OpCode.exists, { path: "/", watch: false });
    expect(subject.said(follower)).to.deep.equal([ping]);
    expect(replies(subject)).to.deep.equal([]);
    answer(subject, follower);
    expect(replies(subject)).to.deep.equal([xid, read]);
    expect(subject.core.lastAppendedZxid).to.equal(epochZxid + 1n);
    expect(subject.core.server.outstanding.inProcess).to.equal(0);
  });

  it("ignores responses to earlier PINGs, which may have sat in the socket during a pause", () => {
    const { subject, follower } = leading();
    subject.advance(tickTimeMs / 2);
    subject.advance(tickTimeMs / 2);
    const xid = sync(subject);
    subject.send(follower, PacketType.REQUEST, -1n, learnerSync);
    expect(subject.said(follower)).to.deep.equal([ping, ping, ping]);
    answer(subject, follower);
    answer(subject, follower);
    expect(replies(subject)).to.deep.equal([]);
    answer(subject, follower);
    expect(replies(subject)).to.deep.equal([xid]);
    expect(subject.said(follower)).to.deep.equal([ping]);
    answer(subject, follower);
    expect(subject.said(follower)).to.deep.equal(["SYNC 0"]);
  });

  it("ignores a response that arrived before the request, however recently", () => {
    const { subject, follower } = leading();
    sync(subject);
    answer(subject, follower);
    answer(subject, follower);
    replies(subject);
    sync(subject);
    expect(replies(subject)).to.deep.equal([]);
  });

  it("lets syncs that arrive during a round share the next round", () => {
    const { subject, follower } = leading();
    const [first, ...later] = Array.from({ length: 20 }, () => sync(subject));
    answer(subject, follower);
    expect(replies(subject)).to.deep.equal([first]);
    answer(subject, follower);
    expect(replies(subject)).to.deep.equal(later);
    expect(subject.said(follower)).to.deep.equal([ping, ping]);
  });

  it("neither pings nor counts observers", () => {
    const { subject } = leading();
    const observer = subject.learner(3n, false);
    sync(subject);
    expect(subject.said(observer)).to.deep.equal([]);
    subject.advance(tickTimeMs / 2);
    answer(subject, observer);
    expect(replies(subject)).to.deep.equal([]);
  });

  it("pings a follower that joins mid-round and does not wait for PINGs sent before its UPTODATE", () => {
    const { subject } = leading();
    const late = subject.call(3n);
    subject.send(late, PacketType.ACKEPOCH, 0n, new Uint8Array(4));
    subject.advance(tickTimeMs / 2);
    expect(subject.said(late)).to.include(ping);
    const xid = sync(subject);
    subject.send(late, PacketType.ACK, epochZxid);
    subject.send(late, PacketType.ACK, epochZxid);
    expect(subject.said(late).slice(1)).to.deep.equal([ping]);
    answer(subject, late);
    expect(replies(subject)).to.deep.equal([xid]);
  });

  it("accepts the ACKs of a later write as confirmation and replies before committing it", () => {
    const { subject, follower } = leading();
    const xid = sync(subject);
    subject.send(follower, PacketType.REQUEST, -1n, learnerSync);
    subject.write();
    subject.core.logged(epochZxid + 2n);
    subject.sent(follower);
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["SYNC 0", "COMMIT 100000002"]);
    expect(replies(subject)).to.deep.equal([xid, xid + 1]);
  });

  it("does not accept the ACKs of an earlier write as confirmation", () => {
    const { subject, follower } = leading();
    subject.write();
    const xid = sync(subject);
    subject.core.logged(epochZxid + 2n);
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(replies(subject)).to.deep.equal([xid - 1]);
    answer(subject, follower);
    expect(replies(subject)).to.deep.equal([xid]);
  });

  it("requires two of the four followers in a five-server ensemble", () => {
    const { subject, followers } = leadingAll([1, 2, 3, 4, 5].map(line).join("\n"));
    const xid = sync(subject);
    answer(subject, followers[3]);
    expect(replies(subject)).to.deep.equal([]);
    answer(subject, followers[1]);
    expect(replies(subject)).to.deep.equal([xid]);
  });

  it("honors groups and weights", () => {
    const weights = ["group.1=1:2:3", "weight.1=1", "weight.2=1", "weight.3=5"];
    const { subject, followers } = leadingAll([...[1, 2, 3].map(line), ...weights].join("\n"));
    const xid = sync(subject);
    answer(subject, followers[0]);
    expect(replies(subject)).to.deep.equal([]);
    answer(subject, followers[1]);
    expect(replies(subject)).to.deep.equal([xid]);
  });

  it("requires a quorum of both configurations during a reconfiguration", () => {
    const { subject, followers } = leadingAll([1, 2, 3].map(line).join("\n"));
    subject.configs.lastSeen = QuorumConfig.fromText([1, 3].map(line).join("\n")).withVersion(epochZxid + 2n);
    const xid = sync(subject);
    answer(subject, followers[0]);
    expect(replies(subject)).to.deep.equal([]);
    answer(subject, followers[1]);
    expect(replies(subject)).to.deep.equal([xid]);
  });

  it("consults the oracle once the only follower is lost", () => {
    const { subject, followers } = leadingAll([1, 2].map(line).join("\n"), new Oracle(() => true));
    const xid = sync(subject);
    subject.leader.learners.lost(followers[0], "reset");
    expect(replies(subject)).to.deep.equal([]);
    subject.advance(tickTimeMs / 2);
    subject.advance(tickTimeMs / 2);
    expect(replies(subject)).to.deep.equal([xid]);
    const next = sync(subject);
    expect(replies(subject)).to.deep.equal([next]);
  });

  it("serves plain reads immediately", () => {
    const { subject, follower } = leading();
    const xid = subject.core.clients[0].send(OpCode.getData, { path: "/", watch: false });
    expect(replies(subject)).to.deep.equal([xid]);
    expect(subject.said(follower)).to.deep.equal([]);
  });
});
