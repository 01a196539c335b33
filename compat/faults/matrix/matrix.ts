/**
 * The fault matrix: runs nine workloads against real ensembles under each fault, with Apache ZooKeeper as the
 * control.
 *
 *   npm run compat:matrix -- [--servers zabra,apache,mixed] [--faults a,b] [--size 3|5] [--seconds 2]
 *     [--seed N] [--jobs 1] [--planted [--bugs a,b]] [--slice] [--keep]
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { printTotals } from "../../../test/harness/results.ts";
import { getLauncher, zabraBin } from "../../harness/paths.ts";
import { allFaults } from "./faults/allFaults.ts";
import { namespaceCommandPrefix, runIsolatedRow } from "./isolatedRow.ts";
import { parseOptions, type Options } from "./options.ts";
import { formatRow, formatTable, formatTitle, hasPassed, type Row } from "./report.ts";
import type { RowSpec } from "./rowTypes.ts";
import { getErrorMessage } from "./timeouts.ts";

const resolvePath = (relativePath: string): string => fileURLToPath(new URL(relativePath, import.meta.url));
const print = (line: string): void => void process.stdout.write(`${line}\n`);

function describeMissingCommand(commands: readonly string[]): string | undefined {
  const missingCommand = commands.find((name) => spawnSync("sh", ["-c", `command -v ${name}`]).status !== 0);
  return missingCommand === undefined ? undefined : `${missingCommand} is not installed`;
}

function getSkipReason(): string | undefined {
  const skipReason = describeMissingCommand(["setpriv", "unshare", "ip", "mount", "gcc"]);
  if (skipReason !== undefined) return skipReason;
  const { status } = spawnSync(namespaceCommandPrefix[0], [...namespaceCommandPrefix.slice(1), "true"]);
  return status === 0 ? undefined : "this user is not permitted to create namespaces";
}

function canRun(spec: RowSpec): boolean {
  const apacheCommands = spec.servers === "zabra" ? [] : ["java", "mvn"];
  const skipReason = describeMissingCommand([
    ...(allFaults[spec.fault].requiredCommands ?? []),
    ...apacheCommands,
  ]);
  if (skipReason !== undefined) print(`skipped: ${formatTitle(spec)}: ${skipReason}`);
  return skipReason === undefined;
}

async function runRows(specs: readonly RowSpec[], dir: string, signal: AbortSignal): Promise<Row[]> {
  const preloadLibrary = join(dir, "preload.so");
  execFileSync("gcc", [
    "-shared",
    "-fPIC",
    "-O2",
    "-o",
    preloadLibrary,
    resolvePath("machines/preload.c"),
    "-ldl",
  ]);
  // Rows have no external network access, so run the launcher once here to download the ZooKeeper JARs. The
  // launcher then exits because the config file does not exist.
  if (specs.some(({ servers }) => servers !== "zabra"))
    spawnSync(getLauncher("apache"), [join(dir, "none.cfg")]);
  const rows: Row[] = [];
  const queue = specs.entries();
  const runWorker = async (): Promise<void> => {
    for (const [i, spec] of queue) {
      const [rowDir, startMs] = [join(dir, `${i + 1}-${spec.injectedBug ?? spec.fault}`), performance.now()];
      const result = await runIsolatedRow(spec, rowDir, preloadLibrary, signal);
      if (signal.aborted) return;
      rows[i] = { spec, result, durationMs: performance.now() - startMs };
      print(formatRow(rows[i]));
      if (hasPassed(rows[i]) && !options.shouldKeepDirs) rmSync(rowDir, { recursive: true });
      else print(`    directory retained: ${rowDir}`);
    }
  };
  await Promise.all(Array.from({ length: options.jobs }, runWorker));
  return rows.filter(Boolean);
}

function parseOptionsOrExit(): Options {
  try {
    return parseOptions();
  } catch (error) {
    process.stderr.write(`${getErrorMessage(error)}\n`);
    return process.exit(2);
  }
}

const options = parseOptionsOrExit();
const skipReason = getSkipReason();
if (skipReason !== undefined) print(`skipped: ${skipReason}`);
const specs = skipReason === undefined ? options.specs.filter(canRun) : [];
if (specs.length === 0) {
  process.exit(printTotals());
}
if (!existsSync(process.env["ZABRA_PROGRAM"] ?? zabraBin))
  throw new Error("the program is not built; run npm run build");

const abortController = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => abortController.abort());
const dir = mkdtempSync(join(tmpdir(), "zabra-matrix-"));
print(`seed ${specs[0].seed}, ${specs[0].size} members, ${specs.length} rows`);
const rows = await runRows(specs, dir, abortController.signal);
const passedCount = rows.filter(hasPassed).length;
if (passedCount === rows.length && !options.shouldKeepDirs) rmSync(dir, { recursive: true, force: true });
print(`\n${formatTable(rows)}\n`);
if (rows.length < specs.length) print(`interrupted: ${specs.length - rows.length} rows count as failed`);
process.exitCode = printTotals({ passed: passedCount, failed: specs.length - passedCount });
