import { once } from "node:events";
import { expect } from "chai";
import * as client from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";

const { barrier, cacheChildren, cacheTree, counter, doubleBarrier, joinGroup, queue, semaphore } = client;
const textOf = (data: Uint8Array | undefined): string => new TextDecoder().decode(data);

/** Counts a client's `children` calls and the total number of names they return. */
function countLists(zk: client.ZooKeeper): { lists: number; names: number } {
  const count = { lists: 0, names: 0 };
  const children = zk.children.bind(zk);
  zk.children = async (...given) => {
    const names = await children(...given);
    count.lists++;
    count.names += names.length;
    return names;
  };
  return count;
}

describe("client library recipes", () => {
  let server: TestServer;
  let zk: client.ZooKeeper;
  let sessions: client.ZooKeeper[];

  async function session(): Promise<client.ZooKeeper> {
    // Use a chroot to verify that every recipe honors it.
    const opened = await client.connect(`${server.connectString}/app`);
    sessions.push(opened);
    return opened;
  }

  async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await holds())) await zk.sync();
  }

  const hasChildren = (path: string, count: number): Promise<void> =>
    until(async () => (await zk.exists(path))?.numChildren === count);

  /** Waits until every session has processed its pending notifications. */
  async function settle(): Promise<void> {
    for (let i = 0; i < 10; i++) await Promise.all(sessions.map((each) => each.sync()));
  }

  before(async () => {
    server = await startTestServer();
  });

  beforeEach(async () => {
    sessions = [];
    await server.load({ "/app": "" });
    zk = await session();
  });

  afterEach(async () => {
    await server.liftFault();
    await Promise.all(sessions.map((each) => each.close()));
    await server.reset();
  });

  after(() => server.stop());

  it("reject invalid arguments with a message that suggests a fix", async () => {
    const wrong = { timeout: 5 } as never;
    const calls: (() => unknown)[] = [
      () => client.readLock(zk, "/a", wrong),
      () => client.writeLock(zk, "/a", wrong),
      () => client.writeOnce(zk, [], wrong),
      () => client.leaderLatch(zk, "/a", wrong),
      () => semaphore(zk, "/a", wrong),
      () => doubleBarrier(zk, "/a", wrong),
      () => joinGroup(zk, "/a", wrong),
      () => cacheTree(zk, "/a", wrong),
      () => cacheChildren(zk, "/a", wrong),
      ...(["raise", "lift", "wait"] as const).map((act) => () => barrier(zk, "/a")[act](wrong)),
      () => counter(zk, "/a").get(wrong),
      () => counter(zk, "/a").add(1, wrong),
      () => counter(zk, "/a").compareAndSet(1, 2, wrong),
      () => queue(zk, "/a").put("", wrong),
      () => queue(zk, "/a").take(wrong),
    ];
    const refusal = async (call: () => unknown): Promise<string> =>
      (await rejection(Promise.resolve().then(call))).message;
    for (const call of calls)
      expect(await refusal(call)).to.match(/has no option timeout; write \{ signal: AbortSignal.timeout/);
    for (const [call, message] of [
      [() => semaphore(zk, "/a", {} as never), /^semaphore has no leases; write a whole number from 1/],
      [() => doubleBarrier(zk, "/a", { members: 0 }), /^members is 0; write a whole number from 1/],
      [() => joinGroup(zk, "/a", { id: "a/b" }), /^id is "a\/b"; write a name without a slash/],
      [() => counter(zk, "/a").add(0.5), /^amount is 0.5; write a whole number/],
      [() => counter(zk, "/a").add(2n ** 63n), /cannot hold 9223372036854775808: it has 64 bits/],
      [() => queue(zk, "/a", { lockPath: "/a" }), /^lockPath is the path of the queue/],
      [() => queue(zk, "a"), /^"a" is no path of a znode/],
      [() => barrier("a:2181" as never, "/a"), /^the client is "a:2181"; write what connect resolves with/],
    ] as const)
      expect(await refusal(call)).to.match(message);
    expect(await zk.children("/")).to.deep.equal([]);
  });

  it("fail on oversized data with an error that mentions jute.maxbuffer", async () => {
    const data = new Uint8Array(2_000_000);
    const calls = [
      () => queue(zk, "/jobs").put(data),
      () => client.lock(zk, "/lock", { data }),
      () => joinGroup(zk, "/group", { data }),
    ];
    for (const call of calls) expect((await rejection(call())).message).to.include("jute.maxbuffer");
  });

  it("let readers share a lock and queue a new reader behind a waiting writer", async () => {
    const readers = [await client.readLock(zk, "/rw"), await client.readLock(await session(), "/rw")];
    const order: string[] = [];
    const use = async (name: string, taking: Promise<client.HeldLock>): Promise<void> => {
      await using _held = await taking;
      order.push(name);
    };
    const writer = use("writer", client.writeLock(zk, "/rw"));
    await hasChildren("/rw", 3);
    const late = use("reader", client.readLock(zk, "/rw"));
    for (const reader of readers.toReversed()) {
      await settle();
      expect(order).to.deep.equal([]);
      await reader.release();
    }
    await Promise.all([writer, late]);
    expect(order).to.deep.equal(["writer", "reader"]);
  });

  it("wake at most two semaphore waiters when any lease is released", async () => {
    const leases = [await semaphore(zk, "/s", { leases: 2 }), await semaphore(zk, "/s", { leases: 2 })];
    const others = await Promise.all(Array.from({ length: 6 }, session));
    const counts = others.map(countLists);
    const waiting = others.map((each) => semaphore(each, "/s", { leases: 2 }));
    await hasChildren("/s/locks", 6);
    await settle();
    for (const count of counts) count.lists = 0;
    await leases[1].release();
    expect((await Promise.any(waiting)).token > leases[1].token).to.equal(true);
    await settle();
    expect(counts.filter(({ lists }) => lists > 0)).to.have.length(2);
  });

  it("release waiters when a barrier is removed and immediately recreated", async () => {
    await barrier(zk, "/gates/a").raise();
    await barrier(zk, "/gates/a").raise();
    const waiting = barrier(await session(), "/gates/a").wait();
    await settle();
    await zk.multi([{ delete: "/gates/a" }, { create: "/gates/a" }]);
    await waiting;
    expect(await zk.children("/gates")).to.deep.equal(["a"]);
  });

  it("ignore a stale double barrier ready znode left by crashed members", async () => {
    await zk.create("/round/ready", "", { parents: true });
    let hasEntered = false;
    const first = doubleBarrier(zk, "/round", { members: 2 }).finally(() => (hasEntered = true));
    await settle();
    expect(hasEntered).to.equal(false);
    const rounds = await Promise.all([first, doubleBarrier(await session(), "/round", { members: 2 })]);
    await Promise.all(rounds.map((round) => round.leave()));
    expect(await zk.children("/round")).to.deep.equal([]);
  });

  it("apply a writeOnce exactly once and return null if the reply is lost", async () => {
    await zk.create("/a");
    await client.writeOnce(zk, []);
    for (const [fault, isLost] of [
      ["lose-reply", true],
      ["reset", false],
    ] as const) {
      await server.fault({ do: fault, on: { op: "multi" } });
      expect((await client.writeOnce(zk, [{ set: "/a", data: "x" }])) === null, fault).to.equal(isLost);
    }
    expect((await zk.exists("/a"))?.version).to.equal(2);
    const error = await rejection(client.writeOnce(zk, [{ delete: "/none" }]));
    expect(error).to.be.instanceOf(client.NoNodeError).and.to.include({ path: "/none" });
    expect(await zk.children("/zabra-receipts")).to.deep.equal([]);
  });

  it("count every concurrent increment and reject a znode that is not a counter", async () => {
    const all = await Promise.all(Array.from({ length: 8 }, session));
    const sums = await Promise.all(all.flatMap((each) => [1, 2, 3].map(() => counter(each, "/c/n").add())));
    expect(new Set(sums).size).to.equal(24);
    expect(await counter(zk, "/c/n").compareAndSet(23, 0)).to.equal(false);
    expect(await counter(zk, "/c/n").get()).to.equal(24n);
    await zk.create("/text", "24");
    expect((await rejection(counter(zk, "/text").add())).message).to.match(/^\/text holds 2 bytes/);
  });

  it("deliver a long queue in order, listing each item once per consumer", async () => {
    const count = 300;
    const jobs = queue(zk, "/jobs");
    await Promise.all(Array.from({ length: count }, (_, i) => jobs.put(`${i}`)));
    const takers = await Promise.all([session(), session(), session()]);
    const counts = takers.map(countLists);
    let left = count;
    const work = async (taker: client.ZooKeeper): Promise<number[]> => {
      const own = queue(taker, "/jobs");
      const numbers: number[] = [];
      while (left-- > 0) {
        const item = await own.take();
        numbers.push(Number(textOf(item.data)));
        await item.done();
      }
      expect(numbers).to.deep.equal(numbers.toSorted((a, b) => a - b));
      return numbers;
    };
    expect(new Set((await Promise.all(takers.map(work))).flat()).size).to.equal(count);
    // Names in excess of `count` come from listing the locks.
    for (const { names } of counts) expect(names).to.be.below(4 * count);
  });

  it("wake at most two waiting consumers and redeliver an unfinished item", async () => {
    const takers = await Promise.all(Array.from({ length: 6 }, session));
    const counts = takers.map(countLists);
    const ending = new AbortController();
    const waiting = takers.map(async (each) => {
      const item = await queue(each, "/jobs").take({ signal: ending.signal });
      return { item, each };
    });
    await hasChildren("/jobs-locks/takers", 6);
    await settle();
    for (const count of counts) count.lists = 0;
    await zk.create("/jobs/queue-", "from a shell", { mode: "persistent-sequential" });
    const { item, each } = await Promise.any(waiting);
    await settle();
    expect(counts.filter(({ lists }) => lists > 0)).to.have.length(2);
    await server.expire(each.session.id);
    const next = await Promise.any(waiting.filter((_, i) => takers[i] !== each));
    expect(textOf(next.item.data)).to.equal("from a shell");
    await each.closed;
    expect(await rejection(item.done())).to.be.instanceOf(client.SessionExpiredError);
    ending.abort();
    await hasChildren("/jobs-locks/takers", 0);
    await next.item.release();
    expect((await rejection(next.item.done())).message).to.match(/is not done: its lock was gone before/);
    expect(await zk.children("/jobs")).to.have.length(1);
  });

  it("do not delete a new group member that reuses the ID of a deleted member", async () => {
    const first = await joinGroup(zk, "/group", { id: "a" });
    const second = joinGroup(zk, "/group", { id: "a", data: "second" });
    const lost = once(first.lost, "abort");
    await zk.delete("/group/a");
    await Promise.all([lost, second]);
    await first.release();
    expect(textOf((await zk.get("/group/a")).data)).to.equal("second");
  });

  it("cache only readable znodes and stop updating when the session ends", async () => {
    const owner = await session();
    await owner.addAuth("digest", "bob:secret");
    await owner.create("/t/open/below", "1", { parents: true });
    await owner.create("/t/secret", "", { acl: "creator" });
    expect(await rejection(cacheTree(zk, "/t/secret"))).to.be.instanceOf(client.NoAuthError);
    const told: string[] = [];
    const tree = await cacheTree(owner, "/t");
    const children = await cacheChildren(zk, "/t", {
      onChange: ({ type, path }) => told.push(`${type} ${path}`),
    });
    await owner.multi([{ delete: "/t/open/below" }, { delete: "/t/open" }, { create: "/t/open" }]);
    await until(() => told.length === 3 && tree.znodes.size === 3);
    expect(told).to.deep.equal(["created /t/open", "deleted /t/open", "created /t/open"]);
    await children.close();
    await Promise.all([once(tree.lost, "abort"), server.expire(owner.session.id)]);
    expect(tree.lost.reason).to.be.instanceOf(client.SessionExpiredError);
    expect([tree.znodes.size, children.lost.aborted]).to.deep.equal([3, false]);
  });
});
