/**
 * Stages operators' accidents on Zabra and on ZooKeeper, and compares each outcome with the table in
 * docs/reliability.md. Then runs the ordinary procedures that the protection must not obstruct.
 *
 *   npx tsx compat/faults/accidents/check.ts [--only <text>] [--servers zabra,apache]
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { finishAndExit, report } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { accidents } from "./accidents.ts";
import { procedures } from "./procedures.ts";
import { Stage, type Case } from "./stage.ts";

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, servers: { type: "string", default: "zabra,apache" } },
});
const dir = mkdtempSync(join(tmpdir(), "zabra-accidents-"));
const manualRows = readFileSync(join(repoRoot, "docs/reliability.md"), "utf8")
  .split("\n")
  .map((line) => line.split("|").map((cell) => cell.trim()));

function getExpectedOutcome(testCase: Case, kind: string): string | undefined {
  if (procedures.includes(testCase)) return "Works";
  return manualRows.find((cells) => cells[1] === testCase.title)?.[kind === "zabra" ? 2 : 3];
}

async function runCase(testCase: Case, kind: string): Promise<void> {
  const stage = new Stage(kind, dir);
  const outcome = await testCase.run(stage).catch((error: unknown) => `${String(error)} (${stage.dir})`);
  await stage.close();
  const expectedOutcome = getExpectedOutcome(testCase, kind);
  const isExpected = outcome === expectedOutcome;
  report(
    isExpected,
    `${kind}: ${testCase.title}: ${outcome}${isExpected ? "" : `, not "${expectedOutcome}"`}`,
  );
}

for (const testCase of [...accidents, ...procedures].filter(({ title }) => title.includes(values.only))) {
  const { title, tool, isZabraOnly = false } = testCase;
  const kinds = values.servers.split(",").filter((kind) => kind === "zabra" || !isZabraOnly);
  if (tool !== undefined && spawnSync(tool, ["--version"]).error !== undefined)
    process.stdout.write(`skipped: ${title}: needs ${tool}\n`);
  else await Promise.all(kinds.map((kind) => runCase(testCase, kind)));
}
finishAndExit(dir);
