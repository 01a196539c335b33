import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { controlKind } from "../../harness/paths.ts";
import { assertRejected } from "./badInput.ts";
import { createUniquePath, writeRepeatedly } from "./clients.ts";
import {
  addCleanup,
  assertEqual,
  assertTrue,
  createTempDir,
  printNote,
  waitUntil,
  type Check,
} from "./harness.ts";
import { LeaderMonitor } from "./leaderMonitor.ts";
import { Observer, sendSignal } from "./observer.ts";
import { ProductionEnsemble } from "./productionEnsemble.ts";
import { Relay, relayHost } from "./relay.ts";

/* Injects faults into the observer while clients write, and measures the impact on the leader. */

/** Enough znodes for a 55 MB snapshot, which exceeds all the buffers between the leader and the observer. */
const znodeCount = 50_000;
/**
 * Maximum number of snapshot transfers: the initial transfer, plus the one additional transfer allowed per
 * hour.
 */
const maxSnapshots = 2;

/** The context passed to a fault. */
interface FaultContext {
  readonly production: ProductionEnsemble;
  readonly monitor: LeaderMonitor;
  /** Name of the row in the results table. */
  readonly name: string;
}

type Phase = "during the snapshot" | "while in sync";
type Fault = (observer: Observer, relay: Relay) => void;

/** Starts the observer behind a relay, and resolves once the fault has been injected. */
async function startAndInjectFault(
  { production: ensemble, monitor }: FaultContext,
  phase: Phase,
  fault: Fault,
): Promise<[Observer, Relay]> {
  const relay = await Relay.open(ensemble);
  const observer = await Observer.spawn(ensemble.getConnectString(relayHost));
  if (phase === "while in sync") {
    await observer.waitForLine("the first line", (line) => "connectString" in line);
    await observer.waitForCatchUp(ensemble);
  } else {
    let hasSnapshotStarted = false;
    const snapshotStarted = new Promise<void>((resolve) => relay.afterBytes(2e6, resolve)).then(
      () => (hasSnapshotStarted = true),
    );
    await Promise.race([snapshotStarted, observer.waitForExit().catch(() => undefined)]);
    assertTrue(hasSnapshotStarted, `the snapshot transfer did not start\n     ${observer.diagnostics}`);
  }
  // Record the watchdog process's PID while its parent is still alive.
  observer.listProcesses();
  fault(observer, relay);
  monitor.markFaultStart();
  return [observer, relay];
}

/**
 * Gives the observer time to recover or exit, and describes the outcome. An observer that exits must print a
 * reason.
 */
async function describeOutcome(observer: Observer): Promise<string> {
  await observer.waitForExit(8).catch(() => undefined);
  if (observer.exitStatus === undefined) {
    const lineCount = observer.lines.length;
    await observer.stop();
    return observer.lines.slice(0, lineCount).some((line) => "connectString" in line)
      ? "keeps running"
      : "waits";
  }
  await observer.waitForAllProcessesToExit();
  if (observer.exitStatus === "SIGKILL") return "is killed";
  printNote(observer.stderr.trim().slice(-400));
  assertTrue(
    observer.exitStatus !== 0 && observer.exitStatus !== 22,
    `unexpected exit code\n     ${observer.diagnostics}`,
  );
  assertTrue(
    observer.stderr !== "",
    `the observer exited with ${observer.exitStatus} without an error message`,
  );
  return `exits with ${observer.exitStatus}`;
}

function createFaultCheck(phase: Phase, fault: Fault): (context: FaultContext) => Promise<void> {
  return async (context) => {
    const [observer] = await startAndInjectFault(context, phase, fault);
    await context.monitor.waitForObserverDrop();
    if (fault === pauseObserver)
      assertEqual(await observer.waitForExit(), "SIGKILL", "exit status of the hung observer");
    await context.monitor.finish(context.name, await describeOutcome(observer), maxSnapshots);
  };
}

/**
 * Checks that the observer replaces a lost watchdog process, and that the new watchdog kills the observer if
 * it hangs.
 */
async function checkWatchdogLoss(context: FaultContext, signalName: NodeJS.Signals): Promise<void> {
  let oldWatchdogPid = 0;
  const [observer] = await startAndInjectFault(context, "during the snapshot", ({ watchdogPid }) => {
    oldWatchdogPid = watchdogPid;
    sendSignal(oldWatchdogPid, signalName);
  });
  await observer.waitForLine("the first line", (line) => "connectString" in line);
  await waitUntil("a new watchdog starts", () =>
    observer.listProcesses().some((pid) => ![observer.pid, oldWatchdogPid].includes(pid)),
  );
  await observer.waitForMoreComparisons();
  sendSignal(observer.pid, "SIGSTOP");
  context.monitor.markFaultStart();
  await context.monitor.waitForObserverDrop();
  assertEqual(await observer.waitForExit(), "SIGKILL", "exit status of the hung observer");
  await context.monitor.finish(
    context.name,
    `keeps running; when paused later, it ${await describeOutcome(observer)}`,
    1,
  );
}

/** Prevents the process from allocating any more memory. */
function exhaustMemory({ pid }: Observer): void {
  const dataSegmentKb = /^VmData:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  execFileSync("prlimit", ["--pid", String(pid), "--core=0", `--data=${Number(dataSegmentKb) * 1024}`]);
}

async function checkFullDisk(
  { production: ensemble, monitor, name }: FaultContext,
  phase: Phase,
): Promise<void> {
  const mountPoint = createTempDir("disk");
  execFileSync("mount", [
    "-t",
    "tmpfs",
    "-o",
    `size=${phase === "while in sync" ? 250 : 10}m`,
    "none",
    mountPoint,
  ]);
  addCleanup(() => execFileSync("umount", ["--lazy", mountPoint]));
  const startOptions = { dataDir: join(mountPoint, "data") };
  const observer = await Observer[phase === "while in sync" ? "start" : "spawn"](
    ensemble.getConnectString(),
    startOptions,
  );
  // Fill the disk. The write is expected to fail with ENOSPC.
  if (phase === "while in sync")
    await writeFile(join(mountPoint, "ballast"), Buffer.alloc(2 ** 28)).catch(() => undefined);
  await observer.waitForExit();
  await monitor.waitForObserverDrop();
  await monitor.finish(name, await describeOutcome(observer), 1);
  assertTrue(/space|full|ENOSPC/.test(observer.stderr), "the error does not mention the full disk");
}

/**
 * Partitions the observer from the leader. During a snapshot transfer, only the leader's kernel can close the
 * connection, and until then the leader's queue grows with every write. To shorten the wait, this check
 * lowers tcp_retries2 from 15 (about 15 minutes) to 6 (about 25 s).
 */
async function checkPartition(context: FaultContext, phase: Phase): Promise<void> {
  const retriesSysctl = "/proc/sys/net/ipv4/tcp_retries2";
  const originalRetries = readFileSync(retriesSysctl);
  if (phase !== "while in sync") writeFileSync(retriesSysctl, "6");
  addCleanup(() => writeFileSync(retriesSysctl, originalRetries));
  const [observer, relay] = await startAndInjectFault(context, phase, (_, proxy) => proxy.partition());
  await context.monitor.waitForObserverDrop(120);
  relay.heal();
  if (phase === "while in sync") await observer.waitForCatchUp(context.production);
  await context.monitor.finish(context.name, await describeOutcome(observer), maxSnapshots);
}

async function checkSnapshotLimit({ production: ensemble, monitor, name }: FaultContext): Promise<void> {
  const relay = await Relay.open(ensemble);
  const observer = await Observer.spawn(ensemble.getConnectString(relayHost), {
    args: ["--max-snapshot", "5m"],
  });
  await assertRejected(observer, [/--max-snapshot/]);
  // The observer must record the snapshot attempt, or a restart loop would keep requesting snapshots.
  assertEqual(readdirSync(observer.dataDir), ["observe.json"], "leftover files in the data directory");
  await monitor.waitForObserverDrop();
  await monitor.finish(name, `exits with 1 after ${Math.round(relay.leaderBytes / 1e6)} MB`, 1);
  assertTrue(relay.leaderBytes < 40e6, `the leader sent ${relay.leaderBytes} bytes`);
}

async function checkTwoObservers(
  { production: ensemble, monitor, name }: FaultContext,
  isSameDataDir: boolean,
): Promise<void> {
  const firstObserver = await Observer.start(ensemble.getConnectString());
  if (isSameDataDir) {
    const secondObserver = await Observer.spawn(ensemble.getConnectString(), {
      dataDir: firstObserver.dataDir,
    });
    await assertRejected(secondObserver, [/zabra-observe/]);
  } else {
    const secondObserver = await Observer.start(ensemble.getConnectString());
    await secondObserver.waitForMoreComparisons();
    await secondObserver.stop();
  }
  await firstObserver.waitForCatchUp(ensemble);
  await firstObserver.waitForMoreComparisons();
  await firstObserver.stop();
  await monitor.finish(
    name,
    isSameDataDir ? "the second exits with 1" : "both keep running",
    isSameDataDir ? 1 : 2,
  );
}

function listChecksums(dataDir: string): string[] {
  const dir = join(dataDir, "version-2");
  const computeChecksum = (path: string): string =>
    createHash("sha1").update(readFileSync(path)).digest("hex");
  return readdirSync(dir).map((name) => `${name} ${computeChecksum(join(dir, name))}`);
}

/**
 * Runs the given number of elections, lets an observer replicate some writes, and returns the observer's data
 * directory.
 */
async function createDataDirAfterElections(
  ensemble: ProductionEnsemble,
  electionCount: number,
): Promise<string> {
  for (let i = 0; i < electionCount; i++) await ensemble.forceElection();
  const observer = await Observer.start(ensemble.getConnectString());
  await writeRepeatedly((await ensemble.waitForLeader()).port, createUniquePath("elsewhere"), 50);
  await observer.waitForCatchUp(ensemble);
  await observer.stop();
  return observer.dataDir;
}

async function assertDataDirRejected(
  ensemble: ProductionEnsemble,
  dataDir: string,
  name: string,
): Promise<void> {
  const checksums = listChecksums(dataDir);
  const monitor = await LeaderMonitor.start(ensemble);
  const observer = await Observer.spawn(ensemble.getConnectString(), { dataDir });
  await assertRejected(observer, [/zabra-observe/, /ensemble/]);
  await monitor.finish(name, "exits with 1", 0);
  assertEqual(listChecksums(dataDir), checksums, "data directory contents");
}

/**
 * Checks that the observer rejects a data directory from another ensemble whose epochs are higher than the
 * leader's.
 */
async function checkForeignDataDir(kind: string, name: string): Promise<void> {
  const ensemble = await ProductionEnsemble.getShared({ kind, znodeCount });
  const otherEnsemble = await ProductionEnsemble.startAdditional({ kind: "zabra" });
  const dataDir = await createDataDirAfterElections(otherEnsemble, 3);
  await otherEnsemble.kill();
  await assertDataDirRejected(ensemble, dataDir, name);
}

/**
 * Checks that the observer rejects a data directory written before the ensemble was rebuilt, even though only
 * the transaction history distinguishes the old ensemble from the new one. If `electionCount` is 0, the
 * directory appears to be only slightly behind the leader.
 */
async function checkRebuiltEnsemble(kind: string, name: string, electionCount: number): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({ kind });
  const dataDir = await createDataDirAfterElections(ensemble, electionCount);
  await ensemble.rebuild();
  await assertDataDirRejected(ensemble, dataDir, name);
}

/**
 * Checks that repeated restarts hit the hourly snapshot limit. A ZooKeeper 3.4 leader must send a snapshot to
 * any learner that is more than 500 transactions behind.
 */
async function checkRestartLoop({ production: ensemble, monitor, name }: FaultContext): Promise<void> {
  let observer = await Observer.start(ensemble.getConnectString());
  const startOptions = { dataDir: observer.dataDir };
  await observer.stop();
  await monitor.load.waitForWrites(600);
  observer = await Observer.start(ensemble.getConnectString(), startOptions);
  for (let i = 0; i < 2; i++) {
    await observer.stop();
    await monitor.load.waitForWrites(600);
    observer = await Observer.spawn(ensemble.getConnectString(), startOptions);
    await waitUntil(
      "the observer reports that it is waiting",
      () => observer.stderr !== "" || observer.lines.length > 0,
    );
    await monitor.load.waitForWrites(600);
    assertEqual(observer.lines, [], "output, which would indicate a third snapshot within the hour");
  }
  printNote(observer.stderr.trim());
  await observer.stop();
  // Allow four snapshots: the leader starts a transfer on every observer start, even if the observer then
  // disconnects.
  await monitor.finish(name, "takes two snapshots, then waits", 4);
}

async function checkHealthy({ production: ensemble, monitor, name }: FaultContext): Promise<void> {
  const startMs = Date.now();
  const observer = await Observer.start(ensemble.getConnectString());
  const startupSeconds = ((Date.now() - startMs) / 1000).toFixed(1);
  await observer.waitForMoreComparisons();
  await observer.stop();
  await monitor.finish(name, `loads the tree in ${startupSeconds} s`, 1);
}

async function checkBaseline({ monitor, name }: FaultContext): Promise<void> {
  await monitor.load.waitForWrites(1500);
  await monitor.finish(name, "", 0);
}

const pauseObserver: Fault = ({ pid }) => sendSignal(pid, "SIGSTOP");
const killObserver: Fault = ({ pid }) => sendSignal(pid, "SIGKILL");
const smokeTestFault = "paused during the snapshot";

const faults: Record<string, (context: FaultContext) => Promise<void>> = {
  "not running": checkBaseline,
  healthy: checkHealthy,
  [smokeTestFault]: createFaultCheck("during the snapshot", pauseObserver),
  "paused while in sync": createFaultCheck("while in sync", pauseObserver),
  "watchdog paused during the snapshot": (context) => checkWatchdogLoss(context, "SIGSTOP"),
  "killed during the snapshot": createFaultCheck("during the snapshot", killObserver),
  "killed while in sync": createFaultCheck("while in sync", killObserver),
  "watchdog killed during the snapshot": (context) => checkWatchdogLoss(context, "SIGKILL"),
  "out of memory during the snapshot": createFaultCheck("during the snapshot", exhaustMemory),
  "disk full during the snapshot": (context) => checkFullDisk(context, "during the snapshot"),
  "disk full while in sync": (context) => checkFullDisk(context, "while in sync"),
  "partitioned during the snapshot": (context) => checkPartition(context, "during the snapshot"),
  "partitioned while in sync": (context) => checkPartition(context, "while in sync"),
  "tree exceeds --max-snapshot": checkSnapshotLimit,
  "started twice on the same data directory": (context) => checkTwoObservers(context, true),
  "started twice on separate data directories": (context) => checkTwoObservers(context, false),
};
const legacyFaults = [
  "not running",
  "healthy",
  smokeTestFault,
  "paused while in sync",
  "tree exceeds --max-snapshot",
];

function createCheck(kind: string, name: string, run = faults[name]): Check {
  const requiredCommand = name.startsWith("partitioned")
    ? "nft"
    : name.includes("memory")
      ? "prlimit"
      : undefined;
  return {
    name: `harm ${kind}: the ensemble is unaffected (observer: ${name})`,
    isInSlice: kind === controlKind && name === smokeTestFault,
    ...(requiredCommand === undefined ? {} : { requiredCommand }),
    async run() {
      const ensemble = await ProductionEnsemble.getShared({ kind, znodeCount });
      await run({ production: ensemble, monitor: await LeaderMonitor.start(ensemble), name });
    },
  };
}

function createDataDirChecks(kind: string): Check[] {
  return Object.entries({
    "rejects a data directory from another ensemble": (name: string) => checkForeignDataDir(kind, name),
    "rejects a data directory that is ahead of a rebuilt ensemble": (name: string) =>
      checkRebuiltEnsemble(kind, name, 2),
    "rejects a data directory that is behind a rebuilt ensemble": (name: string) =>
      checkRebuiltEnsemble(kind, name, 0),
  }).map(([name, run]) => ({ name: `harm ${kind}: ${name}`, run: () => run(name) }));
}

export const leaderImpactChecks: Check[] = [
  ...Object.keys(faults).map((name) => createCheck(controlKind, name)),
  ...createDataDirChecks(controlKind),
  ...legacyFaults.map((name) => createCheck("apache-3.4.14", name)),
  createCheck("apache-3.4.14", "restarted repeatedly", checkRestartLoop),
  ...createDataDirChecks("apache-3.4.14"),
];
