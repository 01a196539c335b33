import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, cpSync, mkdirSync, readdirSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { Code, CreateFlags, openAcl, requests } from "../../../test/harness/rawClient.ts";
import { controlKind, controlVersion } from "../../harness/paths.ts";
import { startStandalone } from "../../harness/server.ts";
import { createUniquePath, createZnode, openSession, WriteLoad, writeRepeatedly } from "./clients.ts";
import {
  addCleanup,
  assertEqual,
  assertTrue,
  createTempDir,
  printNote,
  waitUntil,
  type Check,
} from "./harness.ts";
import { isProgressLine, Observer, program, sendSignal } from "./observer.ts";
import { fetchZxid, probeLeader, ProductionEnsemble } from "./productionEnsemble.ts";

/* Tests `zabra observe` against a default-configured ensemble of each ZooKeeper version and of Zabra. */

const authHeaders = { Authorization: "digest operator:secret" };

async function checkFirstLine(ensemble: ProductionEnsemble, observer: Observer): Promise<void> {
  const leader = await ensemble.waitForLeader();
  const { id, leader: leaderId, version, proof: verificationMode } = observer.firstLine;
  const leaderVersion = /version: (\d+\.\d+\.\d+)/.exec(
    await sendFourLetterCommand(leader.port, "srvr"),
  )?.[1];
  assertEqual(
    { id, leaderId, version, proof: verificationMode },
    {
      id: 254,
      leaderId: leader.sid,
      version: leaderVersion,
      proof: ensemble.isLegacy ? "reads" : "digests",
    },
    "the first line",
  );
  assertEqual(observer.lines[0], observer.firstLine, "the first line of stdout");
  assertEqual((statSync(observer.dataDir).mode & 0o777).toString(8), "700", "data directory permissions");
  const response = await fetch(observer.consoleUrl);
  assertTrue(
    response.ok && /<html/i.test(await response.text()),
    `the console did not return an HTML page (status ${response.status})`,
  );
}

/**
 * Opens and closes sessions on the observer and attempts every type of write. Checks that none of this
 * creates a transaction in the ensemble.
 */
async function checkWritesRejected(
  ensemble: ProductionEnsemble,
  observer: Observer,
  path: string,
): Promise<void> {
  const leader = await ensemble.waitForLeader();
  const zxidBefore = await fetchZxid(leader.port);
  const writes = [
    requests.create(`${path}/new`),
    requests.create(`${path}/ephemeral`, "", CreateFlags.ephemeral),
    requests.create2(`${path}/new`),
    requests.createContainer(`${path}/container`),
    requests.setData(path, "changed"),
    requests.setACL(path, openAcl),
    requests.delete(path),
    requests.multi([requests.setData(path, "changed")]),
    requests.reconfig(null, "1"),
  ];
  for (const request of writes) {
    const client = await openSession(observer.port);
    assertEqual(
      (await client.call(request)).err,
      Code.notReadOnly,
      `the error code for opcode ${request.type}`,
    );
    assertTrue(
      (await client.getData(path)) !== null,
      `a read failed after the request with opcode ${request.type}`,
    );
    await client.closeSession();
  }
  for (const command of ["restore", "shed_connections"]) {
    const url = `${observer.consoleUrl}commands/${command}`;
    const response = await fetch(url, { method: "POST", headers: authHeaders, body: '{"percentage":100}' });
    const body = await response.text();
    assertTrue(
      response.status >= 400 && /observ/i.test(body),
      `unexpected response to ${command}: ${response.status} ${body}`,
    );
  }
  // Any request that the observer forwarded to the leader is ordered before this sync.
  const syncClient = await openSession(observer.port);
  await syncClient.call(requests.sync());
  assertEqual(await fetchZxid(leader.port), zxidBefore, "the leader's zxid");
}

async function checkHotPaths(observer: Observer, path: string, count: number): Promise<void> {
  const response = await fetch(`${observer.consoleUrl}commands/hot_paths`);
  const { paths } = (await response.json()) as { paths: { path: string; writes: number }[] };
  const reportedWriteCount = paths.find((entry) => entry.path === path)?.writes ?? 0;
  // Above a few dozen requests per second, the counts are estimates.
  assertTrue(
    reportedWriteCount > count / 3 && reportedWriteCount < count * 3,
    `hot_paths reports ${reportedWriteCount} of ${count} writes to ${path}`,
  );
}

async function checkBasicOperation(ensemble: ProductionEnsemble): Promise<void> {
  const [preexistingPath, hotPath, watchedPath] = ["early", "hot", "watched"].map(createUniquePath);
  const follower = await ensemble.waitForFollower();
  await createZnode(follower.port, preexistingPath, "before the start");
  const snapshotsBefore = ensemble.countSnapshotsSent();
  const observer = await Observer.start(ensemble.getConnectString());
  await checkFirstLine(ensemble, observer);
  const client = await openSession(observer.port);
  assertEqual(
    await client.getData(preexistingPath),
    "before the start",
    "the data of a znode created before the start",
  );
  await client.call(requests.exists(watchedPath, true));
  await createZnode(follower.port, watchedPath);
  assertEqual((await client.next())?.xid, -1, "the xid of the watch event from the observer");
  await writeRepeatedly(follower.port, hotPath, 600);
  await observer.assertSameTree(ensemble);
  await checkHotPaths(observer, hotPath, 600);
  const minComparedCount = ensemble.isLegacy ? 1 : 600;
  const line = await observer.waitForLine(
    `the observer has compared ${minComparedCount} transactions`,
    (entry) => Number(entry["compared"]) >= minComparedCount,
  );
  assertTrue(isProgressLine(line) && /^0x[0-9a-f]+$/.test(String(line["zxid"])), JSON.stringify(line));
  if (!ensemble.isLegacy)
    assertTrue(Number(line["compared"]) < 620, `too many transactions compared: ${JSON.stringify(line)}`);
  // With ZooKeeper 3.4, the observer opens its own session on a follower. That session has already been
  // created, so it cannot advance the leader's zxid during this check.
  await checkWritesRejected(ensemble, observer, hotPath);
  assertEqual(ensemble.countSnapshotsSent() - snapshotsBefore, 1, "snapshots sent");
  await observer.stop();
  if (ensemble.kind === "zabra") return;
  const leader = await ensemble.waitForLeader();
  await waitUntil("the leader has no observers", async () => (await probeLeader(leader)).observerCount === 0);
}

async function checkMetrics(ensemble: ProductionEnsemble): Promise<void> {
  const observer = await Observer.start(ensemble.getConnectString());
  const scrapeWriteMetrics = async (): Promise<Map<string, number>> => {
    const body = await (await fetch(`${observer.consoleUrl}metrics`)).text();
    const rows = [...body.matchAll(/^(\w*(?:write|txn|commit|transaction)\S*) (\S+)$/gim)];
    return new Map(rows.map(([, name, value]) => [name, Number(value)]));
  };
  const metricsBefore = await scrapeWriteMetrics();
  await writeRepeatedly((await ensemble.waitForFollower()).port, createUniquePath("counted"), 777);
  await observer.waitForCatchUp(ensemble);
  const matchingMetrics = [...(await scrapeWriteMetrics())].filter(([name, value]) => {
    const delta = value - (metricsBefore.get(name) ?? 0);
    return delta >= 777 && delta <= 785;
  });
  assertTrue(
    matchingMetrics.length > 0,
    "no metric in /metrics counted the writes made through another member",
  );
  printNote(`counted by ${matchingMetrics.map(([name]) => name).join(", ")}`);
  await observer.stop("SIGINT");
}

async function checkRestarts(ensemble: ProductionEnsemble): Promise<void> {
  const firstRun = await Observer.start(ensemble.getConnectString());
  await writeRepeatedly((await ensemble.waitForFollower()).port, createUniquePath("seen"), 20);
  await firstRun.waitForCatchUp(ensemble);
  await firstRun.stop();
  const snapshotsBefore = ensemble.countSnapshotsSent();
  await writeRepeatedly((await ensemble.waitForFollower()).port, createUniquePath("missed"), 200);
  const secondRun = await Observer.start(ensemble.getConnectString(), { dataDir: firstRun.dataDir });
  await secondRun.assertSameTree(ensemble);
  for (const pid of secondRun.listProcesses()) sendSignal(pid, "SIGKILL");
  await secondRun.waitForExit();
  await writeRepeatedly((await ensemble.waitForFollower()).port, createUniquePath("missed"), 200);
  const thirdRun = await Observer.start(ensemble.getConnectString(), { dataDir: firstRun.dataDir });
  await thirdRun.assertSameTree(ensemble);
  assertEqual(
    ensemble.countSnapshotsSent() - snapshotsBefore,
    0,
    "snapshots sent for restarts on the same data directory",
  );
  await thirdRun.stop();
}

async function checkLeaderFailover(ensemble: ProductionEnsemble): Promise<void> {
  const load = await WriteLoad.start(ensemble.members, 20);
  const observer = await Observer.start(ensemble.getConnectString());
  for (let i = 0; i < 2; i++) {
    const leader = await ensemble.waitForLeader();
    await leader.kill();
    await ensemble.waitForLeader();
    await load.waitForWrites(20);
    await observer.waitForCatchUp(ensemble);
    await leader.launch();
    await ensemble.waitUntilServing();
  }
  await observer.waitForProgress();
  await observer.waitForMoreComparisons();
  await load.stop();
  await observer.assertSameTree(ensemble);
  await observer.stop();
}

async function checkBackup(ensemble: ProductionEnsemble): Promise<void> {
  const [preexistingPath, postStartPath] = ["early", "late"].map(createUniquePath);
  await createZnode((await ensemble.waitForFollower()).port, preexistingPath, "in the snapshot");
  const load = await WriteLoad.start(ensemble.members);
  const observer = await Observer.start(ensemble.getConnectString());
  await createZnode((await ensemble.waitForFollower()).port, postStartPath, "in the log");
  await load.waitForWrites();
  await observer.waitForCatchUp(ensemble);
  const backupDir = join(createTempDir("backup"), "backups");
  await promisify(execFile)(process.execPath, [program, "backup", backupDir, "--from", observer.dataDir]);
  await observer.stop();
  const files = readdirSync(backupDir, { recursive: true, encoding: "utf8" });
  const snapshot = files.find((name) => /snapshot\.[0-9a-f]+$/.test(name));
  assertTrue(snapshot !== undefined, `the backup has no snapshot: ${files.join(" ")}`);
  const dir = createTempDir("on-backup");
  cpSync(join(backupDir, dirname(snapshot)), join(dir, "data", "version-2"), { recursive: true });
  const environment = { APACHE_VERSION: ensemble.kind.split("-")[1] ?? controlVersion };
  const apache = await startStandalone("apache", { dir, environment });
  addCleanup(() => apache.kill());
  const client = await openSession(apache.port);
  const actual = [await client.getData(preexistingPath), await client.getData(postStartPath)];
  assertEqual(actual, ["in the snapshot", "in the log"], "the data that ZooKeeper loaded from the backup");
}

async function checkJoinUnderLoad(ensemble: ProductionEnsemble): Promise<void> {
  const load = await WriteLoad.start(ensemble.members, 2000);
  const snapshotsBefore = ensemble.countSnapshotsSent();
  for (let i = 0; i < 6; i++) {
    const observer = await Observer.start(ensemble.getConnectString());
    await load.waitForWrites(300);
    await observer.waitForCatchUp(ensemble);
    await observer.stop();
  }
  assertEqual(ensemble.countSnapshotsSent() - snapshotsBefore, 6, "snapshots sent for six starts");
}

async function checkDefaults(ensemble: ProductionEnsemble): Promise<void> {
  const defaultObserver = await Observer.start(ensemble.getConnectString().split(",")[0], {
    shouldUseDefaults: true,
  });
  assertEqual(
    [defaultObserver.port, defaultObserver.consoleUrl],
    [2181, "http://127.0.0.1:8080/"],
    "default ports",
  );
  assertTrue(statSync(defaultObserver.dataDir).isDirectory(), "the zabra-observe directory was not created");
  await defaultObserver.stop();
  for (const port of [2181, 8080]) {
    const placeholderServer = createServer((socket) => socket.destroy());
    await once(placeholderServer.listen(port, "127.0.0.1"), "listening");
    addCleanup(() => placeholderServer.close());
  }
  const fallbackObserver = await Observer.start(ensemble.getConnectString(), { shouldUseDefaults: true });
  assertEqual(
    [fallbackObserver.port, fallbackObserver.consoleUrl],
    [2182, "http://127.0.0.1:8081/"],
    "fallback ports",
  );
  await fallbackObserver.stop();
  const helpResult = spawnSync(process.execPath, [program, "observe", "--help"], { encoding: "utf8" });
  assertTrue(helpResult.status === 0 && /laptop/.test(helpResult.stdout), "--help does not mention a laptop");
}

async function checkDurationLimit(ensemble: ProductionEnsemble): Promise<void> {
  const dataDir = join(createTempDir("open"), "data");
  mkdirSync(dataDir);
  chmodSync(dataDir, 0o755);
  // One unreachable address must not cause a failure.
  const addresses = `127.0.0.1:9,${ensemble.getConnectString()}`;
  const observer = await Observer.start(addresses, { dataDir, args: ["--for", "25s"] });
  assertEqual(
    (statSync(dataDir).mode & 0o777).toString(8),
    "700",
    "permissions of the existing data directory",
  );
  assertEqual(await observer.waitForExit(), 0, "exit code");
  assertTrue(
    observer.lines.filter(isProgressLine).length >= 1,
    "no progress line was printed for an idle ensemble",
  );
  assertEqual(
    [typeof observer.lines.at(-1)?.["end"], observer.listProcesses()],
    ["string", []],
    "final line and leftover processes",
  );
}

async function checkHostOption(ensemble: ProductionEnsemble): Promise<void> {
  const observer = await Observer.start(ensemble.getConnectString(), { args: ["--host", "0.0.0.0"] });
  const [port, adminPort] = [observer.port, new URL(observer.consoleUrl).port];
  const listeningSockets = spawnSync("ss", ["-Hltn"], { encoding: "utf8" }).stdout;
  for (const listenPort of [port, adminPort])
    assertTrue(
      new RegExp(`(0\\.0\\.0\\.0|\\*):${listenPort} `).test(listeningSockets),
      `port ${listenPort} is not bound to all interfaces`,
    );
  const credentialsFile = String(observer.firstLine["login"]);
  assertEqual((statSync(credentialsFile).mode & 0o777).toString(8), "600", "credentials file permissions");
  await observer.stop();
}

async function checkTerminalOutput(ensemble: ProductionEnsemble): Promise<void> {
  const args = [process.execPath, program, "observe", ensemble.getConnectString(), "--for", "20s"];
  const command = args.map((arg) => `'${arg.replaceAll("'", "'\\''")}'`).join(" ");
  const cwd = createTempDir("terminal");
  const { stdout } = await promisify(execFile)("script", ["-qec", command, "/dev/null"], { cwd });
  assertTrue(
    stdout.includes("http://127.0.0.1:8080/") && !stdout.includes('{"'),
    `expected human-readable output: ${stdout}`,
  );
}

const kinds = [controlKind, "apache-3.8.4", "apache-3.6.4", "apache-3.4.14", "zabra"];
const allVersionChecks = {
  "serves a read-only replica of the tree": checkBasicOperation,
  "restarts from its data directory without a snapshot transfer": checkRestarts,
  "produces a data directory that can be backed up and loaded by ZooKeeper": checkBackup,
  "needs only one snapshot transfer to join under load": checkJoinUnderLoad,
  "follows the new leader after a failover": checkLeaderFailover,
};
const latestVersionChecks = {
  "counts writes made through other members in /metrics": checkMetrics,
  "uses the default ports and data directory": checkDefaults,
  "exits with code 0 when the --for duration elapses": checkDurationLimit,
  "listens on all interfaces with --host 0.0.0.0": checkHostOption,
  "prints human-readable output on a terminal": checkTerminalOutput,
};

export const contractChecks: Check[] = kinds.flatMap((kind) =>
  Object.entries(kind === kinds[0] ? { ...allVersionChecks, ...latestVersionChecks } : allVersionChecks).map(
    ([name, run]) => ({
      name: `contract ${kind}: ${name}`,
      isInSlice: kind === kinds[0] && run === checkBasicOperation,
      ...(run === checkHostOption ? { requiredCommand: "ss" } : {}),
      ...(run === checkTerminalOutput ? { requiredCommand: "script" } : {}),
      run: async () => run(await ProductionEnsemble.getShared({ kind })),
    }),
  ),
);
