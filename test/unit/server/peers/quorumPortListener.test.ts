import { expect } from "chai";
import { getMaxLearnerQueueBytes } from "../../../../src/server/peers/quorumPortListener.ts";

describe("getMaxLearnerQueueBytes", () => {
  it("allows an eighth of the memory, from 256 MiB to 1 GiB", () => {
    const limits = [512, 2048, 6144, 65_536].map((size) => getMaxLearnerQueueBytes(size * 2 ** 20) / 2 ** 20);
    expect(limits).to.deep.equal([256, 256, 768, 1024]);
  });
});
