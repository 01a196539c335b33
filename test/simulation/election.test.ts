import { expect } from "chai";
import { PeerState } from "../../protocol/records/election.ts";
import { IdleEnsemble, tickTimeMs } from "./ensemble/idleEnsemble.ts";

function getRoles({ processes }: IdleEnsemble): (string | undefined)[] {
  return [...processes.values()].map(({ core }) => core?.role.kind);
}

describe("leader election in a simulated ensemble", () => {
  it("turns an elected leader into a follower within three ticks if its voter chose another server", async () => {
    const ensemble = new IdleEnsemble(1);
    // Servers 1 and 2 vote for server 2. Server 1 then receives a better vote, but server 2 does not.
    ensemble.isolate(3n);
    while ([...ensemble.processes.values()].some(({ peer }) => peer === null)) await ensemble.advance(1);
    await ensemble.advance(100);
    ensemble.network.healAll();
    ensemble.isolate(2n);
    await ensemble.advance(300);
    expect(ensemble.processes.get(2n)?.peer?.state).to.equal(PeerState.LEADING);

    ensemble.network.healAll();
    await ensemble.advance(3 * tickTimeMs);
    expect(getRoles(ensemble)).to.deep.equal(["learner", "learner", "leader"]);
  });
});
