import { expect } from "chai";
import { writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import {
  formatFinalSnapshotName,
  readShutdown,
  recordShutdown,
} from "../../../../src/core/storage/finalSnapshot.ts";
import { findDataFiles } from "../../../../src/core/storage/findDataFiles.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const dirs = { snapshots: "/data/version-2", logs: "/logs/version-2" };
const shutdownZxid = 7n;

describe("the final snapshot of a member whose log directory was replaced", () => {
  for (const [title, initializePath, shouldLoadSnapshot] of [
    ["is loaded", null, true],
    ["is not loaded with the initialize file in dataDir", "/data/initialize", false],
    ["is not loaded with the initialize file in dataLogDir", "/logs/initialize", false],
  ] as const)
    it(title, async () => {
      const disk = new SimulatedDisk();
      disk.putFile(`${dirs.snapshots}/snapshot.0`, Uint8Array.of(1));
      await writeEpoch(disk, dirs.snapshots, "current", 3);
      await recordShutdown(disk, dirs.snapshots, shutdownZxid);
      const name = formatFinalSnapshotName(await findDataFiles(disk, dirs, true), shutdownZxid);
      disk.putFile(`${dirs.snapshots}/${name}`, Uint8Array.of(1));
      if (initializePath !== null) disk.putFile(initializePath, new Uint8Array(0));

      const files = { ...(await findDataFiles(disk, dirs, true)), hasUnexpectedId: true, hasLostLogs: true };
      expect(await readShutdown(disk, dirs, files, 1024)).to.deep.equal({
        zxid: shutdownZxid,
        snapshot: { name, zxid: shutdownZxid, compression: "none" },
        shouldLoadSnapshot,
      });
    });
});
