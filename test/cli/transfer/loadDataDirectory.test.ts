import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { loadDataDir } from "../../../src/cli/storedData/dataDirLoader.ts";
import { getGoldenDiskPath } from "../../harness/goldenDisk.ts";

describe("loadDataDir", () => {
  const versionDir = getGoldenDiskPath("fuzzy/data/version-2");
  const loadStateAt = (zxid?: bigint) =>
    loadDataDir({ snapshots: versionDir, logs: versionDir }, zxid === undefined ? undefined : { zxid });

  it("loads the exact state at a given zxid even if the snapshot is fuzzy", async () => {
    const latestState = await loadStateAt();
    expect(latestState.isExact).to.equal(true);
    let loadedCount = 0;
    for (let zxid = latestState.zxid - 20n; zxid <= latestState.zxid; zxid++) {
      const state = await loadStateAt(zxid).catch(() => null);
      if (state === null) continue;
      expect(state.zxid).to.equal(zxid);
      expect(state.isExact, `at ${zxid}`).to.equal(true);
      loadedCount++;
    }
    expect(loadedCount).to.be.greaterThan(0);
  });

  it("rejects a target zxid if the only earlier snapshot already includes later transactions", async () => {
    const errorMessage = await loadStateAt(0x17d7n).then(
      () => "found",
      (error: Error) => error.message,
    );
    expect(errorMessage).to.include("cannot load the state at 0x17d7");
  });

  it("does not modify the data directory", async () => {
    const captureDirectoryState = (): unknown =>
      readdirSync(versionDir).map((name) => [
        name,
        statSync(join(versionDir, name)).mtimeMs,
        readFileSync(join(versionDir, name)),
      ]);
    const contentsBefore = captureDirectoryState();
    await loadStateAt();
    expect(captureDirectoryState()).to.deep.equal(contentsBefore);
  });
});
