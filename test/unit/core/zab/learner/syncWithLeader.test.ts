import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";
import {
  AckEpoch,
  ActivateInfo,
  LearnerInfo,
  PacketType,
  packetTypeName,
  QuorumPacket,
} from "../../../../../protocol/records/quorum.ts";
import { getEpoch, makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import {
  LearnerSync,
  maxCommittedBytes,
  maxQueuedBytes,
  type LearnerState,
} from "../../../../../src/core/zab/learner/syncWithLeader.ts";
import type { ProposedTxn } from "../../../../../src/core/zab/roleInterfaces.ts";
import { defaultLearnerState } from "./defaultState.ts";
import { encodeReconfigTxn } from "./reconfigTxn.ts";

const toHex = (zxid: bigint): string => zxid.toString(16);

/** A learner under test that records its actions in order. */
class TestLearner {
  readonly actions: string[] = [];
  shouldLeave = false;
  readonly sentPackets: Buffer[] = [];
  /** The proposals handed over to the broadcast phase. */
  proposals: readonly ProposedTxn[] = [];
  readonly sync: LearnerSync;
  /** The callback that completes the pending disk operation. */
  #pendingDiskCallback: () => void = () => undefined;

  constructor(state: Partial<LearnerState> = {}) {
    const formatZxids = (txns: readonly { zxid: bigint }[]): string =>
      txns.map(({ zxid }) => toHex(zxid)).join();
    const startDiskOp = (action: string, done: () => void): void => {
      this.actions.push(action);
      this.#pendingDiskCallback = done;
    };
    this.sync = new LearnerSync(
      { ...defaultLearnerState, ...state },
      {
        writeEpoch: (kind, epoch, done) => startDiskOp(`disk: ${kind}Epoch ${epoch}`, done),
        truncate: (zxid, done) => startDiskOp(`disk: truncate ${toHex(zxid)}`, () => done(true)),
        receiveSnapshot: (zxid, done) => startDiskOp(`load snapshot ${toHex(zxid)}`, done),
        applyToSnapshot: (committedTxns) => this.actions.push(`apply ${formatZxids(committedTxns)}`),
        saveSnapshot: (zxid, committedTxns, done) =>
          startDiskOp(`disk: ${formatZxids(committedTxns)} applied, snapshot ${toHex(zxid)}`, done),
        applyDeferredTxns: () => undefined,
        logAndApply: (committedTxns, done) => startDiskOp(`disk: log ${formatZxids(committedTxns)}`, done),
      },
      {
        resetLeaderTimeout: () => undefined,
        send: (packet) => {
          this.sentPackets.push(Buffer.from(QuorumPacket.encode(packet)));
          this.actions.push(`${packetTypeName(packet.type)} ${toHex(packet.zxid)}`);
        },
        setLastSeenConfig: (config) => this.actions.push(`store config ${toHex(config.version)}`),
        activateConfig: (config, leader) => {
          this.actions.push(`activate ${toHex(config.version)}${leader === null ? "" : ` led by ${leader}`}`);
          return this.shouldLeave;
        },
        onSyncComplete: (proposals, committedCount) => {
          this.proposals = proposals;
          this.actions.push(`serve with ${formatZxids(proposals)}, ${committedCount} committed`);
        },
        fail: (reason, isDirty) => this.actions.push(`fail${isDirty ? ", dirty" : ""}: ${reason}`),
      },
    );
    this.sync.start();
  }

  /** Delivers a packet and completes the disk operations that it triggers. */
  deliverAndSettle(type: PacketType, zxid: bigint, data: Uint8Array | null = null): this {
    this.deliver(type, zxid, data);
    while (this.sync.isBusy) this.completeDiskOp();
    return this;
  }

  completeDiskOp(): void {
    this.#pendingDiskCallback();
  }

  /** Delivers a packet without completing any disk operations. */
  deliver(type: PacketType, zxid: bigint, data: Uint8Array | null = null): this {
    this.sync.handlePacket({ type, zxid, data, authinfo: null });
    return this;
  }

  /** Completes discovery for epoch 2, so that the learner is waiting for DIFF, TRUNC or SNAP. */
  completeDiscovery(): this {
    this.deliverAndSettle(PacketType.LEADERINFO, makeZxid(2, 0));
    this.actions.length = 0;
    return this;
  }

  takeActions(): string[] {
    return this.actions.splice(0);
  }
}

interface RecordedFrame {
  readonly conn: number;
  readonly port: string;
  readonly from: number;
  readonly type?: string;
  readonly hex: string;
}

/** Returns the frames of each recorded learner-to-leader connection that reached UPTODATE. */
function loadRecordedConnections(): { name: string; learnerSid: number; lines: RecordedFrame[] }[] {
  const goldenDir = new URL("../../../../golden/peer/", import.meta.url);
  return readdirSync(goldenDir)
    .filter((name) => name.endsWith(".jsonl"))
    .flatMap((file) => {
      const rawLines = readFileSync(new URL(file, goldenDir), "utf8").trimEnd().split("\n").slice(1);
      const frames = rawLines
        .map((rawLine) => JSON.parse(rawLine) as RecordedFrame)
        .filter(({ port }) => port === "learner");
      return [...new Set(frames.map(({ conn }) => conn))].map((conn) => {
        const connectionFrames = frames.filter(
          (frame) => frame.conn === conn && frame.type !== undefined && frame.type in PacketType,
        );
        return {
          name: `${file}, connection ${conn}`,
          learnerSid: connectionFrames[0]?.from ?? 0,
          lines: connectionFrames,
        };
      });
    })
    .filter(({ lines: frames }) => frames.some(({ type }) => type === "UPTODATE"))
    .filter(({ lines: frames }) => frames[0].type === "FOLLOWERINFO" || frames[0].type === "OBSERVERINFO");
}

function deriveLearnerState(frames: readonly RecordedFrame[]): LearnerState {
  const [infoPacket, ackEpochPacket] = ["INFO", "ACKEPOCH"].map((packetName) => {
    const frame = frames.find(
      ({ type }) =>
        type === packetName || type === `FOLLOWER${packetName}` || type === `OBSERVER${packetName}`,
    );
    return QuorumPacket.decode(Buffer.from(frame?.hex ?? "", "hex"));
  });
  const learnerInfo = LearnerInfo.decode(infoPacket.data ?? Buffer.alloc(0));
  const { currentEpoch } = AckEpoch.decode(ackEpochPacket.data ?? Buffer.alloc(0));
  return {
    sid: learnerInfo.sid,
    isParticipant: infoPacket.type === PacketType.FOLLOWERINFO,
    acceptedEpoch: getEpoch(infoPacket.zxid),
    currentEpoch,
    lastLoggedZxid: ackEpochPacket.zxid,
    configVersion: learnerInfo.configVersion ?? 0n,
    needsSnapshot: false,
    leader: { currentEpoch: 1, lastZxid: makeZxid(1, 2) },
  };
}

describe("LearnerSync", () => {
  it("sends the same bytes as a ZooKeeper learner", () => {
    const connections = loadRecordedConnections();
    expect(connections.length).to.be.greaterThan(20);
    for (const { name, learnerSid, lines: frames } of connections) {
      const learner = new TestLearner(deriveLearnerState(frames));
      for (const { from, hex } of frames) {
        if (from === learnerSid || learner.actions.some((action) => action.startsWith("serve"))) continue;
        const { type, zxid, data } = QuorumPacket.decode(Buffer.from(hex, "hex"));
        learner.deliverAndSettle(type as PacketType, zxid, data);
      }
      const recordedFrames = frames.filter(
        ({ from, type }) => from === learnerSid && type !== "PING" && type !== "REQUEST",
      );
      const sentHex = learner.sentPackets.map((packet) => packet.toString("hex"));
      expect(sentHex, name).to.deep.equal(recordedFrames.slice(0, sentHex.length).map((frame) => frame.hex));
      expect(learner.actions.at(-1), name).to.match(/^serve/);
      expect(sentHex.length, name).to.equal(4);
    }
  });

  it("persists the accepted epoch before acknowledging it", () => {
    const learner = new TestLearner().deliver(PacketType.LEADERINFO, makeZxid(2, 0));
    expect(learner.takeActions()).to.deep.equal(["FOLLOWERINFO 100000000", "disk: acceptedEpoch 2"]);
    learner.completeDiskOp();
    expect(learner.takeActions()).to.deep.equal(["ACKEPOCH 100000002"]);
    expect(
      AckEpoch.decode(QuorumPacket.decode(learner.sentPackets[1]).data ?? Buffer.alloc(0)).currentEpoch,
    ).to.equal(1);
  });

  it("sends currentEpoch -1 in ACKEPOCH if the local data is corrupt", () => {
    const corruptState = { hasAbstained: true, needsSnapshot: true, lastLoggedZxid: -1n };
    const learner = new TestLearner(corruptState).deliverAndSettle(PacketType.LEADERINFO, makeZxid(2, 0));
    expect(learner.takeActions()).to.include("disk: acceptedEpoch 2");
    const { data } = QuorumPacket.decode(learner.sentPackets[1]);
    expect(AckEpoch.decode(data ?? Buffer.alloc(0)).currentEpoch).to.equal(-1);
    const newerEpochLearner = new TestLearner({ ...corruptState, acceptedEpoch: 3 }).deliver(
      PacketType.LEADERINFO,
      makeZxid(2, 0),
    );
    expect(newerEpochLearner.actions.at(-1)).to.match(
      /^fail: the leader's epoch 2 is older than the accepted epoch 3/,
    );
  });

  it("sends currentEpoch -1 to a new leader after abstaining from the election", () => {
    const emptyState = { hasAbstained: true, acceptedEpoch: 0, currentEpoch: 0, lastLoggedZxid: 0n };
    const reportedEpochs = [1, 2].map((currentEpoch) => {
      const learner = new TestLearner({ ...emptyState, leader: { currentEpoch, lastZxid: makeZxid(1, 1) } });
      const { data } = QuorumPacket.decode(
        learner.deliverAndSettle(PacketType.LEADERINFO, makeZxid(2, 0)).sentPackets[1],
      );
      return AckEpoch.decode(data ?? Buffer.alloc(0)).currentEpoch;
    });
    expect(reportedEpochs).to.deep.equal([-1, 0]);
  });

  it("sends currentEpoch -1 in ACKEPOCH if it has already accepted the epoch", () => {
    const sameEpochLearner = new TestLearner({ acceptedEpoch: 2 }).deliver(
      PacketType.LEADERINFO,
      makeZxid(2, 0),
    );
    expect(
      AckEpoch.decode(QuorumPacket.decode(sameEpochLearner.sentPackets[1]).data ?? Buffer.alloc(0))
        .currentEpoch,
    ).to.equal(-1);
    const newerEpochLearner = new TestLearner({ acceptedEpoch: 3 }).deliver(
      PacketType.LEADERINFO,
      makeZxid(2, 0),
    );
    expect(newerEpochLearner.actions.at(-1)).to.match(
      /^fail: the leader's epoch 2 is older than the accepted epoch 3/,
    );
  });

  it("persists the missing transactions and currentEpoch before acknowledging NEWLEADER", () => {
    for (const isParticipant of [true, false]) {
      const learner = new TestLearner({ isParticipant }).completeDiscovery();
      learner.deliver(PacketType.DIFF, makeZxid(1, 4));
      for (const counter of [3, 4]) {
        learner
          .deliver(PacketType.PROPOSAL, makeZxid(1, counter))
          .deliver(PacketType.COMMIT, makeZxid(1, counter));
      }
      learner.deliver(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from("version=0"));
      expect(learner.takeActions()).to.deep.equal(["store config 0", "disk: log 100000003,100000004"]);
      learner.completeDiskOp();
      expect(learner.takeActions()).to.deep.equal(["disk: currentEpoch 2"]);
      learner.completeDiskOp();
      expect(learner.takeActions()).to.deep.equal(["ACK 200000000"]);
      learner.deliver(PacketType.UPTODATE, -1n);
      expect(learner.takeActions()).to.deep.equal([
        "activate 0",
        "ACK 200000000",
        "serve with , 0 committed",
      ]);
    }
  });

  it("queues packets while the tree is being reloaded", () => {
    for (const [type, firstAction, secondAction] of [
      [PacketType.TRUNC, "disk: truncate 100000002", "disk: log 100000003"],
      [PacketType.SNAP, "load snapshot 100000002", "disk: 100000003 applied, snapshot 100000003"],
    ] as const) {
      const learner = new TestLearner({ lastLoggedZxid: makeZxid(1, 9) }).completeDiscovery();
      learner
        .deliver(type, makeZxid(1, 2))
        .deliver(PacketType.PROPOSAL, makeZxid(1, 3))
        .deliver(PacketType.COMMIT, makeZxid(1, 3));
      learner.deliver(PacketType.NEWLEADER, makeZxid(2, 0));
      expect(learner.takeActions()).to.deep.equal([firstAction]);
      learner.completeDiskOp();
      expect(learner.takeActions()).to.deep.equal([secondAction]);
    }
  });

  it("sets isFull once the queued packets reach maxQueuedBytes", () => {
    const learner = new TestLearner({ lastLoggedZxid: makeZxid(1, 9) })
      .completeDiscovery()
      .deliver(PacketType.TRUNC, makeZxid(1, 2));
    const data = new Uint8Array(maxQueuedBytes / 4);
    for (let counter = 3; counter <= 6; counter++) {
      expect(learner.sync.isFull).to.equal(false);
      learner.deliver(PacketType.PROPOSAL, makeZxid(1, counter), data);
    }
    expect(learner.sync.isFull).to.equal(true);
    learner.completeDiskOp();
    expect(learner.sync.isFull).to.equal(false);
    learner.deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0)).deliverAndSettle(PacketType.UPTODATE, -1n);
    expect(learner.proposals.map((proposal) => proposal.data.length)).to.deep.equal(
      Array(4).fill(data.length),
    );
  });

  it("carries uncommitted proposals over into the broadcast phase after UPTODATE", () => {
    const learner = new TestLearner().completeDiscovery();
    learner
      .deliverAndSettle(PacketType.DIFF, makeZxid(1, 2))
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 3));
    learner.deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0));
    learner
      .deliverAndSettle(PacketType.COMMIT, makeZxid(1, 3))
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(2, 1))
      .deliverAndSettle(PacketType.UPTODATE, -1n);
    expect(learner.takeActions().at(-1)).to.equal("serve with 100000003,200000001, 1 committed");
  });

  it("accepts PING and INFORM during synchronization", () => {
    const learner = new TestLearner({ isParticipant: false });
    learner.deliverAndSettle(PacketType.PING, 0n).completeDiscovery();
    learner
      .deliverAndSettle(PacketType.PING, 0n)
      .deliverAndSettle(PacketType.DIFF, makeZxid(1, 3))
      .deliverAndSettle(PacketType.INFORM, makeZxid(1, 3));
    learner.deliverAndSettle(PacketType.PING, 0n).deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0));
    expect(learner.takeActions()).to.deep.equal([
      "disk: log 100000003",
      "disk: currentEpoch 2",
      "ACK 200000000",
    ]);
  });

  it("skips resent proposals that the snapshot already contains", () => {
    const learner = new TestLearner({ lastLoggedZxid: 0n })
      .completeDiscovery()
      .deliverAndSettle(PacketType.SNAP, makeZxid(1, 12));
    // The leader applied transactions 11 and 12 after it started queuing packets but before it started the
    // snapshot.
    for (const counter of [11, 12, 13]) {
      learner
        .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, counter))
        .deliverAndSettle(PacketType.COMMIT, makeZxid(1, counter));
    }
    learner
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 14))
      .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0));
    expect(learner.takeActions()).to.deep.equal([
      "load snapshot 10000000c",
      "disk: 10000000d applied, snapshot 10000000d",
      "disk: currentEpoch 2",
      "ACK 200000000",
    ]);
    learner.deliverAndSettle(PacketType.COMMIT, makeZxid(1, 14)).deliverAndSettle(PacketType.UPTODATE, -1n);
    expect(learner.takeActions()).to.deep.equal(["ACK 200000000", "serve with 10000000e, 1 committed"]);
  });

  it("skips resent INFORM packets that the snapshot already contains", () => {
    const learner = new TestLearner({ isParticipant: false })
      .completeDiscovery()
      .deliverAndSettle(PacketType.SNAP, makeZxid(1, 12));
    learner
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 11))
      .deliverAndSettle(PacketType.COMMIT, makeZxid(1, 11));
    for (const counter of [12, 13]) learner.deliverAndSettle(PacketType.INFORM, makeZxid(1, counter));
    learner.takeActions();
    learner
      .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0))
      .deliverAndSettle(PacketType.INFORM, makeZxid(1, 12));
    expect(learner.takeActions()).to.deep.equal([
      "disk: 10000000d applied, snapshot 10000000d",
      "disk: currentEpoch 2",
      "ACK 200000000",
    ]);
    learner.deliverAndSettle(PacketType.UPTODATE, -1n);
    expect(learner.takeActions().at(-1)).to.equal("serve with , 0 committed");
  });

  it("acknowledges proposals that a ZooKeeper 3.4 leader resends after NEWLEADER", () => {
    const learner = new TestLearner().completeDiscovery().deliverAndSettle(PacketType.SNAP, makeZxid(1, 12));
    learner
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 11))
      .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0));
    learner.takeActions();
    learner
      .deliverAndSettle(PacketType.COMMIT, makeZxid(1, 11))
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 12));
    learner
      .deliverAndSettle(PacketType.COMMIT, makeZxid(1, 12))
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 13));
    expect(learner.takeActions()).to.deep.equal(["ACK 10000000c"]);
    learner.deliverAndSettle(PacketType.UPTODATE, -1n);
    expect(learner.takeActions().at(-1)).to.equal("serve with 10000000d, 0 committed");
  });

  it("leaves the current leader if a resent reconfig designates a different leader", () => {
    const txn = encodeReconfigTxn(makeZxid(1, 12), "version=10000000c");
    const learner = new TestLearner().completeDiscovery().deliverAndSettle(PacketType.SNAP, makeZxid(1, 12));
    learner.shouldLeave = true;
    learner.deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 12), txn);
    learner.deliverAndSettle(
      PacketType.COMMITANDACTIVATE,
      makeZxid(1, 12),
      ActivateInfo.encode({ designatedLeader: 3n }),
    );
    expect(learner.takeActions().slice(1)).to.deep.equal([
      "activate 10000000c led by 3",
      "fail, dirty: the new configuration changes this server's role or leader",
    ]);
  });

  it("tolerates a duplicate of the last transaction after DIFF and TRUNC", () => {
    for (const [type, lastCounter] of [
      [PacketType.DIFF, 2],
      [PacketType.TRUNC, 1],
    ] as const) {
      const learner = new TestLearner().completeDiscovery().deliverAndSettle(type, makeZxid(1, lastCounter));
      for (const counter of [lastCounter, lastCounter + 1, lastCounter + 1, lastCounter + 2])
        learner
          .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, counter))
          .deliverAndSettle(PacketType.COMMIT, makeZxid(1, counter));
      learner.deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0));
      expect(learner.takeActions()).to.include(
        `disk: log ${toHex(makeZxid(1, lastCounter + 1))},${toHex(makeZxid(1, lastCounter + 2))}`,
      );
    }
  });

  it("rejects a zxid gap after a snapshot, even if it follows resent transactions", () => {
    const learner = new TestLearner().completeDiscovery().deliverAndSettle(PacketType.SNAP, makeZxid(1, 12));
    learner
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 12))
      .deliverAndSettle(PacketType.PROPOSAL, makeZxid(1, 14));
    expect(learner.takeActions().at(-1)).to.equal(
      "fail, dirty: proposal 0x10000000e does not follow 0x10000000c",
    );
  });

  it("disconnects on an out-of-order packet", () => {
    const invalidSequences: [PacketType, bigint][][] = [
      [[PacketType.NEWLEADER, makeZxid(2, 0)]],
      [
        [PacketType.DIFF, 0n],
        [PacketType.COMMIT, makeZxid(1, 3)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, makeZxid(1, 4)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, makeZxid(1, 1)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, makeZxid(2, 2)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, makeZxid(1, 3)],
        [PacketType.COMMIT, makeZxid(1, 4)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.NEWLEADER, makeZxid(3, 0)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.UPTODATE, -1n],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.ACK, 0n],
      ],
    ];
    for (const packets of invalidSequences) {
      const learner = new TestLearner().completeDiscovery();
      for (const [type, zxid] of packets) learner.deliverAndSettle(type, zxid);
      expect(learner.actions.at(-1), packets.join()).to.match(/^fail: /);
      const actionCount = learner.actions.length;
      learner.deliverAndSettle(PacketType.DIFF, 0n);
      learner.sync.onConnectionLost("gone");
      expect(learner.actions.length).to.equal(actionCount);
    }
  });

  it("accepts only SNAP if needsSnapshot is set", () => {
    const learner = new TestLearner({ needsSnapshot: true }).completeDiscovery();
    const { zxid } = QuorumPacket.decode(learner.sentPackets[1]);
    expect(zxid).to.equal(0n);
    learner.deliverAndSettle(PacketType.DIFF, makeZxid(1, 2));
    expect(learner.takeActions().at(-1)).to.match(/^fail: expected SNAP .* but received DIFF/);
    const snapshotLearner = new TestLearner({ needsSnapshot: true })
      .completeDiscovery()
      .deliverAndSettle(PacketType.SNAP, makeZxid(1, 2));
    expect(snapshotLearner.takeActions().at(-1)).to.equal("load snapshot 100000002");
  });

  it("refuses a snapshot from a new leader that has a shorter log", () => {
    const laggingLeader = { currentEpoch: 1, lastZxid: makeZxid(1, 1) };
    const establishedLeader = { currentEpoch: 2, lastZxid: makeZxid(1, 1) };
    const respondToLeaderInfo = (state: Partial<LearnerState>): string | undefined =>
      new TestLearner(state).deliverAndSettle(PacketType.LEADERINFO, makeZxid(2, 0)).takeActions().at(-1);
    expect(respondToLeaderInfo({ needsSnapshot: true, leader: laggingLeader })).to.match(
      /^fail: the leader may be missing transactions/,
    );
    expect(respondToLeaderInfo({ needsSnapshot: true, leader: establishedLeader })).to.equal("ACKEPOCH 0");
    const observerState = { needsSnapshot: true, isParticipant: false, leader: laggingLeader };
    expect(respondToLeaderInfo(observerState)).to.equal("ACKEPOCH 0");
    expect(respondToLeaderInfo({ ...observerState, isPendingVoter: true })).to.match(
      /^fail: the leader may be missing transactions/,
    );
    // Without needsSnapshot, the learner reports its real last zxid and leaves this check to the leader.
    expect(respondToLeaderInfo({ leader: laggingLeader })).to.equal("ACKEPOCH 100000002");
  });

  it("activates the configuration from NEWLEADER only on UPTODATE", () => {
    const learner = new TestLearner().completeDiscovery();
    learner
      .deliverAndSettle(PacketType.DIFF, 0n)
      .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from("version=200000000"));
    expect(learner.takeActions()).to.deep.equal([
      "store config 200000000",
      "disk: currentEpoch 2",
      "ACK 200000000",
    ]);
    learner.deliverAndSettle(PacketType.UPTODATE, -1n);
    expect(learner.takeActions()).to.deep.equal([
      "activate 200000000",
      "ACK 200000000",
      "serve with , 0 committed",
    ]);
  });

  describe("when NEWLEADER carries a configuration from the current epoch", () => {
    const version = makeZxid(2, 5);
    const configText = "version=200000005";

    /**
     * Creates a learner that has received a snapshot from just before the reconfiguration, followed by the
     * reconfig proposal.
     */
    function createLearnerWithProposal(state: Partial<LearnerState>): TestLearner {
      const learner = new TestLearner(state)
        .completeDiscovery()
        .deliverAndSettle(PacketType.SNAP, version - 1n);
      learner
        .deliverAndSettle(PacketType.PROPOSAL, version, encodeReconfigTxn(version, configText))
        .takeActions();
      return learner;
    }

    it("disconnects if the configuration is not known to be committed", () => {
      const learner = createLearnerWithProposal({}).deliverAndSettle(
        PacketType.NEWLEADER,
        makeZxid(2, 0),
        Buffer.from(configText),
      );
      expect(learner.takeActions()).to.deep.equal([
        "fail, dirty: the leader's configuration (version 200000005) is not committed yet",
      ]);
      expect(learner.sync.proposedConfigVersion).to.equal(version);
    });

    it("stays connected if it has already committed that configuration", () => {
      const learner = new TestLearner({ configVersion: version, lastLoggedZxid: 0n }).completeDiscovery();
      learner
        .deliverAndSettle(PacketType.DIFF, 0n)
        .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from(configText));
      expect(learner.takeActions().at(-1)).to.equal("ACK 200000000");
    });

    it("does not activate the configuration on UPTODATE while it is only proposed", () => {
      const learner = createLearnerWithProposal({ proposedConfigVersion: version });
      learner.deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from(configText)).takeActions();
      learner.deliverAndSettle(PacketType.UPTODATE, -1n);
      expect(learner.takeActions()).to.deep.equal(["ACK 200000000", "serve with 200000005, 0 committed"]);
    });

    it("does not activate the uncommitted configuration on an observer", () => {
      const learner = new TestLearner({
        isParticipant: false,
        proposedConfigVersion: version,
      }).completeDiscovery();
      learner
        .deliverAndSettle(PacketType.SNAP, version - 1n)
        .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from(configText));
      learner.takeActions();
      learner.deliverAndSettle(PacketType.UPTODATE, -1n);
      expect(learner.takeActions()).to.deep.equal(["ACK 200000000", "serve with , 0 committed"]);
    });

    it("activates the configuration on UPTODATE if it has been committed", () => {
      const snapshotLearner = new TestLearner()
        .completeDiscovery()
        .deliverAndSettle(PacketType.SNAP, version);
      for (const learner of [
        snapshotLearner,
        createLearnerWithProposal({}).deliverAndSettle(PacketType.COMMIT, version),
      ]) {
        learner
          .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from(configText))
          .deliverAndSettle(PacketType.UPTODATE, -1n);
        expect(learner.takeActions()).to.include("activate 200000005");
      }
    });
  });

  it("does not store a proposed configuration before the proposal is logged", () => {
    const learner = new TestLearner().completeDiscovery().deliverAndSettle(PacketType.SNAP, makeZxid(2, 4));
    learner.takeActions();
    learner.deliverAndSettle(
      PacketType.PROPOSAL,
      makeZxid(2, 5),
      encodeReconfigTxn(makeZxid(2, 5), "version=200000005"),
    );
    expect(learner.takeActions()).to.deep.equal([]);
  });

  it("disconnects from a leader whose configuration changes the learner's role", () => {
    const learner = new TestLearner().completeDiscovery();
    learner.shouldLeave = true;
    learner
      .deliverAndSettle(PacketType.DIFF, 0n)
      .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from("version=200000000"));
    learner.deliverAndSettle(PacketType.UPTODATE, -1n);
    expect(learner.takeActions().at(-1)).to.equal(
      "fail: the new configuration changes this server's role or leader",
    );
  });

  it("disconnects from a leader whose configuration is malformed", () => {
    for (const configText of ["server.1=nonsense", "version=zz", "\u0000\u0001"]) {
      const learner = new TestLearner().completeDiscovery();
      learner
        .deliverAndSettle(PacketType.DIFF, 0n)
        .deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0), Buffer.from(configText));
      expect(learner.takeActions().at(-1)).to.match(/^fail: cannot decode NEWLEADER from the leader/);
    }
  });

  it("marks the tree as dirty if the connection drops before the snapshot is saved", () => {
    const learner = new TestLearner().completeDiscovery().deliver(PacketType.SNAP, makeZxid(1, 9));
    learner.sync.onConnectionLost("gone");
    expect(learner.takeActions().at(-1)).to.equal("fail, dirty: gone");
    const loadedLearner = new TestLearner()
      .completeDiscovery()
      .deliverAndSettle(PacketType.SNAP, makeZxid(1, 9));
    loadedLearner.sync.onConnectionLost("gone");
    expect(loadedLearner.takeActions().at(-1)).to.equal("fail, dirty: gone");
    const savedLearner = new TestLearner()
      .completeDiscovery()
      .deliverAndSettle(PacketType.SNAP, makeZxid(1, 9));
    savedLearner.deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0)).sync.onConnectionLost("gone");
    expect(savedLearner.takeActions().at(-1)).to.equal("fail: gone");
  });
});

describe("LearnerSync with a long backlog", () => {
  /** Delivers committed transactions, two of which fill the buffer. */
  function deliverTxns(learner: TestLearner, ...counters: number[]): string[] {
    for (const counter of counters)
      learner.deliverAndSettle(
        PacketType.INFORM,
        makeZxid(1, counter),
        new Uint8Array(maxCommittedBytes / 2),
      );
    return learner.takeActions();
  }

  const startDiff = (state: Partial<LearnerState> = {}): TestLearner =>
    new TestLearner(state).completeDiscovery().deliver(PacketType.DIFF, makeZxid(1, 9));

  it("logs a DIFF as it arrives, and writes the current epoch only after NEWLEADER", () => {
    const learner = startDiff();
    expect(deliverTxns(learner, 3, 4, 5, 6)).to.deep.equal([
      "disk: log 100000003,100000004",
      "disk: log 100000005,100000006",
    ]);
    learner.deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0));
    expect(learner.takeActions()).to.deep.equal(["disk: currentEpoch 2", "ACK 200000000"]);
    expect(learner.sync.lastLoggedZxid).to.equal(makeZxid(1, 6));
  });

  it("keeps the current epoch in step with the log, unless the member may have lost data", () => {
    const deliverNextEpoch = (learner: TestLearner): string[] => {
      for (const counter of [1, 2])
        learner.deliverAndSettle(PacketType.INFORM, makeZxid(2, counter), new Uint8Array(maxCommittedBytes));
      return learner.takeActions();
    };
    const [firstLog, secondLog] = ["disk: log 200000001", "disk: log 200000002"];
    expect(deliverNextEpoch(startDiff())).to.deep.equal([firstLog, "disk: currentEpoch 2", secondLog]);
    expect(deliverNextEpoch(startDiff({ currentEpoch: 0 }))).to.deep.equal([firstLog, secondLog]);
    const truncated = new TestLearner()
      .completeDiscovery()
      .deliverAndSettle(PacketType.TRUNC, makeZxid(1, 1));
    expect(deliverNextEpoch(truncated).slice(1)).to.deep.equal([firstLog, secondLog]);
  });

  it("applies the transactions after a snapshot as they arrive", () => {
    const learner = new TestLearner().completeDiscovery().deliverAndSettle(PacketType.SNAP, makeZxid(1, 2));
    expect(deliverTxns(learner, 3, 4, 5, 6).slice(1)).to.deep.equal([
      "apply 100000003",
      "apply 100000004,100000005",
    ]);
    learner.deliverAndSettle(PacketType.NEWLEADER, makeZxid(2, 0));
    expect(learner.takeActions()[0]).to.equal("disk: 100000006 applied, snapshot 100000006");
  });

  it("logs nothing ahead of its stored configuration", () => {
    const reconfig = encodeReconfigTxn(makeZxid(1, 3), "server.1=a:1:2\nserver.2=b:1:2\nversion=100000003");
    const countLogWrites = (configCounter: number, leaderEpoch: number): number => {
      const leader = { currentEpoch: leaderEpoch, lastZxid: makeZxid(1, 9) };
      const learner = startDiff({ configVersion: makeZxid(1, configCounter), leader });
      return deliverTxns(learner.deliver(PacketType.INFORM, makeZxid(1, 3), reconfig), 4, 5).length;
    };
    expect(countLogWrites(3, 2)).to.equal(1);
    expect(countLogWrites(0, 2), "an unknown reconfig").to.equal(0);
    expect(countLogWrites(3, 1), "a leader that is not established").to.equal(0);
  });
});
