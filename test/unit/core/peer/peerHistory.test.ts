import { expect } from "chai";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { StoredConfigs } from "../../../../src/core/peer/storedConfigs.ts";
import { PeerData } from "../../../../src/core/peer/peerData.ts";
import type { PeerPorts } from "../../../../src/core/peer/peerPorts.ts";
import { PeerHistory } from "../../../../src/core/peer/peerHistory.ts";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { TreeLoader } from "../../../../src/core/server/upkeep/treeLoader.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { writeTxnOp } from "../../../../src/core/writes/txnOp.ts";
import { CommittedLog } from "../../../../src/core/storage/committedLog.ts";

/** Returns a setData transaction on the root znode, encoded as a leader sends it. */
function setRoot(zxid: bigint): Uint8Array {
  const out = new JuteWriter(256);
  out.writeLong(1n);
  out.writeInt(0);
  out.writeLong(zxid);
  out.writeLong(0n);
  out.writeInt(OpCode.setData);
  const record = { path: "/", data: Buffer.from(`at ${zxid}`), version: Number(zxid) };
  writeTxnOp(out, { type: OpCode.setData, record });
  return out.copy();
}

describe("PeerHistory", () => {
  const config = QuorumConfig.fromText("server.1=a:1:2\nserver.2=b:1:2");
  const none = { saveProposed: () => undefined, saveCommitted: () => undefined };

  function createHistory(): { history: PeerHistory; data: PeerData; did: string[] } {
    const tree = new DataTree({
      digestEnabled: false,
      extendedTypesEnabled: false,
      emulate353TTLNodes: false,
    });
    const timeouts = new Map<bigint, number>();
    const loader = new TreeLoader(tree, timeouts, false, 1 << 20, () => undefined);
    const data = new PeerData(tree, timeouts, new CommittedLog(), loader, { accepted: 1, current: 1 }, 0n);
    const did: string[] = [];
    // A stub disk that only records its calls.
    const disk = new Proxy({} as PeerPorts["disk"], {
      get: (_, name) => (zxid: bigint) => void did.push(`${String(name)} ${zxid}`),
    });
    const ports = { disk, master: { beginSnapshot: () => null } } as PeerPorts;
    const clock = { monotonicMs: 0, wallMs: 0 };
    const history = new PeerHistory(
      data,
      new StoredConfigs(1n, config, null, true, false, none),
      ports,
      clock,
    );
    return { history, data, did };
  }

  for (const change of ["truncate", "receiveSnapshot"] as const)
    it(`clears the served configuration as soon as ${change} begins`, () => {
      const { history } = createHistory();
      history.servedConfigVersion = 5n;
      history[change](0n, () => expect.fail("the synchronization was interrupted"));
      expect(history.servedConfigVersion).to.equal(null);
    });

  it("applies transactions from a synchronization once they are on disk, even if the role has ended", () => {
    const { history, data, did } = createHistory();
    const committed = [1n, 2n].map((zxid) => ({ zxid, data: setRoot(zxid) }));
    history.logAndApply(committed, () => did.push("done"));
    // The role ends here, and the next election also waits for these transactions to be logged.
    history.whenAllLogged(() => did.push(`next election at ${data.lastZxid}`));
    history.logged(1n);
    expect([data.lastZxid, did]).to.deep.equal([0n, ["append 1", "append 2"]]);
    history.logged(2n);
    expect(did.slice(2)).to.deep.equal(["done", "next election at 2"]);
  });
});
