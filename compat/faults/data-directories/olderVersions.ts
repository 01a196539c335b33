/**
 * Tests data directories written by older ZooKeeper versions that were killed under load. Zabra must start
 * from each directory with the same tree and sessions, let the clients resume those sessions, and recover its
 * own later writes after a restart.
 *
 *   npm run compat:older -- [--versions 3.4.14,3.6.4,3.8.4,3.9.5] [--rounds 3] [--seed N] [--server zabra]
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { fail, pass, printTotals } from "../../../test/harness/results.ts";
import { compareNodes, sharedHistoryOptions } from "../../harness/compareTrees.ts";
import { assertNoDigestMismatch } from "../../harness/digests.ts";
import { dumpTree, type TreeDump } from "../../harness/dumpTree.ts";
import { createSeededRandom } from "../../harness/load.ts";
import { startStandalone, type ServerOptions } from "../../harness/server.ts";
import { verifyWriter, Writer } from "../../harness/writer.ts";
import { generateRoundSettings, moveLogs, toLaunchOptions } from "./roundSettings.ts";
import { diffSessions, dumpSessions, type SessionDump } from "./sessionDump.ts";

const { values } = parseArgs({
  options: {
    versions: { type: "string", default: "3.4.14,3.6.4,3.8.4,3.9.5" },
    rounds: { type: "string", default: "3" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    server: { type: "string", default: "zabra" },
  },
});
const seed = Number(values.seed);

interface ServerState {
  readonly tree: TreeDump;
  readonly sessions: SessionDump;
}

/**
 * Starts and kills the given ZooKeeper version several times, then runs Zabra on the resulting data
 * directory.
 */
async function checkVersion(version: string, dir: string): Promise<ServerState> {
  const random = createSeededRandom(seed);
  // Container and TTL znodes were introduced in ZooKeeper 3.5.
  const writers = ["a", "b"].map((name) => new Writer(name, random, !version.startsWith("3.4.")));
  let options: ServerOptions = {};
  for (let round = 0; round < Number(values.rounds); round++) {
    const settings = generateRoundSettings(seed, round);
    moveLogs(dir, settings.hasSeparateLogDir);
    options = toLaunchOptions(settings, dir);
    const oldVersionOptions = { ...options, environment: { APACHE_VERSION: version } };
    await runLoadAndKill("apache", dir, oldVersionOptions, writers, settings.killAfterMs);
  }
  let expected = await loadState("apache", dir, {
    ...options,
    environment: { APACHE_VERSION: version },
  });
  const copyDir = `${dir}-ours`;
  try {
    // ZooKeeper 3.4 can be killed before it completes a snapshot, and the manual then prescribes this
    // setting. A tree that starts empty has /zookeeper/config, so the current ZooKeeper is the reference.
    if (version.startsWith("3.4.") && !hasCompleteSnapshot(dir)) {
      options = { ...options, settings: { ...options.settings, "snapshot.trust.empty": true } };
      cpSync(dir, copyDir, { recursive: true });
      expected = await loadState("apache", copyDir, relocateOptions(options, copyDir));
      rmSync(copyDir, { recursive: true });
    }
    cpSync(dir, copyDir, { recursive: true });
    await assertSameState(version, expected, copyDir, options);
    await checkWritesAfterUpgrade(copyDir, options, writers);
    return expected;
  } finally {
    rmSync(copyDir, { recursive: true, force: true });
  }
}

/** A complete snapshot of ZooKeeper 3.4 ends with the string "/". */
function hasCompleteSnapshot(dir: string): boolean {
  const snapshotDir = join(dir, "data/version-2");
  return readdirSync(snapshotDir).some(
    (name) =>
      name.startsWith("snapshot.") && readFileSync(join(snapshotDir, name), "latin1").endsWith("\0\0\0\x01/"),
  );
}

async function assertSameState(
  version: string,
  expected: ServerState,
  dir: string,
  options: ServerOptions,
): Promise<void> {
  const actual = await loadState(values.server, dir, relocateOptions(options, dir));
  const names = [version, values.server] as const;
  const differences = [
    ...compareNodes([expected.tree.nodes, actual.tree.nodes], { ...sharedHistoryOptions, names }),
    ...diffSessions([expected.sessions, actual.sessions], names),
  ];
  if (differences.length > 0) throw new Error(differences.slice(0, 20).join("\n"));
}

/**
 * Checks that clients keep their sessions and acknowledged writes across the upgrade, and that their new
 * writes survive a restart.
 */
async function checkWritesAfterUpgrade(
  dir: string,
  options: ServerOptions,
  writers: readonly Writer[],
): Promise<void> {
  await runLoadAndKill(values.server, dir, relocateOptions(options, dir), writers, 300);
  const { tree } = await loadState(values.server, dir, relocateOptions(options, dir));
  for (const writer of writers) verifyWriter(writer, tree.nodes, tree.zxid);
}

/**
 * Returns `options` adjusted for `dir`, a copy of the original directory. If dataLogDir is set, it is changed
 * to point into `dir`.
 */
function relocateOptions(options: ServerOptions, dir: string): ServerOptions {
  if (options.settings?.["dataLogDir"] === undefined) return options;
  return { ...options, settings: { ...options.settings, dataLogDir: join(dir, "log") } };
}

/**
 * Deletes empty transaction logs. If ZooKeeper is killed between creating a log and writing its header,
 * versions before 3.9 fail to start from that directory, whereas 3.9 deletes the file.
 */
function deleteEmptyLogs(dir: string): void {
  for (const logDir of ["data", "log"].map((name) => join(dir, name, "version-2"))) {
    if (!existsSync(logDir)) continue;
    const emptyLogs = readdirSync(logDir).filter(
      (name) => name.startsWith("log.") && statSync(join(logDir, name)).size === 0,
    );
    for (const name of emptyLogs) rmSync(join(logDir, name));
  }
}

async function runLoadAndKill(
  name: string,
  dir: string,
  options: ServerOptions,
  writers: readonly Writer[],
  killAfterMs: number,
): Promise<void> {
  if (name === "apache") deleteEmptyLogs(dir);
  const server = await startStandalone(name, { ...options, dir });
  try {
    for (const writer of writers) await writer.connect(server.port);
    const { nodes, zxid } = await dumpTree(server.port);
    for (const writer of writers) verifyWriter(writer, nodes, zxid);
    const failures: unknown[] = [];
    const writePromises = writers.map((writer) =>
      writer.write(8).catch((error: unknown) => failures.push(error)),
    );
    await new Promise((resolve) => setTimeout(resolve, killAfterMs));
    await server.kill();
    await Promise.all(writePromises);
    if (failures.length > 0) throw failures[0];
  } finally {
    await server.kill();
  }
}

async function loadState(name: string, dir: string, options: ServerOptions): Promise<ServerState> {
  if (name === "apache") deleteEmptyLogs(dir);
  const server = await startStandalone(name, { ...options, dir });
  try {
    const sessions = await dumpSessions(server.port);
    const tree = await dumpTree(server.port);
    if (name !== "apache") await assertNoDigestMismatch(server);
    return { tree, sessions };
  } finally {
    await server.kill();
  }
}

process.stdout.write(`seed ${seed}\n`);
for (const version of values.versions.split(",")) {
  const dir = mkdtempSync(join(tmpdir(), "zabra-older-"));
  mkdirSync(join(dir, "data"));
  const startMs = Date.now();
  try {
    const { tree, sessions } = await checkVersion(version, dir);
    const summary = `${tree.nodes.size} nodes, ${sessions.sessions.length} sessions`;
    pass(`${version} ${Date.now() - startMs} (${summary})`);
    rmSync(dir, { recursive: true, force: true });
  } catch (error) {
    fail(error, `${version} ${Date.now() - startMs}: `, `\ndata directory retained: ${dir}`);
  }
}
process.exit(printTotals());
