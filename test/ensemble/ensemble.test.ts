import { once } from "node:events";
import { readdir, rename, rm } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { expect } from "chai";
import zookeeper from "node-zookeeper-client";
import { LoadRun } from "../../src/cli/bench/loadRun.ts";
import { startServer } from "../../src/index.ts";
import { connectClient, type NodeClient } from "../client/nodeClient.ts";
import { encodeCreateBody, encodeString, Op, RawClient } from "../harness/rawClient.ts";
import {
  runFourLetterCommand,
  TestEnsemble,
  waitForServing,
  waitForSync,
  type TestMember,
} from "./testEnsemble.ts";

const { CreateMode } = zookeeper;
const existsOpCode = 3;

/** Lets a standalone server run on a member's data. The result leaves the identity as ZooKeeper would. */
async function hideIdentity(dataDir: string): Promise<() => Promise<void>> {
  const path = join(dataDir, "version-2", "historyId");
  await rename(path, `${path}.hidden`);
  return () => rename(`${path}.hidden`, path);
}

describe("servers in an ensemble", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let clients: NodeClient[];

  beforeEach(() => {
    clients = [];
  });

  afterEach(async () => {
    await Promise.all(clients.map((connectTo) => connectTo.close().catch(() => undefined)));
    await ensemble.close();
  });

  async function connectTo(member: { readonly connectString: string }): Promise<NodeClient> {
    const newClient = await connectClient(member.connectString);
    clients.push(newClient);
    return newClient;
  }

  async function readData(member: TestMember, path: string): Promise<string> {
    await waitForSync(member);
    return (await (await connectTo(member)).getData(path)).data;
  }

  it("replicate a write from any member to all members", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const leader = await ensemble.getLeader();
    expect((await ensemble.getFollowers()).map(({ sid }) => sid)).to.have.length(2);
    for (const member of ensemble.members) {
      const path = `/from${member.sid}`;
      await (await connectTo(member)).create(path, `said to ${member.sid}`);
      for (const other of ensemble.members)
        expect(await readData(other, path)).to.equal(`said to ${member.sid}`);
    }
    expect(await runFourLetterCommand(leader.port, "srvr")).to.match(/^Zxid: 0x1[0-9a-f]{8}$/m);
  });

  it("count writes that are waiting for a quorum as outstanding requests", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const client = await connectTo(leader);
    const abortController = new AbortController();
    const writers = Array.from({ length: 10 }, async () => {
      while (!abortController.signal.aborted) await client.create("/n", "", CreateMode.PERSISTENT_SEQUENTIAL);
    });
    while (!/^zk_outstanding_requests\t[1-9]/m.test(await runFourLetterCommand(leader.port, "mntr")));
    abortController.abort();
    await Promise.all(writers);
    expect(await runFourLetterCommand(leader.port, "mntr")).to.match(/^zk_outstanding_requests\t0$/m);
  });

  it("serve a benchmark client that connects to all members at once", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const loadRun = await LoadRun.start({
      servers: ensemble.members.map(({ port }) => ({ host: "127.0.0.1", port })),
      connections: 6,
      outstanding: 4,
      seconds: 0.1,
      bytes: 10,
      root: "/measured",
    });
    for (const workload of ["get", "create", "mix"] as const)
      expect((await loadRun.measure(workload)).requests).to.be.at.least(24);
    await loadRun.finish();
    expect(await (await connectTo(ensemble.members[0])).exists("/measured")).to.equal(null);
  });

  it("preserve a session's ephemeral nodes when the client moves to another server", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const [firstFollower, secondFollower] = await ensemble.getFollowers();
    const rawClient = await RawClient.open(firstFollower.port);
    await rawClient.connect();
    const watcherClient = await connectTo(secondFollower);
    const other = await RawClient.open(secondFollower.port);
    await (await connectTo(firstFollower)).create("/there");
    expect(
      (
        await rawClient.request(
          1,
          Op.create,
          encodeCreateBody("/mine", Buffer.alloc(0), CreateMode.EPHEMERAL),
        )
      ).err,
    ).to.equal(0);
    rawClient.close();
    expect(await other.connect(10_000, rawClient.sessionId, rawClient.password)).to.equal(true);
    expect(other.sessionId).to.equal(rawClient.sessionId);
    await waitForSync(secondFollower);
    const existsWatch = await watcherClient.watchExists("/mine");
    expect(existsWatch.value?.ephemeralOwner.readBigInt64BE(0)).to.equal(rawClient.sessionId);
    await other.request(2, Op.closeSession);
    expect((await existsWatch.event).name).to.equal("NODE_DELETED");
  });

  it("close a session whose ephemeral node paths together exceed jute.maxbuffer", async () => {
    ensemble = await TestEnsemble.create(3, [], { "jute.maxbuffer": 4000 });
    await ensemble.start();
    for (const member of ensemble.members) {
      const closingClient = await connectClient(member.connectString);
      const names = Array.from({ length: 50 }, (_, i) => `${"n".repeat(100)}${i}`);
      await Promise.all(names.map((name) => closingClient.create(`/${name}`, "", CreateMode.EPHEMERAL)));
      await closingClient.close();
      for (const other of ensemble.members) {
        await waitForSync(other);
        expect(await runFourLetterCommand(other.port, "srvr")).to.match(/^Node count: 5$/m);
        expect(await runFourLetterCommand(other.port, "mntr")).to.match(/^zk_digest_mismatches_count\t0$/m);
      }
    }
  });

  it("serve a session on only one server at a time", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const [firstFollower, secondFollower] = await ensemble.getFollowers();
    for (const [oldServer, newServer] of [
      [leader, firstFollower],
      [firstFollower, secondFollower],
    ]) {
      const oldClient = await RawClient.open(oldServer.port);
      await oldClient.connect();
      const newClient = await RawClient.open(newServer.port);
      expect(await newClient.connect(10_000, oldClient.sessionId, oldClient.password)).to.equal(true);
      if (oldServer === leader) oldClient.send(1, existsOpCode, encodeString("/late"), Buffer.of(0));
      else oldClient.send(1, Op.create, encodeCreateBody("/late"));
      expect(await oldClient.next()).to.equal(null);
      expect((await newClient.request(1, existsOpCode, encodeString("/late"), Buffer.of(0))).err).to.equal(
        -101,
      );
      newClient.close();
    }
  });

  it("reject an attempt to resume a session on another server with the wrong password", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const [firstFollower, secondFollower] = await ensemble.getFollowers();
    const rawClient = await RawClient.open(firstFollower.port);
    await rawClient.connect();
    const wrongPasswordClient = await RawClient.open(secondFollower.port);
    await wrongPasswordClient.connect(10_000, rawClient.sessionId, Buffer.alloc(16, 1));
    expect([wrongPasswordClient.sessionId, wrongPasswordClient.timeoutMs]).to.deep.equal([0n, 0]);
    rawClient.close();
  });

  it("let the old leader rejoin as a follower after a failover", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const oldLeader = await ensemble.getLeader();
    const otherMembers = await ensemble.getFollowers();
    await (await connectTo(oldLeader)).create("/before", "1");
    const servingPromises = otherMembers.map(waitForServing);
    await oldLeader.stop();
    await Promise.all(servingPromises);
    const leader = await ensemble.getLeader();
    expect(leader).to.not.equal(oldLeader);
    await (await connectTo(leader)).create("/between", "2");
    await ensemble.start([oldLeader]);
    expect(await readData(oldLeader, "/before")).to.equal("1");
    expect(await readData(oldLeader, "/between")).to.equal("2");
    expect(await runFourLetterCommand(oldLeader.port, "srvr")).to.match(/^Mode: follower$/m);
    expect(
      leader.logMessages.some(
        (line) => line.includes(`server ${oldLeader.sid} is at`) && line.includes("DIFF"),
      ),
    ).to.equal(true);
  });

  it("sync a lagging server with a multi-chunk DIFF while writes continue", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const [laggingMember] = await ensemble.getFollowers();
    const writer = await connectTo(leader);
    await writer.create("/before");
    await readData(laggingMember, "/before");
    await laggingMember.stop();
    const largeData = "x".repeat(500_000);
    for (let i = 0; i < 12; i++) await writer.create(`/missed${i}`, largeData);
    const syncLine = leader.waitForLog(/; sending (DIFF|SNAP|TRUNC) /);
    const rejoinPromise = waitForServing(laggingMember);
    await laggingMember.start();
    expect(await syncLine).to.match(
      new RegExp(`server ${laggingMember.sid} .* sending DIFF .* with (1[2-9]) transactions`),
    );
    for (let i = 0; i < 12; i++) await writer.create(`/meanwhile${i}`, largeData);
    await rejoinPromise;
    for (const path of ["/missed0", "/missed11", "/meanwhile0", "/meanwhile11"])
      expect((await readData(laggingMember, path)).length).to.equal(largeData.length);
  });

  it("send a full snapshot to a server whose disk was wiped", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const [wipedMember] = await ensemble.getFollowers();
    const leader = await ensemble.getLeader();
    const writer = await connectTo(leader);
    await Promise.all(
      Array.from({ length: 700 }, () =>
        writer.create("/n-", "x".repeat(100), CreateMode.PERSISTENT_SEQUENTIAL),
      ),
    );
    await wipedMember.stop();
    await rm(wipedMember.dir, { recursive: true });
    await ensemble.start([wipedMember]);
    await waitForSync(wipedMember);
    const children = await (await connectTo(wipedMember)).getChildren("/");
    expect(children.filter((name) => name.startsWith("n-"))).to.have.length(700);
    expect(
      leader.logMessages.some((line) => line.includes(`server ${wipedMember.sid} is at 0x0; sending SNAP`)),
    ).to.equal(true);
    expect(
      (await readdir(join(wipedMember.dir, "version-2"))).some((name) => name.startsWith("snapshot.1")),
    ).to.equal(true);
    // The data also survives a restart of that server.
    await wipedMember.stop();
    await ensemble.start([wipedMember]);
    expect(await readData(wipedMember, "/n-0000000699")).to.equal("x".repeat(100));
  });

  for (const [syncMode, hasLaterWrite] of [
    ["TRUNC", false],
    ["SNAP", true],
  ] as const) {
    it(`use ${syncMode} to roll back an uncommitted write that is already in a snapshot`, async () => {
      ensemble = await TestEnsemble.create(3);
      await ensemble.start();
      const [firstFollower, secondFollower] = await ensemble.getFollowers();
      await (await connectTo(firstFollower)).create("/committed", "c");
      await waitForSync(secondFollower);
      for (const member of ensemble.members) await member.stop();
      // Create a write that no other member has: run a standalone server on one member's data directory, then
      // snapshot the result.
      const restoreIdentity = await hideIdentity(secondFollower.dir);
      const standaloneServer = await startServer({ dataDir: secondFollower.dir });
      await (await connectTo({ connectString: standaloneServer.connectString })).create("/phantom", "p");
      await standaloneServer.stop();
      await (await startServer({ dataDir: secondFollower.dir })).stop();
      await restoreIdentity();
      const names = await readdir(join(secondFollower.dir, "version-2"));
      expect(names.filter((name) => name.startsWith("snapshot."))).to.have.length.above(1);
      await ensemble.start(ensemble.members.filter((member) => member !== secondFollower));
      const leader = await ensemble.getLeader();
      if (hasLaterWrite) await (await connectTo(leader)).create("/later", "l");
      await ensemble.start([secondFollower]);
      const syncLine = leader.logMessages.findLast((line) =>
        line.includes(`server ${secondFollower.sid} is at`),
      );
      expect(syncLine).to.contain(`sending ${syncMode}`);
      expect(await readData(secondFollower, "/committed")).to.equal("c");
      if (hasLaterWrite) expect(await readData(secondFollower, "/later")).to.equal("l");
      expect(await (await connectTo(secondFollower)).exists("/phantom")).to.equal(null);
      await secondFollower.stop();
      await ensemble.start([secondFollower]);
      expect(await (await connectTo(secondFollower)).exists("/phantom")).to.equal(null);
      expect(await readData(secondFollower, "/committed")).to.equal("c");
    });
  }

  it("log an error and start a new election if the leader's quorum port is in use", async () => {
    ensemble = await TestEnsemble.create(3);
    const expectedLeader = ensemble.member(3);
    const portBlocker = createServer((socket) => socket.destroy());
    const port = Number(expectedLeader.serverAddress.split(":")[1]);
    await new Promise<void>((resolve) => void portBlocker.listen(port, "127.0.0.1", resolve));
    const bindError = expectedLeader.waitForLog(/the role is over: cannot listen on quorum port/);
    const startPromise = ensemble.start();
    await bindError;
    await new Promise((resolve) => portBlocker.close(resolve));
    await startPromise;
  });

  it("form a quorum when one of two addresses is unreachable", async () => {
    const settings = { "multiAddress.enabled": true };
    ensemble = await TestEnsemble.create(3, [], settings, "192.0.2.1:2888:3888|127.0.0.1");
    await ensemble.start();
    expect(await ensemble.getFollowers()).to.have.length(2);
  });

  it("stop serving clients when the quorum is lost", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const stepDownPromise = leader.waitForLog(/^the role is over/);
    const followers = await ensemble.getFollowers();
    await Promise.all(followers.map((member) => member.stop()));
    await stepDownPromise;
    expect(await runFourLetterCommand(leader.port, "srvr")).to.equal(
      "This ZooKeeper instance is not currently serving requests\n",
    );
    await ensemble.start([followers[0]]);
    await (await connectTo(followers[0])).create("/again");
  });

  it("time out a connection that is opened while there is no leader", async () => {
    ensemble = await TestEnsemble.create(3);
    const [member] = ensemble.members;
    await member.start({ "nio.sessionlessCnxnTimeout": 200 });
    const socket = connect(member.port, "127.0.0.1");
    socket.resume();
    await once(socket, "close");
  });

  it("sync an observer with the writes that it missed while stopped", async () => {
    ensemble = await TestEnsemble.create(4, [4]);
    await ensemble.start();
    const observer = ensemble.member(4);
    expect(await runFourLetterCommand(observer.port, "srvr")).to.match(/^Mode: observer$/m);
    await (await connectTo(observer)).create("/by-observer", "o");
    expect(await readData(ensemble.member(1), "/by-observer")).to.equal("o");
    await observer.stop();
    await (await connectTo(ensemble.member(1))).create("/without", "w");
    await ensemble.start([observer]);
    expect(await readData(observer, "/without")).to.equal("w");
  });

  it("close only the connection that sends garbage to the quorum or election port", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const lines = (await runFourLetterCommand(leader.port, "conf")).split("\n");
    const serverLine = lines.find((line) => line.startsWith(`server.${leader.sid}=`)) ?? "";
    const [, quorumPort, electionPort] = serverLine.split(":").map(Number);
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
    await (await connectTo(leader)).create("/still");
    expect(await runFourLetterCommand(leader.port, "mntr")).to.match(/zk_synced_followers\t2\n/);
    expect(await runFourLetterCommand(leader.port, "mntr")).to.match(/zk_server_state\tleader/);
  });

  it("detect a diverged tree and resync it from a snapshot", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const [follower] = await ensemble.getFollowers();
    const writer = await connectTo(leader);
    await writer.create("/a", "agreed");
    await waitForSync(follower);
    await follower.stop();
    // Simulate an operator who starts a standalone ZooKeeper server on the member's data, and writes to it.
    const restoreIdentity = await hideIdentity(follower.dir);
    const standaloneServer = await startServer({ dataDir: follower.dir, config: { tickTime: 200 } });
    const standaloneClient = await connectClient(standaloneServer.connectString);
    await standaloneClient.create("/astray", "one");
    await standaloneClient.close();
    await standaloneServer.stop();
    await restoreIdentity();
    // Commit enough writes for the leader's zxid to reach the zxids of the diverged transactions, so that the
    // follower appears to share the leader's history.
    for (let i = 0; i < 3; i++) await writer.create(`/b${i}`, "agreed");
    const mismatchPromise = follower.waitForLog(
      /^the role is over: the local tree differs from the leader's at 0x/,
    );
    const servingPromises = waitForServing(follower);
    await follower.start();
    await servingPromises;
    const resyncPromise = waitForServing(follower);
    await writer.setData("/a", "later");
    await mismatchPromise;
    await resyncPromise;
    expect(await readData(follower, "/a")).to.equal("later");
    expect(await readData(follower, "/b0")).to.equal("agreed");
    expect(await (await connectTo(follower)).exists("/astray")).to.equal(null);
  });

  it("do not count an empty server with db.autocreate=false toward a quorum", async () => {
    ensemble = await TestEnsemble.create(3);
    await ensemble.start();
    await (await connectTo(await ensemble.getLeader())).create("/kept", "by one");
    for (const member of ensemble.members) await waitForSync(member);
    await Promise.all(ensemble.members.map((member) => member.stop()));
    const [memberWithData, autocreateMember, emptyMember] = ensemble.members;
    for (const member of [autocreateMember, emptyMember])
      await rm(join(member.dir, "version-2"), { recursive: true });
    const allServingPromises = ensemble.members.map(waitForServing);
    await autocreateMember.start();
    await emptyMember.start({ "db.autocreate": false });
    // Two of three servers are up, but they must not form a quorum. Instead of a fixed sleep, wait until a
    // separate control ensemble has elected a leader.
    const controlEnsemble = await TestEnsemble.create(3);
    await controlEnsemble.start(controlEnsemble.members.slice(0, 2));
    await controlEnsemble.close();
    expect(
      [
        await runFourLetterCommand(autocreateMember.port, "srvr"),
        await runFourLetterCommand(emptyMember.port, "srvr"),
      ].join(),
    ).not.to.contain("Mode");
    await memberWithData.start();
    await Promise.all(allServingPromises);
    expect(await ensemble.getLeader()).to.equal(memberWithData);
    for (const member of ensemble.members) expect(await readData(member, "/kept")).to.equal("by one");
  });
});
