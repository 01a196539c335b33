import { constants, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { adler32 } from "../../../protocol/checksums.ts";
import { getLocationFromPath } from "../../../src/cli/doctor/dataLocation.ts";
import { checkOwnership, type PermissionChecker } from "../../../src/cli/doctor/directoryChecks.ts";
import { checkDiskSpace } from "../../../src/cli/doctor/diskSpaceChecks.ts";
import { checkClocks, summarizeLogs } from "../../../src/cli/doctor/txnLogChecks.ts";
import { withProgress } from "../../../src/cli/terminal/progress.ts";
import { withGoldenCopy } from "../../harness/goldenDisk.ts";
import { skipUnless } from "../../harness/platform.ts";
import { getSingleFinding } from "./testHelpers.ts";

const dataLocation = getLocationFromPath("/data", undefined);
const hourMs = 3_600_000;

describe("the environment check in zabra doctor", () => {
  it("reports root-owned files that the data directory's owner cannot access", async function () {
    skipUnless(this, "fileModes");
    const fileNames = ["log.1", "log.5", "snapshot.0", "notes.txt"];
    const mockRootOwned = (...paths: string[]): PermissionChecker => ({
      stat: async (path) =>
        paths.includes(path) ? { uid: 0, gid: 0, mode: 0o644 } : { uid: 100, gid: 100, mode: 0o640 },
      canAccess: async () => true,
    });
    const getOwnerFindings = (permissions: PermissionChecker) =>
      checkOwnership(dataLocation, async () => fileNames, permissions);
    // Neither file is reported: the server needs only read access to log.1, which is an older log, and
    // ignores notes.txt.
    expect(
      await getOwnerFindings(mockRootOwned("/data/version-2/log.1", "/data/version-2/notes.txt")),
    ).to.deep.equal([]);
    const finding = getSingleFinding(await getOwnerFindings(mockRootOwned("/data/version-2/log.5")), "owner");
    expect(finding.cause).to.match(/^\/data\/version-2\/log\.5 is not accessible to user 100/);
    expect(finding.next).to.equal("sudo chown -R 100:100 /data/version-2");
    const readOnlyPermissions: PermissionChecker = {
      ...mockRootOwned(),
      canAccess: async (_path, mode) => (mode & constants.W_OK) === 0,
    };
    expect(getSingleFinding(await getOwnerFindings(readOnlyPermissions), "owner").cause).to.contain(
      "not accessible to the current user",
    );
  });

  it("reports a volume with too little space or too few inodes for new files", async function () {
    skipUnless(this, "posix");
    const snapshotEntries = [1, 2, 3, 4].map((zxid) => ({ name: `snapshot.${zxid}`, size: 10_000_000 }));
    const checkVolume = (bytes: number, inodes: number) =>
      checkDiskSpace(dataLocation, snapshotEntries, snapshotEntries, async () => ({ bytes, inodes }));
    expect(await checkVolume(1e9, Infinity)).to.deep.equal([]);
    const diskFullFinding = getSingleFinding(await checkVolume(50_000_000, Infinity), "volume");
    expect(diskFullFinding.cause).to.contain("has 50.0 MB free, but the next log and snapshot need 77.1 MB");
    expect(diskFullFinding.next).to.equal("zabra purge /data -n 3");
    expect(getSingleFinding(await checkVolume(1e9, 2), "volume").cause).to.contain("inodes");
    const smallSnapshots = [1, 2, 3, 4].map((zxid) => ({ name: `snapshot.${zxid}`, size: 1000 }));
    const otherUsageFindings = await checkDiskSpace(
      dataLocation,
      smallSnapshots,
      smallSnapshots,
      async () => ({ bytes: 0, inodes: Infinity }),
    );
    expect(getSingleFinding(otherUsageFindings, "volume").next).to.match(
      /^other files are using the space; .* sudo du -xh .* \| sort -h \| tail$/,
    );
  });

  it("detects clock jumps from transaction timestamps and file modification times", async () => {
    await withGoldenCopy("all_txns/data", async (dataDir) => {
      const path = join(dataDir, "version-2", "log.1");
      const scanLogs = () => withProgress("", () => summarizeLogs(getLocationFromPath(dataDir, undefined)));
      const [{ lastTimeMs }] = await scanLogs();
      const nowMs = lastTimeMs + hourMs;
      expect(checkClocks(await scanLogs(), nowMs)).to.deep.equal([]);
      expect(getSingleFinding(checkClocks(await scanLogs(), lastTimeMs - hourMs), "clock")).to.include({
        weight: "todo",
      });

      utimesSync(path, lastTimeMs / 1000 - 3600, lastTimeMs / 1000 - 3600);
      expect(getSingleFinding(checkClocks(await scanLogs(), nowMs), "clock").cause).to.contain(
        "was modified at",
      );

      writeFileSync(path, shiftFirstTimestamp(readFileSync(path), 2 * hourMs));
      expect(getSingleFinding(checkClocks(await scanLogs(), nowMs), "clock").cause).to.contain(
        "at transaction 0x2 in",
      );
    });
  });
});

/** Moves the timestamp of the log's first transaction forward by `shiftMs`. */
function shiftFirstTimestamp(logBytes: Buffer, shiftMs: number): Buffer {
  const [recordOffset, timeOffset] = [16, 28 + 20];
  logBytes.writeBigInt64BE(logBytes.readBigInt64BE(timeOffset) + BigInt(shiftMs), timeOffset);
  logBytes.writeUInt32BE(
    adler32(logBytes, recordOffset + 12, recordOffset + 12 + logBytes.readInt32BE(recordOffset + 8)),
    recordOffset + 4,
  );
  return logBytes;
}
