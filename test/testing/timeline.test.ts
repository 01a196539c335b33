import { expect } from "chai";
import { Timeline } from "../../src/testing/events.ts";

describe("Timeline", () => {
  const timeline = new Timeline();
  const count = 250_000;

  before(() => {
    for (let n = 1; n <= count; n++) timeline.add({ what: "created", atMs: n, path: `/n${n}` });
  });

  it("returns the events after a given sequence number", () => {
    const [firstEvent, ...remainingEvents] = timeline.getEventsSince(count - 2);
    expect(firstEvent).to.deep.equal({
      n: count - 1,
      what: "created",
      atMs: count - 1,
      path: `/n${count - 1}`,
    });
    expect(remainingEvents).to.have.lengthOf(1);
    expect(timeline.getEventsSince(count)).to.deep.equal([]);
  });

  it("returns a gap marker in place of evicted events", () => {
    const [gapMarker, oldestEvent, ...remainingEvents] = timeline.getEventsSince(0);
    expect(gapMarker).to.include({ what: "forgotten", n: oldestEvent.n - 1 });
    expect(oldestEvent).to.include({ what: "created", path: `/n${oldestEvent.n}` });
    expect(remainingEvents.length).to.be.within(99_000, 110_000);
  });
});
