import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { createBody, RawClient } from "../../support/rawClient.ts";
import { skipUnless } from "../../support/platform.ts";

const main = fileURLToPath(new URL("../../../src/main.ts", import.meta.url));
const stalledDisk = new URL("../../support/stalledDisk.ts", import.meta.url).href;
const createType = 1;

/** Runs the program with a disk that hangs once `stall` is called. */
class Program {
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;
  readonly #waiting: { readonly part: string; readonly found: (line: string) => void }[] = [];
  readonly #stallFile: string;
  readonly #lines: string[] = [];

  constructor(folder: string, ...defines: string[]) {
    this.#stallFile = join(folder, "stall");
    const words = ["--port", "0", "--data-dir", join(folder, "data"), ...defines];
    this.#child = spawn(process.execPath, ["--import", "tsx", "--import", stalledDisk, main, ...words], {
      env: { PATH: process.env["PATH"], STALL_FILE: this.#stallFile },
      stdio: ["ignore", "pipe", "pipe"],
    });
    for (const output of [this.#child.stdout, this.#child.stderr])
      createInterface(output).on("line", (line) => this.#line(line));
  }

  #line(line: string): void {
    this.#lines.push(line);
    for (const { part, found } of this.#waiting) if (line.includes(part)) found(line);
  }

  /** Resolves to the first output line that contains `part`, waiting for it if necessary. */
  said(part: string): Promise<string> {
    const past = this.#lines.find((line) => line.includes(part));
    if (past !== undefined) return Promise.resolve(past);
    return new Promise((found) => this.#waiting.push({ part, found }));
  }

  stall(): void {
    writeFileSync(this.#stallFile, "");
  }

  send(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Resolves to the exit code, or to the signal that terminated the process. */
  async end(): Promise<number | string> {
    const [code, signal] = (await once(this.#child, "close")) as [number | null, string | null];
    return code ?? signal ?? "";
  }

  kill(): void {
    if (this.#child.exitCode === null) this.#child.kill("SIGKILL");
  }
}

describe("signal handling", function () {
  this.timeout(30_000);
  before(function () {
    skipUnless(this, "signals");
  });
  let folder = "";
  let program: Program;
  let clients: RawClient[] = [];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-signals-"));
    program = new Program(folder);
  });

  afterEach(() => {
    program.kill();
    for (const client of clients) client.close();
    clients = [];
    rmSync(folder, { recursive: true, force: true });
  });

  /**
   * Starts a write whose fsync never completes, so that a shutdown, which waits for the write, hangs as well.
   */
  async function holdOpen(): Promise<void> {
    const { port } = JSON.parse(await program.said("ready: ")) as { port: number };
    const client = await RawClient.open(port);
    clients.push(client);
    await client.connect();
    program.stall();
    void client.ask(1, createType, createBody("/held")).catch(() => undefined);
    await program.said("stalled");
  }

  for (const [first, second, code] of [
    ["SIGTERM", "SIGTERM", 143],
    ["SIGINT", "SIGINT", 130],
    ["SIGTERM", "SIGINT", 130],
  ] as const) {
    it(`a second signal (${second} after ${first}) aborts a hung shutdown with exit code ${code}`, async () => {
      await holdOpen();
      program.send(first);
      await program.said(`${first}: stopping`);
      const ended = program.end();
      program.send(second);
      expect(await ended).to.equal(code);
    });
  }

  it("SIGHUP does not stop a server that has no terminal, as with nohup", async () => {
    const { port } = JSON.parse(await program.said("ready: ")) as { port: number };
    program.send("SIGHUP");
    await program.said("SIGHUP: ignored");
    const client = await RawClient.open(port);
    clients.push(client);
    await client.connect();
    expect((await client.ask(1, createType, createBody("/on"))).err).to.equal(0);
    const ended = program.end();
    program.send("SIGTERM");
    expect(await ended).to.equal(0);
  });

  it("SIGHUP reopens a log file that was moved", async () => {
    await program.said("ready: ");
    program.kill();
    const file = join(folder, "audit.log");
    program = new Program(folder, "-Dzookeeper.audit.enable=true", `-Dzookeeper.audit.file=${file}`);
    await program.said("ready: ");
    renameSync(file, `${file}.moved`);
    program.send("SIGHUP");
    await program.said("SIGHUP: log files are opened again");
    const ended = program.end();
    program.send("SIGTERM");
    expect(await ended).to.equal(0);
    expect(readFileSync(file, "utf8")).to.match(/operation=serverStop/);
  });

  it("a signal aborts a slow startup with exit code 0", async () => {
    program.stall();
    await program.said("stalled");
    const ended = program.end();
    program.send("SIGTERM");
    expect(await ended).to.equal(0);
    await program.said("SIGTERM during the start: leaving");
  });
});
