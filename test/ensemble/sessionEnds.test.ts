import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { formatHex } from "../../protocol/zxidAndHex.ts";
import type { SessionsResponse, TransactionsResponse } from "../../src/console/messages/feed.ts";
import { FeedReader } from "../console/feedReader.ts";
import { getLoadFactor } from "../harness/loadFactor.ts";
import { skipUnless } from "../harness/platform.ts";
import { waitFor } from "../harness/poll.ts";
import { Op, RawClient } from "../harness/rawClient.ts";
import { SpawnedServer, writeConfig } from "../harness/spawnedServer.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";
import { runFourLetterCommand, TestEnsemble, type TestMember } from "./testEnsemble.ts";

type LogLine = Readonly<Record<string, string | number | undefined>>;

const findLines = (member: TestMember, message: string, client?: RawClient): LogLine[] =>
  member.rawLogLines
    .map((line) => JSON.parse(line) as LogLine)
    .filter(({ msg, session }) => msg === message && (!client || session === formatHex(client.sessionId)));

const waitForLine = (member: TestMember, message: string, client?: RawClient): Promise<LogLine> =>
  waitFor(message, () => findLines(member, message, client)[0], { timeoutMs: Infinity, intervalMs: 20 });

describe("the end of a session", function () {
  this.timeout(60_000);
  const shortTimeoutMs = 600 * getLoadFactor();
  let ensemble: TestEnsemble;
  let leader: TestMember;
  let follower: TestMember;
  let otherFollower: TestMember;

  before(async () => {
    ensemble = await TestEnsemble.create(3, [], { "zabra.console": true, "admin.serverPort": 0 });
    await ensemble.start();
    leader = await ensemble.getLeader();
    [follower, otherFollower] = await ensemble.getFollowers();
  });
  after(() => ensemble.close());

  async function openSession(member: TestMember, timeoutMs = 30_000): Promise<[RawClient, string]> {
    const client = await RawClient.openSession(member.port, timeoutMs);
    return [client, `127.0.0.1:${client.socket.localPort}`];
  }

  it("is logged differently for a paused client and a killed client", async () => {
    const [[paused, pausedAddress], [killed, killedAddress]] = [
      await openSession(leader, shortTimeoutMs),
      await openSession(leader, shortTimeoutMs),
    ];
    killed.close();
    const pausedLine = await waitForLine(leader, "session expired", paused);
    expect(pausedLine).to.include({ address: pausedAddress, member: leader.sid });
    expect(pausedLine["cause"]).to.match(/^the connection was open, but idle/);
    const killedLine = await waitForLine(leader, "session expired", killed);
    expect(killedLine).to.include({ address: killedAddress, connection: "closed by the client" });
    expect(killedLine["cause"]).to.match(/^the client dropped its connection/);
  });

  it("is blamed on the server if its process was suspended", async function () {
    skipUnless(this, "posix");
    const dir = mkdtempSync(join(tmpdir(), "zabra-paused-"));
    const configFile = join(dir, "zoo.cfg");
    writeConfig(configFile, {
      dataDir: dir,
      clientPort: 0,
      clientPortAddress: "127.0.0.1",
      tickTime: 100,
      maxSessionTimeout: 60_000,
      "admin.enableServer": false,
    });
    const server = new SpawnedServer([process.execPath, ...zabraArgs, configFile], {
      shouldKillOnExit: true,
    });
    try {
      const client = await RawClient.openSession(await server.waitForReadyLine(), shortTimeoutMs);
      await client.ping();
      server.child.kill("SIGSTOP");
      const pausedAt = Date.now();
      const reply = client.ping();
      await waitFor("the pause to end", () => Date.now() > pausedAt + shortTimeoutMs / 2, {
        timeoutMs: Infinity,
        intervalMs: 10,
      });
      server.child.kill("SIGCONT");
      await reply;
      client.close();
      const line = await waitFor(
        "the expiry",
        () => server.lines.find((text) => text.includes('"session expired"')),
        { timeoutMs: Infinity, intervalMs: 20 },
      );
      const { cause, lastActivity } = JSON.parse(line) as LogLine;
      expect(cause).to.match(/^this server was paused for/);
      expect(Date.parse(String(lastActivity))).to.be.below(pausedAt + shortTimeoutMs / 4);
    } finally {
      await server.stop("SIGKILL");
      rmSync(dir, { recursive: true });
    }
  });

  it("is logged with the last activity, even after crst", async () => {
    const [client] = await openSession(leader, shortTimeoutMs);
    const connectedAt = Date.now();
    while (Date.now() < connectedAt + 100) await client.ping();
    await runFourLetterCommand(leader.port, "crst");
    const resetAt = Date.now();
    const { lastActivity } = await waitForLine(leader, "session expired", client);
    expect(Date.parse(String(lastActivity))).to.be.within(connectedAt + 50, resetAt + 5);
  });

  it("is logged by the leader and by the last member, and shown in every console", async () => {
    const [client, address] = await openSession(follower, shortTimeoutMs);
    client.close();
    expect(await waitForLine(leader, "session expired", client)).to.include({ member: follower.sid });
    expect(await waitForLine(follower, "last connection of an expired session", client)).to.include({
      address,
    });

    const id = formatHex(client.sessionId);
    const ends = [];
    for (const member of [leader, follower, otherFollower]) {
      const feed = await FeedReader.open(member.adminPort, (await openSession(member))[0]);
      const filter = member === follower ? address : id;
      const query = { what: "sessions", from: 0, count: 9, filter, isEnded: true } as const;
      const [row] = ((await feed.query(query)) as SessionsResponse).sessions;
      ends.push([row.id, row.end?.outcome, row.end?.member, row.address]);
      const { txns } = (await feed.query({ what: "transactions", count: 50 })) as TransactionsResponse;
      const closeTxn = txns.find(({ type, session }) => type === "closeSession" && session === id);
      expect(closeTxn).to.include({ cause: "expiry" }).and.not.have.property("via");
      feed.ws.terminate();
    }
    expect(ends).to.deep.equal([
      [id, "expired", follower.sid, undefined],
      [id, "expired", undefined, address],
      [id, "expired", undefined, undefined],
    ]);

    const lateClient = await RawClient.open(otherFollower.port);
    await lateClient.connect(shortTimeoutMs, client.sessionId, client.password);
    const rejection = await waitForLine(otherFollower, "session resumption rejected", client);
    expect(rejection).to.include({ cause: "the session has ended" });

    const impostor = await RawClient.open(leader.port);
    await impostor.connect(shortTimeoutMs, client.sessionId, Buffer.alloc(16));
    const { cause } = await waitForLine(leader, "session resumption rejected", client);
    expect(cause).to.equal("the session password is wrong");
  });

  it("is not mistaken for an expiry if the client closes the session with xid 0", async () => {
    const feed = await FeedReader.open(otherFollower.adminPort, (await openSession(otherFollower))[0]);
    await feed.waitForEvent("server");
    for (const member of [leader, follower]) {
      const [client, address] = await openSession(member);
      expect(await client.request(0, Op.closeSession)).to.include({ xid: 0, err: 0 });
      expect(await waitForLine(member, "session closed", client)).to.include({ address });
      const txn = await feed.waitForEvent(
        "txn",
        ({ type, session }) => type === "closeSession" && session === formatHex(client.sessionId),
      );
      expect(txn).not.to.have.property("cause");
    }
    feed.ws.terminate();
  });

  it("does not flood the log in a reconnect storm", async () => {
    const [client] = await openSession(otherFollower);
    const startMs = Date.now();
    for (let count = 0; count < 400; count++) {
      const attempt = await RawClient.open(otherFollower.port);
      await attempt.connect(30_000, client.sessionId, client.password);
      attempt.close();
    }
    const maxLineCount = 200 + (Date.now() - startMs) / 500 + 1;
    expect(findLines(otherFollower, "session disconnected").length).to.be.within(100, maxLineCount);
  });

  it("is traced to a member that has stopped", async () => {
    const [client, address] = await openSession(follower, shortTimeoutMs);
    await follower.stop();
    expect(await waitForLine(follower, "session disconnected", client)).to.include({ address });
    const { cause } = await waitForLine(leader, "session expired", client);
    expect(cause).to.include(`log of member ${follower.sid}`).and.include("lost contact");
  });

  it("is logged for a local session that an election ends", async () => {
    await ensemble.close();
    ensemble = await TestEnsemble.create(3, [], { localSessionsEnabled: true });
    await ensemble.start();
    const [member] = await ensemble.getFollowers();
    const [localClient, localAddress] = await openSession(member);
    await (await ensemble.getLeader()).stop();
    expect(await waitForLine(member, "session ended", localClient)).to.include({ address: localAddress });
  });
});
