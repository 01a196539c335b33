/**
 * Runs one fault against one implementation, with the usual zoo.cfg and real clients. `RowRunner` starts this
 * script as PID 1 in its own namespaces.
 *
 *   row.ts <spec as JSON> <directory> <preloaded library>
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createSeededRandom } from "../../../harness/load.ts";
import { ip } from "../../../harness/networkNamespaces.ts";
import { Cluster } from "../machines/cluster.ts";
import { Supervisor } from "../machines/supervisor.ts";
import { ServerError } from "../rowTypes.ts";
import { getErrorMessage } from "../timeouts.ts";
import { checkDirectory, type DirectoryCheck } from "./dataDirectories.ts";
import { faults } from "./faults.ts";
import { RealClients } from "./realClients.ts";
import type { Failure, Measurement, RunSpec } from "./runs.ts";

const tickTime = 2000;
const usualSettings = { tickTime, initLimit: 10, syncLimit: 5, maxSessionTimeout: undefined };
/** A member can spend `initLimit` on one failed attempt to synchronize, and then needs another attempt. */
const hangTimeoutMs = 30_000;

if (process.pid !== 1)
  throw new Error("a row must run in its own namespaces; use npm run compat:availability");
const [specJson, dir, preloadLibrary] = process.argv.slice(2);
const spec: RunSpec = JSON.parse(specJson);
const fault = faults[spec.fault];
const random = createSeededRandom(Math.imul(spec.seed + 1, 2654435761));

ip("link", "set", "lo", "up");
const cluster = new Cluster(spec, dir, preloadLibrary, {
  ...fault,
  settings: { ...fault.settings, ...usualSettings },
});
const { members } = cluster;
const supervisor = new Supervisor(cluster, ["apache", ...(fault.recoverableKinds ?? [])], hangTimeoutMs);
const load = new RealClients();

async function measure(): Promise<Measurement> {
  await cluster.boot();
  const leader = await cluster.waitForLeader();
  const follower = cluster.getMembersExcept(leader)[Math.floor(random() * 2)];
  await load.start(
    spec.clientCommands,
    [leader, follower, ...cluster.getMembersExcept(leader, follower)],
    dir,
  );
  if ((await leader.getMode()) !== "leader") throw new Error("the leader changed before the fault");
  const firstEpoch = leader.readEpoch();
  await sleep(random() * tickTime);
  const waitFaultDuration = (): Promise<void> => sleep(spec.seconds * 1000);
  const evidence = await fault.inject({ cluster, load, leader, follower, random, waitFaultDuration });
  await recover();
  // A member that has just resumed can appear to be serving, and sessions expire only once per tick.
  await sleep(tickTime);
  await recover();
  const lastLeader = await cluster.waitForLeader();
  const lostSessions = await load.listLostSessions(lastLeader);
  const disconnectedClients = load.listDisconnectedClients();
  load.kill();
  return {
    evidence,
    outages: load.measureOutages(),
    lostSessions,
    disconnectedClients,
    operatorSteps: supervisor.interventions,
    electionCount: lastLeader.readEpoch() - firstEpoch,
    directories: spec.servers === "apache" ? await checkDirectories() : [],
  };
}

async function recover(): Promise<void> {
  await supervisor.recover();
  await load.waitForProgress();
}

async function checkDirectories(): Promise<DirectoryCheck[]> {
  // The first dump gives the clients' last writes time to reach every log.
  await members[0].readTree();
  const trees = await Promise.all(members.map((member) => member.readTree()));
  await cluster.kill();
  const checks = [];
  for (const [i, member] of members.entries()) checks.push(await checkDirectory(member, trees[i], fault));
  return checks;
}

function describeFailure(error: unknown): Failure {
  return {
    error: getErrorMessage(error),
    hasCrashed: error instanceof ServerError,
    isKnownIssue: members.some((member) => fault.apacheFailurePattern?.test(member.readLog("apache"))),
  };
}

writeFileSync(join(dir, "result.json"), JSON.stringify(await measure().catch(describeFailure)));
await Promise.all(members.map((member) => member.reap()));
for (const { disk } of members) disk.saveCopy("kept");
process.exit(0);
