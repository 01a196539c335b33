import { expect } from "chai";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { zxidOf } from "../../../../../protocol/longs.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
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
} from "../../../../../protocol/records/quorum.ts";
import { QuorumConfig } from "../../../../../src/core/quorum/quorumConfig.ts";
import type { ConnectedLearner } from "../../../../../src/core/zab/leader/connectedLearner.ts";
import type { LearnersNetwork } from "../../../../../src/core/zab/leader/learnerConnections.ts";
import type { SourceHistory } from "../../../../../src/core/zab/roleOwner.ts";
import {
  ObserverMaster,
  type MasteringFollower,
} from "../../../../../src/core/zab/observers/observerMaster.ts";
import { CommittedLog } from "../../../../../src/core/storage/committedLog.ts";

const epoch = 3;
const zxid = (counter: number): bigint => zxidOf(epoch, counter);
const config = QuorumConfig.fromText("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nversion=300000000");
const bytes = Buffer.from("txn");

/**
 * A follower (server 1, with transactions 1 to 4 of epoch 3) that accepts observers. The network and the
 * leader are fakes.
 */
class Subject {
  readonly master: ObserverMaster;
  readonly closed: string[] = [];
  readonly toLeader: QuorumPacket[] = [];
  readonly touched: string[] = [];
  readonly movedAway: bigint[] = [];
  readonly revalidations: ((valid: boolean) => void)[] = [];
  readonly leaseRequests: ((response: Uint8Array) => void)[] = [];
  supportsLease = false;
  syncs: (() => void)[] = [];
  lastZxid = zxid(4);
  nowMs = 0;
  readonly #committedLog = new CommittedLog();

  constructor() {
    for (let i = 1; i <= 4; i++) this.#committedLog.add({ zxid: zxid(i), data: bytes });
    const follower: SourceHistory & LearnersNetwork & MasteringFollower = {
      flushToLearner: () => undefined,
      closeLearner: () => undefined,
      probeLearner: () => undefined,
      readHistory: (_, __, ___, done) => done(null),
      stream: (handler, pieces, _, done) => {
        for (const piece of pieces ?? []) handler.out.writeBytes(piece);
        done();
      },
      report: (_, message) => {
        const closing = /^closing the connection of server (.*)$/s.exec(message);
        if (closing !== null) this.closed.push(closing[1]);
      },
      lastProcessedZxid: () => this.lastZxid,
      committedConfig: () => config,
      toLeader: (packet) => void this.toLeader.push(packet),
      awaitSync: (answer) => void this.syncs.push(answer),
      revalidate: (_sessionId, _timeoutMs, onResponse) => void this.revalidations.push(onResponse),
      supportsLease: () => this.supportsLease,
      requestLease: (_touchTable, onResponse) => void this.leaseRequests.push(onResponse),
      isSession: () => true,
      movedAway: (sessionId) => void this.movedAway.push(sessionId),
      touch: (sessionId, timeoutMs) => void this.touched.push(`${sessionId} for ${timeoutMs}`),
    };
    this.master = new ObserverMaster(
      {
        sid: 1n,
        epoch,
        committedLog: this.#committedLog,
        tickTimeMs: 1000,
        initLimit: 10,
        syncLimit: 5,
        forceSnapshot: false,
        outboundBytesMax: 1 << 20,
      },
      follower,
      follower,
      follower,
      () => this.nowMs,
    );
  }

  send(handler: ConnectedLearner, type: PacketType, at = -1n, data: Uint8Array | null = null): void {
    this.master.learners.packet(handler, { type, zxid: at, data, authinfo: null });
  }

  call(sid: bigint, type: PacketType = PacketType.OBSERVERINFO, configVersion = 0n): ConnectedLearner {
    const handler = this.master.learners.accept("paper");
    const info = LearnerInfo.encode({ sid, protocolVersion: 0x10000, configVersion });
    this.send(handler, type, zxidOf(2, 0), info);
    return handler;
  }

  /** Connects an up-to-date observer and runs the handshake through UPTODATE. */
  observer(sid: bigint): ConnectedLearner {
    const handler = this.call(sid);
    this.send(handler, PacketType.ACKEPOCH, this.lastZxid, AckEpoch.encode({ currentEpoch: 2 }));
    this.send(handler, PacketType.ACK, zxid(0));
    this.packets(handler);
    return handler;
  }

  commit(counter: number, designatedLeader: bigint | null = null): void {
    this.#committedLog.add({ zxid: zxid(counter), data: bytes });
    this.lastZxid = zxid(counter);
    this.master.committed({ zxid: zxid(counter), data: bytes }, designatedLeader);
  }

  packets(handler: ConnectedLearner): QuorumPacket[] {
    const reader = new JuteReader(handler.out.copy());
    handler.out.clear();
    const packets: QuorumPacket[] = [];
    while (reader.remaining > 0) packets.push(QuorumPacket.read(reader));
    return packets;
  }

  heard(handler: ConnectedLearner): string[] {
    return this.packets(handler).map((each) => `${packetTypeName(each.type)} ${each.zxid.toString(16)}`);
  }
}

describe("an observer master", () => {
  let subject: Subject;

  beforeEach(() => {
    subject = new Subject();
  });

  it("sends the leader's epoch immediately, then the missing and newly committed transactions", () => {
    const observer = subject.call(9n);
    expect(subject.heard(observer)).to.deep.equal(["LEADERINFO 300000000"]);
    subject.send(observer, PacketType.ACKEPOCH, zxid(2), AckEpoch.encode({ currentEpoch: 2 }));
    subject.commit(5);
    const [diff, ...rest] = subject.packets(observer);
    expect([diff.type, diff.zxid]).to.deep.equal([PacketType.DIFF, zxid(4)]);
    expect(rest.map((each) => each.type)).to.deep.equal([
      PacketType.PROPOSAL,
      PacketType.COMMIT,
      PacketType.PROPOSAL,
      PacketType.COMMIT,
      PacketType.NEWLEADER,
      PacketType.INFORM,
    ]);
    expect(Buffer.from(rest[4].data ?? []).toString()).to.equal(config.text);
    subject.send(observer, PacketType.ACK, zxid(0));
    expect(subject.heard(observer)).to.deep.equal([`UPTODATE ${(-1n).toString(16)}`]);
    subject.send(observer, PacketType.ACK, zxid(0));
    expect(subject.closed).to.deep.equal([]);
  });

  it("forwards each commit, including the designated leader for a reconfiguration", () => {
    const observer = subject.observer(9n);
    subject.commit(5);
    subject.commit(6, 2n);
    const [inform, activate] = subject.packets(observer);
    expect(inform).to.deep.include({ type: PacketType.INFORM, zxid: zxid(5) });
    expect(Buffer.from(inform.data ?? []).toString()).to.equal("txn");
    expect(activate).to.deep.include({ type: PacketType.INFORMANDACTIVATE, zxid: zxid(6) });
    const { designatedLeader, txn } = InformAndActivate.decode(activate.data ?? bytes);
    expect([designatedLeader, Buffer.from(txn).toString()]).to.deep.equal([2n, "txn"]);
  });

  for (const [who, type, sid, version, reason] of [
    ["a follower", PacketType.FOLLOWERINFO, 9n, 0n, "FOLLOWERINFO instead of OBSERVERINFO"],
    ["its own id", PacketType.OBSERVERINFO, 1n, 0n, "has the id of its leader"],
    ["a later configuration", PacketType.OBSERVERINFO, 9n, zxid(1), "has a later configuration"],
  ] as const)
    it(`rejects ${who}`, () => {
      const handler = subject.call(sid, type, version);
      expect(handler.isClosed).to.equal(true);
      expect(subject.closed).to.have.length(1);
      expect(subject.closed[0]).to.include(reason);
      expect(handler.out.length).to.equal(0);
    });

  it("drops observers that acknowledge a proposal or send malformed packets", () => {
    subject.send(subject.observer(8n), PacketType.ACK, zxid(4));
    subject.send(subject.observer(9n), PacketType.REVALIDATE, -1n, Buffer.alloc(3));
    expect(subject.closed[0]).to.equal("8: an observer acknowledges nothing");
    expect(subject.closed[1]).to.match(/^9: REVALIDATE cannot be read/);
  });

  it("revalidates sessions with its leader and routes each response to the right observer", () => {
    const [first, second] = [subject.observer(8n), subject.observer(9n)];
    const ask = (handler: ConnectedLearner, sessionId: bigint): void =>
      subject.send(
        handler,
        PacketType.REVALIDATE,
        -1n,
        RevalidateRequest.encode({ sessionId, timeout: 700 }),
      );
    ask(first, 50n);
    ask(second, 51n);
    ask(first, 52n);
    subject.master.learners.lost(second, "closed");
    for (const [i, valid] of [true, true, false].entries()) subject.revalidations[i](valid);
    const answers = subject.packets(first).map(({ data }) => RevalidateResponse.decode(data ?? bytes));
    expect(answers).to.deep.equal([
      { sessionId: 50n, valid: true },
      { sessionId: 52n, valid: false },
    ]);
    expect(subject.touched).to.deep.equal(["50 for 700", "51 for 700"]);
  });

  it("forwards requests unchanged and replies to a sync only after the leader does", () => {
    const observer = subject.observer(9n);
    const request = (type: number): Uint8Array =>
      LearnerRequest.encode({ sessionId: 5n, cxid: 1, type, body: Buffer.from("body") });
    subject.send(observer, PacketType.REQUEST, -1n, request(OpCode.create));
    subject.send(observer, PacketType.REQUEST, -1n, request(OpCode.sync));
    expect(subject.toLeader.map(({ data }) => data)).to.deep.equal([
      request(OpCode.create),
      request(OpCode.sync),
    ]);
    expect(subject.syncs).to.have.length(1);
    subject.commit(5);
    subject.syncs[0]();
    expect(subject.heard(observer)).to.deep.equal(["INFORM 300000005", "SYNC 0"]);
  });

  it("forwards only sync requests for a session that has moved to another server", () => {
    const [first, second] = [subject.observer(8n), subject.observer(9n)];
    const request = (handler: ConnectedLearner, cxid: number, type: number = OpCode.setData): void =>
      subject.send(
        handler,
        PacketType.REQUEST,
        -1n,
        LearnerRequest.encode({ sessionId: 5n, cxid: -cxid, type, body: Buffer.from("body") }),
      );
    const comesTo = (handler: ConnectedLearner): void => {
      const data = RevalidateRequest.encode({ sessionId: 5n, timeout: 700 });
      subject.send(handler, PacketType.REVALIDATE, -1n, data);
    };
    request(first, 1, OpCode.createSession);
    request(first, 2);
    comesTo(second);
    expect(subject.movedAway).to.deep.equal([5n]);
    request(first, 3);
    request(first, 4, OpCode.sync);
    request(second, 5);
    subject.master.onLocalResume(5n);
    request(second, 6);
    comesTo(first);
    request(second, 7);
    request(first, 8);
    const passedOn = subject.toLeader
      .filter(({ type }) => type === PacketType.REQUEST)
      .map(({ data }) => -LearnerRequest.decode(data ?? bytes).cxid);
    expect(passedOn).to.deep.equal([1, 2, 4, 5, 8]);
    // The observer matches responses to its sync requests by order.
    expect(subject.syncs).to.have.length(1);
    expect(subject.closed).to.deep.equal([]);
  });

  it("disconnects an Apache ZooKeeper observer that would wait forever for a discarded write", () => {
    const observer = subject.observer(8n);
    subject.master.onLocalResume(5n);
    const write = LearnerRequest.encode({ sessionId: 5n, cxid: 1, type: OpCode.setData, body: bytes });
    subject.send(observer, PacketType.REQUEST, -1n, write);
    expect([subject.toLeader, observer.isClosed]).to.deep.equal([[], true]);
  });

  it("pings its observers, reports their active sessions, and drops unresponsive observers", () => {
    const [alive, silent] = [subject.observer(8n), subject.observer(9n)];
    subject.commit(5);
    for (let i = 0; i < 11; i++) {
      subject.nowMs += 500;
      subject.master.tick();
      subject.send(alive, PacketType.PING, 0n, TouchTable.encode([{ sessionId: 5n, timeout: 400 }]));
    }
    expect(subject.heard(alive).at(-1)).to.equal("PING 300000005");
    expect(subject.touched.at(-1)).to.equal("5 for 400");
    expect(subject.closed).to.deep.equal(["9: server 9 is silent"]);
    expect(silent.isClosed).to.equal(true);
    expect(subject.master.syncedObservers).to.equal(1);
  });

  it("offers LEASE only if its leader does, and forwards the request and the response", () => {
    const observer = subject.observer(9n);
    const offers = [false, true].map((supportsLease) => {
      subject.supportsLease = supportsLease;
      subject.nowMs += 500;
      subject.master.tick();
      return subject.packets(observer)[0].data !== null;
    });
    expect(offers).to.deep.equal([false, true]);
    subject.send(observer, PacketType.LEASE, -1n, TouchTable.encode([{ sessionId: 5n, timeout: 400 }]));
    expect(subject.heard(observer)).to.deep.equal([]);
    subject.leaseRequests[0](TouchTable.encode([]));
    expect(subject.heard(observer)).to.deep.equal(["LEASE -1"]);
  });

  it("disconnects its observers when it shuts down", () => {
    const observer = subject.observer(9n);
    subject.master.end("the leader is gone");
    expect(subject.closed).to.deep.equal(["9: the leader is gone"]);
    subject.commit(5);
    expect(subject.heard(observer)).to.deep.equal([]);
  });
});
