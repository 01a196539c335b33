import { formatHex, toHexString } from "../../protocol/longs.ts";
import { once } from "node:events";
import { expect } from "chai";
import { createBody, int, RawClient, text } from "../support/rawClient.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { FeedReader } from "./feedReader.ts";
import { closeCode, openWeb } from "./webClient.ts";

const OpCode = { create: 1, delete: 2, exists: 3, setData: 5, setACL: 7, getChildren: 8, closeSession: -11 };
const none = Buffer.alloc(0);
const superDigest = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
/** An ACL that grants access only to bob:secret. */
const forBob = [int(1), int(31), text("digest"), text("bob:fyVmFCwVbTJYrznoSu1koqYEYF0=")];

describe("console feed", () => {
  let server: AdminTestServer;
  const clients: RawClient[] = [];
  const readers: FeedReader[] = [];

  const start = async (...keys: string[]): Promise<void> => {
    server = await AdminTestServer.start(["zabra.console=true", ...keys]);
  };
  const connect = async (timeoutMs?: number): Promise<RawClient> => {
    const client = await RawClient.open(server.port);
    clients.push(client);
    await client.connect(timeoutMs);
    return client;
  };
  const look = async (
    ...more: Parameters<typeof FeedReader.open> extends [number, ...infer R] ? R : never
  ) => {
    const reader = await FeedReader.open(server.adminPort, ...more);
    readers.push(reader);
    return reader;
  };
  afterEach(async () => {
    for (const { web } of readers.splice(0)) web.terminate();
    for (const client of clients.splice(0)) client.close();
    await server.stop();
  });

  it("reports server status, metrics and the steps of each transaction", async () => {
    await start();
    const own = await connect();
    const feed = await look(own);
    expect(await feed.next("access")).to.deep.equal({ kind: "access", login: "free" });
    const shown = await feed.next("server");
    expect(shown).to.include({ id: 0, role: "standalone", clientPort: server.port });
    expect(shown.members).to.have.lengthOf(1);
    const { zxid } = await own.ask(1, OpCode.create, createBody("/a", Buffer.from("text")));
    const txn = await feed.next("txn");
    expect(txn).to.include({ type: "create", path: "/a", zxid: `0x${zxid.toString(16)}` });
    expect(txn.session).to.equal(formatHex(own.sessionId));
    expect(txn.steps.map(({ step, id }) => [step, id])).to.deep.equal([
      ["proposal", 0],
      ["ack", 0],
      ["commit", 0],
    ]);
    const figures = await feed.next("figures", ({ writesPerSecond }) => writesPerSecond > 0);
    expect(figures.latencyMs?.max).to.be.greaterThan(0);
    expect(figures.sessions).to.equal(1);
  });

  it("measures read latency and counts watchers by session", async () => {
    await start();
    const own = await connect();
    const feed = await look(own);
    await feed.next("figures");
    await own.ask(1, OpCode.exists, text("/"), Buffer.from([1]));
    await own.ask(2, OpCode.getChildren, text("/"), Buffer.from([1]));
    const { latencyMs } = await feed.next("figures", ({ readsPerSecond }) => readsPerSecond > 0);
    expect(latencyMs?.p50).to.be.greaterThan(0);
    const answer = await feed.ask({ what: "watchers", path: "/" });
    expect(answer).to.have.property("total", 1);
    expect(answer).to.have.property("watchers").with.lengthOf(2);
  });

  it("samples 20 transactions per second and reports the rest as a count", async () => {
    await start();
    const own = await connect();
    const feed = await look(own);
    await feed.next("server");
    const written = 500;
    for (let xid = 1; xid <= written; xid++) own.send(xid, OpCode.create, createBody(`/n${xid}`));
    for (let xid = 1; xid <= written; xid++) await own.next();
    const sum = (): number =>
      feed.events.reduce(
        (all, event) => all + (event.kind === "txn" ? 1 : event.kind === "counted" ? event.txns : 0),
        0,
      );
    while (sum() < written) await once(feed.web, "message");
    expect(sum()).to.equal(written);
    const figures = feed.events.filter(({ kind }) => kind === "figures").length;
    expect(feed.events.filter(({ kind }) => kind === "txn").length).to.be.within(1, 20 * (figures + 2));
  });

  it("hides paths that the session cannot read, even after they are deleted", async () => {
    await start();
    const own = await connect();
    const bob = await connect();
    await bob.ask(-4, 100, int(0), text("digest"), Buffer.concat([int(10), Buffer.from("bob:secret")]));
    const feed = await look(own);
    await feed.next("server");
    const acl = Buffer.concat([text("/hidden"), int(0), ...forBob, int(0)]);
    expect((await bob.ask(1, OpCode.create, acl)).err).to.equal(0);
    expect(
      (await bob.ask(2, OpCode.setData, text("/hidden"), int(1), Buffer.from("x"), int(-1))).err,
    ).to.equal(0);
    await bob.ask(3, OpCode.exists, text("/hidden"), Buffer.from([1]));
    expect((await feed.ask({ what: "watchers", path: "/hidden" })) as object).to.have.property("error");
    bob.send(4, OpCode.delete, text("/hidden"), int(-1));
    await feed.next("txn", ({ type }) => type === "delete");
    const timeline = await feed.ask({ what: "session", id: formatHex(bob.sessionId) });
    expect(JSON.stringify(timeline)).to.contain("watchFired");
    expect(JSON.stringify([feed.events, timeline])).not.to.contain("hidden");
    const his = await look(bob);
    await his.next("server");
    expect(JSON.stringify(await his.ask({ what: "session", id: formatHex(bob.sessionId) }))).to.contain(
      "/hidden",
    );
  });

  it("hides names that are protected only by an ancestor's ACL", async () => {
    await start();
    const own = await connect();
    const bob = await connect();
    await bob.ask(-4, 100, int(0), text("digest"), Buffer.concat([int(10), Buffer.from("bob:secret")]));
    const feed = await look(own);
    await feed.next("server");
    const closed = (path: string): Buffer => Buffer.concat([text(path), int(0), ...forBob, int(0)]);
    const watch = Buffer.from([1]);
    // No ACL protects the name yet when the first watch is set.
    await bob.ask(1, OpCode.exists, text("/closed/open/name-4711"), watch);
    await bob.ask(2, OpCode.create, closed("/closed"));
    await bob.ask(3, OpCode.create, createBody("/closed/open"));
    await bob.ask(4, OpCode.create, createBody("/closed/open/name-4711", none, 1));
    await bob.ask(5, OpCode.exists, text("/closed/open/name-4711"), watch);
    await bob.ask(6, OpCode.setData, text("/closed/open/name-4711"), int(1), Buffer.from("x"), int(-1));
    const id = formatHex(bob.sessionId);
    const seen = async (reader: FeedReader): Promise<string> =>
      JSON.stringify([
        await reader.ask({ what: "session", id }),
        await reader.ask({ what: "watchers", path: "/closed/open/name-4711" }),
        reader.events,
      ]);
    const his = await look(bob);
    await feed.next("txn", ({ type }) => type === "setData");
    expect(await seen(feed))
      .to.contain("watchFired")
      .and.to.match(/"ephemerals":1/);
    expect((await feed.ask({ what: "watchers", path: "/closed/open/name-4711" })) as object).to.have.property(
      "error",
    );
    for (const [xid, path] of ["/closed/open/name-4711", "/closed/open", "/closed"].entries())
      await bob.ask(10 + xid, OpCode.delete, text(path), int(-1));
    await bob.ask(13, OpCode.create, createBody("/closed"));
    await feed.next("txn", ({ type, path }) => type === "create" && path === "/closed");
    expect((await seen(feed)).replaceAll('"path":"/closed/open/name-4711","watchers"', "")).not.to.contain(
      "4711",
    );
    expect(await seen(his)).to.match(/watchFired","path":"\/closed\/open\/name-4711/);
  });

  it("reports sessions, their timelines and their watches", async () => {
    await start("tickTime=50");
    const own = await connect();
    const feed = await look(own);
    await feed.next("server");
    const other = await connect(200);
    const id = formatHex(other.sessionId);
    await other.ask(1, OpCode.create, createBody("/mine", none, 1));
    await other.ask(2, OpCode.exists, text("/mine"), Buffer.from([1]));
    const list = await feed.ask({ what: "sessions", from: 0, count: 10, filter: id.slice(-6) });
    expect(list).to.include({ matching: 1, total: 2 });
    const watchers = await feed.ask({ what: "watchers", path: "/mine" });
    expect(watchers).to.deep.include({ total: 1 });
    expect(JSON.stringify(watchers)).to.contain(id);
    // The client sends nothing further, so its session expires.
    await feed.next("txn", ({ type, session }) => type === "closeSession" && session === id);
    const told = await feed.ask({ what: "session", id });
    expect(told).to.have.nested.property("session.state", "ended");
    const first = feed.events.find(({ kind }) => kind === "server");
    expect("notedSince" in told && first?.kind === "server" && told.notedSince <= first.at).to.equal(true);
    const events = ("timeline" in told ? told.timeline : []).map(({ event }) => event);
    expect(events).to.include.members(["created", "watchSet", "disconnected", "expired"]);
    expect(await feed.ask({ what: "session", id: "0x7" })).to.have.property("error");
  });

  it("paginates sessions and omits any that end between pages", async () => {
    await start();
    const own = await connect();
    const others = [await connect(), await connect(), await connect()];
    const feed = await look(own);
    await feed.next("server");
    const part = async (from: number): Promise<string[]> => {
      const answer = await feed.ask({ what: "sessions", from, count: 2, filter: "" });
      return "sessions" in answer ? answer.sessions.map(({ id }) => id) : [];
    };
    const ids = [own, ...others].map(({ sessionId }) => formatHex(sessionId)).sort();
    expect(await part(0)).to.deep.equal(ids.slice(0, 2));
    const last = others.find(({ sessionId }) => formatHex(sessionId) === ids[3]);
    await last?.ask(1, OpCode.closeSession);
    expect(await part(2)).to.deep.equal([ids[2]]);
    expect(await part(0)).to.deep.equal(ids.slice(0, 2));
  });

  it("keeps running when a client watches an invalid path", async () => {
    await start();
    const own = await connect();
    const feed = await look(own);
    await feed.next("server");
    const strange = ["abc", "a/b", "/a/", "//", "", "/x".repeat(400_000)];
    for (const [i, path] of strange.entries())
      expect((await own.ask(i, OpCode.exists, text(path), Buffer.from([1]))).err).to.equal(
        path === "" ? 0 : -101,
      );
    const told = await feed.ask({ what: "session", id: formatHex(own.sessionId) });
    expect(JSON.stringify(told)).to.contain('"path":"abc"').and.to.have.length.below(10_000);
  });

  it("redacts secrets from the configuration", async () => {
    await start(superDigest, "sasl.user.bob=hunter2");
    const feed = await look(await connect());
    const answer = await feed.ask({ what: "configuration" });
    expect(answer).to.have.property("settings");
    expect(JSON.stringify(answer)).to.contain("tickTime");
    expect(JSON.stringify(answer)).not.to.match(/hunter2|D\/InIHSb7/);
  });

  it("requires AdminServer credentials from remote clients", async () => {
    await start(superDigest);
    const own = await connect();
    const outside = { "x-forwarded-for": "10.9.8.7" };
    const feed = await look(own, { login: "digest super:wrong" }, outside);
    expect(await feed.next("access")).to.include({ login: "needed" });
    await feed.next("server");
    for (const what of ["configuration", "sessions", "session"] as const)
      expect(await feed.ask({ what, from: 0, count: 1, filter: "", id: "0x1" } as never)).to.have.property(
        "error",
      );
    const other = await connect();
    for (const client of [own, other]) await client.ask(1, OpCode.exists, text("/"), Buffer.from([1]));
    const watchers = await feed.ask({ what: "watchers", path: "/" });
    expect(watchers).to.have.property("total", 2);
    expect(JSON.stringify(watchers))
      .to.contain(toHexString(own.sessionId))
      .and.not.contain(toHexString(other.sessionId));
    await own.ask(2, OpCode.create, createBody("/a"));
    await feed.next("figures", ({ writesPerSecond }) => writesPerSecond > 0);
    expect(feed.events.some(({ kind }) => kind === "txn")).to.equal(false);
    feed.web.send(JSON.stringify({ login: "digest super:test" }));
    await feed.next("access", ({ login }) => login === "given");
    expect(await feed.ask({ what: "configuration" })).to.have.property("settings");
  });

  it("closes on a wrong password, an invalid message or the end of its session", async () => {
    await start();
    const own = await connect();
    const wrong = await look(own, { password: "00".repeat(16) });
    expect(await closeCode(wrong.web)).to.equal(1008);
    const strange = await openWeb(`ws://127.0.0.1:${server.adminPort}/console/feed`);
    strange.send("[]");
    expect(await closeCode(strange)).to.equal(1008);
    const feed = await look(own);
    await feed.next("server");
    own.send(1, OpCode.closeSession);
    expect(await closeCode(feed.web)).to.equal(1008);
  });
});
