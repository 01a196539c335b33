import { expect } from "chai";
import { zxidOf } from "../../../../../protocol/longs.ts";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  AckEpoch,
  LearnerInfo,
  LearnerRequest,
  PacketType,
  packetTypeName,
  RevalidateRequest,
  RevalidateResponse,
} from "../../../../../protocol/records/quorum.ts";
import { QuorumConfig } from "../../../../../src/core/quorum/quorumConfig.ts";
import { CommittedLog } from "../../../../../src/core/storage/committedLog.ts";
import { heldBytesOf } from "../../../../../src/core/storage/diskHistories.ts";
import { historiesBytesMax } from "../../../../../src/core/zab/sync/syncPlan.ts";
import type { ConnectedLearner } from "../../../../../src/core/zab/leader/connectedLearner.ts";
import type { AvgMinMaxCounter } from "../../../../../src/core/stats/avgMinMaxCounter.ts";
import { ServerMetrics } from "../../../../../src/core/stats/serverMetrics.ts";
import { readTxn } from "../../../../../src/core/writes/txnOp.ts";
import { openAcl } from "../../../../support/coreClient.ts";
import { epochZxid, established, line, Subject, tickTimeMs, withClient } from "./subject.ts";

const five = QuorumConfig.fromText([1, 2, 3, 4, 5].map(line).join("\n"));

/** Connects a third server whose synchronization takes as long as the test chooses. */
function withSlowThird(both: ReturnType<typeof established>): ConnectedLearner {
  const { subject } = both;
  withClient(both);
  subject.isSlow = true;
  const third = subject.call(3n);
  subject.send(third, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
  return third;
}

describe("a leader", () => {
  it("synchronizes a learner to its epoch and serves clients once it has a quorum", () => {
    const subject = new Subject();
    const handler = subject.call(2n);
    expect(subject.said(handler)).to.deep.equal(["LEADERINFO 100000000"]);
    subject.send(handler, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    expect(subject.said(handler)).to.deep.equal(["DIFF 0", "NEWLEADER 100000000"]);
    expect(subject.harness).to.equal(null);
    subject.send(handler, PacketType.ACK, epochZxid);
    expect(subject.said(handler)).to.deep.equal(["UPTODATE -1"]);
    expect(subject.core.server.lastProcessedZxid).to.equal(epochZxid);
  });

  it("commits a write once a quorum has it on disk and notifies followers and observers", () => {
    const both = established();
    const { subject, follower } = both;
    const observer = subject.learner(9n, false);
    withClient(both);
    subject.sent(observer);
    subject.write();
    expect(subject.said(follower)).to.deep.equal(["PROPOSAL 100000002"]);
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    expect([subject.said(follower), subject.said(observer)]).to.deep.equal([[], []]);
    subject.core.logged(epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["COMMIT 100000002"]);
    expect(subject.said(observer)).to.deep.equal(["INFORM 100000002"]);
  });

  it("does not count acks from observers or other non-voting servers", () => {
    const both = established();
    const { subject, follower } = both;
    const observer = subject.learner(9n, false);
    const stranger = subject.learner(7n);
    withClient(both);
    subject.write();
    subject.core.logged(epochZxid + 2n);
    subject.sent(follower);
    for (const handler of [observer, stranger]) subject.send(handler, PacketType.ACK, epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal([]);
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["COMMIT 100000002"]);
  });

  it("does not count an ack for a proposal that does not exist yet", () => {
    const both = established();
    const { subject, follower } = both;
    withClient(both);
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    subject.write();
    subject.core.logged(epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["PROPOSAL 100000002"]);
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["COMMIT 100000002"]);
  });

  it("sends in-flight proposals to a newly joined learner", () => {
    const both = established();
    withClient(both);
    both.subject.write();
    const third = both.subject.call(3n);
    both.subject.sent(third);
    both.subject.send(third, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    expect(both.subject.said(third)).to.deep.equal([
      "SNAP 100000001",
      "PROPOSAL 100000002",
      "NEWLEADER 100000000",
    ]);
  });

  it("counts a proposal ack that arrives before the NEWLEADER ack", () => {
    const both = established();
    const { subject, follower } = both;
    withClient(both);
    subject.write();
    subject.core.logged(epochZxid + 2n);
    const third = subject.call(3n);
    subject.send(third, PacketType.ACKEPOCH, 0n, AckEpoch.encode({ currentEpoch: 0 }));
    subject.sent(follower);
    subject.send(third, PacketType.ACK, epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["COMMIT 100000002"]);
    subject.send(third, PacketType.ACK, epochZxid);
    expect(subject.said(third).at(-1)).to.equal("UPTODATE -1");
  });

  it("does not count an ack for a transaction that the learner has since truncated", () => {
    const both = established();
    const { subject, follower } = both;
    withClient(both);
    subject.write();
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    subject.leader.learners.lost(follower, "closed");
    const again = subject.call(2n);
    subject.send(again, PacketType.ACKEPOCH, epochZxid + 2n, AckEpoch.encode({ currentEpoch: -1 }));
    subject.core.logged(epochZxid + 2n);
    expect(subject.said(again)).to.deep.equal([
      "LEADERINFO 100000000",
      "TRUNC 100000001",
      "PROPOSAL 100000002",
      "NEWLEADER 100000000",
    ]);
    subject.send(again, PacketType.ACK, epochZxid);
    subject.send(again, PacketType.ACK, epochZxid + 2n);
    expect(subject.said(again)).to.deep.equal(["UPTODATE -1", "COMMIT 100000002"]);
  });

  it("sends a DIFF that exceeds the outbound buffer limit, followed by newer proposals", () => {
    const committedLog = new CommittedLog();
    for (let zxid = 1n; zxid <= 20n; zxid++) committedLog.add({ zxid, data: new Uint8Array(1000) });
    const { subject } = established({ committedLog, lastZxid: 20n, outboundBytesMax: 8000 });
    subject.isSlow = true;
    const third = subject.call(3n);
    subject.sent(third);
    subject.send(third, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
    subject.core.accept().connect({});
    subject.streams.get(third)?.finish();
    const said = subject.said(third);
    expect([subject.closed, said[0], said.length]).to.deep.equal([[], "DIFF 14", 1 + 15 * 2 + 2]);
    expect(said.slice(-4)).to.deep.equal([
      "PROPOSAL 14",
      "COMMIT 14",
      "PROPOSAL 100000001",
      "NEWLEADER 100000000",
    ]);
  });

  it("responds to a sync once all earlier writes are committed", () => {
    const both = established();
    const { subject, follower } = both;
    const sync = LearnerRequest.encode({
      sessionId: 5n,
      cxid: 1,
      type: OpCode.sync,
      body: new Uint8Array(0),
    });
    subject.send(follower, PacketType.REQUEST, -1n, sync);
    subject.send(follower, PacketType.PING, epochZxid);
    expect(subject.said(follower)).to.deep.equal(["PING 100000000", "SYNC 0"]);
    withClient(both);
    subject.write();
    subject.core.logged(epochZxid + 2n);
    subject.sent(follower);
    subject.send(follower, PacketType.REQUEST, -1n, sync);
    subject.send(follower, PacketType.PING, epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["PING 100000002"]);
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    expect(subject.said(follower)).to.deep.equal(["COMMIT 100000002", "SYNC 0"]);
  });

  it("tracks the sessions of its learners' clients and which server owns each", () => {
    const both = established();
    const { subject, follower } = both;
    const timeout = new JuteWriter(4);
    timeout.writeInt(10_000);
    const create = LearnerRequest.encode({
      sessionId: 77n,
      cxid: 0,
      type: OpCode.createSession,
      body: timeout.copy(),
    });
    subject.send(follower, PacketType.REQUEST, -1n, create);
    const valid = (sessionId: bigint, handler: ConnectedLearner): boolean => {
      subject.sent(handler);
      subject.send(
        handler,
        PacketType.REVALIDATE,
        -1n,
        RevalidateRequest.encode({ sessionId, timeout: 10_000 }),
      );
      expect(subject.said(handler), "no response without a quorum").not.to.include("REVALIDATE -1");
      for (const learner of new Set([follower, handler])) subject.send(learner, PacketType.PING, epochZxid);
      const response = subject.sent(handler).find(({ type }) => type === PacketType.REVALIDATE);
      return RevalidateResponse.decode(response?.data ?? new Uint8Array(0)).valid;
    };
    subject.core.logged(epochZxid + 1n);
    subject.send(follower, PacketType.ACK, epochZxid + 1n);
    expect(valid(77n, follower)).to.equal(true);
    expect(valid(78n, follower)).to.equal(false);
    const third = subject.learner(3n);
    expect(valid(77n, third)).to.equal(true);
    // Server 3 now owns the session, so requests forwarded by server 2 are rejected.
    const close = LearnerRequest.encode({ sessionId: 77n, cxid: 4, type: OpCode.setData, body: setData });
    subject.sent(follower);
    subject.send(follower, PacketType.REQUEST, -1n, close);
    const proposals = subject.sent(follower).filter(({ type }) => type === PacketType.PROPOSAL);
    const data = proposals.at(-1)?.data ?? null;
    const { header, op } = readTxn(new JuteReader(data ?? new Uint8Array(0)));
    expect([header.cxid, op]).to.deep.equal([4, { type: OpCode.error, record: { err: -118 } }]);
  });

  it("drops learners that are unresponsive, stop acknowledging or stop reading", () => {
    const silent = established();
    silent.subject.learner(3n);
    for (let i = 0; i < 12; i++) {
      silent.subject.advance(500);
      silent.subject.send(silent.follower, PacketType.PING, 0n, new Uint8Array(0));
    }
    expect(silent.subject.closed).to.deep.equal(["3: server 3 is silent"]);
    silent.subject.leader.end("the server is stopping");
    expect(silent.subject.closeLevels, "a lost learner is a warning, the end is none").to.deep.equal([
      "warn",
      "info",
    ]);

    const stuck = established();
    const third = stuck.subject.learner(3n);
    withClient(stuck);
    stuck.subject.send(third, PacketType.ACK, epochZxid + 1n);
    stuck.subject.write();
    stuck.subject.send(stuck.follower, PacketType.ACK, epochZxid + 2n);
    for (let i = 0; i < 12; i++) {
      stuck.subject.advance(500);
      for (const handler of [third, stuck.follower])
        stuck.subject.send(handler, PacketType.PING, 0n, new Uint8Array(0));
    }
    expect(stuck.subject.closed).to.deep.equal(["3: server 3 has not acknowledged 0x100000002 in time"]);

    const slow = established({ outboundBytesMax: 300 });
    withClient(slow);
    for (let i = 0; i < 5; i++) slow.subject.write(`/n${i}`);
    expect(slow.subject.closed[0]).to.match(/^2: server 2 is too slow/);
  });

  it("gives a learner time to log the proposals made during its synchronization", () => {
    const both = established();
    const { subject, follower } = both;
    const third = withSlowThird(both);
    subject.write();
    subject.send(follower, PacketType.ACK, epochZxid + 2n);
    for (let i = 0; i < 12; i++) {
      subject.advance(500);
      subject.streams.get(third)?.taken();
      subject.send(follower, PacketType.PING, 0n, new Uint8Array(0));
    }
    subject.streams.get(third)?.finish();
    subject.send(third, PacketType.ACK, epochZxid);
    subject.advance(500);
    expect(subject.closed).to.deep.equal([]);
  });

  it("rejects observers, but never followers, at the limit of concurrent synchronizations", () => {
    const { subject } = established({ concurrentSyncsMax: { SNAP: 2, DIFF: 1 } });
    subject.isSlow = true;
    const call = (sid: bigint, lastZxid: bigint, isParticipant = false): ConnectedLearner => {
      const handler = subject.call(sid, isParticipant);
      subject.send(handler, PacketType.ACKEPOCH, lastZxid, AckEpoch.encode({ currentEpoch: 0 }));
      return handler;
    };
    call(3n, 5n, true);
    const first = call(11n, 5n);
    expect(subject.closed).to.deep.equal([]);
    call(12n, 5n);
    expect(subject.closed).to.deep.equal([
      "12: 2 learners are sent a SNAP already, as many as may be at once",
    ]);
    call(13n, epochZxid);
    call(14n, epochZxid);
    expect(subject.closed[1]).to.match(/^14: 1 learners are sent a DIFF already/);
    const fourth = call(4n, 5n, true);
    expect(fourth.isClosed).to.equal(false);
    subject.streams.get(first)?.finish();
    expect(call(12n, 5n).isClosed, "until it is in sync").to.equal(true);
    subject.send(first, PacketType.ACK, epochZxid);
    subject.leader.learners.drop(fourth, "gone");
    expect(call(12n, 5n).isClosed).to.equal(false);
  });

  it("counts a learner as synchronizing from the first packet until its NEWLEADER ack", () => {
    const metrics = new ServerMetrics(() => 0);
    const told = (): unknown => {
      const { snapCount, diffCount } = metrics.counters;
      const { inflightSnapCount: snaps, inflightDiffCount: diffs } = metrics.summaries;
      const values = ({ count, sum, max }: AvgMinMaxCounter): number[] => [count, sum, max];
      return [snapCount.value, values(snaps), diffCount.value, values(diffs)];
    };
    const { subject } = established({ metrics });
    expect(told(), "a follower with nothing to catch up on: 1, 0").to.deep.equal([
      0,
      [0, 0, 0],
      1,
      [2, 1, 1],
    ]);
    subject.isSlow = true;
    const [first, second] = [3n, 11n].map((sid) => {
      const handler = subject.call(sid);
      subject.send(handler, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
      return handler;
    });
    expect(told(), "two snapshots under way: 1, 2").to.deep.equal([0, [2, 3, 2], 1, [2, 1, 1]]);
    subject.streams.get(first)?.finish();
    expect(told()).to.deep.equal([1, [2, 3, 2], 1, [2, 1, 1]]);
    subject.send(first, PacketType.ACK, epochZxid);
    expect(told(), "and 1").to.deep.equal([1, [3, 4, 2], 1, [2, 1, 1]]);
    subject.leader.learners.lost(second, "closed");
    expect(told(), "one that broke off").to.deep.equal([2, [3, 4, 2], 1, [2, 1, 1]]);
  });

  it("sends a learner every missing transaction, even if more are committed during the disk read", () => {
    const committedLog = new CommittedLog();
    const logs = Array.from({ length: 600 }, (_, i) => ({ zxid: BigInt(i + 1), data: new Uint8Array(1) }));
    for (const proposal of logs) committedLog.add(proposal);
    const both = established({ committedLog, lastZxid: 600n });
    const { subject, follower } = both;
    withClient(both);
    subject.logs = logs;
    const third = subject.call(3n);
    subject.sent(third);
    const ackEpoch = { type: PacketType.ACKEPOCH, zxid: 50n, data: AckEpoch.encode({ currentEpoch: 0 }) };
    subject.leader.learners.packet(third, { ...ackEpoch, authinfo: null });
    subject.write();
    subject.core.logged(epochZxid + 2n);
    subject.leader.learners.packet(follower, {
      type: PacketType.ACK,
      zxid: epochZxid + 2n,
      data: null,
      authinfo: null,
    });
    expect(committedLog.minZxid).to.equal(103n);
    subject.disk();
    const sent = subject.sent(third);
    expect(packetTypeName(sent[0].type)).to.equal("DIFF");
    const proposals = sent.filter(({ type }) => type === PacketType.PROPOSAL).map(({ zxid }) => zxid);
    const missed = [...logs.slice(50).map(({ zxid }) => zxid), epochZxid + 1n, epochZxid + 2n];
    expect(proposals).to.deep.equal(missed);
  });

  it("shares one memory budget for log history among all learners", () => {
    const committedLog = new CommittedLog();
    const logs = Array.from({ length: 600 }, (_, i) => ({ zxid: BigInt(i + 1), data: new Uint8Array(10) }));
    for (const proposal of logs) committedLog.add(proposal);
    const { subject } = established({ committedLog, lastZxid: 600n });
    subject.logs = logs;
    subject.isSlow = true;
    subject.historyBytesMax.length = 0;
    const [first, second] = [3n, 4n, 5n].map((sid) => {
      const handler = subject.call(sid);
      subject.send(handler, PacketType.ACKEPOCH, 52n, AckEpoch.encode({ currentEpoch: 0 }));
      return handler;
    });
    // Each learner needs 50 transactions from disk: zxids 52 to 101, where the in-memory log begins.
    expect(subject.historyBytesMax).to.deep.equal(
      [0, 50, 100].map((count) => historiesBytesMax - count * heldBytesOf(10)),
    );
    subject.streams.get(first)?.finish();
    subject.leader.learners.lost(second, "closed");
    subject.send(subject.call(4n), PacketType.ACKEPOCH, 52n, AckEpoch.encode({ currentEpoch: 0 }));
    expect(subject.historyBytesMax.at(-1)).to.equal(historiesBytesMax - 50 * heldBytesOf(10));
  });

  it("waits for a synchronizing learner only as long as it keeps reading data", () => {
    const { subject, follower } = established();
    subject.isSlow = true;
    const third = subject.call(3n);
    subject.send(third, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
    const pass = (ticks: number, isTaking: boolean): void => {
      for (let i = 0; i < ticks * 2; i++) {
        subject.advance(500);
        subject.send(follower, PacketType.PING, 0n, new Uint8Array(0));
        if (isTaking) subject.streams.get(third)?.taken();
      }
    };
    pass(40, true);
    expect(subject.closed).to.deep.equal([]);
    pass(14, false);
    expect(subject.closed).to.deep.equal([]);
    pass(2, false);
    expect(subject.closed).to.deep.equal(["3: server 3 is silent"]);
  });

  it("keeps waiting while a learner reads the proposals queued during its synchronization", () => {
    const both = established();
    const { subject, follower } = both;
    const third = withSlowThird(both);
    subject.sent(third);
    const data = new Uint8Array(100_000);
    for (const path of ["/a", "/b", "/c"])
      subject.core.clients[0].send(OpCode.create, { path, data, acl: openAcl, flags: 0 });
    subject.send(follower, PacketType.ACK, epochZxid + 4n);
    const snapshot = subject.streams.get(third);
    subject.streams.delete(third);
    snapshot?.finish();
    for (let i = 0; i < 80; i++) {
      subject.advance(500);
      subject.send(follower, PacketType.PING, 0n, new Uint8Array(0));
      subject.streams.get(third)?.taken();
    }
    expect(subject.closed).to.deep.equal([]);
    subject.streams.get(third)?.finish();
    const said = subject.said(third).filter((text) => !text.startsWith("PING"));
    expect(said).to.deep.equal([
      "PROPOSAL 100000002",
      "PROPOSAL 100000003",
      "PROPOSAL 100000004",
      "NEWLEADER 100000000",
    ]);
  });

  it("waits for a voter's slow snapshot at the start of an epoch and keeps pinging the others", () => {
    const configs = { committed: five, lastSeen: five, isChangeable: false };
    const subject = new Subject({ lastZxid: 5n, configs });
    const [second, third] = [subject.call(2n), subject.call(3n)];
    subject.send(second, PacketType.ACKEPOCH, 5n, AckEpoch.encode({ currentEpoch: 0 }));
    subject.isSlow = true;
    subject.send(third, PacketType.ACKEPOCH, 1n, AckEpoch.encode({ currentEpoch: 0 }));
    subject.streams.get(second)?.finish();
    subject.send(second, PacketType.ACK, epochZxid);
    subject.sent(second);
    for (let i = 0; i < 60; i++) {
      subject.advance(500);
      subject.streams.get(third)?.taken();
    }
    expect([subject.gaveUp, subject.closed]).to.deep.equal([null, []]);
    expect(subject.said(second)).to.deep.equal(Array(60).fill("PING 0"));
    subject.streams.get(third)?.finish();
    subject.send(third, PacketType.ACK, epochZxid);
    expect(subject.said(second)).to.deep.equal(["UPTODATE -1"]);
  });

  it("steps down if a required voter reads none of its synchronization data", () => {
    const subject = new Subject({ lastZxid: 5n });
    subject.isSlow = true;
    subject.send(subject.call(2n), PacketType.ACKEPOCH, 1n, AckEpoch.encode({ currentEpoch: 0 }));
    subject.advance(10_000);
    expect(subject.gaveUp).to.equal("no quorum has synchronised in time");
  });

  it("steps down if it loses contact with a quorum", () => {
    const { subject } = established();
    for (let i = 0; i < 14; i++) subject.advance(500);
    expect(subject.gaveUp).to.equal("too few followers are in touch");
  });

  it("steps down before using the last zxid of its epoch so that a new epoch begins", () => {
    const both = established({}, zxidOf(1, 0xfffffffd));
    const { subject } = both;
    const client = subject.core.accept();
    client.connect({});
    expect(subject.core.log.at(-1)?.zxid).to.equal(zxidOf(1, 0xfffffffe));
    subject.core.accept().connect({});
    expect(subject.core.log).to.have.length(1);
    subject.advance(0);
    expect(subject.gaveUp).to.equal("its epoch has no zxid left");
  });

  it("keeps a responsive follower when another server connects with the same ID, and warns once", () => {
    const { subject, follower } = established();
    for (let i = 0; i < 3; i++) {
      const twin = subject.call(2n, true, 0n, `10.0.0.9:${i}`);
      subject.advance(tickTimeMs / 2);
      expect([subject.said(twin), twin.phase]).to.deep.equal([[], "waiting"]);
      subject.send(follower, PacketType.PING, 0n);
      subject.advance(tickTimeMs / 2);
      expect([twin.phase, follower.phase]).to.deep.equal(["closed", "serving"]);
    }
    expect(subject.warnings).to.have.length(1);
    expect(subject.warnings[0]).to.match(
      /^two servers have the id 2: the one at paper:1 .* the one at 10.0.0.9:0 /,
    );
  });

  it("keeps a connected member in any phase when another server connects with the same ID", () => {
    const configs = { committed: five, lastSeen: five, isChangeable: false };
    const ackEpoch = AckEpoch.encode({ currentEpoch: 0 });
    const subject = new Subject({ lastZxid: 5n, configs });
    subject.isSlow = true;
    const member = subject.call(2n);
    let other = member;
    const steps: [phase: string, next: () => unknown][] = [
      ["called", () => (other = subject.call(3n))],
      ["informed", () => subject.send(member, PacketType.ACKEPOCH, 1n, ackEpoch)],
      ["acked", () => subject.send(other, PacketType.ACKEPOCH, 5n, ackEpoch)],
      ["syncing", () => subject.streams.get(member)?.finish()],
      ["told", () => subject.send(member, PacketType.ACK, epochZxid)],
      ["synced", () => undefined],
    ];
    for (const [phase, next] of steps) {
      expect(member.phase).to.equal(phase);
      const stranger = subject.call(2n, true, 0n, "10.0.0.9:1");
      subject.advance(tickTimeMs / 2);
      expect([stranger.phase, subject.said(stranger)], phase).to.deep.equal(["waiting", []]);
      subject.leader.learners.lost(stranger, "hung up");
      next();
    }
    expect(subject.probed).to.deep.equal(steps.map(() => member));
  });

  it("accepts a member's second connection if the first is closed or has an overdue response", () => {
    const subject = new Subject({ configs: { committed: five, lastSeen: five, isChangeable: false } });
    const first = subject.call(2n);
    const second = subject.call(2n);
    subject.leader.learners.lost(first, "its machine does not know it any more");
    expect(second.phase).to.equal("called");
    const third = subject.call(2n);
    subject.advance(5 * tickTimeMs);
    expect([second.phase, third.phase], "has nothing to say").to.deep.equal(["called", "waiting"]);
    subject.call(3n);
    subject.advance(tickTimeMs);
    expect([second.phase, third.phase], "is asked only now").to.deep.equal(["informed", "waiting"]);
    subject.advance(tickTimeMs);
    expect([second.phase, third.phase]).to.deep.equal(["closed", "informed"]);
  });

  it("readmits a follower as soon as its old connection closes or proves unresponsive", () => {
    const { subject, follower } = established();
    const second = subject.call(2n);
    subject.leader.learners.lost(follower, "closed");
    expect(subject.said(second)).to.deep.equal(["LEADERINFO 100000000"]);
    const { subject: other, follower: silent } = established();
    const third = other.call(2n);
    for (let ms = 0; ms < 2 * tickTimeMs; ms += tickTimeMs / 2) {
      expect(third.phase).to.equal("waiting");
      other.advance(tickTimeMs / 2);
    }
    expect([silent.phase, third.phase]).to.deep.equal(["closed", "informed"]);
    expect(other.warnings).to.deep.equal([]);
  });

  it("mentions jute.maxbuffer if a learner disconnects right after a large packet", () => {
    const both = established({ outboundBytesMax: 1 << 23 });
    const { subject, follower } = both;
    withClient(both);
    subject.write(`/${"a".repeat(0x100000)}`);
    subject.leader.learners.lost(follower, "closed");
    expect(subject.warnings.join()).to.match(
      /^server 2 is gone: closed just after it was sent \d+ bytes.*jute\.maxbuffer/,
    );
  });

  it("warns once about a learner that has no server.N entry", () => {
    const { subject } = established();
    for (let i = 0; i < 2; i++) subject.leader.learners.lost(subject.learner(4n), "closed");
    expect(subject.warnings.filter((text) => text.includes("no line server.N"))).to.have.length(1);
  });

  it("does not let a non-member raise the new epoch", () => {
    const subject = new Subject();
    const stranger = subject.leader.learners.accept("paper");
    const info = LearnerInfo.encode({ sid: 99n, protocolVersion: 0x10000, configVersion: 0n });
    subject.send(stranger, PacketType.OBSERVERINFO, zxidOf(0x7fffffff, 0), info);
    subject.leader.learners.lost(stranger, "hung up");
    expect(subject.said(subject.call(2n))).to.deep.equal(["LEADERINFO 100000000"]);
  });

  it("rejects a learner with a newer configuration, the leader's ID, or an invalid first packet", () => {
    const subject = new Subject();
    subject.call(2n, true, 5n);
    subject.call(1n);
    const other = subject.leader.learners.accept("paper");
    subject.send(other, PacketType.ACK, 0n);
    const short = subject.leader.learners.accept("paper");
    subject.send(short, PacketType.FOLLOWERINFO, 0n, new Uint8Array(3));
    expect(subject.closed).to.have.length(4);
    expect(subject.closed.join("\n")).to.match(
      /later configuration[^]*id of its leader[^]*instead of FOLLOWERINFO[^]*cannot be read/,
    );
  });
});

/** A setData request body with a path, null data and any version. */
const setData = (() => {
  const body = new JuteWriter(32);
  body.writeString("/x");
  body.writeBuffer(null);
  body.writeInt(-1);
  return body.copy();
})();
