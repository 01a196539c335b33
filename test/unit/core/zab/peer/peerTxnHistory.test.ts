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

  function createHistory(): { history: PeerHistory; data: PeerData; calls: string[] } {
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
      get: (_, name) => (zxid: bigint) => void calls.push(`${String(name)} ${zxid}`),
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
});
