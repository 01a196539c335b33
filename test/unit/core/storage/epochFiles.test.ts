import { expect } from "chai";
import { zxidOf } from "../../../../protocol/longs.ts";
import { loadEpochs, writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import { diskError, SimulatedDisk } from "../../../simulation/simulatedDisk.ts";
import { SeededRandom } from "../../../simulation/random.ts";

const folder = "/data/version-2";

async function disk(accepted: number | null, current: number | null): Promise<SimulatedDisk> {
  const made = new SimulatedDisk();
  await made.makeDirectory(folder);
  if (accepted !== null) await writeEpoch(made, folder, "accepted", accepted);
  if (current !== null) await writeEpoch(made, folder, "current", current);
  return made;
}

async function refusal(made: SimulatedDisk, lastZxid: bigint): Promise<string> {
  try {
    await loadEpochs(made, folder, lastZxid);
  } catch (error) {
    if (error instanceof Error) return error.message;
  }
  throw new Error("nothing was refused");
}

describe("a member's epochs", () => {
  it("survive a crash once they have been written", async () => {
    for (let seed = 1; seed <= 50; seed++) {
      const made = await disk(3, 2);
      const after = made.crash(new SeededRandom(seed));
      expect(await loadEpochs(after, folder, zxidOf(2, 9))).to.deep.equal({ accepted: 3, current: 2 });
    }
  });

  it("are derived from the latest transaction if the server was previously standalone", async () => {
    const made = await disk(null, null);
    expect(await loadEpochs(made, folder, zxidOf(4, 1))).to.deep.equal({ accepted: 4, current: 4 });
    expect(await loadEpochs(made, folder, zxidOf(4, 1))).to.deep.equal({ accepted: 4, current: 4 });
  });

  it("advance to match logged transactions from an epoch that is accepted but not yet current", async () => {
    const made = await disk(3, 2);
    expect(await loadEpochs(made, folder, zxidOf(3, 74))).to.deep.equal({ accepted: 3, current: 3 });
    expect(await loadEpochs(made, folder, zxidOf(3, 74))).to.deep.equal({ accepted: 3, current: 3 });
  });

  it("are 0 if ZooKeeper wrote -1 for a member that never found a leader", async () => {
    const made = await disk(-1, -1);
    expect(await loadEpochs(made, folder, -1n)).to.deep.equal({ accepted: 0, current: 0 });
    expect(await refusal(made, zxidOf(3, 1))).to.match(/acceptedEpoch says 0, and the newest transaction/);
  });

  for (const name of ["list", "stat", "find", "read"])
    it(`are not guessed if ${name} fails with an I/O error`, async () => {
      const made = await disk(7, 7);
      made.fault = (operation) =>
        operation.name === name && (name === "list" || operation.path.endsWith("acceptedEpoch"))
          ? diskError("EIO", operation.path)
          : null;
      expect(await refusal(made, zxidOf(2, 9))).to.match(/^cannot read \/data\/version-2.*EIO/);
      made.fault = null;
      expect(await loadEpochs(made, folder, zxidOf(2, 9))).to.deep.equal({ accepted: 7, current: 7 });
    });

  it("are read even if stat briefly reports that their files do not exist", async () => {
    const made = await disk(7, 7);
    made.takesErrorsForAbsence = true;
    made.fault = ({ name, path }) => (name === "stat" ? diskError("ENOENT", path) : null);
    expect(await loadEpochs(made, folder, zxidOf(2, 9))).to.deep.equal({ accepted: 7, current: 7 });
  });

  it("prevent startup if they are invalid or contradict the data or each other", async () => {
    expect(await refusal(await disk(2, 2), zxidOf(3, 1))).to.match(
      /acceptedEpoch says 2, and the newest transaction/,
    );
    expect(await refusal(await disk(2, 3), zxidOf(2, 1))).to.match(/currentEpoch says 3, and acceptedEpoch/);
    const bad = await disk(2, 2);
    const file = await bad.open(`${folder}/currentEpoch`, "w");
    await new Promise((done) => file.write(Uint8Array.of(0x78, 0x79), 0, done));
    expect(await refusal(bad, 0n)).to.match(/currentEpoch holds "xy", which is no epoch/);
  });
});
