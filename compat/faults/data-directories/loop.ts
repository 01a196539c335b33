/**
 * Crash recovery test. Servers are repeatedly killed under load on a single data directory, and the next
 * server to start must have every write that any earlier server acknowledged. When two implementations are
 * used, both must also load the same tree and the same sessions. For each round, the seed determines the
 * snapshot compression and frequency, the log location, when the server is killed, and so on
 * (roundSettings.ts). The clients' operations also depend on response times.
 *
 *   npm run loop:kill -- [--seconds 60] [--rounds N] [--seed N]
 *   npm run loop:folders -- [--seconds 60] [--rounds N] [--seed N] [--server-a zabra] [--server-b apache]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fail, printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import { compareNodes, sharedHistoryOptions } from "../../harness/compareTrees.ts";
import { assertNoDigestMismatch } from "../../harness/digests.ts";
import { dumpTree, type TreeDump } from "../../harness/dumpTree.ts";
import { createSeededRandom } from "../../harness/load.ts";
import {
  migrationSettings,
  createStandalone,
  startStandalone,
  type Server,
  type ServerOptions,
} from "../../harness/server.ts";
import { verifyWriter, Writer } from "../../harness/writer.ts";
import { generateRoundSettings, moveLogs, toLaunchOptions, type RoundSettings } from "./roundSettings.ts";
import { diffSessions, dumpSessions, type SessionDump } from "./sessionDump.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string" },
    rounds: { type: "string" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    servers: { type: "string", default: "zabra" },
    "server-a": { type: "string" },
    "server-b": { type: "string" },
  },
});
const implementations = values.servers.split(",");
if (values["server-a"] !== undefined) implementations[0] = values["server-a"];
if (values["server-b"] !== undefined) implementations[1] = values["server-b"];
const maxRounds = Number(values.rounds ?? Infinity);
const deadlineMs =
  Date.now() + Number(values.seconds ?? (values.rounds === undefined ? 30 : Infinity)) * 1000;
const seed = Number(values.seed);
const random = createSeededRandom(seed);

const tempDir = mkdtempSync(join(tmpdir(), "zabra-loop-"));
const writers = ["a", "b", "c", "d"].map((name) => new Writer(name, random));
/** Paths of ephemeral znodes whose sessions have been closed. */
const closedSessionPaths: string[] = [];

async function runRound(roundNumber: number, settings: RoundSettings): Promise<void> {
  const name = implementations[roundNumber % implementations.length];
  const launchOptions = toLaunchOptions(settings, tempDir);
  const isMigration = implementations.some((implementation) => implementation !== "zabra");
  const options = {
    ...launchOptions,
    settings: { ...launchOptions.settings, ...(isMigration && migrationSettings) },
  };
  moveLogs(tempDir, settings.hasSeparateLogDir);
  if (settings.killDuringStartupMs !== null) {
    const doomedServer = await createStandalone(name, { ...options, dir: tempDir });
    await doomedServer.launch();
    await sleep(settings.killDuringStartupMs);
    await doomedServer.kill();
  }
  const server = await startStandalone(name, { ...options, dir: tempDir });
  try {
    for (const writer of writers) await writer.connect(server.port);
    await dumpAndVerify(server);
    const closedSessionPath = await writers[0].createAndCloseSession(server.port);
    const failures: unknown[] = [];
    const writePromises = writers.map((writer) =>
      writer.write(8).catch((error: unknown) => failures.push(error)),
    );
    await new Promise((resolve) => setTimeout(resolve, settings.killAfterMs));
    await assertNoDigestMismatch(server);
    await server.stop(settings.signal);
    await Promise.all(writePromises);
    if (failures.length > 0) throw failures[0];
    closedSessionPaths.push(closedSessionPath);
  } finally {
    await server.kill();
  }
  if (implementations.length > 1) await compareTrees(options);
}

/**
 * Dumps the tree and verifies that it contains every writer's acknowledged writes and that only the writers'
 * sessions exist.
 */
async function dumpAndVerify(server: Server): Promise<TreeDump> {
  const { sessions } = await dumpSessions(server.port);
  const expectedSessions = writers.map((writer) => `0x${BigInt.asUintN(64, writer.sessionId).toString(16)}`);
  if (sessions.join() !== expectedSessions.sort().join())
    throw new Error(
      `${server.kind} has sessions ${sessions.join(" ")}, expected ${expectedSessions.join(" ")}`,
    );
  const dump = await dumpTree(server.port);
  for (const writer of writers) verifyWriter(writer, dump.nodes, dump.zxid);
  for (const path of closedSessionPaths)
    if (dump.nodes.has(path)) throw new Error(`${path} outlived its session`);
  await assertNoDigestMismatch(server);
  return dump;
}

/**
 * Starts each implementation on the data directory left by the crash and checks that both load the same
 * state.
 */
async function compareTrees(options: ServerOptions): Promise<void> {
  const treeDumps: TreeDump[] = [];
  const sessionDumps: SessionDump[] = [];
  for (const name of implementations) {
    const server = await startStandalone(name, { ...options, dir: tempDir });
    try {
      sessionDumps.push(await dumpSessions(server.port));
      treeDumps.push(await dumpAndVerify(server));
    } finally {
      await server.kill();
    }
  }
  const names = [implementations[0], implementations[1]] as const;
  const differences = [
    ...compareNodes([treeDumps[0].nodes, treeDumps[1].nodes], { ...sharedHistoryOptions, names }),
    ...diffSessions([sessionDumps[0], sessionDumps[1]], names),
  ];
  if (differences.length > 0) throw new Error(differences.slice(0, 20).join("\n"));
}

process.stdout.write(`seed ${seed}, servers ${implementations.join(" and ")}\n`);
for (
  let roundNumber = 0;
  roundNumber < maxRounds && Date.now() < deadlineMs && totals.failed === 0;
  roundNumber++
) {
  const settings = generateRoundSettings(seed, roundNumber);
  try {
    await runRound(roundNumber, settings);
    recordResult(true);
  } catch (error) {
    fail(
      error,
      `round ${roundNumber}, seed ${seed}, ${JSON.stringify(settings)}: `,
      `\ndata directory retained: ${tempDir}`,
    );
  }
}
const ackedCount = writers.reduce((sum, writer) => sum + writer.ackedCount, 0);
process.stdout.write(`${ackedCount} writes acknowledged over ${totals.passed} kills\n`);
if (totals.failed === 0) rmSync(tempDir, { recursive: true, force: true });
process.exit(printTotals());
