import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { txnDigestVersion } from "../../../protocol/records/txn.ts";
import { encodeTxn } from "../../../protocol/records/txnCodec.ts";
import { loadDataDir } from "../../../src/cli/storedData/dataDirLoader.ts";
import { StateLoader } from "../../../src/cli/storedData/snapshotLoader.ts";
import { LogWriter } from "../../../src/core/storage/logWriter.ts";
import { startServer } from "../../../src/index.ts";
import { nodeFileSystem } from "../../../src/server/disk/nodeFileSystem.ts";
import { appendTxn } from "../../harness/appendTxn.ts";

describe("loading a log without a snapshot", () => {
  let directory: string;
  beforeEach(() => (directory = mkdtempSync(join(tmpdir(), "zabra-gaps-"))));
  afterEach(() => rmSync(directory, { recursive: true }));

  async function writeLog(baseZxid: bigint, zxids: bigint[], treeDigest: bigint | null): Promise<void> {
    const options = { directory, preAllocBytes: 0, forceSync: false, sizeLimitBytes: 0 };
    const writer = new LogWriter(nodeFileSystem, options, { onSynced: () => {}, onFatal: () => {} });
    writer.baseZxid = baseZxid;
    const digest = treeDigest === null ? null : { version: txnDigestVersion, treeDigest };
    for (const zxid of zxids) {
      const type = OpCode.createSession;
      const header = { clientId: zxid, cxid: 0, zxid, time: 1n, type };
      appendTxn(writer, zxid, encodeTxn({ header, op: { type, record: { timeOut: 4000 } }, digest }));
    }
    await writer.close();
  }

  const load = (zxid?: bigint): Promise<bigint | string> =>
    loadDataDir({ snapshots: directory, logs: directory }, zxid === undefined ? undefined : { zxid }).then(
      (state) => state.zxid,
      String,
    );

  it("accepts a log that follows the start of an epoch if the digest shows an empty tree", async () => {
    const loader = new StateLoader();
    loader.reset();
    loader.finishSnapshot(0n);
    await writeLog(0x100000000n, [0x100000001n], loader.tree.getDigest());
    expect(await load()).to.equal(0x100000001n);
    // An older snapshot shows that a newer one, which may have held sessions, is missing.
    const dataDir = join(directory, "empty");
    await (await startServer({ port: 0, dataDir })).stop();
    copyFileSync(join(dataDir, "version-2", "snapshot.0"), join(directory, "snapshot.0"));
    expect(await load()).to.include("are missing");
  });

  for (const [title, digest] of [
    ["shows missing znodes", 7n],
    ["is absent", null],
  ] as const)
    it(`rejects a log that follows the start of an epoch if the digest ${title}`, async () => {
      await writeLog(0x100000000n, [0x100000001n, 0x100000002n], digest);
      for (const zxid of [undefined, 0x100000001n]) expect(await load(zxid)).to.include("are missing");
    });

  it("loads the state before a jump, and refers to another member for a state inside it", async () => {
    await writeLog(0n, [1n, 2n, 9n], null);
    expect(await load(2n)).to.equal(2n);
    expect(await load(5n)).to.include("Choose a zxid outside the gap");
  });
});
