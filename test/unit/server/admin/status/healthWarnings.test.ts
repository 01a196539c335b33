import { expect } from "chai";
import {
  getHealthWarnings,
  type WarningInputs,
} from "../../../../../src/server/admin/status/healthWarnings.ts";
import type { AuditStatus } from "../../../../../src/server/log/auditLog.ts";

const dayMs = 86_400_000;
const healthyInputs: WarningInputs = {
  monotonicMs: 100_000,
  wallMs: 0,
  highSequence: null,
  auditStatus: null,
  lastRejection: { timeMs: 0, limit: "maxCnxns" },
  slowSyncs: [10_000, 98_000, 99_000].map((timeMs) => ({ timeMs, elapsedMs: 1300 })),
  connectivity: {
    state: "leading",
    isEstablished: true,
    durationMs: 0,
    quorumIdleMs: 0,
    unresponsiveSids: [],
  },
  falseAlarm: null,
  certificateExpiries: { clients: 15 * dayMs, "other servers": Infinity },
};

describe("getHealthWarnings", () => {
  it("ignores old events, isolated slow fsyncs and a distant expiry", () => {
    expect(getHealthWarnings(healthyInputs)).to.deep.equal([]);
  });

  it("reports an audit file that stays behind, returns errors or has recently lost entries", () => {
    const getTexts = (status: Partial<AuditStatus>): string[] => {
      const auditStatus = { isFailing: false, lastLossMs: null, behindSinceMs: null, ...status };
      return getHealthWarnings({ ...healthyInputs, auditStatus }).map(({ code, text }) => `${code}: ${text}`);
    };
    expect(getTexts({ behindSinceMs: 99_000, lastLossMs: 10_000 })).to.deep.equal([]);
    expect(getTexts({ behindSinceMs: 90_000, lastLossMs: 95_000 })).to.deep.equal([
      "audit_slow: the disk of the audit file is slow, which can delay writes",
      "audit_incomplete: the audit file lost entries 5 s ago",
    ]);
    expect(getTexts({ isFailing: true })).to.deep.equal([
      "audit_incomplete: the audit file cannot be written",
    ]);
  });

  it("reports recent rejections, repeated slow fsyncs, missing voters, a false alarm and an expiring certificate", () => {
    const warnings = getHealthWarnings({
      monotonicMs: 100_000,
      wallMs: 2 * dayMs,
      highSequence: null,
      auditStatus: null,
      lastRejection: { timeMs: 95_000, limit: "maxCnxns" },
      slowSyncs: [97_000, 98_000, 99_000].map((timeMs) => ({ timeMs, elapsedMs: 1300 })),
      connectivity: {
        state: "leading",
        isEstablished: true,
        durationMs: 0,
        quorumIdleMs: 0,
        unresponsiveSids: [2n],
      },
      falseAlarm: { leaderSid: 3n, silentMs: 3100, timeoutMs: 10_000, isRaised: true },
      certificateExpiries: healthyInputs.certificateExpiries,
    });
    expect(warnings.map(({ text }) => text)).to.deep.equal([
      "a new client was rejected 5 s ago because of maxCnxns",
      "the disk of the transaction log is slow: an fsync took 1300 ms, 1 s ago",
      "server 2 is unresponsive",
      "this server gave up on server 3 as its leader, which responded again after 3100 ms, and now waits 10000 ms for a silent leader",
      "the certificate that the running server presents to clients expires at 1970-01-16T00:00:00.000Z",
    ]);
  });
});
