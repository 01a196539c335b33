import { expect } from "chai";
import { getMaxLearnerQueueBytes } from "../../../../src/server/peers/quorumPortListener.ts";

describe("getMaxLearnerQueueBytes", () => {
  const getLimit = (memory: number, heap = Infinity) =>
    getMaxLearnerQueueBytes(memory * 2 ** 20, heap * 2 ** 20) / 2 ** 20;

  it("allows an eighth of the memory, from 256 MiB to 1 GiB", () => {
    expect([512, 2048, 6144, 65_536].map((size) => getLimit(size))).to.deep.equal([256, 256, 768, 1024]);
  });

  it("allows at most a quarter of -Xmx", () => {
    expect([512, 2048, 8192].map((heap) => getLimit(6144, heap))).to.deep.equal([256, 512, 768]);
  });
});
