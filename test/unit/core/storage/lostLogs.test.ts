import { expect } from "chai";
import { readWholeEpochs, writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import { findMemberFiles } from "../../../../src/core/storage/lostLogs.ts";
import { replaceText } from "../../../../src/core/storage/replaceFile.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const snapshots = "/data/version-2";
const original = "/volume/version-2";
const replacement = "/unmounted/version-2";

describe("the currentEpoch of a member whose log directory was missing", () => {
  let disk: SimulatedDisk;

  /** Starts with this log directory, and returns currentEpoch. */
  async function start(logs: string): Promise<number | undefined> {
    await findMemberFiles(disk, { snapshots, logs }, true);
    return (await readWholeEpochs(disk, snapshots))?.current;
  }

  beforeEach(async () => {
    disk = new SimulatedDisk();
    for (const directory of [snapshots, original]) await disk.makeDirectory(directory);
    for (const kind of ["accepted", "current"] as const) await writeEpoch(disk, snapshots, kind, 3);
    await replaceText(disk, snapshots, "snapshot.0", "x");
    await replaceText(disk, original, "log.1", "x");
    expect(await start(replacement)).to.equal(0);
  });

  it("is restored when the logs return", async () => {
    expect([await start(replacement), await start(original), await start(original)]).to.deep.equal([0, 3, 3]);
  });

  it("stays 0 after an interrupted synchronization, even in a second replacement", async () => {
    const second = "/second/version-2";
    expect(await start(second)).to.equal(0);
    for (const logs of [replacement, second]) {
      await replaceText(disk, logs, "log.1", "x");
      expect(await start(logs)).to.equal(0);
    }
  });

  it("is kept after a completed synchronization, which leaves no files behind", async () => {
    await writeEpoch(disk, snapshots, "current", 3);
    expect([await start(replacement), await start(replacement)]).to.deep.equal([3, 3]);
    expect(await disk.list(replacement)).to.deep.equal([]);
  });

  it("is reset again if stale logs return after a completed synchronization", async () => {
    await writeEpoch(disk, snapshots, "current", 3);
    expect([await start(original), await start(original)]).to.deep.equal([0, 0]);
  });
});
