// A program that embeds servers and must exit on its own, without calling process.exit. Tests pass a scenario
// name as the argument. The program prints one line per step and "done" at the end.
import cluster from "node:cluster";
import { once } from "node:events";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { startServer, type StartedServer } from "../../src/index.ts";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { connectClient } from "../client/nodeClient.ts";
import { RawClient } from "../harness/rawClient.ts";

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const tlsDir = fileURLToPath(new URL("../fixtures/tls/", import.meta.url));

/**
 * Writes and reads a znode in a new session, then closes the session. Returns true if the server is working.
 */
async function checkServer(server: StartedServer): Promise<boolean> {
  const client = await connectClient(server.connectString);
  await client.create("/used", "yes");
  const { data } = await client.getData("/used");
  await client.remove("/used");
  await client.close();
  return data === "yes";
}

async function runCleanShutdown(tempDir: string): Promise<void> {
  const config = {
    "jvm.pause.monitor": true,
    secureClientPort: 0,
    "ssl.keyStore.location": `${tlsDir}server.pem`,
    "ssl.trustStore.location": `${tlsDir}ca.pem`,
    "client.certReload": true,
  };
  const servers = [
    await startServer(),
    await startServer({ dataDir: tempDir }),
    await startServer({ config }),
  ];
  for (const server of servers) print(`served ${await checkServer(server)}`);
  print(`TLS ${servers[2].securePort > 0}`);
  // Leave these connections open to verify that they do not keep the process alive after stop().
  const idleClients = await Promise.all(servers.map((server) => RawClient.open(server.port)));
  await idleClients[0].connect();
  await Promise.all(servers.map((server) => server.stop()));
  for (const server of servers) print(`closed ${(await server.closed).exitCode}`);
}

async function runStartupFailures(tempDir: string): Promise<void> {
  const server = await startServer();
  const file = join(tempDir, "file");
  await writeFile(file, "");
  for (const options of [{ port: server.port }, { port: server.port, dataDir: tempDir }, { dataDir: file }]) {
    const error: unknown = await startServer(options).catch((reason: unknown) => reason);
    print(`rejected ${error instanceof Error}`);
  }
  print(`served ${await checkServer(server)}`);
  await server.stop();
}

async function runDiskFailure(tempDir: string): Promise<void> {
  const logDir = join(tempDir, "logs");
  const failingServer = await startServer({ dataDir: tempDir, config: { dataLogDir: logDir } });
  const otherServer = await startServer();
  // Replace the log directory with a file so that the first write (the session creation) fails when the
  // server creates its log file.
  await rename(join(logDir, "version-2"), join(logDir, "aside"));
  await writeFile(join(logDir, "version-2"), "in the way");
  const client = await RawClient.open(failingServer.port);
  print(`connected ${await client.connect()}`);
  print(`closed ${(await failingServer.closed).exitCode}`);
  print(`served ${await checkServer(otherServer)}`);
  await otherServer.stop();
}

/** Opens each kind of listener, and keeps the listeners open until the primary has every worker's ports. */
async function runClusterWorker(): Promise<void> {
  const server = await startServer({ config: { "admin.serverPort": 0 } });
  const testServer = await startTestServer({ servers: 3 });
  const space = await testServer.space();
  const addresses = [testServer.connectString, testServer.control, space.connectString];
  const ports = addresses.map((address) => Number(/:(\d+)/.exec(address)?.[1]));
  process.send?.([server.port, server.adminPort, ...ports]);
  await once(process, "message");
  await Promise.all([server.stop(), testServer.stop()]);
  cluster.worker?.disconnect();
}

async function runClusterPrimary(): Promise<void> {
  let sharedCount = 0;
  // This event is emitted only for a socket that the primary shares between its workers.
  cluster.on("listening", () => sharedCount++);
  cluster.setupPrimary({ silent: true });
  const workers = [cluster.fork(), cluster.fork()];
  for (const worker of workers) worker.process.stderr?.pipe(process.stderr);
  const messages = await Promise.all(workers.map((worker) => once(worker, "message")));
  print(`distinct ports ${new Set(messages.flatMap(([ports]) => ports)).size}`);
  for (const worker of workers) worker.send("stop");
  await Promise.all(workers.map((worker) => once(worker, "exit")));
  print(`shared listeners ${sharedCount}`);
}

const scenarios = {
  clusterWorkers: cluster.isPrimary ? runClusterPrimary : runClusterWorker,
  usedAndStopped: runCleanShutdown,
  refused: runStartupFailures,
  diskFailed: runDiskFailure,
};
const tempDir = await mkdtemp(join(tmpdir(), "zabra-host-"));
const scenario = Object.entries(scenarios).find(([name]) => name === process.argv[2]);
if (scenario === undefined) throw new Error(`unknown scenario: ${process.argv[2]}`);
await scenario[1](tempDir);
await rm(tempDir, { recursive: true });
print("done");
