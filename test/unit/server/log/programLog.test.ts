import { spawn, spawnSync, type ChildProcess, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { skipUnless } from "../../../support/platform.ts";

const module = new URL("../../../../src/server/log/programLog.ts", import.meta.url).href;

/**
 * A program that logs more lines than a pipe can hold, prints the flags of its standard output, and exits
 * with code 7.
 */
const program = (count: number): string => `
  import { readFileSync } from "node:fs";
  import { programLog } from ${JSON.stringify(module)};
  const { log } = programLog({ level: "info" });
  for (let i = 0; i < ${count}; i++) log.info("n=" + i + " " + "x".repeat(100));
  process.stderr.write(/flags:\\s*(\\d+)/.exec(readFileSync("/proc/self/fdinfo/1", "utf8"))[1]);
  process.exit(7);`;

function start(count: number, stdio: StdioOptions): ChildProcess {
  const words = ["--import", "tsx", "--input-type=module", "--eval", program(count)];
  return spawn(process.execPath, words, { stdio });
}

const numbersIn = (text: string): number[] =>
  [...text.matchAll(/"msg":"n=(\d+) /g)].map(([, n]) => Number(n));
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const lineCount = 3000;

describe("programLog", function () {
  this.timeout(30_000);
  let folder: string;

  before(function () {
    // Other platforms do not expose the flags of an open file.
    skipUnless(this, "linux");
  });
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "log-"))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /**
   * Waits for the child to exit and checks that its output is still in blocking mode for other processes that
   * write to it.
   */
  async function ended(child: ChildProcess): Promise<void> {
    const flags = once(child.stderr ?? child, "data").then(([data]) => Number.parseInt(String(data), 8));
    expect((await once(child, "exit"))[0]).to.equal(7);
    expect((await flags) & constants.O_NONBLOCK).to.equal(0);
  }

  it("does not block on a pipe that is not being read, even at exit", async () => {
    const fifo = join(folder, "fifo");
    spawnSync("mkfifo", [fifo]);
    const pipe = openSync(fifo, constants.O_RDWR | constants.O_NONBLOCK);
    const end = openSync(fifo, constants.O_WRONLY);
    await ended(start(lineCount, ["ignore", end, "pipe"]));
    const found = Buffer.alloc(1024 * 1024);
    const numbers = numbersIn(found.toString("latin1", 0, readSync(pipe, found)));
    expect(numbers).to.deep.equal(upTo(numbers.length));
    expect(numbers.length).to.be.within(1, lineCount - 1);
    closeSync(end);
    closeSync(pipe);
  });

  it("does not block on a socket that is not being read", async () => {
    // Node uses sockets for a child's pipes and does not read from them without a listener.
    const child = start(lineCount, ["ignore", "pipe", "pipe"]);
    await ended(child);
  });

  it("loses no lines at exit if the output is being read", async () => {
    const child = start(lineCount, ["ignore", "pipe", "pipe"]);
    let text = "";
    child.stdout?.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
    const closed = once(child, "close");
    await ended(child);
    await closed;
    expect(numbersIn(text)).to.deep.equal(upTo(lineCount));
  });

  it("loses no lines at exit if the output is a file", async () => {
    const path = join(folder, "log");
    const file = openSync(path, "w");
    await ended(start(lineCount, ["ignore", file, "pipe"]));
    closeSync(file);
    expect(numbersIn(readFileSync(path, "utf8"))).to.deep.equal(upTo(lineCount));
  });

  it("logs to its file, and prints the file's path and fatal errors to standard output", () => {
    const path = join(folder, "server.log");
    const file = { path, pattern: "%p %m%n", fileBytesMax: null, olderFilesMax: null, olderPattern: null };
    const script = `
      import { programLog } from ${JSON.stringify(module)};
      const { log, started } = programLog({ level: "info", file: ${JSON.stringify(file)} });
      log.info("ready");
      started();
      log.info("hidden");
      log.fatal("the end");
      process.exit(7);`;
    const words = ["--import", "tsx", "--input-type=module", "--eval", script];
    const { stdout } = spawnSync(process.execPath, words, { encoding: "utf8" });
    const said = stdout
      .trimEnd()
      .split("\n")
      .map((line) => String(JSON.parse(line).msg));
    expect(said).to.deep.equal(["ready", `the log goes on in ${path}`, "the end"]);
    expect(readFileSync(path, "utf8")).to.equal(
      `INFO ready\nINFO the log goes on in ${path}\nINFO hidden\nERROR the end\n`,
    );
  });
});
