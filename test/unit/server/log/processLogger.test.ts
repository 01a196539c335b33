import { spawn, spawnSync, type ChildProcess, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { waitFor } from "../../../harness/poll.ts";
import { skipUnless } from "../../../harness/platform.ts";

const moduleUrl = new URL("../../../../src/server/log/processLogger.ts", import.meta.url).href;

/**
 * Builds a script that logs `count` lines, prints its stdout file status flags to stderr, and exits with code
 * 7.
 */
const buildScript = (count: number): string => `
  import { readFileSync } from "node:fs";
  import { createProcessLog } from ${JSON.stringify(moduleUrl)};
  const { log } = createProcessLog({ level: "info" });
  for (let i = 0; i < ${count}; i++) log.info("n=" + i + " " + "x".repeat(100));
  process.stderr.write(/flags:\\s*(\\d+)/.exec(readFileSync("/proc/self/fdinfo/1", "utf8"))[1]);
  process.exit(7);`;

function spawnLogger(count: number, stdio: StdioOptions): ChildProcess {
  const args = ["--import", "tsx", "--input-type=module", "--eval", buildScript(count)];
  return spawn(process.execPath, args, { stdio });
}

const parseSequenceNumbers = (text: string): number[] =>
  [...text.matchAll(/"msg":"n=(\d+) /g)].map(([, n]) => Number(n));
const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const lineCount = 3000;

describe("createProcessLog", function () {
  this.timeout(30_000);
  let dir: string;

  before(function () {
    // The script reads the file status flags from /proc/self/fdinfo, which exists only on Linux.
    skipUnless(this, "linux");
  });
  beforeEach(() => (dir = mkdtempSync(join(tmpdir(), "log-"))));
  afterEach(() => rmSync(dir, { recursive: true }));

  /**
   * Waits for the child to exit and asserts that it left stdout in blocking mode, because other processes may
   * share stdout.
   */
  async function expectCleanExit(child: ChildProcess): Promise<void> {
    const flagsPromise = once(child.stderr ?? child, "data").then(([data]) =>
      Number.parseInt(String(data), 8),
    );
    expect((await once(child, "exit"))[0]).to.equal(7);
    expect((await flagsPromise) & constants.O_NONBLOCK).to.equal(0);
  }

  it("does not block on a pipe that is not being read, even at exit", async () => {
    const fifoPath = join(dir, "fifo");
    spawnSync("mkfifo", [fifoPath]);
    const readFd = openSync(fifoPath, constants.O_RDWR | constants.O_NONBLOCK);
    const writeFd = openSync(fifoPath, constants.O_WRONLY);
    await expectCleanExit(spawnLogger(lineCount, ["ignore", writeFd, "pipe"]));
    const buffer = Buffer.alloc(1024 * 1024);
    const sequenceNumbers = parseSequenceNumbers(buffer.toString("latin1", 0, readSync(readFd, buffer)));
    expect(sequenceNumbers).to.deep.equal(range(sequenceNumbers.length));
    expect(sequenceNumbers.length).to.be.within(1, lineCount - 1);
    closeSync(writeFd);
    closeSync(readFd);
  });

  it("does not block on a socket that is not being read", async () => {
    // A child's stdio pipes are sockets in Node, and they are not read until a listener is attached.
    const child = spawnLogger(lineCount, ["ignore", "pipe", "pipe"]);
    await expectCleanExit(child);
  });

  it("loses no lines at exit if the output is being read", async () => {
    const child = spawnLogger(lineCount, ["ignore", "pipe", "pipe"]);
    let text = "";
    child.stdout?.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
    const closePromise = once(child, "close");
    await expectCleanExit(child);
    await closePromise;
    expect(parseSequenceNumbers(text)).to.deep.equal(range(lineCount));
  });

  it("loses no lines at exit if the output is a file", async () => {
    const path = join(dir, "log");
    const file = openSync(path, "w");
    await expectCleanExit(spawnLogger(lineCount, ["ignore", file, "pipe"]));
    closeSync(file);
    expect(parseSequenceNumbers(readFileSync(path, "utf8"))).to.deep.equal(range(lineCount));
  });

  it("writes only startup messages and fatal errors to stdout if a log file is configured", () => {
    const path = join(dir, "server.log");
    const file = {
      path,
      pattern: "%p %m%n",
      maxFileBytes: null,
      maxRotatedFiles: null,
      rotatedPattern: null,
    };
    const script = `
      import { createProcessLog } from ${JSON.stringify(moduleUrl)};
      const { log, onStarted } = createProcessLog({ level: "info", file: ${JSON.stringify(file)} });
      log.info("ready");
      onStarted();
      log.info("hidden");
      log.fatal("the end");
      process.exit(7);`;
    const args = ["--import", "tsx", "--input-type=module", "--eval", script];
    const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
    const messages = stdout
      .trimEnd()
      .split("\n")
      .map((line) => String(JSON.parse(line).msg));
    expect(messages).to.deep.equal(["ready", `further log output goes to ${path}`, "the end"]);
    expect(readFileSync(path, "utf8")).to.equal(
      `INFO ready\nINFO further log output goes to ${path}\nINFO hidden\nERROR the end\n`,
    );
  });

  it("says that lines were dropped only from standard output if there is a log file", async () => {
    const path = join(dir, "server.log");
    const file = { path, pattern: "%m%n", maxFileBytes: null, maxRotatedFiles: null, rotatedPattern: null };
    const script = `
      import { createProcessLog } from ${JSON.stringify(moduleUrl)};
      const { log } = createProcessLog(${JSON.stringify({ level: "info", file, consoleLevel: "info" })});
      for (let i = 0; i < 1000; i++) log.info("x".repeat(10_000));
      console.error("written");
      setInterval(() => log.info("alive"), 20);`;
    const child = spawn(process.execPath, ["--import", "tsx", "--input-type=module", "--eval", script]);
    try {
      await once(child.stderr, "data");
      child.stdout.resume();
      const findReport = () => /\d+ lines are missing.*\n/.exec(readFileSync(path, "utf8"))?.[0];
      const report = await waitFor("the report", findReport, { timeoutMs: Infinity, intervalMs: 50 });
      expect(report).to.include("dropped from standard output, not from the log file");
    } finally {
      child.kill("SIGKILL");
    }
  });

  for (const [consoleLevel, expected] of [
    ["info", ["info", "warn", "fatal"]],
    ["warn", ["further", "warn", "fatal"]],
    ["silent", ["further", "fatal"]],
  ] as const)
    it(`writes to stdout beside the log file if the console level is ${consoleLevel}`, () => {
      const path = join(dir, "server.log");
      const file = { path, pattern: "%m%n", maxFileBytes: null, maxRotatedFiles: null, rotatedPattern: null };
      const script = `
        import { createProcessLog } from ${JSON.stringify(moduleUrl)};
        const { log, onStarted } = createProcessLog(${JSON.stringify({ level: "debug", file, consoleLevel })});
        onStarted();
        for (const level of ["debug", "info", "warn", "fatal"]) log[level](level);
        process.exit(7);`;
      const args = ["--import", "tsx", "--input-type=module", "--eval", script];
      const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
      expect(stdout.match(/(?<="msg":")\w+/g)).to.deep.equal(expected);
      expect(readFileSync(path, "utf8")).to.match(/debug\ninfo\nwarn\nfatal\n$/);
    });
});
