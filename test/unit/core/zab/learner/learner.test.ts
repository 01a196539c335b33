import { expect } from "chai";
import { zxidOf } from "../../../../../protocol/longs.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { DigestRecovery } from "../../../../../src/core/zab/learner/digestRecovery.ts";
import { Learner, type LearnerTimes } from "../../../../../src/core/zab/learner/learner.ts";
import type { LearnerHistory, Proposed } from "../../../../../src/core/zab/roleOwner.ts";
import { CoreHarness } from "../../../../support/coreHarness.ts";
import { usual } from "./usualState.ts";

const times = { tickTimeMs: 2000, initLimit: 10, syncLimit: 5 };
/** Creates a learner whose disk operations complete only when the test calls `finishDisk`. */
function subject(
  clock = { nowMs: 0 },
  changed: Partial<LearnerTimes> = {},
): { learner: Learner; done: string[]; finishDisk: () => void } {
  const done: string[] = [];
  const pending: (() => void)[] = [];
  const unasked = (): never => {
    throw new Error("not a part of this test");
  };
  const append = ({ zxid }: Proposed): void => void done.push(`append ${zxid.toString(16)}`);
  const history: LearnerHistory = {
    writeEpoch: (_which, _epoch, then) => pending.push(then),
    truncate: (_zxid, then) => pending.push(() => then(true)),
    receiveSnapshot: (_zxid, then) => pending.push(then),
    saveSnapshot: (_zxid, _committed, then) => pending.push(then),
    logAndApply: (committed, then) => {
      for (const proposed of committed) append(proposed);
      pending.push(then);
    },
    append,
    committed: unasked,
    needsSnapshot: false,
    digestRecovery: new DigestRecovery(),
  };
  const learner = new Learner(
    usual,
    { ...times, ...changed },
    1 << 20,
    { sid: 2n, port: "quorum" },
    history,
    { dial: () => void done.push(`dial at ${clock.nowMs}`), flushToLeader: () => undefined },
    {
      see: unasked,
      activate: unasked,
      established: (role) => new CoreHarness({ role }).server,
      learnerServes: unasked,
      roleOver: ({ reason }) => done.push(`give up: ${reason}`),
      report: () => undefined,
    },
    () => clock.nowMs,
  );
  const finishDisk = (): void => {
    while (pending.length > 0) pending.shift()?.();
  };
  return { learner, done, finishDisk };
}

function synchronisedBy(learner: Learner, finishDisk: () => void): void {
  const packet = (type: PacketType, zxid: bigint, data: Uint8Array | null = null): void =>
    learner.packet({ type, zxid, data, authinfo: null });
  const next = zxidOf(1, 3);
  learner.begin();
  learner.connected();
  packet(PacketType.LEADERINFO, zxidOf(2, 0));
  finishDisk();
  packet(PacketType.DIFF, next);
  packet(PacketType.PROPOSAL, next, new Uint8Array(40));
  packet(PacketType.COMMIT, next);
  packet(PacketType.NEWLEADER, zxidOf(2, 0));
}

describe("a learner that loses its leader", () => {
  it("abandons an unresponsive leader even if outgoing data is still queued", () => {
    const clock = { nowMs: 0 };
    const { learner, done, finishDisk } = subject(clock);
    synchronisedBy(learner, finishDisk);
    finishDisk();
    learner.packet({ type: PacketType.UPTODATE, zxid: -1n, data: null, authinfo: null });
    // Nothing drains the learner's send buffer.
    for (let cxid = 1; cxid < 100; cxid++) learner.request(1n, cxid, OpCode.sync, new Uint8Array(1000), null);
    clock.nowMs = times.tickTimeMs * times.syncLimit - 1;
    learner.tick();
    expect(done.at(-1)).to.match(/^append/);
    clock.nowMs++;
    learner.tick();
    expect(done.at(-1)).to.equal("give up: the leader is silent");
  });
});

describe("a learner that receives a snapshot", () => {
  const limitMs = times.tickTimeMs * times.initLimit;

  it("does not count the time to read, load and save the snapshot against the leader's timeout", () => {
    const clock = { nowMs: 0 };
    const { learner, done, finishDisk } = subject(clock);
    const pass = (ms: number): void => {
      clock.nowMs += ms;
      learner.tick();
    };
    const packet = (type: PacketType, zxid: bigint): void =>
      learner.packet({ type, zxid, data: null, authinfo: null });
    learner.begin();
    learner.connected();
    packet(PacketType.LEADERINFO, zxidOf(2, 0));
    finishDisk();
    packet(PacketType.SNAP, zxidOf(1, 3));
    for (let i = 0; i < 5; i++) {
      pass(limitMs - 1);
      learner.heardFromLeader();
    }
    learner.held(true);
    pass(limitMs * 5);
    learner.held(false);
    pass(limitMs - 1);
    finishDisk();
    packet(PacketType.NEWLEADER, zxidOf(2, 0));
    pass(limitMs * 5);
    finishDisk();
    expect(done).to.deep.equal(["dial at 0"]);
    pass(limitMs);
    expect(done.slice(1)).to.deep.equal(["give up: the leader is silent"]);
  });

  it("abandons a leader that stops responding in the middle of the snapshot", () => {
    const clock = { nowMs: 0 };
    const { learner, done, finishDisk } = subject(clock);
    learner.begin();
    learner.connected();
    learner.packet({ type: PacketType.LEADERINFO, zxid: zxidOf(2, 0), data: null, authinfo: null });
    finishDisk();
    learner.packet({ type: PacketType.SNAP, zxid: zxidOf(1, 3), data: null, authinfo: null });
    clock.nowMs += limitMs;
    learner.tick();
    expect(done.slice(1)).to.deep.equal(["give up: the leader is silent"]);
  });
});

describe("a learner that cannot reach its leader", () => {
  /** Fails every connection attempt after `dialMs` and returns the learner's actions. */
  function dialled(changed: Partial<LearnerTimes>, dialMs: number): string[] {
    const clock = { nowMs: 0 };
    const { learner, done } = subject(clock, changed);
    learner.begin();
    while (learner.nextDueMs < Infinity) {
      clock.nowMs += dialMs;
      learner.lost("refused");
      clock.nowMs = Math.min(learner.nextDueMs, 1e9);
      learner.tick();
    }
    return done;
  }

  it("retries with backoff up to leaderConnectDelayDuringRetryMs, then gives up", () => {
    const done = dialled({ connectDelayMs: 500 }, 0);
    expect(done.slice(0, 3)).to.deep.equal(["dial at 0", "dial at 10", "dial at 30"]);
    expect(done.slice(-2)).to.deep.equal(["dial at 10100", "give up: refused"]);
  });

  it("waits for a leader that is slow to open its port", () => {
    // A ZooKeeper leader was seen to open its port 480 ms after the election. Without its only follower, it
    // then stalled for initLimit.
    const clock = { nowMs: 0 };
    const { learner, done } = subject(clock);
    learner.begin();
    while (clock.nowMs < 1500) {
      learner.lost("refused");
      clock.nowMs = learner.nextDueMs;
      learner.tick();
    }
    expect(done).to.not.include("give up: refused");
  });

  it("gives up after connectToLearnerMasterLimit, or after initLimit if that is unset", () => {
    expect(dialled({ connectLimit: 1 }, 900)).to.deep.equal([
      "dial at 0",
      "dial at 902",
      "dial at 1806",
      "give up: refused",
    ]);
    expect(dialled({}, 9000)).to.have.length(4);
  });
});

describe("a learner whose packets do not reach the elected leader", () => {
  const discoveryLimit = 2;
  const steps: readonly ((learner: Learner) => void)[] = [
    (learner) => learner.begin(),
    (learner) => learner.connected(),
    (learner) =>
      learner.packet({ type: PacketType.LEADERINFO, zxid: zxidOf(2, 0), data: null, authinfo: null }),
  ];

  for (const [i, what] of ["a connection", "LEADERINFO", "the synchronization"].entries())
    it(`stops waiting for ${what} after the discovery limit`, () => {
      const clock = { nowMs: 0 };
      const { learner, done, finishDisk } = subject(clock, { discoveryLimit });
      for (const step of steps.slice(0, i + 1)) step(learner);
      finishDisk();
      clock.nowMs = discoveryLimit * times.tickTimeMs;
      learner.tick();
      expect(done.at(-1)).to.match(/^give up/);
    });
});
