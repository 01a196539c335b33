import { expect } from "chai";
import { waitFor } from "../harness/poll.ts";
import { CreateFlags, RawClient, requests, Xid, type RawReply } from "../harness/rawClient.ts";
import { runFourLetterCommand, TestEnsemble, waitForServing, type TestMember } from "./testEnsemble.ts";

const pollOptions = { timeoutMs: 30_000, intervalMs: 10 };

describe("zabra.keepConnections", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let clients: RawClient[];

  async function start(observerSids: number[] = [], settings = {}) {
    clients = [];
    ensemble = await TestEnsemble.create(3 + observerSids.length, observerSids, settings);
    await ensemble.start();
    return { leader: await ensemble.getLeader(), learners: await ensemble.getFollowers() };
  }

  async function connect(member: TestMember, timeoutMs?: number) {
    clients.push(await RawClient.openSession(member.port, timeoutMs));
    return clients[clients.length - 1];
  }

  async function getOutcomes(member: TestMember) {
    const text = await runFourLetterCommand(member.port, "mntr");
    const matches = text.matchAll(/^zk_(\w+)_election_connections\t(\d+)$/gm);
    return Object.fromEntries([...matches].map(([, key, count]) => [key, Number(count)]));
  }

  async function failOver(leader: TestMember, learners: TestMember[]) {
    await Promise.all([...learners.map(waitForServing), leader.stop()]);
  }

  afterEach(async () => {
    for (const client of clients) client.close();
    await ensemble.close();
  });

  it("completes the pipelined requests of followers and observers once and in order", async () => {
    const { leader, learners } = await start([4], { "audit.enable": true });
    let isElected = false;
    const writers = learners.map(async (member) => {
      const client = await connect(member);
      const parent = `/w${member.sid}`;
      await client.create(parent);
      await client.create(`${parent}-lock`, "", CreateFlags.ephemeral);
      return async () => {
        let count = 0;
        for (let isLastRound = false; !isLastRound;) {
          isLastRound = isElected;
          for (let i = 0; i < 10; i++) {
            client.submit(
              requests.create(`${parent}/`, Buffer.alloc(count < 10 ? i * 8000 : 0), CreateFlags.sequential),
            );
            client.submit(requests.getChildren(parent));
          }
          for (let i = 0; i < 10; i++) {
            const [created, listed] = [await client.next(), await client.next()];
            expect([created?.err, listed?.err]).to.deep.equal([0, 0]);
            expect(created?.body.toString("utf8", 4)).to.equal(
              `${parent}/${String(count++).padStart(10, "0")}`,
            );
            expect(listed?.body.readInt32BE(0)).to.equal(count);
          }
        }
        const auditLines = member.logMessages.filter((line) => line.includes(`\tznode=${parent}/`));
        expect(auditLines).to.have.length(count);
      };
    });
    const runs = (await Promise.all(writers)).map((run) => run());
    await Promise.all([...runs, failOver(leader, learners).then(() => (isElected = true))]);
    for (const member of learners) {
      expect(await getOutcomes(member)).to.deep.equal({ kept: 1 });
      expect(member.logMessages.join("\n")).to.include("suspending client connections (1)");
    }
  });

  it("keeps watches through two elections, and triggers none by itself", async () => {
    const { leader, learners } = await start([4], { reconfigEnabled: true });
    const observer = ensemble.member(4);
    const client = await connect(observer);
    await client.exists("/flag", true);
    await client.getData("/zookeeper/config", true);
    await failOver(leader, learners);
    await ensemble.start([leader]);
    await failOver(await ensemble.getLeader(), await ensemble.getFollowers());
    await (await connect(observer)).create("/flag");
    const event: RawReply | null = await client.next();
    expect([event?.xid, event?.body.toString("utf8", 12)]).to.deep.equal([Xid.watchEvent, "/flag"]);
    expect((await client.ping()).xid).to.equal(Xid.ping);
  });

  it("closes a connection whose session has resumed on another member", async () => {
    const { leader, learners } = await start();
    const abandoned = await connect(learners[0]);
    const current = await RawClient.open(learners[1].port);
    clients.push(current);
    await current.connect(abandoned.timeoutMs, abandoned.sessionId, abandoned.password);
    await failOver(leader, learners);
    abandoned.submit(requests.create("/late"));
    expect(await abandoned.next()).to.equal(null);
    await current.sync();
    expect(await current.exists("/late")).to.equal(false);
    expect(await getOutcomes(learners[0])).to.deep.equal({ session_changed: 1 });
  });

  it("disconnects the clients if the quorum needs a member without the setting", async () => {
    const { leader, learners } = await start();
    await learners[1].stop();
    await Promise.all([waitForServing(learners[1]), learners[1].start({ "zabra.keepConnections": false })]);
    const client = await connect(learners[0]);
    await failOver(leader, learners);
    expect(await client.next()).to.equal(null);
    expect(await getOutcomes(learners[0])).to.deep.equal({ no_proof: 1 });
  });

  for (const role of ["leader", "follower"])
    it(`answers the writes in flight when a ${role} is stopped`, async () => {
      const { leader, learners } = await start();
      const member = role === "leader" ? leader : learners[0];
      const client = await connect(member);
      await client.create("/w");
      const count = 20;
      // The server has read all requests once it replies to the first, which does not wait for the others.
      client.submit(requests.getChildren("/w"));
      for (let i = 0; i < count; i++) client.submit(requests.create(`/w/${i}`));
      await client.next();
      await member.stop();
      let repliedCount = 0;
      for (let reply = await client.next(); reply !== null; reply = await client.next()) repliedCount++;
      const reader = await waitFor(
        "a member serves",
        () => connect(learners[1]).catch(() => undefined),
        pollOptions,
      );
      await reader.sync();
      const { body } = await reader.call(requests.getChildren("/w"));
      expect(repliedCount).to.be.above(0).and.equal(body.readInt32BE(0));
    });

  it("sends a reply that waits for a lease before a follower stops", async () => {
    const { learners } = await start();
    const client = await connect(learners[0], 2000);
    // Only a session that is older than 0.3 times its timeout needs a lease renewal.
    const openedMs = performance.now();
    while (performance.now() - openedMs < 700) await client.ping();
    client.submit(requests.getChildren("/"));
    client.submit(requests.create("/lock", "", CreateFlags.ephemeral));
    await client.next();
    await learners[0].stop();
    expect((await client.next())?.err).to.equal(0);
  });

  it("releases the clients of a member without a quorum, and logs their last connection", async () => {
    const { leader, learners } = await start();
    const client = await connect(learners[0], 2000);
    await learners[1].stop();
    const logged = learners[0].waitForLog(/^session disconnected$/);
    await leader.stop();
    expect(await client.next()).to.equal(null);
    await logged;
  });
});
