/**
 * Tests `zabra observe` against real ensembles. See README.md for what is checked.
 *
 *   npx tsx compat/tools/observe/check.ts [--slice] [--list] [--seed N] [--passes 2] [filter…]
 *
 * Positional arguments select the checks whose names contain all of them.
 */
import { spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { check, finishAndExit, printSkipped } from "../../../test/harness/results.ts";
import { enterNamespace } from "../../harness/networkNamespaces.ts";
import { fetchVersions } from "./apacheVersions.ts";
import { badInputChecks } from "./badInput.ts";
import { contractChecks } from "./contract.ts";
import { differenceChecks } from "./differences.ts";
import { getRunDir, runCleanups, type Check } from "./harness.ts";
import { leaderImpactChecks } from "./leaderImpact.ts";
import { formatImpactTable } from "./leaderMonitor.ts";
import { setMemberHostAddress, ProductionEnsemble } from "./productionEnsemble.ts";
import { createRoutineChecks } from "./routineOperations.ts";
import { settingsChecks } from "./settings.ts";
import { takeoverChecks } from "./takeover.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    slice: { type: "boolean" },
    list: { type: "boolean" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    passes: { type: "string", default: "2" },
  },
});
const selectedChecks = [
  ...contractChecks,
  ...differenceChecks,
  ...badInputChecks,
  ...leaderImpactChecks,
  ...settingsChecks,
  ...createRoutineChecks(Number(values.seed), Number(values.passes)),
  ...takeoverChecks,
].filter(
  ({ name, isInSlice }) =>
    (values.slice !== true || isInSlice === true) && positionals.every((filter) => name.includes(filter)),
);

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function isInstalled(tool: string): boolean {
  return spawnSync("sh", ["-c", 'command -v "$0"', tool]).status === 0;
}

function getSkipReason(): string | null {
  const missingTool = ["java", "javac", "jar", "mvn", "unshare", "ip", "mount"].find(
    (tool) => !isInstalled(tool),
  );
  if (missingTool !== undefined) return `${missingTool} is not installed`;
  const { status } = spawnSync("unshare", ["--map-root-user", "--net", "--mount", "true"]);
  return status === 0 ? null : "this host does not permit namespaces";
}

async function runCheck({ name, requiredCommand, run }: Check): Promise<void> {
  if (requiredCommand !== undefined && !isInstalled(requiredCommand))
    return print(`skip ${name}: ${requiredCommand} is not installed`);
  const startMs = Date.now();
  let hasPassed = false;
  await check(name, async () => {
    try {
      await run();
    } finally {
      await runCleanups();
    }
    hasPassed = true;
    print(`ok ${name} (${Math.round((Date.now() - startMs) / 1000)} s)`);
  });
  // A failed check may have left the shared ensembles in an unknown state.
  if (!hasPassed) await ProductionEnsemble.stopShared();
}

if (values.list === true || selectedChecks.length === 0) {
  print(
    selectedChecks.map(({ name }) => name).join("\n") ||
      "no check name matches these filters; use --list to show all checks",
  );
  process.exit(selectedChecks.length === 0 ? 2 : 0);
}
const skipReason = getSkipReason();
if (skipReason !== null) {
  printSkipped(skipReason);
  process.exit(0);
}
fetchVersions(selectedChecks.map(({ name }) => name));
// `zabra observe` binds the default ports and queries port 8080 on the members' hosts. Use a private network
// namespace so that it cannot interfere with unrelated processes.
enterNamespace();
setMemberHostAddress("127.0.0.1");
let isStopping = false;
for (const name of ["SIGINT", "SIGTERM"])
  process.once(name, () => {
    isStopping = true;
    void Promise.all([runCleanups(), ProductionEnsemble.stopShared()]).finally(() => process.exit(1));
  });
for (const selectedCheck of selectedChecks) if (!isStopping) await runCheck(selectedCheck);
await ProductionEnsemble.stopShared();
if (isStopping) process.exit(1);
process.stdout.write(formatImpactTable());
finishAndExit(getRunDir());
