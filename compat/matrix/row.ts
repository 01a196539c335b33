/**
 * Runs one row of the matrix. matrix.ts starts this script as PID 1 in its own namespaces, so that the row's
 * simulated hosts, disks and servers are cleaned up when it exits.
 *
 *   row.ts <order as JSON> <folder> <preloaded library>
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { compareNodes, oneHistory } from "../diff/endState.ts";
import { pause } from "../ensemble/members.ts";
import { ip } from "../ensemble/namespaces.ts";
import { dumpTree } from "../folders/dumpTree.ts";
import { seeded } from "../folders/roundSettings.ts";
import { Load } from "./clients/load.ts";
import { lyingDoor } from "./clients/lyingRelay.ts";
import { allFaults } from "./faults/allFaults.ts";
import { Cluster } from "./machines/cluster.ts";
import type { Member } from "./machines/member.ts";
import { Supervisor } from "./machines/supervisor.ts";
import { allPlanted } from "./planted.ts";
import type { Finding, RowOrder, RowResult } from "./rowForm.ts";
import { messageOf, orElse, until } from "./waiting.ts";
import type { Tree } from "./workloads/workload.ts";

if (process.pid !== 1) throw new Error("a row needs namespaces of its own; use npm run compat:matrix");
const [orderText, folder, library] = process.argv.slice(2);
const order: RowOrder = JSON.parse(orderText);
const fault = allFaults[order.fault];
const planted = order.planted === undefined ? undefined : allPlanted[order.planted];
const [random, clientRandom] = [1, 2].map((stream) => seeded(Math.imul(2 * order.seed + stream, 2654435761)));

ip("link", "set", "lo", "up");
const cluster = new Cluster(order, folder, library);
const { members } = cluster;
const supervisor = new Supervisor(cluster, fault.mayNeedHelp ?? []);
const lie = planted?.lie;
const doors = lie === undefined ? members : await Promise.all(members.map((each) => lyingDoor(each, lie)));
const load = new Load(doors, clientRandom);
load.register.readsWithoutSync = fault.readsWithoutSync === true;
const findings: Finding[] = [];
let proof = "";
let isJudged = false;

async function run(): Promise<void> {
  await cluster.start({ ...fault, ...planted, keys: { ...fault.keys, ...planted?.keys } });
  planted?.plant?.(cluster);
  await load.start();
  const leader = await cluster.leader();
  const follower = cluster.others(leader)[Math.floor(random() * (members.length - 1))];
  const hold = (): Promise<void> => pause(order.seconds * 1000);
  proof = await fault.strike({ cluster, load, leader, follower, random, hold });
  await supervisor.recover();
  // An injected bug needs a minimum number of operations to show up, regardless of how slow the machine is.
  for (let round = planted === undefined ? 1 : 3; round > 0; round--) await load.progress();
  await load.stop();
  await supervisor.recover();
  const trees = await Promise.all(members.map(treeOf));
  for (const [i, tree] of trees.entries()) {
    const names = ["server 1", `server ${i + 1}`] as const;
    for (const message of compareNodes([trees[0], tree], { ...oneHistory, names }))
      findings.push({ column: "trees", message });
  }
  load.judge(trees[0]);
  isJudged = true;
}

/**
 * Dumps the member's tree. Creating the session for the dump is a write, which ensures that the member has
 * applied all earlier writes.
 */
function treeOf({ sid, port }: Member): Promise<Tree> {
  return until(`server ${sid} shows its tree`, async () => {
    const dump = dumpTree(port).catch(() => undefined);
    return (await orElse(dump, 30_000, undefined))?.nodes;
  });
}

/**
 * Marks a finding that matches a known ZooKeeper issue. Only findings caused by a ZooKeeper member qualify.
 */
function withExcuse(finding: Finding): Finding {
  if (planted !== undefined) return finding;
  const apaches = members.filter(({ kind }) => kind === "apache");
  const { blame } = finding;
  if (blame !== undefined && apaches.some(({ sid }) => sid === blame.sid))
    return { ...finding, known: blame.label };
  const isDown = apaches.some(({ server }) => fault.stopsApache?.test(server?.log() ?? ""));
  const isOfOurs = members.some(
    ({ kind, sid }) => kind === "zabra" && finding.message.startsWith(`server ${sid} `),
  );
  return finding.column === "run" && isDown && !isOfOurs ? { ...finding, known: "stays down" } : finding;
}

await run().catch((error: unknown) => findings.push({ column: "run", message: messageOf(error) }));
const result: RowResult = {
  findings: [...load.workloads.flatMap((workload) => workload.findings), ...findings].map(withExcuse),
  isJudged,
  done: Object.fromEntries(load.workloads.map(({ name, doneCount }) => [name, doneCount])),
  gapMsMax: load.gapMsMax,
  proof,
  help: supervisor.help,
};
if (result.findings.length > 0) {
  await Promise.all(members.map(async ({ server }) => server?.kill()));
  for (const { disk } of members) disk.keepAs("kept");
  for (const { name, history } of load.workloads)
    writeFileSync(join(folder, `${name}.json`), JSON.stringify(history));
}
writeFileSync(join(folder, "result.json"), JSON.stringify(result));
process.exit(0);
