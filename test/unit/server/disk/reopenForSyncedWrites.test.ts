import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { reopenForSyncedWrites } from "../../../../src/server/disk/nodeFileHandle.ts";
import { skipUnless } from "../../../harness/platform.ts";

describe("reopenForSyncedWrites", () => {
  const { stat } = fs;
  let dir = "";
  let fd = -1;

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(() => {
    dir = fs.mkdtempSync(join(tmpdir(), "zabra-reopen-"));
    fd = fs.openSync(join(dir, "log.1"), "w");
  });
  afterEach(() => {
    fs.stat = stat;
    syncBuiltinESMExports();
    fs.closeSync(fd);
    fs.rmSync(dir, { recursive: true });
  });

  it("opens nothing if the descriptor's path leads to another file, as on Deno", async function () {
    const syncedFd = await reopenForSyncedWrites(fd);
    if (syncedFd === null) {
      process.stdout.write("skipped: the temporary directory's file system gets no synced writes\n");
      return this.skip();
    }
    fs.closeSync(syncedFd);
    const otherPath = join(dir, "other");
    fs.writeFileSync(otherPath, "");
    Object.assign(fs, {
      stat: (_path: string, options: fs.StatOptions, done: () => void) => stat(otherPath, options, done),
    });
    syncBuiltinESMExports();
    expect(await reopenForSyncedWrites(fd)).to.equal(null);
  });
});
