import { expect } from "chai";
import { readHistoryRecord, writeHistoryRecord } from "../../../../src/core/storage/historyFile.ts";
import { recover } from "../../../../src/core/storage/startupRecovery.ts";
import { defaultStorageOptions } from "../../../harness/defaultOptions.ts";
import { createInflater } from "../../../simulation/ensemble/syncGzip.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";
import { StorageModel } from "../../../simulation/storageModel.ts";

describe("the history file", () => {
  const dir = "/data/version-2";
  const history = {
    id: 0x1f_ffff_ffff_ffffn,
    baseZxid: 0x2_0000_0005n,
    firstEpoch: 3,
    originTimeMs: 1_700_000_000_000n,
    epochs: [
      { id: 0n, endZxid: 0x2_0000_0005n },
      { id: 0x2an, endZxid: 0x7_0000_0000n },
    ],
  };
  const record = { history, epoch: 7, isCommitted: true, sharedConfigVersion: 0x1_0000_0000n };

  async function createDisk(): Promise<SimulatedDisk> {
    const disk = new SimulatedDisk();
    // An interrupted first snapshot is the smallest data that startup accepts.
    disk.putFile(`${dir}/snapshot.0`, new Uint8Array(0));
    await writeHistoryRecord(disk, dir, record);
    return disk;
  }

  it("has the specified format", async () => {
    const disk = await createDisk();
    expect(Buffer.from(disk.getFile(dir, "historyId") ?? []).toString()).to.equal(
      "id=0x1fffffffffffff\nbaseZxid=0x200000005\nfirstEpoch=3\noriginTime=1700000000000\nepochEnd=0x200000005 0x0\nepochEnd=0x700000000 0x2a\nepoch=7\ncommitted=true\notherVoters=0x100000000\n",
    );
    expect(await readHistoryRecord(disk, dir)).to.deep.equal(record);
  });

  it("has no identity if a field is invalid", async () => {
    const disk = new SimulatedDisk();
    disk.putFile(
      `${dir}/historyId`,
      Buffer.from("id=0xg\nbaseZxid=0x0\nfirstEpoch=1\nepoch=1\notherVoters=0x0\n"),
    );
    expect(await readHistoryRecord(disk, dir)).to.include({ history: null, sharedConfigVersion: 0n });
  });

  for (const [title, soleVoterConfigVersion, code] of [
    ["stops the only voter of a static list", 0n, "MEMBER_DATA"],
    ["stops the only voter of an edited dynamic list", 0x1_0000_0000n, "MEMBER_DATA"],
    ["lets a voter start after a reconfiguration has removed the others", 0x1_0000_0009n, null],
  ] as const)
    it(title, async () => {
      const model = new StorageModel();
      const options = { ...defaultStorageOptions, canSyncFromLeader: true, soleVoterConfigVersion };
      const listener = { warn: () => undefined, onProgress: () => undefined };
      const dirs = { snapshots: dir, logs: dir };
      const result = await recover(
        await createDisk(),
        dirs,
        options,
        model,
        model,
        listener,
        createInflater,
      ).then(
        () => null,
        (error: { code: string }) => error.code,
      );
      expect(result).to.equal(code);
    });
});
