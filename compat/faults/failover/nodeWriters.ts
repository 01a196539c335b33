/* Runs node-zookeeper-client writers. See writerPool.ts for the commands and the output. */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import zookeeper from "node-zookeeper-client";
import { NodeClient } from "../../../test/client/nodeClient.ts";

const [batchSize, pauseMs] = process.argv.slice(2).map(Number);
const clients = new Map<string, NodeClient>();

function emit(path: string, event: string): void {
  process.stdout.write(`${path} ${event}\n`);
}

async function connect(sessionTimeout: number, servers: string): Promise<NodeClient> {
  const client = new NodeClient(zookeeper.createClient(servers, { sessionTimeout }));
  // The library shuffles the servers.
  const addresses = servers.split(",").map((server) => server.split(":"));
  Object.assign(client.client.connectionManager, {
    servers: addresses.map(([host, port]) => ({ host, port })),
  });
  const connected = client.waitForState("connected");
  client.client.connect();
  await connected;
  return client;
}

async function write(path: string, timeoutMs: number, servers: string): Promise<void> {
  const client = await connect(timeoutMs, servers);
  client.client.on("disconnected", () => clients.has(path) && emit(path, "disconnected"));
  // This library does not open a new session.
  client.client.on("expired", () => clients.delete(path));
  clients.set(path, client);
  const create = (number: number): Promise<void> =>
    client.create(`${path}/writes/${number}-`, "", zookeeper.CreateMode.PERSISTENT_SEQUENTIAL).then(
      (createdPath) => emit(path, `ok ${number} ${createdPath}`),
      (error: unknown) => emit(path, `failed ${number} ${String(error)}`),
    );
  for (let first = 0; clients.has(path); first += batchSize) {
    await Promise.all(Array.from({ length: batchSize }, (_, i) => create(first + i)));
    await sleep(pauseMs);
  }
  await client.close();
  emit(path, "closed");
}

async function watch(path: string, child: string): Promise<void> {
  const client = clients.get(path);
  if (client === undefined) throw new Error(`the writer ${path} is not open`);
  const watches = {
    data: await client.watchData(`${path}/watched`),
    children: await client.watchChildren(`${path}/watched`),
    exists: await client.watchExists(`${path}/watched/${child}`),
  };
  for (const [kind, { event }] of Object.entries(watches)) void event.then(() => emit(path, `fired ${kind}`));
  emit(path, "watching");
}

for await (const line of createInterface(process.stdin)) {
  const [command, path, ...args] = line.split(" ");
  if (command === "open") void write(path, Number(args[0]), args[1]);
  else if (command === "watch") void watch(path, args[0]);
  else clients.delete(path);
}
process.exit(0);
