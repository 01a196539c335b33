import { expect } from "chai";
import { TimePlace, type FoundTime } from "../../../src/cli/transfer/findTime.ts";

const nowMs = 1_000_000;

/** Searches for `timeMs` among transactions with the given timestamps and zxids starting at 1. */
function find(timeMs: number, times: readonly number[]): FoundTime {
  const place = new TimePlace(timeMs, nowMs);
  times.forEach((atMs, i) => place.take(BigInt(i + 1), atMs));
  return place.found();
}

describe("a point in time in the logs", () => {
  it("resolves to the last transaction at or before it", () => {
    expect(find(25, [10, 20, 25, 30])).to.deep.equal({ zxid: 3n, isPassed: true, firstMs: 10, doubt: null });
    expect(find(40, [10, 20, 30])).to.include({ zxid: 3n, isPassed: false });
    expect(find(5, [10, 20])).to.include({ zxid: null, firstMs: 10, doubt: null });
  });

  it("is found even if the clock was ahead for some transactions", () => {
    expect(find(45, [10, 20, nowMs + 5, 30, 40, 50])).to.include({ zxid: 5n, doubt: null });
    const { zxid, doubt } = find(45, [10, 20, 900, 30, 40, 50]);
    expect(zxid).to.equal(5n);
    expect(doubt).to.match(/run backwards.*the state after 0x5; it may also be that of --zxid 0x2$/);
  });

  it("is found even if the clock was behind for some transactions", () => {
    const { zxid, doubt } = find(25, [10, 20, 30, 40, 1, 50]);
    expect(zxid).to.equal(2n);
    expect(doubt).to.match(/--zxid 0x5$/);
  });
});
