import { expect } from "chai";
import { synced, type TestMember } from "../../ensemble/testEnsemble.ts";
import { changeByte } from "../../support/changedByte.ts";
import { freePorts } from "../../support/freePorts.ts";
import { ObservedEnsemble } from "./observedEnsemble.ts";
import { Observer, type Line } from "./observerProcess.ts";
import { skipUnless } from "../../support/platform.ts";

const acl = [
  { scheme: "world", id: "anyone", perms: "r" },
  { scheme: "digest", id: "admin:hash", perms: "cdrwa" },
  { scheme: "ip", id: "10.20.30.40", perms: "w" },
];

describe("the observer's report", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "signals");
  });
  let setup: ObservedEnsemble;
  beforeEach(async () => {
    setup = await ObservedEnsemble.start();
    const zk = await setup.connect();
    await zk.create("/app", "original data", { acl });
    await zk.close();
    await Promise.all(setup.ensemble.members.map(synced));
  });
  afterEach(() => setup.end());

  const scrape = async (first: Line): Promise<string> =>
    (await fetch(`${String(first["console"])}metrics`)).text();

  it("includes timestamps and does not claim a match while there is no leader", async () => {
    const observer = setup.observe();
    const first = await observer.line();
    const good = await observer.line((line) => "differ" in line && Number(line["aclsCompared"]) >= 2);
    expect(good).to.include({ state: "ok", differ: 0 });
    expect(await scrape(first)).to.include('zabra_observer_state{state="ok"} 1');
    await Promise.all(setup.ensemble.members.map((member) => member.stop()));
    const lost = await observer.line(({ state }) => state === "disconnected");
    expect(lost).not.to.have.property("differ");
    for (const { time } of [first, good, lost]) expect(time).to.match(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/);
    expect(await scrape(first)).to.include('zabra_observer_state{state="disconnected"} 1');
  });

  it("does not report success if time runs out before the first comparison", async () => {
    // The observer cannot join through a member that is down.
    const [down] = await setup.ensemble.followers();
    await down.stop();
    const observer = setup.observe("--for", "0.001s", "--server", `${down.sid}=${down.line}`);
    expect((await observer.ended).code).to.equal(1);
    expect(observer.lines.at(-1)).to.include({ end: "stopped" }).and.not.have.property("differ");
  });

  it("identifies the znode and the voter whose ACL differs", async () => {
    const observer = setup.observe();
    const first = await observer.line();
    const [odd] = await setup.ensemble.followers();
    const { port } = odd;
    await odd.stop();
    changeByte(odd.folder, "log", "10.20.30.40");
    await odd.start({ clientPort: port });
    const line = await observer.line(({ event }) => event === "voters-differ");
    expect(line).to.deep.include({ path: "/app", outliers: [odd.sid] });
    expect(await scrape(first))
      .to.include('zabra_observer_state{state="voters-differ"} 1')
      .and.include(`zabra_observer_outlier{server="${odd.sid}"} 1`);
    expect((await observer.stop()).code).to.equal(1);
  });

  it("remembers a difference among the voters after losing the leader", async () => {
    await corruptFollower("10.20.30.40");
    const observer = setup.observe();
    await observer.line(({ event }) => event === "voters-differ");
    await Promise.all(setup.ensemble.members.map((member) => member.stop()));
    await observer.line(({ state }) => state === "disconnected");
    expect((await observer.stop()).code).to.equal(1);
    expect(observer.lines.at(-1)).to.include({ end: "stopped" }).and.not.have.property("differ");
  });

  /** Restarts a follower with one bit of its log flipped. */
  async function corruptFollower(needle: string): Promise<TestMember> {
    await Promise.all(setup.ensemble.members.map(synced));
    const [odd] = await setup.ensemble.followers();
    await odd.stop();
    changeByte(odd.folder, "log", needle);
    await setup.ensemble.start([odd]);
    return odd;
  }

  it("identifies a voter that exposes a znode that the other voters deny access to", async () => {
    const closed = [
      { scheme: "ip", id: "10.9.8.7", perms: "r" },
      { scheme: "world", id: "anyone", perms: "c" },
    ];
    await (await setup.connect()).create("/secret", "", { acl: closed });
    // The flipped bit is the READ permission of the second entry.
    const odd = await corruptFollower("10.9.8.7\0\0\0\x04");
    const observer = setup.observe();
    const line = await observer.line((each) => "path" in each);
    expect(line).to.deep.include({ event: "voters-differ", path: "/secret", outliers: [odd.sid] });
    expect((await observer.stop()).code).to.equal(1);
  });

  it("identifies a voter that denies access to a znode that the session may read", async () => {
    await (await setup.connect()).create("/open", "", { acl: [{ ...acl[2], id: "10.9.8.7" }, acl[0]] });
    const odd = await corruptFollower("10.9.8.7\0\0\0\x01");
    const observer = setup.observe();
    const line = await observer.line((each) => "path" in each || Number(each["aclsCompared"]) > 20);
    expect(line).to.deep.include({ event: "voters-differ", path: "/open", outliers: [odd.sid] });
  });

  it("draws no conclusion from one voter while the other listed voters are unreachable", async () => {
    const odd = await corruptFollower("10.20.30.40");
    const down = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const observer = new Observer([odd.connectString, ...down].join(), setup.dataDir);
    try {
      await observer.line(({ state, aclsCompared }) => state === "unproven" && Number(aclsCompared) > 0);
    } finally {
      expect((await observer.stop()).code).to.equal(1);
    }
    expect(observer.lines.at(-1)).to.include({ end: "stopped" }).and.not.have.property("differ");
  });

  it("counts a znode as skipped if the voters mask a password hash in its ACL", async () => {
    const observer = setup.observe();
    await observer.line();
    await observer.stop();
    expect(observer.lines.at(-1)?.["aclsSkipped"]).to.be.above(0);
  });

  it("stays unproven if digests differ, a path is not ASCII and a znode cannot be read", async () => {
    const observer = setup.observe();
    const first = await observer.line();
    const zk = await setup.connect();
    await zk.create("/zürich");
    await zk.create("/secret", "hidden data", { acl: [{ scheme: "ip", id: "10.9.8.7", perms: "r" }] });
    await (await setup.connect(first["connectString"])).sync();
    // After a kill, the observer has no record of its digest that would reveal the change.
    await observer.stop("SIGKILL");
    changeByte(setup.dataDir, "log", "hidden data");
    const again = setup.observe();
    await again.line();
    for (const data of ["1", "2", "3"]) await zk.set("/zürich", data);
    await again.line(({ event }) => event === "proof");
    expect((await again.stop()).code).to.equal(1);
    expect(again.lines.at(-1)).to.include({ state: "unproven" }).and.not.have.property("differ");
  });

  for (const [part, needle] of [
    ["ACL", "10.20.30.41"],
    ["data", "newer data"],
  ])
    it(`identifies the znode and itself if its own ${part} differs, even after a restart`, async () => {
      const observer = setup.observe();
      const first = await observer.line();
      const zk = await setup.connect();
      await zk.create("/later", "newer data", { acl: [acl[0], { ...acl[2], id: "10.20.30.41" }] });
      await (await setup.connect(first["connectString"])).sync();
      await observer.stop();
      changeByte(setup.dataDir, "log", needle);
      for (let i = 0; i < 2; i++) {
        const again = setup.observe();
        const { code, stderr } = await again.ended;
        expect([code, stderr.includes("znode /later")]).to.deep.equal([22, true]);
        expect(again.lines.at(-1)).to.deep.include({
          event: "different",
          path: "/later",
          servers: [1, 2, 3],
          outliers: [254],
        });
      }
    });
});
