// Causes the condition of every shipped alert on real servers, and checks that a real Prometheus sees the
// alert fire and, after the remedy, clear. The scenarios run concurrently, and take about 20 minutes.
//
//   npx tsx compat/tools/alerts/check.ts [--speed N] [scenario…]
//
// --speed divides the durations in the rules and the scrape interval by N, for work on a scenario.
import { spawnSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fail, finishAndExit, printSkipped, report } from "../../../test/harness/results.ts";
import { observerScenarios } from "./observerScenarios.ts";
import { Prometheus, shippedRules } from "./prometheus.ts";
import { ScenarioContext } from "./scenario.ts";
import { serverScenarios } from "./serverScenarios.ts";

/** Time between the starts of two scenarios, so that their servers do not all start at once. */
const staggerMs = 3000;

const { values, positionals } = parseArgs({
  options: { speed: { type: "string", default: "1" } },
  allowPositionals: true,
});
const missingTool = ["prometheus", "gcc", "prlimit"].find((tool) => spawnSync(tool, ["--version"]).error);
if (missingTool !== undefined) {
  printSkipped(`${missingTool} is not installed`);
  process.exit(0);
}

const dir = mkdtempSync(join(tmpdir(), "zabra-alerts-"));
const prometheus = await Prometheus.start(join(dir, "prometheus"), Number(values.speed));
const scenarios = Object.entries({ ...observerScenarios, ...serverScenarios }).filter(
  ([name]) => positionals.length === 0 || positionals.includes(name),
);
const provenAlerts = await Promise.all(
  scenarios.map(async ([name, run], index) => {
    await sleep(index * staggerMs);
    const context = new ScenarioContext(name, dir, prometheus);
    await run(context).catch((error: unknown) => fail(error, `${name}: `));
    await context.close();
    return [...context.provenAlerts];
  }),
);
if (positionals.length === 0) {
  const unprovenAlerts = Array.from(shippedRules.matchAll(/- alert: (\w+)/g), ([, name]) => name).filter(
    (name) => !provenAlerts.flat().includes(name),
  );
  report(unprovenAlerts.length === 0, `every shipped alert is proven ${JSON.stringify(unprovenAlerts)}`);
}
await prometheus.stop();
finishAndExit(dir);
