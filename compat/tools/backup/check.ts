// Tests zabra backup, restore, export and import with ZooKeeper servers as sources and targets while clients
// are writing. Arguments filter the checks by name.
//   npx tsx compat/tools/backup/check.ts [filter…]
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, readdir, rm, writeFile } from "node:fs/promises";
import { createConnection, createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { fail, pass, printTotals } from "../../../test/harness/results.ts";
import { zabraBin } from "../../harness/paths.ts";
import { superUser } from "../../harness/server.ts";
import { createEnsemble, runDir, startedServers, startServer } from "../restore/servers.ts";

const authArgs = ["--auth", `digest:${superUser}`];
const settings = { extendedTypesEnabled: "true" };

interface CommandOutput {
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a `zabra` subcommand as the superuser. Throws if the command fails. */
async function runZabra(...args: string[]): Promise<CommandOutput> {
  const child = spawn(process.execPath, [zabraBin, ...args, ...authArgs], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  if (child.exitCode !== 0) throw new Error(`zabra ${args.join(" ")}: ${child.exitCode}: ${stderr}`);
  return { stdout, stderr };
}

const exportLines = async (source: string): Promise<string[]> =>
  (await runZabra("export", source)).stdout.split("\n");

function expectEqual(actual: readonly string[], expected: readonly string[], description: string): void {
  const mismatchIndex = expected.findIndex((line, i) => actual[i] !== line);
  if (mismatchIndex !== -1 || actual.length !== expected.length)
    throw new Error(
      `${description}: line ${mismatchIndex + 1} is ${actual[mismatchIndex]}, expected ${expected[mismatchIndex]}`,
    );
}

/**
 * Starts writing as fast as the server allows. `slowDown()` lengthens the pause between writes. `stop()` ends
 * the load and resolves with the number of writes.
 */
function startLoad(zk: ZooKeeper): { slowDown: () => void; stop: () => Promise<number> } {
  let isStopped = false;
  let pauseMs = 0;
  let writeCount = 0;
  const runWriter = async (name: string): Promise<void> => {
    await zk.create(`/load-${name}`);
    for (let i = 0; !isStopped; i++) {
      await zk.multi([
        { create: `/load-${name}/${i}`, data: String(i) },
        { set: `/load-${name}`, data: String(i) },
      ]);
      if (i % 3 === 0) await zk.delete(`/load-${name}/${i}`);
      writeCount++;
      if (pauseMs > 0) await delay(pauseMs);
    }
  };
  const writers = Promise.all(["a", "b", "c", "d"].map(runWriter));
  // If a check fails, its server is killed while the load is running. The resulting rejection must not abort
  // the remaining checks.
  writers.catch(() => undefined);
  return {
    slowDown: () => void (pauseMs = Math.max(20, pauseMs * 4)),
    stop: async () => {
      isStopped = true;
      await writers;
      return writeCount;
    },
  };
}

const sampleLines = [
  '{"path":"/app","data":"text","next":3000}',
  '{"path":"/app/a","base64":"AAE=","acl":["world:anyone:r","digest:bob:aGFzaA==:cdrwa"]}',
  '{"path":"/app/box","data":null,"container":true}',
  '{"path":"/app/box/thing","data":""}',
  '{"path":"/app/soon-gone","data":"é😀","ttlMs":600000}',
  '{"path":"/zookeeper/quota/app/zookeeper_limits","data":"count=50,bytes=-1"}',
];

/**
 * Backs up a `sourceImpl` server, restores the backup into a `targetImpl` server, and compares their exports.
 */
async function checkBackupAndRestore(sourceImpl: string, targetImpl: string): Promise<void> {
  const source = await startServer(sourceImpl, `${sourceImpl}-to-${targetImpl}-source`, settings);
  const target = await startServer(targetImpl, `${sourceImpl}-to-${targetImpl}-target`, settings);
  const file = join(runDir, `${sourceImpl}-to-${targetImpl}.jsonl`);
  await writeFile(file, sampleLines.join("\n"));
  await runZabra("import", file, "--yes", "--server", source.connectString);
  const zk = await connect(source.connectString);
  try {
    const sequentialPath = await zk.create("/app/", "", { mode: "persistent-sequential" });
    if (sequentialPath !== "/app/0000003000") throw new Error(`unexpected sequential path ${sequentialPath}`);
    const expected = await exportLines(source.adminUrl);
    const missingLine = sampleLines.slice(1).find((line) => !expected.includes(line));
    if (missingLine !== undefined) throw new Error(`the export is missing ${missingLine}`);
    const backupDir = join(runDir, `${sourceImpl}-to-${targetImpl}-backups`);
    await runZabra("backup", backupDir, "--from", source.adminUrl, "--gzip");
    const targetClient = await connect(target.connectString);
    await targetClient.create("/mine", "", { mode: "ephemeral" });
    await runZabra("restore", backupDir, "--yes", "--server", target.connectString);
    const { state } = targetClient.session;
    if (state !== "connected" || (await targetClient.exists("/mine")) === null)
      throw new Error("the restore closed an existing session");
    await targetClient.close();
    const extendedFieldPattern = /,"(?:container|ttlMs|next)":\w+/g;
    const stripExtendedFields = (lines: readonly string[]): string[] =>
      lines.map((line) => line.replace(extendedFieldPattern, ""));
    const restoredLines = await exportLines(target.adminUrl);
    // Skip the root znode, whose child counter differs because /mine was created on the target.
    expectEqual(restoredLines.slice(1), expected.slice(1), "export of the restored server");
    const clientPortLines = (await runZabra("export", "--server", target.connectString)).stdout.split("\n");
    expectEqual(
      stripExtendedFields(clientPortLines),
      stripExtendedFields(restoredLines),
      "export through the client port",
    );
  } finally {
    await zk.close();
  }
}

/** Imports quota znodes that older servers accept into a ZooKeeper server that rejects them. */
async function checkMalformedQuotas(): Promise<void> {
  const { connectString } = await startServer("apache", "malformed-quotas", settings);
  const file = join(runDir, "malformed-quotas.jsonl");
  const formatLines = (dataByPath: Record<string, string | null>): string[] =>
    Object.entries(dataByPath).map(([path, data]) => JSON.stringify({ path, data }));
  const [limitsOfA, limitsOfB] = ["a", "b"].map((name) => `/zookeeper/quota/${name}/zookeeper_limits`);
  const stored = { "/a": "1", "/b": "2", [limitsOfA]: "count=ten,bytes=5", [limitsOfB]: null };
  await writeFile(
    file,
    formatLines({
      ...stored,
      "/zookeeper/quota/zookeeper_limits": "count=5",
      "/zookeeper/quota/zookeeper_limits/child": "",
    }).join("\n"),
  );
  const expected = formatLines({
    ...stored,
    [limitsOfA]: "count=-1,bytes=5",
    [limitsOfB]: "count=-1,bytes=-1",
  });
  // The second import finds the znodes, and tries to change their data.
  for (let i = 0; i < 2; i++) {
    const { stderr } = await runZabra("import", file, "--yes", "--server", connectString);
    if (!stderr.includes("warning: the server rejects the invalid quota znode")) throw new Error(stderr);
    const lines = (await runZabra("export", "--server", connectString)).stdout.split("\n");
    expectEqual(
      lines.filter((line) => /"\/[ab]"|zookeeper_limits/.test(line)),
      expected,
      "export",
    );
  }
}

/**
 * Checks that copies of a running server's data directories, taken while clients write, allow recovery to any
 * point in time.
 */
async function checkPointInTimeRecovery(implementation: string): Promise<void> {
  const source = await startServer(implementation, `${implementation}-moments`, settings);
  const zk = await connect(source.connectString);
  const load = startLoad(zk);
  const backupDir = join(runDir, `${implementation}-moment-backups`);
  const markers: { zxid: bigint; lines: string[] }[] = [];
  for (let i = 0; i < 3; i++) {
    await runZabra("backup", backupDir, "--from", source.dataDir, "--keep", "2");
    await zk.create(`/mark-${i}`);
    const stat = await zk.exists(`/mark-${i}`);
    markers.push({ zxid: stat?.czxid ?? 0n, lines: [`/mark-${i}`] });
  }
  const writeCount = await load.stop();
  if (writeCount < 100) throw new Error(`expected at least 100 writes, got ${writeCount}`);
  await runZabra("backup", backupDir, "--from", source.dataDir, "--keep", "2");
  const backups = await readdir(backupDir);
  if (backups.length !== 2) throw new Error(`expected 2 retained backups, got ${backups.length}`);
  for (const [i, { zxid }] of markers.entries()) {
    const { stdout, stderr } = await runZabra("export", backupDir, "--zxid", `0x${zxid.toString(16)}`);
    if (stderr.includes("contains only some of"))
      throw new Error(`the export at marker ${i} is not consistent: ${stderr}`);
    const markerPresence = markers.map((_, markerIndex) => stdout.includes(`"/mark-${markerIndex}"`));
    if (markerPresence.some((isPresent, markerIndex) => isPresent !== markerIndex <= i))
      throw new Error(`the export at marker ${i} contains the wrong markers: ${String(markerPresence)}`);
  }
  expectEqual(
    await exportLines(backupDir),
    await exportLines(source.adminUrl),
    "export of the latest backup",
  );
  await zk.close();
}

/**
 * Checks whether an export is a consistent point-in-time state. Each transaction in `startLoad` creates a
 * child and sets the parent's data to the same number. Every third child is deleted afterward.
 */
function isConsistent(lines: readonly string[]): boolean {
  const dataByPath = new Map(
    lines
      .filter((line) => line !== "")
      .map((line) => {
        const znode = JSON.parse(line) as { path: string; data: string };
        return [znode.path, znode.data];
      }),
  );
  return ["a", "b", "c", "d"].every((name) => {
    const lastIndex = Number(dataByPath.get(`/load-${name}`) ?? 0);
    const isPresent = lastIndex % 3 === 0 || dataByPath.has(`/load-${name}/${lastIndex}`);
    return isPresent && !dataByPath.has(`/load-${name}/${lastIndex + 1}`);
  });
}

/**
 * Takes snapshots over HTTP while clients write. `zabra backup` must print a warning for every inconsistent
 * snapshot.
 */
async function checkSnapshotsUnderLoad(implementation: string): Promise<void> {
  const source = await startServer(implementation, `${implementation}-load`, settings);
  const zk = await connect(source.connectString);
  const load = startLoad(zk);
  let warningCount = 0;
  let backupCount = 0;
  // Under full load, a snapshot almost always overlaps a write, so reduce the load until a backup is
  // consistent.
  for (let i = 0; i < 5 || (warningCount === i && i < 10); i++) {
    if (i >= 5) load.slowDown();
    backupCount++;
    const backupDir = join(runDir, `${implementation}-load-backups-${i}`);
    const { stderr } = await runZabra("backup", backupDir, "--from", source.adminUrl);
    const hasWarning = stderr.includes("contains only some of");
    if (hasWarning) warningCount++;
    if (!hasWarning && !isConsistent(await exportLines(backupDir)))
      throw new Error(`backup ${i} is inconsistent but printed no warning: ${stderr}`);
  }
  if (warningCount === backupCount) throw new Error("no backup is a consistent point-in-time snapshot");
  await load.stop();
  await zk.close();
}

/**
 * Backs up an idle ZooKeeper server, and requests more snapshots until a proxy sees the first download end.
 * They have the same zxid, so ZooKeeper overwrites the file that it is sending.
 */
async function checkOverwrittenSnapshot(): Promise<void> {
  const source = await startServer("apache", "overwritten", settings);
  const zk = await connect(source.connectString);
  for (let i = 0; i < 20; i++)
    await zk.multi(Array.from({ length: 1000 }, (_, j) => ({ create: `/${i}-${j}`, data: "x" })));
  await zk.close();
  let hasDownloadEnded = false;
  const requestSnapshots = async (): Promise<void> => {
    const headers = { authorization: `digest ${superUser}` };
    do await (await fetch(`${source.adminUrl}/commands/snapshot?streaming=false`, { headers })).text();
    while (!hasDownloadEnded);
  };
  const proxy = createServer((socket) => {
    const upstream = createConnection(Number(new URL(source.adminUrl).port), "127.0.0.1");
    pipeline(socket, upstream, socket, () => void (hasDownloadEnded = true));
  }).unref();
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const backupDir = join(runDir, "overwritten-backups");
  await Promise.all([
    requestSnapshots(),
    requestSnapshots(),
    runZabra("backup", backupDir, "--from", proxyUrl),
  ]);
  expectEqual(await exportLines(backupDir), await exportLines(source.adminUrl), "the backup");
}

/** Checks that a subtree can be restored through one ensemble member while the other members keep serving. */
async function checkSubtreeRestore(): Promise<void> {
  const ensemble = await createEnsemble("subtree", ["apache", "zabra", "zabra"], settings);
  await ensemble.start();
  try {
    const [firstMember, secondMember] = ensemble.members;
    const zk = await connect(`127.0.0.1:${secondMember.port}`);
    await zk.create("/app", "before");
    await zk.create("/app/job-", "", { mode: "persistent-sequential" });
    const backupDir = join(runDir, "subtree-backups");
    const adminUrls = ensemble.members.map((member) => member.adminUrl).join(",");
    await runZabra("backup", backupDir, "--from", `http://127.0.0.1:1,${adminUrls}`);
    await zk.delete("/app", { recursive: true });
    await zk.create("/other", "after");
    await runZabra(
      "restore",
      backupDir,
      "--path",
      "/app",
      "--yes",
      "--server",
      `127.0.0.1:${firstMember.port}`,
    );
    await zk.sync();
    const sequentialPath = await zk.create("/app/job-", "", { mode: "persistent-sequential" });
    if (sequentialPath !== "/app/job-0000000001")
      throw new Error(`unexpected sequential path ${sequentialPath}`);
    if ((await zk.exists("/other")) === null)
      throw new Error("the restore changed znodes outside the subtree");
    await zk.close();
  } finally {
    await ensemble.stop();
  }
}

/** Checks that both ZooKeeper and Zabra can use a copy of a backup as their data directory. */
async function checkStartFromBackup(): Promise<void> {
  const source = await startServer("apache", "copy-source", settings);
  const zk = await connect(source.connectString);
  await zk.create("/app", "text");
  const backupDir = join(runDir, "copy-backups");
  for (const backupSource of [source.adminUrl, source.dataDir]) {
    const backup = (await runZabra("backup", backupDir, "--from", backupSource)).stdout.trim();
    for (const implementation of ["apache", "zabra"]) {
      const targetDir = join(
        runDir,
        `copy-${implementation}-${backupSource === source.adminUrl ? "http" : "directory"}`,
      );
      await cp(backup, join(targetDir, "data"), { recursive: true });
      const server = await startServer(implementation, targetDir, settings);
      expectEqual(
        await exportLines(server.adminUrl),
        await exportLines(source.adminUrl),
        `${implementation} started from a backup copy`,
      );
    }
  }
  await zk.close();
}

const checks: Readonly<Record<string, () => Promise<void>>> = {
  "imports malformed quotas into ZooKeeper": checkMalformedQuotas,
  "restores a ZooKeeper backup into Zabra": () => checkBackupAndRestore("apache", "zabra"),
  "restores a Zabra backup into ZooKeeper": () => checkBackupAndRestore("zabra", "apache"),
  "supports point-in-time recovery from a backup of a running ZooKeeper server": () =>
    checkPointInTimeRecovery("apache"),
  "supports point-in-time recovery from a backup of a running Zabra server": () =>
    checkPointInTimeRecovery("zabra"),
  "backs up ZooKeeper over HTTP under load": () => checkSnapshotsUnderLoad("apache"),
  "backs up ZooKeeper over HTTP while other snapshots overwrite the file": checkOverwrittenSnapshot,
  "restores a subtree in a mixed ensemble": checkSubtreeRestore,
  "starts ZooKeeper and Zabra with a backup as the data directory": checkStartFromBackup,
};

const filters = process.argv.slice(2);
for (const [name, runCheck] of Object.entries(checks)) {
  if (filters.length > 0 && !filters.some((filter) => name.includes(filter))) continue;
  const startMs = Date.now();
  try {
    await runCheck();
    pass(`${name} ${Date.now() - startMs} ms`);
  } catch (error) {
    fail(error, `${name}: `);
  } finally {
    await Promise.all(startedServers.splice(0).map(async (server) => server.kill()));
  }
}
if (process.env["KEEP"] === undefined) await rm(runDir, { recursive: true, force: true });
process.exit(printTotals());
