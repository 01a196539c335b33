import { expect } from "chai";
import { ActivateInfo, InformAndActivate, PacketType } from "../../../../../protocol/records/quorum.ts";
import { LearnerBroadcast } from "../../../../../src/core/zab/learner/learnerBroadcast.ts";
import { reconfig } from "./reconfigTxn.ts";

class Subject {
  readonly done: string[] = [];
  readonly learner: LearnerBroadcast;

  constructor(isParticipant: boolean, mustLeave: boolean) {
    this.learner = new LearnerBroadcast(isParticipant, 4n, {
      append: ({ zxid }) => this.done.push(`append ${zxid}`),
      apply: ({ zxid }) => this.done.push(`apply ${zxid}`),
      ack: (zxid) => this.done.push(`ack ${zxid}`),
      see: ({ version }) => this.done.push(`see ${version}`),
      activate: ({ version }, leader) => {
        this.done.push(`activate ${version} led by ${leader}`);
        return mustLeave;
      },
      pinged: () => undefined,
      onLeaseResponse: () => undefined,
      revalidated: () => undefined,
      synced: () => undefined,
      fail: (reason) => this.done.push(`fail: ${reason}`),
      report: () => undefined,
    });
  }

  take(type: PacketType, zxid: bigint, data: Uint8Array): this {
    this.learner.packet({ type, zxid, data, authinfo: null });
    return this;
  }
}

const leave = "fail: the new configuration gives it another role or leader";

describe("reconfiguration of a learner in the broadcast phase", () => {
  it("persists a proposed configuration before logging it, and activates it on commit", () => {
    for (const mustLeave of [false, true]) {
      const subject = new Subject(true, mustLeave);
      subject.take(PacketType.PROPOSAL, 5n, reconfig(5n, "version=5"));
      subject.learner.logged(5n);
      subject.take(PacketType.COMMITANDACTIVATE, 5n, ActivateInfo.encode({ designatedLeader: 3n }));
      const all = ["see 5", "append 5", "ack 5", "activate 5 led by 3", "apply 5"];
      expect(subject.done).to.deep.equal(mustLeave ? [...all, leave] : all);
    }
  });

  it("delivers the configuration to an observer in a single packet", () => {
    const subject = new Subject(false, false);
    const txn = reconfig(5n, "version=5");
    subject.take(PacketType.INFORMANDACTIVATE, 5n, InformAndActivate.encode({ designatedLeader: 2n, txn }));
    expect(subject.done).to.deep.equal(["see 5", "append 5", "activate 5 led by 2", "apply 5"]);
  });

  it("disconnects without logging the proposal if the configuration is malformed", () => {
    const subject = new Subject(true, false);
    subject.take(PacketType.PROPOSAL, 5n, reconfig(5n, "server.1=x"));
    expect(subject.done).to.have.length(1);
    expect(subject.done[0]).to.match(/^fail: PROPOSAL of the leader cannot be read/);
  });
});

describe("an observer in the broadcast phase", () => {
  it("tolerates its master resending the last transaction, but rejects an older transaction", () => {
    const subject = new Subject(false, false);
    const none = new Uint8Array(0);
    for (const zxid of [4n, 5n, 5n, 6n]) subject.take(PacketType.INFORM, zxid, none);
    expect(subject.done.splice(0)).to.deep.equal(["append 5", "apply 5", "append 6", "apply 6"]);
    subject.take(PacketType.INFORM, 5n, none);
    expect(subject.done).to.deep.equal(["fail: proposal 0x5 does not follow 0x6"]);
  });
});
