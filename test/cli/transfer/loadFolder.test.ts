import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { loadFolder } from "../../../src/cli/transfer/loadFolder.ts";
import { goldenDiskPath } from "../../support/goldenDisk.ts";

describe("the state at a given zxid", () => {
  const folder = goldenDiskPath("fuzzy/data/version-2");
  const load = (zxid?: bigint) =>
    loadFolder({ snapshots: folder, logs: folder }, zxid === undefined ? undefined : { zxid });

  it("is exact even if the snapshot is fuzzy", async () => {
    const newest = await load();
    expect(newest.isExact).to.equal(true);
    let countBefore = 0;
    for (let zxid = newest.zxid - 20n; zxid <= newest.zxid; zxid++) {
      const state = await load(zxid).catch(() => null);
      if (state === null) continue;
      expect(state.zxid).to.equal(zxid);
      expect(state.isExact, `at ${zxid}`).to.equal(true);
      countBefore++;
    }
    expect(countBefore).to.be.greaterThan(0);
  });

  it("is rejected if it is only reachable from a snapshot that contains later transactions", async () => {
    const reason = await load(0x17d7n).then(
      () => "found",
      (error: Error) => error.message,
    );
    expect(reason).to.include("the state at 0x17d7 is out of reach");
  });

  it("is read without modifying the directory", async () => {
    const look = (): unknown =>
      readdirSync(folder).map((name) => [
        name,
        statSync(join(folder, name)).mtimeMs,
        readFileSync(join(folder, name)),
      ]);
    const before = look();
    await load();
    expect(look()).to.deep.equal(before);
  });
});
