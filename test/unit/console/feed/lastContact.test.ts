import { expect } from "chai";
import { getElectionStatus } from "../../../../src/console/feed/serverStatus.ts";
import type { AdminContext } from "../../../../src/server/admin/http/context.ts";
import { ElectionHistory } from "../../../../src/server/peers/electionHistory.ts";

const minuteMs = 60_000;

/**
 * Returns the minutes since member 1 last had contact with each peer. Member 1 has been in an election for
 * one minute and has received no votes.
 */
function getMinutesSinceContact(history: ElectionHistory): number[] | undefined {
  const peer = {
    getConnectivity: () => ({ state: "looking", durationMs: minuteMs, unresponsiveSids: [2n, 3n] }),
    config: { votingMembers: new Set([1n, 2n, 3n]), containsQuorum: () => false, hierarchy: null },
  };
  const context = { stateMachines: { peer }, config: { ensemble: { sid: 1n } }, electionHistory: history };
  const electionStatus = getElectionStatus(context as unknown as AdminContext);
  return electionStatus?.silent.map(({ forMs: durationMs }) => Math.floor(durationMs / minuteMs));
}

describe("the last contact time in getElectionStatus", () => {
  let history: ElectionHistory;
  beforeEach(() => {
    history = new ElectionHistory();
    history.recordRole("follower", 1, 3n);
    history.recordConnectionLoss(3n, 5 * minuteMs);
    history.recordRole("looking", 1, null);
  });

  it("falls back to the last contact with the leader for a fellow follower", () => {
    expect(getMinutesSinceContact(history)).to.deep.equal([5, 5]);
  });

  it("is not the previous election, although no voter has voted since", () => {
    history.getMsSinceLastVote = () => 60 * minuteMs;
    const peer = {
      getConnectivity: () => ({ state: "looking", durationMs: 100, unresponsiveSids: [2n] }),
      config: { votingMembers: new Set([1n, 2n]), containsQuorum: () => false, hierarchy: null },
    };
    const config = { ensemble: { sid: 1n, maxNotificationIntervalMs: minuteMs } };
    const context = { stateMachines: { peer }, config, electionHistory: history };
    expect(getElectionStatus(context as unknown as AdminContext)?.silent).to.deep.equal([]);
  });

  it("is not updated when an election connection closes after contact was lost", () => {
    history.recordConnectionLoss(3n);
    expect(getMinutesSinceContact(history)).to.deep.equal([5, 5]);
  });
});
