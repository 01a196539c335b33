import { expect } from "chai";
import { formatHex } from "../../protocol/longs.ts";
import {
  connect,
  elect,
  follow,
  followLeader,
  type Found,
  SessionExpiredError,
  type ZooKeeper,
} from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";

async function next(states: AsyncGenerator<Found | null, void>): Promise<string | null> {
  const { value, done } = await states.next();
  if (done === true) return "end";
  return value ? new TextDecoder().decode(value.data) : null;
}

describe("following a znode with the client library", () => {
  let server: TestServer;
  let zk: ZooKeeper;
  let other: ZooKeeper;

  before(async () => {
    server = await startTestServer();
  });

  beforeEach(async () => {
    zk = await connect(server.connectString);
    other = await connect(server.connectString);
  });

  afterEach(async () => {
    await server.liftFault();
    await zk.close();
    await other.close();
    await server.reset();
  });

  after(() => server.stop());

  it("yields each state, including the latest one after missed events", async () => {
    const states = follow(zk, "/config");
    expect(await next(states)).to.equal(null);
    await other.create("/config", "1");
    expect(await next(states)).to.equal("1");
    await server.fault({ do: "delay-event", ms: 60_000 });
    await other.set("/config", "2");
    await other.set("/config", "3");
    await server.disconnect(formatHex(zk.session.id));
    await server.liftFault();
    expect(await next(states)).to.equal("3");
    await other.delete("/config");
    expect(await next(states)).to.equal(null);
    await states.return();
  });

  it("stops when aborted and rejects when the session expires", async () => {
    const controller = new AbortController();
    const states = follow(zk, "/config", { signal: controller.signal });
    expect(await next(states)).to.equal(null);
    const end = next(states);
    controller.abort();
    expect(await end).to.equal("end");
    const later = follow(zk, "/config");
    expect(await next(later)).to.equal(null);
    const lost = rejection(next(later));
    await server.expire(formatHex(zk.session.id));
    expect(await lost).to.be.instanceOf(SessionExpiredError);
  });

  it("stops immediately even while a caller is waiting for the next state", async () => {
    // Also test through import(), which is how the package loads the client.
    for (const client of [{ connect, follow }, await import("../../src/client/node/lateClient.ts")]) {
      await using own = await client.connect(server.connectString);
      const states = client.follow(own, "/config");
      expect(await next(states)).to.equal(null);
      const waiting = next(states);
      await states.return();
      expect(await waiting).to.equal("end");
    }
    await server.fault({ do: "silence", on: { op: "get" } });
    const states = follow(zk, "/config");
    const waiting = next(states);
    await states.return();
    expect(await waiting).to.equal("end");
  });

  it("tracks the current leader across a lost reply and a session expiration", async () => {
    const leaders = followLeader(other, "/leader");
    expect(await next(leaders)).to.equal(null);
    await server.fault({ do: "lose-reply", on: { op: "create", path: "/leader/**" }, times: 1 });
    const first = await elect(zk, "/leader", { data: "first" });
    expect(await next(leaders)).to.equal("first");
    const second = elect(other, "/leader", { data: "second" });
    await server.expire(formatHex(zk.session.id));
    const held = await second;
    expect(held.token > first.token).to.equal(true);
    expect(await next(leaders)).to.equal("second");
    await held.release();
    expect(await next(leaders)).to.equal(null);
    await leaders.return();
  });
});
