import { expect } from "chai";
import { OpCode } from "../../protocol/opcodes.ts";
import { CreateSessionRequest } from "../../protocol/records/client.ts";
import { PeerState } from "../../protocol/records/election.ts";
import { IdleEnsemble } from "./ensemble/idleEnsemble.ts";

const usualOptions = {
  tickTimeMs: 2000,
  syncLimit: 5,
  leaderTimeoutMs: 1800,
};
const syncLimitMs = 10_000;

/** Starts three servers, and returns shortly after they have started serving. */
async function setUp(options = {}, seed = 1, hasObserver = false) {
  const ensemble = new IdleEnsemble(seed, { ...usualOptions, ...options }, "/logs/version-2", hasObserver);
  const processes = [...ensemble.processes.values()];
  while (processes.some(({ core }) => core === null)) await ensemble.advance(10);
  await ensemble.advance(50);
  const leader = ensemble.leader ?? expect.fail("no leader");
  const followers = processes.filter((process) => process !== leader);
  const cores = processes.map(({ core }) => core);
  return {
    ensemble,
    leader,
    followers,
    findSuccessor: () => followers.find(({ core }) => core?.role.kind === "leader")?.core ?? null,
    haveKeptRoles: () => processes.every(({ core }, i) => core === cores[i]),
  };
}

describe("silent leader detection", () => {
  for (const uptimeMs of [0, 460, 3200])
    it(`replaces a leader within 2.5 s if it falls silent after ${uptimeMs} ms`, async () => {
      const { ensemble, leader, findSuccessor } = await setUp();
      await ensemble.advance(uptimeMs);
      ensemble.isolate(leader.sid);
      await ensemble.advance(2500);
      expect(findSuccessor()).to.not.equal(null);
    });

  it("lets an observer that has missed the election join the successor after one pre-vote", async () => {
    const { ensemble, leader, followers, findSuccessor } = await setUp(
      { hasObserverMasters: false },
      1,
      true,
    );
    const observer = followers[2];
    const { core } = observer;
    leader.pausedUntilMs = ensemble.time.nowMs + syncLimitMs;
    ensemble.isolate(observer.sid);
    await ensemble.advance(2500);
    expect(findSuccessor()).to.not.equal(null);
    ensemble.network.healAll();
    await ensemble.advance(550);
    expect(observer.core === core).to.equal(false);
  });

  it("waits for syncLimit if zabra.leaderTimeoutMs is 0", async () => {
    const { ensemble, leader, findSuccessor, haveKeptRoles } = await setUp({ leaderTimeoutMs: 0 });
    ensemble.isolate(leader.sid);
    await ensemble.advance(syncLimitMs - 1000);
    expect(haveKeptRoles()).to.equal(true);
    await ensemble.advance(2000);
    expect(findSuccessor()).to.not.equal(null);
  });

  it("keeps the leader and its followers if they have bad links one at a time", async () => {
    const { ensemble, leader, followers, haveKeptRoles } = await setUp();
    for (const { sid } of followers) {
      ensemble.network.setDelay(leader.sid, sid, 6000);
      await ensemble.advance(500);
      ensemble.network.setDelay(leader.sid, sid, 0);
      await ensemble.advance(6000);
    }
    expect(haveKeptRoles()).to.equal(true);
  });

  it("keeps the leader if it is heard again shortly after the followers hear each other", async () => {
    const { ensemble, leader, followers, haveKeptRoles } = await setUp();
    const [first, second] = followers;
    ensemble.network.partition(first.sid, second.sid);
    ensemble.network.partition(second.sid, first.sid);
    leader.pausedUntilMs = ensemble.time.nowMs + 3500;
    await ensemble.advance(3000);
    ensemble.network.healAll();
    await ensemble.advance(2000);
    expect(haveKeptRoles()).to.equal(true);
  });

  it("keeps the leader if all servers were paused together", async () => {
    const { ensemble, leader, followers, haveKeptRoles } = await setUp();
    for (const follower of followers) follower.pausedUntilMs = ensemble.time.nowMs + 5000;
    leader.pausedUntilMs = ensemble.time.nowMs + 5500;
    await ensemble.advance(8000);
    expect(haveKeptRoles()).to.equal(true);
  });

  for (const dir of ["/data", "/logs"])
    it(`keeps a paused leader if its successor's disk hangs in ${dir}`, async () => {
      const { ensemble, leader, followers, haveKeptRoles } = await setUp();
      followers[1].disk.onOperation = ({ path }) => ensemble.time.sleep(path.startsWith(dir) ? 60_000 : 1);
      leader.pausedUntilMs = ensemble.time.nowMs + 2500;
      await ensemble.advance(5000);
      expect(haveKeptRoles()).to.equal(true);
    });

  it("keeps a paused leader if slow disks would make the election longer than the pause", async () => {
    const { ensemble, leader, followers, haveKeptRoles } = await setUp();
    for (const { disk } of followers)
      disk.onOperation = ({ name }) => ensemble.time.sleep(/sync/i.test(name) ? 500 : 1);
    leader.pausedUntilMs = ensemble.time.nowMs + 4000;
    await ensemble.advance(6000);
    expect(haveKeptRoles()).to.equal(true);
  });

  it("replaces a silent leader within 4.5 s if one follower's syncs take 300 ms", async () => {
    const { ensemble, leader, followers, findSuccessor } = await setUp();
    followers[0].disk.onOperation = ({ name }) => ensemble.time.sleep(/sync/i.test(name) ? 300 : 1);
    ensemble.isolate(leader.sid);
    await ensemble.advance(4500);
    expect(findSuccessor()).to.not.equal(null);
  });

  it("replaces a silent leader although the first sync was slow", async () => {
    const { ensemble, leader, followers, findSuccessor } = await setUp();
    const slowUntilMs = ensemble.time.nowMs + 1200;
    for (const { disk } of followers)
      disk.onOperation = ({ name }) =>
        ensemble.time.sleep(/sync/i.test(name) && ensemble.time.nowMs < slowUntilMs ? 450 : 1);
    ensemble.isolate(leader.sid);
    await ensemble.advance(3000);
    expect(findSuccessor()).to.not.equal(null);
  });

  it("keeps following a briefly paused leader if the disk is full", async () => {
    const { ensemble, leader, followers, haveKeptRoles } = await setUp();
    for (const { disk } of followers) disk.faultInjector = () => new Error("ENOSPC");
    leader.pausedUntilMs = ensemble.time.nowMs + 1200;
    await ensemble.advance(3000);
    expect(haveKeptRoles()).to.equal(true);
  });

  it("has one election in an hour if the leader pauses every minute, and recovers its timeout afterward", async () => {
    const { ensemble } = await setUp();
    const getLeader = () => ensemble.leader ?? expect.fail("no leader");
    const getEpoch = () =>
      Math.max(...[...ensemble.processes.values()].map(({ peer }) => peer?.currentEpoch ?? 0));
    const firstEpoch = getEpoch();
    for (let minute = 0; minute < 60; minute++) {
      getLeader().pausedUntilMs = ensemble.time.nowMs + 3000;
      await ensemble.advance(60_000);
    }
    expect(getEpoch() - firstEpoch).to.equal(1);
    await ensemble.advance(30 * 60_000);
    ensemble.isolate(getLeader().sid);
    await ensemble.advance(2500);
    expect(getEpoch() - firstEpoch).to.equal(2);
  });

  it("reunites the members quickly if the leader recovers during the election", async () => {
    // The order of the votes decides whether the successor or its follower is left behind.
    for (let seed = 1; seed <= 12; seed++) {
      const { ensemble, leader, followers, haveKeptRoles } = await setUp({}, seed);
      leader.pausedUntilMs = ensemble.time.nowMs + 1850;
      await ensemble.advance(3200);
      expect(haveKeptRoles()).to.equal(false);
      expect(
        [leader, ...followers].map(({ core }) => core !== null),
        `seed ${seed}`,
      ).to.not.include(false);
    }
  });

  for (const role of ["follower", "leader"] as const)
    it(`keeps the role of ${role} despite a late reply that names the former leader, as ZooKeeper can send`, async () => {
      const { ensemble, leader, followers } = await setUp();
      const [receiver, sender] = role === "follower" ? followers : followers.toReversed();
      const peer = receiver.peer ?? expect.fail("no peer");
      const lateReply = { ...peer.currentVote, state: PeerState.FOLLOWING, version: 2, config: "" };
      // The sender ran Zabra before a rollback.
      receiver.handleInput(() => {
        peer.handleNotification(sender.sid, { ...lateReply, version: 0x2_0002 });
        peer.onElectionConnectionLost(sender.sid);
      });
      leader.kill(false);
      while (peer.state === PeerState.LOOKING || peer.currentVote.leader === leader.sid)
        await ensemble.advance(0.05);
      const { electionEpoch } = peer.currentVote;
      receiver.handleInput(() => peer.handleNotification(sender.sid, lateReply));
      await ensemble.advance(500);
      expect([receiver.core?.role.kind === "leader", receiver.core !== null]).to.deep.equal([
        role === "leader",
        true,
      ]);
      expect(peer.currentVote.electionEpoch).to.equal(electionEpoch);
    });

  it("leads after one finalize wait despite a late reply", async () => {
    const { ensemble, leader, followers } = await setUp({ leaderTimeoutMs: 0 });
    const [sender, receiver] = followers;
    const peer = receiver.peer ?? expect.fail("no peer");
    const lateReply = { ...peer.currentVote, state: PeerState.FOLLOWING, version: 2, config: "" };
    // Without a write, the reply would carry a better proposal.
    const body = CreateSessionRequest.encode({ timeOut: 40_000 });
    leader.core?.leaderWrites?.propose(OpCode.createSession, 77n, body, null);
    await ensemble.advance(2000);
    // The receiver loses the leader first, so its resend interval has grown when the sender votes.
    ensemble.network.partition(leader.sid, receiver.sid);
    await ensemble.advance(4000);
    ensemble.isolate(leader.sid);
    while (sender.peer?.state !== PeerState.LOOKING) await ensemble.advance(10);
    await ensemble.advance(50);
    expect(peer.state).to.equal(PeerState.LOOKING);
    receiver.handleInput(() => peer.handleNotification(sender.sid, lateReply));
    await ensemble.advance(220);
    expect(peer.state).to.equal(PeerState.LEADING);
  });

  it("counts a voter that has long been looking for a leader", async () => {
    const { ensemble, leader, followers, findSuccessor } = await setUp();
    ensemble.network.partition(leader.sid, followers[0].sid);
    ensemble.network.partition(followers[0].sid, leader.sid);
    await ensemble.advance(60_000);
    expect(findSuccessor()).to.equal(null);
    ensemble.isolate(leader.sid);
    await ensemble.advance(2500);
    expect(findSuccessor()).to.not.equal(null);
  });

  for (const [pauseMs, doesDie] of [
    [3000, false],
    [60_000, false],
    [4000, true],
  ] as const)
    it(`starts session timeouts after syncLimit if a leader ${doesDie ? "dies" : "resumes"} after ${pauseMs} ms`, async () => {
      const { ensemble, leader, findSuccessor } = await setUp();
      const [sessionId, timeoutMs] = [77n, 4000];
      const body = CreateSessionRequest.encode({ timeOut: timeoutMs });
      leader.core?.leaderWrites?.propose(OpCode.createSession, sessionId, body, null);
      await ensemble.advance(1000);
      leader.pausedUntilMs = ensemble.time.nowMs + pauseMs;
      if (doesDie) ensemble.time.schedule(pauseMs - 1, () => leader.kill(false));
      await ensemble.advance(syncLimitMs + timeoutMs - 600);
      expect(findSuccessor()?.timeouts.has(sessionId)).to.equal(true);
      await ensemble.advance(3500);
      expect(findSuccessor()?.timeouts.has(sessionId)).to.equal(false);
    });
});
