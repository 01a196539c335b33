import { expect } from "chai";
import type { ServerEvent, TxnEvent } from "../../src/console/messages/feed.ts";
import {
  runFourLetterCommand,
  TestEnsemble,
  waitForSync,
  type TestMember,
} from "../ensemble/testEnsemble.ts";
import { encodeCreateBody, RawClient } from "../harness/rawClient.ts";
import { FeedReader } from "./feedReader.ts";

const createOpCode = 1;

describe("the console feed in an ensemble", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;
  const readers: FeedReader[] = [];

  beforeEach(async () => {
    ensemble = await TestEnsemble.create(3, [], { "zabra.console": true, "admin.serverPort": 0 });
    await ensemble.start();
  });
  afterEach(async () => {
    for (const { ws } of readers.splice(0)) ws.terminate();
    await ensemble.close();
  });

  async function openFeed(member: TestMember): Promise<{ feed: FeedReader; client: RawClient }> {
    const client = await RawClient.open(member.port);
    await client.connect();
    const feed = await FeedReader.open(member.adminPort, client);
    readers.push(feed);
    await feed.waitForEvent("server");
    return { feed, client };
  }

  const getAckIds = ({ steps }: TxnEvent): number[] =>
    steps.flatMap(({ step, id }) => (step === "ack" ? [id] : [])).toSorted((a, b) => a - b);

  it("includes every member's ack in the leader's feed but not in a follower's", async () => {
    const leader = await ensemble.getLeader();
    const follower = ensemble.members.find((member) => member !== leader);
    if (follower === undefined) throw new Error("the ensemble has no follower");
    const [leaderConsole, followerConsole] = [await openFeed(leader), await openFeed(follower)];
    const { zxid } = await followerConsole.client.request(1, createOpCode, encodeCreateBody("/a"));
    const zxidHex = `0x${zxid.toString(16)}`;
    const isTargetTxn = (txn: TxnEvent): boolean => txn.zxid === zxidHex;
    const leaderTxn = await leaderConsole.feed.waitForEvent("txn", isTargetTxn);
    expect(getAckIds(leaderTxn)).to.deep.equal([1, 2, 3]);
    expect(leaderTxn.steps[0]).to.deep.equal({ step: "proposal", id: leader.sid, afterMs: 0 });
    expect(leaderTxn.steps.find(({ step }) => step === "commit")?.id).to.equal(leader.sid);
    const followerTxn = await followerConsole.feed.waitForEvent("txn", isTargetTxn);
    expect(getAckIds(followerTxn)).to.deep.equal([follower.sid]);
    expect([followerTxn.path, followerTxn.type, followerTxn.session]).to.deep.equal([
      leaderTxn.path,
      leaderTxn.type,
      leaderTxn.session,
    ]);
    for (const member of ensemble.members)
      expect(await runFourLetterCommand(member.port, "srvr")).to.contain(`Zxid: ${zxidHex}`);
    // Each member is reported with its role and its own zxid.
    const { members } = await leaderConsole.feed.waitForEvent("server", ({ members: statuses }) =>
      statuses.every((status) => status.zxid === zxidHex),
    );
    expect(members.map(({ id, role }) => [id, role])).to.deep.equal(
      ensemble.members.map(({ sid }) => [sid, sid === leader.sid ? "leader" : "follower"]),
    );
  });

  it("reports a restarted follower as in sync before the next write", async () => {
    const leader = await ensemble.getLeader();
    const [follower] = await ensemble.getFollowers();
    const { feed, client } = await openFeed(leader);
    await follower.stop();
    const { zxid } = await client.request(1, createOpCode, encodeCreateBody("/a"));
    const findFollower = ({ members }: ServerEvent) => members.find(({ id }) => id === follower.sid);
    const { at: stoppedAt } = await feed.waitForEvent(
      "server",
      (event) => findFollower(event)?.role === "gone",
    );
    await ensemble.start([follower]);
    const status = await feed.waitForEvent(
      "server",
      (event) => event.at > stoppedAt && findFollower(event)?.role === "follower",
    );
    expect(findFollower(status)).to.include({ behindTxns: 0, zxid: `0x${zxid.toString(16)}` });
  });

  it("reports no lag for an observer, which sends no acks", async () => {
    await ensemble.close();
    ensemble = await TestEnsemble.create(3, [3], { "zabra.console": true, "admin.serverPort": 0 });
    await ensemble.start();
    const { feed, client } = await openFeed(await ensemble.getLeader());
    // After a restart, the observer tells the leader its last zxid once.
    await waitForSync(ensemble.member(3));
    await ensemble.member(3).stop();
    await ensemble.start([ensemble.member(3)]);
    const { zxid } = await client.request(1, createOpCode, encodeCreateBody("/a"));
    const { members } = await feed.waitForEvent(
      "server",
      (event) => event.zxid === `0x${zxid.toString(16)}` && event.members[2].role === "observer",
    );
    expect(members[2]).not.to.have.any.keys("behindTxns", "zxid");
  });

  it("reports the surviving members' election votes after the leader stops", async () => {
    const leader = await ensemble.getLeader();
    const remainingMembers = ensemble.members.filter((member) => member !== leader);
    const { feed } = await openFeed(remainingMembers[0]);
    const priorEventCount = feed.events.length;
    await leader.stop();
    const { role, at: electedAtMs } = await feed.waitForEvent(
      "role",
      ({ role: newRole, at: eventTimeMs }) =>
        newRole !== "looking" && eventTimeMs > getLatestTimestamp(feed, priorEventCount),
    );
    expect(role).to.be.oneOf(["leader", "follower"]);
    const newLeader = await ensemble.getLeader();
    const votes = feed.events
      .slice(priorEventCount)
      .flatMap((event) => (event.kind === "vote" && event.at <= electedAtMs ? [event] : []));
    expect(new Set(votes.map(({ from }) => from))).to.deep.equal(
      new Set(remainingMembers.map(({ sid }) => sid)),
    );
    expect(votes.some((vote) => vote.state === "looking" && vote.for === newLeader.sid)).to.equal(true);
    const statusAfterFailover = await feed.waitForEvent("server", ({ members }) =>
      members.some(({ id, role: memberRole }) => id === newLeader.sid && memberRole === "leader"),
    );
    expect(statusAfterFailover.members.find(({ id }) => id === leader.sid)?.role).to.be.oneOf([
      "gone",
      "unknown",
    ]);
  });

  it("reports the unresponsive members after quorum loss", async () => {
    const leader = await ensemble.getLeader();
    const survivor = ensemble.members.find((member) => member !== leader);
    if (survivor === undefined) throw new Error("the ensemble has no follower");
    const { feed, client } = await openFeed(survivor);
    const { zxid } = await client.request(1, createOpCode, encodeCreateBody("/a"));
    const statusBefore = await feed.waitForEvent(
      "server",
      (event) => event.zxid === `0x${zxid.toString(16)}`,
    );
    const stoppedMembers = ensemble.members.filter((member) => member !== survivor);
    await Promise.all(stoppedMembers.map((member) => member.stop()));
    const stoppedIds = stoppedMembers.map(({ sid }) => sid);
    const hasNoQuorum = ({ search }: ServerEvent): boolean => search?.isQuorum === false;
    const status = await feed.waitForEvent("server", hasNoQuorum);
    expect(status).to.include({ role: "looking", zxid: statusBefore.zxid, epoch: statusBefore.epoch });
    expect(status.search).to.include({ voters: 3, needed: 2 });
    expect(status.search?.silent.map(({ id }) => id)).to.deep.equal(stoppedIds);
    expect(status.members.filter(({ role }) => role === "gone").map(({ id }) => id)).to.deep.equal(
      stoppedIds,
    );
    expect(await feed.query({ what: "configuration" })).to.have.property("settings");
    // Sessions cannot be created without a quorum, so a newly opened console connects without a session.
    const anonymousFeed = await FeedReader.openAnonymous(survivor.adminPort);
    readers.push(anonymousFeed);
    expect((await anonymousFeed.waitForEvent("server")).search).to.include({ voters: 3, needed: 2 });
    const roleEvents = anonymousFeed.events.flatMap((event) => (event.kind === "role" ? [event] : []));
    expect(roleEvents.map(({ role, epoch, leader: leaderId }) => [role, epoch, leaderId])).to.deep.equal([
      ["follower", statusBefore.epoch, leader.sid],
      ["looking", statusBefore.epoch, undefined],
    ]);
    expect(roleEvents.every(({ isPast }) => isPast === true)).to.equal(true);
    // Transactions and metrics from before the outage are also available.
    const history = await anonymousFeed.query({
      what: "transactions",
      count: 1,
      until: `0x${zxid.toString(16)}`,
    });
    expect(history).to.have.nested.property("txns[0].path", "/a");
    const metricsResponse = await anonymousFeed.query({ what: "figures" });
    expect(
      "figures" in metricsResponse &&
        metricsResponse.figures.some(({ writesPerSecond }) => writesPerSecond > 0),
    ).to.equal(true);
  });
});

/** Returns the latest timestamp among the first `count` events in the feed. */
function getLatestTimestamp(feed: FeedReader, count: number): number {
  return Math.max(0, ...feed.events.slice(0, count).map((event) => ("at" in event ? event.at : 0)));
}
