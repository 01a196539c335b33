import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  AckEpoch,
  InformAndActivate,
  LearnerInfo,
  LearnerRequest,
  PacketType,
  packetTypeName,
  QuorumPacket,
  RevalidateRequest,
  RevalidateResponse,
  TouchTable,
} from "../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { CommittedLog } from "../../../../src/core/storage/committedLog.ts";
import type { LearnerMasterNetwork } from "../../../../src/core/zab/leader/learnerAdmissionAndTimeouts.ts";
import type { LearnerHandler } from "../../../../src/core/zab/leader/learnerHandler.ts";
import { ObserverMaster, type ObserverMasterDeps } from "../../../../src/core/zab/observerMaster.ts";
import { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import type { SyncSourceHistory } from "../../../../src/core/zab/roleInterfaces.ts";
import { defaultEnsembleConfig } from "../../../harness/defaultOptions.ts";

const epoch = 3;
const toZxid = (counter: number): bigint => makeZxid(epoch, counter);
const config = QuorumConfig.fromText("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nversion=300000000");
const txnData = Buffer.from("txn");

/**
 * An `ObserverMaster` on a follower (server 1) that has committed transactions 1 to 4 of epoch 3. The network
 * and the leader are fakes.
 */
class ObserverMasterFixture {
  readonly master: ObserverMaster;
  readonly closedConnections: string[] = [];
  readonly forwardedPackets: QuorumPacket[] = [];
  readonly touchedSessions: string[] = [];
  readonly movedSessionIds: bigint[] = [];
  readonly revalidations: ((isValid: boolean) => void)[] = [];
  readonly leaseRequests: ((response: Uint8Array) => void)[] = [];
  supportsLease = false;
  pendingSyncs: (() => void)[] = [];
  lastZxid = toZxid(4);
  nowMs = 0;
  readonly #committedLog = new CommittedLog();

  constructor() {
    for (let i = 1; i <= 4; i++) this.#committedLog.add({ zxid: toZxid(i), data: txnData });
    const follower: SyncSourceHistory & LearnerMasterNetwork & ObserverMasterDeps = {
      flushToLearner: () => undefined,
      closeLearner: () => undefined,
      probeLearner: () => undefined,
      openReader: () => ({
        canServeDiff: (_afterZxid, _untilZxid, _isAnySize, done) => done(false),
        read: () => expect.fail("unexpected log read"),
        close: () => undefined,
      }),
      stream: (handler, chunks, _onChunkRead, done) => {
        for (const chunk of chunks ?? []) handler.out.writeBytes(chunk);
        done();
      },
      report: (_level, message) => {
        const closeMatch = /^closing the connection to server (.*)$/s.exec(message);
        if (closeMatch !== null) this.closedConnections.push(closeMatch[1]);
      },
      getLastProcessedZxid: () => this.lastZxid,
      getCommittedConfig: () => config,
      forwardToLeader: (packet) => void this.forwardedPackets.push(packet),
      registerSync: (onResponse) => void this.pendingSyncs.push(onResponse),
      revalidate: ({ canHoldRequests }, onResponse) =>
        void this.revalidations.push((isValid) => onResponse(isValid, canHoldRequests ? 7n : -1n)),
      supportsLease: () => this.supportsLease,
      requestLease: (_touchTable, onResponse) => void this.leaseRequests.push(onResponse),
      isGlobalSession: () => true,
      onSessionMoved: (sessionId) => void this.movedSessionIds.push(sessionId),
      touch: (sessionId, timeoutMs) => void this.touchedSessions.push(`${sessionId} for ${timeoutMs}`),
    };
    this.master = new ObserverMaster(
      {
        ...defaultEnsembleConfig,
        sid: 1n,
        epoch,
        committedLog: this.#committedLog,
        tickTimeMs: 1000,
        initLimit: 10,
        syncLimit: 5,
        forceSnapshot: false,
        maxOutboundBytes: 1 << 20,
      },
      follower,
      follower,
      follower,
      () => this.nowMs,
    );
  }

  send(handler: LearnerHandler, type: PacketType, packetZxid = -1n, data: Uint8Array | null = null): void {
    this.master.learners.handlePacket(handler, { type, zxid: packetZxid, data, authinfo: null });
  }

  connectLearner(
    sid: bigint,
    type: PacketType = PacketType.OBSERVERINFO,
    configVersion = 0n,
  ): LearnerHandler {
    const handler = this.master.learners.accept("paper");
    const learnerInfo = LearnerInfo.encode({ sid, protocolVersion: 0x10000, configVersion });
    this.send(handler, type, makeZxid(2, 0), learnerInfo);
    return handler;
  }

  /** Connects an up-to-date observer and runs the handshake through UPTODATE. */
  addObserver(sid: bigint): LearnerHandler {
    const handler = this.connectLearner(sid);
    this.send(handler, PacketType.ACKEPOCH, this.lastZxid, AckEpoch.encode({ currentEpoch: 2 }));
    this.send(handler, PacketType.ACK, toZxid(0));
    this.takePackets(handler);
    return handler;
  }

  commit(counter: number, designatedLeader: bigint | null = null): void {
    this.#committedLog.add({ zxid: toZxid(counter), data: txnData });
    this.lastZxid = toZxid(counter);
    this.master.onCommitted({ zxid: toZxid(counter), data: txnData }, designatedLeader);
  }

  takePackets(handler: LearnerHandler): QuorumPacket[] {
    const reader = new JuteReader(handler.out.copy());
    handler.out.clear();
    const packets: QuorumPacket[] = [];
    while (reader.remaining > 0) packets.push(QuorumPacket.read(reader));
    return packets;
  }

  takePacketSummaries(handler: LearnerHandler): string[] {
    return this.takePackets(handler).map(
      (packet) => `${packetTypeName(packet.type)} ${packet.zxid.toString(16)}`,
    );
  }
}

describe("ObserverMaster", () => {
  let fixture: ObserverMasterFixture;

  beforeEach(() => {
    fixture = new ObserverMasterFixture();
  });

  it("sends the leader's epoch immediately, then the missing and newly committed transactions", () => {
    const observer = fixture.connectLearner(9n);
    expect(fixture.takePacketSummaries(observer)).to.deep.equal(["LEADERINFO 300000000"]);
    fixture.send(observer, PacketType.ACKEPOCH, toZxid(2), AckEpoch.encode({ currentEpoch: 2 }));
    fixture.commit(5);
    const [diffPacket, ...remainingPackets] = fixture.takePackets(observer);
    expect([diffPacket.type, diffPacket.zxid]).to.deep.equal([PacketType.DIFF, toZxid(4)]);
    expect(remainingPackets.map((packet) => packet.type)).to.deep.equal([
      PacketType.PROPOSAL,
      PacketType.COMMIT,
      PacketType.PROPOSAL,
      PacketType.COMMIT,
      PacketType.NEWLEADER,
      PacketType.INFORM,
    ]);
    expect(Buffer.from(remainingPackets[4].data ?? []).toString()).to.equal(config.text);
    fixture.send(observer, PacketType.ACK, toZxid(0));
    expect(fixture.takePacketSummaries(observer)).to.deep.equal([`UPTODATE ${(-1n).toString(16)}`]);
    fixture.send(observer, PacketType.ACK, toZxid(0));
    expect(fixture.closedConnections).to.deep.equal([]);
  });

  it("forwards commits as INFORM and reconfigurations as INFORMANDACTIVATE", () => {
    const observer = fixture.addObserver(9n);
    fixture.commit(5);
    fixture.commit(6, 2n);
    const [informPacket, activatePacket] = fixture.takePackets(observer);
    expect(informPacket).to.deep.include({ type: PacketType.INFORM, zxid: toZxid(5) });
    expect(Buffer.from(informPacket.data ?? []).toString()).to.equal("txn");
    expect(activatePacket).to.deep.include({ type: PacketType.INFORMANDACTIVATE, zxid: toZxid(6) });
    const { designatedLeader, txn } = InformAndActivate.decode(activatePacket.data ?? txnData);
    expect([designatedLeader, Buffer.from(txn).toString()]).to.deep.equal([2n, "txn"]);
  });

  for (const [title, type, sid, version, reason] of [
    ["a follower", PacketType.FOLLOWERINFO, 9n, 0n, "expected OBSERVERINFO but received FOLLOWERINFO"],
    [
      "an observer with the same ID as the observer master",
      PacketType.OBSERVERINFO,
      1n,
      0n,
      "has the same ID as the leader",
    ],
    [
      "an observer with a newer configuration",
      PacketType.OBSERVERINFO,
      9n,
      toZxid(1),
      "has a newer configuration",
    ],
  ] as const)
    it(`rejects ${title}`, () => {
      const handler = fixture.connectLearner(sid, type, version);
      expect(handler.isClosed).to.equal(true);
      expect(fixture.closedConnections).to.have.length(1);
      expect(fixture.closedConnections[0]).to.include(reason);
      expect(handler.out.length).to.equal(0);
    });

  it("drops observers that acknowledge a proposal or send malformed packets", () => {
    fixture.send(fixture.addObserver(8n), PacketType.ACK, toZxid(4));
    fixture.send(fixture.addObserver(9n), PacketType.REVALIDATE, -1n, Buffer.alloc(3));
    expect(fixture.closedConnections[0]).to.equal("8: unexpected proposal ACK from an observer");
    expect(fixture.closedConnections[1]).to.match(/^9: cannot decode REVALIDATE/);
  });

  it("routes each REVALIDATE response to the observer that sent the request", () => {
    const [firstObserver, secondObserver] = [fixture.addObserver(8n), fixture.addObserver(9n)];
    const revalidate = (handler: LearnerHandler, sessionId: bigint): void =>
      fixture.send(
        handler,
        PacketType.REVALIDATE,
        -1n,
        RevalidateRequest.encode({ sessionId, timeout: 700 }),
      );
    revalidate(firstObserver, 50n);
    revalidate(secondObserver, 51n);
    revalidate(firstObserver, 52n);
    fixture.master.learners.onConnectionLost(secondObserver, "closed");
    for (const [i, isValid] of [true, true, false].entries()) fixture.revalidations[i](isValid);
    const responses = fixture
      .takePackets(firstObserver)
      .map(({ data }) => RevalidateResponse.decode(data ?? txnData));
    expect(responses).to.deep.equal([
      { sessionId: 50n, valid: true },
      { sessionId: 52n, valid: false },
    ]);
    expect(fixture.touchedSessions).to.deep.equal(["50 for 700", "51 for 700"]);
  });

  it("requests and relays a commit barrier only for an observer that can hold requests", () => {
    const observer = fixture.addObserver(8n);
    const data = RevalidateRequest.encode({ sessionId: 5n, timeout: 700 });
    for (const zxid of [-1n, 0n]) fixture.send(observer, PacketType.REVALIDATE, zxid, data);
    for (const respond of fixture.revalidations) respond(true);
    expect(fixture.takePacketSummaries(observer)).to.deep.equal(["REVALIDATE -1", "REVALIDATE 7"]);
  });

  it("replies to a forwarded sync only after the leader responds", () => {
    const observer = fixture.addObserver(9n);
    const encodeRequest = (type: number): Uint8Array =>
      LearnerRequest.encode({ sessionId: 5n, cxid: 1, type, body: Buffer.from("body") });
    fixture.send(observer, PacketType.REQUEST, -1n, encodeRequest(OpCode.create));
    fixture.send(observer, PacketType.REQUEST, -1n, encodeRequest(OpCode.sync));
    expect(fixture.forwardedPackets.map(({ data }) => data)).to.deep.equal([
      encodeRequest(OpCode.create),
      encodeRequest(OpCode.sync),
    ]);
    expect(fixture.pendingSyncs).to.have.length(1);
    fixture.commit(5);
    fixture.pendingSyncs[0]();
    expect(fixture.takePacketSummaries(observer)).to.deep.equal(["INFORM 300000005", "SYNC 0"]);
  });

  it("forwards only sync requests for a session that has moved to another server", () => {
    const [firstObserver, secondObserver] = [fixture.addObserver(8n), fixture.addObserver(9n)];
    const sendRequest = (handler: LearnerHandler, cxid: number, type: number = OpCode.setData): void =>
      fixture.send(
        handler,
        PacketType.REQUEST,
        -1n,
        LearnerRequest.encode({ sessionId: 5n, cxid: -cxid, type, body: Buffer.from("body") }),
      );
    const resumeSessionOn = (handler: LearnerHandler): void => {
      const data = RevalidateRequest.encode({ sessionId: 5n, timeout: 700 });
      fixture.send(handler, PacketType.REVALIDATE, -1n, data);
    };
    sendRequest(firstObserver, 1, OpCode.createSession);
    sendRequest(firstObserver, 2);
    resumeSessionOn(secondObserver);
    expect(fixture.movedSessionIds).to.deep.equal([5n]);
    sendRequest(firstObserver, 3);
    sendRequest(firstObserver, 4, OpCode.sync);
    sendRequest(secondObserver, 5);
    fixture.master.onLocalResume(5n);
    sendRequest(secondObserver, 6);
    resumeSessionOn(firstObserver);
    sendRequest(secondObserver, 7);
    sendRequest(firstObserver, 8);
    const forwardedCxids = fixture.forwardedPackets
      .filter(({ type }) => type === PacketType.REQUEST)
      .map(({ data }) => -LearnerRequest.decode(data ?? txnData).cxid);
    expect(forwardedCxids).to.deep.equal([1, 2, 4, 5, 8]);
    // The sync must still be forwarded, because the observer matches sync responses to requests by their
    // order.
    expect(fixture.pendingSyncs).to.have.length(1);
    expect(fixture.closedConnections).to.deep.equal([]);
  });

  it("disconnects an Apache ZooKeeper observer that sends a write for a moved session", () => {
    const observer = fixture.addObserver(8n);
    fixture.master.onLocalResume(5n);
    const writeRequest = LearnerRequest.encode({
      sessionId: 5n,
      cxid: 1,
      type: OpCode.setData,
      body: txnData,
    });
    fixture.send(observer, PacketType.REQUEST, -1n, writeRequest);
    expect([fixture.forwardedPackets, observer.isClosed]).to.deep.equal([[], true]);
  });

  it("drops observers that do not respond to pings", () => {
    const [activeObserver, unresponsiveObserver] = [fixture.addObserver(8n), fixture.addObserver(9n)];
    fixture.commit(5);
    for (let i = 0; i < 11; i++) {
      fixture.nowMs += 500;
      fixture.master.tick();
      fixture.send(activeObserver, PacketType.PING, 0n, TouchTable.encode([{ sessionId: 5n, timeout: 400 }]));
    }
    expect(fixture.takePacketSummaries(activeObserver).at(-1)).to.equal("PING 300000005");
    expect(fixture.touchedSessions.at(-1)).to.equal("5 for 400");
    expect(fixture.closedConnections).to.deep.equal(["9: server 9 is silent"]);
    expect(unresponsiveObserver.isClosed).to.equal(true);
    expect(fixture.master.syncedObservers).to.equal(1);
  });

  it("offers LEASE to observers only if the leader supports leases", () => {
    const observer = fixture.addObserver(9n);
    const leaseOffers = [false, true].map((supportsLease) => {
      fixture.supportsLease = supportsLease;
      fixture.nowMs += 500;
      fixture.master.tick();
      return fixture.takePackets(observer)[0].data !== null;
    });
    expect(leaseOffers).to.deep.equal([false, true]);
    fixture.send(observer, PacketType.LEASE, -1n, TouchTable.encode([{ sessionId: 5n, timeout: 400 }]));
    expect(fixture.takePacketSummaries(observer)).to.deep.equal([]);
    fixture.leaseRequests[0](TouchTable.encode([]));
    expect(fixture.takePacketSummaries(observer)).to.deep.equal(["LEASE -1"]);
  });

  it("disconnects its observers when it shuts down", () => {
    const observer = fixture.addObserver(9n);
    fixture.master.stop("the leader is gone");
    expect(fixture.closedConnections).to.deep.equal(["9: the leader is gone"]);
    fixture.commit(5);
    expect(fixture.takePacketSummaries(observer)).to.deep.equal([]);
  });
});
