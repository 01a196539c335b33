/**
 * Upgrades a running ensemble from the last Zabra release and rolls it back, one member at a time, while
 * clients write. The leader goes last, so that each release leads the other. After each step, all members
 * must have the same tree with every acknowledged write, and every session must be alive.
 *
 * The release is compiled from Git history.
 *
 *   npx tsx compat/faults/ensemble/rollingUpgrade.ts
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { generateSessionPassword } from "../../../src/core/jvm/sessionPassword.ts";
import { fail, pass, printSkipped, printTotals } from "../../../test/harness/results.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { repoRoot, zabraBin } from "../../harness/paths.ts";
import { migrationSettings } from "../../harness/server.ts";
import { ThirdPartyClient } from "../../harness/thirdPartyClient.ts";
import { baseline } from "../../releases/baseline.ts";

const { version, commit } = baseline;

/** Compiles a release with the installed dependencies, and returns its main module. */
function compileRelease(releaseDir: string): string {
  const archive = join(releaseDir, "sources.tar");
  const paths = ["src", "protocol", "package.json", "tsconfig*.json"];
  mkdirSync(releaseDir);
  execFileSync("git", ["archive", "--output", archive, commit, "--", ...paths], { cwd: repoRoot });
  execFileSync("tar", ["-xf", archive], { cwd: releaseDir });
  symlinkSync(join(repoRoot, "node_modules"), join(releaseDir, "node_modules"));
  execFileSync("node_modules/.bin/tsc", ["-b", "--noCheck"], { cwd: releaseDir, stdio: "inherit" });
  return join(releaseDir, "dist/src/main.js");
}

const toPrefix = (program: string): string[] => ["env", `ZABRA_PROGRAM=${program}`];

async function upgradeAndRollBack(): Promise<void> {
  const releaseName = `release ${version}`;
  const ensemble = await Ensemble.create(["zabra", "zabra", "zabra"]);
  const { dir, members } = ensemble;
  const load = new VerifiedLoad(members, createSeededRandom(1), () => undefined);
  const client = new ThirdPartyClient(members, 20_000);

  async function restartAll(name: string, program: string): Promise<void> {
    const leader = await ensemble.waitUntilFormed();
    for (const member of [...ensemble.getMembersExcept(leader), leader]) {
      await client.assertSurvives(() =>
        load.runWhileWriting(async () => {
          await client.moveTo(member);
          await member.stop();
          member.prefix = toPrefix(program);
          await member.start();
        }),
      );
      pass(`server ${member.sid} restarts with ${name} (${load.ackedCount} writes acknowledged so far)`);
    }
  }

  try {
    const releaseProgram = compileRelease(join(dir, "release"));
    for (const member of members) member.prefix = toPrefix(releaseProgram);
    await ensemble.start();
    await restartAll(`the current code in place of ${releaseName}`, zabraBin);
    const { sessionId, password } = await client.renew();
    if (password.equals(generateSessionPassword(sessionId)))
      throw new Error("a new session has no secret password after the upgrade");
    for (const member of members) member.configure(migrationSettings);
    await restartAll("ZooKeeper's session passwords", zabraBin);
    await restartAll(releaseName, releaseProgram);
    await client.close();
    await ensemble.destroy();
  } catch (error) {
    fail(error, `${releaseName}: `, `\ndata directory retained: ${dir}`);
    await ensemble.kill();
    await client.close();
  }
}

if (spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: repoRoot }).status !== 0) {
  printSkipped(`commit ${commit} is not in the Git history`);
  process.exit(0);
}
await upgradeAndRollBack();
process.exit(printTotals());
