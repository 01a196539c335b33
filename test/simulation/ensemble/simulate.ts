// Simulates a whole ensemble from a seed, with a virtual clock, network and disk:
//   npm run simulate -- [options]
//   --seed N: the first seed
//   --servers N, --seconds N: ensemble size and simulated fault injection time (default: from the seed)
//   --mixed: mix the previous release and the current code, with upgrades and downgrades
//   --recurring: run only the recurring faults, for every seed
//   --count N, --minutes M: run consecutive seeds, limited by count or by time
//   --lying-disks: use disks that acknowledge data before it is durable; the run must fail
//   --keep-going: list every failing seed without shrinking it
//   --require-cases: fail if too few seeds reach a rare case; meant for at least 100 fixed seeds
//   --trace: print the trace of each run
//   --digests: print a hash of each run's trace, votes, packets, disk operations and replies
// A failing run is minimized and its trace is printed. As a self-test, every invocation also checks that the
// simulator detects one injected bug (a mutant). The last line of output is "N passed, N failed".
import { parseArgs } from "node:util";
import { loadLastRelease } from "./lastRelease.ts";
import { mutants } from "./mutants/registry.ts";
import { describeSettings, formatFailureReport, shrink } from "./shrink.ts";
import { EnsembleSimulation } from "./simulation.ts";
import { SimulationSummary } from "./summary.ts";
import { Swarm } from "./swarm.ts";
import { installMemoryPool } from "./wasmMemoryPool.ts";

const canaryMutantName = "a leader commits without a quorum";
const { values } = parseArgs({
  options: {
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    servers: { type: "string" },
    seconds: { type: "string" },
    count: { type: "string" },
    minutes: { type: "string" },
    "lying-disks": { type: "boolean", default: false },
    mixed: { type: "boolean", default: false },
    recurring: { type: "boolean", default: false },
    "keep-going": { type: "boolean", default: false },
    "require-cases": { type: "boolean", default: false },
    trace: { type: "boolean", default: false },
    digests: { type: "boolean", default: false },
  },
});
if (values.mixed && values.recurring) throw new Error("--recurring does not support --mixed");
const lastRelease = values.mixed ? await loadLastRelease() : null;
if (typeof lastRelease === "string") {
  process.stdout.write(`skipped: ${lastRelease}\n0 passed, 0 failed, 1 skipped\n`);
  process.exit(0);
}
const firstSeed = Number(values.seed);
const maxSeedCount = Number(values.count ?? (values.minutes === undefined ? 1 : Infinity));
const deadlineMs = Date.now() + Number(values.minutes ?? Infinity) * 60_000;
const resetMemoryPool = installMemoryPool();
const totals = new SimulationSummary();
let passedCount = 0;
let failedCount = 0;
for (
  let i = 0;
  i < maxSeedCount && Date.now() < deadlineMs && (failedCount === 0 || values["keep-going"]);
  i++
) {
  const seed = firstSeed + i;
  const swarm = new Swarm(seed);
  const options = {
    seed,
    servers: Number(values.servers ?? swarm.serverCount),
    seconds: Number(values.seconds ?? swarm.seconds),
    lastRelease,
    hasLyingDisks: values["lying-disks"],
    shouldHashOutput: values.digests,
    ...(values.recurring ? { recurringFaults: "only" as const } : {}),
  };
  const result = await new EnsembleSimulation(options).run();
  resetMemoryPool();
  totals.add(result);
  if (result.violations.length > 0) failedCount++;
  else if (result.exemption === null) passedCount++;
  else
    process.stdout.write(
      `seed ${seed} is inconclusive, because it left the fault model: ${result.exemption}\n`,
    );
  if (values.digests) process.stdout.write(`seed ${seed} has the digest ${result.digest}\n`);
  if (values.trace) process.stdout.write(`${describeSettings(result)}\n${result.trace.join("\n")}\n`);
  if (result.violations.length === 0) continue;
  if (!values["keep-going"]) process.stdout.write(`${formatFailureReport(await shrink(options, result))}\n`);
  process.stdout.write(`seed ${seed} failed: ${result.violations[0]}\n`);
}
const summary = totals.format(firstSeed);
if (values["require-cases"] && failedCount === 0)
  for (const message of totals.findMissedCases()) {
    failedCount++;
    process.stdout.write(`FAIL: ${message}\n`);
  }
if (await isCanaryDetected()) passedCount++;
else {
  failedCount++;
  process.stdout.write(`FAIL: the canary mutant was not detected: ${canaryMutantName}\n`);
}
process.stdout.write(`${summary}\n${passedCount} passed, ${failedCount} failed\n`);

async function isCanaryDetected(): Promise<boolean> {
  const mutant = mutants[canaryMutantName];
  for (let seed = 1; seed <= 20; seed++)
    if (
      (
        await new EnsembleSimulation({
          seed,
          servers: 3,
          seconds: 20,
          mutant,
          faultKinds: mutant.faultKinds ?? [],
        }).run()
      ).violations.length > 0
    )
      return true;
  return false;
}

process.exit(failedCount === 0 ? 0 : 1);
