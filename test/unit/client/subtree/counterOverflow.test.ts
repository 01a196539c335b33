import { expect } from "chai";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { Stat } from "../../../../protocol/records/client.ts";
import { createTree } from "../../../../src/cli/storedData/snapshotLoader.ts";
import { computeNextSequence } from "../../../../src/client/subtree/znodeSource.ts";
import { versionRule } from "../../../../src/util/optionValidation.ts";

describe("32-bit counter overflow handling", () => {
  for (const nextSequence of [5, 2 ** 30, 2 ** 30 + 1, 2 ** 31 - 1])
    it(`derives the next sequence number (${nextSequence}) from the parent's Stat`, () => {
      const tree = createTree();
      tree.create("/queue", null, null, 0n, -1, 1n, 1n);
      tree.create("/queue/item", null, null, 0n, nextSequence, 2n, 1n);
      const writer = new JuteWriter();
      tree.writeStat(tree.find("/queue"), writer);
      expect(computeNextSequence(Stat.read(new JuteReader(writer.copy())))).to.equal(nextSequence);
    });

  it("accepts any signed 32-bit integer as a version argument", () => {
    const texts = ["-2147483648", "2147483647", "2147483648"];
    expect(texts.map((text) => versionRule.isValid(text))).to.deep.equal([true, true, false]);
  });
});
