import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";
import { waitUntil } from "../../badInput/canaryServer.ts";
import { FeedReader } from "../../console/feedReader.ts";
import { runFourLetterCommand, TestEnsemble } from "../../ensemble/testEnsemble.ts";
import { findFreePort } from "../../harness/freePorts.ts";
import { sendHttpRequest } from "../../harness/httpClient.ts";
import { skipUnless } from "../../harness/platform.ts";
import { encodeCreateBody, encodeString, Op, RawClient } from "../../harness/rawClient.ts";
import { ObserverProcess, parsePort } from "./observerProcess.ts";

describe("zabra observe", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "signals");
  });
  let tempDir: string;
  let dataDir: string;
  let ensemble: TestEnsemble;
  let zk: ZooKeeper;
  const observers: ObserverProcess[] = [];

  function startObserver(address = ensemble.member(1).connectString, ...args: string[]): ObserverProcess {
    observers.push(new ObserverProcess(address, dataDir, ...args));
    return observers[observers.length - 1];
  }

  async function expectStartupError({ exited, lines }: ObserverProcess, pattern: RegExp): Promise<void> {
    const { code, stderr } = await exited;
    expect(stderr).to.match(pattern);
    expect([code, stderr.trimEnd().split("\n").length, lines]).to.deep.equal([1, 1, []]);
  }

  beforeEach(async () => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-observe-"));
    dataDir = join(tempDir, "new", "folder");
    ensemble = await TestEnsemble.create(3, [], { forceSnapshotSync: true });
    await ensemble.start();
    zk = await connect(ensemble.member(1).connectString, { sessionTimeoutMs: 60_000 });
    await zk.create("/app", "text");
  });
  afterEach(async () => {
    await Promise.all(observers.splice(0).map((observer) => observer.stop()));
    await zk.close();
    await ensemble.close();
    rmSync(tempDir, { recursive: true, force: true });
  });

  it("acts as a read-only replica of the ensemble", async () => {
    const observer = startObserver();
    const startupLine = await observer.waitForLine();
    expect(startupLine).to.include({ id: 254, leader: (await ensemble.getLeader()).sid, proof: "digests" });
    expect(statSync(dataDir).mode & 0o777).to.equal(0o700);
    await observer.waitForLine(({ aclsCompared }) => Number(aclsCompared) > 0);
    const statBefore = await zk.set("/app", "first");
    const client = await RawClient.open(parsePort(startupLine["connectString"]));
    await client.connect();
    const authorization = `digest ${readFileSync(String(startupLine["login"]), "utf8").trim()}`;
    const feed = await FeedReader.open(parsePort(startupLine["console"]), client, { login: authorization });
    expect((await feed.waitForEvent("server")).guest).to.include({ by: "digests" });
    // The observer rejects the create only after the preceding sync completes.
    client.send(1, Op.sync, encodeString("/"));
    client.send(2, Op.create, encodeCreateBody("/mine"));
    expect([await client.next(), await client.next()].map((reply) => [reply?.xid, reply?.err])).to.deep.equal(
      [
        [1, 0],
        [2, -119],
      ],
    );
    const statAfter = await zk.set("/app", "second");
    expect(statAfter.mzxid - statBefore.mzxid).to.equal(1n);
    expect(await feed.waitForEvent("txn")).to.deep.include({ path: "/app", steps: [] });
    const response = await fetch(`${String(startupLine["console"])}commands/hot_paths`);
    expect(((await response.json()) as { paths: object[] }).paths[0]).to.include({ path: "/app", writes: 2 });
    const shedResponse = await fetch(`${String(startupLine["console"])}commands/shed_connections`, {
      method: "POST",
    });
    expect(shedResponse.status).to.equal(403);
    feed.ws.terminate();
    client.close();
    expect(await observer.stop()).to.deep.equal({ code: 0, stderr: "" });
    // Three transactions are compared: the two writes and the creation of the session that the observer uses
    // to compare ACLs.
    expect(observer.lines.at(-1)).to.include({ end: "stopped", compared: 3, differ: 0 });
  });

  it("rejects an attempt to resume an ensemble session without expiring that session", async () => {
    const startupLine = await startObserver().waitForLine();
    const originalClient = await RawClient.open(ensemble.member(2).port);
    await originalClient.connect();
    const movedClient = await RawClient.open(parsePort(startupLine["connectString"]));
    expect(await movedClient.connect(30_000, originalClient.sessionId, originalClient.password)).to.equal(
      false,
    );
    expect((await originalClient.request(1, Op.create, encodeCreateBody("/still"))).err).to.equal(0);
    originalClient.close();
  });

  it("delays the next snapshot fetch after reaching the hourly limit", async () => {
    for (let i = 0; i < 2; i++) {
      const observer = startObserver();
      await observer.waitForLine();
      await observer.stop();
    }
    const adminPort = await findFreePort();
    const thirdObserver = startObserver(undefined, "--admin-port", String(adminPort));
    await thirdObserver.firstStderrOutput;
    const fetchReadyz = (): Promise<string> =>
      sendHttpRequest(adminPort, "/readyz").then(
        ({ body }) => body,
        () => "",
      );
    const waitingPattern = /^not ready\nthis observer fetches at most one snapshot per hour/;
    await waitUntil(
      async () => waitingPattern.test(await fetchReadyz()),
      "/readyz reports the snapshot rate limit",
    );
    expect((await thirdObserver.stop()).stderr).to.match(/the limit is one per hour; waiting until/);
    expect(thirdObserver.lines).to.have.length(1);
    expect(thirdObserver.lines[0])
      .to.include({ end: "stopped", compared: 0, state: "waiting" })
      .and.not.have.property("differ");
    expect((await thirdObserver.exited).code).to.equal(1);
  });

  it("exits with code 22 if its stored tree does not match the saved digest", async () => {
    const firstObserver = startObserver();
    await firstObserver.waitForLine();
    await firstObserver.stop();
    const stateFile = join(dataDir, "observe.json");
    writeFileSync(stateFile, readFileSync(stateFile, "utf8").replace('"digest":"0x', '"digest":"0x1'));
    const filesBefore = readdirSync(join(dataDir, "version-2"));
    for (let i = 0; i < 2; i++) {
      const observer = startObserver();
      expect((await observer.exited).code).to.equal(22);
      expect(observer.lines.at(-1)).to.include({ event: "different" });
    }
    expect(readdirSync(join(dataDir, "version-2"))).to.deep.equal(filesBefore);
  });

  it("exits with an error if the snapshot is larger than --max-snapshot", async () => {
    await zk.create("/large", new Uint8Array(900_000));
    await expectStartupError(
      startObserver(undefined, "--max-snapshot", "100k"),
      /larger than .* increase --max-snapshot/,
    );
    expect(readdirSync(dataDir)).to.deep.equal(["observe.json"]);
  });

  it("refuses to start if the target is standalone or the data directory is unusable", async () => {
    const standaloneServer = await startServer();
    const rejectedObserver = startObserver(standaloneServer.connectString);
    await rejectedObserver.exited;
    await standaloneServer.stop();
    await expectStartupError(rejectedObserver, /is standalone.*zabra backup/);
    expect(existsSync(dataDir)).to.equal(false);
    const runningObserver = startObserver();
    const startupLine = await runningObserver.waitForLine();
    await expectStartupError(startObserver(), /is in use/);
    expect(await runFourLetterCommand(parsePort(startupLine["connectString"]), "ruok")).to.equal("imok");
    await runningObserver.stop();
    // Restart the ensemble at the same addresses with new data.
    const getCzxid = async (): Promise<bigint> => (await zk.get("/app")).stat.czxid;
    const originalCzxid = await getCzxid();
    // Retry if the new ensemble has a later epoch. The observer could not distinguish that case from /app
    // being deleted and recreated in the old ensemble.
    do {
      await zk.close();
      await Promise.all(ensemble.members.map((member) => member.stop()));
      for (const member of ensemble.members) rmSync(member.dir, { recursive: true });
      await ensemble.start();
      zk = await connect(ensemble.member(1).connectString);
      await zk.create("/app", "text");
    } while ((await getCzxid()) > originalCzxid);
    await expectStartupError(startObserver(), /data from another ensemble/);
    dataDir = join(tempDir, "member");
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, "myid"), "1");
    await expectStartupError(startObserver(), /belongs to a server/);
    expect(readdirSync(dataDir)).to.deep.equal(["myid"]);
    // A directory with only version-2 looks like a server's dataLogDir.
    rmSync(join(dataDir, "myid"));
    mkdirSync(join(dataDir, "version-2"));
    await expectStartupError(startObserver(), /contains unrelated files/);
  });
});
