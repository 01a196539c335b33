import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { toHexString } from "../../../../protocol/zxidAndHex.ts";
import { computeRoundedMean, formatJavaDouble } from "../../../../src/core/jvm/doubles.ts";
import { FULL_VERSION } from "../../../../src/core/metrics/apacheVersion.ts";
import { MAX_DIGEST_LOG_ENTRIES, DigestLog } from "../../../../src/core/metrics/digestLog.ts";
import { ServerMetrics } from "../../../../src/core/metrics/serverMetrics.ts";
import { ConnectionStats } from "../../../../src/core/metrics/serverStats.ts";
import { readGoldenText } from "../../../harness/golden.ts";

describe("Java number formatting", () => {
  // Expected values recorded on Java 17.
  const doubleCases: [number, string][] = [
    [0, "0.0"],
    [-0, "-0.0"],
    [2.5846, "2.5846"],
    [11, "11.0"],
    [0.001, "0.001"],
    [0.0009, "9.0E-4"],
    [0.00015, "1.5E-4"],
    [9999999, "9999999.0"],
    [1e7, "1.0E7"],
    [12345678.125, "1.2345678125E7"],
    [-12.5, "-12.5"],
    [Number.NaN, "NaN"],
    [Number.POSITIVE_INFINITY, "Infinity"],
  ];
  for (const [value, text] of doubleCases) {
    it(`formats the double ${text}`, () => expect(formatJavaDouble(value)).to.equal(text));
  }

  it("rounds averages to four decimal places, with ties rounding up", () => {
    expect(computeRoundedMean(168, 65)).to.equal(2.5846);
    expect(computeRoundedMean(27, 31)).to.equal(0.871);
    expect(computeRoundedMean(1, 32)).to.equal(0.0313);
    expect(computeRoundedMean(0, 0)).to.equal(0);
  });

  it("formats longs as two's complement hexadecimal", () => {
    const cases: [bigint, string][] = [
      [0n, "0"],
      [2n ** 53n + 1n, "20000000000001"],
      [2n ** 63n - 1n, "7fffffffffffffff"],
      [-1n, "ffffffffffffffff"],
    ];
    for (const [value, text] of cases) expect(toHexString(value)).to.equal(text);
  });
});

describe("DigestLog", () => {
  it("keeps the digest of every 128th zxid, up to 1024 entries", () => {
    const log = new DigestLog();
    for (let zxid = 1n; zxid <= 127n; zxid++) log.offer(zxid, 1n, 2);
    expect(log.entries).to.deep.equal([]);
    for (let i = 1; i <= MAX_DIGEST_LOG_ENTRIES + 2; i++)
      log.offer(0x100000000n + BigInt(i) * 128n, BigInt(i), 2);
    expect(log.entries).to.have.length(MAX_DIGEST_LOG_ENTRIES);
    expect(log.entries[0]).to.deep.equal({ zxid: 0x100000000n + 3n * 128n, digest: 3n, digestVersion: 2 });
  });
});

describe("ConnectionStats", () => {
  it("tracks the last operation and the minimum, average and maximum latency", () => {
    const stats = new ConnectionStats();
    expect(stats).to.include({ lastOp: null, lastCxid: 0, minLatencyMs: 0, avgLatencyMs: 0 });
    stats.updateForResponse(7, 9n, "GETD", 100, 105);
    stats.updateForResponse(-2, 9n, "PING", 200, 202);
    expect(stats).to.include({
      lastOp: "PING",
      lastCxid: 7,
      lastZxid: 9n,
      lastResponseTimeMs: 202,
      lastLatencyMs: 2,
    });
    expect(stats).to.include({ minLatencyMs: 0, avgLatencyMs: 3, maxLatencyMs: 5 });
    stats.reset();
    expect(stats).to.include({ lastOp: "NA", lastCxid: -1, lastZxid: -1n, minLatencyMs: 0, maxLatencyMs: 0 });
    stats.updateForResponse(8, 9n, "GETD", 300, 304);
    expect(stats).to.include({ minLatencyMs: 4, avgLatencyMs: 4, maxLatencyMs: 4, lastCxid: 8 });
  });
});

describe("OpCounters", () => {
  const { ops } = new ServerMetrics(() => 0);

  it("has an abbreviation for every opcode except notification, auth, sasl and error", () => {
    const unnamedOps = Object.entries(OpCode).filter(([, code]) => ops.get(code).lastOp === "NA");
    expect(unnamedOps.map(([name]) => name)).to.have.members(["notification", "auth", "sasl", "error"]);
    expect(ops.get(OpCode.getAllChildrenNumber).lastOp).to.equal("GETACN");
    expect(ops.get(12345)).to.equal(ops.rejected);
  });
});

describe("FULL_VERSION", () => {
  it("equals the version reported by the recorded zkCli", () => {
    expect(readGoldenText("shell/answers.json")).to.include(`ZooKeeper CLI version: ${FULL_VERSION}\\n`);
  });
});
