import { expect } from "chai";
import { forgiveFolderSync, syncFolder, syncFolderNow } from "../../../src/node/folderSync.ts";
import { diskError } from "../../simulation/simulatedDisk.ts";
import { skipUnless } from "../../support/platform.ts";

describe("directory fsync", () => {
  it("is skipped with one warning if the file system does not support it", async function () {
    // The kernel returns EINVAL for an fsync of a directory in /proc.
    skipUnless(this, "linux");
    const said: string[] = [];
    await syncFolder("/proc/self");
    await syncFolder("/proc/self", (message) => said.push(message));
    await syncFolder("/proc/self", (message) => said.push(message));
    syncFolderNow("/proc/self", (message) => said.push(message));
    expect(said).to.have.lengthOf(1);
    expect(said[0]).to.include("the file system of /proc/self cannot sync folders (EINVAL)");
  });

  const forgiven: [code: string, platform: string, isForgiven: boolean][] = [
    ["EINVAL", "linux", true],
    ["EBADF", "linux", true],
    ["ENOTSUP", "linux", true],
    ["EOPNOTSUPP", "darwin", true],
    ["ENOSYS", "linux", true],
    ["EPERM", "win32", true],
    ["EPERM", "linux", false],
    ["EIO", "linux", false],
    ["ENOSPC", "linux", false],
    ["EDQUOT", "linux", false],
  ];
  for (const [code, platform, isForgiven] of forgiven)
    it(`${isForgiven ? "continues after" : "fails with"} ${code} on ${platform}`, () => {
      const said: string[] = [];
      const folder = `/${platform}/${code}`;
      const sync = (): void =>
        forgiveFolderSync(folder, diskError(code, folder), (message) => said.push(message), platform);
      if (isForgiven) sync();
      else expect(sync).to.throw(code);
      expect(said).to.have.lengthOf(isForgiven && platform !== "win32" ? 1 : 0);
    });
});
