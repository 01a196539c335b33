import { expect } from "chai";
import { writeEpoch } from "../../../../../src/core/storage/epochFiles.ts";
import { loadPeerData } from "../../../../../src/core/zab/peer/startup.ts";
import { ZabraError } from "../../../../../src/util/zabraError.ts";
import { SimulatedDisk } from "../../../../simulation/simulatedDisk.ts";
import { createConfig, noop, stub } from "./fixtures.ts";

describe("a member with corrupt data", () => {
  for (const [title, members, hasOracle, hasEpochs, canStart] of [
    ["starts as one of three voters", "1,2,3", false, true, true],
    ["does not start without its epoch files", "1,2,3", false, false, false],
    ["does not start as one of two voters", "1,2", false, true, false],
    ["starts as one of two voters with an oracle", "1,2", true, true, true],
    ["does not start as the only voter, even with an oracle", "1", true, true, false],
  ] as const)
    it(title, async () => {
      const disk = new SimulatedDisk();
      await disk.makeDirectory("/data");
      if (hasEpochs)
        for (const kind of ["accepted", "current"] as const) await writeEpoch(disk, "/data", kind, 1);
      const corruption = new ZabraError("the log is corrupt", "");
      const startupData = {
        committedLog: { clear: noop },
        loader: { reset: noop, finishSnapshot: noop },
        lastZxid: 0n,
        corruption,
      };
      const options = { sid: 1n, config: createConfig(members), hasOracle, dir: "/data" };
      const result = await loadPeerData(options, disk, stub(startupData)).catch((error: unknown) => error);
      if (canStart) expect(result).to.include({ dataLoss: "corrupt" });
      else expect(result).to.be.instanceOf(ZabraError);
    });
});
