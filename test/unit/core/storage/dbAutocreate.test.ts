import { expect } from "chai";
import { consumeInitializeFile } from "../../../../src/core/storage/dbAutocreate.ts";
import { SeededRandom } from "../../../simulation/random.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

describe("the initialize file", () => {
  const dirs = { snapshots: "/data/version-2", logs: "/logs/version-2" };

  for (const path of ["/data/initialize", "/logs/initialize"])
    it(`does not reappear at ${path} after a power failure`, async () => {
      const disk = new SimulatedDisk();
      disk.putFile(path, new Uint8Array(0));
      expect(await consumeInitializeFile(disk, dirs)).to.equal("override");
      for (let seed = 1; seed <= 20; seed++)
        expect(await consumeInitializeFile(disk.crash(new SeededRandom(seed)), dirs)).to.equal(null);
    });
});
