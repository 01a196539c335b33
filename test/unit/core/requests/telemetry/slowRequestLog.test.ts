import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { LogMessage } from "../../../../../src/core/logMessage.ts";
import type { Role } from "../../../../../src/core/requests/serverRole.ts";
import { MajorityQuorum } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { CoreHarness, type HarnessOptions } from "../../../../harness/coreHarness.ts";
import { createLeaderRole } from "../../../../harness/leaderRole.ts";

/** A harness that keeps each log message with its structured details. */
class ReportingHarness extends CoreHarness {
  readonly reports: LogMessage[] = [];

  constructor(options: HarnessOptions = {}) {
    super({ slowRequestMs: 100, ...options });
  }

  override report(report: LogMessage): void {
    super.report(report);
    this.reports.push(report);
  }

  advanceClock(durationMs: number): void {
    this.clock.monotonicMs += durationMs;
    this.clock.wallMs += durationMs;
  }
}

const createSetDataRequest = (path: string) => ({ path, data: new Uint8Array(1), version: -1 });

describe("the slow request log", () => {
  it("attributes a slow write to the disk if the fsync is slow", () => {
    const harness = new ReportingHarness();
    const client = harness.createSession({}, { remoteAddress: "10.0.0.7" });
    client.create("/a");
    client.send(OpCode.setData, createSetDataRequest("/a"));
    harness.advanceClock(250);
    harness.settle();
    expect(harness.reports).to.deep.equal([
      {
        level: "warn",
        message: "slow request: 250 ms; most of the time was spent waiting for the disk",
        details: {
          session: `0x${client.sessionId.toString(16)}`,
          address: "10.0.0.7",
          operation: "setData",
          path: "/a",
          ms: 250,
          phase: "disk",
          zxid: "0x3",
          omitted: 0,
        },
      },
    ]);
  });

  it("never attributes a delay to the quorum on a standalone server", () => {
    const harness = new ReportingHarness({ slowRequestMs: 5 });
    const client = harness.createSession();
    client.create("/a");
    client.send(OpCode.setData, createSetDataRequest("/a"));
    harness.advanceClock(7);
    harness.settle();
    expect(harness.reports.map(({ details }) => details?.["phase"])).to.deep.equal(["disk"]);
  });

  it("attributes a slow write to the quorum if a follower's ack is slow", () => {
    const role = { ...createLeaderRole(0n), quorum: new MajorityQuorum([1n, 2n]) } as Role;
    const harness = new ReportingHarness({ role });
    /**
     * Acknowledges all transactions, first from the local disk and then, after `delayMs`, from the follower.
     */
    const ackAfter = (delayMs: number): void => {
      harness.markLogged(harness.lastAppendedZxid);
      harness.advanceClock(delayMs);
      harness.server.writePath.onAck(2n, harness.lastAppendedZxid);
      harness.pump();
    };
    const client = harness.accept();
    client.connect();
    ackAfter(0);
    client.getConnectResponse();
    client.send(OpCode.create, { path: "/a", data: null, acl: null, flags: 0 });
    ackAfter(0);
    client.send(OpCode.multi, [{ type: OpCode.check, record: { path: "/", version: -1 } }]);
    harness.advanceClock(20);
    ackAfter(300);
    expect(harness.reports.map(({ details }) => details)).to.have.length(1);
    expect(harness.reports[0].details).to.include({
      operation: "multi",
      path: "/",
      ms: 320,
      phase: "quorum",
    });
  });

  it("logs at most one slow request per phase every ten seconds", () => {
    const harness = new ReportingHarness();
    const client = harness.createSession();
    client.create("/a");
    const sendSlowRequests = (): void => {
      client.send(OpCode.setData, createSetDataRequest("/a"));
      client.send(OpCode.getData, { path: "/a", watch: false });
      harness.advanceClock(100);
      harness.settle();
    };
    for (let i = 0; i < 3; i++) sendSlowRequests();
    const getPhases = (): unknown[] =>
      harness.reports.map(({ details }) => [details?.["phase"], details?.["omitted"]]);
    expect(getPhases()).to.deep.equal([
      ["disk", 0],
      ["queue", 0],
    ]);
    expect(harness.reports[1].details).to.include({ operation: "getData", path: "/a" });
    harness.advanceClock(10_000);
    client.takeReceived();
    sendSlowRequests();
    expect(getPhases().slice(2)).to.deep.equal([
      ["disk", 4],
      ["queue", 0],
    ]);
  });

  it("reports delays caused by a large reply or a slow client", () => {
    let elapsedMs = 0;
    const clock = { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000, elapsedMs: () => elapsedMs };
    const harness = new ReportingHarness({ clock });
    const client = harness.createSession();
    client.create("/list");
    for (let i = 0; i < 200; i++) client.create(`/list/${"n".repeat(100)}${i}`);
    client.callOk(OpCode.getChildren, { path: "/list", watch: false });
    expect(harness.reports).to.deep.equal([]);
    elapsedMs = 700;
    client.callOk(OpCode.getChildren, { path: "/list", watch: false });
    expect(harness.reports[0].details).to.include({ path: "/list", ms: 700, phase: "reply" });
    clock.monotonicMs += 10_000;
    harness.server.recorder.slowLog.checkSlowReader(client.connection, 99);
    harness.server.recorder.slowLog.checkSlowReader(client.connection, 5000.4);
    expect(harness.reports[1].message).to.equal(
      "slow request: 5000 ms; the reply was large or the client was slow to read it",
    );
  });

  it("logs nothing for fast requests or when disabled", () => {
    const harness = new ReportingHarness();
    const client = harness.createSession();
    client.create("/a");
    client.send(OpCode.setData, createSetDataRequest("/a"));
    harness.advanceClock(99);
    harness.settle();
    expect(harness.reports).to.deep.equal([]);
    const disabledHarness = new ReportingHarness({ slowRequestMs: Infinity });
    const otherClient = disabledHarness.createSession();
    otherClient.send(OpCode.getData, { path: "/", watch: false });
    otherClient.send(OpCode.setData, createSetDataRequest("/"));
    disabledHarness.advanceClock(100_000);
    disabledHarness.settle();
    expect(disabledHarness.reports).to.deep.equal([]);
  });
});
