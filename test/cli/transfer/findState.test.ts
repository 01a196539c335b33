import { copyFile, cp, mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { emptyForm } from "../../../src/cli/connection/connectionForm.ts";
import { backupName } from "../../../src/cli/transfer/backupNames.ts";
import { findState } from "../../../src/cli/transfer/findState.ts";
import { goldenDiskPath } from "../../support/goldenDisk.ts";

describe("a point in time in a backup directory", () => {
  const data = goldenDiskPath("snap_checked/data/version-2");
  let place = "";
  const noon = Date.parse("2030-05-01T12:00:00Z");
  const hourMs = 3_600_000;
  const at = (timeMs: number, parent = place) =>
    findState({ place: parent, logs: undefined, until: { timeMs }, form: emptyForm() }).then(
      ({ zxid }) => zxid,
      (error: Error) => error.message,
    );

  /**
   * Copies a server's snapshots, oldest first, into one backup each, as if they had been downloaded from an
   * AdminServer.
   */
  before(async () => {
    place = await mkdtemp(join(tmpdir(), "backups-"));
    const snapshots = (await readdir(data)).filter((name) => name.startsWith("snapshot.")).toSorted();
    for (const [i, folder] of ["2030-05-01T11-00-00Z", "2030-05-01T13-00-00Z"].entries()) {
      await mkdir(join(place, folder));
      await copyFile(join(data, snapshots[i]), join(place, folder, snapshots[i]));
    }
  });
  after(async () => {
    await rm(place, { recursive: true });
  });

  it("resolves to the preceding backup if no logs cover it", async () => {
    expect([await at(noon), await at(noon + 2 * hourMs)]).to.deep.equal([0n, 0x59n]);
  });

  it("is rejected if it precedes the first backup", async () => {
    expect(await at(noon - 2 * hourMs)).to.include("has no backup that leads to 2030-05-01T10:00:00.000Z");
  });

  it("is found in the logs of a backup taken within the same second", async () => {
    // The log contains 0x5c at 53 ms and 0x5d at 223 ms into this second.
    const secondMs = 1_795_384_999_000;
    const parent = join(place, "with-logs");
    await cp(data, join(parent, backupName(secondMs)), { recursive: true });
    expect(await at(secondMs + 100, parent)).to.equal(0x5cn);
  });

  it("requires an http URL if the source is an AdminServer", async () => {
    const form = emptyForm();
    const source = { place: "localhost:8080", logs: undefined, until: undefined, form };
    const refusal: unknown = await findState(source).catch((error: unknown) => error);
    expect(refusal)
      .to.have.property("message")
      .that.includes("for an AdminServer, write http://localhost:8080");
  });
});
