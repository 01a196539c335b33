import { expect } from "chai";
import { CommitTracker } from "../../../../../src/core/zab/peer/readOnlyMode.ts";

class TestPeer {
  readonly storedZxids: bigint[] = [];
  readonly server = { lastProcessedZxid: 5n };
  readonly data = { lastZxid: 5n };
  readonly commitTracker: CommitTracker;

  constructor(isEnabled = true, storedZxid: bigint | null = null) {
    this.commitTracker = new CommitTracker(isEnabled, this.data, {
      readCommittedZxid: (done) => done(storedZxid),
      writeCommittedZxid: (zxid) => void this.storedZxids.push(zxid),
    });
    this.commitTracker.load();
  }

  commit(zxid: bigint): void {
    this.data.lastZxid = this.server.lastProcessedZxid = zxid;
  }

  /** Simulates a server that joins a quorum and then loses it. */
  loseQuorum(): this {
    this.commitTracker.onEstablished(this.server, 0);
    this.commitTracker.onRoleEnd();
    return this;
  }
}

describe("CommitTracker", () => {
  it("treats the tree as committed when a role ends, and stores its zxid", () => {
    const { commitTracker, storedZxids } = new TestPeer().loseQuorum();
    expect(storedZxids).to.deep.equal([5n]);
    expect(commitTracker.isTreeCommitted).to.equal(true);
  });

  it("does not treat the tree as committed if there is no database", () => {
    const { commitTracker, data } = new TestPeer();
    data.lastZxid = -1n;
    expect(commitTracker.isTreeCommitted).to.equal(false);
  });

  it("does not treat the tree as committed if synchronization with a new leader is interrupted", () => {
    const { commitTracker, data } = new TestPeer().loseQuorum();
    data.lastZxid = 6n;
    commitTracker.onRoleEnd();
    expect([data.lastZxid, commitTracker.isTreeCommitted]).to.deep.equal([6n, false]);
  });

  it("does not treat a restored backup as committed before a quorum confirms it", () => {
    const { commitTracker, data, server, storedZxids } = new TestPeer();
    commitTracker.onEstablished(server, 0);
    data.lastZxid = 0xffffffffn;
    commitTracker.onRoleEnd();
    expect([commitTracker.isTreeCommitted, storedZxids]).to.deep.equal([false, [5n]]);
  });

  it("treats a replayed tree as committed only if it ends at the stored committed zxid", () => {
    const results = [null, 4n, 5n, 6n].map((zxid) => new TestPeer(true, zxid).commitTracker.isTreeCommitted);
    expect(results).to.deep.equal([false, false, true, false]);
  });

  it("stores each new zxid once, even the start of an epoch", () => {
    const peer = new TestPeer();
    const { commitTracker, server, storedZxids } = peer;
    commitTracker.onEstablished(server, 0);
    for (const zxid of [6n, 7n, 7n, 2n << 32n]) {
      peer.commit(zxid);
      commitTracker.tick(commitTracker.nextDueMs);
    }
    expect(storedZxids).to.deep.equal([6n, 7n, 2n << 32n]);
  });

  it("stores the zxid when a role ends, even if read-only mode is disabled", () => {
    expect(new TestPeer(false).loseQuorum().storedZxids).to.deep.equal([5n]);
  });

  it("treats an empty tree as committed, and does not store its zxid", () => {
    const peer = new TestPeer();
    peer.commit(0n);
    expect(peer.commitTracker.isTreeCommitted).to.equal(true);
    expect(peer.loseQuorum().storedZxids).to.deep.equal([]);
  });

  it("checks for commits only when the interval has passed", () => {
    const { commitTracker, server } = new TestPeer();
    commitTracker.onEstablished(server, 0);
    for (const nowMs of [0, 100]) commitTracker.tick(nowMs);
    expect(commitTracker.nextDueMs).to.equal(250);
  });

  it("stores each new zxid once a second, and at shutdown, if read-only mode is disabled", () => {
    const peer = new TestPeer(false);
    peer.commitTracker.onEstablished(peer.server, 0);
    for (const nowMs of [999, 1000, 2000]) peer.commitTracker.tick(nowMs);
    peer.commit(6n);
    peer.commitTracker.tick(3000);
    expect(peer.storedZxids).to.deep.equal([5n, 6n]);
    peer.commit(7n);
    peer.commitTracker.onRoleEnd();
    expect(peer.storedZxids).to.deep.equal([5n, 6n, 7n]);
  });

  it("reads the stored zxid even if read-only mode is disabled", () => {
    expect(new TestPeer(false, 5n).commitTracker.committedZxid).to.equal(5n);
  });

  it("ignores a stored zxid that the data does not reach", () => {
    expect(new TestPeer(false, 6n).commitTracker.committedZxid).to.equal(0n);
  });

  it("does not store the start of an epoch if read-only mode is disabled", () => {
    const peer = new TestPeer(false);
    peer.commit(2n << 32n);
    peer.commitTracker.onEstablished(peer.server, 0);
    peer.commitTracker.tick(1000);
    expect(peer.storedZxids).to.deep.equal([]);
  });
});
