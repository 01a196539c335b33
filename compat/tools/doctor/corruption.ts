// Corrupts copies of a data directory written by ZooKeeper, and compares what `zabra doctor` reports and
// recovers with how ZooKeeper handles the same directory. Arguments filter the test cases by name.
//   npx tsx compat/tools/doctor/corruption.ts [filter…]
import { execFile } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { readLog } from "../../../src/core/storage/logReader.ts";
import { nodeFileSystem } from "../../../src/server/disk/nodeFileSystem.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { fail, pass, printTotals } from "../../../test/harness/results.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import { zabraBin } from "../../harness/paths.ts";
import { createStandalone, startStandalone, type Server } from "../../harness/server.ts";

const cliPath = process.env["ZABRA_PROGRAM"] ?? zabraBin;
const tempDir = mkdtempSync(join(tmpdir(), "zabra-doctor-"));
/** Number of znodes created in each of the two ZooKeeper runs that produce the uncorrupted data directory. */
const znodesPerRun = 30;
const trustEmptyFlag = "-Dzookeeper.snapshot.trust.empty=true";
const settings = { snapCount: "1000000" };

/**
 * The files of the uncorrupted data directory, oldest first, and the offsets of the transactions in the
 * newest log.
 */
interface IntactFiles {
  readonly logs: readonly string[];
  readonly snapshots: readonly string[];
  readonly offsets: readonly number[];
}

interface CorruptionTestCase {
  readonly name: string;
  corrupt(dir: string, intactFiles: IntactFiles): void;
  /** The kind of the first finding that `zabra doctor` should report, or null if the directory is healthy. */
  readonly expectedFinding: string | null;
  /**
   * Whether ZooKeeper starts despite the corruption. If so, it silently drops any data that `zabra doctor
   * --repair` would report as lost.
   */
  readonly canApacheStart: boolean;
  /** Whether to run the server as a single-member ensemble, which requires the epoch files. */
  readonly isMember?: boolean;
}

const getNewestFile = (names: readonly string[]): string => names.at(-1) ?? "";

function truncateToHalf(path: string): void {
  truncateSync(path, Math.floor(readFileSync(path).length / 2));
}

function modifyByte(path: string, offset: number, transform: (value: number) => number): void {
  const bytes = readFileSync(path);
  bytes[offset] = transform(bytes[offset]);
  writeFileSync(path, bytes);
}

const testCases: readonly CorruptionTestCase[] = [
  {
    name: "torn last write",
    corrupt: (dir, { logs, offsets }) =>
      truncateSync(join(dir, getNewestFile(logs)), (offsets.at(-1) ?? 0) + 20),
    expectedFinding: "torn-log",
    canApacheStart: true,
  },
  {
    name: "byte flipped in the log",
    corrupt: (dir, { logs, offsets }) =>
      modifyByte(join(dir, getNewestFile(logs)), offsets[10] + 40, (value) => value ^ 1),
    expectedFinding: "damaged-log",
    canApacheStart: false,
  },
  {
    name: "missing end-of-record marker in the log",
    corrupt: (dir, { logs, offsets }) => modifyByte(join(dir, getNewestFile(logs)), offsets[10] - 1, () => 0),
    expectedFinding: "damaged-log",
    canApacheStart: true,
  },
  {
    name: "truncated snapshot",
    corrupt: (dir, { snapshots }) => truncateToHalf(join(dir, getNewestFile(snapshots))),
    expectedFinding: "damaged-snapshot",
    canApacheStart: true,
  },
  {
    name: "truncated snapshot and missing log",
    corrupt(dir, { logs, snapshots }) {
      truncateToHalf(join(dir, getNewestFile(snapshots)));
      rmSync(join(dir, logs[0]));
    },
    expectedFinding: "missing-log",
    canApacheStart: true,
  },
  {
    name: "epoch files from another member",
    corrupt(dir) {
      writeFileSync(join(dir, "acceptedEpoch"), "0");
      writeFileSync(join(dir, "currentEpoch"), "9");
      writeFileSync(join(dir, "../myid"), "1");
    },
    expectedFinding: "epochs",
    canApacheStart: false,
    isMember: true,
  },
  {
    name: "missing snapshots",
    corrupt(dir, { snapshots }) {
      for (const name of snapshots) rmSync(join(dir, name));
    },
    expectedFinding: "missing-snapshot",
    canApacheStart: false,
  },
];

/** Runs ZooKeeper twice with writes, to produce two logs and two snapshots. */
async function createIntactDataDir(dir: string): Promise<IntactFiles> {
  for (const prefix of ["a", "b"]) {
    const server = await startStandalone("apache", { dir, settings });
    const zk = await connect(`127.0.0.1:${server.port}`);
    for (let i = 0; i < znodesPerRun; i++) await zk.create(`/${prefix}${i}`, "x".repeat(100));
    await zk.close();
    await server.stop();
  }
  const dataDir = join(dir, "data/version-2");
  const parseZxid = (name: string): number => parseInt(name.replace(/^\w+\./, ""), 16);
  const listFiles = (prefix: string): string[] =>
    readdirSync(dataDir)
      .filter((name) => name.startsWith(prefix))
      .toSorted((a, b) => parseZxid(a) - parseZxid(b));
  const logs = listFiles("log.");
  const offsets: number[] = [];
  const file = await nodeFileSystem.open(join(dataDir, getNewestFile(logs)), "r");
  await readLog(file, 1 << 20, (_bytes, _start, _end, offset) => void offsets.push(offset));
  await file.close();
  return { logs, snapshots: listFiles("snapshot."), offsets };
}

async function createOnlyMember(kind: string, dir: string): Promise<Server> {
  const ensemble = new Ensemble({
    dir,
    settings: { ...settings, standaloneEnabled: false, tickTime: 2000, initLimit: 5, syncLimit: 5 },
  });
  ensemble.members.push(await ensemble.createMember(1, kind, dir));
  return ensemble.members[0];
}

/** Starts a server on a directory. Resolves with its znode count, or null if it fails to start. */
async function startAndCountZnodes(
  implementation: string,
  dir: string,
  isMember = false,
  jvmArgs: readonly string[] = [],
): Promise<number | null> {
  const server = isMember
    ? await createOnlyMember(implementation, dir)
    : await createStandalone(implementation, { dir, settings });
  server.props = jvmArgs;
  if ((await server.start().catch(() => null)) === null) return null;
  const response = await sendFourLetterCommand(server.port, "srvr");
  await server.stop();
  return Number(/Node count: (\d+)/.exec(response)?.[1]);
}

interface DoctorReport {
  readonly healthy: boolean;
  readonly findings: readonly {
    readonly kind: string;
    readonly weight: string;
    readonly next: string | null;
  }[];
}

function runDoctor(...args: string[]): Promise<DoctorReport> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [cliPath, "doctor", "--json", ...args], (_error, stdout, stderr) => {
      if (stdout === "") reject(new Error(stderr));
      else resolve(JSON.parse(stdout) as DoctorReport);
    });
  });
}

/**
 * Tests one kind of corruption. Throws if `zabra doctor` or either server does not behave as the test case
 * specifies.
 */
async function runCase(
  testCase: CorruptionTestCase,
  intactFiles: IntactFiles,
  intactDir: string,
): Promise<string> {
  const createCorruptCopy = (implementation: string): string => {
    const dir = join(tempDir, `${testCase.name.replaceAll(" ", "-")}-${implementation}`);
    cpSync(intactDir, dir, { recursive: true });
    testCase.corrupt(join(dir, "data/version-2"), intactFiles);
    return dir;
  };
  const zabraDir = createCorruptCopy("zabra");
  const dataDir = join(zabraDir, "data");
  const report = await runDoctor(dataDir);
  const finding = report.findings.at(0);
  const isStartupBlocked = finding?.weight === "refused";
  expectEqual("first zabra doctor finding", finding?.kind ?? null, testCase.expectedFinding);
  if (isStartupBlocked)
    expectEqual(
      "Zabra znode count before the repair",
      await startAndCountZnodes("zabra", zabraDir, testCase.isMember),
      null,
    );
  const needsTrustEmpty = finding?.kind === "missing-snapshot";
  if (needsTrustEmpty)
    expectEqual("the advice names the setting", finding.next?.includes("snapshot.trust.empty"), true);
  if (isStartupBlocked && !needsTrustEmpty)
    expectEqual("healthy after the repair", (await runDoctor(dataDir, "--repair", "--yes")).healthy, true);
  const zabraCount = await startAndCountZnodes(
    "zabra",
    zabraDir,
    testCase.isMember,
    needsTrustEmpty ? [trustEmptyFlag] : [],
  );
  const apacheCount = await startAndCountZnodes("apache", createCorruptCopy("apache"), testCase.isMember);
  expectEqual("ZooKeeper starts", apacheCount !== null, testCase.canApacheStart);
  if (zabraCount === null) throw new Error("Zabra failed to start after the fix that zabra doctor suggested");
  return `${testCase.name} | ${isStartupBlocked ? "refused" : "starts"}: ${finding?.kind} | ${zabraCount} znodes | ${apacheCount ?? "refuses"}`;
}

function expectEqual(description: string, actual: unknown, expected: unknown): void {
  if (actual !== expected)
    throw new Error(`${description}: expected ${String(expected)}, got ${String(actual)}`);
}

const printLine = (line: string): void => void process.stdout.write(`${line}\n`);

const filters = process.argv.slice(2);
const selectedCases = testCases.filter(
  ({ name }) => filters.length === 0 || filters.some((filter) => name.includes(filter)),
);
try {
  const intactDir = join(tempDir, "whole");
  mkdirSync(intactDir);
  const intactFiles = await createIntactDataDir(intactDir);
  printLine(`intact data directory: ${intactFiles.logs.join(" ")} ${intactFiles.snapshots.join(" ")}`);
  for (const testCase of selectedCases)
    try {
      pass(await runCase(testCase, intactFiles, intactDir));
    } catch (error) {
      fail(String(error), `${testCase.name}: `);
    }
} finally {
  rmSync(tempDir, { recursive: true, force: true });
}
process.exitCode = printTotals();
