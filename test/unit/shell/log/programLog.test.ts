import { spawn, spawnSync, type ChildProcess, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { skipUnless } from "../../../support/platform.ts";

const module = new URL("../../../../src/shell/log/programLog.ts", import.meta.url).href;

/**
 * Logs lines, more than a pipe has room for. Then tells the flags of its standard output, and ends with 7.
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
    // Other systems do not show the flags of an open file.
    skipUnless(this, "linux");
  });
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "log-"))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Waits for the end, and checks that writes of other processes to the same output wait as before. */
  async function ended(child: ChildProcess): Promise<void> {
    const flags = once(child.stderr ?? child, "data").then(([data]) => Number.parseInt(String(data), 8));
    expect((await once(child, "exit"))[0]).to.equal(7);
    expect((await flags) & constants.O_NONBLOCK).to.equal(0);
  }

  it("does not wait for whoever reads a pipe, not even at the end", async () => {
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

  it("does not wait for whoever reads a socket", async () => {
    // Node gives its children sockets for pipes, and reads none without a listener.
    const child = start(lineCount, ["ignore", "pipe", "pipe"]);
    await ended(child);
  });

  it("loses no line before the end if somebody reads", async () => {
    const child = start(lineCount, ["ignore", "pipe", "pipe"]);
    let text = "";
    child.stdout?.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
    const closed = once(child, "close");
    await ended(child);
    await closed;
    expect(numbersIn(text)).to.deep.equal(upTo(lineCount));
  });

  it("loses no line before the end in a file", async () => {
    const path = join(folder, "log");
    const file = openSync(path, "w");
    await ended(start(lineCount, ["ignore", file, "pipe"]));
    closeSync(file);
    expect(numbersIn(readFileSync(path, "utf8"))).to.deep.equal(upTo(lineCount));
  });

  it("writes into its file, and says on standard output where, and why the server ends", () => {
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
