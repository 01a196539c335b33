import { expect } from "chai";
import { ConnectedLearner, type LearnerPhase } from "../../../../../src/core/zab/leader/connectedLearner.ts";

const wholeWay: readonly LearnerPhase[] = [
  "waiting",
  "new",
  "called",
  "informed",
  "acked",
  "syncing",
  "told",
  "synced",
  "serving",
  "closed",
];

describe("a connected learner", () => {
  it("moves through its phases in order and can be closed in any of them", () => {
    const learner = new ConnectedLearner("paper", 0);
    for (const [at, phase] of wholeWay.entries()) {
      learner.become(phase, at);
      expect(learner.phase).to.equal(phase);
      expect(learner.phaseSinceMs).to.equal(at);
      if (phase === "closed") continue;
      const other = new ConnectedLearner("paper", 0);
      for (const before of wholeWay.slice(0, at + 1)) other.become(before, 0);
      other.become("closed", 0);
      expect(other.isClosed).to.equal(true);
    }
  });

  it("cannot skip a phase, return to an earlier one, or reopen once closed", () => {
    const learner = new ConnectedLearner("paper", 0);
    expect(() => learner.become("serving", 0)).to.throw("server -1 is new, and cannot become serving");
    learner.become("called", 0);
    expect(() => learner.become("new", 0)).to.throw("is called, and cannot become new");
    learner.become("closed", 0);
    expect(() => learner.become("new", 0)).to.throw("is closed, and cannot become new");
  });

  it("is never sent a proposal twice", () => {
    const learner = new ConnectedLearner("paper", 0);
    learner.proposed(7n, 0);
    learner.proposed(8n, 0);
    expect(() => learner.proposed(8n, 0)).to.throw("is sent 0x8 after 0x8");
  });
});
