import { expect } from "chai";
import { CreateMode, Xid } from "../../../../../protocol/flags.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  maxAuditBacklogBytes,
  maxDelayedBytes,
} from "../../../../../src/core/requests/limits/auditBackpressure.ts";
import type { CoreClient } from "../../../../harness/coreClient.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";

const timeOut = 10_000;

describe("AuditBackpressure", () => {
  let harness: CoreHarness;
  let writer: CoreClient;
  let lines: string[];
  let auditLog: { serverUser: string; backlogBytes: number; write(line: string): void };

  beforeEach(() => {
    lines = [];
    auditLog = { serverUser: "zk", backlogBytes: 0, write: (line) => void lines.push(line) };
    harness = new CoreHarness({ auditLog });
    writer = harness.createSession({ timeOut });
    writer.create("/lock", null, CreateMode.EPHEMERAL);
    lines.length = 0;
    auditLog.backlogBytes = maxAuditBacklogBytes + 1;
  });

  const sendWrite = (client: CoreClient, bytes = 1, path = "/"): number =>
    client.send(OpCode.setData, { path, data: new Uint8Array(bytes), version: -1 });

  const takeXids = (client: CoreClient): number[] =>
    client.takeReceived().flatMap((message) => (message.kind === "reply" ? [message.xid] : []));

  function catchUp(): void {
    auditLog.backlogBytes = 0;
    expect(harness.server.nextDueMs).to.be.at.most(harness.clock.monotonicMs);
    harness.advance(0);
    harness.settle();
  }

  it("delays a write and the requests behind it, and then executes them in order", () => {
    const xids = [sendWrite(writer), writer.send(OpCode.getData, { path: "/", watch: false })];
    xids.push(sendWrite(writer), writer.send(OpCode.closeSession, {}));
    harness.settle();
    expect([takeXids(writer), lines]).to.deep.equal([[], []]);
    catchUp();
    expect(takeXids(writer)).to.deep.equal(xids);
    expect(lines).to.have.length(3);
  });

  it("creates, serves and closes other sessions", () => {
    for (let i = 0; i < 5000; i++) sendWrite(writer);
    const reader = harness.createSession();
    reader.callOk(OpCode.getData, { path: "/lock", watch: false });
    reader.callOk(OpCode.sync, { path: "/" });
    expect(reader.call(OpCode.closeSession, {}).err).to.equal(0);
  });

  it("answers the pings of a delayed client, which keeps its session", () => {
    const xid = sendWrite(writer);
    for (let i = 0; i < 20; i++) {
      harness.advance(timeOut / 4);
      writer.send(OpCode.ping, {}, Xid.PING);
      expect(takeXids(writer)).to.deep.equal([Xid.PING]);
    }
    catchUp();
    expect(writer.takeReply(xid).err).to.equal(0);
  });

  it("expires the session of a delayed client that is unresponsive, and drops its write", () => {
    sendWrite(writer);
    harness.advance(2 * timeOut);
    harness.settle();
    auditLog.backlogBytes = 0;
    harness.advance(timeOut);
    expect(lines).to.have.length(1);
    expect(lines[0]).to.include("ephemeralZNodeDeletion");
    expect(harness.server.auditBackpressure?.nextDueMs).to.equal(Infinity);
  });

  it("stops reading from a client that sends too much, and disconnects it in time to resume its session", () => {
    const other = harness.createSession({ timeOut });
    const bytes = 500_000;
    for (let i = 0; i < maxDelayedBytes / bytes; i++) sendWrite(writer, bytes);
    sendWrite(other);
    expect([writer.isBlocked, other.isBlocked]).to.deep.equal([true, false]);
    harness.advance(timeOut / 2);
    expect([writer.isClosed, other.isClosed]).to.deep.equal([true, false]);
    harness.advance(timeOut / 3);
    const { sessionId, passwd } = writer;
    const resumed = harness.createSession({ sessionId, passwd, timeOut });
    resumed.callOk(OpCode.exists, { path: "/lock", watch: false });
  });

  it("counts the entries of the writes in flight", () => {
    auditLog.backlogBytes = maxAuditBacklogBytes - 1;
    const { lastAppendedZxid } = harness;
    const xids = [sendWrite(writer), sendWrite(writer)];
    expect(harness.lastAppendedZxid).to.equal(lastAppendedZxid + 1n);
    harness.settle();
    harness.advance(0);
    harness.settle();
    expect(takeXids(writer)).to.deep.equal(xids);
    expect(harness.server.recorder.auditTrail?.inFlightBytes).to.equal(0);
  });

  it("does not let a bulk writer starve another client", () => {
    const other = harness.createSession();
    for (let i = 0; i < 10; i++) sendWrite(writer);
    const xid = sendWrite(other);
    // Only one write fits at a time.
    auditLog.backlogBytes = maxAuditBacklogBytes - 1;
    for (let i = 0; i < 2; i++) {
      harness.advance(0);
      harness.markLogged(harness.lastAppendedZxid);
    }
    expect(takeXids(other)).to.deep.equal([xid]);
  });
});
