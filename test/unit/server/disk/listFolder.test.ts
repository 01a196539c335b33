import { expect } from "chai";
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { listFolder, type FolderCalls } from "../../../../src/server/disk/listFolder.ts";
import { diskError } from "../../../simulation/simulatedDisk.ts";
import { skipUnless } from "../../../support/platform.ts";

const rejection = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "listed",
    (error: Error) => error.message,
  );

describe("listFolder", () => {
  let folder = "";
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-list-"));
    writeFileSync(join(folder, "snapshot.0"), "12345");
    writeFileSync(join(folder, "log.1"), "123");
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Wraps Node's file system calls so that `stat` of log.1 fails the given number of times. */
  function failing(code: string, times: number, then = (): void => undefined): FolderCalls {
    let left = times;
    return {
      readdir,
      stat: (path) => {
        if (basename(path) !== "log.1" || left === 0) return stat(path);
        left--;
        then();
        return Promise.reject(diskError(code, path));
      },
    };
  }

  for (const code of ["EIO", "ESTALE", "EACCES", "ENOMEM", "EMFILE"])
    it(`does not treat a log as missing if stat fails with ${code}`, async () => {
      const said = await rejection(listFolder(folder, failing(code, 1)));
      expect(said).to.include(`${join(folder, "log.1")} cannot be looked at: ${code}`);
    });

  it("retries a listed log that stat cannot find, and fails instead of treating it as missing", async () => {
    const said = await rejection(listFolder(folder, failing("ENOENT", 2)));
    expect(said).to.include(`${join(folder, "log.1")} is listed in its folder but does not exist`);
    const names = (await listFolder(folder, failing("ENOENT", 1)))?.map(({ name }) => name);
    expect(names?.sort()).to.deep.equal(["log.1", "snapshot.0"]);
  });

  it("omits a file that was deleted after the directory was read", async () => {
    const calls = failing("ENOENT", 1, () => rmSync(join(folder, "log.1")));
    expect(await listFolder(folder, calls)).to.deep.equal([{ name: "snapshot.0", size: 5 }]);
  });

  it("reports a symlink to an unmounted disk and a symlink to itself", async function () {
    skipUnless(this, "symlinks");
    renameSync(join(folder, "log.1"), join(folder, "kept"));
    symlinkSync(join(folder, "off/log.1"), join(folder, "log.1"));
    expect(await rejection(listFolder(folder))).to.match(/log\.1 is listed in its folder.*mount or restore/);
    rmSync(join(folder, "log.1"));
    symlinkSync("log.1", join(folder, "log.1"));
    expect(await rejection(listFolder(folder))).to.match(/log\.1 cannot be looked at: ELOOP/);
  });

  it("ignores broken files that are not data files", async function () {
    skipUnless(this, "symlinks");
    symlinkSync(join(folder, "nowhere"), join(folder, "newest.backup"));
    expect(await listFolder(folder)).to.have.lengthOf(2);
  });
});
