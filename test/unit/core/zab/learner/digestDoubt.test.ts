import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { TxnOp } from "../../../../../src/core/writes/txnOp.ts";
import { DigestDoubt, type Verdict } from "../../../../../src/core/zab/learner/digestDoubt.ts";

const op = (type: number, path = "/a/b"): TxnOp =>
  ({ type, record: type === OpCode.multi ? [] : { path } }) as TxnOp;

/** One transaction by itself. */
function alone(doubt: DigestDoubt, fits: boolean, type: number, atMs: number): Verdict {
  doubt.proposed(atMs);
  return doubt.applied(fits, op(type), atMs + 1);
}

describe("DigestDoubt", () => {
  it("reports a difference at once if the leader's digest cannot be wrong", () => {
    expect(alone(new DigestDoubt(), false, OpCode.setData, 0)).to.equal("differs");
  });

  it("never reports a difference for transactions whose digest a leader may predict wrongly", () => {
    const doubt = new DigestDoubt();
    for (const atMs of [0, 5000, 10_000])
      for (const type of [OpCode.create, OpCode.multi, OpCode.error])
        expect(alone(doubt, false, type, atMs + type)).to.equal("doubt");
  });

  it("waits for a pause in the transactions after such a digest, however long that takes", () => {
    const doubt = new DigestDoubt();
    doubt.proposed(0);
    for (let atMs = 1; atMs < 60_000; atMs += 50) {
      // There is always one more under way.
      doubt.proposed(atMs);
      expect(doubt.applied(false, op(atMs === 1 ? OpCode.error : OpCode.setData), atMs)).to.equal("doubt");
    }
    expect(doubt.applied(false, op(OpCode.setData), 60_000)).to.equal("doubt");
    expect(alone(doubt, false, OpCode.setData, 60_050)).to.equal("doubt");
    expect(alone(doubt, false, OpCode.setData, 60_200)).to.equal("differs");
  });

  it("excuses a change at the root only while a write of the root may be in flight", () => {
    const doubt = new DigestDoubt();
    doubt.proposed(0);
    doubt.proposed(0);
    expect(doubt.applied(true, op(OpCode.setData, "/"), 1)).to.equal("fits");
    expect(doubt.applied(false, op(OpCode.delete, "/a"), 1)).to.equal("doubt");
    doubt.proposed(500);
    expect(doubt.applied(false, op(OpCode.delete, "/b"), 501)).to.equal("differs");
  });

  it("trusts digests again after one has matched", () => {
    const doubt = new DigestDoubt();
    expect(alone(doubt, false, OpCode.create, 0)).to.equal("doubt");
    expect(alone(doubt, true, OpCode.setData, 2)).to.equal("fits");
    expect(alone(doubt, false, OpCode.setData, 4)).to.equal("differs");
  });

  it("trusts a tree that has just come from the leader until there is a pause", () => {
    const doubt = new DigestDoubt();
    doubt.trustTree();
    const joinedMs = 1_000_000;
    expect(alone(doubt, false, OpCode.setData, joinedMs)).to.equal("doubt");
    doubt.proposed(joinedMs + 20);
    expect(doubt.applied(null, op(OpCode.setData), joinedMs + 21)).to.equal("fits");
    expect(alone(doubt, false, OpCode.setData, joinedMs + 200)).to.equal("differs");
  });
});
