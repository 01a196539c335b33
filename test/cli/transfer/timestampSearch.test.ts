import { expect } from "chai";
import { PointInTimeLocator, type TimeLookupResult } from "../../../src/cli/storedData/pointInTime.ts";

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
