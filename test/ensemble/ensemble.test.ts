import { readdir, rm } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { once } from "node:events";
import { join } from "node:path";
import { expect } from "chai";
import zookeeper from "node-zookeeper-client";
import { startServer } from "../../src/index.ts";
import { LoadRun } from "../../src/cli/bench/benchRun.ts";
import { connectClient, type NodeClient } from "../client/nodeClient.ts";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { serving, synced, TestEnsemble, word, type TestMember } from "./testEnsemble.ts";

const { CreateMode } = zookeeper;
const existsType = 3;

describe("servers in an ensemble", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let clients: NodeClient[];

  beforeEach(() => {
    clients = [];
  });

  afterEach(async () => {
    await Promise.all(clients.map((client) => client.close().catch(() => undefined)));
    await ensemble.end();
  });

  async function client(member: { readonly connectString: string }): Promise<NodeClient> {
    const connected = await connectClient(member.connectString);
    clients.push(connected);
    return connected;
  }

  async function dataOn(member: TestMember, path: string): Promise<string> {
    await synced(member);
    return (await (await client(member)).getData(path)).data;
  }

  it("elect a leader and replicate writes from any member to all members", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const leader = await ensemble.leader();
    expect((await ensemble.followers()).map(({ sid }) => sid)).to.have.length(2);
    for (const member of ensemble.members) {
      const path = `/from${member.sid}`;
      await (await client(member)).create(path, `said to ${member.sid}`);
      for (const other of ensemble.members)
        expect(await dataOn(other, path)).to.equal(`said to ${member.sid}`);
    }
    expect(await word(leader.port, "srvr")).to.match(/^Zxid: 0x1[0-9a-f]{8}$/m);
  });

  it("can be benchmarked through all members concurrently", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const run = await LoadRun.begin({
      servers: ensemble.members.map(({ port }) => ({ host: "127.0.0.1", port })),
      connections: 6,
      outstanding: 4,
      seconds: 0.1,
      bytes: 10,
      root: "/measured",
    });
    for (const work of ["get", "create", "mix"] as const)
      expect((await run.measure(work)).requests).to.be.at.least(24);
    await run.end();
    expect(await (await client(ensemble.members[0])).exists("/measured")).to.equal(null);
  });

  it("let a client move its session and ephemeral nodes to another server", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const [first, second] = await ensemble.followers();
    const raw = await RawClient.open(first.port);
    await raw.connect();
    const mine = await client(second);
    const other = await RawClient.open(second.port);
    await (await client(first)).create("/there");
    expect((await raw.ask(1, 1, createBody("/mine", Buffer.alloc(0), CreateMode.EPHEMERAL))).err).to.equal(0);
    raw.close();
    expect(await other.connect(10_000, raw.sessionId, raw.password)).to.equal(true);
    expect(other.sessionId).to.equal(raw.sessionId);
    await synced(second);
    const gone = await mine.watchExists("/mine");
    expect(gone.value?.ephemeralOwner.readBigInt64BE(0)).to.equal(raw.sessionId);
    await other.ask(2, -11);
    expect((await gone.event).name).to.equal("NODE_DELETED");
  });

  it("close a session on any server even if its ephemeral nodes exceed one transaction", async () => {
    ensemble = await TestEnsemble.make(3, [], { "jute.maxbuffer": 4000 });
    await ensemble.start();
    for (const member of ensemble.members) {
      const leaving = await connectClient(member.connectString);
      const names = Array.from({ length: 50 }, (_, i) => `${"n".repeat(100)}${i}`);
      await Promise.all(names.map((name) => leaving.create(`/${name}`, "", CreateMode.EPHEMERAL)));
      await leaving.close();
      for (const other of ensemble.members) {
        await synced(other);
        expect(await word(other.port, "srvr")).to.match(/^Node count: 5$/m);
        expect(await word(other.port, "mntr")).to.match(/^zk_digest_mismatches_count\t0$/m);
      }
    }
  });

  it("serve a session on only one server at a time", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const leader = await ensemble.leader();
    const [first, second] = await ensemble.followers();
    for (const [from, to] of [
      [leader, first],
      [first, second],
    ]) {
      const old = await RawClient.open(from.port);
      await old.connect();
      const now = await RawClient.open(to.port);
      expect(await now.connect(10_000, old.sessionId, old.password)).to.equal(true);
      if (from === leader) old.send(1, existsType, text("/late"), Buffer.of(0));
      else old.send(1, 1, createBody("/late"));
      expect(await old.next()).to.equal(null);
      expect((await now.ask(1, existsType, text("/late"), Buffer.of(0))).err).to.equal(-101);
      now.close();
    }
  });

  it("reject an attempt to resume a session on another server with the wrong password", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const [first, second] = await ensemble.followers();
    const raw = await RawClient.open(first.port);
    await raw.connect();
    const thief = await RawClient.open(second.port);
    await thief.connect(10_000, raw.sessionId, Buffer.alloc(16, 1));
    expect([thief.sessionId, thief.timeoutMs]).to.deep.equal([0n, 0]);
    raw.close();
  });

  it("fail over when the leader stops, and let it rejoin as a follower", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const old = await ensemble.leader();
    const others = await ensemble.followers();
    await (await client(old)).create("/before", "1");
    const again = others.map(serving);
    await old.stop();
    await Promise.all(again);
    const leader = await ensemble.leader();
    expect(leader).to.not.equal(old);
    await (await client(leader)).create("/between", "2");
    await ensemble.start([old]);
    expect(await dataOn(old, "/before")).to.equal("1");
    expect(await dataOn(old, "/between")).to.equal("2");
    expect(await word(old.port, "srvr")).to.match(/^Mode: follower$/m);
    expect(
      leader.lines.some((line) => line.includes(`server ${old.sid} is at`) && line.includes("DIFF")),
    ).to.equal(true);
  });

  it("sync a lagging server with a multi-chunk DIFF while writes continue", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const leader = await ensemble.leader();
    const [away] = await ensemble.followers();
    const writer = await client(leader);
    await writer.create("/before");
    await dataOn(away, "/before");
    await away.stop();
    const long = "x".repeat(500_000);
    for (let i = 0; i < 12; i++) await writer.create(`/missed${i}`, long);
    const plan = leader.says(/ gets /);
    const back = serving(away);
    await away.start();
    expect(await plan).to.match(new RegExp(`server ${away.sid} .* gets DIFF .* with (1[2-9]) transactions`));
    for (let i = 0; i < 12; i++) await writer.create(`/meanwhile${i}`, long);
    await back;
    for (const path of ["/missed0", "/missed11", "/meanwhile0", "/meanwhile11"])
      expect((await dataOn(away, path)).length).to.equal(long.length);
  });

  it("send a full snapshot to a server whose disk was wiped", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const [wiped] = await ensemble.followers();
    const leader = await ensemble.leader();
    const writer = await client(leader);
    for (let i = 0; i < 700; i++)
      await writer.create("/n-", "x".repeat(100), CreateMode.PERSISTENT_SEQUENTIAL);
    await wiped.stop();
    await rm(wiped.folder, { recursive: true });
    await ensemble.start([wiped]);
    await synced(wiped);
    const children = await (await client(wiped)).getChildren("/");
    expect(children.filter((name) => name.startsWith("n-"))).to.have.length(700);
    expect(
      leader.lines.some((line) => line.includes(`server ${wiped.sid} is at 0x0 and gets SNAP`)),
    ).to.equal(true);
    expect(
      (await readdir(join(wiped.folder, "version-2"))).some((name) => name.startsWith("snapshot.1")),
    ).to.equal(true);
    // The data also survives a restart of that server.
    await wiped.stop();
    await ensemble.start([wiped]);
    expect(await dataOn(wiped, "/n-0000000699")).to.equal("x".repeat(100));
  });

  for (const [kind, later] of [
    ["TRUNC", false],
    ["SNAP", true],
  ] as const) {
    it(`roll back uncommitted writes that are already in a snapshot: ${kind}`, async () => {
      ensemble = await TestEnsemble.make(3);
      await ensemble.start();
      const [first, second] = await ensemble.followers();
      await (await client(first)).create("/committed", "c");
      await synced(second);
      for (const member of ensemble.members) await member.stop();
      // Create a write that no other member has: run a standalone server on one member's data directory, then
      // snapshot the result.
      const alone = await startServer({ dataDir: second.folder });
      await (await client({ connectString: alone.connectString })).create("/phantom", "p");
      await alone.stop();
      await (await startServer({ dataDir: second.folder })).stop();
      const names = await readdir(join(second.folder, "version-2"));
      expect(names.filter((name) => name.startsWith("snapshot."))).to.have.length.above(1);
      await ensemble.start(ensemble.members.filter((member) => member !== second));
      const leader = await ensemble.leader();
      if (later) await (await client(leader)).create("/later", "l");
      await ensemble.start([second]);
      const told = leader.lines.findLast((line) => line.includes(`server ${second.sid} is at`));
      expect(told).to.contain(`gets ${kind}`);
      expect(await dataOn(second, "/committed")).to.equal("c");
      if (later) expect(await dataOn(second, "/later")).to.equal("l");
      expect(await (await client(second)).exists("/phantom")).to.equal(null);
      await second.stop();
      await ensemble.start([second]);
      expect(await (await client(second)).exists("/phantom")).to.equal(null);
      expect(await dataOn(second, "/committed")).to.equal("c");
    });
  }

  it("log an error and start a new election if the leader's quorum port is in use", async () => {
    ensemble = await TestEnsemble.make(3);
    const best = ensemble.member(3);
    const occupant = createServer((socket) => socket.destroy());
    const port = Number(best.line.split(":")[1]);
    await new Promise<void>((resolve) => void occupant.listen(port, "127.0.0.1", resolve));
    const taken = best.says(/the role is over: cannot listen on the quorum port/);
    const serving = ensemble.start();
    await taken;
    await new Promise((resolve) => occupant.close(resolve));
    await serving;
  });

  it("form a quorum when one of two addresses is unreachable", async () => {
    const keys = { "multiAddress.enabled": true };
    ensemble = await TestEnsemble.make(3, [], keys, "192.0.2.1:2888:3888|127.0.0.1");
    await ensemble.start();
    expect(await ensemble.followers()).to.have.length(2);
  });

  it("stop serving without a quorum and report this in srvr", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const leader = await ensemble.leader();
    const over = leader.says(/^the role is over/);
    const followers = await ensemble.followers();
    await Promise.all(followers.map((member) => member.stop()));
    await over;
    expect(await word(leader.port, "srvr")).to.equal(
      "This ZooKeeper instance is not currently serving requests\n",
    );
    await ensemble.start([followers[0]]);
    await (await client(followers[0])).create("/again");
  });

  it("time out a connection that is opened while there is no leader", async () => {
    ensemble = await TestEnsemble.make(3);
    const [alone] = ensemble.members;
    await alone.start({ "nio.sessionlessCnxnTimeout": 200 });
    const socket = connect(alone.port, "127.0.0.1");
    socket.resume();
    await once(socket, "close");
  });

  it("replicate all writes to an observer and keep serving without it", async () => {
    ensemble = await TestEnsemble.make(4, [4]);
    await ensemble.start();
    const observer = ensemble.member(4);
    expect(await word(observer.port, "srvr")).to.match(/^Mode: observer$/m);
    await (await client(observer)).create("/by-observer", "o");
    expect(await dataOn(ensemble.member(1), "/by-observer")).to.equal("o");
    await observer.stop();
    await (await client(ensemble.member(1))).create("/without", "w");
    await ensemble.start([observer]);
    expect(await dataOn(observer, "/without")).to.equal("w");
  });

  it("close only the connection that sends garbage to the quorum or election port", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const leader = await ensemble.leader();
    const lines = (await word(leader.port, "conf")).split("\n");
    const own = lines.find((line) => line.startsWith(`server.${leader.sid}=`)) ?? "";
    const [, quorumPort, electionPort] = own.split(":").map(Number);
    for (const port of [quorumPort, electionPort]) {
      for (const bytes of [
        Buffer.alloc(64, 0x7f),
        Buffer.from("GET / HTTP/1.1\r\n\r\n"),
        Buffer.alloc(64, 0xff),
      ]) {
        const socket = connect(port, "127.0.0.1");
        socket.on("error", () => undefined);
        socket.write(bytes);
        socket.resume();
        await once(socket, "close");
      }
    }
    await (await client(leader)).create("/still");
    expect(await word(leader.port, "mntr")).to.match(/zk_synced_followers\t2\n/);
    expect(await word(leader.port, "mntr")).to.match(/zk_server_state\tleader/);
  });

  it("detect a diverged tree and resync it from a snapshot", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    const leader = await ensemble.leader();
    const [follower] = await ensemble.followers();
    const writer = await client(leader);
    await writer.create("/a", "agreed");
    await synced(follower);
    await follower.stop();
    // Simulate an operator who mistakenly starts the member as a standalone server and writes to it.
    const astray = await startServer({ dataDir: follower.folder, config: { tickTime: 200 } });
    const lost = await connectClient(astray.connectString);
    await lost.create("/astray", "one");
    await lost.close();
    await astray.stop();
    // Commit enough writes in the ensemble that the diverged transactions look like part of the same history.
    for (let i = 0; i < 3; i++) await writer.create(`/b${i}`, "agreed");
    const distrusted = follower.says(/^the role is over: its tree is not the leader's at 0x/);
    const again = serving(follower);
    await follower.start();
    await again;
    const served = serving(follower);
    await writer.setData("/a", "later");
    await distrusted;
    await served;
    expect(await dataOn(follower, "/a")).to.equal("later");
    expect(await dataOn(follower, "/b0")).to.equal("agreed");
    expect(await (await client(follower)).exists("/astray")).to.equal(null);
  });

  it("with db.autocreate=false and an empty disk sync from a leader but do not help elect one", async () => {
    ensemble = await TestEnsemble.make(3);
    await ensemble.start();
    await (await client(await ensemble.leader())).create("/kept", "by one");
    for (const member of ensemble.members) await synced(member);
    await Promise.all(ensemble.members.map((member) => member.stop()));
    const [full, anew, empty] = ensemble.members;
    for (const member of [anew, empty]) await rm(join(member.folder, "version-2"), { recursive: true });
    const all = ensemble.members.map(serving);
    await anew.start();
    await empty.start({ "db.autocreate": false });
    // Two of three servers are up, but they must not form a quorum. To allow enough time, wait while two
    // servers of a control ensemble, which may start from empty disks, elect a leader.
    const others = await TestEnsemble.make(3);
    await others.start(others.members.slice(0, 2));
    await others.end();
    expect([await word(anew.port, "srvr"), await word(empty.port, "srvr")].join()).not.to.contain("Mode");
    await full.start();
    await Promise.all(all);
    expect(await ensemble.leader()).to.equal(full);
    for (const member of ensemble.members) expect(await dataOn(member, "/kept")).to.equal("by one");
  });
});
