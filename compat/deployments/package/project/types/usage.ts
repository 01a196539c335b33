import {
  connect,
  lock,
  NoNodeError,
  startServer,
  type ServerClosed,
  type StartedServer,
  type StartOptions,
} from "zabra";
import type { TestServer, ZooKeeper } from "zabra";
import { elect, type ConnectOptions } from "zabra/client";
import { ErrorCode, JuteReader, type Stat } from "zabra/protocol";
import {
  startTestServer,
  testServerAt,
  type RemoteSpace,
  type TestFault,
  type TestSpace,
} from "zabra/testing";

const options: StartOptions = { port: 0, config: { tickTime: 100 }, log: console };

export async function checkTypes(stat: Stat): Promise<ServerClosed> {
  const server: StartedServer = await startServer(options);
  const version: number = stat.version;
  console.log(server.connectString, version, ErrorCode.NONODE, new JuteReader(new Uint8Array(4)).readInt());
  await server.stop();
  return server.closed;
}

export async function test(): Promise<TestServer> {
  await using server = await startTestServer({ servers: 3, clock: "virtual" });
  const fault: TestFault = await server.fault({ do: "lose-reply", on: { op: "create" }, times: 2 });
  console.log(fault.hits[0]?.path, (await server.tree())["/a"], await server.events(1));
  await server.server(1).stop();
  await server.server(2).isolate({ silent: true });
  await using near: TestSpace = await server.space();
  await using far: RemoteSpace = await (await testServerAt(process.env["ZABRA_CONTROL"])).space();
  console.log(await near.sessions(1n), (await (await far.fault({ do: "silence" })).hits)[0]?.session);
  return server;
}

const wanted: ConnectOptions = { tls: { ca: new Uint8Array(1) }, sessionTimeoutMs: 5000 };

export async function lead(zk: ZooKeeper): Promise<bigint> {
  await using other: ZooKeeper = await connect("localhost:2182", wanted);
  return (await elect(other, "/leader", { data: String(zk.session.id) })).token;
}

export async function read(): Promise<bigint | null> {
  await using zk: ZooKeeper = await connect("127.0.0.1:2181", { auth: [{ scheme: "digest", auth: "a:b" }] });
  await using held = await lock(zk, "/lock", { signal: AbortSignal.timeout(1000) });
  try {
    for await (const { path } of zk.watch("/a")) return (await zk.get(path)).stat.mzxid;
  } catch (error) {
    if (!(error instanceof NoNodeError)) throw error;
  }
  return held.lost.aborted ? null : held.token;
}
