import { readdirSync } from "node:fs";
import { join } from "node:path";
import { corruptByteSilently } from "../../../test/harness/silentCorruption.ts";
import { controlKind } from "../../harness/paths.ts";
import { createUniquePath, createZnode, openSession, startWriteFlood, WriteLoad } from "./clients.ts";
import { assertEqual, assertTrue, printNote, waitUntil, type Check } from "./harness.ts";
import { isProgressLine, Observer, sendSignal } from "./observer.ts";
import { ProductionEnsemble, type ProductionOptions } from "./productionEnsemble.ts";
import { proxyDefaultPorts, Relay, relayHost } from "./relay.ts";

/* Each check corrupts one byte, and `zabra observe` must report the difference. */

async function assertDifferenceReported(observer: Observer, startMs: number): Promise<void> {
  const line = await observer.waitForLine(
    "the observer reports the difference",
    (entry) => entry["event"] === "different",
    0,
    60,
  );
  printNote(`reported after ${((Date.now() - startMs) / 1000).toFixed(1)} s`);
  assertTrue(/^0x[0-9a-f]+$/.test(String(line["zxid"])), `no zxid in ${JSON.stringify(line)}`);
  assertEqual(await observer.waitForExit(), 22, "exit code");
  assertEqual(observer.listProcesses(), [], "leftover processes");
  const files = readdirSync(join(observer.dataDir, "version-2"));
  assertTrue(
    files.some((name) => name.startsWith("snapshot.")),
    "the data directory was not preserved",
  );
}

/** Creates a znode with unique data and returns that data. */
async function createMarkerZnode(
  ensemble: ProductionEnsemble,
  path = createUniquePath("needle"),
): Promise<string> {
  const marker = `the data of ${path}.`;
  await createZnode((await ensemble.waitForFollower()).port, path, marker);
  return marker;
}

async function checkCorruptFile(ensemble: ProductionEnsemble, kind: "snapshot" | "log"): Promise<void> {
  const snapshotMarker = await createMarkerZnode(ensemble);
  const observer = await Observer.start(ensemble.getConnectString());
  const logMarker = await createMarkerZnode(ensemble);
  await observer.waitForCatchUp(ensemble);
  await observer.stop();
  corruptByteSilently(observer.dataDir, kind, kind === "log" ? logMarker : snapshotMarker);
  await WriteLoad.start(ensemble.members, 20);
  const snapshotsBefore = ensemble.countSnapshotsSent();
  const restartObserver = (): Promise<Observer> =>
    Observer.spawn(ensemble.getConnectString(), { dataDir: observer.dataDir });
  await assertDifferenceReported(await restartObserver(), Date.now());
  // The difference must still be reported after a restart.
  await assertDifferenceReported(await restartObserver(), Date.now());
  assertEqual(
    ensemble.countSnapshotsSent() - snapshotsBefore,
    0,
    "snapshots sent, which would mask the difference",
  );
}

/**
 * Corrupts one transaction on its way to the observer.
 *
 * @param writesPerSecond Rate of background writes. If 0, only a closeSession follows the corrupt
 * transaction.
 */
async function checkCorruptTransaction(ensemble: ProductionEnsemble, writesPerSecond: number): Promise<void> {
  const relay = await Relay.open(ensemble);
  const observer = await Observer.start(ensemble.getConnectString(relayHost));
  const snapshotsBefore = ensemble.countSnapshotsSent();
  if (writesPerSecond > 0) await WriteLoad.start(ensemble.members, writesPerSecond);
  const path = createUniquePath("needle");
  relay.corruptMarker(`the data of ${path}.`);
  await createMarkerZnode(ensemble, path);
  await assertDifferenceReported(observer, Date.now());
  const { path: reportedPath, outliers } = observer.lines.at(-1) ?? {};
  assertEqual([reportedPath, outliers], [path, [254]], "reported znode and outlier");
  assertEqual(
    [relay.corruptedCount, ensemble.countSnapshotsSent() - snapshotsBefore],
    [1, 0],
    "bytes corrupted and snapshots sent",
  );
}

async function checkCorruptSnapshot(ensemble: ProductionEnsemble): Promise<void> {
  const relay = await Relay.open(ensemble);
  relay.corruptMarker(await createMarkerZnode(ensemble));
  await WriteLoad.start(ensemble.members, 20);
  const snapshotsBefore = ensemble.countSnapshotsSent();
  await assertDifferenceReported(await Observer.spawn(ensemble.getConnectString(relayHost)), Date.now());
  assertEqual(
    [relay.corruptedCount, ensemble.countSnapshotsSent() - snapshotsBefore],
    [1, 1],
    "bytes corrupted and snapshots sent",
  );
}

/**
 * Checks that a corrupt snapshot is reported once the leader becomes idle. While the leader is busy, its
 * digests may be incorrect because of requests sent before the observer started.
 */
async function checkCorruptSnapshotUnderFlood(ensemble: ProductionEnsemble): Promise<void> {
  const relay = await Relay.open(ensemble);
  relay.corruptMarker(await createMarkerZnode(ensemble));
  const stopFlood = await startWriteFlood((await ensemble.waitForLeader()).port);
  const observer = await Observer.spawn(ensemble.getConnectString(relayHost));
  const hasExited = (): boolean => observer.exitStatus !== undefined;
  await waitUntil(
    "three progress lines",
    () => hasExited() || observer.lines.filter(isProgressLine).length >= 3,
  );
  printNote(
    hasExited()
      ? "the observer exited during the write flood"
      : "the observer reported nothing during the write flood",
  );
  stopFlood();
  await WriteLoad.start(ensemble.members, 20);
  await assertDifferenceReported(observer, Date.now());
}

/**
 * Checks that the observer reports a divergent voter. Restarts a follower from a log with a corrupted byte
 * that ZooKeeper does not detect.
 */
async function checkDivergentVoter(options: ProductionOptions): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive(options);
  const path = createUniquePath("needle");
  const marker = await createMarkerZnode(ensemble, path);
  const load = await WriteLoad.start(ensemble.members, 200);
  const args = options.adminServers === "perMember" ? ["--admin-servers", ensemble.adminServers] : [];
  const addresses =
    options.adminServers === "perMember" ? ensemble.getConnectString() : await proxyDefaultPorts(ensemble);
  const observer = await Observer.start(addresses, { args });
  await load.waitForWrites(300);
  await observer.waitForProgress();
  await load.stop();
  const isDivergenceReport = (line: Readonly<Record<string, unknown>>): boolean =>
    line["event"] === "voters-differ";
  assertEqual(observer.lines.filter(isDivergenceReport), [], "divergence reports while the voters agree");
  const divergentVoter = await ensemble.waitForFollower();
  await divergentVoter.stop();
  corruptByteSilently(divergentVoter.dataDir, "log", marker);
  await divergentVoter.start();
  assertTrue(
    (await (await openSession(divergentVoter.port)).getData(path)) !== marker,
    "the follower did not load the corrupted data",
  );
  await WriteLoad.start(ensemble.members, 200);
  const startMs = Date.now();
  const {
    servers,
    zxid,
    outliers,
    path: reportedPath,
  } = await observer.waitForLine("the observer reports that the voters differ", isDivergenceReport, 0, 150);
  printNote(
    `reported after ${Math.round((Date.now() - startMs) / 1000)} s: ${JSON.stringify({ zxid, servers })}`,
  );
  assertTrue(
    Array.isArray(servers) && servers.includes(divergentVoter.sid),
    `the report does not list server ${divergentVoter.sid}`,
  );
  assertEqual([outliers, reportedPath], [[divergentVoter.sid], path], "reported outlier and znode");
  await observer.waitForMoreComparisons();
  sendSignal(observer.pid, "SIGTERM");
  assertEqual(await observer.waitForExit(), 1, "exit code while the voters differ");
}

const corruptionCases = {
  "a transaction on the wire": (ensemble: ProductionEnsemble) => checkCorruptTransaction(ensemble, 20),
  "the last write on the wire": (ensemble: ProductionEnsemble) => checkCorruptTransaction(ensemble, 0),
  "a transaction on the wire under load": (ensemble: ProductionEnsemble) =>
    checkCorruptTransaction(ensemble, 2000),
  "the snapshot on the wire": checkCorruptSnapshot,
  "the snapshot on the wire once the leader becomes idle": checkCorruptSnapshotUnderFlood,
  "a snapshot on disk": (ensemble: ProductionEnsemble) => checkCorruptFile(ensemble, "snapshot"),
  "a transaction log on disk": (ensemble: ProductionEnsemble) => checkCorruptFile(ensemble, "log"),
};
const hosts = ["127.0.0.11", "127.0.0.12", "127.0.0.13"];

export const differenceChecks: Check[] = [
  ...[controlKind, "apache-3.6.4", "apache-3.4.14"].flatMap((kind) =>
    Object.entries(corruptionCases).map(([name, run], i) => ({
      name: `difference ${kind}: detects a corrupt byte in ${name}`,
      isInSlice: kind === controlKind && i === 0,
      run: async () => run(await ProductionEnsemble.getShared({ kind })),
    })),
  ),
  {
    name: `difference ${controlKind}: detects a divergent voter through --admin-servers`,
    run: () => checkDivergentVoter({ kind: controlKind, adminServers: "perMember" }),
  },
  {
    name: "difference apache-3.6.4: detects a divergent voter through the default AdminServer port",
    run: () => checkDivergentVoter({ kind: "apache-3.6.4", adminServers: "default", hosts }),
  },
];
