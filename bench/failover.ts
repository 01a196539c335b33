// Measures what clients see when the leader of an ensemble is stopped, killed or frozen, and during a
// rolling restart, alternating between Zabra and ZooKeeper. Real clients are spread evenly over all members,
// have all of them in their connect strings, and send one write at a time, 10 ms apart.
//
//   npm run bench -- failover [--rounds 5] [--warm-up 3] [--servers zabra,apache] [--libraries curator,kazoo]
//     [--size 3] [--timeout 30000] [--set name=value]... [stop kill freeze rolling]
//
// - --libraries also accepts go and node. Both wait for minutes if they reconnect to the frozen server.
// - --size is the number of voters.
// - --timeout is the session timeout in ms.
// - --set adds a setting to zoo.cfg.
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  FailoverDriver,
  parseSettings,
  processFaults,
  type Observation,
} from "../compat/faults/failover/failoverDriver.ts";
import { buildWriters, WriterPool } from "../compat/faults/failover/writerPool.ts";
import { Ensemble } from "../compat/harness/ensemble.ts";
import { orderForRound } from "./alternatingRuns.ts";
import { Comparison } from "./comparison.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { formatCount, recordSamples } from "./samples.ts";
import { createBenchDir } from "./servers.ts";
import { median } from "./table.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string", default: "5" },
    "warm-up": { type: "string", default: "3" },
    servers: { type: "string", default: "zabra,apache" },
    libraries: { type: "string", default: "curator,kazoo" },
    size: { type: "string", default: "3" },
    timeout: { type: "string", default: "30000" },
    set: { type: "string", multiple: true },
  },
});
type Scenario = readonly [title: string, run: (driver: FailoverDriver) => Promise<Observation[]>];
const allScenarios: Readonly<Record<string, Scenario>> = {
  stop: ["Leader stopped", (driver) => driver.run(processFaults.stop)],
  kill: ["Leader killed", (driver) => driver.run(processFaults.kill)],
  freeze: ["Leader frozen", (driver) => driver.run(processFaults.freeze)],
  rolling: ["Rolling restart", (driver) => driver.runRollingRestart()],
};
for (const name of positionals)
  if (!(name in allScenarios)) throw new Error(`unknown fault ${name}; use stop, kill, freeze or rolling`);
const scenarios = Object.entries(allScenarios).filter(
  ([name]) => positionals.length === 0 || positionals.includes(name),
);
const size = Number(values.size);
if (!Number.isInteger(size) || size < 3) throw new Error(`--size must be 3 or more, not ${values.size}`);
const settings = parseSettings(values.set);
const serverNames = values.servers.split(",");
const writersPerLibrary = 2;
// Override the default JVM flags in compat/launch/apache, which favor startup time over throughput.
process.env["APACHE_JVM"] ??= "-Xmx1g";

const dir = createBenchDir();
const writerOptions = { batchSize: 1, pauseMs: 10, sessionTimeoutMs: Number(values.timeout) };
const pool = new WriterPool(buildWriters(values.libraries.split(","), dir), writerOptions, dir);
const results = new Comparison(serverNames);
reportConditionsOnExit();

const candidates = [];
for (const name of serverNames) {
  const members = Array.from({ length: size }, () => name);
  const ensemble = await Ensemble.create(members, { profile: "plain", settings });
  await ensemble.start();
  candidates.push({ name, ensemble, driver: new FailoverDriver(ensemble, pool, writersPerLibrary, true) });
}

for (let round = 0; round < Number(values.rounds); round++) {
  for (const [faultName, [faultTitle, run]] of scenarios)
    for (const { name, driver } of orderForRound(candidates, round)) {
      // The previous leader has just restarted, so every failover needs its own warm-up.
      await driver.connectWriters();
      await sleep(Number(values["warm-up"]) * 1000);
      const observations = await run(driver);
      await driver.close();
      if (driver.violations.length > 0) throw new Error(`${name}: ${driver.violations.join("\n")}`);
      const gapsMs = observations.map((observation) => observation.gapMs);
      const [gapMs, maxGapMs] = [median(gapsMs), Math.max(...gapsMs)];
      const disconnects = observations.filter(({ hasDisconnected }) => hasDisconnected).length;
      const failedRequests = observations.flatMap(({ errors }) => errors).length;
      results.record(`${faultName}: median client's longest write gap, ms`, name, gapMs);
      results.record(`${faultName}: longest write gap of any client, ms`, name, maxGapMs);
      results.record(`${faultName}: disconnected clients`, name, disconnects);
      results.record(`${faultName}: failed requests`, name, failedRequests);
      const title = `${faultTitle}, ${formatCount(observations.length, "client")}`;
      recordSamples({ id: faultName, title }, name, { gapMs, maxGapMs, disconnects, failedRequests });
    }
  process.stderr.write(`round ${round + 1} done\n`);
}
results.print(`${size * writersPerLibrary * pool.libraries.length} clients`, true);
for (const { ensemble } of candidates) await ensemble.destroy();
rmSync(dir, { recursive: true });
process.exit(0);
