import { constants, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { clockFindings } from "../../../src/cli/doctor/clockFindings.ts";
import { placeOfFolder } from "../../../src/cli/doctor/dataPlace.ts";
import { ownerFindings, type RightsLook } from "../../../src/cli/doctor/ownerFindings.ts";
import { surveyLogs } from "../../../src/cli/doctor/surveyLogs.ts";
import { volumeFindings } from "../../../src/cli/doctor/volumeFindings.ts";
import { withProgress } from "../../../src/cli/transfer/progressLine.ts";
import { adler32 } from "../../../protocol/checksums.ts";
import { withCopy } from "../../support/goldenDisk.ts";
import { only } from "./examine.ts";
import { skipUnless } from "../../support/platform.ts";

const place = placeOfFolder("/data", undefined);
const hourMs = 3_600_000;

describe("the doctor's environment check", () => {
  it("reports files that the directory's owner cannot use, as after running as root", async function () {
    skipUnless(this, "fileModes");
    const names = ["log.1", "log.5", "snapshot.0", "notes.txt"];
    const rootHas = (...paths: string[]): RightsLook => ({
      stat: async (path) =>
        paths.includes(path) ? { uid: 0, gid: 0, mode: 0o644 } : { uid: 100, gid: 100, mode: 0o640 },
      may: async () => true,
    });
    const findings = (look: RightsLook) => ownerFindings(place, async () => names, look);
    // Older logs are only read, and this one is world-readable.
    expect(await findings(rootHas("/data/version-2/log.1", "/data/version-2/notes.txt"))).to.deep.equal([]);
    const finding = only(await findings(rootHas("/data/version-2/log.5")), "owner");
    expect(finding.cause).to.match(/^\/data\/version-2\/log\.5 is closed to user 100/);
    expect(finding.next).to.equal("sudo chown -R 100:100 /data/version-2");
    const closed: RightsLook = { ...rootHas(), may: async (_path, mode) => (mode & constants.W_OK) === 0 };
    expect(only(await findings(closed), "owner").cause).to.contain("closed to this user");
  });

  it("compares free space and inodes with what the next log and snapshot need", async function () {
    skipUnless(this, "posix");
    const entries = [1, 2, 3, 4].map((zxid) => ({ name: `snapshot.${zxid}`, size: 10_000_000 }));
    const room = (bytes: number, files: number) =>
      volumeFindings(place, entries, entries, async () => ({ bytes, files }));
    expect(await room(1e9, Infinity)).to.deep.equal([]);
    const full = only(await room(50_000_000, Infinity), "volume");
    expect(full.cause).to.contain("has 50.0 MB left, and the next log and snapshot need 77.1 MB");
    expect(full.next).to.equal("zabra purge /data -n 3");
    expect(only(await room(1e9, 2), "volume").cause).to.contain("inodes");
    const small = [1, 2, 3, 4].map((zxid) => ({ name: `snapshot.${zxid}`, size: 1000 }));
    const others = await volumeFindings(place, small, small, async () => ({ bytes: 0, files: Infinity }));
    expect(only(others, "volume").next).to.match(
      /^other files fill it: .* sudo du -xh .* \| sort -h \| tail$/,
    );
  });

  it("detects clock jumps", async () => {
    await withCopy("all_txns/data", async (folder) => {
      const path = join(folder, "version-2", "log.1");
      const look = () => withProgress("", () => surveyLogs(placeOfFolder(folder, undefined)));
      const [{ lastTimeMs }] = await look();
      const nowMs = lastTimeMs + hourMs;
      expect(clockFindings(await look(), nowMs)).to.deep.equal([]);
      expect(only(clockFindings(await look(), lastTimeMs - hourMs), "clock")).to.include({ weight: "todo" });

      utimesSync(path, lastTimeMs / 1000 - 3600, lastTimeMs / 1000 - 3600);
      expect(only(clockFindings(await look(), nowMs), "clock").cause).to.contain("was written at");

      writeFileSync(path, laterBy(readFileSync(path), 2 * hourMs));
      expect(only(clockFindings(await look(), nowMs), "clock").cause).to.contain("at transaction 0x2 in");
    });
  });
});

/** Moves the timestamp of the log's first transaction forward by `ms`. */
function laterBy(log: Buffer, ms: number): Buffer {
  const [head, timeAt] = [16, 28 + 20];
  log.writeBigInt64BE(log.readBigInt64BE(timeAt) + BigInt(ms), timeAt);
  log.writeUInt32BE(adler32(log, head + 12, head + 12 + log.readInt32BE(head + 8)), head + 4);
  return log;
}
