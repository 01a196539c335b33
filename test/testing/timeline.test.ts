import { expect } from "chai";
import { Timeline } from "../../src/testing/timeline.ts";

describe("the timeline", () => {
  const timeline = new Timeline();
  const count = 250_000;

  before(() => {
    for (let n = 1; n <= count; n++) timeline.add({ what: "created", atMs: n, path: `/n${n}` });
  });

  it("numbers events from 1 and returns those after a given number", () => {
    const [first, ...others] = timeline.since(count - 2);
    expect(first).to.deep.equal({ n: count - 1, what: "created", atMs: count - 1, path: `/n${count - 1}` });
    expect(others).to.have.lengthOf(1);
    expect(timeline.since(count)).to.deep.equal([]);
  });

  it("discards the oldest events and reports the gap", () => {
    const [forgotten, next, ...others] = timeline.since(0);
    expect(forgotten).to.include({ what: "forgotten", n: next.n - 1 });
    expect(next).to.include({ what: "created", path: `/n${next.n}` });
    expect(others.length).to.be.within(99_000, 110_000);
  });
});
