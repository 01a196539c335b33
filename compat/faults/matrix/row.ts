/**
 * Runs one row of the matrix. matrix.ts starts this script as PID 1 in its own namespaces, so that the row's
 * simulated hosts, disks and servers are cleaned up when it exits.
 *
 *   row.ts <spec as JSON> <directory> <preloaded library>
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { compareNodes, sharedHistoryOptions } from "../../harness/compareTrees.ts";
import { createSeededRandom } from "../../harness/load.ts";
import { ip } from "../../harness/networkNamespaces.ts";
import { LoadGenerator } from "./clients/load.ts";
import { startTamperingProxy } from "./clients/tamperingProxy.ts";
import { allFaults } from "./faults/allFaults.ts";
import { injectedBugs } from "./injectedBugs.ts";
import { Cluster } from "./machines/cluster.ts";
import { Supervisor } from "./machines/supervisor.ts";
import { ServerError, type Finding, type RowResult, type RowSpec } from "./rowTypes.ts";
import { getErrorMessage } from "./timeouts.ts";

if (process.pid !== 1) throw new Error("a row must run in its own namespaces; use npm run compat:matrix");
const [specJson, dir, preloadLibrary] = process.argv.slice(2);
const spec: RowSpec = JSON.parse(specJson);
const fault = allFaults[spec.fault];
const injectedBug = spec.injectedBug === undefined ? undefined : injectedBugs[spec.injectedBug];
const [random, clientRandom] = [1, 2].map((stream) =>
  createSeededRandom(Math.imul(2 * spec.seed + stream, 2654435761)),
);

ip("link", "set", "lo", "up");
const cluster = new Cluster(spec, dir, preloadLibrary, {
  ...fault,
  ...injectedBug,
  settings: { ...fault.settings, ...injectedBug?.settings },
});
const { members } = cluster;
const supervisor = new Supervisor(cluster, fault.recoverableKinds ?? []);
const createHooks = injectedBug?.createHooks;
const endpoints =
  createHooks === undefined
    ? members
    : await Promise.all(members.map((member) => startTamperingProxy(member, createHooks)));
const load = new LoadGenerator(endpoints, clientRandom);
load.register.shouldReadWithoutSync = fault.shouldReadWithoutSync === true;
const findings: Finding[] = [];
let evidence = "";
let isVerified = false;

async function run(): Promise<void> {
  await cluster.boot();
  injectedBug?.inject?.(cluster);
  await load.start();
  const leader = await cluster.waitForLeader();
  const follower = cluster.getMembersExcept(leader)[Math.floor(random() * (members.length - 1))];
  const waitFaultDuration = (): Promise<void> => sleep(spec.seconds * 1000);
  evidence = await fault.inject({ cluster, load, leader, follower, random, waitFaultDuration });
  await supervisor.recover();
  // Run extra rounds for an injected bug, which needs a minimum number of operations to show up.
  for (let round = injectedBug === undefined ? 1 : 3; round > 0; round--) await load.waitForProgress();
  await load.stop();
  await supervisor.recover();
  const trees = await Promise.all(members.map((member) => member.readTree()));
  for (const [i, tree] of trees.entries()) {
    const names = ["server 1", `server ${i + 1}`] as const;
    for (const message of compareNodes([trees[0], tree], { ...sharedHistoryOptions, names }))
      findings.push({ column: "trees", message });
  }
  load.verify(trees[0]);
  isVerified = true;
}

/**
 * Marks a finding that matches a known ZooKeeper issue. Only findings caused by a ZooKeeper member qualify.
 */
function markKnownIssue(finding: Finding): Finding {
  if (injectedBug !== undefined) return finding;
  const apacheMembers = members.filter(({ kind }) => kind === "apache");
  const { culprit } = finding;
  if (culprit !== undefined && apacheMembers.some(({ sid }) => sid === culprit.sid))
    return { ...finding, knownIssue: culprit.label };
  const isApacheDown = apacheMembers.some((member) => fault.apacheFailurePattern?.test(member.readLog()));
  const isZabraFinding = members.some(({ kind, sid }) => kind === "zabra" && sid === finding.failedSid);
  return finding.column === "run" && isApacheDown && !isZabraFinding
    ? { ...finding, knownIssue: "stays down" }
    : finding;
}

await run().catch((error: unknown) =>
  findings.push({
    column: "run",
    message: getErrorMessage(error),
    failedSid: error instanceof ServerError ? error.sid : undefined,
  }),
);
const result: RowResult = {
  findings: [...load.workloads.flatMap((workload) => workload.findings), ...findings].map(markKnownIssue),
  isVerified,
  completedCounts: Object.fromEntries(
    load.workloads.map(({ name, completedCount }) => [name, completedCount]),
  ),
  longestOutageMs: load.longestOutageMs,
  evidence,
  interventions: supervisor.interventions,
};
if (result.findings.length > 0) {
  await Promise.all(members.map((member) => member.reap()));
  for (const { disk } of members) disk.saveCopy("kept");
  for (const { name, history } of load.workloads)
    writeFileSync(join(dir, `${name}.json`), JSON.stringify(history));
}
writeFileSync(join(dir, "result.json"), JSON.stringify(result));
process.exit(0);
