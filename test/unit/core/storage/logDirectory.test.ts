import { expect } from "chai";
import { loadEpochs, writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import { LogDirectory } from "../../../../src/core/storage/logDirectory.ts";
import { replaceText } from "../../../../src/core/storage/replaceFile.ts";
import { SeededRandom } from "../../../simulation/random.ts";
import { diskError, SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const snapshots = "/data/version-2";
const original = "/volume/version-2";
const replacement = "/unmounted/version-2";

describe("the currentEpoch that a member votes with", () => {
  const random = new SeededRandom(1);
  let disk: SimulatedDisk;
  let directory: LogDirectory;

  /** Starts the member once with each log directory and returns the epoch from each start. */
  async function start(...directories: string[]): Promise<number[]> {
    const epochs: number[] = [];
    for (const logs of directories) {
      directory = new LogDirectory(disk, { snapshots, logs }, () => random.next());
      const { hasLostLogs } = await directory.findFiles(true);
      epochs.push(hasLostLogs === true ? 0 : (await loadEpochs(disk, snapshots, 0n)).current);
    }
    return epochs;
  }

  async function createDataOfApache(): Promise<void> {
    disk = new SimulatedDisk();
    for (const path of [snapshots, original]) await disk.makeDirectory(path);
    for (const kind of ["accepted", "current"] as const) await writeEpoch(disk, snapshots, kind, 3);
    await replaceText(disk, snapshots, "snapshot.0", "x");
    await replaceText(disk, original, "log.1", "x");
  }

  beforeEach(createDataOfApache);

  it("is 0 while the log directory of data written by ZooKeeper is missing", async () => {
    expect(await start(replacement, replacement, original, original)).to.deep.equal([0, 0, 3, 3]);
  });

  it("needs no extra files if logs and snapshots share a directory", async () => {
    expect(await start(snapshots)).to.deep.equal([3]);
    expect([...disk.contents(snapshots).keys()]).to.have.members([
      "acceptedEpoch",
      "currentEpoch",
      "snapshot.0",
    ]);
  });

  it("is preserved if the first start fails at any file operation", async () => {
    for (let count = 0, hasFailed = true; hasFailed; count++) {
      await createDataOfApache();
      let left = count;
      disk.fault = ({ path }) => (left-- <= 0 ? diskError("EIO", path) : null);
      hasFailed = await start(original).then(
        () => false,
        () => true,
      );
      disk = disk.crash(random);
      expect(await start(original, replacement)).to.deep.equal([3, 0]);
    }
  });

  describe("after the first start", () => {
    beforeEach(() => start(original));

    it("is 0 with an empty log directory that already exists", async () => {
      await disk.makeDirectory(replacement);
      expect(await start(replacement, replacement, original)).to.deep.equal([0, 0, 3]);
    });

    it("is 0 if dataLogDir is removed from the configuration without moving the logs", async () => {
      expect(await start(snapshots, original)).to.deep.equal([0, 3]);
    });

    it("is 0 with logs that have no directory ID, until the operator confirms them", async () => {
      disk.put(`${replacement}/log.1`, Uint8Array.of(1));
      expect(await start(replacement)).to.deep.equal([0]);
      disk.erase(`${snapshots}/expectedDirectoryId`);
      expect(await start(replacement)).to.deep.equal([3]);
    });

    it("is preserved if all files in the log directory are moved to the snapshot directory", async () => {
      for (const name of ["log.1", "directoryId"])
        await disk.rename(`${original}/${name}`, `${snapshots}/${name}`);
      expect(await start(snapshots, snapshots)).to.deep.equal([3, 3]);
    });

    it("is 0 after the old volume is remounted while the server is running", async () => {
      const mount = disk.unmount(original);
      await start(original);
      await directory.accept();
      mount(disk);
      expect(await directory.accept().catch((error: unknown) => error)).to.include({ code: "LOST_FOLDER" });
      expect(await start(original)).to.deep.equal([0]);
    });

    it("stays 0 after an interrupted synchronization", async () => {
      await start(replacement);
      await replaceText(disk, replacement, "log.1", "x");
      expect(await start(replacement)).to.deep.equal([0]);
    });

    it("is valid again after a synchronization, but not with the old volume", async () => {
      await start(replacement);
      await directory.accept();
      expect(await start(replacement, replacement, original, original)).to.deep.equal([3, 3, 0, 0]);
    });
  });
});
