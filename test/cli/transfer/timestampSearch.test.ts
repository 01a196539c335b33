import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import {
  PointInTimeLocator,
  resolveZxidAtTime,
  type TimeLookupResult,
} from "../../../src/cli/storedData/pointInTime.ts";
import { writeErrorLog } from "../../harness/appendTxn.ts";

const nowMs = 1_000_000;

/** Looks up `timeMs` in a series of transactions with the given timestamps and zxids 1, 2, 3 and so on. */
function findTxnAtTime(timeMs: number, timestamps: readonly number[]): TimeLookupResult {
  const locator = new PointInTimeLocator(timeMs, nowMs);
  timestamps.forEach((txnTimeMs, i) => locator.addTxn(BigInt(i + 1), txnTimeMs));
  return locator.getResult();
}

describe("PointInTimeLocator", () => {
  it("finds the last transaction at or before the given time", () => {
    expect(findTxnAtTime(25, [10, 20, 25, 30])).to.deep.equal({
      zxid: 3n,
      nextZxid: 4n,
      hasLaterTxn: true,
      earliestMs: 10,
      ambiguityWarning: null,
    });
    expect(findTxnAtTime(40, [10, 20, 30])).to.include({ zxid: 3n, hasLaterTxn: false });
    expect(findTxnAtTime(5, [10, 20])).to.include({ zxid: null, earliestMs: 10, ambiguityWarning: null });
  });

  it("tolerates out-of-order timestamps caused by a clock that was temporarily ahead", () => {
    expect(findTxnAtTime(45, [10, 20, nowMs + 5, 30, 40, 50])).to.include({
      zxid: 5n,
      ambiguityWarning: null,
    });
    const { zxid, ambiguityWarning } = findTxnAtTime(45, [10, 20, 900, 30, 40, 50]);
    expect(zxid).to.equal(5n);
    expect(ambiguityWarning).to.match(
      /out of order.*the state after 0x5, but you may want --zxid 0x2 instead$/,
    );
  });

  it("tolerates out-of-order timestamps caused by a clock that was temporarily behind", () => {
    const { zxid, ambiguityWarning } = findTxnAtTime(25, [10, 20, 30, 40, 1, 50]);
    expect(zxid).to.equal(2n);
    expect(ambiguityWarning).to.match(/--zxid 0x5 instead$/);
  });
});

describe("resolveZxidAtTime", () => {
  for (const [title, snapshot, nextZxid, warningCount] of [
    ["accepts a time between consecutive transactions", "100000001", 0x100000002n, 0],
    ["accepts a time between two epochs", "200000000", 0x200000001n, 0],
    ["warns about a time in a gap within an epoch", "0", 0x100000009n, 1],
    ["warns about a time in a gap at the end of an epoch", "100000008", 0x200000001n, 1],
  ] as const)
    it(title, async () => {
      const dir = mkdtempSync(join(tmpdir(), "zabra-time-"));
      try {
        writeFileSync(join(dir, `snapshot.${snapshot}`), "");
        await writeErrorLog(dir, 0x100000001n, 10n);
        await writeErrorLog(dir, nextZxid, 30n);
        const warnings: string[] = [];
        const listener = { onWarning: () => undefined, onSuspect: (text: string) => warnings.push(text) };
        expect(await resolveZxidAtTime({ snapshots: dir, logs: dir }, 20, listener)).to.equal(0x100000001n);
        expect(warnings).to.have.lengthOf(warningCount);
      } finally {
        rmSync(dir, { recursive: true });
      }
    });
});
