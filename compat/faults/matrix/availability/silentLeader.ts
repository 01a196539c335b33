/**
 * Checks that Zabra replaces a frozen leader quickly, and does not replace a leader that is merely slow.
 *
 *   npm run compat:silent-leader -- [--checks a,b] [--seconds 600] [--operations a,b] [--seed N]
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { createBenchEnsemble, longSessionSettings } from "../../../../bench/servers.ts";
import { allWorkloads } from "../../../../bench/workloads/allWorkloads.ts";
import type { Workload } from "../../../../bench/workloads/workload.ts";
import { LoadClient } from "../../../../src/cli/bench/loadClient.ts";
import { fail, finishAndExit, report } from "../../../../test/harness/results.ts";
import { RowRunner } from "../isolatedRow.ts";
import { parseInteger, parseNameList, parseOrExit } from "../options.ts";
import { freezeCount } from "./faults.ts";
import { prepareClients } from "./realClients.ts";
import { canRun, defaultFaultSeconds, exitIfUnsupported, runFault } from "./runs.ts";
import { formatResult } from "./verdict.ts";

/** The number of elections that each fault must cause, and whether `--seconds` is its duration. */
const expectations: Readonly<Record<string, { electionCount: number; isLong?: boolean }>> = {
  frozenLeader: { electionCount: freezeCount },
  bridge: { electionCount: 0 },
  deafFollower: { electionCount: 0 },
  slowFollowerLink: { electionCount: 0 },
  stalledDisks: { electionCount: 0 },
  stalledLeaderDisk: { electionCount: 0 },
  stalledFollowerDisks: { electionCount: 0 },
  slowLinks: { electionCount: 0, isLong: true },
  saturatedCpus: { electionCount: 0, isLong: true },
};

const options = parseOrExit(() => {
  const { values } = parseArgs({
    options: {
      checks: { type: "string" },
      operations: { type: "string" },
      seconds: { type: "string", default: "600" },
      seed: { type: "string", default: String(Date.now() % 1_000_000) },
    },
  });
  return {
    checks: parseNameList("checks", values.checks, [...Object.keys(expectations), "largeOperations"]),
    operations: parseNameList(
      "operations",
      values.operations,
      allWorkloads.map(({ key }) => key),
    ),
    seconds: parseInteger("seconds", values.seconds, 1, 3600),
    seed: parseInteger("seed", values.seed, 0, 2 ** 31),
  };
});
exitIfUnsupported();
const runner = new RowRunner(false);
const clientCommands = prepareClients(runner.dir);

async function checkFault(fault: string): Promise<void> {
  const { electionCount, isLong = false } = expectations[fault];
  const seconds = isLong ? options.seconds : defaultFaultSeconds;
  const spec = { fault, servers: "zabra", seconds, seed: options.seed, clientCommands };
  const result = await runFault(runner, spec, join(runner.dir, fault));
  report(
    !("error" in result) && result.electionCount === electionCount,
    `${fault} causes ${electionCount} elections: ${formatResult(result)}`,
  );
}

/** Runs an operation of the benchmark `tenfold` on a new ensemble's leader. The rows' in-memory disks are too small. */
async function checkOperation({ key, size, settings, prepare }: Workload): Promise<void> {
  const ensemble = await createBenchEnsemble("zabra", { ...longSessionSettings, ...settings });
  for (const member of ensemble.members) member.props = ["-Dznode.container.checkIntervalMs=3000"];
  try {
    await ensemble.start();
    const leader = await ensemble.waitUntilFormed();
    const firstEpoch = leader.readEpoch();
    const address = { host: leader.host, port: leader.port };
    const client = await LoadClient.open(address);
    const runOperation = await prepare(Object.assign(leader, { client, address, launchMs: 0 }), 10 * size);
    await runOperation();
    // A write fails if the followers have left, even if the leader has not noticed yet.
    await (await LoadClient.open(address)).close();
    const electionCount = (await ensemble.waitUntilFormed()).readEpoch() - firstEpoch;
    if (electionCount > 0) throw new Error(`it caused ${electionCount} elections`);
    report(true, `operation ${key} causes 0 elections`);
    await ensemble.destroy();
  } catch (error) {
    fail(error, `operation ${key}: `, `; directory kept: ${ensemble.dir}`);
    await ensemble.kill();
  }
}

/** Runs each operation once, and then repeats the operations until the duration has elapsed. */
async function checkOperations(): Promise<void> {
  const workloads = allWorkloads.filter(({ key }) => options.operations.includes(key));
  const endMs = performance.now() + options.seconds * 1000;
  for (let i = 0; (i < workloads.length || performance.now() < endMs) && !runner.isAborted; i++)
    await checkOperation(workloads[i % workloads.length]);
}

process.stdout.write(`seed ${options.seed}, directory ${runner.dir}\n`);
for (const name of options.checks) {
  if (name === "largeOperations") await checkOperations();
  else if (canRun(name)) await checkFault(name);
}
if (runner.isAborted) report(false, "interrupted");
finishAndExit(runner.dir);
