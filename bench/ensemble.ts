// Compares three-server Zabra and ZooKeeper ensembles, run alternately. Measures how long writes are
// unavailable while members start, stop or hang, and how long a lagging follower takes to catch up. For
// what connected clients see when the leader fails, run failover.ts instead.
//
//   npm run bench -- ensemble [--rounds 3] [--behind 50000,1000000] [--servers zabra,apache]
//     [kill term pause follower rolling behind]
//
// --cut runs only the partitioned leader scenario. Each server then runs in its own network namespace, and
// the partition drops packets silently.
import { parseArgs } from "node:util";
import type { Ensemble, Member } from "../compat/harness/ensemble.ts";
import { enterNamespace, SimulatedHosts } from "../compat/harness/networkNamespaces.ts";
import { LoadClient, type LoadRequest } from "../src/cli/bench/loadClient.ts";
import { buildCreateRequest } from "../src/cli/bench/workloads.ts";
import { RawClient } from "../test/harness/rawClient.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { raceWithRetries } from "./retry.ts";
import { recordSamples } from "./samples.ts";
import { createBenchEnsemble } from "./servers.ts";
import { znodeData } from "./treeFixture.ts";

reportConditionsOnExit();

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string", default: "3" },
    behind: { type: "string", default: "50000" },
    servers: { type: "string", default: "zabra,apache" },
    cut: { type: "boolean", default: false },
  },
});
if (values.cut) enterNamespace();
const hosts = values.cut ? new SimulatedHosts([1, 2, 3]) : undefined;
// Override the default JVM flags in compat/launch/apache, which favor startup time over throughput.
process.env["APACHE_JVM"] ??= "-Xmx1g";
const serverNames = values.servers.split(",");
const attemptTimeoutMs = 1000;
let znodeCount = 0;

/** Attempts one write in a new session. Rejects if the server is not serving. */
async function attemptWrite(port: number): Promise<void> {
  const client = await RawClient.open(port);
  const timer = setTimeout(() => client.close(), attemptTimeoutMs);
  try {
    if (!(await client.connect(10_000))) throw new Error("failed to establish a session");
    await client.create(`/n${znodeCount++}`);
  } finally {
    clearTimeout(timer);
    client.close();
  }
}

/** Waits until one of the servers acknowledges a write, and returns the time since `startMs`, in ms. */
async function waitForWrite(members: readonly Member[], startMs = performance.now()): Promise<number> {
  await raceWithRetries(
    members.map(
      ({ port }) =>
        () =>
          attemptWrite(port),
    ),
  );
  return performance.now() - startMs;
}

/**
 * Returns the longest interval, in ms, in which none of the servers acknowledged a write while `action` was
 * running.
 */
async function measureLongestOutage(
  members: readonly Member[],
  action: () => Promise<unknown>,
): Promise<number> {
  let isDone = false;
  const completion = action().finally(() => (isDone = true));
  let maxOutageMs = 0;
  do maxOutageMs = Math.max(maxOutageMs, await waitForWrite(members));
  while (!isDone);
  await completion;
  return maxOutageMs;
}

/** Returns all members, with the leader last. */
async function sortLeaderLast(ensemble: Ensemble): Promise<Member[]> {
  const leader = await ensemble.waitUntilFormed();
  return [...ensemble.getMembersExcept(leader), leader];
}

/**
 * Takes the leader down with `injectFault`, and restarts it once the other members have elected a new leader.
 * Returns the longest write outage.
 */
async function measureLeaderFailure(
  ensemble: Ensemble,
  injectFault: (leader: Member) => void,
): Promise<number> {
  const [firstFollower, secondFollower, leader] = await sortLeaderLast(ensemble);
  const outageMs = await measureLongestOutage([firstFollower, secondFollower], () => {
    injectFault(leader);
    return ensemble.waitUntilFormed([firstFollower, secondFollower]);
  });
  await leader.kill();
  hosts?.heal();
  await leader.launch();
  return outageMs;
}

async function measureFollowerFailure(ensemble: Ensemble): Promise<number> {
  const [follower, ...otherMembers] = await sortLeaderLast(ensemble);
  const startMs = performance.now();
  await follower.kill();
  const elapsedMs = await waitForWrite(otherMembers, startMs);
  await follower.launch();
  return elapsedMs;
}

async function measureRollingRestart(ensemble: Ensemble): Promise<number> {
  const restartOrder = await sortLeaderLast(ensemble);
  return measureLongestOutage(ensemble.members, async () => {
    for (const member of restartOrder) {
      await member.stop();
      await member.launch();
      await ensemble.waitUntilFormed();
    }
  });
}

/**
 * Returns the time in ms that a follower takes to start serving after missing `count` writes, measured from
 * launch.
 */
async function measureCatchUp(ensemble: Ensemble, count: number): Promise<number> {
  const [follower, , leader] = await sortLeaderLast(ensemble);
  await follower.kill();
  const client = await LoadClient.open({ host: "127.0.0.1", port: leader.port });
  const path = `/missed${znodeCount++}`;
  await client.request(buildCreateRequest(path, znodeData));
  const getRequest = (index: number): LoadRequest => buildCreateRequest(`${path}/n${index}`, znodeData);
  await client.run({ getRequest, outstanding: 256, count });
  client.destroy();
  const startMs = performance.now();
  await follower.launch();
  return waitForWrite([follower], startMs);
}

type Scenario = readonly [key: string, title: string, measure: (ensemble: Ensemble) => Promise<number>];
const scenarios: readonly Scenario[] = [
  [
    "kill",
    "Leader killed (SIGKILL)",
    (ensemble) => measureLeaderFailure(ensemble, (leader) => leader.signal("SIGKILL")),
  ],
  [
    "term",
    "Leader stopped (SIGTERM)",
    (ensemble) => measureLeaderFailure(ensemble, (leader) => leader.signal("SIGTERM")),
  ],
  [
    "pause",
    "Leader paused (SIGSTOP)",
    (ensemble) => measureLeaderFailure(ensemble, (leader) => leader.signal("SIGSTOP")),
  ],
  ["follower", "Follower killed (SIGKILL), write through another server", measureFollowerFailure],
  ["rolling", "Rolling restart, longest time without an acknowledged write", measureRollingRestart],
  ...values.behind.split(",").map((count): Scenario => {
    const title = `Launch of a follower that missed ${Number(count).toLocaleString("en")} creates`;
    return ["behind", title, (ensemble) => measureCatchUp(ensemble, Number(count))];
  }),
];
const partitionScenario: Scenario = [
  "cut",
  "Leader partitioned",
  (ensemble) => measureLeaderFailure(ensemble, ({ sid }) => hosts?.isolate([sid])),
];
const selectedScenarios = values.cut
  ? [partitionScenario]
  : scenarios.filter(([key]) => positionals.length === 0 || positionals.includes(key));
const results = new Comparison(serverNames);

for (let round = 0; round < Number(values.rounds); round++) {
  for (const name of orderForRound(serverNames, round)) {
    const record = (id: string, title: string, durationMs: number): void => {
      results.record(title, name, durationMs);
      recordSamples({ id, title }, name, { durationMs });
    };
    await using ensemble = await createBenchEnsemble(name, {}, hosts);
    const startMs = performance.now();
    await ensemble.launch();
    record("start", "Launch of three empty servers", await waitForWrite(ensemble.members, startMs));
    for (const [id, title, measure] of selectedScenarios) record(id, title, await measure(ensemble));

    process.stderr.write(`round ${round + 1}: ${name} done\n`);
  }
}
results.print("time to next acknowledged write, ms", true);
process.exit(0);
