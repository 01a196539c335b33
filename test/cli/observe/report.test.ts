import { expect } from "chai";
import { waitForSync, type TestMember } from "../../ensemble/testEnsemble.ts";
import { findFreePorts } from "../../harness/freePorts.ts";
import { skipUnless } from "../../harness/platform.ts";
import { waitFor } from "../../harness/poll.ts";
import { corruptByteSilently, isLogged } from "../../harness/silentCorruption.ts";
import { ObserverFixture } from "./observerFixture.ts";
import { ObserverProcess, type OutputLine } from "./observerProcess.ts";

const acl = [
  { scheme: "world", id: "anyone", perms: "r" },
  { scheme: "digest", id: "admin:hash", perms: "cdrwa" },
  { scheme: "ip", id: "10.20.30.40", perms: "w" },
];

describe("status reporting in zabra observe", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "signals");
  });
  let fixture: ObserverFixture;
  beforeEach(async () => {
    fixture = await ObserverFixture.start();
    const zk = await fixture.connect();
    await zk.create("/app", "original data", { acl });
    await zk.close();
    await Promise.all(fixture.ensemble.members.map(waitForSync));
  });
  afterEach(() => fixture.close());

  const scrapeMetrics = async (startupLine: OutputLine): Promise<string> =>
    (await fetch(`${String(startupLine["console"])}metrics`)).text();

  it('reports the state "disconnected" while the ensemble has no leader', async () => {
    const observer = fixture.observe();
    const startupLine = await observer.waitForLine();
    const okLine = await observer.waitForLine(
      (line) => "differ" in line && Number(line["aclsCompared"]) >= 2,
    );
    expect(okLine).to.include({ state: "ok", differ: 0 });
    expect(await scrapeMetrics(startupLine)).to.include('zabra_observer_state{state="ok"} 1');
    const scrapeStartTime = async () =>
      /^process_start_time_seconds .+/m.exec(await scrapeMetrics(startupLine))?.[0];
    expect(await scrapeStartTime())
      .to.be.a("string")
      .and.equal(await scrapeStartTime());
    await Promise.all(fixture.ensemble.members.map((member) => member.stop()));
    const disconnectedLine = await observer.waitForLine(({ state }) => state === "disconnected");
    expect(disconnectedLine).not.to.have.property("differ");
    for (const { time } of [startupLine, okLine, disconnectedLine])
      expect(time).to.match(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/);
    expect(await scrapeMetrics(startupLine)).to.include('zabra_observer_state{state="disconnected"} 1');
  });

  it("exits with code 1 if --for elapses before the first comparison", async () => {
    // The observer cannot join through a member that is down.
    const [stoppedMember] = await fixture.ensemble.getFollowers();
    await stoppedMember.stop();
    const observer = fixture.observe(
      "--for",
      "0.001s",
      "--server",
      `${stoppedMember.sid}=${stoppedMember.serverAddress}`,
    );
    expect((await observer.exited).code).to.equal(1);
    expect(observer.lines.at(-1)).to.include({ end: "stopped" }).and.not.have.property("differ");
  });

  it("identifies the znode and the voter whose ACL differs", async () => {
    const observer = fixture.observe();
    const startupLine = await observer.waitForLine();
    const [corruptMember] = await fixture.ensemble.getFollowers();
    const { port } = corruptMember;
    await corruptMember.stop();
    corruptByteSilently(corruptMember.dir, "log", "10.20.30.40");
    await corruptMember.start({ clientPort: port });
    const line = await observer.waitForLine(({ event }) => event === "voters-differ");
    expect(line).to.deep.include({ path: "/app", outliers: [corruptMember.sid] });
    expect(await scrapeMetrics(startupLine))
      .to.include('zabra_observer_state{state="voters-differ"} 1')
      .and.include(`zabra_observer_outlier{server="${corruptMember.sid}"} 1`);
    expect((await observer.stop()).code).to.equal(1);
  });

  it("exits with code 1 after detecting divergent voters, even if it later disconnects", async () => {
    await corruptFollower("10.20.30.40");
    const observer = fixture.observe();
    await observer.waitForLine(({ event }) => event === "voters-differ");
    await Promise.all(fixture.ensemble.members.map((member) => member.stop()));
    await observer.waitForLine(({ state }) => state === "disconnected");
    expect((await observer.stop()).code).to.equal(1);
    expect(observer.lines.at(-1)).to.include({ end: "stopped" }).and.not.have.property("differ");
  });

  /**
   * Corrupts a follower's transaction log by flipping a bit in the last byte of `needle`, then restarts and
   * returns that follower.
   */
  async function corruptFollower(needle: string): Promise<TestMember> {
    await Promise.all(fixture.ensemble.members.map(waitForSync));
    const [corruptMember] = await fixture.ensemble.getFollowers();
    await corruptMember.stop();
    corruptByteSilently(corruptMember.dir, "log", needle);
    await fixture.ensemble.start([corruptMember]);
    return corruptMember;
  }

  it("identifies a voter whose corrupt ACL grants read access to a protected znode", async () => {
    const restrictedAcl = [
      { scheme: "ip", id: "10.9.8.7", perms: "r" },
      { scheme: "world", id: "anyone", perms: "c" },
    ];
    await (await fixture.connect()).create("/secret", "", { acl: restrictedAcl });
    // Flip the READ permission bit of the second ACL entry.
    const corruptMember = await corruptFollower("10.9.8.7\0\0\0\x04");
    const observer = fixture.observe();
    const line = await observer.waitForLine((entry) => "path" in entry);
    expect(line).to.deep.include({ event: "voters-differ", path: "/secret", outliers: [corruptMember.sid] });
    expect((await observer.stop()).code).to.equal(1);
  });

  it("identifies a voter whose corrupt ACL denies access to a world-readable znode", async () => {
    await (await fixture.connect()).create("/open", "", { acl: [{ ...acl[2], id: "10.9.8.7" }, acl[0]] });
    const corruptMember = await corruptFollower("10.9.8.7\0\0\0\x01");
    const observer = fixture.observe();
    const line = await observer.waitForLine((entry) => "path" in entry || Number(entry["aclsCompared"]) > 20);
    expect(line).to.deep.include({ event: "voters-differ", path: "/open", outliers: [corruptMember.sid] });
  });

  it('reports the state "unproven" if only one voter is reachable', async () => {
    const corruptMember = await corruptFollower("10.20.30.40");
    const unreachableAddresses = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
    const observer = new ObserverProcess(
      [corruptMember.connectString, ...unreachableAddresses].join(),
      fixture.dataDir,
    );
    try {
      await observer.waitForLine(
        ({ state, aclsCompared }) => state === "unproven" && Number(aclsCompared) > 0,
      );
    } finally {
      expect((await observer.stop()).code).to.equal(1);
    }
    expect(observer.lines.at(-1)).to.include({ end: "stopped" }).and.not.have.property("differ");
  });

  it("counts a znode in aclsSkipped if the voters redact its ACL", async () => {
    const observer = fixture.observe();
    await observer.waitForLine();
    await observer.stop();
    expect(observer.lines.at(-1)?.["aclsSkipped"]).to.be.above(0);
  });

  it('reports the state "unproven" if an unreadable znode could be causing a digest mismatch', async () => {
    const observer = fixture.observe();
    const startupLine = await observer.waitForLine();
    const zk = await fixture.connect();
    await zk.create("/zürich");
    await zk.create("/secret", "hidden data", { acl: [{ scheme: "ip", id: "10.9.8.7", perms: "r" }] });
    await (await fixture.connect(startupLine["connectString"])).sync();
    // An observer applies a transaction before it has logged it.
    const pollOptions = { timeoutMs: 30_000, intervalMs: 10 };
    await waitFor("the znode is logged", () => isLogged(fixture.dataDir, "hidden data"), pollOptions);
    // Use SIGKILL so that the observer cannot save its digest. A saved digest would reveal the corruption on
    // restart.
    await observer.stop("SIGKILL");
    corruptByteSilently(fixture.dataDir, "log", "hidden data");
    const restartedObserver = fixture.observe();
    await restartedObserver.waitForLine();
    for (const data of ["1", "2", "3"]) await zk.set("/zürich", data);
    await restartedObserver.waitForLine(({ event }) => event === "proof");
    expect((await restartedObserver.stop()).code).to.equal(1);
    expect(restartedObserver.lines.at(-1)).to.include({ state: "unproven" }).and.not.have.property("differ");
  });

  for (const [field, needle] of [
    ["ACL", "10.20.30.41"],
    ["data", "newer data"],
  ])
    it(`reports the observer as the outlier if its copy of a znode's ${field} is corrupt`, async () => {
      const observer = fixture.observe();
      const startupLine = await observer.waitForLine();
      const zk = await fixture.connect();
      await zk.create("/later", "newer data", { acl: [acl[0], { ...acl[2], id: "10.20.30.41" }] });
      await (await fixture.connect(startupLine["connectString"])).sync();
      await observer.stop();
      corruptByteSilently(fixture.dataDir, "log", needle);
      for (let i = 0; i < 2; i++) {
        const restartedObserver = fixture.observe();
        const { code, stderr } = await restartedObserver.exited;
        expect([code, stderr.includes("znode /later")]).to.deep.equal([22, true]);
        expect(restartedObserver.lines.at(-1)).to.deep.include({
          event: "different",
          path: "/later",
          servers: [1, 2, 3],
          outliers: [254],
        });
      }
    });
});
