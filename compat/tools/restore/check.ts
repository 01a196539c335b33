// Tests every backup and restore procedure in docs/backup.md, the way an operator would perform it.
//
//   npx tsx compat/tools/restore/check.ts [filter…]
//
// Arguments select checks by name. Set FIRST_PORT to use consecutive ports from that number instead of
// arbitrary free ports.
import { cp, mkdir, readdir, rename, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { fail, pass, printTotals } from "../../../test/harness/results.ts";
import type { Ensemble } from "../../harness/ensemble.ts";
import { installBackup, restoreOnline, takeBackup } from "./guideCommands.ts";
import {
  createEnsemble,
  createNodes,
  expectNodes,
  expectNodesOnAll,
  postRestore,
  restore,
  runDir,
  startedServers,
  startServer,
  takeSnapshot,
} from "./servers.ts";

/** Takes a snapshot from a `sourceKind` server and restores it into a `targetKind` server. */
async function checkSnapshotTransfer(sourceKind: string, targetKind: string): Promise<void> {
  const source = await startServer(sourceKind, `${sourceKind}-to-${targetKind}-source`);
  const target = await startServer(targetKind, `${sourceKind}-to-${targetKind}-target`);
  try {
    await createNodes(source.port, "/a", "/a/b");
    await createNodes(target.port, "/other");
    const snapshot = await takeSnapshot(source.adminUrl);
    await restore(target.adminUrl, snapshot);
    const expected = { "/a/b": true, "/other": false };
    await expectNodes(target.port, expected);
    await createNodes(target.port, "/after");
    if (targetKind === "apache") return;
    await target.stop();
    const restartedTarget = await startServer(targetKind, target.dir);
    await expectNodes(restartedTarget.port, { ...expected, "/after": true });
    await restartedTarget.stop();
  } finally {
    await source.stop();
    await target.stop();
  }
}

async function findNewestSnapshot(dir: string): Promise<string> {
  const versionDir = join(dir, "data", "version-2");
  const names = (await readdir(versionDir)).filter((name) => /^snapshot\.[0-9a-f]+$/.test(name));
  const parseZxid = (name: string): number => parseInt(name.slice(9), 16);
  const newestSnapshot = names.toSorted((a, b) => parseZxid(a) - parseZxid(b)).at(-1);
  if (newestSnapshot === undefined) throw new Error(`${versionDir} has no snapshot`);
  return join(versionDir, newestSnapshot);
}

/** Moves `version-2` aside and creates a new one that contains only the given snapshot. */
async function replaceDataWithSnapshot(dir: string, snapshot: string): Promise<void> {
  const versionDir = join(dir, "data", "version-2");
  await rename(versionDir, join(dir, "before")).catch(() => undefined);
  await mkdir(versionDir, { recursive: true });
  await cp(snapshot, join(versionDir, basename(snapshot)));
}

/**
 * Creates a snapshot that contains the given znode, copies it to `<dir>-copy`, and returns its file name.
 * Leaves the server stopped.
 */
async function createSnapshotWithZnode(dir: string, path: string): Promise<string> {
  let server = await startServer("zabra", dir);
  await createNodes(server.port, path);
  await server.stop();
  // A standalone server writes a snapshot shortly after a startup that replayed transactions.
  server = await startServer("zabra", dir);
  while (basename(await findNewestSnapshot(dir)) === "snapshot.0")
    await new Promise((resolve) => setTimeout(resolve, 50));
  const file = await findNewestSnapshot(dir);
  await cp(file, join(`${dir.replace(/-source$/, "")}-copy`, basename(file)));
  await server.stop();
  return basename(file);
}

/**
 * Restores a standalone server first from a single snapshot file, and then from a copy of a stopped server's
 * data directory.
 */
async function checkStandaloneFromFiles(): Promise<void> {
  const dir = join(runDir, "lone");
  const snapshot = join(`${dir}-copy`, await createSnapshotWithZnode(dir, "/a"));
  let server = await startServer("zabra", dir);
  await createNodes(server.port, "/b");
  await server.stop();
  const offlineCopyDir = join(runDir, "lone-stopped");
  await cp(join(dir, "data"), offlineCopyDir, { recursive: true });

  await replaceDataWithSnapshot(dir, snapshot);
  server = await startServer("zabra", dir);
  await expectNodes(server.port, { "/a": true, "/b": false });
  await createNodes(server.port, "/c");
  await server.stop();

  await rm(join(dir, "data"), { recursive: true });
  await cp(offlineCopyDir, join(dir, "data"), { recursive: true });
  server = await startServer("zabra", dir);
  await expectNodes(server.port, { "/a": true, "/b": true, "/c": false });
  await server.stop();
}

// Ensemble checks

async function withEnsemble(
  name: string,
  run: (ensemble: Ensemble) => Promise<void>,
  kinds: readonly string[] = ["zabra", "zabra", "zabra"],
  settings: Readonly<Record<string, string>> = {},
): Promise<void> {
  const ensemble = await createEnsemble(name, kinds, settings);
  try {
    await run(ensemble);
  } finally {
    await ensemble.stop();
  }
}

const checkLostDisk = (): Promise<void> =>
  withEnsemble("lost-disk", async (ensemble) => {
    await ensemble.start();
    const [wipedMember] = ensemble.members;
    await createNodes(wipedMember.port, "/a");
    await wipedMember.stop();
    wipedMember.wipe();
    await createNodes(ensemble.members[1].port, "/b");
    await ensemble.start([wipedMember]);
    await expectNodesOnAll(ensemble, { "/a": true, "/b": true });
  });

const checkEnsembleFromSnapshot = (): Promise<void> =>
  withEnsemble("whole", async (ensemble) => {
    const sourceDir = join(runDir, "whole-source");
    const snapshotCopy = join(runDir, "whole-copy", await createSnapshotWithZnode(sourceDir, "/a"));
    await ensemble.start();
    const [firstMember] = ensemble.members;
    await createNodes(firstMember.port, "/b");
    await ensemble.stop();
    for (const { dir } of ensemble.members) await replaceDataWithSnapshot(dir, snapshotCopy);
    await ensemble.start();
    await expectNodesOnAll(ensemble, { "/a": true, "/b": false });
    await createNodes(firstMember.port, "/c");
    await expectNodesOnAll(ensemble, { "/c": true });
  });

const checkStandaloneToEnsemble = (): Promise<void> =>
  withEnsemble("grown", async (ensemble) => {
    const server = await startServer("zabra", "grown-source");
    await createNodes(server.port, "/a");
    await server.stop();
    for (const member of ensemble.members)
      await cp(join(server.dataDir, "version-2"), join(member.dataDir, "version-2"), { recursive: true });
    await ensemble.start();
    await expectNodesOnAll(ensemble, { "/a": true });
    await createNodes(ensemble.members[2].port, "/b");
  });

/** Restores a running ensemble through its leader. */
async function checkOnlineRestore(ensemble: Ensemble): Promise<void> {
  // Start the first member last, so that one of the other two is the leader.
  const [firstMember, ...otherMembers] = ensemble.members;
  await ensemble.start(otherMembers);
  await ensemble.start([firstMember]);
  const leader = await ensemble.getLeader();
  const follower = otherMembers.find((member) => member !== leader) ?? leader;
  await createNodes(follower.port, "/a");
  const snapshot = await takeSnapshot(leader.adminUrl);
  await createNodes(follower.port, "/b");
  await restore(leader.adminUrl, snapshot);
  await ensemble.waitUntilServing();
  await expectNodesOnAll(ensemble, { "/a": true, "/b": false });
  await createNodes(follower.port, "/c");
  await ensemble.stop();
  await ensemble.start();
  await expectNodesOnAll(ensemble, { "/a": true, "/b": false, "/c": true });
}

/**
 * Runs the backup guide's commands on a standalone server: back up, verify, restore online, and restore
 * from the file.
 */
async function checkGuideOnStandalone(compression: string): Promise<void> {
  const settings = { "snapshot.compression.method": compression };
  const dir = join(runDir, `manual-${compression}`);
  let server = await startServer("zabra", dir, settings);
  await createNodes(server.port, "/a");
  const backup = await takeBackup(dir, server.adminUrl);
  await createNodes(server.port, "/b");
  await restoreOnline(dir, server.adminUrl);
  await expectNodes(server.port, { "/a": true, "/b": false });
  await createNodes(server.port, "/c");
  await server.stop();
  await installBackup(join(dir, "data"), backup);
  server = await startServer("zabra", dir, settings);
  await expectNodes(server.port, { "/a": true, "/b": false, "/c": false });
  await server.stop();
  // Roll back to ZooKeeper.
  await installBackup(join(dir, "data"), backup);
  server = await startServer("zabra", dir, settings);
  await server.stop();
  server = await startServer("apache", dir);
  await expectNodes(server.port, { "/a": true, "/b": false });
  await server.stop();
}

/** Runs the backup guide's commands against each member in turn. */
async function checkGuideOnEnsemble(ensemble: Ensemble): Promise<void> {
  await ensemble.start();
  const [firstMember] = ensemble.members;
  await createNodes(firstMember.port, "/a");
  let backup = { file: "", zxid: "" };
  for (const member of ensemble.members) {
    const adminUrl = member.adminUrl;
    backup = await takeBackup(member.dir, adminUrl);
    await createNodes(member.port, "/b");
    await restoreOnline(member.dir, adminUrl);
    await expectNodesOnAll(ensemble, { "/a": true, "/b": false });
  }
  await createNodes(firstMember.port, "/c");
  await ensemble.stop();
  for (const { dir } of ensemble.members) await installBackup(join(dir, "data"), backup);
  await ensemble.start();
  await expectNodesOnAll(ensemble, { "/a": true, "/b": false, "/c": false });
}

/**
 * Checks that an online restore is rejected and changes no data while ZooKeeper is the leader. A ZooKeeper
 * leader cannot propagate a restore to its followers.
 */
async function checkApacheLeader(ensemble: Ensemble): Promise<void> {
  // When both servers are empty, the server with the higher ID wins the election.
  const [firstMember, secondMember, apacheMember] = ensemble.members;
  await ensemble.start([apacheMember, firstMember]);
  await ensemble.start([secondMember]);
  if ((await ensemble.getLeader()) !== apacheMember)
    throw new Error("expected the ZooKeeper server to be the leader");
  await createNodes(firstMember.port, "/a");
  const snapshot = await takeSnapshot(firstMember.adminUrl);
  await createNodes(firstMember.port, "/b");
  const response = await postRestore(firstMember.adminUrl, snapshot);
  const body = await response.text();
  if (response.ok || !/stop the leader so that a Zabra server takes over/.test(body))
    throw new Error(`unexpected response: ${body}`);
  await expectNodesOnAll(ensemble, { "/a": true, "/b": true });
  // Follow the advice in the error response.
  await apacheMember.stop();
  await restore(firstMember.adminUrl, snapshot);
  await ensemble.start([apacheMember]);
  await expectNodesOnAll(ensemble, { "/a": true, "/b": false });
}

const guideMemberKinds = ["zabra", "zabra", "zabra", "zabra"];
const checks: Readonly<Record<string, () => Promise<void>>> = {
  "Zabra restores a snapshot streamed from ZooKeeper": () => checkSnapshotTransfer("apache", "zabra"),
  "ZooKeeper restores a snapshot streamed from Zabra": () => checkSnapshotTransfer("zabra", "apache"),
  "Zabra restores a snapshot streamed from Zabra": () => checkSnapshotTransfer("zabra", "zabra"),
  "restores a standalone server from a snapshot file or a data directory copy": checkStandaloneFromFiles,
  "resyncs a member that lost its disk": checkLostDisk,
  "restores an ensemble from one snapshot file": checkEnsembleFromSnapshot,
  "converts a standalone server to an ensemble": checkStandaloneToEnsemble,
  "restores a running ensemble through its leader": () => withEnsemble("live", checkOnlineRestore),
  "restores a running ensemble that has a ZooKeeper follower": () =>
    withEnsemble("mixed", checkOnlineRestore, ["apache", "zabra", "zabra"]),
  "rejects an online restore while ZooKeeper is the leader": () =>
    withEnsemble("apache-leads", checkApacheLeader, ["zabra", "zabra", "apache"]),
  "the commands in docs/backup.md restore a standalone server": () => checkGuideOnStandalone("none"),
  "the commands in docs/backup.md restore a standalone server with gz snapshots": () =>
    checkGuideOnStandalone("gz"),
  "the commands in docs/backup.md restore a standalone server with snappy snapshots": () =>
    checkGuideOnStandalone("snappy"),
  "the commands in docs/backup.md restore an ensemble through any member": () =>
    withEnsemble("manual", checkGuideOnEnsemble, guideMemberKinds),
  "the commands in docs/backup.md restore an ensemble with gz snapshots": () =>
    withEnsemble("manual-gz-members", checkGuideOnEnsemble, guideMemberKinds, {
      "snapshot.compression.method": "gz",
    }),
};

const filters = process.argv.slice(2);
for (const [name, check] of Object.entries(checks)) {
  if (filters.length > 0 && !filters.some((filter) => name.includes(filter))) continue;
  const startMs = Date.now();
  try {
    await check();
    pass(`${name} ${Date.now() - startMs} ms`);
  } catch (error) {
    fail(error, `${name}: `);
  } finally {
    await Promise.all(startedServers.splice(0).map(async (server) => server.kill()));
  }
}
if (process.env["KEEP"] === undefined) await rm(runDir, { recursive: true, force: true });
process.exitCode = printTotals();
