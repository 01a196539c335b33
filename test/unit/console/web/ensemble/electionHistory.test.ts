import { expect } from "chai";
import {
  deduplicateElections,
  extractElections,
  findLeaderChanges,
  findLinkedElection,
  listAnimations,
} from "../../../../../src/console/web/ensemble/electionHistory.ts";
import type { ReceivedEvent } from "../../../../../src/console/web/mergeEvents.ts";

function createRoleEvent(id: number, timestamp: number, leader?: number, epoch = 1): ReceivedEvent {
  const roleFields =
    leader === undefined ? ({ role: "looking" } as const) : ({ role: "follower", leader } as const);
  return { kind: "role", at: timestamp, id, epoch, receivedMs: 1, members: [], ...roleFields };
}

describe("the election history", () => {
  const member1Events = [
    createRoleEvent(1, 1000, 3),
    createRoleEvent(1, 60_000),
    createRoleEvent(1, 60_300, 2),
    createRoleEvent(1, 200_000),
    createRoleEvent(1, 200_100, 2),
  ];
  const allElections = [
    ...extractElections(member1Events, 1, 200_000),
    ...extractElections(
      [
        createRoleEvent(2, 60_020),
        createRoleEvent(2, 60_290, 2),
        createRoleEvent(2, 120_000),
        createRoleEvent(2, 120_200, 3),
      ],
      2,
      0,
    ),
  ];

  it("records the previous leader unless the member restarted before the election", () => {
    expect(
      allElections.slice(0, 2).map(({ at: timestamp, previousLeaderId }) => [timestamp, previousLeaderId]),
    ).to.deep.equal([
      [60_000, 3],
      [200_000, null],
    ]);
  });

  it("lists each election once, even if several members report it", () => {
    expect(
      deduplicateElections(allElections, 1).map(
        ({ reporterId, at: timestamp }) => `${reporterId} ${timestamp}`,
      ),
    ).to.deep.equal(["1 60000", "1 200000", "2 120000"]);
  });

  it("lists elections of different epochs separately, even if they are seconds apart", () => {
    const report = (id: number, timestamp: number, epoch: number) =>
      extractElections(
        [createRoleEvent(id, timestamp), createRoleEvent(id, timestamp + 200, 2, epoch)],
        id,
        0,
      );
    const reports = [...report(1, 3000, 2), ...report(2, 1000, 1), ...report(2, 3010, 2)];
    expect(deduplicateElections(reports, 1).map(({ at }) => at)).to.deep.equal([3000, 1000]);
  });

  it("does not list another member's rejoin as an election", () => {
    const leaderVote = { kind: "vote", at: 1100, from: 3, for: 3, state: "leader" } as ReceivedEvent;
    const events = [createRoleEvent(2, 1000), leaderVote, createRoleEvent(2, 1200, 3)];
    expect(deduplicateElections(extractElections(events, 2, 0), 1)).to.deep.equal([]);
  });

  it("does not count a member rejoining the same epoch as a leader change", () => {
    const events = [1, 1, 2].flatMap((epoch, i) => [
      createRoleEvent(1, i * 9000),
      createRoleEvent(1, i * 9000 + 200, 2, epoch),
    ]);
    expect(
      findLeaderChanges(extractElections(events, 1, 0), 1).map(({ at: timestamp }) => timestamp),
    ).to.deep.equal([0, 18_000]);
  });

  it("finds a linked election even if only another member reported it", () => {
    expect(findLinkedElection(allElections, 2, 60_290)).to.include({ reporterId: 2, at: 60_020 });
    expect(findLinkedElection(allElections, 3, 60_010)).to.include({ reporterId: 1, at: 60_000 });
    expect(findLinkedElection(allElections, 3, 90_000)).to.equal(undefined);
  });
});

describe("the list of election replays on member 1", () => {
  const report = (id: number, start: number, end: number, leader = 2) =>
    extractElections([createRoleEvent(id, start), createRoleEvent(id, end, leader, 2)], id, 0);
  const list = (...reports: ReturnType<typeof report>[]) =>
    listAnimations(
      { id: 1, members: [], epoch: 2 },
      [],
      deduplicateElections(reports.flat(), 1),
      undefined,
      undefined,
    );
  const listTitles = (...reports: ReturnType<typeof report>[]) => list(...reports).map(({ title }) => title);

  it("has one election if another member has waited for a quorum", () => {
    expect(listTitles(report(1, 9000, 9300), report(2, 0, 9290))).to.deep.equal(["leader election"]);
  });

  it("has one election if a paused leader returns after it", () => {
    expect(listTitles(report(1, 0, 300), report(3, 9000, 9100))).to.deep.equal(["leader election"]);
  });

  it("has one election if a member was partitioned before, during and after it", () => {
    expect(listTitles(report(1, 9000, 9300), report(3, 0, 20_000))).to.deep.equal(["leader election"]);
  });

  it("distinguishes the local member's late return from the election", () => {
    const entries = list(report(1, 9000, 9100), report(2, 0, 300));
    expect(entries.map(({ title }) => title)).to.deep.equal([
      "leader election (member 2)",
      "member 1 joins the leader",
    ]);
    expect(entries.map(({ kind }) => kind)).to.deep.equal(["election", "rejoin"]);
    expect(entries[1].build().frames.at(-1)?.caption).to.equal(
      "Member 2 is the leader for epoch 2. Member 1 synchronizes with it.",
    );
  });

  it("keeps the election if the local member rejoins within seconds", () => {
    const leaderVote = { kind: "vote", at: 1100, from: 2, for: 2, state: "leader" } as ReceivedEvent;
    const events = [createRoleEvent(1, 1000), leaderVote, createRoleEvent(1, 1200, 2, 2)];
    expect(listTitles(extractElections(events, 1, 0), report(2, 0, 300))).to.deep.equal([
      "leader election (member 2)",
      "member 1 joins the leader",
    ]);
  });

  it("has one election if the local member finds the same leader twice within seconds", () => {
    expect(listTitles(report(1, 0, 300), report(1, 2000, 2100))).to.deep.equal([
      "leader election",
      "member 1 joins the leader",
    ]);
  });
});

describe("the time of an election", () => {
  const electionEvents = (id: number, start: number) => [
    createRoleEvent(id, start),
    createRoleEvent(id, 30_000, 2, 2),
  ];
  const afterRestart = (id: number, start: number) => extractElections(electionEvents(id, start), id, start);
  const afterServing = (id: number, start: number) =>
    extractElections([createRoleEvent(id, 0, 3), ...electionEvents(id, start)], id, 0);
  const getTimesOnAllMembers = (...reports: ReturnType<typeof afterRestart>[]) =>
    [1, 2, 3].flatMap((id) =>
      listAnimations(
        { id, members: [], epoch: 2 },
        [],
        findLeaderChanges(reports.flat(), id),
        undefined,
        undefined,
      ).map(({ at }) => at),
    );

  it("is the loss of the quorum, not the restart that restores it", () => {
    expect(getTimesOnAllMembers(afterRestart(2, 29_000), afterServing(3, 1000))).to.deep.equal([
      1000, 1000, 1000,
    ]);
  });

  it("is the loss of the leader, not the earlier isolation of one member", () => {
    expect(getTimesOnAllMembers(afterServing(1, 1000), afterServing(2, 9000))).to.deep.equal([
      9000, 9000, 9000,
    ]);
  });

  it("is the first start if all members have restarted", () => {
    expect(getTimesOnAllMembers(afterRestart(1, 9000), afterRestart(2, 1000))).to.deep.equal([
      1000, 1000, 1000,
    ]);
  });

  it("is listed once if the member restarts during the election", () => {
    const reports = extractElections([createRoleEvent(1, 1000), ...electionEvents(1, 9000)], 1, 9000);
    expect(getTimesOnAllMembers(reports)).to.deep.equal([9000, 9000, 9000]);
  });
});
