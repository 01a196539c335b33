import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { MajorityQuorum } from "../../../../src/core/quorum/quorumVerifier.ts";
import type { Report } from "../../../../src/core/report.ts";
import type { Role } from "../../../../src/core/server/role.ts";
import { CoreHarness, type HarnessOptions } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

/** A harness that also records the details of each report. */
class Reporting extends CoreHarness {
  readonly reports: Report[] = [];

  constructor(options: HarnessOptions = {}) {
    super({ slowRequestMs: 100, ...options });
  }

  override report(report: Report): void {
    super.report(report);
    this.reports.push(report);
  }

  pass(ms: number): void {
    this.clock.monotonicMs += ms;
    this.clock.wallMs += ms;
  }
}

const setData = (path: string) => ({ path, data: new Uint8Array(1), version: -1 });

describe("the slow request log", () => {
  it("reports that a write waited for the disk", () => {
    const harness = new Reporting();
    const client = harness.session({}, { remoteAddress: "10.0.0.7" });
    client.create("/a");
    client.send(OpCode.setData, setData("/a"));
    harness.pass(250);
    harness.settle();
    expect(harness.reports).to.deep.equal([
      {
        level: "warn",
        message: "slow request: 250 ms; it mostly waited for the disk",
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
    const harness = new Reporting({ slowRequestMs: 5 });
    const client = harness.session();
    client.create("/a");
    client.send(OpCode.setData, setData("/a"));
    harness.pass(7);
    harness.settle();
    expect(harness.reports.map(({ details }) => details?.["phase"])).to.deep.equal(["disk"]);
  });

  it("reports that a write waited for the quorum", () => {
    const role = { ...leaderRole(0n), quorum: new MajorityQuorum([1n, 2n]) } as Role;
    const harness = new Reporting({ role });
    /** Acknowledges all transactions from the local disk, and from the other server `ms` later. */
    const settle = (ms: number): void => {
      harness.logged(harness.lastAppendedZxid);
      harness.pass(ms);
      harness.server.writePath.acked(2n, harness.lastAppendedZxid);
      harness.pump();
    };
    const client = harness.accept();
    client.connect();
    settle(0);
    client.connected();
    client.send(OpCode.create, { path: "/a", data: null, acl: null, flags: 0 });
    settle(0);
    client.send(OpCode.multi, [{ type: OpCode.check, record: { path: "/", version: -1 } }]);
    harness.pass(20);
    settle(300);
    expect(harness.reports.map(({ details }) => details)).to.have.length(1);
    expect(harness.reports[0].details).to.include({
      operation: "multi",
      path: "/",
      ms: 320,
      phase: "quorum",
    });
  });

  it("reports a read queued behind a write, logging each phase once every ten seconds", () => {
    const harness = new Reporting();
    const client = harness.session();
    client.create("/a");
    const slowly = (): void => {
      client.send(OpCode.setData, setData("/a"));
      client.send(OpCode.getData, { path: "/a", watch: false });
      harness.pass(100);
      harness.settle();
    };
    for (let i = 0; i < 3; i++) slowly();
    const phases = (): unknown[] =>
      harness.reports.map(({ details }) => [details?.["phase"], details?.["omitted"]]);
    expect(phases()).to.deep.equal([
      ["disk", 0],
      ["queue", 0],
    ]);
    expect(harness.reports[1].details).to.include({ operation: "getData", path: "/a" });
    harness.pass(10_000);
    client.take();
    slowly();
    expect(phases().slice(2)).to.deep.equal([
      ["disk", 4],
      ["queue", 0],
    ]);
  });

  it("reports delays caused by a large reply or a slow client", () => {
    let elapsedMs = 0;
    const clock = { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000, elapsedMs: () => elapsedMs };
    const harness = new Reporting({ clock });
    const client = harness.session();
    client.create("/list");
    for (let i = 0; i < 200; i++) client.create(`/list/${"n".repeat(100)}${i}`);
    client.ok(OpCode.getChildren, { path: "/list", watch: false });
    expect(harness.reports).to.deep.equal([]);
    elapsedMs = 700;
    client.ok(OpCode.getChildren, { path: "/list", watch: false });
    expect(harness.reports[0].details).to.include({ path: "/list", ms: 700, phase: "reply" });
    clock.monotonicMs += 10_000;
    harness.server.account.slow.unread(client.connection, 99);
    harness.server.account.slow.unread(client.connection, 5000.4);
    expect(harness.reports[1].message).to.equal(
      "slow request: 5000 ms; its reply is long, or the client reads it slowly",
    );
  });

  it("logs nothing for fast requests or when disabled", () => {
    const harness = new Reporting();
    const client = harness.session();
    client.create("/a");
    client.send(OpCode.setData, setData("/a"));
    harness.pass(99);
    harness.settle();
    expect(harness.reports).to.deep.equal([]);
    const off = new Reporting({ slowRequestMs: Infinity });
    const other = off.session();
    other.send(OpCode.getData, { path: "/", watch: false });
    other.send(OpCode.setData, setData("/"));
    off.pass(100_000);
    off.settle();
    expect(off.reports).to.deep.equal([]);
  });
});
