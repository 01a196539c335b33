// Tests every recipe against one version of Apache ZooKeeper, including a restart that outlasts the session
// timeout:
//   APACHE_VERSION=3.8.4 npx tsx compat/clients/zabra/recipes.ts [--launch compat/launch/apache]
// Versions before 3.6 are unsupported. For those, the test checks that the client reports an error.
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import * as client from "../../../src/client/node/nodeClient.ts";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { createWaiter } from "../../../test/harness/poll.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { TcpProxy } from "../../../test/harness/tcpProxy.ts";
import { startStandalone } from "../../harness/server.ts";

const { values } = parseArgs({ options: { launch: { type: "string", default: "compat/launch/apache" } } });
const minorVersion = Number(process.env["APACHE_VERSION"]?.split(".")[1] ?? 9);
const checkTimeoutMs = 90_000;
/** Session timeout of the clients whose sessions expire during the restart. */
const shortTimeoutMs = 4000;

const settings = { tickTime: 500, maxSessionTimeout: 60_000 };
const server = await startStandalone("custom", {
  command: [resolve(values.launch)],
  profile: "plain",
  settings: { ...settings, "4lw.commands.whitelist": "srvr,wchs" },
});
const address = `127.0.0.1:${server.port}`;
const decodeText = (data: Uint8Array | undefined): string => new TextDecoder().decode(data);
const connectAs = (user: string, sessionTimeoutMs = 30_000): Promise<client.ZooKeeper> =>
  client.connect(address, { sessionTimeoutMs, auth: [{ scheme: "digest", auth: `${user}:secret` }] });

const waitFor = createWaiter({ timeoutMs: 30_000, intervalMs: 20 });

/** Runs a check with two sessions authenticated as the same user. */
function checkWithClients(name: string, run: (a: client.ZooKeeper, b: client.ZooKeeper) => Promise<void>) {
  return check(name, async () => {
    await using a = await connectAs("owner");
    await using b = await connectAs("owner");
    const timeout = sleep(checkTimeoutMs).then(() => assert.fail("timed out"));
    await Promise.race([run(a, b), timeout]);
  });
}

/** Returns the next watch event formatted as "<type> <path>", skipping `missed` events. */
async function readNextEvent(watch: client.Watch): Promise<string> {
  const { value } = await watch.next();
  return value?.type === "missed" ? readNextEvent(watch) : `${value?.type} ${value?.path}`;
}

async function checkUnsupportedVersion(): Promise<void> {
  const calls: Record<string, (zk: client.ZooKeeper) => Promise<unknown>> = {
    watch: (zk) => zk.watch("/a").next(),
    cacheTree: (zk) => client.cacheTree(zk, "/a"),
    async follow(zk) {
      for await (const _ of client.follow(zk, "/a"));
    },
    lock: (zk) => client.lock(zk, "/lock"),
    joinGroup: (zk) => client.joinGroup(zk, "/group"),
    take: (zk) => client.queue(zk, "/jobs").take(),
    ephemerals: (zk) => zk.ephemerals(),
    countBelow: (zk) => zk.countBelow("/"),
    multiRead: (zk) => zk.multiRead([{ get: "/" }]),
  };
  for (const [name, call] of Object.entries(calls))
    await checkWithClients(`${name} rejects`, (zk) =>
      assert.rejects(call(zk), /^(Unimplemented|Marshalling)Error/),
    );
  await checkWithClients("lock() does not cause a reconnect loop on an unsupported server", async (zk) => {
    let reconnects = 0;
    zk.on("connected", () => reconnects++);
    await client.lock(zk, "/reconnects").catch(() => {});
    await waitFor("a stable connection", async () => {
      const reconnectsBefore = reconnects;
      await sleep(2000);
      return reconnects === reconnectsBefore && zk.session.state === "connected";
    });
  });
}

async function checkRequests(): Promise<void> {
  await checkWithClients(
    "the client supports the requests that this ZooKeeper version provides",
    async (zk) => {
      const watch = zk.watch("/", { recursive: true });
      const [createResult] = await zk.multi([{ create: "/requests", data: "x" }]);
      assert.equal(createResult.path, "/requests");
      if (minorVersion !== 7) assert.equal(createResult.stat !== undefined, minorVersion >= 8);
      const { czxid } = (await zk.get("/requests")).stat;
      const zxid = minorVersion >= 9 ? czxid : -1n;
      assert.deepEqual((await watch.next()).value, { type: "created", path: "/requests", zxid });
      await zk.create("/requests/own", "", { mode: "ephemeral" });
      assert.deepEqual(await zk.ephemerals("/requests"), ["/requests/own"]);
      assert.equal(await zk.countBelow("/requests"), 1);
      assert.deepEqual(await zk.multiRead([{ children: "/requests" }]), [{ children: ["own"] }]);
      if (minorVersion >= 7) assert.ok((await zk.whoAmI()).some(({ id }) => id === "owner"));
      else await assert.rejects(zk.whoAmI(), client.UnimplementedError);
    },
  );
  for (const firstKind of ["plain", "recursive"])
    for (const removedKind of ["plain", "recursive"])
      await checkWithClients(
        `removing the ${removedKind} watch keeps the other watch on the path (${firstKind} added first)`,
        async (zk) => {
          const path = await zk.create(`/${firstKind}-${removedKind}`);
          const firstWatch = zk.watch(path, { recursive: firstKind === "recursive" });
          const secondWatch = zk.watch(path, { recursive: firstKind !== "recursive" });
          const [plainWatch, recursiveWatch] =
            firstKind === "plain" ? [firstWatch, secondWatch] : [secondWatch, firstWatch];
          await zk.create(`${path}/a`);
          assert.equal(await readNextEvent(plainWatch), `children ${path}`);
          assert.equal(await readNextEvent(recursiveWatch), `created ${path}/a`);
          const [removedWatch, remainingWatch] =
            removedKind === "plain" ? [plainWatch, recursiveWatch] : [recursiveWatch, plainWatch];
          await removedWatch.return();
          await zk.delete(`${path}/a`);
          await zk.set(path, "x");
          assert.equal(
            await readNextEvent(remainingWatch),
            remainingWatch === plainWatch ? `children ${path}` : `deleted ${path}/a`,
          );
          assert.equal(await readNextEvent(remainingWatch), `changed ${path}`);
          await remainingWatch.return();
          await waitFor("the server to drop the watches", async () =>
            (await sendFourLetterCommand(server.port, "wchs")).includes("Total watches:0"),
          );
        },
      );
}

async function checkRecipes(): Promise<void> {
  const acl = "creator";
  const lockRecipes: Record<string, (zk: client.ZooKeeper, path: string) => Promise<client.HeldLock>> = {
    lock: (zk, path) => client.lock(zk, path, { acl }),
    elect: (zk, path) => client.elect(zk, path, { acl }),
    writeLock: (zk, path) => client.writeLock(zk, path, { acl }),
    semaphore: (zk, path) => client.semaphore(zk, path, { acl, leases: 1 }),
    joinGroup: (zk, path) => client.joinGroup(zk, path, { acl, id: "member" }),
  };
  for (const [name, acquire] of Object.entries(lockRecipes))
    await checkWithClients(
      `${name}() provides mutual exclusion while cacheTree() watches its path`,
      async (a, b) => {
        const path = `/${name}/path`;
        const firstLock = await acquire(a, path);
        const cache = await client.cacheTree(b, path);
        const waiter = acquire(b, path);
        await using otherUserClient = await connectAs("stranger");
        await assert.rejects(otherUserClient.delete(firstLock.path), client.NoAuthError);
        await assert.rejects(acquire(otherUserClient, path), client.NoAuthError);
        assert.equal(await Promise.race([waiter, sleep(200, "waiting")]), "waiting");
        await firstLock.release();
        const secondLock = await waiter;
        assert.ok(secondLock.token > firstLock.token);
        await waitFor("the cache", () => cache.znodes.get(secondLock.path)?.stat.czxid === secondLock.token);
        const { token } = secondLock;
        await a.delete(secondLock.path);
        if (name === "joinGroup")
          return void (await waitFor(
            "the member's return",
            () => (cache.znodes.get(secondLock.path)?.stat.czxid ?? 0n) > token,
          ));
        await waitFor("lost", () => secondLock.lost.aborted && !cache.znodes.has(secondLock.path));
      },
    );
  await checkWithClients(
    "readLock(), barrier() and doubleBarrier() work across two sessions",
    async (a, b) => {
      await Promise.all([a, b].map((zk) => client.readLock(zk, "/read/lock", { acl })));
      const barrier = client.barrier(a, "/barrier/path", { acl });
      await barrier.raise();
      const waiter = client.barrier(b, "/barrier/path").wait();
      assert.equal(await Promise.race([waiter, sleep(200, "waiting")]), "waiting");
      await Promise.all([barrier.lift(), waiter]);
      const rounds = await Promise.all(
        [a, b].map((zk) => client.doubleBarrier(zk, "/round", { members: 2 })),
      );
      await Promise.all(rounds.map((round) => round.leave()));
    },
  );
  await checkWithClients("counter() and queue() lose no updates across two sessions", async (a, b) => {
    const counters = [a, b].map((zk) => client.counter(zk, "/counter", { acl }));
    await Promise.all(counters.flatMap((counter) => Array.from({ length: 10 }, () => counter.add())));
    assert.equal(await counters[0].get(), 20n);
    await client.cacheChildren(b, "/queue");
    const pendingItem = client.queue(b, "/queue", { acl }).take();
    await waitFor("a consumer", async () => ((await a.exists("/queue-locks/takers"))?.numChildren ?? 0) > 0);
    await client.queue(a, "/queue", { acl }).put("job");
    assert.equal(decodeText((await pendingItem).data), "job");
    await (await pendingItem).done();
    assert.deepEqual(await b.children("/queue"), []);
  });
}

async function checkLongRestart(): Promise<void> {
  // The competitor's session must survive, so the proxy blocks its reconnects until the server is serving
  // again.
  const proxy = await TcpProxy.start(server.port);
  await using competitor = await client.connect(proxy.connectString, { sessionTimeoutMs: 60_000 });
  await competitor.create("/config/color", "red", { parents: true });
  await client.queue(competitor, "/jobs").put("job");
  let cache: client.ZnodeCache | undefined;
  await using keeper = client.keepSession(() => connectAs("owner", shortTimeoutMs), {
    onError: () => {},
    async setup(zk) {
      cache = await client.cacheTree(zk, "/config");
      // Add a non-recursive watch next to the cache's recursive watch. Both must survive the reconnect.
      zk.watch("/config");
    },
  });
  const terms: client.HeldLock[] = [];
  const latchTask = (async () => {
    for await (const term of client.leaderLatch(keeper, "/latch")) terms.push(term);
  })();
  const acquireAll = (zk: client.ZooKeeper): Promise<client.HeldLock[]> =>
    Promise.all([
      client.lock(zk, "/restart/lock"),
      client.writeLock(zk, "/restart/write"),
      client.semaphore(zk, "/restart/leases", { leases: 1 }),
      client.joinGroup(zk, "/restart/group", { id: "member" }),
      client.queue(zk, "/jobs").take(),
    ]);
  const heldLocks = await acquireAll(await keeper.session());
  await waitFor("a leader", () => terms.length > 0);
  const pendingLocks = acquireAll(competitor);
  assert.ok(!server.hasCrashed, "the server exited unexpectedly");
  await server.kill();
  try {
    proxy.partition();
    await sleep(2 * shortTimeoutMs);
    for (const heldLock of [...heldLocks, ...terms])
      assert.ok(heldLock.lost.aborted, `${heldLock.path} is still held`);
  } finally {
    await server.start();
  }
  proxy.heal();
  // The restarted server still has the old session's ephemeral znodes, so the client must delete them.
  for (const [i, heldLock] of (await pendingLocks).entries()) assert.ok(heldLock.token > heldLocks[i].token);
  await waitFor("a new leader", () => terms.some(({ lost }) => !lost.aborted));
  for (const color of ["green", "blue"]) {
    await competitor.set("/config/color", color);
    await waitFor(
      `${color} in the cache`,
      () => decodeText(cache?.znodes.get("/config/color")?.data) === color,
    );
  }
  await keeper.close();
  await latchTask;
}

if (minorVersion < 6) await checkUnsupportedVersion();
else {
  await checkRequests();
  await checkRecipes();
  await checkWithClients(
    "recipes recover from a restart that outlasts the session timeout",
    checkLongRestart,
  );
}
await server.destroy();
finishAndExit(mkdtempSync(join(tmpdir(), "zabra-client-")));
