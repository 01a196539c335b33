import { expect } from "chai";
import { writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import { formatFinalSnapshotName, recordShutdown } from "../../../../src/core/storage/finalSnapshot.ts";
import { findDataFiles } from "../../../../src/core/storage/findDataFiles.ts";
import { LogDirectory } from "../../../../src/core/storage/logDirectoryId.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const dirs = { snapshots: "/data/version-2", logs: "/logs/version-2" };
const shutdownZxid = 7n;

describe("the final snapshot of a member whose log directory was replaced", () => {
  for (const [title, initializePath, finalSnapshot] of [
    ["is loaded", null, "load"],
    ["is not loaded with the initialize file in dataDir", "/data/initialize", "skip"],
    ["is not loaded with the initialize file in dataLogDir", "/logs/initialize", "skip"],
  ] as const)
    it(title, async () => {
      const disk = new SimulatedDisk();
      disk.putFile(`${dirs.snapshots}/snapshot.0`, Uint8Array.of(1));
      disk.putFile(`${dirs.snapshots}/expectedDirectoryId`, Buffer.from("A"));
      await writeEpoch(disk, dirs.snapshots, "current", 3);
      await recordShutdown(disk, dirs.snapshots, shutdownZxid);
      const name = formatFinalSnapshotName(await findDataFiles(disk, dirs, true), shutdownZxid);
      disk.putFile(`${dirs.snapshots}/${name}`, Uint8Array.of(1));
      if (initializePath !== null) disk.putFile(initializePath, new Uint8Array(0));

      const logDirectory = new LogDirectory(disk, dirs, () => 0);
      expect(await logDirectory.findShutdown(await logDirectory.findFiles(true, true), 1024)).to.deep.equal({
        zxid: shutdownZxid,
        snapshot: { name, zxid: shutdownZxid, compression: "none" },
      });
      expect(logDirectory.verdict).to.include({ finalSnapshot });
    });
});
