// Repeatedly restores a running ensemble through a random member while clients write, and kills the leader
// during every third restore. All members must end up with the same tree, and every uninterrupted restore
// must succeed.
//
//   npx tsx compat/tools/restore/loop.ts [seconds]
import { rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { RawClient, requests } from "../../../test/harness/rawClient.ts";
import { fail, printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import type { Ensemble } from "../../harness/ensemble.ts";
import { createEnsemble, postRestore, runDir, takeSnapshot } from "./servers.ts";

const writerCount = 6;
/** Maximum number of polls, 250 ms apart, while waiting for the members to converge. */
const maxPollAttempts = 100;

/** Creates znodes through any available server until `isDone` returns true. */
async function runWriter(ensemble: Ensemble, writerId: number, isDone: () => boolean): Promise<void> {
  for (let count = 0; !isDone(); count++) {
    try {
      const client = await RawClient.open(
        ensemble.members[(writerId + count) % ensemble.members.length].port,
      );
      if (await client.connect(8000))
        while (!isDone()) await client.call(requests.create(`/w${writerId}-${Date.now()}-${count++}`));
      client.close();
    } catch {
      await sleep(50);
    }
  }
}

/** Returns each member's last zxid and znode count. */
async function fetchMemberStates(ensemble: Ensemble): Promise<string[]> {
  return Promise.all(
    ensemble.members.map(async (member) => {
      const response = await fetch(`${member.adminUrl}/commands/server_stats`);
      const text = await response.text();
      return [/"last_processed_zxid" : \d+/, /"node_count" : \d+/]
        .map((pattern) => pattern.exec(text)?.[0])
        .join();
    }),
  );
}

async function waitForConvergence(ensemble: Ensemble): Promise<string> {
  let states: string[] = [];
  for (let attempt = 0; attempt < maxPollAttempts; attempt++) {
    states = await fetchMemberStates(ensemble).catch((error: unknown) => [String(error)]);
    if (states.length === ensemble.members.length && new Set(states).size === 1 && /\d/.test(states[0]))
      return states[0];
    await sleep(250);
  }
  throw new Error(`the members did not converge: ${states.join(" / ")}`);
}

async function runRound(ensemble: Ensemble, shouldKillLeader: boolean): Promise<string> {
  let isDone = false;
  const writers = Array.from({ length: writerCount }, (_, writerId) =>
    runWriter(ensemble, writerId, () => isDone),
  );
  await sleep(500);
  const leader = await ensemble.getLeader();
  const snapshot = await takeSnapshot(leader.adminUrl);
  await sleep(300);
  const targetMember = ensemble.members[Math.floor(Math.random() * ensemble.members.length)];
  const restorePromise = postRestore(targetMember.adminUrl, snapshot).then(
    async (response) => (response.ok ? "restored" : response.text()),
    () => "interrupted",
  );
  if (shouldKillLeader) {
    await sleep(Math.random() * 500);
    await leader.kill();
    await leader.launch();
  }
  const outcome = await restorePromise;
  if (!shouldKillLeader && outcome !== "restored") throw new Error(`the restore failed: ${outcome}`);
  await ensemble.waitUntilServing();
  await sleep(500);
  isDone = true;
  await Promise.all(writers);
  const routeLabel = targetMember === leader ? "through the leader" : "through a follower";
  return `${routeLabel}, ${outcome}: ${await waitForConvergence(ensemble)}`;
}

const deadlineMs = Date.now() + Number(process.argv[2] ?? 60) * 1000;
const ensemble = await createEnsemble("loop", ["zabra", "zabra", "zabra"]);
try {
  await ensemble.start();
  while (Date.now() < deadlineMs && totals.failed === 0) {
    process.stdout.write(`${await runRound(ensemble, totals.passed % 3 === 2)}\n`);
    recordResult(true);
  }
} catch (error) {
  fail(error);
} finally {
  await ensemble.stop();
}
if (totals.failed === 0) await rm(runDir, { recursive: true, force: true });
process.exitCode = printTotals();
