import { existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { beginFolder, removeUnfinished } from "../../../src/cli/backup/unfinished.ts";
import { skipUnless } from "../../support/platform.ts";

describe("a directory left by a killed backup", () => {
  let parent = "";
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "zabra-unfinished-"));
  });
  afterEach(() => rmSync(parent, { recursive: true, force: true }));

  function leave(name: string, hoursAgo: number): string {
    const folder = join(parent, `.unfinished-${name}`);
    mkdirSync(join(folder, "version-2"), { recursive: true });
    writeFileSync(join(folder, "version-2", "part"), "half");
    const seconds = Date.now() / 1000 - hoursAgo * 3600;
    for (const path of ["version-2/part", "version-2", ""]) utimesSync(join(folder, path), seconds, seconds);
    return folder;
  }

  it("is removed after a day regardless of its host, but kept while it may be in use", async () => {
    const [old, fresh] = [leave("backup-28930511-x7k2p-7", 48), leave("backup-28930512-aaaaa-7", 1)];
    const own = await beginFolder(parent);
    expect(await removeUnfinished(parent, own.path)).to.deep.equal([]);
    own.release();
    expect([old, fresh, own.path].map(existsSync)).to.deep.equal([false, true, true]);
  });

  it("is removed immediately if it belongs to this host and is no longer in use", async function () {
    skipUnless(this, "posix");
    const dead = leave(`${hostname()}-${process.pid}`, 0);
    const own = await beginFolder(parent);
    await removeUnfinished(parent, own.path);
    own.release();
    expect(existsSync(dead)).to.equal(false);
  });

  it("is not confused with a running backup in a container with the same hostname and PID", async () => {
    const other = await beginFolder(parent);
    const own = await beginFolder(parent);
    await removeUnfinished(parent, own.path);
    expect(existsSync(other.path)).to.equal(true);
    other.release();
    own.release();
  });
});
