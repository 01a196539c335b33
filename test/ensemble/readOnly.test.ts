import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { encodeCreateBody, encodeString, RawClient } from "../harness/rawClient.ts";
import { runFourLetterCommand, TestEnsemble, waitForServing, type TestMember } from "./testEnsemble.ts";

const createOpCode = 1;
const existsOpCode = 3;
const syncOpCode = 9;
const notReadOnlyCode = -119;

describe("a server without a quorum", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  let clients: RawClient[];

  beforeEach(() => {
    clients = [];
  });

  afterEach(async () => {
    for (const client of clients) client.close();
    await ensemble.close();
  });

  async function openClient(member: TestMember): Promise<RawClient> {
    const client = await RawClient.open(member.port);
    clients.push(client);
    return client;
  }

  function parseZxid(srvrOutput: string): string | undefined {
    return /^Zxid: (\S+)$/m.exec(srvrOutput)?.[1];
  }

  it("serves read-only clients until a leader is elected if readonlymode.enabled is set", async () => {
    const settings = { "readonlymode.enabled": true, localSessionsEnabled: true };
    ensemble = await TestEnsemble.create(3, [], { ...settings, localSessionsUpgradingEnabled: true });
    await ensemble.start();
    const [isolatedMember, ...otherMembers] = ensemble.members;
    const writer = await openClient(isolatedMember);
    await writer.connect();
    expect((await writer.request(1, createOpCode, encodeCreateBody("/kept"))).err).to.equal(0);
    // Creating an ephemeral node upgrades the session to a global session, which cannot be resumed on a
    // partitioned server.
    expect((await writer.request(2, createOpCode, encodeCreateBody("/mine", undefined, 1))).err).to.equal(0);
    const zxidBefore = parseZxid(await runFourLetterCommand(isolatedMember.port, "srvr"));

    const readOnlyPromise = waitForServing(isolatedMember);
    await Promise.all(otherMembers.map((member) => member.stop()));
    await readOnlyPromise;
    expect(await runFourLetterCommand(isolatedMember.port, "isro")).to.equal("ro");
    const srvrOutput = await runFourLetterCommand(isolatedMember.port, "srvr");
    expect(srvrOutput).to.match(/^READ-ONLY mode; serving only read-only clients$/m);
    expect(srvrOutput).to.match(/^Mode: read-only$/m);
    const mntrOutput = await runFourLetterCommand(isolatedMember.port, "mntr");
    expect(mntrOutput).to.match(/^zk_server_state\tread-only$/m);
    expect(mntrOutput).not.to.match(/quorum_size|peer_state/);
    expect(await runFourLetterCommand(isolatedMember.port, "conf")).to.match(/peerType=0\n$/);
    expect(await (await openClient(isolatedMember)).connect()).to.equal(false);
    expect(
      await (await openClient(isolatedMember)).connect(10_000, writer.sessionId, writer.password, true),
    ).to.equal(false);
    const reader = await openClient(isolatedMember);
    expect(await reader.connect(10_000, undefined, undefined, true)).to.equal(true);
    expect(reader.isReadOnly).to.equal(true);
    expect((await reader.request(1, existsOpCode, encodeString("/kept"), Buffer.of(1))).err).to.equal(0);
    expect((await reader.request(2, createOpCode, encodeCreateBody("/refused"))).err).to.equal(
      notReadOnlyCode,
    );
    expect((await reader.request(3, syncOpCode, encodeString("/"))).err).to.equal(notReadOnlyCode);
    expect(parseZxid(await runFourLetterCommand(isolatedMember.port, "srvr"))).to.equal(zxidBefore);

    const readWritePromise = waitForServing(isolatedMember);
    await ensemble.start(otherMembers);
    await readWritePromise;
    // Leaving read-only mode closes the connection without any further event or reply.
    expect(await reader.next()).to.equal(null);
    expect(await runFourLetterCommand(isolatedMember.port, "isro")).to.equal("rw");
    const resumedClient = await openClient(isolatedMember);
    expect(await resumedClient.connect(10_000, writer.sessionId, writer.password, true)).to.equal(true);
    expect([resumedClient.sessionId, resumedClient.isReadOnly]).to.deep.equal([writer.sessionId, false]);
    expect((await resumedClient.request(1, createOpCode, encodeCreateBody("/later"))).err).to.equal(0);
    expect(
      (await resumedClient.request(2, existsOpCode, encodeString("/refused"), Buffer.of(0))).err,
    ).to.equal(-101);
    for (const member of ensemble.members)
      expect(member.logMessages.filter((line) => /digest/.test(line))).to.deep.equal([]);
  });

  async function connectReadOnly(member: TestMember): Promise<RawClient> {
    const reader = await openClient(member);
    expect(await reader.connect(10_000, undefined, undefined, true)).to.equal(true);
    return reader;
  }

  it("logs that it rejects new clients in read-only mode without local sessions", async () => {
    ensemble = await TestEnsemble.create(3, [], { "readonlymode.enabled": true });
    await ensemble.start();
    const [member, ...otherMembers] = ensemble.members;
    const warning = member.waitForLog(/^no leader is to be found: only reads are served/);
    await Promise.all(otherMembers.map((other) => other.stop()));
    expect(await warning).to.include("no client can connect in read-only mode");
    const rejection = member.waitForLog(/^rejecting a new session in read-only mode/);
    void (await openClient(member)).connect(10_000, 0n, undefined, true).catch(() => false);
    expect(await rejection).to.include("localSessionsEnabled=true");
  });

  it("reports an existing local session as expired in read-only mode", async () => {
    ensemble = await TestEnsemble.create(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const [remainingMember, ...otherMembers] = ensemble.members;
    const client = await openClient(remainingMember);
    await client.connect();
    const readOnlyPromise = waitForServing(remainingMember);
    await Promise.all([readOnlyPromise, ...otherMembers.map((member) => member.stop())]);

    const resumedClient = await openClient(remainingMember);
    expect(await resumedClient.connect(10_000, client.sessionId, client.password, true)).to.equal(true);
    expect(resumedClient.sessionId).to.equal(0n);
  });

  it("hides a logged but uncommitted write and still includes it in the next election", async () => {
    ensemble = await TestEnsemble.create(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const [first, second] = await ensemble.getFollowers();
    const writer = await openClient(leader);
    await writer.connect();
    const committedReply = await writer.request(1, createOpCode, encodeCreateBody("/committed"));
    await first.stop();
    const followerDisconnectLine = leader.waitForLog(new RegExp(`^server ${second.sid} is gone:`));
    const readOnlyPromise = waitForServing(leader);
    const stopPromise = second.stop();
    await followerDisconnectLine;
    // The leader logs this write, and only notices at its next tick that it has no quorum.
    writer.request(2, createOpCode, encodeCreateBody("/uncommitted")).catch(() => undefined);
    await Promise.all([stopPromise, readOnlyPromise]);

    const reader = await connectReadOnly(leader);
    expect((await reader.request(1, existsOpCode, encodeString("/committed"), Buffer.of(0))).err).to.equal(0);
    const reply = await reader.request(2, existsOpCode, encodeString("/uncommitted"), Buffer.of(0));
    expect([reply.err, reply.zxid]).to.deep.equal([-101, committedReply.zxid]);

    const readWritePromise = waitForServing(leader);
    await ensemble.start([first, second]);
    await readWritePromise;
    const zxids = new Set<bigint>();
    for (const member of ensemble.members) {
      const client = await openClient(member);
      await client.connect();
      await client.request(1, syncOpCode, encodeString("/"));
      const { err, body } = await client.request(2, existsOpCode, encodeString("/uncommitted"), Buffer.of(0));
      zxids.add(err === 0 ? body.readBigInt64BE(0) : -1n);
    }
    expect(zxids.size, "number of distinct results for the write across members").to.equal(1);
  });

  it("serves after a restart only if its last logged zxid is known to be committed", async () => {
    ensemble = await TestEnsemble.create(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const leader = await ensemble.getLeader();
    const [follower] = await ensemble.getFollowers();
    const writer = await openClient(follower);
    await writer.connect();
    const first = await writer.request(1, createOpCode, encodeCreateBody("/first"));
    await writer.request(2, createOpCode, encodeCreateBody("/second"));
    await Promise.all(ensemble.members.map((member) => member.stop()));

    await ensemble.start([follower]);
    const reader = await connectReadOnly(follower);
    expect((await reader.request(1, existsOpCode, encodeString("/second"), Buffer.of(0))).err).to.equal(0);
    await follower.stop();

    // Simulate a crash between the commits of /first and /second.
    await writeFile(join(leader.dir, "version-2", "committedZxid"), `0x${first.zxid.toString(16)}\n`);
    const unavailableLine = leader.waitForLog(/^read-only mode is unavailable/);
    await leader.start();
    await unavailableLine;
    expect(await (await openClient(leader)).connect(10_000, undefined, undefined, true)).to.equal(false);
  });

  it("leaves read-only mode if its tree is empty but another member has data", async () => {
    ensemble = await TestEnsemble.create(3, [], { "readonlymode.enabled": true, localSessionsEnabled: true });
    await ensemble.start();
    const [wipedMember, otherMember] = ensemble.members;
    await Promise.all(ensemble.members.map((member) => member.stop()));
    await rm(wipedMember.dir, { recursive: true });
    await ensemble.start([wipedMember]);
    expect(await runFourLetterCommand(wipedMember.port, "isro")).to.equal("ro");

    const abstentionLine = wipedMember.waitForLog(/is empty or has lost data, so it does not vote/);
    await Promise.all([otherMember.start(), abstentionLine]);
    expect(await runFourLetterCommand(wipedMember.port, "isro")).to.equal("null");
  });

  it("serves no clients if read-only mode is disabled", async () => {
    ensemble = await TestEnsemble.create(3, [], { localSessionsEnabled: true });
    const [isolatedMember] = ensemble.members;
    const electionStartLine = isolatedMember.waitForLog(/^LOOKING/);
    await isolatedMember.start();
    await electionStartLine;
    expect(await (await openClient(isolatedMember)).connect(10_000, undefined, undefined, true)).to.equal(
      false,
    );
    expect(await runFourLetterCommand(isolatedMember.port, "isro")).to.equal("null");
  });
});

describe("a leader with leaderServes=no", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  afterEach(() => ensemble.close());

  it("rejects client connections", async () => {
    ensemble = await TestEnsemble.create(3, [], { leaderServes: "no" });
    const { members } = ensemble;
    const leaderPromise = Promise.race(
      members.map((member) =>
        member.waitForLog(/^the leader does not accept client connections/).then(() => member),
      ),
    );
    const servingMembers: TestMember[] = [];
    const servingPromises = members.map((member) =>
      waitForServing(member).then(() => void servingMembers.push(member)),
    );
    await Promise.all(members.map((member) => member.start()));
    const leader = await leaderPromise;
    const followers = members.filter((member) => member !== leader);
    await Promise.all(servingPromises.filter((_, i) => members[i] !== leader));
    expect(servingMembers).to.have.members(followers);
    expect(await runFourLetterCommand(leader.port, "srvr")).to.equal(
      "This ZooKeeper instance is not currently serving requests\n",
    );
    expect(await runFourLetterCommand(leader.port, "isro")).to.equal("null");
    const rejectedClient = await RawClient.open(leader.port);
    expect(await rejectedClient.connect()).to.equal(false);
    for (const follower of followers) {
      const client = await RawClient.open(follower.port);
      await client.connect();
      expect((await client.request(1, createOpCode, encodeCreateBody(`/by${follower.sid}`))).err).to.equal(0);
      client.close();
    }
  });
});
