/**
 * Checks the examples in docs/sizing.md. For each row of its table, starts a server with the row's memory
 * limit, creates the tree through a client, restarts the server, and compares memory and snapshot size with the
 * row: npx tsx compat/deployments/manual/sizing.ts
 *
 * The examples use ports 2181 and 8080, so they run in a separate network namespace.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { check, finishAndExit, report } from "../../../test/harness/results.ts";
import { SpawnedServer } from "../../../test/harness/spawnedServer.ts";
import { enterNamespace } from "../../harness/networkNamespaces.ts";
import { repoRoot, zabraBin } from "../../harness/paths.ts";
import { findShellExample } from "./commands.ts";
import { runScript, waitForAdminServer } from "./shell.ts";

const guidePath = "docs/sizing.md";
const nameBytes = 20;
const childrenPerParent = 1000;
const childrenPerMulti = 500;
/** The memory that the process may use besides the tree: the runtime, and garbage under load. */
const maxOverheadBytes = 200e6;
const stepTimeoutMs = 600_000;

/** A row of the guide's table. */
interface Example {
  readonly znodeCount: number;
  readonly dataBytes: number;
  readonly treeBytes: number;
  readonly limitOption: string;
  readonly snapshotBytes: number;
}

function readTable(): Example[] {
  const rows = readFileSync(join(repoRoot, guidePath), "utf8").matchAll(
    /^\| ([\d,]+) \| ([\d,]+) bytes \| ([\d,]+) MB \| `(-Xmx\w+)` \| \d+ GiB \| ([\d,]+) MB \|$/gm,
  );
  const parseNumber = (text: string): number => Number(text.replaceAll(",", ""));
  return Array.from(rows, ([, znodeCount, dataBytes, treeMb, limitOption, snapshotMb]) => ({
    znodeCount: parseNumber(znodeCount),
    dataBytes: parseNumber(dataBytes),
    treeBytes: parseNumber(treeMb) * 1e6,
    limitOption,
    snapshotBytes: parseNumber(snapshotMb) * 1e6,
  }));
}

async function createTree({ znodeCount, dataBytes }: Example): Promise<void> {
  const zk = await connect("127.0.0.1:2181", { sessionTimeoutMs: 60_000 });
  const data = new Uint8Array(dataBytes);
  for (let first = 0; first < znodeCount; first += childrenPerMulti) {
    const parent = `/p${Math.floor(first / childrenPerParent)}`;
    if (first % childrenPerParent === 0) await zk.create(parent);
    const names = Array.from({ length: childrenPerMulti }, (_, i) =>
      String(first + i).padStart(nameBytes, "0"),
    );
    await zk.multi(names.map((name) => ({ create: `${parent}/${name}`, data })));
  }
  await zk.close();
}

function reportRange(name: string, bytes: number, minBytes: number, maxBytes: number): void {
  const [actual, min, max] = [bytes, minBytes, maxBytes].map((value) => Math.round(value / 1e6));
  report(bytes >= minBytes && bytes <= maxBytes, `${name}: ${actual} MB, expected ${min} to ${max} MB`);
}

/** Starts a server, calls `run`, and compares the server's peak resident memory with the example. */
async function withServer(
  name: string,
  cwd: string,
  example: Example,
  run: () => Promise<void>,
): Promise<void> {
  const server = new SpawnedServer([process.execPath, zabraBin, "zoo.cfg"], { cwd, shouldKillOnExit: true });
  try {
    await server.waitForReadyLine();
    await waitForAdminServer("localhost", {});
    await run();
    const status = readFileSync(`/proc/${server.child.pid}/status`, "utf8");
    const peakBytes = Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) * 1024;
    reportRange(name, peakBytes, example.treeBytes * 0.85, example.treeBytes + maxOverheadBytes);
  } finally {
    await server.stop("SIGTERM", stepTimeoutMs);
  }
}

async function checkExample(cwd: string, example: Example): Promise<void> {
  const { znodeCount, treeBytes, limitOption, snapshotBytes } = example;
  const run = (script: string): Promise<string> => runScript(script, { cwd, timeout: stepTimeoutMs });
  mkdirSync(cwd);
  writeFileSync(join(cwd, "zoo.cfg"), `dataDir=${cwd}/data\nclientPort=2181\nautopurge.purgeInterval=1\n`);
  await run(findShellExample(guidePath, "java.env").replace("-Xmx3g", limitOption));

  await withServer(`${znodeCount} znodes, peak memory while creating them`, cwd, example, async () => {
    await createTree(example);
    const size = await run("curl -sf -H 'Authorization: ip' localhost:8080/commands/snapshot | wc -c");
    reportRange(`${znodeCount} znodes, snapshot`, Number(size), snapshotBytes * 0.95, snapshotBytes * 1.05);
  });
  await withServer(`${znodeCount} znodes, peak memory after a restart`, cwd, example, async () => {
    const output = await run(findShellExample(guidePath, "/commands/monitor"));
    const readMetric = (name: string): number => Number(new RegExp(`"${name}"\\D+(\\d+)`).exec(output)?.[1]);
    const estimateBytes = 200 * readMetric("znode_count") + readMetric("approximate_data_size");
    reportRange(`${znodeCount} znodes, estimate`, estimateBytes, treeBytes * 0.95, treeBytes * 1.05);
  });
  rmSync(cwd, { recursive: true });
}

enterNamespace();
const dir = mkdtempSync(join(tmpdir(), "zabra-sizing-"));
const examples = readTable();
assert.notEqual(examples.length, 0, `${guidePath} has no table of examples`);
for (const example of examples)
  await check(`${example.znodeCount} znodes fit in ${example.limitOption}`, () =>
    checkExample(join(dir, String(example.znodeCount)), example),
  );
finishAndExit(dir);
