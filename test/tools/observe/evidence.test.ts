import { expect } from "chai";
import { synced } from "../../ensemble/testEnsemble.ts";
import { changeByte } from "../../support/changedByte.ts";
import { ObservedEnsemble } from "./observedEnsemble.ts";
import type { Line } from "./observerProcess.ts";

const acl = [
  { scheme: "world", id: "anyone", perms: "r" },
  { scheme: "digest", id: "admin:hash", perms: "cdrwa" },
  { scheme: "ip", id: "10.20.30.40", perms: "w" },
];

describe("the observer's evidence", function () {
  this.timeout(60_000);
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

  it("has timestamps, and claims no equality without a leader", async () => {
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

  it("is no success if the time is up before the first comparison", async () => {
    // The observer cannot join through a member that is down.
    const [down] = await setup.ensemble.followers();
    await down.stop();
    const observer = setup.observe("--for", "0.001s", "--server", `${down.sid}=${down.line}`);
    expect((await observer.ended).code).to.equal(1);
    expect(observer.lines.at(-1)).to.include({ end: "stopped" }).and.not.have.property("differ");
  });

  it("names the znode and the voter whose ACL differs", async () => {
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

  for (const [part, needle] of [
    ["ACL", "10.20.30.41"],
    ["data", "newer data"],
  ])
    it(`names the znode and itself if its own ${part} differs, also after a restart`, async () => {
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
