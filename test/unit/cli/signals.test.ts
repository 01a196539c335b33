import { spawn, type ChildProcessByStdio } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { skipUnless } from "../../harness/platform.ts";
import { encodeCreateBody, RawClient } from "../../harness/rawClient.ts";

const mainPath = fileURLToPath(new URL("../../../src/main.ts", import.meta.url));
const stalledDiskUrl = new URL("../../harness/stalledDisk.ts", import.meta.url).href;
const createOpCode = 1;

/** A server process whose disk hangs after `stall()` is called. */
class ServerProcess {
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;
  readonly #waiters: { readonly substring: string; readonly resolve: (line: string) => void }[] = [];
  readonly #stallFile: string;
  readonly #lines: string[] = [];

  constructor(dir: string, ...defines: string[]) {
    this.#stallFile = join(dir, "stall");
    const args = ["--port", "0", "--data-dir", join(dir, "data"), ...defines];
    this.#child = spawn(
      process.execPath,
      ["--import", "tsx", "--import", stalledDiskUrl, mainPath, ...args],
      {
        env: { PATH: process.env["PATH"], STALL_FILE: this.#stallFile },
        stdio: ["ignore", "pipe", "pipe"],
      },
    );
    for (const output of [this.#child.stdout, this.#child.stderr])
      createInterface(output).on("line", (line) => this.#onLine(line));
  }

  #onLine(line: string): void {
    this.#lines.push(line);
    for (const { substring, resolve } of this.#waiters) if (line.includes(substring)) resolve(line);
  }

  /** Resolves to the first output line that contains `substring`, waiting for it if necessary. */
  waitForLine(substring: string): Promise<string> {
    const existingLine = this.#lines.find((line) => line.includes(substring));
    if (existingLine !== undefined) return Promise.resolve(existingLine);
    return new Promise((resolve) => this.#waiters.push({ substring, resolve }));
  }

  stall(): void {
    writeFileSync(this.#stallFile, "");
  }

  sendSignal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Resolves to the exit code, or to the signal that terminated the process. */
  async waitForExit(): Promise<number | string> {
    const [code, signal] = (await once(this.#child, "close")) as [number | null, string | null];
    return code ?? signal ?? "";
  }

  kill(): void {
    if (this.#child.exitCode === null) this.#child.kill("SIGKILL");
  }
}

describe("the server process", function () {
  this.timeout(30_000);
  before(function () {
    skipUnless(this, "signals");
  });
  let dir = "";
  let server: ServerProcess;
  let clients: RawClient[] = [];

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-signals-"));
    server = new ServerProcess(dir);
  });

  afterEach(() => {
    server.kill();
    for (const client of clients) client.close();
    clients = [];
    rmSync(dir, { recursive: true, force: true });
  });

  /** Starts a write whose fsync never completes. Shutdown waits for this write and therefore hangs. */
  async function startBlockedWrite(): Promise<void> {
    const { port } = JSON.parse(await server.waitForLine("ready: ")) as { port: number };
    const client = await RawClient.open(port);
    clients.push(client);
    await client.connect();
    server.stall();
    void client.request(1, createOpCode, encodeCreateBody("/held")).catch(() => undefined);
    await server.waitForLine("stalled");
  }

  for (const [firstSignal, secondSignal, code] of [
    ["SIGTERM", "SIGTERM", 143],
    ["SIGINT", "SIGINT", 130],
    ["SIGTERM", "SIGINT", 130],
  ] as const) {
    it(`exits with code ${code} on ${secondSignal} if the shutdown started by ${firstSignal} hangs`, async () => {
      await startBlockedWrite();
      server.sendSignal(firstSignal);
      await server.waitForLine(`${firstSignal}: stopping`);
      const exitPromise = server.waitForExit();
      server.sendSignal(secondSignal);
      expect(await exitPromise).to.equal(code);
    });
  }

  it("ignores SIGHUP if it has no controlling terminal", async () => {
    const { port } = JSON.parse(await server.waitForLine("ready: ")) as { port: number };
    server.sendSignal("SIGHUP");
    await server.waitForLine("SIGHUP: ignored");
    const client = await RawClient.open(port);
    clients.push(client);
    await client.connect();
    expect((await client.request(1, createOpCode, encodeCreateBody("/on"))).err).to.equal(0);
    const exitPromise = server.waitForExit();
    server.sendSignal("SIGTERM");
    expect(await exitPromise).to.equal(0);
  });

  it("reopens a rotated log file on SIGHUP", async () => {
    await server.waitForLine("ready: ");
    server.kill();
    const auditLogPath = join(dir, "audit.log");
    server = new ServerProcess(
      dir,
      "-Dzookeeper.audit.enable=true",
      `-Dzookeeper.audit.file=${auditLogPath}`,
    );
    await server.waitForLine("ready: ");
    renameSync(auditLogPath, `${auditLogPath}.moved`);
    server.sendSignal("SIGHUP");
    await server.waitForLine("SIGHUP: reopened the log files");
    const exitPromise = server.waitForExit();
    server.sendSignal("SIGTERM");
    expect(await exitPromise).to.equal(0);
    expect(readFileSync(auditLogPath, "utf8")).to.match(/operation=serverStop/);
  });

  it("logs its status on SIGQUIT and keeps serving", async () => {
    const { port } = JSON.parse(await server.waitForLine("ready: ")) as { port: number };
    const client = await RawClient.open(port);
    clients.push(client);
    await client.connect();
    server.sendSignal("SIGQUIT");
    expect(await server.waitForLine("SIGQUIT")).to.match(
      /"SIGQUIT: standalone, ready, zxid 0x1, \d+ znodes, 1 connections, 0 outstanding requests; up for/,
    );
    expect((await client.request(1, createOpCode, encodeCreateBody("/on"))).err).to.equal(0);
  });

  it("logs its status on SIGQUIT during a slow startup", async () => {
    server.stall();
    await server.waitForLine("stalled");
    server.sendSignal("SIGQUIT");
    expect(await server.waitForLine("SIGQUIT")).to.include("SIGQUIT: standalone, not ready (");
  });

  it("exits with code 0 if SIGTERM arrives during a slow startup", async () => {
    server.stall();
    await server.waitForLine("stalled");
    const exitPromise = server.waitForExit();
    server.sendSignal("SIGTERM");
    expect(await exitPromise).to.equal(0);
    await server.waitForLine("SIGTERM: aborting startup");
  });
});
