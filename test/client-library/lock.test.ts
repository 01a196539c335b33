import { once } from "node:events";
import { expect } from "chai";
import { formatHex } from "../../protocol/longs.ts";
import { connect, lock, SessionExpiredError, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { connectWith } from "../../src/client/connectWith.ts";
import { sessionOf } from "../../src/client/zooKeeper.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";

describe("the client library's lock", () => {
  let server: TestServer;
  let first: ZooKeeper;
  let second: ZooKeeper;

  before(async () => {
    server = await startTestServer();
  });

  beforeEach(async () => {
    first = await connect(server.connectString);
    second = await connect(server.connectString);
  });

  afterEach(async () => {
    await server.liftFault();
    await first.close();
    await second.close();
    await server.reset();
  });

  after(() => server.stop());

  const places = async (): Promise<number> => {
    const tree = await server.tree("/locks");
    return Object.keys(tree).filter((path) => path.startsWith("/locks/job/")).length;
  };
  /** Resolves once at least `count` lock nodes exist. */
  const taken = async (count: number): Promise<void> => {
    while ((await places()) < count) await second.exists("/locks/job");
  };

  it("is acquired even if fake timers never fire", async () => {
    const world = { ...sessionOf(first).world, after: () => () => {} };
    await using zk = await connectWith(world, server.connectString, {});
    await (await lock(zk, "/frozen")).release();
  });

  it("is granted to one holder at a time, in request order, with increasing fencing tokens", async () => {
    const held = await lock(first, "/locks/job");
    const order: string[] = [];
    const tokens = [held.token];
    const use = async (zk: ZooKeeper, name: string): Promise<void> => {
      await using own = await lock(zk, "/locks/job");
      order.push(`${name} begins`);
      tokens.push(own.token);
      await first.exists("/");
      order.push(`${name} ends`);
    };
    const all = [use(second, "0")];
    await taken(2);
    all.push(use(first, "1"));
    await taken(3);
    for (let i = 0; i < 10; i++) await Promise.all([first.exists("/"), second.exists("/")]);
    order.push("released");
    await held.release();
    await Promise.all(all);
    expect(order).to.deep.equal(["released", "0 begins", "0 ends", "1 begins", "1 ends"]);
    expect(tokens).to.deep.equal(tokens.toSorted((a, b) => Number(a - b)));
    expect(new Set(tokens).size).to.equal(3);
    expect(await places()).to.equal(0);
    expect(held.lost.aborted).to.equal(false);
  });

  it("leaves no znode behind when replies are lost", async () => {
    for (const op of ["create", "delete", "children", "exists"]) {
      await server.fault({ do: "lose-reply", on: { op, path: "/locks/**" }, times: 2 });
      const held = await lock(first, "/locks/job");
      expect(await places(), op).to.equal(1);
      const next = lock(second, "/locks/job");
      await taken(2);
      await held.release();
      await (await next).release();
      expect(await places(), op).to.equal(0);
      await server.liftFault();
    }
  });

  it("leaves no znode behind when requests are dropped", async () => {
    for (const op of ["create", "delete"]) {
      await server.fault({ do: "drop-request", on: { op, path: "/locks/**" }, times: 1 });
      await using quick = await connect(server.connectString, { sessionTimeoutMs: 600 });
      const held = await lock(quick, "/locks/job");
      expect(await places(), op).to.equal(1);
      await held.release();
      expect(await places(), op).to.equal(0);
    }
  });

  it("survives a reconnect", async () => {
    const held = await lock(first, "/locks/job");
    await server.disconnect(formatHex(first.session.id));
    await first.exists("/");
    expect(held.lost.aborted).to.equal(false);
    await held.release();
  });

  it("does not repeat its cleanup request on every reconnect if the server does not support it", async () => {
    await using own = await startTestServer();
    await using zk = await connect(own.connectString);
    await lock(zk, "/job");
    const fault = await own.fault({ do: "error", code: "Unimplemented", on: { op: "ephemerals" }, times: 0 });
    for (let i = 0; i < 2; i++) {
      await own.disconnect(zk.session.id);
      await zk.exists("/");
      await zk.exists("/");
    }
    expect(fault.hits).to.have.length(1);
  });

  it("is lost when the session expires and passes to the next waiter", async () => {
    const held = await lock(first, "/locks/job");
    const next = lock(second, "/locks/job");
    await taken(2);
    const lost = once(held.lost, "abort");
    await server.expire(formatHex(first.session.id));
    await lost;
    expect(String(held.lost.reason)).to.match(/is lost: (?:the session is expired|its znode was deleted)$/);
    expect((await next).token > held.token).to.equal(true);
    await held.release();
    expect(await rejection(lock(first, "/locks/job"))).to.be.instanceOf(SessionExpiredError);
  });

  it("is lost when its znode is deleted", async () => {
    const held = await lock(first, "/locks/job");
    const lost = once(held.lost, "abort");
    await second.delete("/locks/job", { recursive: true });
    await lost;
    expect(String(held.lost.reason)).to.match(/its znode was deleted$/);
  });

  it("is lost when no server responds within the session timeout", async () => {
    await using quick = await connect(server.connectString, { sessionTimeoutMs: 500 });
    const held = await lock(quick, "/locks/job");
    const lost = once(held.lost, "abort");
    await server.server(1).pause();
    await lost;
    expect(String(held.lost.reason)).to.match(
      /the majority of the servers has not answered for the session timeout$/,
    );
    await server.server(1).resume();
  });

  it("is lost when its server responds only to pings", async () => {
    await using quick = await connect(server.connectString, { sessionTimeoutMs: 600 });
    const held = await lock(quick, "/locks/job");
    const lost = once(held.lost, "abort");
    // Simulate a partitioned follower, which cannot reach the leader.
    await server.fault({ do: "delay", ms: 60_000, on: { op: "sync" }, times: 0 });
    await lost;
    expect(String(held.lost.reason)).to.match(/the majority of the servers has not answered/);
    expect(quick.session.state).to.equal("connected");
    await server.liftFault();
  });

  it("is retained if the holder can fail over from a server that responds only to pings", async () => {
    await using two = await startTestServer({ servers: 2 });
    const names = two.servers.map(({ connectString }) => connectString).join(",");
    await using zk = await connect(names, { sessionTimeoutMs: 3000 });
    const placeOf = async (): Promise<number> =>
      (await two.sessions()).find(({ id }) => id === formatHex(zk.session.id))?.server ?? 0;
    const first = await placeOf();
    const held = await lock(zk, "/locks/job");
    await two.fault({ do: "delay", ms: 60_000, on: { op: "sync", server: first }, times: 0 });
    await zk.sync();
    expect(await placeOf()).not.to.equal(first);
    expect(held.lost.aborted).to.equal(false);
    await held.release();
  });

  it("is released within the session timeout even if no server responds", async () => {
    await using quick = await connect(server.connectString, { sessionTimeoutMs: 500 });
    const held = await lock(quick, "/locks/job");
    await server.server(1).pause();
    await held.release();
    await server.server(1).resume();
    await (await lock(second, "/locks/job")).release();
  });

  it("can be aborted while waiting without affecting the order of other waiters", async () => {
    const held = await lock(first, "/locks/job");
    const controller = new AbortController();
    const reason = new Error("enough");
    const impatient = rejection(lock(second, "/locks/job", { signal: controller.signal }));
    await taken(2);
    const patient = lock(second, "/locks/job");
    await taken(3);
    controller.abort(reason);
    expect(await impatient).to.equal(reason);
    await held.release();
    await (await patient).release();
    expect(await places()).to.equal(0);
  });

  it("survives a leader failover and then passes to the next waiter", async () => {
    await using three = await startTestServer({ servers: 3 });
    await using one = await connect(three.connectString);
    await using other = await connect(three.connectString);
    const held = await lock(one, "/locks/job");
    const next = lock(other, "/locks/job");
    const leader = three.servers.find(({ isLeader }) => isLeader);
    await leader?.stop();
    await one.sync();
    expect(held.lost.aborted).to.equal(false);
    await held.release();
    const taken = await next;
    expect(taken.token > held.token).to.equal(true);
    await taken.release();
    expect(Object.keys(await three.tree("/locks/job")).length).to.be.lessThan(2);
  });

  it("has one holder at a time while requests and replies are lost", async () => {
    const clients = await Promise.all(
      Array.from({ length: 4 }, async () => connect(server.connectString, { sessionTimeoutMs: 2000 })),
    );
    const faults = await Promise.all(
      ["lose-reply", "reset"].map(async (kind) =>
        server.fault({ do: kind, on: { path: "/locks/**" }, share: 0.1 }),
      ),
    );
    const tokens: bigint[] = [];
    let holders = 0;
    await Promise.all(
      clients.map(async (zk) => {
        for (let i = 0; i < 8; i++) {
          const held = await lock(zk, "/locks/job");
          expect(++holders).to.equal(1);
          tokens.push(held.token);
          await zk.exists("/");
          expect(held.lost.aborted).to.equal(false);
          holders--;
          await held.release();
        }
      }),
    );
    expect(faults.map(({ hits }) => hits.length > 0)).to.deep.equal([true, true]);
    expect(tokens).to.have.length(32);
    expect(tokens).to.deep.equal([...new Set(tokens)].toSorted((a, b) => Number(a - b)));
    await server.liftFault();
    expect(await places()).to.equal(0);
    await Promise.all(clients.map(async (zk) => zk.close()));
  });

  it("keeps issuing increasing fencing tokens while sessions expire and replies are lost", async () => {
    await server.fault({ do: "lose-reply", on: { path: "/locks/**" }, share: 0.1 });
    const tokens: bigint[] = [];
    let expired = 0;
    const work = async (rounds: number): Promise<void> => {
      for (let left = rounds; left > 0;) {
        const zk = await connect(server.connectString);
        try {
          for (; left > 0; left--) {
            const held = await lock(zk, "/locks/job");
            tokens.push(held.token);
            // Expire the session of every third holder while other clients are waiting.
            if (tokens.length % 3 === 0) {
              const lost = once(held.lost, "abort");
              await server.expire(formatHex(zk.session.id));
              await lost;
            }
            await held.release();
          }
        } catch (error) {
          if (!(error instanceof SessionExpiredError)) throw error;
          expired++;
        }
        await zk.close();
      }
    };
    await Promise.all([work(6), work(6), work(6)]);
    expect(expired).to.be.greaterThan(0);
    expect(tokens).to.deep.equal([...new Set(tokens)].toSorted((a, b) => Number(a - b)));
    await server.liftFault();
    expect(await places()).to.equal(0);
  });
});
