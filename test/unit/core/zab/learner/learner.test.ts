import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import { DigestRecovery } from "../../../../../src/core/zab/learner/digestMismatch.ts";
import { Learner, type LearnerTimeouts } from "../../../../../src/core/zab/learner/learner.ts";
import type { LearnerHistory, ProposedTxn } from "../../../../../src/core/zab/roleInterfaces.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { defaultLearnerState } from "./defaultState.ts";

const timeouts = { tickTimeMs: 2000, initLimit: 10, syncLimit: 5 };
/** Creates a learner whose disk operations complete only when the test calls `completeDiskOps`. */
function createLearner(
  clock = { nowMs: 0 },
  overrides: Partial<LearnerTimeouts> = {},
  state = defaultLearnerState,
): { learner: Learner; actions: string[]; txns: ProposedTxn[]; completeDiskOps: () => void } {
  const txns: ProposedTxn[] = [];
  const actions: string[] = [];
  const pendingDiskOps: (() => void)[] = [];
  const failIfCalled = (): never => {
    throw new Error("unexpected call");
  };
  const append = (txn: ProposedTxn): void => {
    txns.push(txn);
    actions.push(`append ${txn.zxid.toString(16)}`);
  };
  const history: LearnerHistory = {
    writeEpoch: (_kind, _epoch, callback) => pendingDiskOps.push(callback),
    truncate: (_zxid, callback) => pendingDiskOps.push(() => callback(true)),
    receiveSnapshot: (_zxid, callback) => pendingDiskOps.push(callback),
    applyToSnapshot: failIfCalled,
    saveSnapshot: (_zxid, _committedTxns, callback) => pendingDiskOps.push(callback),
    applyDeferredTxns: () => undefined,
    logAndApply: (committedTxns, callback) => {
      for (const txn of committedTxns) append(txn);
      pendingDiskOps.push(callback);
    },
    append,
    onCommitted: failIfCalled,
    needsSnapshot: false,
    digestRecovery: new DigestRecovery(),
  };
  const learner = new Learner(
    state,
    { connectDelayMs: defaultEnsembleConfig.connectDelayMs, ...timeouts, ...overrides },
    1 << 20,
    { sid: 2n, port: "quorum" },
    history,
    { dial: () => void actions.push(`dial at ${clock.nowMs}`), flushToLeader: () => undefined },
    {
      setLastSeenConfig: failIfCalled,
      activateConfig: failIfCalled,
      onEstablished: (role) => new CoreHarness({ role }).server,
      onLearnerServing: failIfCalled,
      onRoleEnd: ({ reason }) => actions.push(`give up: ${reason}`),
      report: () => undefined,
    },
    () => clock.nowMs,
  );
  const completeDiskOps = (): void => {
    while (pendingDiskOps.length > 0) pendingDiskOps.shift()?.();
  };
  return { learner, actions, txns, completeDiskOps };
}

function synchronize(learner: Learner, completeDiskOps: () => void): void {
  const deliver = (type: PacketType, zxid: bigint, data: Uint8Array | null = null): void =>
    learner.handlePacket({ type, zxid, data, authinfo: null });
  const nextZxid = makeZxid(1, 3);
  learner.start();
  learner.onConnect();
  deliver(PacketType.LEADERINFO, makeZxid(2, 0));
  completeDiskOps();
  deliver(PacketType.DIFF, nextZxid);
  deliver(PacketType.PROPOSAL, nextZxid, new Uint8Array(40));
  deliver(PacketType.COMMIT, nextZxid);
  deliver(PacketType.NEWLEADER, makeZxid(2, 0));
}

describe("a learner that follows its leader", () => {
  it("does not retain the block of input in which a proposal arrived", () => {
    const { learner, txns, completeDiskOps } = createLearner();
    synchronize(learner, completeDiskOps);
    completeDiskOps();
    learner.handlePacket({ type: PacketType.UPTODATE, zxid: -1n, data: null, authinfo: null });
    const data = new Uint8Array(8192).subarray(100, 140);
    learner.handlePacket({ type: PacketType.PROPOSAL, zxid: makeZxid(2, 1), data, authinfo: null });
    expect(txns[1].zxid).to.equal(makeZxid(2, 1));
    expect(txns[1].data.buffer).to.not.equal(data.buffer);
  });
});

describe("a learner that loses its leader", () => {
  it("abandons an unresponsive leader even if outgoing data is still queued", () => {
    const clock = { nowMs: 0 };
    const { learner, actions, completeDiskOps } = createLearner(clock);
    synchronize(learner, completeDiskOps);
    completeDiskOps();
    learner.handlePacket({ type: PacketType.UPTODATE, zxid: -1n, data: null, authinfo: null });
    // Nothing drains the learner's send buffer.
    for (let cxid = 1; cxid < 100; cxid++)
      learner.forwardRequest(1n, cxid, OpCode.sync, new Uint8Array(1000), null);
    clock.nowMs = timeouts.tickTimeMs * timeouts.syncLimit - 1;
    learner.tick();
    expect(actions.at(-1)).to.match(/^append/);
    clock.nowMs++;
    learner.tick();
    expect(actions.at(-1)).to.equal("give up: the leader is silent");
  });
});

describe("a learner that receives a snapshot", () => {
  const initTimeoutMs = timeouts.tickTimeMs * timeouts.initLimit;

  it("does not time out while it is reading, loading or saving the snapshot", () => {
    const clock = { nowMs: 0 };
    const { learner, actions, completeDiskOps } = createLearner(clock);
    const advance = (durationMs: number): void => {
      clock.nowMs += durationMs;
      learner.tick();
    };
    const deliver = (type: PacketType, zxid: bigint): void =>
      learner.handlePacket({ type, zxid, data: null, authinfo: null });
    learner.start();
    learner.onConnect();
    deliver(PacketType.LEADERINFO, makeZxid(2, 0));
    completeDiskOps();
    deliver(PacketType.SNAP, makeZxid(1, 3));
    for (let i = 0; i < 5; i++) {
      advance(initTimeoutMs - 1);
      learner.resetLeaderTimeout();
    }
    learner.setReadPaused(true);
    advance(initTimeoutMs * 5);
    learner.setReadPaused(false);
    advance(initTimeoutMs - 1);
    completeDiskOps();
    deliver(PacketType.NEWLEADER, makeZxid(2, 0));
    advance(initTimeoutMs * 5);
    completeDiskOps();
    expect(actions).to.deep.equal(["dial at 0"]);
    advance(initTimeoutMs);
    expect(actions.slice(1)).to.deep.equal(["give up: the leader is silent"]);
  });

  it("abandons a leader that stops responding in the middle of the snapshot", () => {
    const clock = { nowMs: 0 };
    const { learner, actions, completeDiskOps } = createLearner(clock);
    learner.start();
    learner.onConnect();
    learner.handlePacket({ type: PacketType.LEADERINFO, zxid: makeZxid(2, 0), data: null, authinfo: null });
    completeDiskOps();
    learner.handlePacket({ type: PacketType.SNAP, zxid: makeZxid(1, 3), data: null, authinfo: null });
    clock.nowMs += initTimeoutMs;
    learner.tick();
    expect(actions.slice(1)).to.deep.equal(["give up: the leader is silent"]);
  });
});

describe("a learner that cannot reach its leader", () => {
  /** Fails every connection attempt after `dialDurationMs` and returns the learner's actions. */
  function failAllDials(
    overrides: Partial<LearnerTimeouts>,
    dialDurationMs: number,
    state = defaultLearnerState,
  ): string[] {
    const clock = { nowMs: 0 };
    const { learner, actions } = createLearner(clock, overrides, state);
    learner.start();
    while (learner.nextDueMs < Infinity) {
      clock.nowMs += dialDurationMs;
      learner.onConnectionLost("refused");
      clock.nowMs = Math.min(learner.nextDueMs, 1e9);
      learner.tick();
    }
    return actions;
  }

  it("retries with exponential backoff capped at leaderConnectDelayDuringRetryMs", () => {
    const actions = failAllDials({ connectDelayMs: 500 }, 0);
    expect(actions.slice(0, 3)).to.deep.equal(["dial at 0", "dial at 10", "dial at 30"]);
    expect(actions.slice(-2)).to.deep.equal(["dial at 10100", "give up: refused"]);
  });

  it("waits for a leader that is slow to open its port", () => {
    // A ZooKeeper leader has been observed opening its quorum port 480 ms after the election. Its only
    // follower had stopped retrying by then, so the leader waited for initLimit ticks.
    const clock = { nowMs: 0 };
    const { learner, actions } = createLearner(clock);
    learner.start();
    while (clock.nowMs < 1500) {
      learner.onConnectionLost("refused");
      clock.nowMs = learner.nextDueMs;
      learner.tick();
    }
    expect(actions).to.not.include("give up: refused");
  });

  it("gives up after 0.4 s as an observer, unless a proposed configuration makes it a voter", () => {
    const observer = { ...defaultLearnerState, isParticipant: false };
    expect(failAllDials({}, 0, observer).at(-2)).to.equal("dial at 420");
    expect(failAllDials({}, 0, { ...observer, isPendingVoter: true }).at(-2)).to.equal("dial at 2020");
  });

  it("gives up after connectToLearnerMasterLimit, which defaults to initLimit", () => {
    expect(failAllDials({ connectLimit: 1 }, 900)).to.deep.equal([
      "dial at 0",
      "dial at 902",
      "dial at 1806",
      "give up: refused",
    ]);
    expect(failAllDials({}, 9000)).to.have.length(4);
  });
});

describe("a learner whose packets do not reach the elected leader", () => {
  const discoveryLimit = 2;
  const steps: readonly ((learner: Learner) => void)[] = [
    (learner) => learner.start(),
    (learner) => learner.onConnect(),
    (learner) =>
      learner.handlePacket({ type: PacketType.LEADERINFO, zxid: makeZxid(2, 0), data: null, authinfo: null }),
  ];

  for (const [i, awaitedStep] of ["a connection", "LEADERINFO", "the synchronization"].entries())
    it(`stops waiting for ${awaitedStep} after the discovery limit`, () => {
      const clock = { nowMs: 0 };
      const { learner, actions, completeDiskOps } = createLearner(clock, { discoveryLimit });
      for (const step of steps.slice(0, i + 1)) step(learner);
      completeDiskOps();
      clock.nowMs = discoveryLimit * timeouts.tickTimeMs;
      learner.tick();
      expect(actions.at(-1)).to.match(/^give up/);
    });
});
