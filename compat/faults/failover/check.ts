/**
 * Checks that Curator, kazoo, go-zookeeper and node-zookeeper-client do not notice a failover. The leader is
 * stopped, killed, frozen or partitioned while the clients of the other voters and of an observer write. At
 * least 99% of the (client, failover) pairs must see no disconnect and no failed request. Every write must
 * take effect exactly once and in order, and every watch must fire afterward.
 *
 *   npm run compat:failover -- [--failovers 100] [--voters 3,5] [--faults stop,kill,freeze,partition]
 *     [--libraries curator,kazoo,go,node] [--timeout 10000] [--set name=value]...
 *
 * --timeout is the session timeout in ms, and --set adds a setting to zoo.cfg.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { median, printTable } from "../../../bench/table.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { check, finishAndExit, report } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { enterNamespace, ip, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import {
  FailoverDriver,
  parseSettings,
  processFaults,
  type LeaderFault,
  type Observation,
} from "./failoverDriver.ts";
import { buildWriters, WriterPool, type WriterCommands } from "./writerPool.ts";

const minUndisturbedPercent = 99;
const maxPrintedViolations = 10;

const { values } = parseArgs({
  options: {
    failovers: { type: "string", default: "100" },
    voters: { type: "string", default: "3,5" },
    faults: { type: "string", default: "stop,kill,freeze,partition" },
    libraries: { type: "string", default: "curator,kazoo,go,node" },
    timeout: { type: "string", default: "10000" },
    set: { type: "string", multiple: true },
  },
});

const print = (line: string): void => void process.stdout.write(`${line}\n`);

function parseCount(option: string, text: string, min: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min) return Number(text);
  throw new Error(`--${option}: expected an integer of at least ${min}, but got ${text}`);
}

const faults: Readonly<Record<string, LeaderFault>> = {
  ...processFaults,
  // Detaches the host from the switch in one step. `hosts.isolate` blocks one link after another, and a
  // member that loses the leader long before the others is right to release its clients.
  partition: {
    isSilent: true,
    inject: ({ sid }) => ip("link", "set", `v${sid}`, "nomaster"),
    clear: ({ sid }) => ip("link", "set", `v${sid}`, "master", "switch"),
  },
};
const faultNames = values.faults.split(",");
for (const name of faultNames)
  if (!(name in faults))
    throw new Error(`--faults: unknown fault ${name}; use ${Object.keys(faults).join()}`);
const failoverCount = parseCount("failovers", values.failovers, 1);
const voterCounts = values.voters.split(",").map((text) => parseCount("voters", text, 3));
const sessionTimeoutMs = parseCount("timeout", values.timeout, 1);
const settings = parseSettings(values.set);

const writersEnvVar = "ZABRA_FAILOVER_WRITERS";
if (process.env[writersEnvVar] === undefined) {
  const directory = mkdtempSync(join(tmpdir(), "zabra-failover-"));
  const commands = buildWriters(values.libraries.split(","), directory);
  process.env[writersEnvVar] = JSON.stringify({ directory, commands });
}
enterNamespace();
const { directory, commands }: { directory: string; commands: WriterCommands } = JSON.parse(
  process.env[writersEnvVar],
);
const hosts = new SimulatedHosts(Array.from({ length: Math.max(...voterCounts) + 1 }, (_, i) => i + 1));
const pool = new WriterPool(commands, { batchSize: 4, pauseMs: 100, sessionTimeoutMs }, directory);
const observations: (Observation & { readonly fault: string })[] = [];
const totalByOutcome = new Map<string, number>();

/** Returns the sums of `zk_election_connections` by key. */
async function readOutcomes(members: readonly Member[]): Promise<Map<string, number>> {
  const sums = new Map<string, number>();
  for (const { port } of members) {
    const metrics = await sendFourLetterCommand(port, "mntr");
    for (const [, key, count] of metrics.matchAll(/^zk_(\w+)_election_connections\s+(\d+)$/gm))
      sums.set(key, (sums.get(key) ?? 0) + Number(count));
  }
  return sums;
}

function formatOutcomes(outcomes: Iterable<readonly [string, number]>): string {
  return Array.from(outcomes, ([key, count]) => `${key}=${count}`).join(" ") || "none";
}

function describeDisturbance({
  library,
  sid,
  hasDisconnected,
  hasLostLatch,
  errors,
  gapMs,
}: Observation): string {
  const symptoms = [
    ...(hasDisconnected ? ["disconnected"] : []),
    ...(hasLostLatch ? ["lost its LeaderLatch"] : []),
    ...(errors.length > 0 ? [`${errors.length} writes failed with ${errors[0]}`] : []),
  ];
  return `${library} on server ${sid}: ${symptoms.join(", ")}; gap ${Math.round(gapMs)} ms`;
}

async function runFailover(ensemble: Ensemble, driver: FailoverDriver, fault: string): Promise<void> {
  const leader = await ensemble.waitUntilFormed();
  const survivors = ensemble.getMembersExcept(leader);
  const countsBefore = await readOutcomes(survivors);
  const results = await driver.run(faults[fault]);
  const outcomes = [...(await readOutcomes(survivors))]
    .map(([key, count]) => [key, count - (countsBefore.get(key) ?? 0)] as const)
    .filter(([, count]) => count > 0);
  for (const [key, count] of outcomes) totalByOutcome.set(key, (totalByOutcome.get(key) ?? 0) + count);
  observations.push(...results.map((result) => ({ ...result, fault })));
  const disturbed = results.filter(({ isDisturbed }) => isDisturbed);
  print(
    `${new Date().toISOString()} ${ensemble.voters.length} voters, ${fault} server ${leader.sid}: ` +
      `${disturbed.length} of ${results.length} clients disturbed, ` +
      `median gap ${Math.round(median(results.map(({ gapMs }) => gapMs)))} ms, ${formatOutcomes(outcomes)}`,
  );
  for (const result of disturbed) print(`  ${describeDisturbance(result)}`);
}

async function runEnsemble(voterCount: number, faultSequence: readonly string[]): Promise<void> {
  const ensemble = await Ensemble.create(Array<string>(voterCount + 1).fill("zabra"), {
    dir: mkdtempSync(join(directory, `${voterCount}-voters-`)),
    profile: "plain",
    hosts,
    observerIds: [voterCount + 1],
    settings,
  });
  const driver = new FailoverDriver(ensemble, pool);
  try {
    await ensemble.start();
    for (const fault of faultSequence) await runFailover(ensemble, driver, fault);
    await driver.close();
    print(`${voterCount} voters: verified ${driver.verifiedWriteCount} writes`);
  } finally {
    for (const violation of driver.violations.slice(0, maxPrintedViolations)) print(`  ${violation}`);
    await ensemble.kill();
    for (const member of ensemble.members) await faults["partition"].clear(member);
  }
  if (driver.violations.length > 0)
    throw new Error(`${driver.violations.length} writes or watches are wrong`);
}

function countUndisturbed(selected: readonly Observation[]): number {
  return selected.filter(({ isDisturbed }) => !isDisturbed).length;
}

for (const [i, voterCount] of voterCounts.entries()) {
  const [first, end] = [i, i + 1].map((share) => Math.ceil((failoverCount * share) / voterCounts.length));
  const sequence = Array.from({ length: end - first }, (_, n) => faultNames[(first + n) % faultNames.length]);
  if (sequence.length > 0) await check(`${voterCount} voters`, () => runEnsemble(voterCount, sequence));
}
printTable([
  ["undisturbed", ...faultNames],
  ...pool.libraries.map((library) => [
    library,
    ...faultNames.map((fault) => {
      const selected = observations.filter((result) => result.library === library && result.fault === fault);
      return `${countUndisturbed(selected)} of ${selected.length}`;
    }),
  ]),
]);
print(`zk_election_connections: ${formatOutcomes(totalByOutcome)}`);
const undisturbedCount = countUndisturbed(observations);
report(
  observations.length > 0 && undisturbedCount * 100 >= observations.length * minUndisturbedPercent,
  `${undisturbedCount} of ${observations.length} (client, failover) pairs saw no disconnect and no failed ` +
    `request; ${minUndisturbedPercent}% are required`,
);
finishAndExit(directory);
