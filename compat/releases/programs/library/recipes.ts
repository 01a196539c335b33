/*
 * Session management and recipes in `zabra/client`. Applications on different releases share a recipe's
 * znodes, so their names and contents are part of the interface.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { startTestServer } from "zabra";
import * as client from "zabra/client";
import {
  barrier,
  cacheChildren,
  cacheTree,
  connect,
  counter,
  doubleBarrier,
  followLeader,
  joinGroup,
  keepSession,
  leaderLatch,
  lock,
  queue,
  readLock,
  semaphore,
  writeLock,
  writeOnce,
  type Barrier,
  type CacheChange,
  type CacheOptions,
  type Counter,
  type DoubleBarrierOptions,
  type EnteredBarrier,
  type GroupOptions,
  type HeldLock,
  type KeepSessionOptions,
  type ManagedSession,
  type KerberosOptions,
  type Queue,
  type QueueOptions,
  type SemaphoreOptions,
  type SessionEvent,
  type TakenItem,
  type WriteOnceOptions,
  type ZnodeCache,
} from "zabra/client";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, getRejection, requireValue, waitUntil } from "../support/checks.ts";

const closedPort = await findFreePort();

function decodeText(data: Uint8Array | undefined): string {
  return new TextDecoder().decode(data);
}

function toHex(data: Uint8Array): string {
  return Buffer.from(data).toString("hex");
}

/** Returns whether a call is still pending after 100 ms. Load cannot cause a spurious failure. */
function isPending(call: Promise<unknown>): Promise<boolean> {
  return Promise.race([call.then(() => false), sleep(100, true)]);
}

// With the virtual clock, a session expires only when a check expires it.
const server = await startTestServer({ clock: "virtual" });

function openSession(signal?: AbortSignal): Promise<client.ZooKeeper> {
  return connect(server.connectString, { sessionTimeoutMs: 60_000, ...(signal && { signal }) });
}

const zk = await openSession();

await check("notifies state listeners until they are removed", async () => {
  const sessionClient = await openSession();
  const events: SessionEvent[] = [
    "state",
    "connecting",
    "connected",
    "read-only",
    "expired",
    "auth-failed",
    "closed",
  ];
  const received = Object.fromEntries(events.map((event) => [event, [] as string[]]));
  for (const event of events) sessionClient.on(event, (state) => received[event]?.push(state));
  const removed: string[] = [];
  const controller = new AbortController();
  sessionClient.on("state", (state) => removed.push(state))();
  sessionClient.on("state", (state) => removed.push(state), { signal: controller.signal });
  controller.abort();
  await server.disconnect(sessionClient.session.id);
  await waitUntil("a new connection", () => received["connected"]?.length === 1);
  await server.expire(sessionClient.session.id);
  await waitUntil("the expiry", () => received["expired"]?.length === 1);
  assertMatches(
    [received["state"]?.slice(0, 2), received["state"]?.at(-1), received["connecting"]?.[0], removed],
    [["connecting", "connected"], "expired", "connecting", []],
  );
});

await check("accepts the kerberos and tls.anyName options", async () => {
  // The port is closed, so authentication never starts. An unknown option would cause a TypeError.
  const kerberosOptions: (true | KerberosOptions)[] = [
    true,
    { principal: "app@EXAMPLE.COM", keyTab: process.execPath, service: "zk" },
    { ticketCache: "tickets", serverPrincipal: "zk/_HOST" },
  ];
  for (const options of [...kerberosOptions.map((kerberos) => ({ kerberos })), { tls: { anyName: true } }])
    assertMatches(
      await getRejection(connect(`127.0.0.1:${closedPort}`, { ...options, oneRound: true })),
      { name: "ConnectionLossError" },
      JSON.stringify(options),
    );
});

await check("keepSession reruns setup in a new session after an expiry", async () => {
  const [endSignals, reasons]: [AbortSignal[], unknown[]] = [[], []];
  const options: KeepSessionOptions = {
    setup: (sessionClient, ended) => {
      endSignals.push(ended);
      return joinGroup(sessionClient, "/group", { id: "a" });
    },
    onError: (error) => reasons.push(error),
  };
  const managed: ManagedSession = keepSession(openSession, options);
  const first = await managed.session({ signal: AbortSignal.timeout(80_000) });
  await server.expire(first.session.id);
  await waitUntil("the second setup", () => endSignals.length === 2);
  const second = await managed.session();
  assertMatches(
    [second.session.id === first.session.id, (await zk.exists("/group/a"))?.ephemeralOwner],
    [false, second.session.id],
  );
  assertMatches(
    [endSignals.map(({ aborted }) => aborted), reasons[0]],
    [[true, false], { name: "SessionExpiredError" }],
  );
  await managed.close();
  await managed.closed;
  assertMatches(await zk.exists("/group/a"), null);
});

await check("keepSession closes on a setup error and on disposal", async () => {
  const broken = keepSession(openSession, { setup: () => Promise.reject(new Error("setup failed")) });
  assertMatches(await getRejection(broken.closed), { message: "setup failed" });
  const session = await (async () => {
    await using managed = keepSession(openSession);
    return await managed.session();
  })();
  assertMatches(session.session.state, "closed");
});

await check("a managed session retries a task only after an expiry", async () => {
  const managed: client.ManagedSession = client.keepSession(openSession, { onError: () => undefined });
  const endSignals: AbortSignal[] = [];
  const path: string = await managed.run(
    async (sessionClient, ended) => {
      if (endSignals.push(ended) === 1)
        await server.expire(sessionClient.session.id).then(() => sessionClient.closed);
      return sessionClient.create("/ran");
    },
    { signal: new AbortController().signal },
  );
  assertMatches(
    [
      path,
      endSignals.map(({ aborted }) => aborted),
      await getRejection(managed.run((sessionClient) => sessionClient.get("/none"))),
    ],
    ["/ran", [true, false], { name: "NoNodeError" }],
  );
  await managed.close();
  assertMatches(await getRejection(managed.run(() => 1)), { name: "SessionExpiredError" });
});

await check("writeOnce applies a write once despite lost requests and replies", async () => {
  await zk.create("/orders");
  const ops = [{ create: "/orders/o-", data: "tea", mode: "persistent-sequential" }] as const;
  assertMatches(await writeOnce(zk, ops), [{ path: "/orders/o-0000000000" }]);
  await server.fault({ do: "lose-reply", on: { op: "multi" } });
  assertMatches(await writeOnce(zk, ops), null);
  await server.fault({ do: "drop-request", on: { op: "multi" } });
  const options: WriteOnceOptions = { receipts: "/receipts" };
  await writeOnce(zk, ops, options);
  const created = (await server.events()).flatMap((event) => (event.what === "created" ? [event.path] : []));
  assertMatches(
    [
      (await zk.children("/orders")).length,
      created.includes("/zabra-receipts"),
      created.includes("/receipts"),
    ],
    [3, true, true],
  );
});

await check("cacheTree and cacheChildren track changes until closed or lost", async () => {
  const sessionClient = await openSession();
  await zk.create("/app/color/deep", "red", { parents: true });
  const changes: CacheChange[] = [];
  const options: CacheOptions = {
    onChange: (change) => changes.push(change),
    signal: AbortSignal.timeout(80_000),
  };
  const tree: ZnodeCache = await cacheTree(sessionClient, "/app", options);
  await using children = await cacheChildren(sessionClient, "/app");
  assertMatches(
    [[...tree.znodes.keys()].sort(), [...children.znodes.keys()]],
    [["/app", "/app/color", "/app/color/deep"], ["/app/color"]],
  );
  await zk.set("/app/color/deep", "blue");
  await waitUntil("a change", () => changes.some(({ type }) => type === "changed"));
  assertMatches(
    [decodeText(tree.znodes.get("/app/color/deep")?.data), tree.znodes.get("/app/color/deep")],
    ["blue", { path: "/app/color/deep", stat: { version: 1 } }],
  );
  await zk.delete("/app/color/deep");
  await waitUntil("a deletion", () => changes.some(({ type }) => type === "deleted"));
  assertMatches(changes.map(({ type, path, data }) => `${type} ${path} ${decodeText(data)}`).slice(2), [
    "created /app/color/deep red",
    "changed /app/color/deep blue",
    "deleted /app/color/deep blue",
  ]);
  await tree.close();
  await server.expire(sessionClient.session.id);
  await waitUntil("the lost signal", () => children.lost.aborted);
  assertMatches([children.znodes.size, tree.lost.aborted], [1, false]);
});

/** Creates a lock node as Apache Curator does. */
function createLockNode(path: string, suffix: string): Promise<string> {
  return zk.create(`${path}/_c_00000000-0000-0000-0000-000000000000-${suffix}`, "", {
    mode: "ephemeral-sequential",
    parents: true,
  });
}

async function takeFirstTerm(terms: AsyncGenerator<HeldLock>): Promise<HeldLock> {
  return (await terms.next()).value as HeldLock;
}

const lockCases: [string, string, string, (path: string) => Promise<HeldLock>][] = [
  ["lock", "lock-", "lock-", (path) => lock(zk, path)],
  ["readLock", "__WRIT__", "__READ__", (path) => readLock(zk, path, { data: "me" })],
  ["writeLock", "__READ__", "__WRIT__", (path) => writeLock(zk, path)],
  ["semaphore", "lease-", "lease-", (path) => semaphore(zk, path, { leases: 1 })],
  ["leaderLatch", "latch-", "latch-", (path) => takeFirstTerm(leaderLatch(zk, path))],
];

for (const [name, blockingSuffix, suffix, acquire] of lockCases)
  await check(`${name} waits behind ${blockingSuffix} and creates ${suffix}`, async () => {
    const parent = name === "semaphore" ? `/${name}/leases` : `/${name}`;
    const other = await createLockNode(parent, blockingSuffix);
    const waiting = acquire(`/${name}`);
    await waitUntil("the lock node", async () => (await zk.children(parent)).length === 2);
    assertMatches(await isPending(waiting), true, "is blocked");
    await zk.delete(other);
    const held = await waiting;
    assertMatches(
      [new RegExp(`^${parent}/[^/]*${suffix}\\d{10}$`).test(held.path), held.token > 0n, held.lost.aborted],
      [true, true, false],
      held.path,
    );
    await held.release();
  });

await check("readers share a lock, and the next writer gets a higher token", async () => {
  const readers = [await readLock(zk, "/index"), await readLock(zk, "/index")] as const;
  const waiting = writeLock(zk, "/index");
  for (const reader of readers) await reader.release();
  await using writer = await waiting;
  assertMatches(writer.token > readers[1].token, true);
});

await check("semaphore limits the number of leases", async () => {
  const options: SemaphoreOptions = { leases: 2, data: "me" };
  const leases = [
    await semaphore(zk, "/exports", options),
    await semaphore(zk, "/exports", options),
  ] as const;
  assertMatches(
    await getRejection(semaphore(zk, "/exports", { ...options, signal: AbortSignal.timeout(100) })),
    { name: "TimeoutError" },
  );
  await leases[0].release();
  assertMatches((await semaphore(zk, "/exports", options)).token > leases[1].token, true);
});

await check("barrier blocks while its persistent znode exists", async () => {
  const migration: Barrier = barrier(zk, "/barriers/migration");
  await migration.raise();
  const waiting = migration.wait();
  assertMatches(
    [(await zk.exists("/barriers/migration"))?.ephemeralOwner, await isPending(waiting)],
    [0n, true],
  );
  await migration.lift();
  await waiting;
  assertMatches(await zk.exists("/barriers/migration"), null);
});

await check("doubleBarrier lets members enter and leave together", async () => {
  const options: DoubleBarrierOptions = { members: 2 };
  const entering = doubleBarrier(zk, "/round", options);
  assertMatches(await isPending(entering), true, "first member is blocked");
  const [one, other]: [EnteredBarrier, EnteredBarrier] = await Promise.all([
    entering,
    doubleBarrier(zk, "/round", options),
  ]);
  const leaving = one.leave();
  assertMatches(
    [await isPending(leaving), (await zk.children("/round")).includes("ready"), other.lost.aborted],
    [true, true, false],
  );
  await Promise.all([leaving, other.leave()]);
});

await check("queue keeps its item format and lock paths", async () => {
  const bytes = `00010001 01 00000003 ${Buffer.from("old").toString("hex")} 02`.replaceAll(" ", "");
  await zk.create("/jobs/queue-", Buffer.from(bytes, "hex"), {
    mode: "persistent-sequential",
    parents: true,
  });
  const jobs: Queue = queue(zk, "/jobs");
  await jobs.put("old");
  assertMatches(toHex((await zk.get("/jobs/queue-0000000001")).data), bytes);
  const job: TakenItem = await jobs.take();
  assertMatches(
    [decodeText(job.data), job.messages.map(decodeText), job.path, job.token > 0n, job.lost.aborted],
    ["old", ["old"], "/jobs-locks/queue-0000000000", true, false],
  );
  await job.release();
  const options: QueueOptions = { lockPath: "/taken" };
  const retaken = await queue(zk, "/jobs", options).take();
  await retaken.done();
  assertMatches(
    [retaken.path, await zk.children("/jobs")],
    ["/taken/queue-0000000000", ["queue-0000000001"]],
  );
});

await check("counter stores its value in eight bytes", async () => {
  await zk.create("/counters/old", Buffer.from("0000000100000002", "hex"), { parents: true });
  const [fresh, existing]: [Counter, Counter] = [counter(zk, "/counters/new"), counter(zk, "/counters/old")];
  assertMatches(
    [await fresh.get(), await fresh.add(), await fresh.add(10n), await existing.add(-1)],
    [0n, 1n, 11n, 0x1_0000_0001n],
  );
  assertMatches([await fresh.compareAndSet(1, 5), await fresh.compareAndSet(11, 258)], [false, true]);
  assertMatches(toHex((await zk.get("/counters/new")).data), "0000000000000102");
});

await check("joinGroup creates an ephemeral znode for each member", async () => {
  const options: GroupOptions = { id: "web-1", data: "10.0.0.1:80" };
  const [member, other] = [await joinGroup(zk, "/web", options), await joinGroup(zk, "/web")];
  const { data, stat } = await zk.get("/web/web-1");
  assertMatches(
    [member.path, decodeText(data), stat.ephemeralOwner, (await zk.children("/web")).length],
    ["/web/web-1", "10.0.0.1:80", zk.session.id, 2],
  );
  await member.release();
  // In 0.3.0, a deletion aborted `lost`. The changelog has the upgrade step.
  const { token } = other;
  await zk.delete(other.path);
  await waitUntil("the member's return", () => other.token > token);
  assertMatches(await zk.exists("/web/web-1"), null);
});

await check("leaderLatch starts a new term after a session expiry", async () => {
  await using managed = keepSession(openSession);
  const terms: HeldLock[] = [];
  for await (const term of leaderLatch(managed, "/leader", { data: "me" })) {
    const { value } = await followLeader(zk, "/leader").next();
    assertMatches([value?.path, decodeText(value?.data)], [term.path, "me"]);
    if (terms.push(term) === 2) break;
    await server.expire((await managed.session()).session.id);
  }
  assertMatches(
    [terms[0]?.lost.aborted, requireValue(terms[1]).token > requireValue(terms[0]).token],
    [true, true],
  );
});

await check("recipes apply the acl option to their znodes and parents", async () => {
  const options: client.AclOptions = { acl: [{ perms: "cdrw", scheme: "world", id: "anyone" }] };
  for (const [name, recipe] of Object.entries({ lock, readLock, writeLock, elect: client.elect, joinGroup }))
    await recipe(zk, `/acl/${name}`, options);
  await client.semaphore(zk, "/acl/semaphore", { leases: 1, ...options });
  await client.doubleBarrier(zk, "/acl/double", { members: 1, ...options });
  await client.barrier(zk, "/acl/barrier", options).raise();
  await client.counter(zk, "/acl/counter", options).add(1n);
  await client.queue(zk, "/acl/queue", options).put("job");
  await client.writeOnce(zk, [{ create: "/once" }], { receipts: "/acl/receipts", ...options });
  await zk.create("/model", "", options);
  const { acl } = await zk.getAcl("/model");
  for (const path of ["/acl", ...Object.keys(await server.tree("/acl"))])
    assertMatches((await zk.getAcl(path)).acl, acl, path);
});

await zk.close();
await server.stop();
