import { expect } from "chai";
import { ActivateInfo, InformAndActivate, PacketType } from "../../../../../protocol/records/quorum.ts";
import { LearnerBroadcast } from "../../../../../src/core/zab/learner/learner.ts";
import { encodeReconfigTxn } from "./reconfigTxn.ts";

class TestLearner {
  readonly actions: string[] = [];
  readonly broadcast: LearnerBroadcast;

  constructor(isParticipant: boolean, shouldLeave: boolean) {
    this.broadcast = new LearnerBroadcast(isParticipant, 4n, {
      append: ({ zxid }) => this.actions.push(`append ${zxid}`),
      apply: ({ zxid }) => this.actions.push(`apply ${zxid}`),
      ack: (zxid) => this.actions.push(`ack ${zxid}`),
      setLastSeenConfig: ({ version }) => this.actions.push(`store config ${version}`),
      activateConfig: ({ version }, leader) => {
        this.actions.push(`activate ${version} led by ${leader}`);
        return shouldLeave;
      },
      onPing: () => undefined,
      onLeaseResponse: () => undefined,
      onRevalidateResponse: () => undefined,
      onSyncResponse: () => undefined,
      fail: (reason) => this.actions.push(`fail: ${reason}`),
      report: () => undefined,
    });
  }

  deliver(type: PacketType, zxid: bigint, data: Uint8Array): this {
    this.broadcast.handlePacket({ type, zxid, data, authinfo: null });
    return this;
  }
}

const leaveAction = "fail: the new configuration changes this server's role or leader";

describe("LearnerBroadcast during a reconfiguration", () => {
  it("persists a proposed configuration before logging the proposal", () => {
    for (const shouldLeave of [false, true]) {
      const learner = new TestLearner(true, shouldLeave);
      learner.deliver(PacketType.PROPOSAL, 5n, encodeReconfigTxn(5n, "version=5"));
      learner.broadcast.onLogged(5n);
      learner.deliver(PacketType.COMMITANDACTIVATE, 5n, ActivateInfo.encode({ designatedLeader: 3n }));
      const expectedActions = ["store config 5", "append 5", "ack 5", "activate 5 led by 3", "apply 5"];
      expect(learner.actions).to.deep.equal(
        shouldLeave ? [...expectedActions, leaveAction] : expectedActions,
      );
    }
  });

  it("stores and activates the configuration from INFORMANDACTIVATE on an observer", () => {
    const learner = new TestLearner(false, false);
    const txn = encodeReconfigTxn(5n, "version=5");
    learner.deliver(
      PacketType.INFORMANDACTIVATE,
      5n,
      InformAndActivate.encode({ designatedLeader: 2n, txn }),
    );
    expect(learner.actions).to.deep.equal(["store config 5", "append 5", "activate 5 led by 2", "apply 5"]);
  });

  it("disconnects without logging the proposal if the configuration is malformed", () => {
    const learner = new TestLearner(true, false);
    learner.deliver(PacketType.PROPOSAL, 5n, encodeReconfigTxn(5n, "server.1=x"));
    expect(learner.actions).to.have.length(1);
    expect(learner.actions[0]).to.match(/^fail: cannot decode PROPOSAL from the leader/);
  });
});

describe("LearnerBroadcast on an observer", () => {
  it("tolerates a duplicate INFORM only for the most recent transaction", () => {
    const learner = new TestLearner(false, false);
    const emptyData = new Uint8Array(0);
    for (const zxid of [4n, 5n, 5n, 6n]) learner.deliver(PacketType.INFORM, zxid, emptyData);
    expect(learner.actions.splice(0)).to.deep.equal(["append 5", "apply 5", "append 6", "apply 6"]);
    learner.deliver(PacketType.INFORM, 5n, emptyData);
    expect(learner.actions).to.deep.equal(["fail: proposal 0x5 does not follow 0x6"]);
  });
});
