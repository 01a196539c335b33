/**
 * The fault matrix: runs nine workloads against real ensembles under each fault, with Apache ZooKeeper as the
 * control.
 *
 *   npm run compat:matrix -- [--servers zabra,apache,mixed] [--faults a,b] [--size 3|5] [--seconds 2]
 *     [--seed N] [--jobs 1] [--planted [--bugs a,b]] [--slice] [--keep]
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { printTotals } from "../../../test/harness/results.ts";
import { allFaults } from "./faults/allFaults.ts";
import { describeMissingCommand, getSkipReason, RowRunner } from "./isolatedRow.ts";
import { parseOptions, parseOrExit } from "./options.ts";
import { formatRow, formatTable, formatTitle, hasPassed, type Row } from "./report.ts";
import type { RowResult, RowSpec } from "./rowTypes.ts";
import { getErrorMessage } from "./timeouts.ts";

const print = (line: string): void => void process.stdout.write(`${line}\n`);

function canRun(spec: RowSpec): boolean {
  const apacheCommands = spec.servers === "zabra" ? [] : ["java", "mvn"];
  const skipReason = describeMissingCommand([
    ...(allFaults[spec.fault].requiredCommands ?? []),
    ...apacheCommands,
  ]);
  if (skipReason !== undefined) print(`skipped: ${formatTitle(spec)}: ${skipReason}`);
  return skipReason === undefined;
}

function createFailedResult(error: unknown): RowResult {
  return {
    findings: [{ column: "run", message: getErrorMessage(error) }],
    isVerified: false,
    completedCounts: {},
    longestOutageMs: 0,
    evidence: "",
    interventions: [],
  };
}

async function runRows(specs: readonly RowSpec[]): Promise<Row[]> {
  const rows: Row[] = [];
  const queue = specs.entries();
  const runWorker = async (): Promise<void> => {
    for (const [i, spec] of queue) {
      const [rowDir, startMs] = [join(dir, `${i + 1}-${spec.injectedBug ?? spec.fault}`), performance.now()];
      const result = await runner.run<RowResult>("row.ts", spec, rowDir).catch(createFailedResult);
      if (runner.isAborted) return;
      rows[i] = { spec, result, durationMs: performance.now() - startMs };
      print(formatRow(rows[i]));
      if (hasPassed(rows[i]) && !options.shouldKeepDirs) rmSync(rowDir, { recursive: true });
      else print(`    directory retained: ${rowDir}`);
    }
  };
  await Promise.all(Array.from({ length: options.jobs }, runWorker));
  return rows.filter(Boolean);
}

const options = parseOrExit(parseOptions);
const skipReason = getSkipReason();
if (skipReason !== undefined) print(`skipped: ${skipReason}`);
const specs = skipReason === undefined ? options.specs.filter(canRun) : [];
if (specs.length === 0) {
  process.exit(printTotals());
}
const runner = new RowRunner(specs.some(({ servers }) => servers !== "zabra"));
const { dir } = runner;
print(`seed ${specs[0].seed}, ${specs[0].size} members, ${specs.length} rows`);
const rows = await runRows(specs);
const passedCount = rows.filter(hasPassed).length;
if (passedCount === rows.length && !options.shouldKeepDirs) rmSync(dir, { recursive: true, force: true });
print(`\n${formatTable(rows)}\n`);
if (rows.length < specs.length) print(`interrupted: ${specs.length - rows.length} rows count as failed`);
process.exitCode = printTotals({ passed: passedCount, failed: specs.length - passedCount });
