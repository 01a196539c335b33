// Checks that `du` delays other clients by at most 50 ms with a million znodes, from the shell and from the
// console in a real Chromium:
//   npx tsx compat/tools/du/check.ts [--znodes 1000000] [--limit-ms 50] [--cpu-only] [flat wide deep acls]
//
// The limit applies to the slowest read of another client, and to the CPU time of the server's longest
// event-loop iteration. On a busy machine, pass --cpu-only to judge only the CPU time.
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs, promisify } from "node:util";
import { buildSync } from "esbuild";
import type { Browser } from "playwright-core";
import { Probe } from "../../../bench/probeProcess.ts";
import { znodeData } from "../../../bench/treeFixture.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { CreateRequest } from "../../../protocol/records/client.ts";
import { LoadClient, LoadRequest } from "../../../src/cli/bench/loadClient.ts";
import { fail, finishAndExit, printSkipped, report } from "../../../test/harness/results.ts";
import { zabraBin } from "../../harness/paths.ts";
import { findChromium, launchChromium } from "../console/chromium.ts";
import { ConsoleServer } from "../console/consoleServer.ts";
import { openAcl, treeShapes, type TreeShape } from "./treeShapes.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    znodes: { type: "string", default: "1000000" },
    "limit-ms": { type: "string", default: "50" },
    "cpu-only": { type: "boolean", default: false },
  },
});
const znodeCount = Number(values.znodes);
const limitMs = Number(values["limit-ms"]);
const shapeNames = positionals.length === 0 ? Object.keys(treeShapes) : positionals;
for (const name of shapeNames)
  if (!Object.hasOwn(treeShapes, name))
    throw new Error(`unknown tree shape ${name}; use ${Object.keys(treeShapes).join(", ")}`);
if (!existsSync("/proc/thread-self/schedstat")) {
  printSkipped("this system does not report the CPU time of a thread");
  process.exit(0);
}

const scanTimeoutMs = 600_000;
const dir = mkdtempSync(join(tmpdir(), "zabra-du-"));
const iterationLog = join(dir, "iterations.txt");
const monitorFile = join(dir, "iterationMonitor.mjs");

/** Creates the tree. Resolves with the number of znodes in `/t` that an anonymous client can read. */
async function createTree(port: number, shape: TreeShape): Promise<number> {
  const client = await LoadClient.open({ host: "127.0.0.1", port });
  const buildCreate = (path: string, acl = openAcl): LoadRequest =>
    LoadRequest.create(`create ${path}`, OpCode.create, CreateRequest, {
      path,
      data: znodeData,
      acl,
      flags: 0,
    });
  await client.request(buildCreate("/t"));
  await client.run({
    getRequest: (index) => buildCreate(shape.getPath(index), shape.getAcl?.(index)),
    outstanding: 500,
    count: znodeCount,
  });
  client.destroy();
  let readableCount = 1;
  for (let index = 0; index < znodeCount; index++) if (shape.isUnreadable?.(index) !== true) readableCount++;
  return readableCount;
}

/** Resolves with the number of znodes that the shell reports for `/t`. */
async function runShellDu({ connectString }: ConsoleServer): Promise<number> {
  const args = [zabraBin, "shell", "--server", connectString, "--json", "du", "-n", "1", "/t"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: scanTimeoutMs });
  return JSON.parse(stdout).znodes;
}

/** Opens the console. Resolves with a function that measures `/` and returns the znode count of `/t`. */
async function openConsole(browser: Browser, { url }: ConsoleServer): Promise<() => Promise<number>> {
  const page = await browser.newPage();
  page.setDefaultTimeout(scanTimeoutMs);
  await page.goto(`${url}#/tree`);
  const button = page.getByRole("button", { name: "Sizes…" });
  await button.waitFor();
  return async () => {
    await button.click();
    const row = page
      .getByRole("table", { name: "Largest subtrees" })
      .getByRole("row")
      .filter({ has: page.getByRole("link", { name: "/t", exact: true }) });
    const countText = await row.getByRole("cell").nth(1).innerText();
    await page.close();
    return Number(countText.replaceAll(/\D/g, ""));
  };
}

async function measure(
  title: string,
  server: ConsoleServer,
  expectedCount: number,
  runDu: () => Promise<number>,
): Promise<void> {
  const probe = await Probe.start(server.port, "/t", "get");
  try {
    writeFileSync(iterationLog, "");
    const startMs = performance.now();
    const count = await runDu();
    const durationMs = performance.now() - startMs;
    const { count: readCount, p99Ms, maxMs } = await probe.collect();
    const iterationsMs = readFileSync(iterationLog, "utf8").split("\n").map(Number);
    const cpuMs = iterationsMs.reduce((a, b) => Math.max(a, b));
    // A result of 0 means that the probe or the monitor did not run.
    const isWithinLimit = (ms: number): boolean => ms > 0 && ms <= limitMs;
    report(
      count === expectedCount && isWithinLimit(cpuMs) && (values["cpu-only"] || isWithinLimit(maxMs)),
      `${title}: ${count} of ${expectedCount} znodes in ${(durationMs / 1000).toFixed(1)} s; longest ` +
        `iteration ${cpuMs.toFixed(1)} ms of CPU time; slowest of ${readCount} reads ${maxMs.toFixed(1)} ms ` +
        `(p99 ${p99Ms.toFixed(1)} ms); limit ${limitMs} ms`,
    );
  } finally {
    probe.stop();
  }
}

async function checkShape(name: string, browser: Browser | null): Promise<void> {
  // A snapshot of the new tree would delay the probe too.
  const settings = { snapCount: 100_000_000, maxSessionTimeout: 60_000, tickTime: 2000 };
  const server = await ConsoleServer.create(settings, {
    NODE_OPTIONS: `--import=${pathToFileURL(monitorFile).href}`,
    ITERATION_LOG: iterationLog,
  });
  try {
    const expectedCount = await createTree(server.port, treeShapes[name]);
    await measure(`${name}, shell`, server, expectedCount, () => runShellDu(server));
    if (browser !== null)
      await measure(`${name}, console`, server, expectedCount, await openConsole(browser, server));
  } finally {
    await server.destroy();
  }
}

// Compile the monitor, so that the server runs without a TypeScript loader.
buildSync({
  entryPoints: [fileURLToPath(new URL("iterationMonitor.ts", import.meta.url))],
  outfile: monitorFile,
});
const chromiumPath = findChromium();
if (chromiumPath === undefined) process.stdout.write("skipped the console: no Chromium on the PATH\n");
const chromium = chromiumPath === undefined ? null : await launchChromium(chromiumPath);
for (const name of shapeNames) await checkShape(name, chromium).catch((error) => fail(error, `${name}: `));
await chromium?.close();
finishAndExit(dir);
