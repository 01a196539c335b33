import { expect } from "chai";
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
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";
import { until } from "../../badInput/witness.ts";
import { FeedReader } from "../../console/feedReader.ts";
import { TestEnsemble, word } from "../../ensemble/testEnsemble.ts";
import { askHttp } from "../../support/askHttp.ts";
import { freePort } from "../../support/freePorts.ts";
import { createBody, RawClient, text } from "../../support/rawClient.ts";
import { Observer, portOf } from "./observerProcess.ts";
import { skipUnless } from "../../support/platform.ts";

describe("zabra observe", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "signals");
  });
  let parent: string;
  let folder: string;
  let ensemble: TestEnsemble;
  let zk: ZooKeeper;
  const observers: Observer[] = [];

  function observe(address = ensemble.member(1).connectString, ...more: string[]): Observer {
    observers.push(new Observer(address, folder, ...more));
    return observers[observers.length - 1];
  }

  async function expectRefusal({ ended, lines }: Observer, sentence: RegExp): Promise<void> {
    const { code, stderr } = await ended;
    expect(stderr).to.match(sentence);
    expect([code, stderr.trimEnd().split("\n").length, lines]).to.deep.equal([1, 1, []]);
  }

  beforeEach(async () => {
    parent = mkdtempSync(join(tmpdir(), "zabra-observe-"));
    folder = join(parent, "new", "folder");
    ensemble = await TestEnsemble.make(3, [], { forceSnapshotSync: true });
    await ensemble.start();
    zk = await connect(ensemble.member(1).connectString, { sessionTimeoutMs: 60_000 });
    await zk.create("/app", "text");
  });
  afterEach(async () => {
    await Promise.all(observers.splice(0).map((observer) => observer.stop()));
    await zk.close();
    await ensemble.end();
    rmSync(parent, { recursive: true, force: true });
  });

  it("verifies and shows replicated writes, but forwards no writes from its own clients", async () => {
    const observer = observe();
    const first = await observer.line();
    expect(first).to.include({ id: 254, leader: (await ensemble.leader()).sid, proof: "digests" });
    expect(statSync(folder).mode & 0o777).to.equal(0o700);
    await observer.line(({ aclsCompared }) => Number(aclsCompared) > 0);
    const before = await zk.set("/app", "first");
    const client = await RawClient.open(portOf(first["connectString"]));
    await client.connect();
    const login = `digest ${readFileSync(String(first["login"]), "utf8").trim()}`;
    const feed = await FeedReader.open(portOf(first["console"]), client, { login });
    expect((await feed.next("server")).guest).to.include({ by: "digests" });
    // The rejection is sent only after the preceding sync completes.
    client.send(1, 9, text("/"));
    client.send(2, 1, createBody("/mine"));
    expect([await client.next(), await client.next()].map((reply) => [reply?.xid, reply?.err])).to.deep.equal(
      [
        [1, 0],
        [2, -119],
      ],
    );
    const after = await zk.set("/app", "second");
    expect(after.mzxid - before.mzxid).to.equal(1n);
    expect(await feed.next("txn")).to.deep.include({ path: "/app", steps: [] });
    const answer = await fetch(`${String(first["console"])}commands/hot_paths`);
    expect(((await answer.json()) as { paths: object[] }).paths[0]).to.include({ path: "/app", writes: 2 });
    const shed = await fetch(`${String(first["console"])}commands/shed_connections`, { method: "POST" });
    expect(shed.status).to.equal(403);
    feed.web.terminate();
    client.close();
    expect(await observer.stop()).to.deep.equal({ code: 0, stderr: "" });
    // The third transaction opens the session that the observer uses to compare ACLs.
    expect(observer.lines.at(-1)).to.include({ end: "stopped", compared: 3, differ: 0 });
  });

  it("neither takes over an ensemble session nor reports it as expired", async () => {
    const first = await observe().line();
    const own = await RawClient.open(ensemble.member(2).port);
    await own.connect();
    const moved = await RawClient.open(portOf(first["connectString"]));
    expect(await moved.connect(30_000, own.sessionId, own.password)).to.equal(false);
    expect((await own.ask(1, 1, createBody("/still"))).err).to.equal(0);
    own.close();
  });

  it("fetches at most one additional snapshot per hour, and then waits", async () => {
    for (let i = 0; i < 2; i++) {
      const observer = observe();
      await observer.line();
      await observer.stop();
    }
    const adminPort = await freePort();
    const third = observe(undefined, "--admin-port", String(adminPort));
    await third.complains;
    const readyz = (): Promise<string> =>
      askHttp(adminPort, "/readyz").then(
        ({ body }) => body,
        () => "",
      );
    const waiting = /^not ready\nthis observer takes at most one snapshot an hour/;
    await until(async () => waiting.test(await readyz()), "/readyz names the wait");
    expect((await third.stop()).stderr).to.match(/one an hour is the limit: waiting until/);
    expect(third.lines).to.have.length(1);
    expect(third.lines[0])
      .to.include({ end: "stopped", compared: 0, state: "waiting" })
      .and.not.have.property("differ");
    expect((await third.ended).code).to.equal(1);
  });

  it("exits with code 22 on every start, without a snapshot, if its stored tree has changed", async () => {
    const first = observe();
    await first.line();
    await first.stop();
    const file = join(folder, "observe.json");
    writeFileSync(file, readFileSync(file, "utf8").replace('"digest":"0x', '"digest":"0x1'));
    const files = readdirSync(join(folder, "version-2"));
    for (let i = 0; i < 2; i++) {
      const observer = observe();
      expect((await observer.ended).code).to.equal(22);
      expect(observer.lines.at(-1)).to.include({ event: "different" });
    }
    expect(readdirSync(join(folder, "version-2"))).to.deep.equal(files);
  });

  it("aborts on a tree larger than --max-snapshot, leaving only a record of the attempt", async () => {
    await zk.create("/large", new Uint8Array(900_000));
    await expectRefusal(observe(undefined, "--max-snapshot", "100k"), /larger than .* raise --max-snapshot/);
    expect(readdirSync(folder)).to.deep.equal(["observe.json"]);
  });

  it("rejects a standalone server and a directory that is in use or holds other data", async () => {
    const lone = await startServer();
    const refused = observe(lone.connectString);
    await refused.ended;
    await lone.stop();
    await expectRefusal(refused, /alone.*zabra backup/);
    expect(existsSync(folder)).to.equal(false);
    const running = observe();
    const first = await running.line();
    await expectRefusal(observe(), /is in use/);
    expect(await word(portOf(first["connectString"]), "ruok")).to.equal("imok");
    await running.stop();
    // Restart the ensemble at the same addresses with new data.
    const czxid = async (): Promise<bigint> => (await zk.get("/app")).stat.czxid;
    const old = await czxid();
    // Retry if the new history has a later epoch, because it could pass for the old history with /app
    // recreated.
    do {
      await zk.close();
      await Promise.all(ensemble.members.map((member) => member.stop()));
      for (const member of ensemble.members) rmSync(member.folder, { recursive: true });
      await ensemble.start();
      zk = await connect(ensemble.member(1).connectString);
      await zk.create("/app", "text");
    } while ((await czxid()) > old);
    await expectRefusal(observe(), /data of another ensemble/);
    folder = join(parent, "member");
    mkdirSync(folder);
    writeFileSync(join(folder, "myid"), "1");
    await expectRefusal(observe(), /belongs to a server/);
    expect(readdirSync(folder)).to.deep.equal(["myid"]);
    // The dataLogDir of a running server looks like this.
    rmSync(join(folder, "myid"));
    mkdirSync(join(folder, "version-2"));
    await expectRefusal(observe(), /has other files/);
  });
});
