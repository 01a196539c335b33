import { expect } from "chai";
import { ErrorCode, errorCodeName } from "../../../../../protocol/errorCodes.ts";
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
import type { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { epochZxid, formatServerLine, LeaderFixture, openSession, tickTimeMs } from "./leaderFixture.ts";

interface ConfigChange {
  readonly joiningServers: string | null;
  readonly leavingServers: string | null;
  readonly newMembers: string | null;
  readonly curConfigId: bigint;
}

const emptyData = new Uint8Array(0);
const emptyChange: ConfigChange = {
  joiningServers: null,
  leavingServers: null,
  newMembers: null,
  curConfigId: -1n,
};
/** The zxid of the first write, which follows the client's createSession. */
const firstWriteZxid = epochZxid + 2n;

/**
 * Starts server 1 as the leader with reconfiguration enabled, and connects servers 2 and 3 and one client.
 */
function startReconfigurableLeader(multiAddressEnabled = false): {
  fixture: LeaderFixture;
  server2: LearnerHandler;
  server3: LearnerHandler;
} {
  const fixture = new LeaderFixture();
  fixture.multiAddressEnabled = multiAddressEnabled;
  fixture.configs.isReconfigEnabled = true;
  const server2 = fixture.addLearner(2n);
  const server3 = fixture.addLearner(3n);
  const openAcl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
  fixture.core.server.tree.setAcl("/zookeeper/config", openAcl, 1);
  openSession({ fixture, follower: server2 });
  fixture.send(server3, PacketType.ACK, epochZxid + 1n);
  fixture.takePackets(server3);
  return { fixture, server2, server3 };
}

function sendReconfig(fixture: LeaderFixture, change: Partial<ConfigChange>): number {
  return fixture.core.clients[0].send(OpCode.reconfig, { ...emptyChange, ...change });
}

/**
 * Submits a reconfig request to a new leader, commits the resulting transaction and returns the name of the
 * reply's error code.
 */
function tryReconfig(
  change: Partial<ConfigChange>,
  prepare: (fixture: LeaderFixture) => void = () => undefined,
  multiAddressEnabled = false,
): string {
  const { fixture, server2 } = startReconfigurableLeader(multiAddressEnabled);
  prepare(fixture);
  const xid = sendReconfig(fixture, change);
  const lastZxid = fixture.core.server.writePath.prep.lastZxid;
  fixture.core.markLogged(lastZxid);
  fixture.send(server2, PacketType.ACK, lastZxid);
  fixture.core.pump();
  return errorCodeName(fixture.core.clients[0].takeReply(xid).err);
}

function formatPackets(packets: QuorumPacket[]): string[] {
  return packets.map(({ type, zxid, data }) => {
    const label = `${packetTypeName(type)} ${(zxid - epochZxid).toString()}`;
    const bytes = data ?? new Uint8Array(0);
    if (type === PacketType.COMMITANDACTIVATE)
      return `${label} led by ${ActivateInfo.decode(bytes).designatedLeader}`;
    if (type === PacketType.INFORMANDACTIVATE)
      return `${label} led by ${InformAndActivate.decode(bytes).designatedLeader}`;
    return label;
  });
}

describe("a leader during reconfiguration", () => {
  it("sets the initial configuration's version in NEWLEADER to the new epoch's zxid", () => {
    const fixture = new LeaderFixture();
    fixture.configs.isReconfigEnabled = true;
    const server2 = fixture.connectLearner(2n);
    fixture.takePackets(server2);
    fixture.send(server2, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    const [, newLeaderPacket] = fixture.takePackets(server2);
    expect(Buffer.from(newLeaderPacket.data ?? []).toString()).to.match(/version=100000000$/);
    expect(fixture.activatedConfigs).to.deep.equal([]);
    fixture.send(server2, PacketType.ACK, epochZxid);
    expect(fixture.activatedConfigs).to.deep.equal(["100000000 led by 1"]);
  });

  it("requires quorums of both configurations until the change commits", () => {
    const { fixture, server2, server3 } = startReconfigurableLeader();
    const server4 = fixture.addLearner(4n);
    const server5 = fixture.addLearner(5n);
    sendReconfig(fixture, { joiningServers: [formatServerLine(4), formatServerLine(5)].join(",") });
    expect(fixture.activatedConfigs).to.have.length(1);
    fixture.write("/behind");
    fixture.core.markLogged(firstWriteZxid + 1n);
    fixture.send(server2, PacketType.ACK, firstWriteZxid + 1n);
    // The old configuration has a quorum (two of three acks), but the new configuration does not (two of
    // five).
    expect(fixture.activatedConfigs).to.have.length(1);
    for (const handler of [server2, server3, server4, server5]) fixture.takePackets(handler);
    fixture.send(server4, PacketType.ACK, firstWriteZxid);
    expect(fixture.activatedConfigs.at(-1)).to.equal("100000002 led by 1");
    expect(formatPackets(fixture.takePackets(server3))).to.deep.equal(["COMMITANDACTIVATE 2 led by 1"]);
    fixture.send(server4, PacketType.ACK, firstWriteZxid + 1n);
    expect(formatPackets(fixture.takePackets(server5))).to.deep.equal([
      "COMMITANDACTIVATE 2 led by 1",
      "COMMIT 3",
    ]);
    // The new configuration is active, so the leader and the two new voters form a quorum without servers 2
    // and 3.
    fixture.write("/later");
    fixture.core.markLogged(firstWriteZxid + 2n);
    for (const handler of [server4, server5]) {
      expect(fixture.core.server.lastProcessedZxid).to.equal(firstWriteZxid + 1n);
      fixture.send(handler, PacketType.ACK, firstWriteZxid + 2n);
    }
    expect(fixture.core.server.lastProcessedZxid).to.equal(firstWriteZxid + 2n);
  });

  it("commits writes proposed during a change without acks from the removed voters", () => {
    const { fixture, server2 } = startReconfigurableLeader();
    const server4 = fixture.addLearner(4n);
    sendReconfig(fixture, { newMembers: [formatServerLine(1), formatServerLine(4)].join(",") });
    fixture.write("/during");
    fixture.core.markLogged(firstWriteZxid + 1n);
    fixture.send(server4, PacketType.ACK, firstWriteZxid + 1n);
    fixture.send(server2, PacketType.ACK, firstWriteZxid);
    expect(fixture.core.server.lastProcessedZxid).to.equal(firstWriteZxid + 1n);
  });

  describe("while a learner is syncing", () => {
    /**
     * Starts a leader with a write, a reconfig and another write in flight. Server 4 starts a slow
     * synchronization before these proposals if `shouldSyncFirst` is true, or after them otherwise.
     */
    function startWithSyncingLearner(shouldSyncFirst: boolean): ReturnType<
      typeof startReconfigurableLeader
    > & {
      server4: LearnerHandler;
    } {
      const ensemble = startReconfigurableLeader();
      const { fixture } = ensemble;
      fixture.isSlow = true;
      const server4 = fixture.connectLearner(4n);
      const startSync = (): void =>
        fixture.send(server4, PacketType.ACKEPOCH, epochZxid + 1n, AckEpoch.encode({ currentEpoch: 1 }));
      if (shouldSyncFirst) startSync();
      fixture.write("/before");
      sendReconfig(fixture, { joiningServers: formatServerLine(4) });
      fixture.write("/after");
      if (!shouldSyncFirst) startSync();
      return { ...ensemble, server4 };
    }

    /**
     * Completes the synchronization. Returns the packets that follow LEADERINFO and DIFF, together with the
     * configuration version that NEWLEADER carries.
     */
    function finishSync(
      fixture: LeaderFixture,
      learner: LearnerHandler,
    ): { order: string[]; version: bigint } {
      fixture.streams.get(learner)?.finish();
      const packets = fixture.takePackets(learner).slice(2);
      const configBytes = packets.find(({ type }) => type === PacketType.NEWLEADER)?.data ?? emptyData;
      const { version } = QuorumConfig.fromText(Buffer.from(configBytes).toString());
      return { order: formatPackets(packets), version };
    }

    it("sends the committed configuration in NEWLEADER and the pending one after it", () => {
      for (const shouldSyncFirst of [true, false]) {
        const { fixture, server4 } = startWithSyncingLearner(shouldSyncFirst);
        expect(finishSync(fixture, server4)).to.deep.equal({
          order: ["PROPOSAL 2", "NEWLEADER 0", "PROPOSAL 3", "PROPOSAL 4"],
          version: epochZxid,
        });
      }
    });

    it("sends deferred proposals exactly once if the reconfiguration commits before NEWLEADER", () => {
      const { fixture, server2, server3, server4 } = startWithSyncingLearner(true);
      fixture.core.markLogged(firstWriteZxid + 1n);
      for (const follower of [server2, server3]) fixture.send(follower, PacketType.ACK, firstWriteZxid + 1n);
      expect(finishSync(fixture, server4)).to.deep.equal({
        order: [
          "PROPOSAL 2",
          "COMMIT 2",
          "PROPOSAL 3",
          "COMMITANDACTIVATE 3 led by 1",
          "PROPOSAL 4",
          "NEWLEADER 0",
        ],
        version: firstWriteZxid + 1n,
      });
    });
  });

  it("hands leadership to the most up-to-date voter if the change removes the leader", () => {
    const { fixture, server2, server3 } = startReconfigurableLeader();
    const observer = fixture.addLearner(9n, false);
    for (const handler of [server2, server3, observer]) fixture.takePackets(handler);
    sendReconfig(fixture, { joiningServers: formatServerLine(4), leavingServers: "1" });
    fixture.write("/behind");
    const server4 = fixture.addLearner(4n);
    fixture.send(server4, PacketType.ACK, firstWriteZxid);
    fixture.send(server3, PacketType.ACK, firstWriteZxid + 1n);
    for (const handler of [server3, observer]) fixture.takePackets(handler);
    fixture.send(server2, PacketType.ACK, firstWriteZxid);
    expect(fixture.activatedConfigs.at(-1)).to.equal("100000002 led by 3");
    expect(formatPackets(fixture.takePackets(server3))).to.deep.equal(["COMMITANDACTIVATE 2 led by 3"]);
    expect(formatPackets(fixture.takePackets(observer))).to.deep.equal(["INFORMANDACTIVATE 2 led by 3"]);
    fixture.core.markLogged(firstWriteZxid + 1n);
    for (const handler of [server2, server4]) fixture.send(handler, PacketType.ACK, firstWriteZxid + 1n);
    expect(fixture.core.server.lastProcessedZxid).to.equal(firstWriteZxid);
  });

  it("does not respond to a sync after handing over leadership", () => {
    const { fixture, server2, server3 } = startReconfigurableLeader();
    sendReconfig(fixture, { leavingServers: "1" });
    for (const handler of [server2, server3]) fixture.send(handler, PacketType.ACK, firstWriteZxid);
    fixture.core.markLogged(firstWriteZxid);
    fixture.core.pump();
    expect(fixture.activatedConfigs.at(-1)).to.equal("100000002 led by 2");
    fixture.takePackets(server2);
    const request = LearnerRequest.encode({ sessionId: 1n, cxid: 1, type: OpCode.sync, body: emptyData });
    fixture.send(server2, PacketType.REQUEST, -1n, request);
    expect(fixture.takePacketSummaries(server2)).to.deep.equal([]);
    const [client] = fixture.core.clients;
    client.send(OpCode.sync, { path: "/" });
    expect(client.isClosed).to.equal(true);
  });

  it("requires a quorum of a possibly active configuration from the first connection onward", () => {
    const fixture = new LeaderFixture();
    fixture.configs.isReconfigEnabled = true;
    const proposedConfig = QuorumConfig.fromText(
      [formatServerLine(3), formatServerLine(4), formatServerLine(5)].join("\n"),
    ).withVersion(7n);
    fixture.configs.lastSeen = proposedConfig;
    const handlers = [2n, 4n].map((sid) => fixture.connectLearner(sid));
    expect(handlers.map((handler) => fixture.takePacketSummaries(handler))).to.deep.equal([[], []]);
    const server5 = fixture.connectLearner(5n);
    expect(fixture.takePacketSummaries(server5)).to.deep.equal(["LEADERINFO 100000000"]);
  });

  /**
   * Creates the leader of servers 1, 2 and 3, with `lines` as an uncommitted configuration proposed in epoch
   * 1. With the default `lastZxid`, the leader has not logged that proposal.
   */
  function startWithProposedConfig(lines: readonly string[], lastZxid = epochZxid + 4n): LeaderFixture {
    const fixture = new LeaderFixture({
      currentEpoch: 1,
      acceptedEpoch: 1,
      lastZxid,
      minConnectWaitMs: 2 * tickTimeMs,
    });
    fixture.configs.isReconfigEnabled = true;
    const proposedConfig = QuorumConfig.fromText(lines.join("\n")).withVersion(epochZxid + 6n);
    fixture.configs.lastSeen = proposedConfig;
    return fixture;
  }

  function sendAckEpoch(fixture: LeaderFixture, handler: LearnerHandler, zxid: bigint): void {
    fixture.send(handler, PacketType.ACKEPOCH, zxid, AckEpoch.encode({ currentEpoch: 1 }));
  }

  it("counts an observer toward the quorum if the proposed configuration promotes that observer", () => {
    const fixture = startWithProposedConfig([formatServerLine(4), formatServerLine(5)]);
    const handlers = [
      fixture.connectLearner(2n),
      fixture.connectLearner(5n),
      fixture.connectLearner(4n, false),
    ];
    for (const handler of handlers) sendAckEpoch(fixture, handler, epochZxid + 4n);
    for (const handler of handlers) fixture.send(handler, PacketType.ACK, epochZxid * 2n);
    expect(fixture.activatedConfigs).to.deep.equal(["100000006 led by 4"]);
  });

  it("does not count a current voter that connects as an observer", () => {
    const fixture = startWithProposedConfig([formatServerLine(1), formatServerLine(2)]);
    const server2 = fixture.connectLearner(2n, false);
    expect(fixture.takePacketSummaries(server2)).to.deep.equal([]);
  });

  it("drops a new member with a longer log if the reconfig may have committed", () => {
    for (const [lastZxid, isAccepted] of [
      [epochZxid + 5n, true],
      [epochZxid + 6n, false],
    ] as const) {
      const fixture = startWithProposedConfig([formatServerLine(1), formatServerLine(4)], lastZxid);
      const [server2, server4] = [fixture.connectLearner(2n), fixture.connectLearner(4n)];
      sendAckEpoch(fixture, server4, epochZxid + 9n);
      expect(server4.phase).to.equal("acked");
      sendAckEpoch(fixture, server2, epochZxid + 4n);
      expect(server4.phase).to.equal(isAccepted ? "told" : "acked");
      fixture.advance(2 * tickTimeMs);
      // The leader disconnects server 4 so that server 4 can run in the next election.
      expect(fixture.closedConnections).to.deep.equal(
        isAccepted ? [] : ["4: server 4 is ahead of the leader"],
      );
    }
  });

  it("steps down without a quorum of the proposed configuration", () => {
    const { fixture, server2, server3 } = startReconfigurableLeader();
    const learners = [4n, 5n, 6n].map((sid) => fixture.addLearner(sid));
    sendReconfig(fixture, {
      joiningServers: [
        formatServerLine(4),
        formatServerLine(5),
        formatServerLine(6),
        formatServerLine(7),
      ].join(","),
    });
    for (const handler of learners) fixture.leader.learners.onConnectionLost(handler, "gone");
    for (let i = 0; i < 4; i++) {
      for (const handler of [server2, server3]) fixture.send(handler, PacketType.PING, 0n, new Uint8Array(0));
      fixture.advance(500);
    }
    expect(fixture.stepDownReason).to.equal("too few followers are reachable to form a quorum");
  });

  it("rejects invalid changes with the same error codes as ZooKeeper", () => {
    const startPendingChange = (fixture: LeaderFixture): void =>
      void (fixture.configs.lastSeen = fixture.configs.committed.withVersion(7n));
    expect(tryReconfig({ leavingServers: "3" })).to.equal("OK");
    expect(tryReconfig({ leavingServers: "3" }, startPendingChange)).to.equal("RECONFIGINPROGRESS");
    expect(tryReconfig({ leavingServers: "3", curConfigId: 5n })).to.equal("BADVERSION");
    expect(tryReconfig({ leavingServers: "3", curConfigId: epochZxid })).to.equal("OK");
    expect(tryReconfig({ leavingServers: "2,3" })).to.equal("BADARGUMENTS");
    expect(tryReconfig({ leavingServers: "three" })).to.equal("MARSHALLINGERROR");
    expect(tryReconfig({ joiningServers: "server.4=127.0.0.1:1:2" })).to.equal("BADARGUMENTS");
    expect(tryReconfig({ joiningServers: "server.4" })).to.equal("BADARGUMENTS");
    expect(tryReconfig({ joiningServers: "server.x=127.0.0.1:1:2;3" })).to.equal("MARSHALLINGERROR");
    expect(tryReconfig({ joiningServers: [4, 5, 6].map(formatServerLine).join(",") })).to.equal(
      "NEWCONFIGNOQUORUM",
    );
    expect(tryReconfig({ newMembers: [1, 2, 3].map(formatServerLine).join("\n") })).to.equal("OK");
    expect(tryReconfig({ newMembers: [1, 2].map(formatServerLine).join(",") })).to.equal("OK");
    expect(tryReconfig({ newMembers: formatServerLine(1) })).to.equal("BADARGUMENTS");
    expect(tryReconfig({ newMembers: "clientPort=2181" })).to.equal("BADARGUMENTS");
    const conflictingServers = ["server.4=10.0.0.1:1:2;10.0.0.1:3", "server.5=10.0.0.1:3:4;10.0.0.1:5"].join(
      ",",
    );
    expect(tryReconfig({ joiningServers: conflictingServers })).to.equal("BADARGUMENTS");
  });

  it("rejects a server entry that uses the same port twice", () => {
    for (const [clientAddresses, expected] of [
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
      const serverLine = `server.3=127.0.0.1:1:2;${clientAddresses}`;
      expect(tryReconfig({ joiningServers: serverLine }), serverLine).to.equal(expected);
      expect(
        tryReconfig({ newMembers: [formatServerLine(1), formatServerLine(2), serverLine].join() }),
        serverLine,
      ).to.equal(expected);
    }
  });

  it("allows an observer to reuse its quorum port as its client port", () => {
    expect(tryReconfig({ joiningServers: "server.4=127.0.0.1:1:2:observer;localhost:1" })).to.equal("OK");
  });

  it("rejects a negative weight", () => {
    const members = [...[1, 2, 3].map(formatServerLine), "group.1=1:2:3"].join(",");
    expect(tryReconfig({ newMembers: `${members},weight.3=0` })).to.equal("OK");
    expect(tryReconfig({ newMembers: `${members},weight.3=-1` })).to.equal("BADARGUMENTS");
  });

  it("accepts multiple addresses for one server only with multiAddress.enabled", () => {
    const multiAddressServer = "server.3=10.0.0.1:1:2|10.0.0.2:1:2;10.0.0.1:3";
    const members = [formatServerLine(1), formatServerLine(2), multiAddressServer].join(",");
    for (const change of [{ joiningServers: multiAddressServer }, { newMembers: members }]) {
      expect(tryReconfig(change)).to.equal("BADARGUMENTS");
      expect(tryReconfig(change, undefined, true)).to.equal("OK");
    }
    const { fixture } = startReconfigurableLeader();
    sendReconfig(fixture, { joiningServers: multiAddressServer });
    expect(fixture.configs.lastSeen.version).to.equal(fixture.configs.committed.version);
  });

  it("returns RECONFIGINPROGRESS while another change is pending", () => {
    const { fixture } = startReconfigurableLeader();
    sendReconfig(fixture, { leavingServers: "3" });
    sendReconfig(fixture, { leavingServers: "2" });
    const [, secondProposal] = [...fixture.core.server.writePath.getOutstanding()];
    expect(secondProposal.op).to.deep.equal({
      type: OpCode.error,
      record: { err: ErrorCode.RECONFIGINPROGRESS },
    });
    expect(fixture.configs.lastSeen.text).to.equal(
      QuorumConfig.fromText([formatServerLine(1), formatServerLine(2)].join("\n")).withVersion(firstWriteZxid)
        .text,
    );
  });
});
