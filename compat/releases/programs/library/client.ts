/* The client exported by `zabra`: connection options, requests, watches, locks, elections and errors. */
import * as zabra from "zabra";
import {
  connect,
  elect,
  follow,
  followLeader,
  lock,
  startServer,
  startTestServer,
  type AclEntry,
  type AclSpec,
  type ClientSessionInfo,
  type ConnectOptions,
  type CreateModeName,
  type CreateOptions,
  type Data,
  type DeleteOptions,
  type EnsembleConfig,
  type FollowOptions,
  type ZnodeData,
  type HeldLock,
  type LockOptions,
  type MultiOp,
  type MultiResult,
  type ReadOp,
  type ReadResult,
  type ReconfigureOptions,
  type RequestOptions,
  type SessionEnd,
  type SessionState,
  type TlsOptions,
  type VersionOptions,
  type Watch,
  type WatchEvent,
  type WatchOptions,
  type ZooKeeper,
} from "zabra";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, getRejection, hasTool, requireValue, waitUntil } from "../support/checks.ts";
import { workDir } from "../support/processes.ts";
import { createCertificate } from "../support/servers.ts";

const securePort = await findFreePort();
const closedPort = await findFreePort();

function decodeText(data: Uint8Array | undefined): string {
  return new TextDecoder().decode(data);
}

const codes = {
  SystemError: -1,
  RuntimeInconsistencyError: -2,
  DataInconsistencyError: -3,
  ConnectionLossError: -4,
  MarshallingError: -5,
  UnimplementedError: -6,
  OperationTimeoutError: -7,
  BadArgumentsError: -8,
  UnknownSessionError: -12,
  NewConfigNoQuorumError: -13,
  ReconfigInProgressError: -14,
  ApiError: -100,
  NoNodeError: -101,
  NoAuthError: -102,
  BadVersionError: -103,
  NoChildrenForEphemeralsError: -108,
  NodeExistsError: -110,
  NotEmptyError: -111,
  SessionExpiredError: -112,
  InvalidCallbackError: -113,
  InvalidAclError: -114,
  AuthFailedError: -115,
  SessionMovedError: -118,
  NotReadOnlyError: -119,
  EphemeralOnLocalSessionError: -120,
  NoWatcherError: -121,
  RequestTimeoutError: -122,
  ReconfigDisabledError: -123,
  SessionClosedRequireAuthError: -124,
  QuotaExceededError: -125,
  ThrottledOpError: -127,
} as const;

for (const [name, code] of Object.entries(codes) as [keyof typeof codes, number][])
  await check(`exports ${name}`, () => {
    const error: zabra.ZooKeeperError = new zabra[name]("/a");
    assertMatches(
      [error instanceof zabra.ZooKeeperError, error instanceof Error, error.code, error.path, error.name],
      [true, true, code, "/a", name],
    );
  });

const server = await startTestServer({ config: { extendedTypesEnabled: true } });
const zk: ZooKeeper = await connect(server.connectString);

await check("exposes the session's ID, password, state and timeout", () => {
  const session: ClientSessionInfo = zk.session;
  const state: SessionState = session.state;
  assertMatches(
    [typeof session.id, session.password.length, state, typeof session.timeoutMs],
    ["bigint", 16, "connected", "number"],
  );
});

await check("creates, reads, updates, lists and deletes znodes", async () => {
  const bytes: Data = Uint8Array.of(0, 255);
  assertMatches(
    [
      await zk.create("/app/color", "red", { parents: true }),
      await zk.create("/app/bytes", bytes),
      await zk.create("/app/none"),
    ],
    ["/app/color", "/app/bytes", "/app/none"],
  );
  const { data, stat } = await zk.get("/app/color");
  assertMatches(
    [decodeText(data), stat],
    ["red", { version: 0, cversion: 0, aversion: 0, dataLength: 3, numChildren: 0, ephemeralOwner: 0n }],
  );
  for (const time of ["czxid", "mzxid", "pzxid", "ctime", "mtime"] as const)
    assertMatches(typeof stat[time], "bigint", time);
  const versionOptions: VersionOptions = { version: stat.version };
  assertMatches(
    [
      (await zk.set("/app/color", "blue", versionOptions)).version,
      decodeText((await zk.get("/app/color")).data),
    ],
    [1, "blue"],
  );
  assertMatches([(await zk.exists("/app"))?.numChildren, await zk.exists("/nothing")], [3, null]);
  assertMatches(
    [await zk.children("/app"), (await zk.childrenAndStat("/app")).children],
    [
      ["bytes", "color", "none"],
      ["bytes", "color", "none"],
    ],
  );
  await zk.sync();
  assertMatches([await zk.countBelow("/app"), (await zk.childrenAndStat("/app")).stat.numChildren], [3, 3]);
  const subtree: DeleteOptions = { recursive: true };
  await zk.delete("/app/none", { version: 0 });
  await zk.delete("/app", subtree);
  assertMatches(await zk.exists("/app"), null);
});

await check("rejects a failed request with its error class, code and path", async () => {
  await zk.create("/full/child", "", { parents: true });
  const errors = [
    zk.get("/nothing"),
    zk.create("/full"),
    zk.set("/full", "", { version: 9 }),
    zk.delete("/full"),
    zk.create("no path"),
  ].map(getRejection);
  assertMatches(
    (await Promise.all(errors)).map((error) => (error as Error).name),
    ["NoNodeError", "NodeExistsError", "BadVersionError", "NotEmptyError", "BadArgumentsError"],
  );
  assertMatches(await errors[0], { code: -101, path: "/nothing" });
});

await check("supports every create mode and ttlMs", async () => {
  const modes: CreateModeName[] = [
    "persistent",
    "persistent-sequential",
    "ephemeral",
    "ephemeral-sequential",
    "container",
  ];
  const paths: string[] = [];
  for (const mode of modes) paths.push(await zk.create(`/${mode}`, "", { mode }));
  const options: CreateOptions = { ttlMs: 1e9, mode: "persistent-sequential" };
  paths.push(await zk.create("/ttl-", "", options));
  assertMatches(
    paths.map((path) => path.replace(/\d{10}$/, "#")),
    [
      "/persistent",
      "/persistent-sequential#",
      "/ephemeral",
      "/ephemeral-sequential#",
      "/container",
      "/ttl-#",
    ],
  );
  assertMatches(
    [await zk.ephemerals(), (await zk.exists("/ephemeral"))?.ephemeralOwner],
    [[paths[2], paths[3]], zk.session.id],
  );
});

await check("applies multi atomically and returns errors from multiRead", async () => {
  const ops: MultiOp[] = [
    { create: "/m", data: "x" },
    { check: "/m", version: 0 },
    { set: "/m", data: "y" },
    { create: "/m/s-", mode: "persistent-sequential" },
    { delete: "/m/s-0000000000" },
  ];
  const results: MultiResult[] = await zk.multi(ops);
  assertMatches(
    [results.length, results[0]?.path, results[2]?.stat?.version, results[3]?.path],
    [5, "/m", 1, "/m/s-0000000000"],
  );
  assertMatches(await getRejection(zk.multi([{ set: "/m", data: "z" }, { delete: "/nothing" }])), {
    name: "NoNodeError",
    path: "/nothing",
  });
  const reads: ReadOp[] = [{ get: "/m" }, { children: "/" }, { get: "/nothing" }];
  const [dataResult, childrenResult, missing]: ReadResult[] = await zk.multiRead(reads);
  assertMatches(
    [
      dataResult !== undefined && "data" in dataResult && decodeText(dataResult.data),
      childrenResult !== undefined && "children" in childrenResult && childrenResult.children.includes("m"),
    ],
    ["y", true],
  );
  assertMatches(missing?.error instanceof zabra.NoNodeError, true, "the error");
});

await check("supports ACL presets, ACL entries, addAuth and whoAmI", async () => {
  await zk.addAuth("digest", "bob:secret");
  assertMatches(
    (await zk.whoAmI()).some(({ scheme, id }) => scheme === "digest" && id === "bob"),
    true,
    "whoAmI",
  );
  const entries: AclEntry[] = [{ scheme: "world", id: "anyone", perms: "cr" }];
  const aclSpecs: AclSpec[] = ["open", "read", "creator", entries];
  const result: string[] = [];
  for (const [i, acl] of aclSpecs.entries()) {
    await zk.create(`/acl${i}`, "", { acl });
    result.push(
      ...(await zk.getAcl(`/acl${i}`)).acl.map(
        ({ scheme, id, perms }) => `${scheme}:${id.split(":")[0]}:${perms}`,
      ),
    );
  }
  assertMatches(result, ["world:anyone:cdrwa", "world:anyone:r", "digest:bob:cdrwa", "world:anyone:cr"]);
  assertMatches((await zk.setAcl("/acl0", "read", { version: 0 })).aversion, 1);
});

await check("rejects an aborted request with the signal's reason", async () => {
  const fault = await server.fault({ do: "delay", ms: 60_000, on: { op: "get" } });
  const controller = new AbortController();
  const options: RequestOptions = { signal: controller.signal };
  const waiting = getRejection(zk.get("/", options));
  controller.abort(new Error("enough"));
  assertMatches(String(await waiting), "Error: enough");
  await fault.lift();
});

await check("fails a write but retries a read when the reply is lost", async () => {
  const { id } = zk.session;
  await server.fault({ do: "lose-reply", on: { op: "create", path: "/lost" } });
  assertMatches(await getRejection(zk.create("/lost")), { name: "ConnectionLossError", path: "/lost" });
  await server.fault({ do: "lose-reply", on: { op: "exists" } });
  assertMatches([(await zk.exists("/lost")) === null, zk.session.id === id], [false, true]);
});

await check("rejects requests after the session expires", async () => {
  const client = await connect(server.connectString, { sessionTimeoutMs: 5000 });
  assertMatches(client.session.timeoutMs, 5000);
  const watch = client.watch("/");
  await server.expire(`0x${BigInt.asUintN(64, client.session.id).toString(16)}`);
  const end: SessionEnd = await client.closed;
  assertMatches(
    [end.reason, client.session.state, end.error.name],
    ["expired", "expired", "SessionExpiredError"],
  );
  assertMatches(
    [await getRejection(client.get("/")), await getRejection(watch.next())],
    [{ name: "SessionExpiredError" }, { name: "SessionExpiredError" }],
  );
});

await check("closes the session with `await using` or close()", async () => {
  const client = await connect(server.connectString);
  {
    await using disposable = client;
    await disposable.create("/own", "", { mode: "ephemeral" });
  }
  await client.close();
  assertMatches([(await client.closed).reason, await zk.exists("/own")], ["closed", null]);
});

await check("fails to connect on invalid input, an abort or an unreachable server", async () => {
  assertMatches(
    [
      (await getRejection(connect("a b"))) instanceof TypeError,
      (await getRejection(connect(server.connectString, { tsl: true } as object))) instanceof TypeError,
    ],
    [true, true],
  );
  assertMatches(
    await getRejection(connect(server.connectString, { signal: AbortSignal.abort(new Error("enough")) })),
    { message: "enough" },
  );
  assertMatches(
    await getRejection(connect(`127.0.0.1:${closedPort}`, { oneRound: true, sessionTimeoutMs: 4000 })),
    { name: "ConnectionLossError" },
  );
});

const tls: TlsOptions | undefined = hasTool("openssl") ? createTlsOptions() : undefined;

function createTlsOptions(): TlsOptions {
  const { key, cert } = createCertificate("localhost", "DNS:localhost,IP:127.0.0.1");
  return { ca: cert, cert, key: Buffer.from(key) };
}

const stores = {
  secureClientPort: securePort,
  secureClientPortAddress: "127.0.0.1",
  "ssl.keyStore.location": `${workDir}/server.pem`,
  "ssl.trustStore.location": `${workDir}/server.pem`,
};
const embedded = await startServer({
  config: { ...(tls && stores), "sasl.user.ann": "secret", "admin.serverPort": 0, "zabra.console": true },
});
const webSocketUrl = `ws://127.0.0.1:${embedded.adminPort}/zk`;
const connectionCases: [string, string, ConnectOptions, string][] = [
  ["auth", embedded.connectString, { auth: [{ scheme: "digest", auth: "bob:secret" }] }, "digest:bob"],
  ["sasl", embedded.connectString, { sasl: { username: "ann", password: "secret" } }, "sasl:ann"],
  ["ws://…/zk", webSocketUrl, { readOnly: true }, "ip:127.0.0.1"],
  [
    "two servers when the first is down",
    `127.0.0.1:${closedPort},${embedded.connectString}`,
    {},
    "ip:127.0.0.1",
  ],
];
if (tls) connectionCases.push(["tls", `127.0.0.1:${embedded.securePort}`, { tls }, "x509:CN=localhost"]);

for (const [name, address, options, identity] of connectionCases)
  await check(`connects with ${name}`, async () => {
    const client = await connect(address, options);
    const identities = (await client.whoAmI()).map(({ scheme, id }) => `${scheme}:${id}`);
    await client.close();
    assertMatches(identities.includes(identity), true, identities.join());
  });

await check("uses the path in the connect string as a chroot", async () => {
  for (const address of [`${embedded.connectString}/app`, `${webSocketUrl}/app`]) {
    const client = await connect(address);
    await client.create("/a", "", { parents: true });
    assertMatches(
      [await client.children("/"), (await getRejection(client.get("/b"))) as Error],
      [["a"], { path: "/b" }],
    );
    await client.delete("/a");
    await client.close();
  }
});

await check("rejects a wrong password with AuthFailedError", async () => {
  assertMatches(
    await getRejection(connect(embedded.connectString, { sasl: { username: "ann", password: "wrong" } })),
    { name: "AuthFailedError" },
  );
});

await embedded.stop();

/** Returns the next events of a watch as `type path` strings. */
async function readEvents(watch: Watch, count: number): Promise<string[]> {
  const result: string[] = [];
  while (result.length < count) {
    const event: WatchEvent = (await watch.next()).value ?? { type: "missed", path: "the end", zxid: 0n };
    assertMatches(typeof event.zxid, "bigint");
    result.push(`${event.type} ${event.path}`);
  }
  return result;
}

await check("watches a znode or a subtree across a reconnect", async () => {
  const recursive: WatchOptions = { recursive: true };
  const [single, subtree] = [zk.watch("/jobs"), zk.watch("/jobs", recursive)];
  await zk.create("/jobs");
  await zk.create("/jobs/1");
  assertMatches(
    [await readEvents(single, 2), await readEvents(subtree, 2)],
    [
      ["created /jobs", "children /jobs"],
      ["created /jobs", "created /jobs/1"],
    ],
  );
  await server.disconnect("all");
  await zk.set("/jobs", "").catch(() => zk.set("/jobs", ""));
  assertMatches((await readEvents(single, 1))[0] !== undefined, true);
  await single.return();
  assertMatches((await single.next()).done, true, "watch is done");
  for await (const { path } of subtree) if (path.startsWith("/jobs")) break;
});

await check("grants a lock to one holder at a time", async () => {
  const options: LockOptions = { data: "first" };
  const first: HeldLock = await lock(zk, "/locks/job", options);
  assertMatches(
    [
      first.path.startsWith("/locks/job/"),
      first.token > 0n,
      first.lost.aborted,
      decodeText((await zk.get(first.path)).data),
    ],
    [true, true, false, "first"],
  );
  const waiting = lock(zk, "/locks/job");
  assertMatches(await getRejection(lock(zk, "/locks/job", { signal: AbortSignal.timeout(100) })), {
    name: "TimeoutError",
  });
  await first.release();
  const second = await waiting;
  assertMatches([second.token > first.token, first.lost.aborted], [true, false]);
  await zk.delete(second.path);
  await waitUntil("the lost signal", () => second.lost.aborted);
});

await check("follows a znode until the signal aborts", async () => {
  const controller = new AbortController();
  const options: FollowOptions = { signal: controller.signal };
  const updates: (string | null)[] = [];
  for await (const result of follow(zk, "/config", options)) {
    const znode: ZnodeData | null = result;
    updates.push(znode && `${znode.path} ${decodeText(znode.data)} ${znode.stat.version}`);
    if (updates.length === 1) await zk.create("/config", "on");
    else if (updates.length === 2) await zk.set("/config", "off");
    else controller.abort();
  }
  assertMatches(updates, [null, "/config on 0", "/config off 1"]);
});

await check("reports the elected leader through followLeader", async () => {
  const leader = await elect(zk, "/leader", { data: "me" });
  for await (const result of followLeader(zk, "/leader")) {
    assertMatches([result?.path, decodeText(result?.data)], [leader.path, "me"]);
    break;
  }
  await leader.release();
  for await (const result of followLeader(zk, "/leader")) {
    assertMatches(result, null);
    break;
  }
});

await zk.close();
await server.stop();

// A server without a leader can only create local sessions.
const config = {
  reconfigEnabled: true,
  skipACL: "yes",
  "readonlymode.enabled": true,
  localSessionsEnabled: true,
};
const ensemble = await startTestServer({ servers: 3, config });
const leader = requireValue(ensemble.servers.find(({ isLeader }) => isLeader));
const follower = requireValue(ensemble.servers.find(({ isLeader }) => !isLeader));

await check("reads from a partitioned server with readOnly", async () => {
  await follower.isolate();
  const client = await connect(follower.connectString, { readOnly: true, sessionTimeoutMs: 30_000 });
  assertMatches(
    [client.session.state, await client.children("/"), await getRejection(client.create("/a"))],
    ["read-only", ["zookeeper"], { name: "NotReadOnlyError" }],
  );
  await client.close();
  await follower.rejoin();
});

await check("reads and changes the ensemble configuration", async () => {
  const client = await connect(leader.connectString);
  const { servers, version }: EnsembleConfig = await client.getConfig();
  assertMatches([servers.length, servers[0]?.startsWith("server.1="), typeof version], [3, true, "bigint"]);
  const changes: ReconfigureOptions[] = [
    { leave: [follower.id], version },
    { join: ["server.4=…"] },
    { members: servers },
  ];
  const after = await client.reconfigure(requireValue(changes[0]));
  assertMatches([after.servers.length, after.version > version], [2, true]);
  await client.close();
});

await ensemble.stop();

await check("rejects a multiRead above maxOps or maxResponseBytes", async () => {
  await using server = await startTestServer({
    clock: "virtual",
    config: { "multiRead.maxOps": 2, "multiRead.maxResponseBytes": 100 },
  });
  await using zk = await connect(server.connectString, { sessionTimeoutMs: 60_000 });
  await zk.create("/large", "x".repeat(200));
  const read = (...paths: string[]) => getRejection(zk.multiRead(paths.map((get) => ({ get }))));
  assertMatches(
    [await read("/", "/"), await read("/", "/", "/"), await read("/large")],
    [null, { name: "BadArgumentsError" }, { name: "BadArgumentsError" }],
  );
});
