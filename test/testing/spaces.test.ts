import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { until } from "../../src/testing/cluster/until.ts";
import { startTestServer, type TestServer, type TestSpace } from "../../src/testing/startTestServer.ts";
import { EngineClient, Op } from "./cluster/engineClient.ts";

/** Returns a space's addresses without the chroot, for use with a raw client. */
const portOf = ({ connectString }: TestSpace): string => connectString.split("/")[0];
const refusal = (act: Promise<unknown>): Promise<string> =>
  act.then(
    () => "resolved",
    (error: Error) => error.message,
  );

describe("two spaces on one server", () => {
  let server: TestServer;
  let ours: TestSpace;
  let theirs: TestSpace;

  before(async () => {
    server = await startTestServer();
  });

  beforeEach(async () => {
    [ours, theirs] = await Promise.all([server.space(), server.space()]);
  });

  afterEach(async () => {
    await Promise.all([ours.remove(), theirs.remove()]);
    await server.reset();
  });

  after(() => server.stop());

  it("have separate znodes, addressed by the paths that their clients see", async () => {
    await using zk = await connect(ours.connectString);
    await theirs.load({ "/a": "theirs" });
    await ours.load({ "/zookeeper/b": "loaded" });
    await zk.create("/a", "ours");
    const tree = { "/a": "ours", "/zookeeper": "", "/zookeeper/b": "loaded" };
    expect(await ours.tree()).to.deep.equal(tree);
    expect(await ours.tree("/zookeeper")).to.deep.equal({ "/zookeeper/b": "loaded" });
    expect(await server.tree(theirs.root)).to.deep.equal({ [`${theirs.root}/a`]: "theirs" });

    const kept = await ours.checkpoint();
    await zk.delete("/a");
    await zk.create("/later");
    await theirs.load({ "/later": "" });
    await ours.rollback(kept);
    expect(await ours.tree()).to.deep.equal(tree);
    expect((await zk.get("/a")).stat.version).to.be.above(0);
    expect(await refusal(theirs.rollback(kept))).to.equal("there is no checkpoint 1; make one first");

    await ours.reset();
    expect(await ours.tree()).to.deep.equal({});
    expect(await theirs.tree()).to.deep.equal({ "/a": "theirs", "/later": "" });
    await zk.setAcl("/", [{ perms: "r", scheme: "world", id: "anyone" }]);
    await ours.load({ "/locked": "" });
    await ours.reset();
    await zk.delete(await zk.create("/open"));
    await zk.delete("/");
    await ours.reset();
    await zk.create("/again");
  });

  it("reject loading an ephemeral znode for a session outside the space", async () => {
    await using own = await connect(ours.connectString);
    await using neighbor = await connect(theirs.connectString);
    await using outsider = await connect(server.connectString);
    const loadFor = ({ session }: typeof own): Promise<void> =>
      ours.load({ "/plain": "", "/owned": { ephemeral: `0x${session.id.toString(16)}` } });
    for (const zk of [neighbor, outsider])
      expect(await refusal(loadFor(zk))).to.match(/^\/owned: session 0x\w+ does not belong to this space/);
    expect(await ours.tree()).to.deep.equal({});
    await loadFor(own);
    expect(await own.ephemerals()).to.deep.equal(["/owned"]);
  });

  it("do not adopt an outside session that reconnects through their port", async () => {
    const first = await EngineClient.connect(server.connectString);
    const second = await EngineClient.again(portOf(ours), first);
    expect(second.session).to.equal(first.session);
    expect(await ours.sessions()).to.deep.equal([]);
    await server.expire("all");
  });

  it("do not keep znodes from a load that was still running when the space was removed", async () => {
    const data = "x".repeat(400_000);
    const loading = ours.load(Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`/n${i}`, data])));
    const { root } = ours;
    await ours.remove();
    await refusal(loading);
    expect(Object.keys(await server.tree(root))).to.deep.equal([]);
  });

  it("have separate events and fault hits", async () => {
    await using zk = await connect(ours.connectString);
    await using other = await connect(theirs.connectString);
    const delayed = await ours.fault({ do: "delay", ms: 1, on: { path: "/a*" }, times: 0 });
    await other.create("/a");
    await zk.create("/b");
    await zk.create("/a");
    expect(delayed.hits.map(({ path }) => path)).to.deep.equal(["/a"]);
    const told = async (acts: TestSpace | TestServer): Promise<string[]> =>
      (await acts.events()).map((event) => `${event.what} ${"path" in event ? event.path : ""}`.trim());
    expect(await told(ours)).to.deep.equal(["connected", "created /b", "fault /a", "created /a"]);
    expect(await told(theirs)).to.deep.equal(["connected", "created /a"]);
    expect(await told(server)).to.include(`fault ${ours.root}/a`);
  });

  for (const order of [
    { do: "drop-request", on: { op: "connect" }, times: 0 },
    { do: "reset", on: { op: "ping" }, times: 0 },
    { do: "error", code: "NoAuth", times: 0 },
    { do: "silence", times: 0 },
  ])
    it(`do not share a fault that has no path: ${JSON.stringify(order)}`, async () => {
      const early = await EngineClient.connect(portOf(theirs));
      const fault = await ours.fault(order);
      const others = [early, await EngineClient.connect(portOf(theirs))];
      others.push(await EngineClient.connect(server.connectString));
      for (const other of others) {
        expect((await other.ask(Op.ping))?.err).to.equal(0);
        expect(await other.has(theirs.root)).to.equal(true);
        other.close();
      }
      await theirs.reset();
      expect(fault.hits).to.deep.equal([]);

      const own = await EngineClient.open(portOf(ours));
      void own.raw.connect().then((isOpen) => isOpen && [own.send(Op.ping), own.get(ours.root)]);
      await until(() => fault.hits.length > 0);
      own.close();
    });

  it("silence, disconnect and expire only their own sessions", async () => {
    const [own, other] = await Promise.all([ours, theirs].map((each) => EngineClient.connect(portOf(each))));
    await own.create(`${ours.root}/mine`, 1);
    expect(await ours.sessions()).to.have.lengthOf(1);
    expect((await ours.sessions())[0]).to.deep.include({ id: own.session, ephemerals: ["/mine"] });
    expect(await ours.sessions(other.session)).to.deep.equal([]);
    expect(await refusal(ours.expire(other.session))).to.equal(
      `there is no session ${other.session} in this space; write all or one of ${own.session}`,
    );
    expect((await ours.fault({ do: "silence" })).hits).to.have.lengthOf(1);
    await ours.disconnect("all");
    await ours.expire("all");
    expect([await ours.sessions(), await ours.tree()]).to.deep.equal([[], {}]);
    expect(await other.has(theirs.root)).to.equal(true);
    for (const client of [own, other]) client.close();
  });

  it("keep a session that reconnects through the server's own port", async () => {
    const first = await EngineClient.connect(portOf(ours));
    first.close();
    const again = await EngineClient.again(server.connectString, first);
    await ours.fault({ do: "drop-request" });
    expect(await again.get(ours.root)).to.equal(null);
  });

  it("are affected by server-wide faults, resets and rollbacks, but survive them", async () => {
    await using zk = await connect(ours.connectString);
    const fault = await server.fault({ do: "error", code: "NoAuth", on: { path: `${ours.root}/a` } });
    await refusal(zk.create("/a"));
    expect(fault.hits).to.have.lengthOf(1);
    await ours.fault({ do: "error", code: "NoAuth" });
    await ours.load({ "/a": "" });
    await server.reset();
    await zk.create("/a");
    const kept = await server.checkpoint();
    await using later = await server.space();
    await server.rollback(kept);
    expect(await server.tree()).to.have.keys(ours.root, `${ours.root}/a`, theirs.root, later.root);
  });

  it("reject operations on shared resources", async () => {
    const advice = "which all spaces share; start a test server of its own for this test";
    expect(await refusal(ours.fault({ do: "full-disk" }))).to.equal(`full-disk strikes a disk, ${advice}`);
    expect(await refusal(ours.advance(1))).to.equal(`advance moves the clock, ${advice}`);
    expect(() => ours.server(1)).to.throw(advice);
  });

  it("leave nothing behind when they are removed", async () => {
    const client = await EngineClient.connect(portOf(ours));
    await ours.load({ "/a/b": "" });
    await ours.fault({ do: "silence" });
    await ours.remove();
    expect(await client.raw.next()).to.equal(null);
    expect(await server.sessions(client.session)).to.deep.equal([]);
    expect(await server.tree()).to.have.keys(theirs.root);
    expect(server.spaces).to.deep.equal([theirs]);
    expect(await refusal(ours.tree())).to.equal(`space ${ours.id} is removed; make another one`);
    await using next = await server.space();
    expect([next.root, next.id === ours.id]).to.deep.equal([ours.root, false]);
    expect([await next.faults(), await next.events()]).to.deep.equal([[], []]);
  });
});

describe("a space", () => {
  it("does not touch an existing znode with the same name as its root", async () => {
    await using server = await startTestServer();
    await server.load({ "/space-1/a": "kept" });
    await (await server.space()).remove();
    expect(await server.tree()).to.deep.equal({ "/space-1": "", "/space-1/a": "kept" });
  });

  it("has a port for each server and does not block their shutdown", async () => {
    const server = await startTestServer({ servers: 3 });
    const space = await server.space();
    const leader = server.servers.findIndex(({ isLeader }) => isLeader);
    const places = portOf(space).split(",");
    await server.servers[(leader + 1) % 3].stop();
    expect(await (await EngineClient.open(places[(leader + 1) % 3])).raw.connect()).to.equal(false);
    const client = await EngineClient.connect(places[leader]);
    expect((await space.sessions())[0].server).to.equal(leader + 1);
    await space.fault({ do: "silence" });
    await server.stop();
    expect(await client.raw.next()).to.equal(null);
    await space.remove();
    expect(await refusal(server.space())).to.equal("the test server has stopped; start another one");
  });

  it("gets the same chaos faults regardless of activity in other spaces", async () => {
    await using server = await startTestServer({ chaos: 7 });
    const struckAt = async (): Promise<number> => {
      await using space = await server.space();
      const client = await EngineClient.connect(portOf(space));
      let count = 0;
      while (!(await space.events()).some(({ what }) => what === "fault")) {
        await client.get(space.root);
        count++;
      }
      return count;
    };
    expect(await struckAt()).to.equal(await struckAt());
  });
});
