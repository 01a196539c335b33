import { readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { createDefaultConnectionArgs } from "../../src/cli/connection/options.ts";
import { diagnoseServers } from "../../src/cli/doctor/remoteServerChecks.ts";
import { withProgress } from "../../src/cli/terminal/progress.ts";
import { TestEnsemble, waitForServing, type TestMember } from "../ensemble/testEnsemble.ts";
import { createZnodes, expectZnodes, formatFindings, readAdvice, runCommand } from "./helpers.ts";

describe("advice after two members have returned with empty disks", function () {
  this.timeout(90_000);
  let ensemble: TestEnsemble;
  let intact: TestMember;
  let emptied: TestMember[];

  async function moveDataAway(members: readonly TestMember[], name: string): Promise<void> {
    for (const member of members) await member.stop();
    for (const { dir } of members) renameSync(join(dir, "version-2"), join(dir, name));
    await ensemble.start(members);
  }

  async function expectRestarts(paths: readonly string[]): Promise<void> {
    for (let start = 0; start < 2; start++) {
      for (const member of ensemble.members) await member.stop();
      await ensemble.start();
      for (const member of ensemble.members) await expectZnodes(member.connectString, paths);
    }
  }

  beforeEach(async () => {
    ensemble = await TestEnsemble.create(3, [], { preAllocSize: 64 });
    [intact, ...emptied] = ensemble.members;
    await ensemble.start();
    await createZnodes(intact.connectString, ["/a"]);
    await intact.stop();
    await moveDataAway(emptied, "lost");
  });
  afterEach(() => ensemble.close());

  it("reports the other history in the log and the doctor", async () => {
    await intact.start();
    await intact.waitForLog(/belongs to another history than that of servers 2 and 3/);
    const server = ensemble.members.map(({ connectString }) => connectString).join();
    const diagnosis = await withProgress("", () =>
      diagnoseServers({ ...createDefaultConnectionArgs(), server }),
    );
    expect(formatFindings(diagnosis)).to.include("belongs to another history").and.not.include("network");
  });

  for (const choice of ["old", "new"])
    it(`serves the chosen history after the ${choice} data is moved away`, async () => {
      await createZnodes(emptied[0].connectString, ["/b"]);
      await intact.start();
      await intact.waitForLog(/move version-2 out of their dataDir/);
      await moveDataAway(choice === "old" ? [intact] : emptied, "unwanted");
      await expectRestarts(choice === "old" ? ["/b"] : ["/a"]);
    });

  it("brings back the writes from the copy of data without an identity", async () => {
    rmSync(join(intact.dir, "version-2/historyId"));
    await intact.start();
    const message = await intact.waitForLog(/has copied its data/);
    await waitForServing(intact);
    const [command, copyDir] = readAdvice(message, /(zabra restore (\S+))/);
    await runCommand(`${command} --server ${intact.connectString} --yes`);
    rmSync(copyDir, { recursive: true });
    await expectRestarts(["/a"]);
    expect(readdirSync(intact.dir).join()).not.to.include("before-sync");
  });
});
