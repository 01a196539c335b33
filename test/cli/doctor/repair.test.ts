import { chownSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";
import { goldenDiskPath, withCopy } from "../../support/goldenDisk.ts";
import { runTool } from "../toolProgram.ts";
import { contentOf } from "./examine.ts";
import { skipUnless } from "../../support/platform.ts";

const config = { "admin.enableServer": false };

describe("zabra doctor --repair", function () {
  this.timeout(60_000);

  it("recovers the data before the corruption, reports the loss and keeps the original file", async () => {
    await withCopy("damaged_bad_crc_mid/data", async (folder) => {
      const repaired = await runTool("doctor", folder, "--repair", "--yes");
      expect(repaired.code, repaired.stderr).to.equal(0);
      expect(repaired.stderr).to.contain("transactions 0x5 to 0x9 at least; 4 can be read: of /n4, /n5");
      expect(repaired.stdout).to.contain("is healthy, with 8 znodes up to 0x4");
      const kept = readdirSync(folder).find((name) => name.startsWith("before-repair-")) ?? "";
      const original = readFileSync(goldenDiskPath("damaged_bad_crc_mid/data/version-2/log.1"));
      expect(readFileSync(join(folder, kept, "log.1")).equals(original)).to.equal(true);

      const server = await startServer({ dataDir: folder, config });
      const zk = await connect(server.connectString);
      expect(await zk.children("/")).to.deep.equal(["n0", "n1", "n2", "zookeeper"]);
      await zk.close();
      await server.stop();
    });
  });

  it("changes nothing without --yes if there is no terminal", async () => {
    await withCopy("damaged_bad_magic/data", async (folder) => {
      const before = contentOf(folder);
      const { code, stderr } = await runTool("doctor", folder, "--repair");
      expect(code).to.equal(1);
      expect(stderr).to.contain("nothing has changed");
      expect(contentOf(folder)).to.deep.equal(before);
    });
  });

  it("writes consistent epoch files", async () => {
    await withCopy("ensemble_reconfig/server1", async (folder) => {
      writeFileSync(join(folder, "version-2", "acceptedEpoch"), "1");
      const { code, stdout } = await runTool("doctor", folder, "--repair", "--yes", "--json");
      expect([code, JSON.parse(stdout).healthy]).to.deep.equal([0, true]);
      expect(readFileSync(join(folder, "version-2", "acceptedEpoch"), "utf8")).to.equal("2");
    });
  });

  it("preserves file ownership when run as root", async function () {
    skipUnless(this, "chown");
    await withCopy("ensemble_reconfig/server1", async (folder) => {
      const data = join(folder, "version-2");
      writeFileSync(join(data, "acceptedEpoch"), "1");
      for (const path of [folder, data, ...readdirSync(data).map((name) => join(data, name))])
        chownSync(path, 12345, 12345);
      const { code, stderr } = await runTool("doctor", folder, "--repair", "--yes");
      expect(code, stderr).to.equal(0);
      for (const name of readdirSync(data)) expect(statSync(join(data, name)).uid, name).to.equal(12345);
    });
  });

  it("does not modify the directory of a running server", async () => {
    await withCopy("snap_checked/data", async (folder) => {
      const server = await startServer({ dataDir: folder, config });
      // The server has already loaded its files, so it does not notice this one.
      writeFileSync(join(folder, "version-2", "snapshot.999"), "no snapshot");
      const { code, stderr } = await runTool("doctor", folder, "--repair", "--yes");
      expect(code).to.equal(1);
      expect(stderr).to.match(/zabra doctor: a server uses .* \(process \d+\)/);
      expect(stderr).to.contain("zabra backup");
      expect(readdirSync(join(folder, "version-2"))).to.include("snapshot.999");
      expect(readdirSync(folder).filter((name) => name.startsWith("before-repair-"))).to.deep.equal([]);
      await server.stop();
    });
  });
});
