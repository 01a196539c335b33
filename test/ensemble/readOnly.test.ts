import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { serving, TestEnsemble, word, type TestMember } from "./testEnsemble.ts";

const createType = 1;
const existsType = 3;
const syncType = 9;
const notReadOnly = -119;

describe("a server without a leader, with readonlymode.enabled", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let clients: RawClient[];

  beforeEach(() => {
    clients = [];
  });

  afterEach(async () => {
    for (const client of clients) client.close();
    await ensemble.end();
  });

  async function open(member: TestMember): Promise<RawClient> {
    const client = await RawClient.open(member.port);
    clients.push(client);
    return client;
  }

  function zxid(srvr: string): string | undefined {
    return /^Zxid: (\S+)$/m.exec(srvr)?.[1];
  }

  it("serves reads to read-only clients until a leader is elected", async () => {
    const keys = { "readonlymode.enabled": true, localSessionsEnabled: true };
    ensemble = await TestEnsemble.make(3, [], { ...keys, localSessionsUpgradingEnabled: true });
    await ensemble.start();
    const [lone, ...others] = ensemble.members;
    const writer = await open(lone);
    await writer.connect();
    expect((await writer.ask(1, createType, createBody("/kept"))).err).to.equal(0);
    // This upgrades the session to a global session, which cannot be resumed on a partitioned server.
    expect((await writer.ask(2, createType, createBody("/mine", undefined, 1))).err).to.equal(0);
    const before = zxid(await word(lone.port, "srvr"));

    const alone = serving(lone);
    await Promise.all(others.map((member) => member.stop()));
    await alone;
    expect(await word(lone.port, "isro")).to.equal("ro");
    const srvr = await word(lone.port, "srvr");
    expect(srvr).to.match(/^READ-ONLY mode; serving only read-only clients$/m);
    expect(srvr).to.match(/^Mode: read-only$/m);
    const mntr = await word(lone.port, "mntr");
    expect(mntr).to.match(/^zk_server_state\tread-only$/m);
    expect(mntr).not.to.match(/quorum_size|peer_state/);
    expect(await word(lone.port, "conf")).to.match(/peerType=0\n$/);
    expect(await (await open(lone)).connect()).to.equal(false);
    expect(await (await open(lone)).connect(10_000, writer.sessionId, writer.password, true)).to.equal(false);
    const reader = await open(lone);
    expect(await reader.connect(10_000, undefined, undefined, true)).to.equal(true);
    expect(reader.isReadOnly).to.equal(true);
    expect((await reader.ask(1, existsType, text("/kept"), Buffer.of(1))).err).to.equal(0);
    expect((await reader.ask(2, createType, createBody("/refused"))).err).to.equal(notReadOnly);
    expect((await reader.ask(3, syncType, text("/"))).err).to.equal(notReadOnly);
    expect(zxid(await word(lone.port, "srvr"))).to.equal(before);

    const back = serving(lone);
    await ensemble.start(others);
    await back;
    // The connection is closed without any further event or reply.
    expect(await reader.next()).to.equal(null);
    expect(await word(lone.port, "isro")).to.equal("rw");
    const again = await open(lone);
    expect(await again.connect(10_000, writer.sessionId, writer.password, true)).to.equal(true);
    expect([again.sessionId, again.isReadOnly]).to.deep.equal([writer.sessionId, false]);
    expect((await again.ask(1, createType, createBody("/later"))).err).to.equal(0);
    expect((await again.ask(2, existsType, text("/refused"), Buffer.of(0))).err).to.equal(-101);
    for (const member of ensemble.members)
      expect(member.lines.filter((line) => /digest/.test(line))).to.deep.equal([]);
  });

  async function readOnlyClient(member: TestMember): Promise<RawClient> {
    const reader = await open(member);
    expect(await reader.connect(10_000, undefined, undefined, true)).to.equal(true);
    return reader;
  }

  it("reports a local session as expired so that the client can open a read-only session", async () => {
    ensemble = await TestEnsemble.make(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const [remaining, ...others] = ensemble.members;
    const client = await open(remaining);
    await client.connect();
    const readOnly = serving(remaining);
    await Promise.all([readOnly, ...others.map((member) => member.stop())]);

    const resumed = await open(remaining);
    expect(await resumed.connect(10_000, client.sessionId, client.password, true)).to.equal(true);
    expect(resumed.sessionId).to.equal(0n);
  });

  it("hides a logged but uncommitted write and still includes it in the next election", async () => {
    ensemble = await TestEnsemble.make(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const leader = await ensemble.leader();
    const [first, second] = await ensemble.followers();
    const writer = await open(leader);
    await writer.connect();
    const committed = await writer.ask(1, createType, createBody("/committed"));
    await first.stop();
    const isolated = leader.says(new RegExp(`^server ${second.sid} is gone`));
    const readOnly = serving(leader);
    const stopped = second.stop();
    await isolated;
    // The leader logs this write, and only notices at its next tick that it has no quorum.
    writer.ask(2, createType, createBody("/uncommitted")).catch(() => undefined);
    await Promise.all([stopped, readOnly]);

    const reader = await readOnlyClient(leader);
    expect((await reader.ask(1, existsType, text("/committed"), Buffer.of(0))).err).to.equal(0);
    const reply = await reader.ask(2, existsType, text("/uncommitted"), Buffer.of(0));
    expect([reply.err, reply.zxid]).to.deep.equal([-101, committed.zxid]);

    const back = serving(leader);
    await ensemble.start([first, second]);
    await back;
    const zxids = new Set<bigint>();
    for (const member of ensemble.members) {
      const client = await open(member);
      await client.connect();
      await client.ask(1, syncType, text("/"));
      const { err, body } = await client.ask(2, existsType, text("/uncommitted"), Buffer.of(0));
      zxids.add(err === 0 ? body.readBigInt64BE(0) : -1n);
    }
    expect(zxids.size, "different views of the write").to.equal(1);
  });

  it("serves after a restart only if the log ends at a zxid that is known to be committed", async () => {
    ensemble = await TestEnsemble.make(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const leader = await ensemble.leader();
    const [follower] = await ensemble.followers();
    const writer = await open(follower);
    await writer.connect();
    const first = await writer.ask(1, createType, createBody("/first"));
    await writer.ask(2, createType, createBody("/second"));
    await Promise.all(ensemble.members.map((member) => member.stop()));

    await ensemble.start([follower]);
    const reader = await readOnlyClient(follower);
    expect((await reader.ask(1, existsType, text("/second"), Buffer.of(0))).err).to.equal(0);
    await follower.stop();

    // Simulate a crash between the two commits.
    await writeFile(join(leader.folder, "version-2", "committedZxid"), `0x${first.zxid.toString(16)}\n`);
    const unavailable = leader.says(/^read-only mode is unavailable/);
    await leader.start();
    await unavailable;
    expect(await (await open(leader)).connect(10_000, undefined, undefined, true)).to.equal(false);
  });

  it("stops serving an empty tree once it learns that the ensemble has data", async () => {
    ensemble = await TestEnsemble.make(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const [emptied, other] = ensemble.members;
    await Promise.all(ensemble.members.map((member) => member.stop()));
    await rm(emptied.folder, { recursive: true });
    await ensemble.start([emptied]);
    expect(await word(emptied.port, "isro")).to.equal("ro");

    const abstains = emptied.says(/is empty or has lost data, so it does not vote/);
    await Promise.all([other.start(), abstains]);
    expect(await word(emptied.port, "isro")).to.equal("null");
  });

  it("serves no clients if the setting is off", async () => {
    ensemble = await TestEnsemble.make(3, [], { localSessionsEnabled: true });
    const [lone] = ensemble.members;
    const looking = lone.says(/^LOOKING/);
    await lone.start();
    await looking;
    expect(await (await open(lone)).connect(10_000, undefined, undefined, true)).to.equal(false);
    expect(await word(lone.port, "isro")).to.equal("null");
  });
});

describe("a leader with leaderServes=no", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  afterEach(() => ensemble.end());

  it("leads but rejects clients, like a server that is not serving", async () => {
    ensemble = await TestEnsemble.make(3, [], { leaderServes: "no" });
    const { members } = ensemble;
    const leading = Promise.race(
      members.map((member) => member.says(/^leading without clients/).then(() => member)),
    );
    const served: TestMember[] = [];
    const following = members.map((member) => serving(member).then(() => void served.push(member)));
    await Promise.all(members.map((member) => member.start()));
    const leader = await leading;
    const followers = members.filter((member) => member !== leader);
    await Promise.all(following.filter((_, i) => members[i] !== leader));
    expect(served).to.have.members(followers);
    expect(await word(leader.port, "srvr")).to.equal(
      "This ZooKeeper instance is not currently serving requests\n",
    );
    expect(await word(leader.port, "isro")).to.equal("null");
    const refused = await RawClient.open(leader.port);
    expect(await refused.connect()).to.equal(false);
    for (const follower of followers) {
      const client = await RawClient.open(follower.port);
      await client.connect();
      expect((await client.ask(1, createType, createBody(`/by${follower.sid}`))).err).to.equal(0);
      client.close();
    }
  });
});
