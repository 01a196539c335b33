import { expect } from "chai";
import {
  ClientConnection,
  DisconnectReason,
} from "../../../../src/core/requests/clients/clientConnection.ts";
import { peekRequest } from "../../../../src/server/runtime/disconnects.ts";
import {
  DisconnectTracker,
  loopWindowMs,
  maxReportedLoops,
  maxTrackedClients,
  minLoopDisconnects,
} from "../../../../src/server/runtime/disconnectTracker.ts";
import { encodeInt, Op, requests } from "../../../harness/rawClient.ts";
import { createRecordingLogger } from "../../../harness/recordingLogger.ts";

const frame = { bytes: 2_000_000, limitBytes: 1_048_575, operation: "getData", path: "/a" };

function createConnection(sessionId: number, remoteAddress = "10.0.0.7"): ClientConnection {
  const connection = new ClientConnection({ remoteAddress, remotePort: 1, secure: false, authIds: [] }, 0);
  connection.sessionId = BigInt(sessionId);
  return connection;
}

function repeat(count: number, action: (index: number) => void): void {
  for (let index = 0; index < count; index++) action(index);
}

describe("DisconnectTracker", () => {
  let nowMs: number;
  let lines: string[];
  let tracker: DisconnectTracker;
  beforeEach(() => {
    nowMs = 0;
    lines = [];
    tracker = new DisconnectTracker(createRecordingLogger(lines), () => nowMs);
  });

  const drop = (sessionId: number, address?: string): void =>
    tracker.onDisconnect(createConnection(sessionId, address), DisconnectReason.clientDisconnected);
  const getCodes = (): string[] => tracker.getLoops().map(({ code }) => code);

  it("reports a loop from the fifth disconnect until the window has passed", () => {
    repeat(minLoopDisconnects - 1, () => drop(1));
    expect([getCodes(), lines]).to.deep.equal([[], []]);
    drop(1);
    expect(getCodes()).to.deep.equal(["client_dropped"]);
    expect(lines).to.deep.equal([
      "a client keeps reconnecting: it drops the connection, and the cause is unknown",
    ]);
    nowMs += loopWindowMs;
    drop(1);
    expect(getCodes()).to.deep.equal([]);
  });

  it("ignores disconnects that elections or an unresponsive server cause", () => {
    repeat(20, () => {
      tracker.onDisconnect(createConnection(1), DisconnectReason.roleEnded);
      tracker.onDisconnect(createConnection(1), DisconnectReason.serverStopping);
      tracker.onDisconnect(createConnection(1), DisconnectReason.clientDisconnected, true);
    });
    expect(getCodes()).to.deep.equal([]);
    repeat(20, () => {
      tracker.onRoleStart();
      drop(1);
    });
    expect([getCodes(), lines]).to.deep.equal([[], []]);
  });

  it("reports failed authentication although each attempt has a new session", () => {
    repeat(5, (i) => tracker.onDisconnect(createConnection(i + 1), DisconnectReason.saslFailed));
    expect(getCodes()).to.deep.equal(["authentication_failed"]);
  });

  it("reports oversized replies although each attempt has a new session", () => {
    repeat(5, (i) => {
      const connection = createConnection(i + 1);
      tracker.onOversizedReply(connection, frame);
      tracker.onDisconnect(connection, DisconnectReason.clientDisconnected);
    });
    expect(getCodes()).to.deep.equal(["oversized_reply"]);
  });

  it("does not blame an oversized reply for a much later disconnect", () => {
    const connection = createConnection(1);
    tracker.onOversizedReply(connection, frame);
    nowMs += 10_000;
    tracker.onDisconnect(connection, DisconnectReason.clientDisconnected);
    expect([tracker.countByCode.get("client_dropped"), lines]).to.deep.equal([1, []]);
  });

  it("retains the operation of an earlier attempt if a request's header has not arrived", () => {
    repeat(5, (i) => {
      const connection = createConnection(1);
      tracker.onOversizedRequest(connection, i === 1 ? frame : { ...frame, operation: null, path: null });
      tracker.onDisconnect(connection, DisconnectReason.invalidFrameLength);
    });
    expect(tracker.getLoops()[0].frame).to.deep.equal(frame);
  });

  it("finds a loop among more short-lived clients than it retains", () => {
    repeat(2, () => drop(1));
    repeat(3, (round) => {
      repeat(maxTrackedClients, (i) => drop(2 + round * maxTrackedClients + i, "10.0.0.8"));
      drop(1);
    });
    expect(tracker.getLoops().map(({ address }) => address)).to.deep.equal(["10.0.0.7"]);
    repeat(4, () => drop(2, "10.0.0.8"));
    expect(tracker.getLoops(), "the first disconnect of session 2 was evicted").to.have.length(1);
  });

  it("limits the reported loops and the log lines", () => {
    repeat(500, (i) => repeat(10, () => drop(i + 1, `10.0.${i >> 8}.${i & 255}`)));
    expect([tracker.getLoops().length, lines.length]).to.deep.equal([maxReportedLoops, 20]);
  });
});

describe("peekRequest", () => {
  it("reads as much of a truncated multi as has arrived", () => {
    const { body } = requests.multi([requests.setData("/a", "data")]);
    const request = Buffer.concat([encodeInt(1), encodeInt(Op.multi), body]);
    for (let length = 0; length <= request.length; length++)
      expect(peekRequest(request.subarray(0, length)), `${length} bytes`).to.include({
        operation: length < 8 ? null : "multi",
        path: length < 23 ? null : "/a",
      });
  });
});
