import { expect } from "chai";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { CommittedLog } from "../../../../../src/core/storage/committedLog.ts";
import { ObserverMasterRole } from "../../../../../src/core/zab/peer/observerMasterSelection.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { createConfig, createDiscoveryPackets, noop, readPackets, stub } from "./fixtures.ts";

/** Synchronizes an observer that is up to date, sends it a PING, and returns the packets. */
function serveObserver({ forceSnapshot = false, hasAmbiguousZxids = false, isSupported = false }) {
  const options = {
    ...defaultEnsembleConfig,
    sid: 1n,
    tickTimeMs: 2000,
    maxOutboundBytes: 1 << 20,
    hasObserverMasters: true,
    forceSnapshot,
  };
  const clock = { monotonicMs: 0 };
  const role = new ObserverMasterRole(
    stub(options),
    stub({
      data: { committedLog: new CommittedLog(), lastZxid: 0n, historyRecord: { history: null } },
      passwordSwitch: { getSecret: () => null },
      openReader: () => ({ close: noop }),
      stream: (...args: (() => void)[]) => args[3](),
    }),
    stub({ committed: createConfig("1,2,9:observer"), hasAmbiguousZxids }),
    stub({ learners: { listen: noop, flushToLearner: noop }, report: noop }),
    stub(clock),
  );
  role.start(stub({ asLearner: { revalidator: {} } }), 2, stub({ leases: { isSupported } }));
  const master = role.master ?? expect.fail("the observer master has not started");
  const handler = master.learners.accept("observer");
  for (const packet of createDiscoveryPackets(9n, PacketType.OBSERVERINFO))
    master.learners.handlePacket(handler, packet);
  clock.monotonicMs = master.nextDueMs;
  master.tick();
  return readPackets(handler);
}

describe("ObserverMasterRole", () => {
  it("sends a snapshot instead of a DIFF if that is forced, or if zxids are ambiguous", () => {
    const types = [{}, { forceSnapshot: true }, { hasAmbiguousZxids: true }].map(
      (options) => serveObserver(options)[1].type,
    );
    expect(types).to.deep.equal([PacketType.DIFF, PacketType.SNAP, PacketType.SNAP]);
  });

  it("offers leases only if the leader supports them", () => {
    for (const isSupported of [true, false])
      expect(serveObserver({ isSupported }).at(-1)?.data !== null).to.equal(isSupported);
  });
});
