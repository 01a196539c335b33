import { expect } from "chai";
import { StatsTrack } from "../../../../../src/core/tree/quota/statsTrack.ts";

const parse = (text: string): StatsTrack => StatsTrack.parse(Buffer.from(text, "utf8"));

describe("StatsTrack", () => {
  // Columns: the input, the string that StatsTrack in ZooKeeper 3.9.5 produces for it, and the values of
  // count, bytes, countHardLimit and byteHardLimit.
  const validCases: [text: string, printed: string, values: [bigint, bigint, bigint, bigint]][] = [
    ["", "count=-1,bytes=-1", [-1n, -1n, -1n, -1n]],
    ["count=1,bytes=2", "count=1,bytes=2", [1n, 2n, -1n, -1n]],
    [
      "count=5,bytes=-1=;byteHardLimit=100;countHardLimit=7",
      "count=5,bytes=-1=;byteHardLimit=100;countHardLimit=7",
      [5n, -1n, 7n, 100n],
    ],
    ["count==5", "count=-1,bytes=-1", [-1n, -1n, -1n, -1n]],
    ["bytes=5=", "count=-1,bytes=5", [-1n, 5n, -1n, -1n]],
    ["count=+7", "count=7,bytes=-1", [7n, -1n, -1n, -1n]],
    ["count=-7", "count=-7,bytes=-1", [-7n, -1n, -1n, -1n]],
    [
      "count=9223372036854775807,bytes=-9223372036854775808",
      "count=9223372036854775807,bytes=-9223372036854775808",
      [0x7fffffffffffffffn, -0x8000000000000000n, -1n, -1n],
    ],
    [",", "count=-1,bytes=-1", [-1n, -1n, -1n, -1n]],
    [",;", "count=-1,bytes=-1", [-1n, -1n, -1n, -1n]],
    ["count=1;;", "count=1,bytes=-1", [1n, -1n, -1n, -1n]],
    ["bytes=3,;count=4", "count=4,bytes=3", [4n, 3n, -1n, -1n]],
    ["zeta=1,alpha=2,count=3", "count=3,bytes=-1=;alpha=2;zeta=1", [3n, -1n, -1n, -1n]],
    ["count=1,count=2", "count=2,bytes=-1", [2n, -1n, -1n, -1n]],
    ["count =1", "count=-1,bytes=-1=;count =1", [-1n, -1n, -1n, -1n]],
    ["Count=1", "count=-1,bytes=-1=;Count=1", [-1n, -1n, -1n, -1n]],
    ["count=1=2=3", "count=1,bytes=-1", [1n, -1n, -1n, -1n]],
    ["count=0000000000000000000000000005", "count=5,bytes=-1", [5n, -1n, -1n, -1n]],
    ["count=-0", "count=0,bytes=-1", [0n, -1n, -1n, -1n]],
    ["\u{1f600}=2,\uffff=3,z=1", "count=-1,bytes=-1=;z=1;\u{1f600}=2;\uffff=3", [-1n, -1n, -1n, -1n]],
  ];
  for (const [text, formatted, values] of validCases) {
    it(`parses and formats ${JSON.stringify(text)}`, () => {
      const stats = parse(text);
      expect(stats.isWellFormed).to.equal(true);
      expect(stats.toString()).to.equal(formatted);
      expect([stats.count, stats.bytes, stats.countHardLimit, stats.byteHardLimit]).to.deep.equal(values);
      expect(Buffer.from(stats.toBytes()).toString("utf8")).to.equal(formatted);
    });
  }

  // ZooKeeper rejects a write of these inputs.
  const malformedCases: [text: string, printed: string][] = [
    ["count=", "count=-1,bytes=-1"],
    ["count==", "count=-1,bytes=-1"],
    ["=", "count=-1,bytes=-1"],
    ["=5", "count=-1,bytes=-1"],
    ["count=5,count=", "count=5,bytes=-1"],
    ["a", "count=-1,bytes=-1"],
    ["a=b", "count=-1,bytes=-1"],
    ["count=--7", "count=-1,bytes=-1"],
    ["count=9223372036854775808", "count=-1,bytes=-1"],
    ["count=-9223372036854775809", "count=-1,bytes=-1"],
    [";;count=1", "count=1,bytes=-1"],
    ["count= 1", "count=-1,bytes=-1"],
    ["count=1\n", "count=-1,bytes=-1"],
    ["count=+", "count=-1,bytes=-1"],
    ["nonsense,bytes=3", "count=-1,bytes=3"],
  ];
  for (const [text, formatted] of malformedCases) {
    it(`skips the invalid parts of ${JSON.stringify(text)}`, () => {
      expect(parse(text).isWellFormed).to.equal(false);
      expect(parse(text).toString()).to.equal(formatted);
    });
  }

  it("treats null as an empty string", () => {
    expect(StatsTrack.parse(null).toString()).to.equal("count=-1,bytes=-1");
  });

  it("overflows like a Java long", () => {
    const stats = parse("count=9223372036854775807,bytes=-9223372036854775808");
    stats.count += 1n;
    stats.bytes -= 1n;
    expect(stats.toString()).to.equal("count=-9223372036854775808,bytes=9223372036854775807");
  });
});
