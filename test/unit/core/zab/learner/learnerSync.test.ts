import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";
import { epochOf, zxidOf } from "../../../../../protocol/longs.ts";
import {
  AckEpoch,
  ActivateInfo,
  LearnerInfo,
  PacketType,
  packetTypeName,
  QuorumPacket,
} from "../../../../../protocol/records/quorum.ts";
import type { LearnerState } from "../../../../../src/core/zab/learner/syncingLearner.ts";
import type { Proposed } from "../../../../../src/core/zab/roleOwner.ts";
import { LearnerSync, waitingBytesMax } from "../../../../../src/core/zab/learner/learnerSync.ts";
import { reconfig } from "./reconfigTxn.ts";
import { usual } from "./usualState.ts";

const hex = (zxid: bigint): string => zxid.toString(16);

/** A learner under test that records its actions in order. */
class Subject {
  readonly done: string[] = [];
  mustLeave = false;
  readonly sent: Buffer[] = [];
  /** The proposals handed over to the broadcast phase. */
  proposed: readonly Proposed[] = [];
  readonly sync: LearnerSync;
  /** Completes the pending disk operation. */
  #diskDone: () => void = () => undefined;

  constructor(state: Partial<LearnerState> = {}) {
    const zxids = (list: readonly { zxid: bigint }[]): string => list.map(({ zxid }) => hex(zxid)).join();
    const does = (what: string, done: () => void): void => {
      this.done.push(what);
      this.#diskDone = done;
    };
    this.sync = new LearnerSync(
      { ...usual, ...state },
      {
        writeEpoch: (which, epoch, done) => does(`disk: ${which}Epoch ${epoch}`, done),
        truncate: (zxid, done) => does(`disk: truncate ${hex(zxid)}`, () => done(true)),
        receiveSnapshot: (zxid, done) => does(`load snapshot ${hex(zxid)}`, done),
        saveSnapshot: (zxid, committed, done) =>
          does(`disk: ${zxids(committed)} applied, snapshot ${hex(zxid)}`, done),
        logAndApply: (committed, done) => does(`disk: log ${zxids(committed)}`, done),
      },
      {
        heardFromLeader: () => undefined,
        send: (packet) => {
          this.sent.push(Buffer.from(QuorumPacket.encode(packet)));
          this.done.push(`${packetTypeName(packet.type)} ${hex(packet.zxid)}`);
        },
        see: (config) => this.done.push(`see config ${hex(config.version)}`),
        activate: (config, leader) => {
          this.done.push(`activate ${hex(config.version)}${leader === null ? "" : ` led by ${leader}`}`);
          return this.mustLeave;
        },
        inSync: (proposed, count) => {
          this.proposed = proposed;
          this.done.push(`serve with ${zxids(proposed)}, ${count} committed`);
        },
        fail: (reason, isDirty) => this.done.push(`fail${isDirty ? ", dirty" : ""}: ${reason}`),
      },
    );
    this.sync.begin();
  }

  /** Delivers a packet and completes the disk operations that it triggers. */
  take(type: PacketType, zxid: bigint, data: Uint8Array | null = null): this {
    this.hear(type, zxid, data);
    while (this.sync.isBusy) this.diskDone();
    return this;
  }

  diskDone(): void {
    this.#diskDone();
  }

  /** Delivers a packet without completing any disk operations. */
  hear(type: PacketType, zxid: bigint, data: Uint8Array | null = null): this {
    this.sync.packet({ type, zxid, data, authinfo: null });
    return this;
  }

  /** Completes discovery for epoch 2, so that the learner is waiting for DIFF, TRUNC or SNAP. */
  led(): this {
    this.take(PacketType.LEADERINFO, zxidOf(2, 0));
    this.done.length = 0;
    return this;
  }

  said(): string[] {
    return this.done.splice(0);
  }
}

interface Line {
  readonly conn: number;
  readonly port: string;
  readonly from: number;
  readonly type?: string;
  readonly hex: string;
}

/** Returns the frames of each recorded learner-to-leader connection that reached UPTODATE. */
function recordedConnections(): { name: string; learner: number; lines: Line[] }[] {
  const folder = new URL("../../../../golden/peer/", import.meta.url);
  return readdirSync(folder)
    .filter((name) => name.endsWith(".jsonl"))
    .flatMap((file) => {
      const all = readFileSync(new URL(file, folder), "utf8").trimEnd().split("\n").slice(1);
      const lines = all.map((text) => JSON.parse(text) as Line).filter(({ port }) => port === "learner");
      return [...new Set(lines.map(({ conn }) => conn))].map((conn) => {
        const own = lines.filter(
          (line) => line.conn === conn && line.type !== undefined && line.type in PacketType,
        );
        return { name: `${file}, connection ${conn}`, learner: own[0]?.from ?? 0, lines: own };
      });
    })
    .filter(({ lines }) => lines.some(({ type }) => type === "UPTODATE"))
    .filter(({ lines }) => lines[0].type === "FOLLOWERINFO" || lines[0].type === "OBSERVERINFO");
}

function stateOf(lines: readonly Line[]): LearnerState {
  const [call, epochAck] = ["INFO", "ACKEPOCH"].map((word) => {
    const line = lines.find(
      ({ type }) => type === word || type === `FOLLOWER${word}` || type === `OBSERVER${word}`,
    );
    return QuorumPacket.decode(Buffer.from(line?.hex ?? "", "hex"));
  });
  const info = LearnerInfo.decode(call.data ?? Buffer.alloc(0));
  const { currentEpoch } = AckEpoch.decode(epochAck.data ?? Buffer.alloc(0));
  return {
    sid: info.sid,
    isParticipant: call.type === PacketType.FOLLOWERINFO,
    acceptedEpoch: epochOf(call.zxid),
    currentEpoch,
    lastLoggedZxid: epochAck.zxid,
    configVersion: info.configVersion ?? 0n,
    needsSnapshot: false,
    leader: { currentEpoch: 1, lastZxid: zxidOf(1, 2) },
  };
}

describe("a synchronizing learner", () => {
  it("sends the same bytes as a ZooKeeper learner", () => {
    const connections = recordedConnections();
    expect(connections.length).to.be.greaterThan(20);
    for (const { name, learner, lines } of connections) {
      const subject = new Subject(stateOf(lines));
      for (const { from, hex: bytes } of lines) {
        if (from === learner || subject.done.some((what) => what.startsWith("serve"))) continue;
        const { type, zxid, data } = QuorumPacket.decode(Buffer.from(bytes, "hex"));
        subject.take(type as PacketType, zxid, data);
      }
      const recorded = lines.filter(
        ({ from, type }) => from === learner && type !== "PING" && type !== "REQUEST",
      );
      const texts = subject.sent.map((bytes) => bytes.toString("hex"));
      expect(texts, name).to.deep.equal(recorded.slice(0, texts.length).map((line) => line.hex));
      expect(subject.done.at(-1), name).to.match(/^serve/);
      expect(texts.length, name).to.equal(4);
    }
  });

  it("persists the accepted epoch before acknowledging it", () => {
    const subject = new Subject().hear(PacketType.LEADERINFO, zxidOf(2, 0));
    expect(subject.said()).to.deep.equal(["FOLLOWERINFO 100000000", "disk: acceptedEpoch 2"]);
    subject.diskDone();
    expect(subject.said()).to.deep.equal(["ACKEPOCH 100000002"]);
    expect(
      AckEpoch.decode(QuorumPacket.decode(subject.sent[1]).data ?? Buffer.alloc(0)).currentEpoch,
    ).to.equal(1);
  });

  it("does not count toward a new epoch while its data is corrupt, but honors its accepted epoch", () => {
    const damaged = { isDamaged: true, needsSnapshot: true, lastLoggedZxid: -1n };
    const subject = new Subject(damaged).take(PacketType.LEADERINFO, zxidOf(2, 0));
    expect(subject.said()).to.include("disk: acceptedEpoch 2");
    const { data } = QuorumPacket.decode(subject.sent[1]);
    expect(AckEpoch.decode(data ?? Buffer.alloc(0)).currentEpoch).to.equal(-1);
    const older = new Subject({ ...damaged, acceptedEpoch: 3 }).hear(PacketType.LEADERINFO, zxidOf(2, 0));
    expect(older.done.at(-1)).to.match(/^fail: the leader's epoch 2 is older than 3/);
  });

  it("does not count toward a new leader's epoch if it is empty and abstained from the vote", () => {
    const empty = { hasAbstained: true, acceptedEpoch: 0, currentEpoch: 0, lastLoggedZxid: 0n };
    const reportedEpochs = [1, 2].map((currentEpoch) => {
      const subject = new Subject({ ...empty, leader: { currentEpoch, lastZxid: zxidOf(1, 1) } });
      const { data } = QuorumPacket.decode(subject.take(PacketType.LEADERINFO, zxidOf(2, 0)).sent[1]);
      return AckEpoch.decode(data ?? Buffer.alloc(0)).currentEpoch;
    });
    expect(reportedEpochs).to.deep.equal([-1, 0]);
  });

  it("does not count twice toward an accepted epoch, and rejects an older epoch", () => {
    const again = new Subject({ acceptedEpoch: 2 }).hear(PacketType.LEADERINFO, zxidOf(2, 0));
    expect(AckEpoch.decode(QuorumPacket.decode(again.sent[1]).data ?? Buffer.alloc(0)).currentEpoch).to.equal(
      -1,
    );
    const older = new Subject({ acceptedEpoch: 3 }).hear(PacketType.LEADERINFO, zxidOf(2, 0));
    expect(older.done.at(-1)).to.match(/^fail: the leader's epoch 2 is older than 3/);
  });

  it("persists the missing transactions and then the epoch before acknowledging NEWLEADER", () => {
    for (const isParticipant of [true, false]) {
      const subject = new Subject({ isParticipant }).led();
      subject.hear(PacketType.DIFF, zxidOf(1, 4));
      for (const counter of [3, 4]) {
        subject.hear(PacketType.PROPOSAL, zxidOf(1, counter)).hear(PacketType.COMMIT, zxidOf(1, counter));
      }
      subject.hear(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from("version=0"));
      expect(subject.said()).to.deep.equal(["see config 0", "disk: log 100000003,100000004"]);
      subject.diskDone();
      expect(subject.said()).to.deep.equal(["disk: currentEpoch 2"]);
      subject.diskDone();
      expect(subject.said()).to.deep.equal(["ACK 200000000"]);
      subject.hear(PacketType.UPTODATE, -1n);
      expect(subject.said()).to.deep.equal(["activate 0", "ACK 200000000", "serve with , 0 committed"]);
    }
  });

  it("queues packets while the tree is reloaded, then handles them in order", () => {
    for (const [type, first, then] of [
      [PacketType.TRUNC, "disk: truncate 100000002", "disk: log 100000003"],
      [PacketType.SNAP, "load snapshot 100000002", "disk: 100000003 applied, snapshot 100000003"],
    ] as const) {
      const subject = new Subject({ lastLoggedZxid: zxidOf(1, 9) }).led();
      subject
        .hear(type, zxidOf(1, 2))
        .hear(PacketType.PROPOSAL, zxidOf(1, 3))
        .hear(PacketType.COMMIT, zxidOf(1, 3));
      subject.hear(PacketType.NEWLEADER, zxidOf(2, 0));
      expect(subject.said()).to.deep.equal([first]);
      subject.diskDone();
      expect(subject.said()).to.deep.equal([then]);
    }
  });

  it("copies the packets that are waiting for the disk and reports when the queue is full", () => {
    const subject = new Subject({ lastLoggedZxid: zxidOf(1, 9) }).led().hear(PacketType.TRUNC, zxidOf(1, 2));
    const data = new Uint8Array(waitingBytesMax / 4);
    for (let counter = 3; counter <= 6; counter++) {
      expect(subject.sync.isFull).to.equal(false);
      subject.hear(PacketType.PROPOSAL, zxidOf(1, counter), data);
    }
    expect(subject.sync.isFull).to.equal(true);
    data.fill(1);
    subject.diskDone();
    expect(subject.sync.isFull).to.equal(false);
    subject.take(PacketType.NEWLEADER, zxidOf(2, 0)).take(PacketType.UPTODATE, -1n);
    expect(subject.proposed.map((each) => each.data[0])).to.deep.equal([0, 0, 0, 0]);
  });

  it("carries uncommitted proposals over into the broadcast phase after UPTODATE", () => {
    const subject = new Subject().led();
    subject.take(PacketType.DIFF, zxidOf(1, 2)).take(PacketType.PROPOSAL, zxidOf(1, 3));
    subject.take(PacketType.NEWLEADER, zxidOf(2, 0));
    subject
      .take(PacketType.COMMIT, zxidOf(1, 3))
      .take(PacketType.PROPOSAL, zxidOf(2, 1))
      .take(PacketType.UPTODATE, -1n);
    expect(subject.said().at(-1)).to.equal("serve with 100000003,200000001, 1 committed");
  });

  it("accepts pings and INFORM at any time", () => {
    const subject = new Subject({ isParticipant: false });
    subject.take(PacketType.PING, 0n).led();
    subject
      .take(PacketType.PING, 0n)
      .take(PacketType.DIFF, zxidOf(1, 3))
      .take(PacketType.INFORM, zxidOf(1, 3));
    subject.take(PacketType.PING, 0n).take(PacketType.NEWLEADER, zxidOf(2, 0));
    expect(subject.said()).to.deep.equal(["disk: log 100000003", "disk: currentEpoch 2", "ACK 200000000"]);
  });

  it("loads a snapshot and later transactions even if the leader resends some of the snapshot", () => {
    const subject = new Subject({ lastLoggedZxid: 0n }).led().take(PacketType.SNAP, zxidOf(1, 12));
    // The leader applied 11 and 12 after it started queuing packets but before it started the snapshot.
    for (const counter of [11, 12, 13]) {
      subject.take(PacketType.PROPOSAL, zxidOf(1, counter)).take(PacketType.COMMIT, zxidOf(1, counter));
    }
    subject.take(PacketType.PROPOSAL, zxidOf(1, 14)).take(PacketType.NEWLEADER, zxidOf(2, 0));
    expect(subject.said()).to.deep.equal([
      "load snapshot 10000000c",
      "disk: 10000000d applied, snapshot 10000000d",
      "disk: currentEpoch 2",
      "ACK 200000000",
    ]);
    subject.take(PacketType.COMMIT, zxidOf(1, 14)).take(PacketType.UPTODATE, -1n);
    expect(subject.said()).to.deep.equal(["ACK 200000000", "serve with 10000000e, 1 committed"]);
  });

  it("loads a snapshot as an observer even if the leader resends some of it with INFORM", () => {
    const subject = new Subject({ isParticipant: false }).led().take(PacketType.SNAP, zxidOf(1, 12));
    subject.take(PacketType.PROPOSAL, zxidOf(1, 11)).take(PacketType.COMMIT, zxidOf(1, 11));
    for (const counter of [12, 13]) subject.take(PacketType.INFORM, zxidOf(1, counter));
    subject.said();
    subject.take(PacketType.NEWLEADER, zxidOf(2, 0)).take(PacketType.INFORM, zxidOf(1, 12));
    expect(subject.said()).to.deep.equal([
      "disk: 10000000d applied, snapshot 10000000d",
      "disk: currentEpoch 2",
      "ACK 200000000",
    ]);
    subject.take(PacketType.UPTODATE, -1n);
    expect(subject.said().at(-1)).to.equal("serve with , 0 committed");
  });

  it("acknowledges proposals that are resent after NEWLEADER, as ZooKeeper 3.4 leaders may do", () => {
    const subject = new Subject().led().take(PacketType.SNAP, zxidOf(1, 12));
    subject.take(PacketType.PROPOSAL, zxidOf(1, 11)).take(PacketType.NEWLEADER, zxidOf(2, 0));
    subject.said();
    subject.take(PacketType.COMMIT, zxidOf(1, 11)).take(PacketType.PROPOSAL, zxidOf(1, 12));
    subject.take(PacketType.COMMIT, zxidOf(1, 12)).take(PacketType.PROPOSAL, zxidOf(1, 13));
    expect(subject.said()).to.deep.equal(["ACK 10000000c"]);
    subject.take(PacketType.UPTODATE, -1n);
    expect(subject.said().at(-1)).to.equal("serve with 10000000d, 0 committed");
  });

  it("switches to the designated leader of a resent reconfiguration", () => {
    const txn = reconfig(zxidOf(1, 12), "version=10000000c");
    const subject = new Subject().led().take(PacketType.SNAP, zxidOf(1, 12));
    subject.mustLeave = true;
    subject.take(PacketType.PROPOSAL, zxidOf(1, 12), txn);
    subject.take(PacketType.COMMITANDACTIVATE, zxidOf(1, 12), ActivateInfo.encode({ designatedLeader: 3n }));
    expect(subject.said().slice(1)).to.deep.equal([
      "activate 10000000c led by 3",
      "fail, dirty: the new configuration gives it another role or leader",
    ]);
  });

  it("tolerates a duplicate of the last transaction after DIFF and TRUNC", () => {
    for (const [type, last] of [
      [PacketType.DIFF, 2],
      [PacketType.TRUNC, 1],
    ] as const) {
      const subject = new Subject().led().take(type, zxidOf(1, last));
      for (const counter of [last, last + 1, last + 1, last + 2])
        subject.take(PacketType.PROPOSAL, zxidOf(1, counter)).take(PacketType.COMMIT, zxidOf(1, counter));
      subject.take(PacketType.NEWLEADER, zxidOf(2, 0));
      expect(subject.said()).to.include(`disk: log ${hex(zxidOf(1, last + 1))},${hex(zxidOf(1, last + 2))}`);
    }
  });

  it("rejects a zxid gap after a snapshot, even if it follows resent transactions", () => {
    const subject = new Subject().led().take(PacketType.SNAP, zxidOf(1, 12));
    subject.take(PacketType.PROPOSAL, zxidOf(1, 12)).take(PacketType.PROPOSAL, zxidOf(1, 14));
    expect(subject.said().at(-1)).to.equal("fail, dirty: proposal 0x10000000e does not follow 0x10000000c");
  });

  it("disconnects on an out-of-order packet and ignores further input", () => {
    const wrong: [PacketType, bigint][][] = [
      [[PacketType.NEWLEADER, zxidOf(2, 0)]],
      [
        [PacketType.DIFF, 0n],
        [PacketType.COMMIT, zxidOf(1, 3)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, zxidOf(1, 4)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, zxidOf(1, 1)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, zxidOf(2, 2)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.PROPOSAL, zxidOf(1, 3)],
        [PacketType.COMMIT, zxidOf(1, 4)],
      ],
      [
        [PacketType.DIFF, 0n],
        [PacketType.NEWLEADER, zxidOf(3, 0)],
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
    for (const packets of wrong) {
      const subject = new Subject().led();
      for (const [type, zxid] of packets) subject.take(type, zxid);
      expect(subject.done.at(-1), packets.join()).to.match(/^fail: /);
      const before = subject.done.length;
      subject.take(PacketType.DIFF, 0n);
      subject.sync.lost("gone");
      expect(subject.done.length).to.equal(before);
    }
  });

  it("reports an empty log and accepts only a snapshot while its tree may be inconsistent", () => {
    const subject = new Subject({ needsSnapshot: true }).led();
    const { zxid } = QuorumPacket.decode(subject.sent[1]);
    expect(zxid).to.equal(0n);
    subject.take(PacketType.DIFF, zxidOf(1, 2));
    expect(subject.said().at(-1)).to.match(/^fail: DIFF where it needs SNAP/);
    const other = new Subject({ needsSnapshot: true }).led().take(PacketType.SNAP, zxidOf(1, 2));
    expect(other.said().at(-1)).to.equal("load snapshot 100000002");
  });

  it("rejects a leader with a shorter log while it needs a snapshot, unless the leader is established", () => {
    const behind = { currentEpoch: 1, lastZxid: zxidOf(1, 1) };
    const established = { currentEpoch: 2, lastZxid: zxidOf(1, 1) };
    const answerOf = (state: Partial<LearnerState>): string | undefined =>
      new Subject(state).take(PacketType.LEADERINFO, zxidOf(2, 0)).said().at(-1);
    expect(answerOf({ needsSnapshot: true, leader: behind })).to.match(/^fail: the leader has not all/);
    expect(answerOf({ needsSnapshot: true, leader: established })).to.equal("ACKEPOCH 0");
    const observer = { needsSnapshot: true, isParticipant: false, leader: behind };
    expect(answerOf(observer)).to.equal("ACKEPOCH 0");
    expect(answerOf({ ...observer, votesLater: true })).to.match(/^fail: the leader has not all/);
    // If the learner reports its actual last zxid, it is up to the leader to reject it.
    expect(answerOf({ leader: behind })).to.equal("ACKEPOCH 100000002");
  });

  it("stores the NEWLEADER configuration as last seen and activates it on UPTODATE", () => {
    const subject = new Subject().led();
    subject
      .take(PacketType.DIFF, 0n)
      .take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from("version=200000000"));
    expect(subject.said()).to.deep.equal(["see config 200000000", "disk: currentEpoch 2", "ACK 200000000"]);
    subject.take(PacketType.UPTODATE, -1n);
    expect(subject.said()).to.deep.equal(["activate 200000000", "ACK 200000000", "serve with , 0 committed"]);
  });

  describe("when NEWLEADER carries a configuration from the current epoch", () => {
    const version = zxidOf(2, 5);
    const text = "version=200000005";

    /**
     * Creates a learner that has received a snapshot from just before the reconfiguration, followed by the
     * reconfig proposal.
     */
    function withProposal(state: Partial<LearnerState>): Subject {
      const subject = new Subject(state).led().take(PacketType.SNAP, version - 1n);
      subject.take(PacketType.PROPOSAL, version, reconfig(version, text)).said();
      return subject;
    }

    it("stores nothing until an election has supplied the committed configuration", () => {
      const subject = withProposal({}).take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from(text));
      expect(subject.said()).to.deep.equal([
        "fail, dirty: the leader's configuration 200000005 is not committed yet",
      ]);
      expect(subject.sync.proposedConfigVersion).to.equal(version);
    });

    it("stays connected if the learner has already committed that configuration, as after a data wipe", () => {
      const subject = new Subject({ configVersion: version, lastLoggedZxid: 0n }).led();
      subject.take(PacketType.DIFF, 0n).take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from(text));
      expect(subject.said().at(-1)).to.equal("ACK 200000000");
    });

    it("does not activate the configuration on UPTODATE while it is only proposed", () => {
      const subject = withProposal({ proposedConfigVersion: version });
      subject.take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from(text)).said();
      subject.take(PacketType.UPTODATE, -1n);
      expect(subject.said()).to.deep.equal(["ACK 200000000", "serve with 200000005, 0 committed"]);
    });

    it("does not activate the configuration on an observer, which receives no proposal", () => {
      const subject = new Subject({ isParticipant: false, proposedConfigVersion: version }).led();
      subject.take(PacketType.SNAP, version - 1n).take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from(text));
      subject.said();
      subject.take(PacketType.UPTODATE, -1n);
      expect(subject.said()).to.deep.equal(["ACK 200000000", "serve with , 0 committed"]);
    });

    it("activates the configuration on UPTODATE if it was committed in or after the snapshot", () => {
      const inSnapshot = new Subject().led().take(PacketType.SNAP, version);
      for (const subject of [inSnapshot, withProposal({}).take(PacketType.COMMIT, version)]) {
        subject.take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from(text)).take(PacketType.UPTODATE, -1n);
        expect(subject.said()).to.include("activate 200000005");
      }
    });
  });

  it("does not replace its last seen configuration with a proposal that it has not logged", () => {
    const subject = new Subject().led().take(PacketType.SNAP, zxidOf(2, 4));
    subject.said();
    subject.take(PacketType.PROPOSAL, zxidOf(2, 5), reconfig(zxidOf(2, 5), "version=200000005"));
    expect(subject.said()).to.deep.equal([]);
  });

  it("disconnects from a leader whose configuration changes the learner's role", () => {
    const subject = new Subject().led();
    subject.mustLeave = true;
    subject
      .take(PacketType.DIFF, 0n)
      .take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from("version=200000000"));
    subject.take(PacketType.UPTODATE, -1n);
    expect(subject.said().at(-1)).to.equal("fail: the new configuration gives it another role or leader");
  });

  it("disconnects from a leader whose configuration is malformed", () => {
    for (const text of ["server.1=nonsense", "version=zz", "\u0000\u0001"]) {
      const subject = new Subject().led();
      subject.take(PacketType.DIFF, 0n).take(PacketType.NEWLEADER, zxidOf(2, 0), Buffer.from(text));
      expect(subject.said().at(-1)).to.match(/^fail: NEWLEADER of the leader cannot be read/);
    }
  });

  it("reports its tree as unusable if the connection ends while the tree is being replaced", () => {
    const subject = new Subject().led().hear(PacketType.SNAP, zxidOf(1, 9));
    subject.sync.lost("gone");
    expect(subject.said().at(-1)).to.equal("fail, dirty: gone");
    const later = new Subject().led().take(PacketType.SNAP, zxidOf(1, 9));
    later.sync.lost("gone");
    expect(later.said().at(-1)).to.equal("fail, dirty: gone");
    const saved = new Subject().led().take(PacketType.SNAP, zxidOf(1, 9));
    saved.take(PacketType.NEWLEADER, zxidOf(2, 0)).sync.lost("gone");
    expect(saved.said().at(-1)).to.equal("fail: gone");
  });
});
