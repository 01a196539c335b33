import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect } from "chai";
import { findFreePort } from "../harness/freePorts.ts";
import { writeLargeSnapshot } from "../harness/largeSnapshot.ts";
import { skipUnless } from "../harness/platform.ts";
import { SpawnedServer, writeConfig } from "../harness/spawnedServer.ts";
import { waitFor } from "../harness/poll.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";

/* These scripts are preloaded, so that a few megabytes have the effect of a large tree. */
const fastClock = `
  const prototype = Object.getPrototypeOf(performance), { now } = prototype;
  prototype.now = () => now.call(performance) * 10000;`;
const smallContainer = `
  require("os").totalmem = () => 8 * 1024 * 1024;
  require("module").syncBuiltinESMExports();`;
const stopOnOutput = `
  const { write } = process.stdout;
  process.stdout.write = (...args) => {
    process.stdout.write = write;
    process.kill(process.pid, "SIGTERM");
    return process.stdout.write(...args);
  };`;
/** Stalls the reads in the middle of every file except the one with the given inode. */
const stallReads = (exemptInode = -1): string => `
  const fs = require("fs"), { promisify } = require("util"), read = promisify(fs.read);
  fs.read[promisify.custom] = (...args) =>
    args[4] === 3 * 1024 * 1024 && fs.fstatSync(args[0]).ino !== ${exemptInode}
      ? new Promise(() => setInterval(() => {}, 1000))
      : read(...args);`;

describe("commands with a large tree", function () {
  this.timeout(60_000);
  const pollOptions = { timeoutMs: 25_000, intervalMs: 50 };
  let [dir, dataDir, snapshotPath] = ["", "", ""];
  let command: SpawnedServer | undefined;

  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zabra-large-data-"));
    dataDir = join(dir, "data");
    snapshotPath = await writeLargeSnapshot(dataDir, 1000, 5000);
    writeConfig(join(dir, "zoo.cfg"), {
      dataDir,
      clientPort: await findFreePort(),
      clientPortAddress: "127.0.0.1",
      "admin.enableServer": false,
    });
  });
  afterEach(() => command?.stop("SIGKILL"));
  after(() => rmSync(dir, { recursive: true, force: true }));

  /** Starts `zabra` with its output redirected to a file. */
  function start(script: string, ...args: string[]): void {
    const [scriptPath, logFile] = [join(dir, "preload.cjs"), join(dir, "output")];
    writeFileSync(scriptPath, script);
    writeFileSync(logFile, "");
    command = new SpawnedServer([process.execPath, "--require", scriptPath, ...zabraArgs, ...args], {
      output: { logFile },
    });
  }

  const readOutput = (): string => readFileSync(join(dir, "output"), "utf8");
  const readTail = (): string => readOutput().slice(-1000);
  const waitForOutput = (pattern: RegExp): Promise<unknown> =>
    waitFor(readTail, () => pattern.test(readOutput()), pollOptions);

  async function expectFailure(message: string): Promise<void> {
    await waitFor(readTail, () => command?.isRunning === false, pollOptions);
    expect(readTail()).to.include(message);
    expect(command?.child.exitCode).to.equal(1);
  }

  it("logs the progress of a long startup", async () => {
    start(fastClock, join(dir, "zoo.cfg"));
    await waitForOutput(/loading data: \d+ znodes loaded from the snapshot \(about \d+%\)/);
  });

  for (const name of ["server", "doctor"])
    it(`makes the ${name} reject data that does not fit in memory`, async () => {
      const content = readFileSync(snapshotPath);
      const names = readdirSync(dirname(snapshotPath));
      start(
        smallContainer,
        ...(name === "server" ? [join(dir, "zoo.cfg")] : ["doctor", dataDir, "--repair", "--yes"]),
      );
      await expectFailure("the data does not fit in 8 MB of machine or container memory");
      expect(readdirSync(dirname(snapshotPath))).to.deep.equal(names);
      expect(readFileSync(snapshotPath).equals(content)).to.equal(true);
    });

  it("keeps printing progress while a backup is verified, and stops on SIGTERM", async function () {
    skipUnless(this, "posix");
    const backupsDir = join(dir, "backups");
    start(
      fastClock + stallReads(statSync(snapshotPath).ino),
      "backup",
      backupsDir,
      "--from",
      dataDir,
      "--logs",
      dataDir,
    );
    await waitForOutput(/(loading data: .*\n)\1/);
    command?.child.kill("SIGTERM");
    await expectFailure("backup interrupted");
    expect(readdirSync(backupsDir)).to.deep.equal([]);
  });

  it("stops an export to a redirected standard output on SIGTERM", async function () {
    skipUnless(this, "posix");
    start(stopOnOutput, "export", snapshotPath);
    await expectFailure("the export is incomplete");
  });

  it("prints progress while a snapshot is dumped to a file", async () => {
    start(stallReads(), "snapshot", snapshotPath);
    await waitForOutput(/^read [\d.]+ MB$/m);
  });
});
