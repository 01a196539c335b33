// Checks restarts, SNAP, backup and doctor with a large tree, including their progress output and how quickly
// they stop on SIGTERM. The default size yields a snapshot above 4 GiB.
//   npx tsx compat/faults/data-directories/largeTree.ts [--nodes 10000000]
import assert from "node:assert/strict";
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { freemem, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { getTotalMemoryBytes } from "../../../src/server/runtime/limits/memoryMonitor.ts";
import { formatMegabytes } from "../../../src/util/byteSizes.ts";
import { writeLargeSnapshot } from "../../../test/harness/largeSnapshot.ts";
import { fail, pass, printSkipped, printTotals, report } from "../../../test/harness/results.ts";
import { SpawnedServer } from "../../../test/harness/spawnedServer.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { zabraBin } from "../../harness/paths.ts";

const fullNodeCount = 10_000_000;
const { values } = parseArgs({ options: { nodes: { type: "string", default: String(fullNodeCount) } } });
const nodeCount = Number(values.nodes);
// A smaller snapshot can be complete before the signal arrives.
assert(Number.isInteger(nodeCount) && nodeCount >= 200_000, "--nodes must be at least 200000");
const valueBytes = 400;
const snapCount = 100;
/** A new server reports five znodes. */
const expectedNodeCount = 5 + nodeCount + snapCount;
const maxStopMs = 10_000;
const maxSilenceMs = 30_000;
const stepTimeoutMs = 30 * 60_000;

// At most two trees and four snapshots exist at a time.
const { bavail, bsize } = statfsSync(tmpdir());
for (const [name, neededBytes, freeBytes] of [
  ["memory", nodeCount * 1400, Math.min(freemem(), getTotalMemoryBytes())],
  [`disk space in ${tmpdir()}`, nodeCount * 2100, bavail * bsize],
] as const)
  if (freeBytes < neededBytes) {
    printSkipped(
      `needs ${formatMegabytes(neededBytes)} of ${name}, but ${formatMegabytes(freeBytes)} are free`,
    );
    process.exit(0);
  }

const dir = mkdtempSync(join(tmpdir(), "zabra-large-tree-"));
const backupsDir = join(dir, "backups");
const toolLog = join(dir, "tool.log");
const ensemble = await Ensemble.create(["zabra", "zabra", "zabra"], {
  dir,
  profile: "plain",
  command: [process.execPath, zabraBin],
  settings: { tickTime: 2000, initLimit: 300, syncLimit: 30, snapCount },
});
const [leader, follower] = ensemble.members;

const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
const readToolLog = (): string => readFileSync(toolLog, "utf8");

/** Waits for a step, and checks that its output keeps growing meanwhile. */
async function watchProgress(name: string, readOutput: () => string, isDone: () => boolean): Promise<void> {
  const startMs = performance.now();
  let [output, changedMs, silenceMs] = [readOutput(), startMs, 0];
  while (!isDone()) {
    await sleep(50);
    const nowMs = performance.now();
    assert(nowMs - startMs < stepTimeoutMs, `${name} timed out:\n${output}`);
    assert(!leader.hasCrashed && !follower.hasCrashed, `a server exited during ${name}`);
    silenceMs = Math.max(silenceMs, nowMs - changedMs);
    if (readOutput() !== output) [output, changedMs] = [readOutput(), nowMs];
  }
  const duration = formatSeconds(performance.now() - startMs);
  report(
    silenceMs < maxSilenceMs,
    `${name}: ${duration}, at most ${formatSeconds(silenceMs)} without output`,
  );
}

async function checkStop(name: string, target: SpawnedServer, expectedCode: number): Promise<void> {
  const startMs = performance.now();
  const code = await target.stop("SIGTERM", maxStopMs);
  report(
    code === expectedCode,
    `SIGTERM ${name}: exit code ${code} after ${formatSeconds(performance.now() - startMs)}`,
  );
}

async function load(name: string, member: Member): Promise<void> {
  const offset = member.readLog().length;
  const readOutput = (): string => member.readLog().slice(offset);
  await member.launch();
  await watchProgress(name, readOutput, () => readOutput().includes("ready: looking"));
}

async function waitUntilServing(): Promise<void> {
  for (const member of [follower, leader])
    await member.process.waitUntilReady(() => member.isServing(), {
      timeoutMs: stepTimeoutMs,
      intervalMs: 200,
    });
}

function listSnapshots({ dataDir }: Member): string[] {
  return readdirSync(join(dataDir, "version-2")).filter((name) => name.startsWith("snapshot."));
}

function isWritingSnapshot(member: Member): boolean {
  return listSnapshots(member).some((name) => name.endsWith(".tmp"));
}

function startTool(...args: string[]): SpawnedServer {
  writeFileSync(toolLog, "");
  return new SpawnedServer([process.execPath, zabraBin, ...args], {
    output: { logFile: toolLog },
    shouldKillOnExit: true,
  });
}

async function runTool(...args: string[]): Promise<string> {
  const tool = startTool(...args);
  await watchProgress(args[0], readToolLog, () => !tool.isRunning);
  assert.equal(tool.child.exitCode, 0, readToolLog());
  return readToolLog();
}

async function checkSnap(): Promise<void> {
  const { size } = statSync(await writeLargeSnapshot(leader.dataDir, nodeCount, valueBytes));
  if (nodeCount >= fullNodeCount) report(size > 2 ** 32, `the snapshot has ${formatMegabytes(size)}`);
  await load("startup", leader);
  // Let the empty member vote, so that no third copy of the tree is needed.
  writeFileSync(join(follower.dataDir, "initialize"), "");
  await load("empty startup", follower);
  const hasReceived = (): boolean => listSnapshots(follower).some((name) => !name.startsWith("snapshot.0"));
  const oldSnapshots = listSnapshots(follower);
  await watchProgress("SNAP", () => leader.readLog() + follower.readLog(), hasReceived);
  await checkStop("while the leader's snapshot is saved", follower.process, 0);
  assert.deepEqual(listSnapshots(follower), oldSnapshots, "the snapshot was not canceled and removed");
  writeFileSync(join(follower.dataDir, "initialize"), "");
  await follower.launch();
  await waitUntilServing();
}

async function checkRestart(): Promise<void> {
  const oldSnapshots = listSnapshots(leader);
  const writer = await connect(leader.connectString);
  await Promise.all(Array.from({ length: snapCount }, (_, index) => writer.create(`/p0/n1/w${index}`, "x")));
  await writer.close();
  await leader.waitUntil(async () => isWritingSnapshot(leader));
  await Promise.all([checkStop("during a snapshot", leader.process, 0), follower.kill()]);
  assert.deepEqual(listSnapshots(leader), oldSnapshots, "the snapshot was not canceled and removed");
  await load("restart after SIGTERM", leader);
  await load("restart after SIGKILL", follower);
  await waitUntilServing();
  for (const member of [leader, follower]) {
    assert.equal(Number(await member.getMetric("znode_count")), expectedNodeCount);
    assert.equal(await member.getMetric("digest_mismatches_count"), "0");
  }
  pass("both members have every znode, and no digest mismatch");
  await ensemble.stop();
}

/** Uses the data that arrived through SNAP. The digests in its log come from the leader's tree. */
async function checkTools(): Promise<void> {
  leader.wipe();
  const args = ["backup", backupsDir, "--from", follower.dataDir];
  const backup = startTool(...args);
  // The logs are copied last, so the verification is about to start.
  const hasCopiedLog = async (): Promise<boolean> =>
    existsSync(backupsDir) &&
    readdirSync(backupsDir, { recursive: true, encoding: "utf8" }).some((name) => /\blog\./.test(name));
  await backup.waitUntilReady(hasCopiedLog, { timeoutMs: stepTimeoutMs, intervalMs: 50 });
  await sleep(100);
  await checkStop("during a backup", backup, 1);
  assert.deepEqual(readdirSync(backupsDir), []);
  const countText = `${expectedNodeCount.toLocaleString("en")} znodes`;
  const output = await runTool(...args);
  assert(output.includes(`verified ${countText}`) && !output.includes("mismatch"), output);
  rmSync(backupsDir, { recursive: true });
  const diagnosis = await runTool("doctor", follower.dataDir);
  assert(diagnosis.includes(`is healthy, with ${expectedNodeCount} znodes`), diagnosis);
}

try {
  await checkSnap();
  await checkRestart();
  await checkTools();
} catch (error) {
  fail(error, "", [leader, follower].map((member) => `\n${member.readLog().slice(-3000)}`).join(""));
} finally {
  // The files are too large to keep, even after a failure.
  await ensemble.destroy();
}
process.exit(printTotals());
