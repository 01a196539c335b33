import { once } from "node:events";
import { expect } from "chai";
import {
  connect,
  ConnectionLossError,
  follow,
  keepSession,
  leaderLatch,
  lock,
  queue,
  SessionExpiredError,
  type ZooKeeper,
} from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";

describe("the client library's session lifecycle", () => {
  let server: TestServer;
  const open = (): Promise<ZooKeeper> => connect(server.connectString);

  before(async () => {
    server = await startTestServer();
  });

  afterEach(() => server.reset());

  after(() => server.stop());

  it("notifies listeners of every state change", async () => {
    const zk = await open();
    const heard: string[] = [];
    zk.on("state", (state) => heard.push(state));
    zk.on("expired", () => heard.push("the end"));
    zk.on("state", () => heard.push("removed"))();
    zk.on("state", () => heard.push("aborted"), { signal: AbortSignal.abort() });
    await Promise.all([
      new Promise((resolve) => zk.on("connected", resolve)),
      server.disconnect(zk.session.id),
    ]);
    await Promise.all([new Promise((resolve) => zk.on("expired", resolve)), server.expire(zk.session.id)]);
    expect(heard).to.deep.equal(["connecting", "connected", "connecting", "expired", "the end"]);
    expect(() => zk.on("disconnected" as never, () => {})).to.throw('write "connecting"');
    expect(() => zk.on("state", null as never)).to.throw("the listener is null; write a function");
  });

  it("reruns setup after an expiration, even if a connection attempt fails", async () => {
    const errors: unknown[] = [];
    const ends: AbortSignal[] = [];
    let opens = 0;
    const flaky = (): Promise<ZooKeeper> =>
      ++opens === 2 ? Promise.reject(new ConnectionLossError()) : open();
    const kept = keepSession(flaky, {
      setup: (zk, ended) => ends.push(ended) && zk.create("/me", "", { mode: "ephemeral" }),
      onError: (error) => errors.push(error?.constructor),
    });
    const first = await kept.session();
    await Promise.all([server.expire(first.session.id), first.closed]);
    const second = await kept.session();
    expect((await second.exists("/me"))?.ephemeralOwner).to.equal(second.session.id);
    expect(errors).to.deep.equal([SessionExpiredError, ConnectionLossError]);
    expect(ends.map(({ aborted }) => aborted)).to.deep.equal([true, false]);
    await kept.close();
    expect(second.session.state).to.equal("closed");
    expect(await rejection(kept.session())).to.be.instanceOf(SessionExpiredError);
  });

  it("reruns setup in a new session if the reply to one of its writes is lost", async () => {
    const fault = await server.fault({ do: "lose-reply", on: { op: "create" } });
    await using kept = keepSession(open, {
      setup: (zk) => zk.create("/me", "", { mode: "ephemeral" }),
      onError: () => {},
    });
    const zk = await kept.session();
    expect((await zk.exists("/me"))?.ephemeralOwner).to.equal(zk.session.id);
    expect(fault.hits).to.have.length(1);
  });

  it("restarts a setup function that runs for the lifetime of its session", async () => {
    let rounds = 0;
    const kept = keepSession(open, {
      onError: () => {},
      async setup(zk) {
        for await (const _ of follow(zk, "/config"))
          await (++rounds === 1 ? server.expire(zk.session.id) : zk.close());
      },
    });
    await kept.closed;
    expect(rounds).to.equal(2);
  });

  it("fails on an error that a new session cannot fix", async () => {
    const own = new Error("a fault of the setup");
    const sessions: ZooKeeper[] = [];
    const failing = keepSession(open, { setup: (zk) => sessions.push(zk) && Promise.reject(own) });
    expect(await rejection(failing.closed)).to.equal(own);
    expect(sessions.map((zk) => zk.session.state)).to.deep.equal(["closed"]);
    const wrongPort = keepSession(() => connect(new URL(server.control).host));
    expect((await rejection(wrongPort.session())).message).to.include("the server speaks HTTP");
    expect(() => keepSession("a:2181" as never)).to.throw("takes a function such as () => connect(…)");
    expect(() => keepSession(open, { setUp: open } as never)).to.throw("has no option setUp; write setup");
  });

  it("retries the first connection and logs a warning if onError is not set", async () => {
    const { warn } = console;
    const warnings: unknown[] = [];
    console.warn = (text) => warnings.push(text); // oxlint-disable-line no-console
    try {
      let opens = 0;
      await using kept = keepSession(() =>
        ++opens <= 2 ? Promise.reject(new ConnectionLossError("", "refused")) : open(),
      );
      expect((await kept.session()).session.state).to.equal("connected");
    } finally {
      console.warn = warn; // oxlint-disable-line no-console
    }
    expect(warnings).to.deep.equal(Array(2).fill("zabra/client: refused; retrying"));
  });

  it("reruns a task that lost its session or lock, but not one that threw its own error", async () => {
    await using kept = keepSession(open, { onError: () => {} });
    let attempts = 0;
    const result = await kept.run(async (zk) => {
      await using held = await lock(zk, "/lock");
      if (++attempts === 3) return "done";
      await Promise.all([
        once(held.lost, "abort"),
        attempts === 1 ? server.expire(zk.session.id) : zk.delete(held.path),
      ]);
      throw held.lost.reason;
    });
    expect(result).to.equal("done");
    const own = new Error("a bug in the task");
    expect(await rejection(kept.run(() => Promise.reject(own)))).to.equal(own);
    const waiting = rejection(kept.run((zk) => queue(zk, "/jobs").take()));
    await kept.close();
    expect(await waiting).to.be.instanceOf(SessionExpiredError);
  });

  for (const [what, acquire] of Object.entries({
    "a lock": (zk: ZooKeeper) => lock(zk, "/lock"),
    "a job": (zk: ZooKeeper) => queue(zk, "/jobs").take(),
    "an ephemeral znode": (zk: ZooKeeper) => zk.create("/me", "", { mode: "ephemeral" }),
  }))
    it(`releases ${what} held by a failed attempt before rerunning the task`, async () => {
      const errors: unknown[] = [];
      await using kept = keepSession(open, { onError: (error) => errors.push(error) });
      await kept.run((zk) => queue(zk, "/jobs").put("job"));
      await server.fault({ do: "drop-request", on: { op: "setData" } });
      await kept.run(async (zk) => {
        await acquire(zk);
        await zk.set("/jobs", "result");
      });
      expect(errors.join()).to.include("the session is replaced because a task failed");
    });

  it("keeps the session if the failed attempt acquired nothing", async () => {
    await using kept = keepSession(open, { onError: () => {} });
    const held = await kept.run((zk) => lock(zk, "/lock"));
    const fault = await server.fault({ do: "drop-request", on: { op: "setData" } });
    await kept.run((zk) => zk.set("/lock", "result"));
    expect([fault.hits.length, held.lost.aborted]).to.deep.equal([1, false]);
  });

  it("rejects a task with an oversized write and keeps the session", async () => {
    await using kept = keepSession(open, { onError: () => {} });
    const first = await kept.session();
    const error = await rejection(kept.run((zk) => queue(zk, "/jobs").put(new Uint8Array(1_200_000))));
    expect(error.message).to.include("jute.maxbuffer");
    expect(await kept.session()).to.equal(first);
  });

  it("retries a throttled put", async () => {
    await using zk = await open();
    await server.fault({ do: "error", code: "ThrottledOp", on: { op: "multi" } });
    await queue(zk, "/jobs").put("job");
    expect(await zk.children("/jobs")).to.have.length(1);
  });

  it("rejoins the leader election after an expiration and stops when aborted", async () => {
    await using kept = keepSession(open, { onError: () => {} });
    const ending = new AbortController();
    const tokens: bigint[] = [];
    for await (const term of leaderLatch(kept, "/leader", { signal: ending.signal })) {
      const lost = once(term.lost, "abort");
      if (tokens.push(term.token) === 1) await server.expire((await kept.session()).session.id);
      else ending.abort();
      await lost;
    }
    expect(tokens.length === 2 && tokens[1] > tokens[0]).to.equal(true);
    expect(await (await kept.session()).ephemerals()).to.deep.equal([]);
  });

  it("rejects a single-session leader latch on expiration and ends it on close", async () => {
    const [expiring, closing] = [await open(), await open()];
    const terms = leaderLatch(expiring, "/leader");
    await terms.next();
    const waiting = leaderLatch(closing, "/leader").next();
    await closing.close();
    expect((await waiting).done).to.equal(true);
    await server.expire(expiring.session.id);
    expect(await rejection(terms.next())).to.be.instanceOf(SessionExpiredError);
  });
});
