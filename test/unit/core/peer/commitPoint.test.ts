import { expect } from "chai";
import { CommitPoint } from "../../../../src/core/peer/commitPoint.ts";
import type { Proposed } from "../../../../src/core/zab/roleOwner.ts";

class Member {
  readonly stored: bigint[] = [];
  readonly server = { lastProcessedZxid: 5n };
  readonly data = {
    lastZxid: 5n,
    apply: ({ zxid }: Proposed): void => void (this.data.lastZxid = zxid),
  };
  readonly commitPoint: CommitPoint;

  constructor(isEnabled = true, storedZxid: bigint | null = null) {
    this.commitPoint = new CommitPoint(isEnabled, this.data, {
      readCommittedZxid: (done) => done(storedZxid),
      writeCommittedZxid: (zxid) => void this.stored.push(zxid),
    });
    this.commitPoint.load();
  }

  commit(zxid: bigint): void {
    this.data.lastZxid = this.server.lastProcessedZxid = zxid;
  }

  /** Serves in a role that ends with zxid 6 logged but not committed. */
  loseQuorum(): this {
    this.commitPoint.onEstablished(this.server, 0);
    this.commitPoint.onRoleOver();
    this.commitPoint.defer([{ zxid: 6n, data: new Uint8Array(0) }]);
    return this;
  }
}

describe("CommitPoint", () => {
  it("keeps uncommitted transactions out of the tree, but reports them to the election", () => {
    const { commitPoint, data, stored } = new Member().loseQuorum();
    expect([data.lastZxid, commitPoint.lastLoggedZxid, stored]).to.deep.equal([5n, 6n, [5n]]);
    expect(commitPoint.isTreeCommitted).to.equal(true);
  });

  it("has nothing to serve without a database", () => {
    const { commitPoint, data } = new Member();
    data.lastZxid = -1n;
    expect(commitPoint.isTreeCommitted).to.equal(false);
  });

  it("does not trust the tree after a role that was never established", () => {
    const { commitPoint, data } = new Member().loseQuorum();
    commitPoint.applyDeferred();
    commitPoint.onRoleOver();
    expect([data.lastZxid, commitPoint.isTreeCommitted]).to.deep.equal([6n, false]);
  });

  it("does not trust a restored state before the next role is established", () => {
    const { commitPoint, data, server, stored } = new Member();
    commitPoint.onEstablished(server, 0);
    data.lastZxid = 0xffffffffn;
    commitPoint.onRoleOver();
    expect([commitPoint.isTreeCommitted, stored]).to.deep.equal([false, [5n]]);
  });

  it("trusts a replayed tree only if it ends at the stored zxid", () => {
    const trusted = [null, 4n, 5n, 6n].map((zxid) => new Member(true, zxid).commitPoint.isTreeCommitted);
    expect(trusted).to.deep.equal([false, false, true, false]);
  });

  it("stores the zxid once when writes pause", () => {
    const member = new Member();
    const { commitPoint, server, stored } = member;
    commitPoint.onEstablished(server, 0);
    for (const zxid of [6n, 7n, 7n, 7n]) {
      member.commit(zxid);
      commitPoint.tick(commitPoint.nextDueMs);
    }
    expect(stored).to.deep.equal([7n]);
  });

  it("defers and stores nothing if read-only mode is disabled", () => {
    const { data, stored } = new Member(false).loseQuorum();
    expect([data.lastZxid, stored]).to.deep.equal([6n, []]);
  });
});
