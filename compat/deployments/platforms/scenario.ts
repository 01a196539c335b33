// Smoke test for the built program or a single executable:
//
//   scenario.ts [-- COMMAND...]                      COMMAND starts Node; the default is the current Node
//   scenario.ts --executable FILE [-- COMMAND...]    COMMAND starts FILE, for example an emulator
import assert from "node:assert/strict";
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connectClient } from "../../../test/client/nodeClient.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort, findFreePorts } from "../../../test/harness/freePorts.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { zabraBin } from "../../harness/paths.ts";
import { eventually } from "../containers/commands.ts";

const { values, positionals } = parseArgs({
  options: { executable: { type: "string" } },
  allowPositionals: true,
});
const [command, ...commandArgs] =
  values.executable === undefined
    ? [...(positionals.length > 0 ? positionals : [process.execPath]), zabraBin]
    : [...positionals, resolve(values.executable)];
// Put a space in the path, because home directories on Windows often contain one.
const directory = mkdtempSync(join(tmpdir(), "zabra smoke-"));
const timeoutMs = 600_000;
const runningProcesses = new Set<ZabraProcess>();

/** Runs any subcommand. `SpawnedServer` has no stdin pipe to close and no limit on the total run time. */
class ZabraProcess {
  readonly child: ChildProcessWithoutNullStreams;
  readonly closed: Promise<unknown>;
  output = "";

  constructor(...args: string[]) {
    const options = { cwd: directory, timeout: timeoutMs, killSignal: "SIGKILL" } as const;
    this.child = spawn(command, [...commandArgs, ...args], options);
    for (const stream of [this.child.stdout, this.child.stderr])
      stream.setEncoding("utf8").on("data", (chunk: string) => (this.output += chunk));
    runningProcesses.add(this);
    this.closed = once(this.child, "close").finally(() => runningProcesses.delete(this));
  }

  async waitFor(expected: string): Promise<this> {
    while (!this.output.includes(expected)) {
      assert(runningProcesses.has(this), `exited without printing "${expected}":\n${this.output}`);
      await Promise.race([once(this.child.stdout, "data"), this.closed]);
    }
    return this;
  }

  async expectExitCode(code: number): Promise<void> {
    await this.closed;
    assert.equal(this.child.exitCode, code, `exit code ${this.child.exitCode}:\n${this.output}`);
  }

  async kill(): Promise<void> {
    this.child.kill("SIGKILL");
    await this.closed;
  }
}

function writeConfig(name: string, port: number, ...extraLines: string[]): string {
  const configLines = [
    `dataDir=./${name}`,
    `clientPort=${port}`,
    "clientPortAddress=127.0.0.1",
    "snapCount=100",
  ];
  mkdirSync(join(directory, name), { recursive: true });
  writeFileSync(
    join(directory, `${name}-${port}.cfg`),
    [...configLines, "admin.enableServer=false", ...extraLines, ""].join("\r\n"),
  );
  return `${name}-${port}.cfg`;
}

function startServer(configFile: string): Promise<ZabraProcess> {
  return new ZabraProcess(configFile).waitFor("ready: serving");
}

/** Writes znodes, then kills the server while a request is in flight. Returns the acknowledged paths. */
async function writeAndKill(port: number, server: ZabraProcess): Promise<string[]> {
  const client = await connectClient(`127.0.0.1:${port}`);
  const paths = Array.from({ length: 300 }, (_, index) => `/znode-${index}`);
  // Write in several batches, so that the server takes snapshots and rotates its log in between.
  for (let start = 0; start < paths.length; start += 50)
    await Promise.all(paths.slice(start, start + 50).map((path) => client.create(path, path)));
  const inFlightWrite = client.create("/in-flight", "/in-flight").then(
    () => paths.push("/in-flight"),
    () => undefined,
  );
  await server.kill();
  await Promise.race([inFlightWrite, delay(1000)]);
  void client.close();
  return [...paths];
}

async function expectZnodes(port: number, paths: readonly string[]): Promise<void> {
  assert(paths.length > 0, "nothing was written");
  const client = await connectClient(`127.0.0.1:${port}`);
  try {
    const values = await Promise.all(paths.map(async (path) => (await client.getData(path)).data));
    assert.deepEqual(values, paths);
  } finally {
    await client.close();
  }
}

function sendSrvr(port: number): Promise<string> {
  return sendFourLetterCommand(port, "srvr", { timeoutMs: 0 });
}

async function killAll(): Promise<void> {
  await Promise.all([...runningProcesses].map((child) => child.kill()));
}

const port = await findFreePort();
const configFile = writeConfig("standalone", port);
let acknowledgedPaths: string[] = [];

await check("starts a standalone server that acknowledges writes", async () => {
  acknowledgedPaths = await writeAndKill(port, await startServer(configFile));
});
await check("recovers every acknowledged write after SIGKILL", async () => {
  await startServer(configFile);
  await expectZnodes(port, acknowledgedPaths);
});
await check("rejects a second server on the same data directory", async () => {
  const secondServer = new ZabraProcess(writeConfig("standalone", await findFreePort()));
  await assert.rejects(secondServer.waitFor("ready: serving"), /in use by another server/);
});
await check("restores a backup into an empty server", async () => {
  await new ZabraProcess("backup", "backups", "--from", "standalone").expectExitCode(0);
  const targetPort = await findFreePort();
  await startServer(writeConfig("restored", targetPort));
  await new ZabraProcess("restore", "backups", "--server", `127.0.0.1:${targetPort}`, "--yes").expectExitCode(
    0,
  );
  await expectZnodes(targetPort, acknowledgedPaths);
});
await killAll();
await check("zabra dev exits when stdin is closed", async () => {
  const devServer = await new ZabraProcess("dev").waitFor("connectString");
  devServer.child.stdin.end();
  await devServer.expectExitCode(0);
});
await check("a three-member ensemble keeps every acknowledged write when the leader is killed", async () => {
  const ports = await findFreePorts(9);
  const configLines = [0, 1, 2].map(
    (index) => `server.${index + 1}=127.0.0.1:${ports[3 + index]}:${ports[6 + index]}`,
  );
  const members = await Promise.all(
    [1, 2, 3].map((id) => {
      const file = writeConfig(`member${id}`, ports[id - 1], "initLimit=30", "syncLimit=10", ...configLines);
      writeFileSync(join(directory, `member${id}`, "myid"), `${id}\r\n`);
      return startServer(file);
    }),
  );
  const leaderIndex = await eventually(async () => {
    const replies = await Promise.all(ports.slice(0, 3).map(sendSrvr));
    const index = replies.findIndex((reply) => reply.includes("Mode: leader"));
    assert(index >= 0, "no leader");
    return index;
  });
  const paths = await writeAndKill(ports[leaderIndex], members[leaderIndex]);
  for (const index of [0, 1, 2])
    if (index !== leaderIndex) await eventually(() => expectZnodes(ports[index], paths));
});
await killAll();
finishAndExit(directory);
