import { expect } from "chai";
import type { ServerEvent, TxnEvent } from "../../src/core/stats/feedForm.ts";
import { TestEnsemble, word, type TestMember } from "../ensemble/testEnsemble.ts";
import { createBody, RawClient } from "../support/rawClient.ts";
import { FeedReader } from "./feedReader.ts";

const create = 1;

describe("console feed in an ensemble", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  const readers: FeedReader[] = [];

  beforeEach(async () => {
    ensemble = await TestEnsemble.make(3, [], { "zabra.console": true, "admin.serverPort": 0 });
    await ensemble.start();
  });
  afterEach(async () => {
    for (const { web } of readers.splice(0)) web.terminate();
    await ensemble.end();
  });

  async function look(member: TestMember): Promise<{ feed: FeedReader; client: RawClient }> {
    const client = await RawClient.open(member.port);
    await client.connect();
    const feed = await FeedReader.open(member.adminPort, client);
    readers.push(feed);
    await feed.next("server");
    return { feed, client };
  }

  const acksOf = ({ steps }: TxnEvent): number[] =>
    steps.flatMap(({ step, id }) => (step === "ack" ? [id] : [])).toSorted((a, b) => a - b);

  it("reports every member's ack on the leader and only the local ack on a follower", async () => {
    const leader = await ensemble.leader();
    const follower = ensemble.members.find((member) => member !== leader);
    if (follower === undefined) throw new Error("nobody follows");
    const [atLeader, atFollower] = [await look(leader), await look(follower)];
    const { zxid } = await atFollower.client.ask(1, create, createBody("/a"));
    const text = `0x${zxid.toString(16)}`;
    const isIt = (txn: TxnEvent): boolean => txn.zxid === text;
    const whole = await atLeader.feed.next("txn", isIt);
    expect(acksOf(whole)).to.deep.equal([1, 2, 3]);
    expect(whole.steps[0]).to.deep.equal({ step: "proposal", id: leader.sid, afterMs: 0 });
    expect(whole.steps.find(({ step }) => step === "commit")?.id).to.equal(leader.sid);
    const part = await atFollower.feed.next("txn", isIt);
    expect(acksOf(part)).to.deep.equal([follower.sid]);
    expect([part.path, part.type, part.session]).to.deep.equal([whole.path, whole.type, whole.session]);
    for (const member of ensemble.members)
      expect(await word(member.port, "srvr")).to.contain(`Zxid: ${text}`);
    // Each member is reported with its role and its own zxid.
    const { members } = await atLeader.feed.next("server", ({ members: all }) =>
      all.every((one) => one.zxid === text),
    );
    expect(members.map(({ id, role }) => [id, role])).to.deep.equal(
      ensemble.members.map(({ sid }) => [sid, sid === leader.sid ? "leader" : "follower"]),
    );
  });

  it("reports the remaining members' votes after the leader stops", async () => {
    const leader = await ensemble.leader();
    const others = ensemble.members.filter((member) => member !== leader);
    const { feed } = await look(others[0]);
    const earlier = feed.events.length;
    await leader.stop();
    const { role, at } = await feed.next(
      "role",
      ({ role: next, at: when }) => next !== "looking" && when > startOf(feed, earlier),
    );
    expect(role).to.be.oneOf(["leader", "follower"]);
    const next = await ensemble.leader();
    const votes = feed.events
      .slice(earlier)
      .flatMap((event) => (event.kind === "vote" && event.at <= at ? [event] : []));
    expect(new Set(votes.map(({ from }) => from))).to.deep.equal(new Set(others.map(({ sid }) => sid)));
    expect(votes.some((vote) => vote.state === "looking" && vote.for === next.sid)).to.equal(true);
    const gone = await feed.next("server", ({ members }) =>
      members.some(({ id, role: now }) => id === next.sid && now === "leader"),
    );
    expect(gone.members.find(({ id }) => id === leader.sid)?.role).to.be.oneOf(["gone", "unknown"]);
  });

  it("reports the last known state and the unresponsive members after quorum loss", async () => {
    const leader = await ensemble.leader();
    const last = ensemble.members.find((member) => member !== leader);
    if (last === undefined) throw new Error("nobody follows");
    const { feed, client } = await look(last);
    const { zxid } = await client.ask(1, create, createBody("/a"));
    const before = await feed.next("server", (now) => now.zxid === `0x${zxid.toString(16)}`);
    const silent = ensemble.members.filter((member) => member !== last);
    await Promise.all(silent.map((member) => member.stop()));
    const ids = silent.map(({ sid }) => sid);
    const isAlone = ({ search }: ServerEvent): boolean => search?.isQuorum === false;
    const now = await feed.next("server", isAlone);
    expect(now).to.include({ role: "looking", zxid: before.zxid, epoch: before.epoch });
    expect(now.search).to.include({ voters: 3, needed: 2 });
    expect(now.search?.silent.map(({ id }) => id)).to.deep.equal(ids);
    expect(now.members.filter(({ role }) => role === "gone").map(({ id }) => id)).to.deep.equal(ids);
    expect(await feed.ask({ what: "configuration" })).to.have.property("settings");
    // Sessions cannot be created without a quorum, so a new page connects without one.
    const visitor = await FeedReader.visit(last.adminPort);
    readers.push(visitor);
    expect((await visitor.next("server")).search).to.include({ voters: 3, needed: 2 });
    const roles = visitor.events.flatMap((event) => (event.kind === "role" ? [event] : []));
    expect(roles.map(({ role, epoch, leader: leads }) => [role, epoch, leads])).to.deep.equal([
      ["follower", before.epoch, leader.sid],
      ["looking", before.epoch, undefined],
    ]);
    expect(roles.every(({ isPast }) => isPast === true)).to.equal(true);
    // Transactions and metrics from before the outage are also available.
    const earlier = await visitor.ask({ what: "transactions", count: 1, until: `0x${zxid.toString(16)}` });
    expect(earlier).to.have.nested.property("txns[0].path", "/a");
    const kept = await visitor.ask({ what: "figures" });
    expect("figures" in kept && kept.figures.some(({ writesPerSecond }) => writesPerSecond > 0)).to.equal(
      true,
    );
  });
});

/** Returns the latest timestamp among the first `count` events in the feed. */
function startOf(feed: FeedReader, count: number): number {
  return Math.max(0, ...feed.events.slice(0, count).map((event) => ("at" in event ? event.at : 0)));
}
