import { expect } from "chai";
import { TimeSample } from "../../../../src/server/console/figures.ts";

describe("TimeSample", () => {
  it("weights each duration by the number of times it was measured", () => {
    const sample = new TimeSample();
    sample.add(8);
    sample.add(0.25, 99);
    expect(sample.take()).to.deep.equal({ p50: 0.25, p99: 8, max: 8 });
    expect(sample.take()).to.equal(null);
  });

  it("keeps the maximum regardless of the number of samples", () => {
    const sample = new TimeSample();
    sample.add(500);
    for (let i = 0; i < 20_000; i++) sample.add(1);
    expect(sample.take()).to.include({ p50: 1, max: 500 });
  });
});
