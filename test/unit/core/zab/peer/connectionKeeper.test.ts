import { expect } from "chai";
import { ConnectionKeeper } from "../../../../../src/core/zab/peer/connectionKeeper.ts";
import { noop, stub } from "./fixtures.ts";

/** Creates the keeper of a member that serves in epoch 2, and has counted one move. */
function setUp(canLeaderServe = true) {
  const events: string[] = [];
  const data = {
    epochs: { current: 2 },
    suspendedClients: null as object | null,
    dropSuspendedClients: (reason: string) => events.push(`drop suspended: ${reason}`),
  };
  const keeper = new ConnectionKeeper(stub(data), stub({ monotonicMs: 0 }), canLeaderServe, () =>
    events.push("log"),
  );
  keeper.prepareRole({ epoch: 2, count: 0 }, null, false);
  keeper.onMove();
  events.length = 0;

  /** Ends a role. Pass `clientCount` to suspend that many clients, or omit it to drop one connection. */
  function endRole(
    kind: string,
    isDirty = false,
    clientCount: number | null = null,
    isSuperseded = false,
  ): void {
    const connections = Object.assign(clientCount === null ? [{ session: {} }] : [], { close: noop });
    const server = {
      role: { kind },
      writePath: { isClosed: !isSuperseded },
      isSuperseded,
      connections,
      clients: { connections: { size: clientCount } },
      recorder: { holdAuditLog: () => events.push("suspend") },
      metrics: { sets: { electionConnections: { add: (reason: string) => events.push(`drop: ${reason}`) } } },
    };
    keeper.onRoleEnd(stub(server), isDirty, { lastMs: 0, syncLimitMs: 10_000 });
  }
  return { keeper, data, events, endRole };
}

describe("ConnectionKeeper", () => {
  for (const clientCount of [0, 1])
    it(`suspends a learner's ${clientCount} clients, and logs and reports them only if there are any`, () => {
      const { keeper, events, endRole } = setUp();
      endRole("learner", false, clientCount);
      expect(events).to.deep.equal(clientCount === 0 ? ["suspend"] : ["suspend", "log"]);
      expect(keeper.reportMoves(3)).to.deep.equal({
        epoch: 2,
        count: 1,
        hasSuspendedClients: clientCount > 0,
        wasLeader: false,
      });
    });

  it("disconnects the clients of a leader that has closed its write pipeline, and of a learner whose history was replaced", () => {
    const { events, endRole } = setUp();
    endRole("leader");
    endRole("learner", true);
    expect(events).to.deep.equal(["drop: leader_role", "drop: history_replaced"]);
  });

  it("disconnects the clients of a leader that has designated a successor", () => {
    const { events, endRole } = setUp();
    endRole("leader", false, null, true);
    expect(events).to.deep.equal(["drop: leader_role"]);
  });

  it("disconnects the clients if the leader announces no moves", () => {
    const { keeper, events, endRole } = setUp();
    keeper.prepareRole(null, null, false);
    keeper.onMove();
    endRole("learner");
    expect(events).to.deep.equal(["drop suspended: no_proof", "drop: no_proof"]);
  });

  it("disconnects the clients if it rejoins the same epoch", () => {
    const { keeper, events } = setUp();
    expect(keeper.reportMoves(2)).to.include({ epoch: 0, count: 0 });
    expect(events).to.deep.equal(["drop suspended: no_proof"]);
  });

  it("reports no moves once it has synchronized in a later epoch", () => {
    const { keeper, data } = setUp();
    data.epochs.current = 3;
    expect(keeper.reportMoves(4)).to.include({ epoch: 0, count: 0 });
  });

  it("resumes the clients unless it becomes a leader that does not serve clients", () => {
    for (const canLeaderServe of [true, false])
      for (const isLeader of [true, false]) {
        const { keeper, events } = setUp(canLeaderServe);
        keeper.prepareRole(null, stub({ movedSessionIds: [] }), isLeader);
        expect(events).to.deep.equal(isLeader && !canLeaderServe ? ["drop suspended: leader_role"] : []);
      }
  });
});
