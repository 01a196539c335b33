import { createHash } from "node:crypto";
import { rm } from "node:fs/promises";
import { connect as connectSocket, createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { findFreePorts } from "../harness/freePorts.ts";
import { sendHttpRequest } from "../harness/httpClient.ts";
import { getLoadFactor } from "../harness/loadFactor.ts";
import { skipUnless } from "../harness/platform.ts";
import { encodeCreateBody, encodeString, RawClient } from "../harness/rawClient.ts";
import { readConfigZnode, reconfigure } from "../harness/reconfigure.ts";
import { runFourLetterCommand, TestEnsemble, waitForServing, type TestMember } from "./testEnsemble.ts";

const opCodes = { create: 1, exists: 3, setData: 5, sync: 9, ping: 11, close: -11 };
const ephemeralFlag = 1;
const noNodeCode = -101;
const superCredentials = "super:secret";

describe("a follower acting as an observer master", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "loopbackRange");
  });
  let ensemble: TestEnsemble;
  let clients: RawClient[];
  let observerMasterPort: number;

  beforeEach(() => {
    clients = [];
  });

  afterEach(async () => {
    for (const client of clients) client.close();
    await ensemble.close();
  });

  /**
   * Starts three voters and an observer, and returns the observer. Each voter needs its own address because
   * they all use the same observerMasterPort.
   */
  async function startEnsemble(
    settings: Readonly<Record<string, string | number | boolean>> = {},
  ): Promise<TestMember> {
    [observerMasterPort] = await findFreePorts(1);
    ensemble = await TestEnsemble.create(
      4,
      [4],
      { observerMasterPort, ...settings },
      (sid) => `127.0.0.${sid}`,
    );
    await ensemble.start(ensemble.members.slice(0, 3));
    const observer = ensemble.member(4);
    await ensemble.start([observer]);
    return observer;
  }

  async function getMetric(member: TestMember, name: string): Promise<number> {
    const mntrOutput = await runFourLetterCommand(member.port, "mntr");
    return Number(new RegExp(`^zk_${name}\t(-?\\d+)$`, "m").exec(mntrOutput)?.[1]);
  }

  async function getObserverMaster(observer: TestMember): Promise<TestMember> {
    return ensemble.member(await getMetric(observer, "observer_master_id"));
  }

  /** Connects to `member` with a new session, or with the session of `sessionOwner` if given. */
  async function connect(
    member: TestMember,
    sessionOwner?: RawClient,
    timeoutMs = 10_000,
  ): Promise<RawClient> {
    const client = await RawClient.open(member.port);
    clients.push(client);
    await client.connect(timeoutMs, sessionOwner?.sessionId, sessionOwner?.password);
    return client;
  }

  async function sendRequest(
    client: RawClient,
    requestType: number,
    ...body: readonly Buffer[]
  ): Promise<Buffer> {
    const reply = await client.request(1, requestType, ...body);
    expect(reply.err).to.equal(0);
    return reply.body;
  }

  /** Syncs with the leader, then returns whether the node exists. */
  async function nodeExists(client: RawClient, path: string): Promise<boolean> {
    await sendRequest(client, opCodes.sync, encodeString("/"));
    const { err } = await client.request(2, opCodes.exists, encodeString(path), Buffer.of(0));
    expect(err).to.be.oneOf([0, noNodeCode]);
    return err === 0;
  }

  it("relays an observer's restore request to the leader", async () => {
    const observer = await startEnsemble({ "admin.serverPort": 0, "admin.serverAddress": "127.0.0.1" });
    const headers = { authorization: "digest operator:x" };
    const { bytes } = await sendHttpRequest(observer.adminPort, "/commands/snapshot", { headers });
    const earlierClient = await connect(observer);
    await sendRequest(earlierClient, opCodes.create, encodeCreateBody("/new"));
    const requestOptions = { method: "POST", headers, body: bytes };
    const { status, body } = await sendHttpRequest(
      observer.adminPort,
      "/commands/restore?ensemble=true",
      requestOptions,
    );
    expect(status, body).to.equal(200);
    expect(await nodeExists(await connect(observer), "/new")).to.equal(false);
  });

  it("serves an observer in place of the leader", async () => {
    const observer = await startEnsemble();
    const leader = await ensemble.getLeader();
    const observerMaster = await getObserverMaster(observer);
    expect(observerMaster).to.not.equal(leader);
    expect(await getMetric(leader, "learners")).to.equal(2);
    for (const member of ensemble.members.slice(0, 3))
      expect(await getMetric(member, "synced_observers")).to.equal(member === observerMaster ? 1 : 0);
    for (const member of [leader, observerMaster])
      expect((await getMetric(member, "snap_count")) + (await getMetric(member, "diff_count"))).to.be.above(
        0,
      );
    const client = await connect(observer);
    const leaderClient = await connect(leader);
    await sendRequest(client, opCodes.create, encodeCreateBody("/mine", undefined, ephemeralFlag));
    expect(await nodeExists(leaderClient, "/mine")).to.equal(true);
    await sendRequest(leaderClient, opCodes.create, encodeCreateBody("/theirs"));
    expect(await nodeExists(client, "/theirs")).to.equal(true);
    expect(await getMetric(observerMaster, "cnt_om_proposal_process_time_ms")).to.be.greaterThan(0);
    expect(await getMetric(observerMaster, "cnt_om_commit_process_time_ms")).to.be.greaterThan(0);
    expect(await getMetric(leader, "cnt_om_commit_process_time_ms")).to.equal(0);
    // Move the session to the leader and back. Writes must succeed after each move.
    const movedClient = await connect(leader, client);
    expect(movedClient.sessionId).to.equal(client.sessionId);
    await sendRequest(movedClient, opCodes.create, encodeCreateBody("/away", undefined, ephemeralFlag));
    const resumedClient = await connect(observer, movedClient);
    expect(resumedClient.sessionId).to.equal(client.sessionId);
    await sendRequest(resumedClient, opCodes.create, encodeCreateBody("/back", undefined, ephemeralFlag));
    await sendRequest(resumedClient, opCodes.close);
    for (const path of ["/mine", "/away", "/back"])
      expect(await nodeExists(leaderClient, path)).to.equal(false);
  });

  it("keeps the active sessions on its observer from expiring", async () => {
    const observer = await startEnsemble();
    const leader = await ensemble.getLeader();
    const activeClient = await connect(observer, undefined, 800 * getLoadFactor());
    const idleClient = await connect(observer, undefined, 800 * getLoadFactor());
    expect(idleClient.sessionId).to.not.equal(0n);
    const expiryLine = leader.waitForLog(/^session expired/);
    let isExpired = false;
    void expiryLine.then(() => (isExpired = true));
    while (!isExpired) await sendRequest(activeClient, opCodes.exists, encodeString("/"), Buffer.of(0));
    expect((await connect(observer, idleClient)).sessionId).to.equal(0n);
    expect((await connect(observer, activeClient)).sessionId).to.equal(activeClient.sessionId);
  });

  it("preserves reply order when its own clients and an observer's clients send syncs", async () => {
    const observer = await startEnsemble();
    const observerMaster = await getObserverMaster(observer);
    const syncClients = [await connect(observer), await connect(observerMaster), await connect(observer)];
    const roundCount = 30;
    for (let i = 0; i < roundCount; i++) {
      for (const [clientIndex, client] of syncClients.entries()) {
        client.send(2 * i, opCodes.create, encodeCreateBody(`/n${clientIndex}-${i}`));
        client.send(2 * i + 1, opCodes.sync, encodeString(`/n${clientIndex}-${i}`));
      }
    }
    for (const client of syncClients)
      for (let i = 0; i < 2 * roundCount; i++) {
        const reply = await client.next();
        expect([reply?.xid, reply?.err]).to.deep.equal([i, 0]);
      }
  });

  it("is replaced by another follower on failure without losing the observer's sessions", async () => {
    const observer = await startEnsemble();
    const client = await connect(observer);
    await sendRequest(client, opCodes.create, encodeCreateBody("/mine", undefined, ephemeralFlag));
    const observerMaster = await getObserverMaster(observer);
    const servingPromise = waitForServing(observer);
    await observerMaster.stop();
    await servingPromise;
    const newObserverMaster = await getObserverMaster(observer);
    expect(newObserverMaster).to.not.equal(observerMaster);
    expect(newObserverMaster).to.not.equal(await ensemble.getLeader());
    const resumedClient = await connect(observer, client);
    expect(resumedClient.sessionId).to.equal(client.sessionId);
    expect(await nodeExists(resumedClient, "/mine")).to.equal(true);
  });

  it("serves the observer again after a leader failover", async () => {
    const observer = await startEnsemble();
    const leader = await ensemble.getLeader();
    await sendRequest(await connect(observer), opCodes.create, encodeCreateBody("/before"));
    const servingPromise = [observer, ...(await ensemble.getFollowers()).filter(({ sid }) => sid !== 4)].map(
      waitForServing,
    );
    await leader.stop();
    await Promise.all(servingPromise);
    const newLeader = await ensemble.getLeader();
    // The observer uses the new leader itself if the other follower is not serving yet.
    expect(await getObserverMaster(observer)).to.not.equal(leader);
    const client = await connect(observer);
    expect(await nodeExists(client, "/before")).to.equal(true);
    await sendRequest(client, opCodes.create, encodeCreateBody("/after"));
    expect(await nodeExists(await connect(newLeader), "/after")).to.equal(true);
  });

  it("syncs a restarted observer whether or not its data directory was wiped", async () => {
    const observer = await startEnsemble();
    const observerMaster = await getObserverMaster(observer);
    const followers = (await ensemble.getFollowers()).filter(({ sid }) => sid !== 4);
    const waitForSyncLine = (pattern: RegExp): Promise<string> =>
      Promise.race(followers.map((follower) => follower.waitForLog(pattern)));
    await sendRequest(await connect(observer), opCodes.create, encodeCreateBody("/seen"));
    await observer.stop();
    const client = await connect(observerMaster);
    for (let i = 0; i < 5; i++) await sendRequest(client, opCodes.create, encodeCreateBody(`/missed${i}`));
    const diffSyncLine = waitForSyncLine(/^server 4 is at .* sending DIFF .* with [5-9] transactions/);
    await ensemble.start([observer]);
    await diffSyncLine;
    expect(await nodeExists(await connect(observer), "/missed4")).to.equal(true);
    await observer.stop();
    await rm(join(observer.dir, "version-2"), { recursive: true });
    const fullSyncLine = waitForSyncLine(/^server 4 is at 0x0; sending (SNAP|DIFF)/);
    await ensemble.start([observer]);
    await fullSyncLine;
    expect(await nodeExists(await connect(observer), "/missed4")).to.equal(true);
  });

  it("forwards configuration changes to its observer", async () => {
    const superDigest = `super:${createHash("sha1").update(superCredentials).digest("base64")}`;
    const observer = await startEnsemble({
      reconfigEnabled: true,
      "DigestAuthenticationProvider.superDigest": superDigest,
    });
    const [quorumPort, electionPort] = await findFreePorts(2);
    const joining = `server.9=127.0.0.9:${quorumPort}:${electionPort}:observer;127.0.0.1:${quorumPort + 1}`;
    expect(await reconfigure(observer.port, superCredentials, { joining })).to.equal(0);
    expect(await readConfigZnode(observer.port)).to.include("server.9=127.0.0.9");
    expect(await nodeExists(await connect(observer), "/")).to.equal(true);
  });

  it("accepts only TLS connections on observerMasterPort if sslQuorum is set", async () => {
    const tlsDir = fileURLToPath(new URL("../fixtures/tls/", import.meta.url));
    const observer = await startEnsemble({
      sslQuorum: true,
      "ssl.quorum.keyStore.location": `${tlsDir}server.pem`,
      "ssl.quorum.trustStore.location": `${tlsDir}ca.pem`,
      "ssl.quorum.hostnameVerification": false,
    });
    const client = await connect(observer);
    await sendRequest(client, opCodes.create, encodeCreateBody("/told"));
    const observerMaster = await getObserverMaster(observer);
    expect(await nodeExists(await connect(observerMaster), "/told")).to.equal(true);
    const tlsRejection = observerMaster.waitForLog(/^quorum connection from .*: TLS: /);
    const plaintextSocket = connectSocket(observerMasterPort, `127.0.0.${observerMaster.sid}`);
    plaintextSocket.on("error", () => undefined);
    plaintextSocket.write("this is no ClientHello");
    await tlsRejection;
    plaintextSocket.destroy();
  });

  it("does not follow the leader while observerMasterPort is in use", async () => {
    [observerMasterPort] = await findFreePorts(1);
    ensemble = await TestEnsemble.create(3, [], { observerMasterPort }, (sid) => `127.0.0.${sid}`);
    const portBlocker = createServer();
    await new Promise<void>((resolve) => void portBlocker.listen(observerMasterPort, "127.0.0.1", resolve));
    try {
      const [blockedMember, ...otherMembers] = ensemble.members;
      const bindError = blockedMember.waitForLog(/the role is over: cannot listen on observerMasterPort/);
      await Promise.all([ensemble.start(otherMembers), blockedMember.start()]);
      await bindError;
      const servingPromise = waitForServing(blockedMember);
      await new Promise((resolve) => portBlocker.close(resolve));
      await servingPromise;
    } finally {
      portBlocker.close();
    }
  });
});
