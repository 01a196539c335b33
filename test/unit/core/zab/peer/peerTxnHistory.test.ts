import { expect } from "chai";
import { JuteWriter } from "../../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { TreeLoader } from "../../../../../src/core/requests/maintenance/treeAndSessionRecovery.ts";
import { writeTxnOp } from "../../../../../src/core/requests/writes/txnOp.ts";
import { CommittedLog } from "../../../../../src/core/storage/committedLog.ts";
import { DataTree } from "../../../../../src/core/tree/dataTree.ts";
import { ConfigStore } from "../../../../../src/core/zab/peer/configStore.ts";
import { PeerData } from "../../../../../src/core/zab/peer/peerData.ts";
import type { PeerIo } from "../../../../../src/core/zab/peer/peerIo.ts";
import { PeerHistory } from "../../../../../src/core/zab/peer/peerTxnHistory.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { ZabraError } from "../../../../../src/util/zabraError.ts";

/** Returns a setData transaction on the root znode, encoded as a leader sends it. */
function encodeSetRootTxn(zxid: bigint): Uint8Array {
  const writer = new JuteWriter(256);
  writer.writeLong(1n);
  writer.writeInt(0);
  writer.writeLong(zxid);
  writer.writeLong(0n);
  writer.writeInt(OpCode.setData);
  const record = { path: "/", data: Buffer.from(`at ${zxid}`), version: Number(zxid) };
  writeTxnOp(writer, { type: OpCode.setData, record });
  return writer.copy();
}

describe("PeerHistory", () => {
  const config = QuorumConfig.fromText("server.1=a:1:2\nserver.2=b:1:2");
  const noopStore = { saveProposed: () => undefined, saveCommitted: () => undefined };

  function createHistory(diskOverrides: object = {}): {
    history: PeerHistory;
    data: PeerData;
    calls: string[];
  } {
    const tree = new DataTree({
      digestEnabled: false,
      extendedTypesEnabled: false,
      emulate353TTLNodes: false,
    });
    const timeouts = new Map<bigint, number>();
    const loader = new TreeLoader(tree, timeouts, false, 1 << 20, () => undefined);
    const data = new PeerData(tree, timeouts, new CommittedLog(), loader, { accepted: 1, current: 1 }, 0n);
    const calls: string[] = [];
    // A stub disk that only records its calls.
    const disk = new Proxy({} as PeerIo["disk"], {
      get: (_, name) =>
        Reflect.get(diskOverrides, name) ?? ((zxid: bigint) => void calls.push(`${String(name)} ${zxid}`)),
    });
    const io = { disk, master: { beginSnapshot: () => null } } as PeerIo;
    const clock = { monotonicMs: 0, wallMs: 0 };
    const history = new PeerHistory(
      data,
      new ConfigStore(1n, config, null, true, false, noopStore),
      io,
      clock,
    );
    return { history, data, calls };
  }

  for (const method of ["truncate", "receiveSnapshot"] as const)
    it(`clears servedConfigVersion as soon as ${method}() begins`, () => {
      const { history } = createHistory();
      history.servedConfigVersion = 5n;
      history[method](0n, () => expect.fail("the synchronization was interrupted"));
      expect(history.servedConfigVersion).to.equal(null);
    });

  describe("with the applied transactions 1 and 2, and the deferred transactions 3 and 4", () => {
    const createTxns = (...zxids: bigint[]) => zxids.map((zxid) => ({ zxid, data: encodeSetRootTxn(zxid) }));

    function setUp(diskOverrides: object = {}) {
      const fixture = createHistory(diskOverrides);
      for (const txn of createTxns(1n, 2n)) fixture.data.apply(txn);
      fixture.history.deferTxns(createTxns(3n, 4n));
      return fixture;
    }

    for (const isTruncated of [true, false])
      it(`applies ${isTruncated ? "the rest" : "nothing"} if a truncation of the log ${isTruncated ? "succeeds" : "fails"}`, () => {
        const { history, data } = setUp({
          truncateLog: (_: bigint, done: (result: boolean) => void) => done(isTruncated),
        });
        history.truncate(3n, () => undefined);
        expect([data.loader.lastZxid, data.lastZxid, history.lastLoggedZxid]).to.deep.equal(
          isTruncated ? [3n, 3n, 3n] : [2n, 2n, 4n],
        );
      });

    it("loads the tree again to remove an applied transaction", () => {
      const { history, calls } = setUp();
      history.truncate(1n, () => undefined);
      expect(calls).to.deep.equal(["truncate 1"]);
    });

    it("keeps the deferred transactions if that fails, unless the data turns out to be corrupt", () => {
      for (const isCorrupt of [false, true]) {
        const { history, data } = setUp({
          truncate: (_: bigint, done: (result: boolean) => void) => {
            if (isCorrupt) data.discard(new ZabraError("corrupt", "repair it"));
            done(false);
          },
        });
        history.truncate(1n, () => undefined);
        expect(history.lastLoggedZxid).to.equal(isCorrupt ? -1n : 4n);
      }
    });
  });

  it("copies its data for an unknown history only if it truncates applied transactions", () => {
    for (const [zxid, expectedCalls] of [
      [1n, ["copyCurrentData 2", "truncate 1"]],
      [2n, ["truncate 2"]],
    ] as const) {
      const { history, data, calls } = createHistory();
      Object.defineProperty(data.tree, "hasClientData", { value: true });
      data.lastZxid = 2n;
      history.admitLeader(null, 2);
      history.truncate(zxid, () => undefined);
      expect(calls).to.deep.equal(expectedCalls);
    }
  });

  it("does not defer transactions that a restore has passed", () => {
    const { history, data } = createHistory();
    data.lastZxid = 9n;
    history.deferTxns([{ zxid: 6n, data: encodeSetRootTxn(6n) }]);
    expect(history.lastLoggedZxid).to.equal(9n);
  });

  it("applies synchronized transactions once they are logged, even if the leader is lost meanwhile", () => {
    const { history, data, calls } = createHistory();
    const committedTxns = [1n, 2n].map((zxid) => ({ zxid, data: encodeSetRootTxn(zxid) }));
    history.logAndApply(committedTxns, () => calls.push("done"));
    // Simulate losing the leader at this point. The next election waits until the transactions are logged.
    history.whenAllLogged(() => calls.push(`next election at ${data.lastZxid}`));
    history.onLogged(1n);
    expect([data.lastZxid, calls]).to.deep.equal([0n, ["append 1", "append 2"]]);
    history.onLogged(2n);
    expect(calls.slice(2)).to.deep.equal(["done", "next election at 2"]);
  });

  it("does not take an epoch that ZooKeeper has synchronized for a reused one", () => {
    const { history, data } = createHistory();
    const identity = { id: 7n, baseZxid: 0n, firstEpoch: 1, originTimeMs: 0n, epochs: [] };
    data.historyRecord = { history: identity, epoch: 1, isCommitted: true, sharedConfigVersion: 0n };
    const leaderIdentity = { ...identity, epochs: [{ id: 2n, endZxid: 0x2_0000_0000n }] };
    history.admitLeader(leaderIdentity, 2);
    history.guard.prepareRecord("accepted", 2);
    data.epochs.current = 2;
    data.lastZxid = 0x2_0000_0001n;
    expect(history.admitLeader(leaderIdentity, 2)).to.equal("sync");
    // A second write of the record would slow down every election.
    expect(history.guard.prepareRecord("current", 2)).to.equal(null);
    const epochs = [{ id: 3n, endZxid: 0x2_0000_0000n }];
    expect(history.admitLeader({ ...identity, epochs }, 2)).to.equal("snapshot");
  });
});
