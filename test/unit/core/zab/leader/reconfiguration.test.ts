import { expect } from "chai";
import { ErrorCode, errorCodeName } from "../../../../../protocol/errors.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  AckEpoch,
  ActivateInfo,
  InformAndActivate,
  LearnerRequest,
  PacketType,
  packetTypeName,
  type QuorumPacket,
} from "../../../../../protocol/records/quorum.ts";
import { QuorumConfig } from "../../../../../src/core/quorum/quorumConfig.ts";
import type { ConnectedLearner } from "../../../../../src/core/zab/leader/connectedLearner.ts";
import { epochZxid, line, Subject, tickTimeMs, withClient } from "./subject.ts";

interface Change {
  readonly joiningServers: string | null;
  readonly leavingServers: string | null;
  readonly newMembers: string | null;
  readonly curConfigId: bigint;
}

const none = new Uint8Array(0);
const nobody: Change = { joiningServers: null, leavingServers: null, newMembers: null, curConfigId: -1n };
/** The zxid of the first write, which follows the client's createSession. */
const firstWrite = epochZxid + 2n;

/** Returns server 1 as the leader of servers 2 and 3, with one client and reconfiguration enabled. */
function changeable(multiAddressEnabled = false): {
  subject: Subject;
  two: ConnectedLearner;
  three: ConnectedLearner;
} {
  const subject = new Subject();
  subject.multiAddressEnabled = multiAddressEnabled;
  subject.configs.isChangeable = true;
  const two = subject.learner(2n);
  const three = subject.learner(3n);
  const open = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
  subject.core.server.tree.setAcl("/zookeeper/config", open, 1);
  withClient({ subject, follower: two });
  subject.send(three, PacketType.ACK, epochZxid + 1n);
  subject.sent(three);
  return { subject, two, three };
}

function ask(subject: Subject, change: Partial<Change>): number {
  return subject.core.clients[0].send(OpCode.reconfig, { ...nobody, ...change });
}

/** Submits a reconfiguration and returns the name of its result code once a quorum has logged the outcome. */
function refusal(
  change: Partial<Change>,
  prepare: (subject: Subject) => void = () => undefined,
  multiAddressEnabled = false,
): string {
  const { subject, two } = changeable(multiAddressEnabled);
  prepare(subject);
  const xid = ask(subject, change);
  const last = subject.core.server.writePath.prep.lastZxid;
  subject.core.logged(last);
  subject.send(two, PacketType.ACK, last);
  subject.core.pump();
  return errorCodeName(subject.core.clients[0].takeReply(xid).err);
}

function activation(packets: QuorumPacket[]): string[] {
  return packets.map(({ type, zxid, data }) => {
    const at = `${packetTypeName(type)} ${(zxid - epochZxid).toString()}`;
    const bytes = data ?? new Uint8Array(0);
    if (type === PacketType.COMMITANDACTIVATE)
      return `${at} led by ${ActivateInfo.decode(bytes).designatedLeader}`;
    if (type === PacketType.INFORMANDACTIVATE)
      return `${at} led by ${InformAndActivate.decode(bytes).designatedLeader}`;
    return at;
  });
}

describe("a leader during reconfiguration", () => {
  it("versions the initial configuration with its epoch and sends it in NEWLEADER", () => {
    const subject = new Subject();
    subject.configs.isChangeable = true;
    const two = subject.call(2n);
    subject.sent(two);
    subject.send(two, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    const [, newLeader] = subject.sent(two);
    expect(Buffer.from(newLeader.data ?? []).toString()).to.match(/version=100000000$/);
    expect(subject.activated).to.deep.equal([]);
    subject.send(two, PacketType.ACK, epochZxid);
    expect(subject.activated).to.deep.equal(["100000000 led by 1"]);
  });

  it("commits a change with quorums of both configurations, and later writes with only the new one", () => {
    const { subject, two, three } = changeable();
    const four = subject.learner(4n);
    const five = subject.learner(5n);
    ask(subject, { joiningServers: [line(4), line(5)].join(",") });
    expect(subject.activated).to.have.length(1);
    subject.write("/behind");
    subject.core.logged(firstWrite + 1n);
    subject.send(two, PacketType.ACK, firstWrite + 1n);
    // Two of the three old voters have acknowledged, but the five new voters need a third ack.
    expect(subject.activated).to.have.length(1);
    for (const handler of [two, three, four, five]) subject.sent(handler);
    subject.send(four, PacketType.ACK, firstWrite);
    expect(subject.activated.at(-1)).to.equal("100000002 led by 1");
    expect(activation(subject.sent(three))).to.deep.equal(["COMMITANDACTIVATE 2 led by 1"]);
    subject.send(four, PacketType.ACK, firstWrite + 1n);
    expect(activation(subject.sent(five))).to.deep.equal(["COMMITANDACTIVATE 2 led by 1", "COMMIT 3"]);
    // One of the three old voters and the two new voters are enough.
    subject.write("/later");
    subject.core.logged(firstWrite + 2n);
    for (const handler of [four, five]) {
      expect(subject.core.server.lastProcessedZxid).to.equal(firstWrite + 1n);
      subject.send(handler, PacketType.ACK, firstWrite + 2n);
    }
    expect(subject.core.server.lastProcessedZxid).to.equal(firstWrite + 2n);
  });

  it("commits writes proposed during a change without acks from the removed voters", () => {
    const { subject, two } = changeable();
    const four = subject.learner(4n);
    ask(subject, { newMembers: [line(1), line(4)].join(",") });
    subject.write("/during");
    subject.core.logged(firstWrite + 1n);
    subject.send(four, PacketType.ACK, firstWrite + 1n);
    subject.send(two, PacketType.ACK, firstWrite);
    expect(subject.core.server.lastProcessedZxid).to.equal(firstWrite + 1n);
  });

  describe("while a learner is syncing", () => {
    /** Server 4 receives its data slowly. A write, a reconfiguration and another write are in flight. */
    function withSyncingLearner(startsFirst: boolean): ReturnType<typeof changeable> & {
      four: ConnectedLearner;
    } {
      const members = changeable();
      const { subject } = members;
      subject.isSlow = true;
      const four = subject.call(4n);
      const start = (): void =>
        subject.send(four, PacketType.ACKEPOCH, epochZxid + 1n, AckEpoch.encode({ currentEpoch: 1 }));
      if (startsFirst) start();
      subject.write("/before");
      ask(subject, { joiningServers: line(4) });
      subject.write("/after");
      if (!startsFirst) start();
      return { ...members, four };
    }

    /**
     * Completes the synchronization. Returns the packets after LEADERINFO and DIFF, and the configuration
     * version in NEWLEADER.
     */
    function finishSync(subject: Subject, learner: ConnectedLearner): { order: string[]; version: bigint } {
      subject.streams.get(learner)?.finish();
      const packets = subject.sent(learner).slice(2);
      const text = packets.find(({ type }) => type === PacketType.NEWLEADER)?.data ?? none;
      const { version } = QuorumConfig.fromText(Buffer.from(text).toString());
      return { order: activation(packets), version };
    }

    it("sends the committed configuration in NEWLEADER and the pending one after it", () => {
      for (const startsFirst of [true, false]) {
        const { subject, four } = withSyncingLearner(startsFirst);
        expect(finishSync(subject, four)).to.deep.equal({
          order: ["PROPOSAL 2", "NEWLEADER 0", "PROPOSAL 3", "PROPOSAL 4"],
          version: epochZxid,
        });
      }
    });

    it("sends the deferred proposals once if the reconfiguration commits before NEWLEADER", () => {
      const { subject, two, three, four } = withSyncingLearner(true);
      subject.core.logged(firstWrite + 1n);
      for (const follower of [two, three]) subject.send(follower, PacketType.ACK, firstWrite + 1n);
      expect(finishSync(subject, four)).to.deep.equal({
        order: [
          "PROPOSAL 2",
          "COMMIT 2",
          "PROPOSAL 3",
          "PROPOSAL 4",
          "COMMITANDACTIVATE 3 led by 1",
          "NEWLEADER 0",
        ],
        version: firstWrite + 1n,
      });
    });
  });

  it("hands over to the voter with the longest log when it is removed, then stops committing", () => {
    const { subject, two, three } = changeable();
    const observer = subject.learner(9n, false);
    for (const handler of [two, three, observer]) subject.sent(handler);
    ask(subject, { joiningServers: line(4), leavingServers: "1" });
    subject.write("/behind");
    const four = subject.learner(4n);
    subject.send(four, PacketType.ACK, firstWrite);
    subject.send(three, PacketType.ACK, firstWrite + 1n);
    for (const handler of [three, observer]) subject.sent(handler);
    subject.send(two, PacketType.ACK, firstWrite);
    expect(subject.activated.at(-1)).to.equal("100000002 led by 3");
    expect(activation(subject.sent(three))).to.deep.equal(["COMMITANDACTIVATE 2 led by 3"]);
    expect(activation(subject.sent(observer))).to.deep.equal(["INFORMANDACTIVATE 2 led by 3"]);
    subject.core.logged(firstWrite + 1n);
    for (const handler of [two, four]) subject.send(handler, PacketType.ACK, firstWrite + 1n);
    expect(subject.core.server.lastProcessedZxid).to.equal(firstWrite);
  });

  it("does not respond to a sync after a handover, since the new leader may have committed more", () => {
    const { subject, two, three } = changeable();
    ask(subject, { leavingServers: "1" });
    for (const handler of [two, three]) subject.send(handler, PacketType.ACK, firstWrite);
    subject.core.logged(firstWrite);
    subject.core.pump();
    expect(subject.activated.at(-1)).to.equal("100000002 led by 2");
    subject.sent(two);
    const request = LearnerRequest.encode({ sessionId: 1n, cxid: 1, type: OpCode.sync, body: none });
    subject.send(two, PacketType.REQUEST, -1n, request);
    expect(subject.said(two)).to.deep.equal([]);
    const [client] = subject.core.clients;
    client.send(OpCode.sync, { path: "/" });
    expect(client.closed).to.equal(true);
  });

  it("requires a quorum of a possibly active configuration from the first connection onward", () => {
    const subject = new Subject();
    subject.configs.isChangeable = true;
    const later = QuorumConfig.fromText([line(3), line(4), line(5)].join("\n")).withVersion(7n);
    subject.configs.lastSeen = later;
    const calls = [2n, 4n].map((sid) => subject.call(sid));
    expect(calls.map((handler) => subject.said(handler))).to.deep.equal([[], []]);
    const five = subject.call(5n);
    expect(subject.said(five)).to.deep.equal(["LEADERINFO 100000000"]);
  });

  /**
   * Returns a leader of servers 1, 2 and 3 that has seen `lines` proposed as a configuration in epoch 1. By
   * default, the proposal is past the end of the leader's log.
   */
  function beforeProposed(lines: readonly string[], lastZxid = epochZxid + 4n): Subject {
    const subject = new Subject({ currentEpoch: 1, acceptedEpoch: 1, lastZxid, callsMsMin: 2 * tickTimeMs });
    subject.configs.isChangeable = true;
    const later = QuorumConfig.fromText(lines.join("\n")).withVersion(epochZxid + 6n);
    subject.configs.lastSeen = later;
    return subject;
  }

  function ackEpoch(subject: Subject, handler: ConnectedLearner, zxid: bigint): void {
    subject.send(handler, PacketType.ACKEPOCH, zxid, AckEpoch.encode({ currentEpoch: 1 }));
  }

  it("counts observers that vote in the proposed configuration and can designate one as leader", () => {
    const subject = beforeProposed([line(4), line(5)]);
    const called = [subject.call(2n), subject.call(5n), subject.call(4n, false)];
    for (const handler of called) ackEpoch(subject, handler, epochZxid + 4n);
    for (const handler of called) subject.send(handler, PacketType.ACK, epochZxid * 2n);
    expect(subject.activated).to.deep.equal(["100000006 led by 4"]);
  });

  it("does not count a voter that connects as an observer, because it would not ack proposals", () => {
    const subject = beforeProposed([line(1), line(2)]);
    const two = subject.call(2n, false);
    expect(subject.said(two)).to.deep.equal([]);
  });

  it("accepts a new member with a longer log unless the proposed configuration may have been active", () => {
    for (const [lastZxid, isTaken] of [
      [epochZxid + 5n, true],
      [epochZxid + 6n, false],
    ] as const) {
      const subject = beforeProposed([line(1), line(4)], lastZxid);
      const [two, four] = [subject.call(2n), subject.call(4n)];
      ackEpoch(subject, four, epochZxid + 9n);
      expect(four.phase).to.equal("acked");
      ackEpoch(subject, two, epochZxid + 4n);
      expect(four.phase).to.equal(isTaken ? "told" : "acked");
      subject.advance(2 * tickTimeMs);
      // Once it is dropped, server 4 can run for leader itself.
      expect(subject.closed).to.deep.equal(isTaken ? [] : ["4: server 4 is ahead of its leader"]);
    }
  });

  it("steps down without a quorum of the proposed configuration", () => {
    const { subject, two, three } = changeable();
    const learners = [4n, 5n, 6n].map((sid) => subject.learner(sid));
    ask(subject, { joiningServers: [line(4), line(5), line(6), line(7)].join(",") });
    for (const handler of learners) subject.leader.learners.lost(handler, "gone");
    for (let i = 0; i < 4; i++) {
      for (const handler of [two, three]) subject.send(handler, PacketType.PING, 0n, new Uint8Array(0));
      subject.advance(500);
    }
    expect(subject.gaveUp).to.equal("too few followers are in touch");
  });

  it("rejects invalid changes with the same error codes as ZooKeeper", () => {
    const busy = (subject: Subject): void =>
      void (subject.configs.lastSeen = subject.configs.committed.withVersion(7n));
    expect(refusal({ leavingServers: "3" })).to.equal("OK");
    expect(refusal({ leavingServers: "3" }, busy)).to.equal("RECONFIGINPROGRESS");
    expect(refusal({ leavingServers: "3", curConfigId: 5n })).to.equal("BADVERSION");
    expect(refusal({ leavingServers: "3", curConfigId: epochZxid })).to.equal("OK");
    expect(refusal({ leavingServers: "2,3" })).to.equal("BADARGUMENTS");
    expect(refusal({ leavingServers: "three" })).to.equal("MARSHALLINGERROR");
    expect(refusal({ joiningServers: "server.4=127.0.0.1:1:2" })).to.equal("BADARGUMENTS");
    expect(refusal({ joiningServers: "server.4" })).to.equal("BADARGUMENTS");
    expect(refusal({ joiningServers: "server.x=127.0.0.1:1:2;3" })).to.equal("MARSHALLINGERROR");
    expect(refusal({ joiningServers: [4, 5, 6].map(line).join(",") })).to.equal("NEWCONFIGNOQUORUM");
    expect(refusal({ newMembers: [1, 2, 3].map(line).join("\n") })).to.equal("OK");
    expect(refusal({ newMembers: [1, 2].map(line).join(",") })).to.equal("OK");
    expect(refusal({ newMembers: line(1) })).to.equal("BADARGUMENTS");
    expect(refusal({ newMembers: "clientPort=2181" })).to.equal("BADARGUMENTS");
    const twice = ["server.4=10.0.0.1:1:2;10.0.0.1:3", "server.5=10.0.0.1:3:4;10.0.0.1:5"].join(",");
    expect(refusal({ joiningServers: twice })).to.equal("BADARGUMENTS");
  });

  it("rejects a server entry that uses the same port twice", () => {
    for (const [clients, expected] of [
      ["127.0.0.1:3;127.0.0.1:3", "BADARGUMENTS"],
      ["3;127.0.0.1:3", "BADARGUMENTS"],
      ["127.0.0.1:1", "BADARGUMENTS"],
      [";2", "BADARGUMENTS"],
      ["localhost:1", "BADARGUMENTS"],
      ["LOCALHOST:3;[0:0:0:0:0:0:0:1]:3", "BADARGUMENTS"],
      ["[::ffff:127.0.0.1]:2", "BADARGUMENTS"],
      ["[fd00::A]:3;[fd00:0::a]:3", "BADARGUMENTS"],
      ["Host:3;host:3", "BADARGUMENTS"],
      ["[::1]:1", "OK"],
      ["0;0", "OK"],
      ["10.0.0.1:3;10.0.0.2:3", "OK"],
    ]) {
      const server = `server.3=127.0.0.1:1:2;${clients}`;
      expect(refusal({ joiningServers: server }), server).to.equal(expected);
      expect(refusal({ newMembers: [line(1), line(2), server].join() }), server).to.equal(expected);
    }
  });

  it("accepts an observer's unused quorum port as its client port", () => {
    expect(refusal({ joiningServers: "server.4=127.0.0.1:1:2:observer;localhost:1" })).to.equal("OK");
  });

  it("rejects a negative weight", () => {
    const members = [...[1, 2, 3].map(line), "group.1=1:2:3"].join(",");
    expect(refusal({ newMembers: `${members},weight.3=0` })).to.equal("OK");
    expect(refusal({ newMembers: `${members},weight.3=-1` })).to.equal("BADARGUMENTS");
  });

  it("accepts multiple addresses for one server only with multiAddress.enabled", () => {
    const many = "server.3=10.0.0.1:1:2|10.0.0.2:1:2;10.0.0.1:3";
    const members = [line(1), line(2), many].join(",");
    for (const change of [{ joiningServers: many }, { newMembers: members }]) {
      expect(refusal(change)).to.equal("BADARGUMENTS");
      expect(refusal(change, undefined, true)).to.equal("OK");
    }
    const { subject } = changeable();
    ask(subject, { joiningServers: many });
    expect(subject.configs.lastSeen.version).to.equal(subject.configs.committed.version);
  });

  it("rejects a second change while one is in progress", () => {
    const { subject } = changeable();
    ask(subject, { leavingServers: "3" });
    ask(subject, { leavingServers: "2" });
    const [, second] = [...subject.core.server.writePath.outstanding()];
    expect(second.op).to.deep.equal({
      type: OpCode.error,
      record: { err: ErrorCode.RECONFIGINPROGRESS },
    });
    expect(subject.configs.lastSeen.text).to.equal(
      QuorumConfig.fromText([line(1), line(2)].join("\n")).withVersion(firstWrite).text,
    );
  });
});
