import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { TxnOp } from "../../../../../src/core/writes/txnOp.ts";
import { DigestDoubt } from "../../../../../src/core/zab/learner/digestDoubt.ts";

const op = (type: number, path = "/a/b"): TxnOp =>
  ({ type, record: type === OpCode.multi ? [] : { path } }) as TxnOp;

describe("DigestDoubt", () => {
  let doubt: DigestDoubt;
  beforeEach(() => (doubt = new DigestDoubt()));

  it("reports a mismatch immediately if the leader's digest cannot be wrong", () => {
    expect(doubt.applied(false, op(OpCode.setData))).to.equal("differs");
  });

  it("tolerates transactions that a leader may mispredict, even after it was idle", () => {
    const verdicts = [OpCode.create, OpCode.multi, OpCode.error].map((type) => {
      doubt.onLeaderIdle();
      return doubt.applied(false, op(type));
    });
    expect(verdicts).to.deep.equal(["possible", "possible", "explained"]);
  });

  it("tolerates every mismatch after a misprediction until the leader is idle", () => {
    doubt.applied(false, op(OpCode.error));
    expect(doubt.applied(null, op(OpCode.setData))).to.equal("fits");
    for (let i = 0; i < 5000; i++) expect(doubt.applied(false, op(OpCode.setData))).to.equal("inherited");
    doubt.onLeaderIdle();
    expect(doubt.applied(false, op(OpCode.setData))).to.equal("differs");
  });

  it("tolerates a mismatch at the root only while a write to the root may be in flight", () => {
    expect(doubt.applied(true, op(OpCode.setData, "/"))).to.equal("fits");
    expect(doubt.applied(false, op(OpCode.delete, "/a"))).to.equal("explained");
    doubt.applied(true, op(OpCode.setData));
    expect(doubt.applied(false, op(OpCode.delete, "/a/b"))).to.equal("differs");
    doubt.onLeaderIdle();
    expect(doubt.applied(false, op(OpCode.delete, "/b"))).to.equal("differs");
  });

  it("trusts digests again after a match", () => {
    expect(doubt.applied(false, op(OpCode.create))).to.equal("possible");
    expect(doubt.applied(true, op(OpCode.setData))).to.equal("fits");
    expect(doubt.applied(false, op(OpCode.setData))).to.equal("differs");
  });
});
